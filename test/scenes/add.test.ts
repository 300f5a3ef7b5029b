/** `tandem add` gives a pair that serves more to do. */
import { readFileSync, writeFileSync } from 'node:fs'
import { execa } from 'execa'
import { describe, expect, test } from 'vitest'
import { adapt } from '../docs/terminal.ts'
import { needs } from '../needs.ts'
import { report } from '../recipes/site.ts'
import { openCluster } from '../rig/cluster.ts'
import { forScenes, openHosts } from '../rig/scene.ts'
import { address, aptInstall } from '../rig/service.ts'
import { services } from '../rig/services/all.ts'
import { curl } from '../rig/services/wordpress.ts'
import { rounds } from '../size.ts'

const manual = 'docs/tasks/add.md'
const second = '10.77.0.101'

describe('tandem add', forScenes, () => {
  test('a WordPress pair gets Redis, Samba with a second address, a folder and a further group', async () => {
    const cluster = await openCluster(await openHosts(), services.wordpress)
    const { alpha, beta, gamma, must } = cluster
    const visit = () => gamma.run(`server=${address}; ${curl} https://blog.test/ | grep -q 'Hello world'`)
    await must(alpha, cluster.setupLine)
    const redis = await cluster.install(services.redis)
    const samba = await cluster.install(services.samba, second)
    expect(await must(alpha, `${cluster.setupLine} --service redis-server`, 4)).toContain('tandem add')
    expect(await must(beta, 'tandem add --service cron --yes', 4)).toContain('main runs on alpha')

    const addSamba = `tandem add --address ${second} --service smbd --yes`
    expect(await cluster.outagesDuring(() => must(alpha, `${addSamba} --no-prove`), visit)).toBe(0)
    expect(JSON.parse(await must(alpha, `${addSamba} --json 2>/dev/null`)).changed).toBe(false)
    await cluster.follow(manual, 'Add a service')

    await alpha.run(`install -d -o www-data /srv/archive; echo old >/srv/archive/file
      printf '[Service]\\nExecStart=/bin/sleep infinity\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/clock.service; systemctl enable --now clock`)
    await must(alpha, 'tandem add --mount /srv/archive --yes --no-prove')
    const addGroup = 'tandem add --name time --address 10.77.0.102 --service clock --data none --yes'
    expect(await cluster.outagesDuring(() => must(alpha, addGroup), visit)).toBe(0)

    const clients = [cluster, redis, samba]
    for (const client of clients) await client.write()
    await cluster.untilWell(alpha)
    await alpha.crash()
    for (const client of clients) await client.expectWords()
    expect(await beta.run('cat /srv/archive/file; systemctl is-active clock')).toBe('old\nactive')
  })

  test('a service is taken out again, with its data', async () => {
    const cluster = await openCluster(await openHosts(), services.samba)
    const { alpha, beta, must } = cluster
    await must(alpha, cluster.setupLine)
    const redis = await cluster.install(services.redis)
    expect(await must(alpha, 'tandem add --service ssh --yes', 4)).toContain('needs its own ssh')
    await must(alpha, 'tandem add --service redis-server --yes --no-prove')
    await redis.write()
    expect(await cluster.outagesDuring(() => cluster.follow(manual, 'Take a service out'))).toBe(0)
    expect(await alpha.run('cat /var/lib/misc/tandem-stand-ins')).not.toContain('redis')
    await must(alpha, 'tandem move main --to beta')
    await redis.expectWords('10.77.0.1')
    await cluster.expectWords()
    await cluster.untilWell(beta)
  })

  test('a pair with only an address gets a MariaDB, a witness and longer times', async () => {
    const cluster = await openCluster(await openHosts(), services.mariadb)
    const { alpha, must } = cluster
    await must(alpha, `tandem setup beta --address ${address} --service none --yes`)
    expect(await must(alpha, 'tandem add --database --yes', 4)).toContain('--witness HOST')
    await cluster.follow(manual, 'The first data of a pair')
    expect(await alpha.run('cat /etc/ha.d/ha.cf')).toMatch(/^deadtime (6|10)\b/m)
    await cluster.write()
    await cluster.untilWell(alpha)
    await alpha.crash()
    await cluster.expectWords()
    await cluster.write()
  })

  test(
    'the playbook makes a pair with data and a witness, and its second run changes nothing',
    needs('ansible-core'),
    async () => {
      const cluster = await openCluster(await openHosts(), services.mariadb)
      const { alpha, gamma, share } = cluster
      await alpha.run(aptInstall(['python3']))
      writeFileSync(`${share}/key`, `${await gamma.run('cat /root/.ssh/id_ed25519')}\n`, { mode: 0o600 })
      writeFileSync(`${share}/known`, `10.77.0.1 ${await alpha.run('cat /etc/ssh/ssh_host_ed25519_key.pub')}\n`)
      writeFileSync(`${share}/data-pair.yml`, adapt(readFileSync('etc-examples/ansible/data-pair.yml', 'utf8')))
      writeFileSync(
        `${share}/hosts`,
        `alpha ansible_host=10.77.0.1 ansible_become=false ansible_ssh_private_key_file=key ansible_ssh_common_args='-o UserKnownHostsFile=known'`,
      )
      const [file, ...words] = cluster.inNetworkOf(gamma, ['ansible-playbook', '-i', 'hosts', 'data-pair.yml'])
      const env = { LC_ALL: 'C.UTF-8', ANSIBLE_HOME: `${share}/home` }
      const play = async () => (await execa(file, words, { cwd: share, env, stdin: 'ignore' })).stdout
      expect(await play()).toMatch(/changed=1 /)
      expect(await play()).toMatch(/changed=0 /)
      await cluster.write('10.77.0.101')
      await cluster.untilWell(alpha)
      await alpha.crash()
      await cluster.expectWords('10.77.0.101')
    },
  )

  test('a failure leaves the service as it was, and the same command finishes after a break at each step', async () => {
    const cluster = await openCluster(await openHosts(), services.samba)
    const { alpha, must } = cluster
    await must(alpha, cluster.setupLine)
    const redis = await cluster.install(services.redis)
    const add = 'tandem add --service redis-server --yes --no-prove'
    const dropIn = '/etc/systemd/system/redis-server.service.d'
    await alpha.run(
      `mkdir -p ${dropIn}; printf '[Unit]\\nAssertPathIsSymbolicLink=!/var/lib/redis\\n' >${dropIn}/picky.conf; systemctl daemon-reload`,
    )
    expect(await must(alpha, add, 1)).toContain('The service runs on alpha as before')
    await redis.write('10.77.0.1')
    await redis.expectWords('10.77.0.1')
    await alpha.run(`rm -r ${dropIn}; systemctl daemon-reload`)

    const { steps } = JSON.parse(await must(alpha, `${add} --dry-run --json 2>/dev/null`))
    const last = steps.slice(-rounds({ short: 9, long: 99 }))
    for (const { node, text } of last) {
      const start = `${node}: ${text}`.slice(0, 28)
      // The command is killed a moment after it has announced that step.
      const { output } = await alpha.type(`rm -f /tmp/said; ${add} >/tmp/said 2>&1 & pid=$!
        while kill -0 $pid 2>/dev/null && ! grep -q '^${start}' /tmp/said; do sleep 0.05; done; sleep 0.2; kill -9 $pid; cat /tmp/said`)
      report(`killed at "${start}": ${output.trim().split('\n').at(-1)}`)
      await redis.write('10.77.0.1').catch(() => undefined)
    }
    await must(alpha, add)
    await redis.write()
    await cluster.write()
    await cluster.untilWell(alpha)
    await alpha.crash()
    await redis.expectWords()
    await cluster.expectWords()
  })
})
