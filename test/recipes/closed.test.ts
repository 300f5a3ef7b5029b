/** What a stranger gets from a pair that `tandem setup` has made, or that `tandem close` has closed. The test is the switch, and has both networks. */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, readFileSync } from 'node:fs'
import { execa } from 'execa'
import { afterEach, describe, expect, inject, test } from 'vitest'
import { newCertificate, newPrivateKey } from '../../src/system/certificates.ts'
import { inNetwork } from '../hosts/place.ts'
import { until } from '../hosts/shell.ts'
import { type GuestName, guests } from '../lab/lab.ts'
import { needs } from '../needs.ts'
import { history, latestRelease, packageOf } from '../released/releases.ts'
import { isLong } from '../size.ts'
import { breakOff } from './breakOff.ts'
import type { Containers, Host } from './containers.ts'
import { type Product, products } from './lived/products.ts'
import { network, openSite, type Site } from './lived/site.ts'
import { addWitness } from './secondYear/hosts.ts'
import { makePair, type Pair } from './secondYear/pair.ts'
import { openServers } from './servers.ts'
import { patienceMs, report } from './site.ts'

const { mariadb, mysql, postgresql } = products
const kinds = {
  'MariaDB with a replica': [mariadb, '--database'],
  'MySQL with a replica': [mysql, '--database'],
  'PostgreSQL on a disk': [postgresql, '--disk /dev/vdb --service postgresql'],
  'MariaDB on a disk': [mariadb, '--disk /dev/vdb --service mariadb'],
} as const
const names = Object.keys(kinds) as (keyof typeof kinds)[]

const markedRow = 'MarkedRow4711'
const writeMarkedRow = `q "CREATE TABLE IF NOT EXISTS \${folder:+shop.}marked (name TEXT); INSERT INTO \${folder:+shop.}marked VALUES ('${markedRow}')"`

/** Returns the function that ends the capture, and gives all that has passed the switch. */
async function watchSwitch({ share, lan }: Containers) {
  const file = `${share}/../switch.pcap`
  const [program, ...words] = inNetwork(lan, ['tcpdump', '-Z', 'root', '-U', '-i', 'any', '-w', file, 'not port 22'])
  const child = execa(program!, words, { reject: false, timeout: 1_800_000 })
  await new Promise(resolve => child.stderr.once('data', resolve))
  return async () => {
    child.kill('SIGINT')
    await child
    return readFileSync(file, 'latin1')
  }
}

/** The files with one of these words. */
const search = (words: readonly string[]): string =>
  `grep -rlsF -D skip ${words.map(one => `-e '${one}'`).join(' ')} /etc /run /tmp /var/lib /var/log /var/tmp || :`

describe('closed by default', {
  ...needs('root', 'mmdebstrap', 'systemd-container', 'tcpdump'),
  timeout: 1_800_000,
}, () => {
  let site: Site
  let pair: Pair | undefined

  afterEach(async ({ task }) => {
    await pair?.stopClient()
    if (task.result?.state === 'fail')
      for (const host of guests)
        report(await site.sh(host, 'tandem status -v 2>&1; journalctl -n 30 | cut -c8-330').catch(String))
    await site?.close()
    pair = undefined
  }, patienceMs)

  async function open(product: Product, deb: string): Promise<void> {
    site = await openSite(product, deb, false, { hasThird: true })
    await addWitness(site)
  }

  async function reaches(address: string, port: number): Promise<boolean> {
    const [program, ...words] = site.outside(['timeout', '2', 'bash', '-c', `exec 3<>/dev/tcp/${address}/${port}`])
    return !(await execa(program!, words, { reject: false })).failed
  }

  const reachedInSecondNetwork = async ({ port }: Product) => [
    await reaches('10.77.1.1', port),
    await reaches('10.77.1.2', port),
  ]
  const problemsOn = async (host: GuestName) =>
    JSON.parse((await pair!.type(host, 'tandem status --json')).output).problems
  const errorsOn = async (host: GuestName) =>
    JSON.stringify((await problemsOn(host)).filter(({ level }) => level === 'error'))
  const passwords = async () =>
    (await site.sh('n1', `sed -n 's/.*password = "\\(.*\\)"/\\1/p' /etc/ha.d/database.cnf 2>/dev/null || :`))
      .split('\n')
      .filter(Boolean)

  async function expectClosedAccounts(replica: GuestName, hosts = ['10.77.0.1', '10.77.0.2']) {
    const accounts = await pair!.sh(
      replica,
      `q "SELECT User, Host, ssl_type, Grant_priv, Insert_priv, File_priv FROM mysql.user WHERE User LIKE 'tandem%' ORDER BY 1, 2"`,
    )
    expect(accounts.replaceAll('\t', ' ').split('\n')).toEqual([
      ...hosts.map(host => `tandem ${host} X509 N N N`),
      'tandem localhost  Y Y Y',
      ...hosts.map(host => `tandem_repl ${host} X509 N N N`),
    ])
    const replication = await site.sh(replica, `$(command -v mariadb || echo mysql) -Ee 'SHOW REPLICA STATUS'`)
    expect(replication).toMatch(/_IO_Running: Yes.*SSL_Allowed: Yes.*SSL_Verify_Server_Cert: Yes/s)
  }

  test.for(names)('%s: setup opens only what the pair needs', async name => {
    const [product, options] = kinds[name]
    await open(product, inject('deb'))
    const seen = await watchSwitch(site.containers!)
    pair = await makePair(site, product, { options: `${options} --witness gamma --prove` })
    await pair.untilAble('alpha')
    await pair.sh('n1', writeMarkedRow)
    expect(await reachedInSecondNetwork(product)).toEqual([false, false])
    expect(await errorsOn('n1')).toBe('[]')
    const secrets = await passwords()
    if (options === '--database') {
      await expectClosedAccounts('n2')
      await pair.must('n2', 'tandem mysql reseed </dev/null')
      await pair.untilAble('alpha')
      // As after a boot with a late network.
      const late =
        'systemctl stop tandemd; ip addr del 10.77.0.2/24 dev eth0; stop; start; ip addr add 10.77.0.2/24 dev eth0'
      await pair.sh('n2', `${late}; ip route replace default via 10.77.0.254; systemctl start tandemd`)
      await pair.untilAble('alpha')
    }
    const found = search([markedRow, ...secrets])
    for (const host of guests) expect(await site.sh(host, `runuser -u nobody -- ${found}`)).toBe('')
    expect(await site.containers!.sh('n3', found)).toBe('')
    await site.cutPower('n1')
    await pair.noticed('a power loss')
    await pair.expectAllWrites('n2')
    expect(await reaches('10.77.1.2', product.port)).toBe(false)
    const wire = await seen()
    expect(wire, 'the capture has the statements of the client').toContain('INSERT INTO')
    expect([markedRow, ...secrets].filter(one => wire.includes(one))).toEqual([])
  })

  test('a server keeps a certificate of its own, and replicates after that has expired or was renewed', async () => {
    const issue = (dates: string) =>
      `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=shop ${dates} -keyout /etc/mysql/own.key -out /etc/mysql/own.pem 2>/dev/null; chown mysql /etc/mysql/own.key`
    await open(mariadb, inject('deb'))
    const before = `${issue('')}; conf 'ssl_cert = /etc/mysql/own.pem'; conf 'ssl_key = /etc/mysql/own.key'; stop`
    pair = await makePair(site, mariadb, { options: '--database --witness gamma', before })
    await pair.untilAble('alpha')
    const seen = await watchSwitch(site.containers!)
    for (const host of guests) {
      expect(await pair.sh(host, `q 'SELECT @@ssl_cert'`)).toBe('/etc/mysql/own.pem')
      await pair.sh(host, `${issue('-not_before 20200101000000Z -not_after 20210101000000Z')}; q 'FLUSH LOCAL SSL'`)
    }
    await pair.must('n1', 'tandem move main --to beta')
    await pair.untilAble('beta')
    // The client of MariaDB refuses an expired certificate.
    for (const host of guests) await pair.sh(host, `${issue('')}; mariadb --skip-ssl -e 'FLUSH LOCAL SSL'`)
    await pair.sh('n2', writeMarkedRow)
    await until('the row on alpha', patienceMs, () =>
      pair!.sh('n1', `q 'SELECT name FROM shop.marked'`).then(Boolean, () => false),
    )
    expect(await pair.must('n1', 'tandem close --yes')).toContain('Nothing to do')
    expect((await seen()).includes(markedRow)).toBe(false)
  })

  test('a new address of a node, and a new service address', async () => {
    await open(mariadb, inject('deb'))
    pair = await makePair(site, mariadb, { options: '--database --witness gamma' })
    await pair.untilAble('alpha')
    await pair.play('New addresses', undefined, async command => {
      if (command.startsWith('tandem node replace'))
        await site.sh(
          'n2',
          'ip addr del 10.77.0.2/24 dev eth0; ip addr add 10.77.0.22/24 dev eth0; ip route replace default via 10.77.0.254',
        )
    })
    await pair.untilAble('alpha')
    await expectClosedAccounts('n2', ['10.77.0.1', '10.77.0.22'])
    await pair.must('n1', 'tandem move main --to beta')
    await pair.untilAble('beta')
    await pair.expectAllWrites('n2')
    await pair.must('n1', 'sed -i s/10.77.0.100/10.77.0.101/ /etc/ha.d/haresources; tandem push --yes')
    await expect
      .poll(() => errorsOn('n1'), { timeout: patienceMs })
      .toMatch(/does not listen on 10.77.0.101.*tandem close/)
    await pair.must('n1', 'tandem close --yes')
    expect(await reaches('10.77.0.101', 3306)).toBe(true)
  })

  const stepsOf = (name: keyof typeof kinds): string[] =>
    kinds[name][1] === '--database'
      ? [
          ...[
            'beta: write the certificate',
            'beta: change /etc/mysql',
            'beta: take main over',
            'alpha: change /etc/mysql',
          ],
          ...['beta: add the certificate', 'beta: let tandem', 'alpha: get those accounts'],
        ]
      : ['beta: take main over']

  test.for(names)('%s: tandem close closes a pair of the last release', needs(history(latestRelease)), async name => {
    const [product, options] = kinds[name]
    await open(product, packageOf(latestRelease))
    pair = await makePair(site, product, { options: `${options} --witness gamma` })
    const containers = site.containers!
    await pair.untilAble('alpha')
    expect((await reachedInSecondNetwork(product))[0]).toBe(true)
    copyFileSync(inject('deb'), `${site.share}/new.deb`)
    for (const host of ['n3', 'n2', 'n1'] as const)
      await containers.sh(
        host,
        'dpkg --install /share/new.deb && systemctl restart tandemd && systemctl restart tandem-beat',
      )
    await pair.untilAble('alpha')
    await expect
      .poll(() => errorsOn('n1'), { timeout: patienceMs, interval: 1_000 })
      .toMatch(/in each network.*tandem close/)
    for (const host of product === postgresql ? guests : (['n1'] as const))
      await pair.sh(
        host,
        product === postgresql
          ? `echo 'host shop app 10.77.1.0/24 md5' >>$etc/pg_hba.conf`
          : `q "CREATE USER report@'10.77.1.%' IDENTIFIED BY 'Secret-123'"`,
      )
    const plan = await pair.must('n1', 'tandem close --dry-run')
    report(plan)
    expect(plan.replace(/\s+/g, ' ')).toMatch(
      /shuts out 10\.77\.1\.[0*], if it uses 10.77.1.1; to keep that, add: --listen 10.77.1.1/,
    )
    await pair.noticed('the upgrade')

    const machines = {
      start: (line: string, onOutput: (text: string) => void) => site.type('n1', line, onOutput),
      sh: site.sh,
      off: site.cutPower,
      on: (host: GuestName) => containers.boot(host).then(() => void site.sh(host, network)),
    }
    const steps = stepsOf(name)
    const interrupted = await breakOff(machines, 'tandem close --yes', steps.at(-1)!, 'Ctrl-C')
    expect(interrupted.said).toContain('All changes were undone')
    await pair.untilAble('alpha')
    expect((await reachedInSecondNetwork(product))[0]).toBe(true)
    await pair.noticed('Ctrl-C')

    // Each call goes on where the last one was killed.
    for (const step of isLong || name === names[0] ? steps : steps.slice(2, 3)) {
      let said = ''
      let killed: Promise<unknown> | undefined
      await site.type('n1', 'echo $$ >/run/typed.pid; exec tandem close --yes', text => {
        said += text
        if (said.includes(`\n${step}`)) killed ??= site.sh('n1', 'kill -KILL $(cat /run/typed.pid)')
      })
      await killed
      expect(said, step).toMatch(killed ? step : /The pair is closed|Nothing to do/)
    }
    report(await pair.must('n1', 'tandem close --yes'))
    await pair.untilAble('beta')
    await pair.noticed('tandem close')
    await pair.expectAllWrites('n2')
    expect(await reachedInSecondNetwork(product)).toEqual([false, false])
    for (const host of guests)
      await expect.poll(() => errorsOn(host), { timeout: patienceMs, interval: 1_000 }).toBe('[]')
    if (options === '--database') await expectClosedAccounts('n1')
    expect(await pair.must('n2', 'tandem close --yes')).toContain('Nothing to do')

    await pair.must('n1', 'tandem close --undo --yes')
    await pair.untilAble('alpha')
    expect((await reachedInSecondNetwork(product))[0]).toBe(true)
    await pair.noticed('the undo')
    await pair.expectAllWrites('n1')
  })
})

/** The TCP ports of both nodes that answer in the second network. */
async function openPorts({ lan }: Containers): Promise<string[]> {
  const scan = `for host in 10.77.1.1 10.77.1.2; do perl -MIO::Socket::INET -le \
    'IO::Socket::INET->new(PeerAddr => "$ARGV[0]:$_", Timeout => 1) and print "$ARGV[0]:$_" for 1..65535' $host; done`
  const [program, ...words] = inNetwork(lan, ['sh', '-c', scan])
  return (await execa(program!, words, { timeout: 120_000 })).stdout.split('\n')
}

describe('a plain service', {
  ...needs('root', 'mmdebstrap', 'systemd-container', 'tcpdump'),
  timeout: 900_000,
}, () => {
  const app = `set -e; install -m 700 /dev/stdin /usr/local/bin/shop <<'END'
#!/bin/sh
[ ! -e /run/broken ] || { echo "cannot connect to mysql://shop:MarkedWords@db/shop" >&2; exit 1; }
END
mkdir -p /etc/systemd/system/nginx.service.d; printf '[Service]\\nExecStartPre=/usr/local/bin/shop\\n' >/etc/systemd/system/nginx.service.d/shop.conf
systemctl daemon-reload`

  test('gives no password away, neither that of its check nor that in its last words', async ({ onTestFinished }) => {
    const containers = await openServers(['nginx', 'rsync'], [], true)
    onTestFinished(() => containers.close())
    const sh = (host: Host, line: string) => containers.sh(host, `(${line}) 2>&1`)
    const seen = await watchSwitch(containers)
    for (const host of guests) await sh(host, app)
    await sh('n1', 'systemctl restart nginx; dpkg --install /share/tandem_*.deb')
    const openBefore = await openPorts(containers)
    expect(openBefore).toContain('10.77.1.2:22')
    const check = 'command /usr/bin/test --password=MarkedCheck'
    const setup = `tandem setup beta --address 10.77.0.100 --service nginx --data none --check '${check}'`
    expect(await sh('n1', `${setup} --yes && tandem drill --yes`)).not.toContain('Marked')
    await sh('n1', 'tandem node add gamma --witness --yes')
    const onAlpha = () => sh('n1', 'tandem status || :')
    await sh('n1', 'tandem takeover all --on beta')
    await sh('n2', 'touch /run/broken; systemctl kill -s KILL nginx')
    await expect.poll(onAlpha, { timeout: patienceMs, interval: 1_000 }).toMatch(/mysql:\/\/shop:\*+@db/)
    const found = search(['MarkedCheck', 'MarkedWords'])
    for (const host of guests) {
      expect(await sh(host, `runuser -u nobody -- ${found}`)).toBe('')
      expect(await sh(host, 'tandem status -v; tandem history; journalctl -u tandemd')).not.toContain('Marked')
    }
    expect(await sh('n3', found)).toBe('')
    const wire = await seen()
    expect(wire, 'the capture has the requests of the drill').toContain('HTTP/1')
    expect(wire).not.toMatch(/Marked|cannot connect/)
    expect(openBefore).toEqual(expect.arrayContaining(await openPorts(containers)))
  })
})

describe('a management board', { ...needs('root', 'mmdebstrap', 'systemd-container'), timeout: 900_000 }, () => {
  /** Answers for both servers, and prints each login. */
  const board = `require('https').createServer(JSON.parse(process.argv[1]), ({ headers, url }, answer) => {
    console.log(atob(headers.authorization?.slice(6) ?? ''))
    answer.end(JSON.stringify({ Systems: { '@odata.id': '/s' }, Members: [{ '@odata.id': '/s/1' }], PowerState: 'On' }))
  }).listen(443, () => console.log('listens'))`

  test('gets no password after an update of its firmware, until one command has accepted it', async ({
    onTestFinished,
  }) => {
    const containers = await openServers(['nginx', 'rsync', 'fence-agents-redfish'])
    const sh = (host: GuestName, line: string) => containers.sh(host, `(${line}) 2>&1`)
    let running: ChildProcess | undefined
    let said = ''
    onTestFinished(() => containers.close().finally(() => running?.kill()))
    async function newFirmware(): Promise<void> {
      if (running?.kill()) await once(running, 'exit')
      const key = newPrivateKey()
      const tls = JSON.stringify({ key, cert: newCertificate(key, ['another-name']) })
      const [program, ...words] = inNetwork(containers.lan, [process.execPath, '-e', board, tls])
      running = spawn(program!, words)
      await once(running.stdout!, 'data')
      said = ''
      running.stdout!.on('data', text => (said += text))
    }
    await newFirmware()
    await sh('n1', 'dpkg --install /share/tandem_*.deb; echo Marked >/root/password')
    const switches =
      '--fence alpha=10.77.0.254 --fence beta=10.77.1.254 --fence-user ha --fence-password-file /root/password'
    const setup = await sh(
      'n1',
      `tandem setup beta --address 10.77.0.100 --service nginx --data none ${switches} --yes`,
    )
    expect(setup).toMatch(/No authority vouches for the board 10.77.0.254.*(\w\w:){15}/s)
    expect(await sh('n2', 'cat /etc/ha.d/ha.cf')).not.toContain('ssl_insecure')
    expect(said).toContain('ha:Marked')

    await newFirmware()
    for (const host of guests) expect(await sh(host, 'tandem fence test || :')).toContain('tandem fence trust')
    expect(said).toBe('')
    const status = async () => (await sh('n2', 'tandem status || :')).replace(/\s+/g, ' ')
    await expect.poll(status, { timeout: 90_000, interval: 1_000 }).toMatch(/tandem fence trust alpha.* NOT start/)
    await sh('n1', 'tandem fence trust beta --yes')
    await sh('n2', 'tandem fence trust alpha --yes')
    await expect.poll(status, { timeout: 90_000, interval: 1_000 }).toContain('all well')
  })
})

describe('copies between the hosts', { ...needs('root', 'mmdebstrap', 'systemd-container'), timeout: 900_000 }, () => {
  /** deploy has the uid of bob, and www-data names a file of root in a file of its own. */
  const site = `set -e; useradd -u 1001 deploy; install -d -o deploy -g deploy /srv/shop /srv/kept; cd /srv/shop; echo shop >index.html
    for folder in shop kept; do echo Marked | install -m 600 -o deploy /dev/stdin /srv/$folder/config.php; done
    install -m 600 -o 1002 config.php nameless.php; rm /etc/nginx/sites-enabled/default
    echo 'server { listen 80; root /srv/shop/; include /etc/nginx/own.inc; }' >/etc/nginx/conf.d/shop.conf
    echo 'auth_basic_user_file /etc/motd.shop;' | install -o www-data /dev/stdin /etc/nginx/own.inc
    echo of alpha >/etc/motd.shop; systemctl restart nginx; dpkg --install /share/tandem_*.deb`

  test('keep their owners by name, and a path that an account has chosen stays marked', async ({ onTestFinished }) => {
    const containers = await openServers(['nginx', 'rsync'])
    onTestFinished(() => containers.close())
    const sh = (host: GuestName, line: string) => containers.sh(host, `(${line}) 2>&1`)
    const readable = (folder: string) =>
      sh('n2', `for user in bob eve; do runuser -u $user -- grep -rls Marked ${folder}; done; true`)
    await sh('n1', site)
    await sh('n2', 'useradd -u 1001 bob; useradd -u 1002 eve; echo of beta >/etc/motd.shop')
    await sh('n1', 'tandem setup beta --address 10.77.0.100 --service nginx --data none --yes')
    expect(await readable('/srv/shop')).toBe('')
    expect(await sh('n2', 'stat -c "%U %a" /srv/shop/config.php')).toBe('deploy 600')

    const unmark = "sed -i 's,?/,/,g' /etc/ha.d/agents.ini; tandem reload"
    for (const asOfLastRelease of [false, true]) {
      if (asOfLastRelease) for (const host of guests) await sh(host, unmark)
      const adviceOn = async (path: string) =>
        JSON.parse(await sh('n1', 'tandem status --json || :')).problems.find(({ text }) => text.includes(path))?.fix
      await expect.poll(() => adviceOn('/etc/motd.shop'), { timeout: 90_000, interval: 1_000 }).toBeDefined()
      expect(await adviceOn('/etc/motd.shop')).not.toMatch(/tar|scp/)
      // The account takes its line back, so only agents.ini names the file.
      await sh('n1', ': >/etc/nginx/own.inc')
      await sh('n2', 'systemctl disable --now tandemd; rm -r /etc/ha.d/*.cf /var/lib/tandem')
      await expect
        .poll(() => sh('n1', 'tandem status || :'), { timeout: 30_000 })
        .toMatch(/beta is shut down|beta .*(dead|shut down)/)
      report(await sh('n1', 'tandem node replace beta --yes'))
      expect(await sh('n2', 'cat /etc/motd.shop')).toBe('of beta')
    }

    await sh(
      'n1',
      `useradd -u 1003 writer; chown writer /srv/kept/config.php; echo 'alpha name=kept keep::/srv/kept' >>/etc/ha.d/haresources`,
    )
    await sh('n2', 'usermod -u 1003 eve')
    await sh('n1', 'tandem keep setup; tandem push --yes; tandem keep setup')
    await expect
      .poll(() => sh('n2', 'stat -c %U /srv/kept/config.php || :'), { timeout: 60_000, interval: 1_000 })
      .toBe('writer')
    expect(await readable('/srv/kept')).toBe('')
  })
})
