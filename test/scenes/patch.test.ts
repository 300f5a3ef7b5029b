/** `tandem patch` updates and reboots three hosts while a client writes. */
import { describe, expect, test } from 'vitest'
import { until } from '../hosts/shell.ts'
import { openCluster } from '../rig/cluster.ts'
import { openRepository } from '../rig/repository.ts'
import { forScenes, openHosts } from '../rig/scene.ts'
import { address } from '../rig/service.ts'
import { services } from '../rig/services/all.ts'

const needsReboot = 'touch /run/reboot-required'
const bootOf = host => host.run('systemctl show --value -p UserspaceTimestampMonotonic')
const versionOn = (host, name) => host.run(`dpkg-query -W ${name}`)
const isFinished = ({ state, lastPatch }) => state === 'ok' && lastPatch?.hosts.length === 3

async function openPair(service, options = '') {
  const hosts = await openHosts()
  const cluster = await openCluster(hosts, service)
  await cluster.must(
    hosts.alpha,
    options === '' ? cluster.setupLine : `tandem setup beta --address ${address} ${options} --yes`,
  )
  return { ...cluster, publish: await openRepository(hosts) }
}

describe('tandem patch', forScenes, () => {
  test('stops at an update that breaks the service, and then updates and reboots all hosts with one move', async () => {
    const cluster = await openPair(services.wordpress)
    const { alpha, beta, gamma, must, publish } = cluster
    expect(JSON.parse(await must(alpha, 'tandem patch --yes --json 2>/dev/null')).changed).toBe(false)
    expect(await must(beta, 'tandem patch --yes', 4)).toContain('type the command on alpha')

    await publish('mariadb-server', '', 's/11\\.8/12.3/')
    expect(await must(alpha, 'tandem patch --yes', 4)).toContain('The second year')

    const broken = '/etc/php/8.4/fpm/conf.d/99-broken.ini'
    await publish('mariadb-server')
    await publish('nginx', `echo auto_prepend_file=/missing >${broken}`)
    expect(await must(alpha, 'tandem patch --yes', 1)).toMatch(/beta answers with 500.*main runs on alpha/s)
    expect(await versionOn(alpha, 'nginx')).not.toContain('test')
    await cluster.write()
    await cluster.untilStatus(beta, 'the failure', ({ causes }) => causes.some(({ code }) => code === 'PATCH-FAILED'))
    expect(await must(alpha, 'tandem sync --yes', 4)).toContain('would undo its updates')

    await publish('nginx', `rm -f ${broken}`)
    await publish('tandem')
    for (const host of [alpha, beta, gamma]) await host.run(needsReboot)
    const boots = await Promise.all([alpha, beta, gamma].map(bootOf))
    const codes = new Set()
    const visit = async () => {
      for (const { code } of (await cluster.status(beta))?.causes ?? []) codes.add(code)
      // The client runs on the witness. The end of that host is no outage.
      await cluster.write().catch(async error => {
        if ((await gamma.type('systemctl is-system-running')).output.match(/^(running|degraded)/)) throw error
      })
    }
    const outages = await cluster.outagesDuring(async () => {
      await cluster.follow('docs/tasks/patch.md', 'Update all hosts')
      await cluster.untilStatus(alpha, 'the end of the round', isFinished, 300_000)
    }, visit)
    expect(outages).toBeLessThanOrEqual(1)
    expect(codes).not.toContain('UNEQUAL')
    for (const [at, host] of [alpha, beta, gamma].entries()) expect(await bootOf(host), host.name).not.toBe(boots[at])
    for (const host of [alpha, beta])
      expect(await versionOn(host, 'nginx mariadb-server tandem')).toMatch(/test.*test.*test/s)
    expect(await must(alpha, 'tandem history')).toContain('has finished gamma, beta and alpha')
    await cluster.untilWell(beta)
    await cluster.expectWords()
    expect(JSON.parse(await must(beta, 'tandem patch --yes --json 2>/dev/null')).changed).toBe(false)
  })

  test('waits for a sync, reboots all hosts, and tells of a failed last turn', async () => {
    const cluster = await openPair(services.redis)
    const { alpha, beta, gamma, must, publish } = cluster
    const hasCause = code => status => status.causes.some(cause => cause.code === code)
    for (const host of [alpha, beta])
      await host.run(`printf '#!/bin/sh\\ncat >>/root/alerts\\n' | install /dev/stdin /usr/local/bin/alert`)
    await must(alpha, 'echo alert program /usr/local/bin/alert >>/etc/ha.d/ha.cf; tandem push --yes')
    await cluster.untilCompared(beta)
    await alpha.run('echo "timeout 900" >>/etc/redis/redis.conf')
    await cluster.untilStatus(alpha, 'the refusal', ({ groups }) => groups[0].refusedMoves)
    expect(await must(alpha, 'tandem patch --reboot --yes', 4)).toContain('beta, which lacks packages or settings')
    await must(alpha, 'tandem sync --yes')

    const boots = await Promise.all([alpha, beta, gamma].map(bootOf))
    await must(alpha, 'tandem patch --reboot --yes')
    await cluster.untilStatus(alpha, 'the end of the round', isFinished, 300_000)
    for (const [at, host] of [alpha, beta, gamma].entries()) expect(await bootOf(host), host.name).not.toBe(boots[at])
    await cluster.write()

    await publish('redis-server', '[ "$(uname -n)" != beta ] || [ -e /root/mended ] || exit 1')
    expect(await must(beta, 'tandem patch --yes', 1)).toContain('main runs on alpha')
    await until(
      'the alert',
      180_000,
      async () => {
        const all = await Promise.all([alpha, beta].map(host => host.run('cat /root/alerts 2>/dev/null || :')))
        return all.join().includes('"tandem patch" has stopped')
      },
      1_000,
    )
    await cluster.untilStatus(alpha, 'the failure', hasCause('PATCH-FAILED'))
    await must(beta, 'touch /root/mended; tandem patch --yes')
    await cluster.untilStatus(beta, 'the end of the round', isFinished, 300_000)
    await cluster.expectWords()
  })

  test('a pair of databases serves on while a boot fails, and the command finishes after a break at each step', async () => {
    const cluster = await openPair(services.mariadb, '--database --witness gamma')
    const { alpha, beta, must, publish } = cluster
    const dropIns = ['ssh', 'tandemd', 'tandem-patch']
      .map(unit => `/etc/systemd/system.control/${unit}.service.d/boot.conf`)
      .join(' ')
    const breaksBoot = `for file in ${dropIns}; do printf '[Unit]\\nConditionPathExists=/run/reboot-required\\n' | install -D -m 644 /dev/stdin $file; done`
    await publish('mariadb-server', `${needsReboot}; [ "$(uname -n)" != beta ] || { ${breaksBoot}; }`)
    const failing = async () =>
      expect(await must(alpha, 'tandem patch --yes --boot-time 45s', 1)).toContain('beta has not come back')
    expect(await cluster.outagesDuring(failing)).toBe(0)
    expect(await versionOn(alpha, 'mariadb-server')).not.toContain('test')
    await beta.run(`rm ${dropIns}; systemctl daemon-reload; systemctl start ssh tandemd`)

    for (const start of ['beta: go into standby', 'beta: take main over', 'alpha: go into standby']) {
      await cluster.breakOff(alpha, 'tandem patch --yes', start, 4)
      await cluster.write().catch(() => undefined)
    }
    // The last host needs no command for its turn.
    await cluster.untilStatus(alpha, 'the end of the round', isFinished, 300_000)
    expect(await versionOn(alpha, 'mariadb-server')).toContain('test')
    await cluster.write()
    await cluster.untilWell(beta)
    await beta.crash()
    await cluster.expectWords()
  })
})
