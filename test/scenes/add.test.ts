/** `tandem add` gives a pair that serves more to do. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { execa } from 'execa'
import { describe, expect, test } from 'vitest'
import { adapt } from '../docs/terminal.ts'
import { needs } from '../needs.ts'
import { history, packageOf } from '../released/releases.ts'
import { openCluster } from '../rig/cluster.ts'
import { forScenes, openHosts } from '../rig/scene.ts'
import { address, aptInstall } from '../rig/service.ts'
import { services } from '../rig/services/all.ts'
import { curl } from '../rig/services/wordpress.ts'
import { isLong } from '../size.ts'

const manual = 'docs/tasks/add.md'
const second = '10.77.0.101'

/** It only notes the orders, because the test cuts the power. */
const powerSwitch = folder => `#!/bin/sh
eval "$(grep -E '^(action|plug)=')"
[ $action = status ] || { echo $action $plug >>${folder}/switched; exit; }
[ "$(grep -s " $plug$" ${folder}/switched | tail -n 1)" != "off $plug" ] || exit 2`

/** Breaks a command off again and again, until it comes to its end. The short form takes its first steps, and then each third. */
async function breakUntilDone({ alpha, breakOff }, line, afterEach) {
  let breaks = 0
  for (; await breakOff(alpha, line, isLong || breaks < 4 ? 1 : 3); breaks++) await afterEach()
  expect(breaks).toBeGreaterThan(4)
}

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
    await visit()
    const addGroup = 'tandem add --name time --address 10.77.0.102 --service clock --data none --yes'
    expect(await cluster.outagesDuring(() => must(alpha, addGroup), visit)).toBe(0)

    const clients = [cluster, redis, samba]
    for (const client of clients) await client.write()
    await cluster.untilWell(alpha)
    await alpha.crash()
    for (const client of clients) await client.expectWords()
    expect(await beta.run('cat /srv/archive/file; systemctl is-active clock')).toBe('old\nactive')
  })

  test('a mistake is refused or undone, and a service that ends on the other node fails the test move', async () => {
    const cluster = await openCluster(await openHosts(), services.samba)
    const { alpha, beta, must } = cluster
    await must(alpha, cluster.setupLine)
    const files = () =>
      Promise.all([alpha, beta].map(host => host.run('cd /etc/ha.d; cat haresources agents.ini 2>/dev/null || :')))
    const before = await files()
    await alpha.run(aptInstall(['redis-server']))
    expect(await must(alpha, 'tandem add --service redis --yes', 4)).toContain('write redis-server')
    expect(await must(alpha, `tandem add --service redis-server --address ${second} --dry-run`)).toContain(
      'will not reach',
    )
    expect(await must(alpha, 'tandem add --keep /srv/main-disk --yes', 4)).toContain('moves with the group')
    expect(await must(alpha, 'tandem add --check tcp://127.0.0.1:81 --yes', 4)).toContain('fails on alpha now')

    const clock = start =>
      `printf '[Service]\\nExecStart=/bin/sh -c "${start}; exec sleep infinity"\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/clock.service; systemctl daemon-reload; systemctl enable -q --now clock`
    await alpha.run(clock('uname -n | grep -q alpha || { sleep 0.5; exit 1; }'))
    const addClock = `tandem add --name time --address ${second} --service clock --data none --yes`
    await cluster.breakOff(alpha, addClock, 'alpha: wait until time runs,', 0)
    await must(alpha, 'tandem add --undo')
    expect(await files()).toEqual(before)
    expect(await alpha.run('systemctl is-active clock')).toBe('active')
    await cluster.breakOff(alpha, addClock, 'alpha: wait until time runs,', 0)
    await must(alpha, 'tandem add --name main --check tcp://127.0.0.1:445 --yes')
    expect((await files())[1]).toMatch(/name=time.*\[smbd\]\ncheck = tcp/s)
    await cluster.untilWell(alpha)
    expect(await must(alpha, 'tandem add --name time --prove --yes', 1)).toContain('runs on alpha again')
    await cluster.expectWords()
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

  test('a pair of release 0.5.0 gets them too, also after breaks', needs(history('48f47f51')), async () => {
    const hosts = await openHosts()
    copyFileSync(packageOf('48f47f51'), `${hosts.share}/old.deb`)
    const cluster = await openCluster(hosts, services.mariadb, '/share/old.deb')
    const { alpha, beta, must } = cluster
    await must(alpha, `tandem setup beta --address ${address} --service none --package /share/old.deb --yes`)
    for (const host of [beta, alpha])
      await host.run(`dpkg --install ${hosts.deb}; systemctl restart tandemd; systemctl restart tandem-beat`)
    await cluster.untilWell(alpha)
    await breakUntilDone(cluster, 'tandem add --database --witness gamma --yes --no-prove', () =>
      cluster.write('10.77.0.1').catch(() => undefined),
    )
    await must(alpha, 'tandem add --prove --yes')
    expect(await alpha.run('cat /etc/ha.d/ha.cf')).toMatch(/^deadtime (6|10)\b/m)
    await cluster.write()
    await cluster.untilWell(alpha)
    await alpha.crash()
    await cluster.expectWords()
    await cluster.write()
  })

  test('a pair that a person has made gets power switches and a disk, also after breaks', async () => {
    const cluster = await openCluster(await openHosts(), services.redis)
    const { alpha, beta, common, must } = cluster
    await beta.run(`dpkg --install ${cluster.deb}`)
    for (const host of [alpha, beta])
      await host.run(`cd /etc/ha.d; printf 'keepalive 1\\ndeadtime 5\\ninitdead 20\\nbcast eth0\\nauto_failback off\\nnode alpha\\nnode beta\\n' >ha.cf
        printf '# The shop\\nalpha IPaddr::${address}/24/eth0\\n' >haresources
        printf 'auth 1\\n1 sha1 ${'0123456789abcdef'.repeat(4)}\\n' | install -m 600 /dev/stdin authkeys
        install /dev/stdin /usr/local/sbin/switch <<'END'\n${powerSwitch(common)}\nEND
        systemctl enable -q --now tandemd`)
    await cluster.untilWell(alpha)
    const switches = ['alpha', 'beta'].map(name => `--fence '${name}=/usr/local/sbin/switch plug=${name}'`).join(' ')
    const add = `tandem add --service redis-server --disk ${cluster.disk} ${switches} --yes`
    await breakUntilDone(cluster, `${add} --no-prove`, () => cluster.write('10.77.0.1').catch(() => undefined))
    await must(alpha, `${add} --prove`)
    expect(await beta.run('cat /etc/ha.d/haresources')).toContain('# The shop')
    await cluster.write()
    await cluster.untilWell(alpha)
    await alpha.crash()
    await cluster.expectWords()
    expect(await beta.run(`cat ${common}/switched`)).toContain('off alpha')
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

    await breakUntilDone(cluster, add, () => redis.write('10.77.0.1').catch(() => undefined))
    await redis.write()
    await cluster.write()
    await cluster.untilWell(alpha)
    await alpha.crash()
    await redis.expectWords()
    await cluster.expectWords()
  })
})
