/** `tandem setup --database` on two containers with the real MariaDB, systemd, apt and ssh. */
import { execa } from 'execa'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { typeAtTerminal } from '../docs/terminal.ts'
import type { GuestName } from '../lab/lab.ts'
import { until } from '../lab/pair.ts'
import { getProduct } from '../mysql/products.ts'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'
import { endAtFirstFailure } from '../suite.ts'
import { breakOff, ways } from './breakOff.ts'
import type { Containers } from './containers.ts'
import { products } from './lived/products.ts'
import { openServers } from './servers.ts'
import { patienceMs, report, roundLimitMs } from './site.ts'

const command = 'tandem setup beta --address 10.77.0.100 --database --person-decides --yes'

/** The other ones are the same with a disk. */
const steps = [
  'beta: create the database accounts',
  'beta: start mariadb',
  'beta: make /etc/mysql',
  'beta: restart mariadb with those settings',
  'beta: see that it can log in',
  'beta: write /etc/mysql',
  'beta: see that it has room',
  'beta: delete the binary log',
  'alpha: create the database accounts',
  'beta: check the files',
  'alpha: write /etc/mysql',
  'alpha: check the files',
  'alpha: start tandemd',
  'beta: start tandemd',
  'alpha: wait until main runs',
  'beta: replace its databases',
]

const namedZone = `INSERT INTO mysql.time_zone VALUES (1, 'N'); INSERT INTO mysql.time_zone_name VALUES ('Test/East', 1);
INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 7200, 0, 'EAST');`

/** Two options that need rows of the system tables, the position of a former replica, and a table that a dump would change. */
const hasLived = `set -e; mariadb <<'END'
${namedZone} INSTALL SONAME 'server_audit'; SET GLOBAL gtid_slave_pos = '0-7-48211,3-9-5';
SET NAMES utf8mb4; CREATE TABLE shop.\`größe\\n\` (bytes FLOAT); INSERT INTO shop.\`größe\\n\` VALUES (1234567);
END
printf '[mysqld]\\ndefault_time_zone = Test/East\\nserver_audit_events = CONNECT\\n' >/etc/mysql/conf.d/lived.cnf; systemctl restart mariadb`

describe('tandem setup --database', {
  ...needs('root', 'mmdebstrap', 'systemd-container'),
  timeout: roundLimitMs,
}, () => {
  let containers: Containers
  let rows = 20_000
  const sql = (host: GuestName, text: string) => containers.sh(host, `mariadb -NBe "${text}"`)
  const type = async (line: string) => {
    const [file, ...words] = containers.enter('n1')
    const { exitCode, all } = await execa(file!, [...words, 'sh', '-c', line], {
      reject: false,
      all: true,
      stdin: 'ignore',
    })
    return { code: exitCode, said: all }
  }
  const asClient = (text: string) => containers.sh('n1', `mariadb -NB -h 127.0.0.1 -u app -psecret -e "${text}"`)
  const expectToWrite = async () => {
    expect(await asClient('INSERT INTO shop.orders VALUES (); SELECT COUNT(*) FROM shop.orders')).toBe(`${++rows}`)
  }

  beforeAll(async () => {
    containers = await openServers([], ['mariadb-server', 'mariadb-backup'])
    await containers.sh(
      'n1',
      'dpkg --install /share/tandem_*.deb && DEBIAN_FRONTEND=noninteractive apt-get -qy install mariadb-server',
    )
    await sql(
      'n1',
      `CREATE DATABASE shop; USE shop; CREATE TABLE orders (id SERIAL); INSERT INTO orders SELECT seq FROM seq_1_to_${rows};
      CREATE FUNCTION seven() RETURNS INT RETURN 7; CREATE USER app@localhost IDENTIFIED BY 'secret'; GRANT ALL ON shop.* TO app@localhost`,
    )
    await sql('n1', `GRANT ALL ON *.* TO boss@'%' IDENTIFIED BY 'secret', boss@'10.77.0.2' IDENTIFIED BY 'secret'`)
    await containers.sh('n1', hasLived)
    await sql(
      'n1',
      `CREATE TABLE shop.sizes (bytes FLOAT); INSERT INTO shop.sizes VALUES (1234567); CREATE USER ''@'192.0.2.%', ''@alpha, ''@'10.77.0.0/255.255.255.252'`,
    )
    // As on a server that was installed long ago.
    await sql('n1', `GRANT ALL ON *.* TO 'debian-sys-maint'@localhost IDENTIFIED BY 'old'`)
    await containers.sh('n1', `printf '[client]\\nuser = debian-sys-maint\\npassword = old\\n' >/etc/mysql/debian.cnf`)
    await containers.sh('n1', `printf '[mysqld]\\nmax_connections = 77\\n' >/etc/mysql/conf.d/shop.cnf`)
  }, roundLimitMs)
  endAtFirstFailure(
    async () => void report((await type('tandem status -v; journalctl -n 40 -u tandemd -u mariadb')).said),
    patienceMs,
  )
  afterAll(() => containers?.close())

  const breaker = (step: string, way: (typeof ways)[number]) =>
    breakOff(
      {
        start: (line, onOutput) => {
          const [file, ...words] = containers.enter('n1')
          const child = execa(file!, [...words, 'sh', '-c', line], { reject: false, stdin: 'ignore' })
          child.stdout.on('data', data => onOutput(String(data)))
          return child.then(({ exitCode }) => exitCode)
        },
        sh: (host, line) => containers.sh(host, line),
        off: host => containers.crash(host),
        on: async host => {
          await containers.boot(host)
          await containers.sh(host, 'ip route add default via 10.77.0.254; systemctl is-system-running --wait || :')
        },
      },
      command,
      step,
      way,
    )

  test('installs what the other machine lacks, and Ctrl-C undoes the rest', async () => {
    const { code, said } = await breaker(steps[0]!, 'Ctrl-C')
    expect(said).toMatch(/beta: install tandem .*mariadb-server.*All changes were undone/s)
    expect(code).toBe(1)
    await expectToWrite()
  })

  test('refuses a second server with a database of its own, also with --yes', async () => {
    await containers.sh('n2', 'systemctl start mariadb') // the undo has stopped it
    await sql('n2', 'CREATE DATABASE wiki')
    expect(await type(command)).toMatchObject({
      code: 4,
      said: expect.stringContaining('beta has databases of its own: wiki'),
    })
    await sql('n2', 'DROP DATABASE wiki')
  })

  test('refuses a table without transactions', async () => {
    await sql('n1', 'CREATE TABLE shop.visits (id INT) ENGINE=MyISAM')
    expect(await type(command)).toMatchObject({
      code: 4,
      said: expect.stringContaining('ALTER TABLE `shop`.`visits` ENGINE=InnoDB'),
    })
    await sql('n1', 'ALTER TABLE shop.visits ENGINE=InnoDB')
  })

  test.for([
    [
      'a filter',
      `printf '[mysqld]\\nbinlog-do-db = shop\\n' >/etc/mysql/conf.d/filter.cnf`,
      'rm /etc/mysql/conf.d/filter.cnf',
      /binlog-do-db=shop/,
    ],
  ] as const)('refuses %s, with which the replica would be of no use', async ([, cause, cure, why]) => {
    await containers.sh('n1', cause)
    expect(await type(command)).toMatchObject({ code: 4, said: expect.stringMatching(why) })
    await containers.sh('n1', cure)
  })

  const breaks = steps.map((step, at) => ({ step, way: ways[at % ways.length]! }))

  test.for(isLong ? breaks.slice(1) : breaks.filter(({ step }) => step === 'alpha: start tandemd'))(
    '$way at $step loses no row',
    async ({ step, way }) => {
      const { code, said } = await breaker(step, way)
      report(`${way} at ${step}: ${code}\n${said.split('\n').slice(-5).join('\n')}`)
      if (/The service runs on alpha/.test(said.split('\n').slice(-3).join())) await expectToWrite()
      else if (code !== undefined && code !== 0) expect(said).toContain('type the same command again')
    },
  )

  test('the command finishes the pair, and its drill loses no write, also of a privileged account at the own address', async () => {
    const write = `mariadb -h 127.0.0.1 -u boss -psecret -e 'INSERT INTO shop.sizes VALUES (1)'`
    await containers.sh(
      'n1',
      `systemd-run --unit boss sh -c "while sleep 0.2; do ${write} && echo >>/run/confirmed; done"`,
    )
    const { code, said } = await type(`${command} --prove`)
    await containers.sh('n1', 'systemctl stop boss')
    report(said)
    const stored = await containers.sh(
      'n2',
      `mariadb -NB -h 10.77.0.100 -u boss -psecret -e 'SELECT COUNT(*) - 1 FROM shop.sizes'`,
    )
    expect(Number(stored)).toBeGreaterThanOrEqual(Number(await containers.sh('n1', 'wc -l </run/confirmed')))
    expect(code, said).toBe(0)
    expect(said).toMatch(/drill passed.*writes to the database were confirmed, and none is missing/s)
    await expectToWrite()
    const onBeta = () => sql('n2', 'SELECT COUNT(*), @@max_connections, @@read_only + 0 FROM shop.orders')
    await until('the last row on beta', patienceMs, async () => (await onBeta()) === `${rows}\t77\t1`)
    expect(await sql('n1', `SHOW STATUS LIKE 'Rpl_semi_sync_master_status'`)).toMatch(/ON$/)
    expect(await sql('n2', `SHOW DATABASES LIKE 'tandem%'`)).toBe('')
    expect(await containers.sh('n2', 'stat -c %a /etc/ha.d/database.cnf')).toBe('600')
    expect(await containers.sh('n2', `mariadb --defaults-file=/etc/mysql/debian.cnf -NBe 'SELECT USER()'`)).toMatch(
      /^debian-sys-maint@/,
    )
    expect(await containers.sh('n2', 'cat /etc/mysql/debian.cnf.old')).not.toContain('password = old')
    expect(await sql('n2', 'SELECT MAX(bytes) + 0e0, @@time_zone FROM shop.sizes')).toBe('1234567\tTest/East')
  })

  test('tandem mysql reseed copies files over ssh, and says why it needs a dump without a login', async () => {
    const startOfPrimary = () => containers.sh('n1', 'systemctl show -p MainPID mariadb')
    const before = await startOfPrimary()
    for (const host of ['n2', 'n1'] as const) await containers.sh(host, 'install -d -o mysql /srv/tables')
    await sql(
      'n1',
      `CREATE TABLE shop.placed (id INT) DATA DIRECTORY = '/srv/tables'; INSERT INTO shop.placed VALUES (7)`,
    )
    const reseed = (options = '') =>
      containers.sh('n2', `tandem mysql reseed ${options} </dev/null 2>&1; echo "code $?"`)
    expect(await reseed()).toMatch(/copied as files, with mariadb-backup.*replication runs\ncode 0$/s)
    expect(await sql('n2', 'SELECT id FROM shop.placed')).toBe('7')
    expect(await containers.sh('n2', 'find /srv/tables /var/lib/mysql -name placed.ibd')).toBe(
      '/srv/tables/shop/placed.ibd',
    )
    await containers.sh('n2', 'mv /root/.ssh/id_ed25519 /root/key')
    expect(await reseed()).toMatch(/--round-floats.*because there is no login to alpha.*nothing has changed\ncode 4$/s)
    expect(await reseed('--round-floats')).toMatch(/copied by a dump.*no login to alpha.*replication runs\ncode 0$/s)
    await containers.sh('n2', 'mv /root/key /root/.ssh/id_ed25519')
    expect(await startOfPrimary()).toBe(before)
  })

  test.for(['copying the files', 'applying what', 'restarting mariadb'])(
    'a reseed that loses its power while %s is finished by the same command',
    async doing => {
      await expectToWrite()
      await containers.sh('n2', 'tandem mysql reseed >/run/said 2>&1 </dev/null &')
      await containers.sh('n2', `until grep -q '${doing}' /run/said; do sleep 0.01; done`)
      await containers.crash('n2')
      await containers.boot('n2')
      await containers.sh('n2', 'ip route add default via 10.77.0.254; systemctl is-system-running --wait || :')
      // The old copy is given up only for the exchange.
      const record = await containers.sh('n2', 'cat /var/lib/tandem/agents/mysqlrole-main.json')
      expect(record.includes('rebuilding')).toBe(doing === 'restarting mariadb')
      expect(await containers.sh('n2', 'tandem mysql reseed 2>&1')).toMatch(/copied as files.*replication runs/s)
      expect(await sql('n2', 'SELECT COUNT(*) FROM shop.orders')).toBe(`${rows}`)
    },
  )
})

test('tandem setup --database --witness makes a pair of guests without a watchdog by a dump, which survives a power loss', {
  ...needs('root', 'mmdebstrap', 'systemd-container'),
  timeout: roundLimitMs,
}, async ({ onTestFinished }) => {
  const containers = await openServers([], ['mariadb-server'], true)
  onTestFinished(() => containers.close())
  await containers.sh(
    'n1',
    'dpkg --install /share/tandem_*.deb && DEBIAN_FRONTEND=noninteractive apt-get -qy install mariadb-server',
  )
  await containers.sh(
    'n1',
    `mariadb -e "CREATE DATABASE shop; CREATE TABLE shop.orders (id SERIAL); GRANT ALL ON shop.* TO app IDENTIFIED BY 'secret'"`,
  )
  await containers.sh('n1', hasLived)
  // These guests cannot get mariadb-backup.
  const line = `${command.replace('--person-decides', '--witness gamma')} --prove 2>&1`
  expect(await containers.sh('n1', `${line} || :`)).toMatch(
    /`größe\\n`.`bytes`.*--round-floats.*mariadb-backup cannot be installed.*All changes were undone/s,
  )
  const said = await containers.sh('n1', `${line} --round-floats`)
  report(said)
  expect(said).toContain('the copy will be a dump')
  expect(said).toMatch(/after 6 s of silence.*none is missing.*all well/s)
  expect(await containers.sh('n3', 'grep -o "^deadtime [0-9]*" /etc/ha.d/ha.cf')).toBe('deadtime 6')
  expect(await containers.sh('n2', 'tandem check 2>&1')).not.toMatch(/HA16|no fencing/)
  const asClient = (text: string) =>
    containers.sh('n2', `mariadb -NB --connect-timeout 1 -h 10.77.0.100 -u app -psecret -e "${text}"`)
  await asClient('INSERT INTO shop.orders VALUES (7)')
  await containers.crash('n1')
  const rows = () => asClient('REPLACE INTO shop.orders VALUES (8); SELECT GROUP_CONCAT(id) FROM shop.orders')
  await expect.poll(rows, { timeout: patienceMs, interval: 500 }).toBe('7,8')
})

const installMysql = `set -e; ln -s /share/mysql /opt/mysql; ${products.mysql.install}
systemctl start mysql; dpkg --install /share/tandem_*.deb`

test('tandem setup --database makes a pair of MySQL 8.4, and erases the databases that --erase names', {
  ...needs('root', 'mmdebstrap', 'systemd-container', 'long form'),
  timeout: roundLimitMs,
}, async ({ onTestFinished }) => {
  const product = getProduct('mysql-8.4')
  if (typeof product === 'string') throw new Error(product)
  const containers = await openServers([], ['mariadb-server'])
  onTestFinished(() => containers.close())
  await execa('cp', ['-a', product.home!, `${containers.share}/mysql`])
  const fill = (name: string) =>
    `mysql -e "CREATE DATABASE ${name}; CREATE TABLE ${name}.old (i SERIAL); INSERT INTO ${name}.old VALUES (7)"`
  await Promise.all([
    containers.sh('n1', `${installMysql}; ${fill('shop')}`),
    containers.sh('n2', `${installMysql}; ${fill('wiki')}`),
  ])
  await containers.sh(
    'n1',
    `set -e; mysql -e "${namedZone} INSTALL COMPONENT 'file://component_validate_password'"
    printf '[mysqld]\\ndefault_time_zone = Test/East\\nvalidate_password.policy = LOW\\n' >/etc/mysql/mysql.conf.d/20-lived.cnf; systemctl restart mysql`,
  )
  await expect(containers.sh('n1', command)).rejects.toThrow('beta has databases of its own: wiki')
  const { output: said } = await typeAtTerminal(
    containers.enter('n1'),
    'tandem setup beta --database --erase beta=databases --copy-config yes',
    [
      [/^Service address/, '10.77.0.100'],
      [/^(Services \[none\]|Ping node \[10\.77\.0\.254\])/, ''],
      [/^Protection of the data/, ['', 'person']],
      [/\[y\/n\] $/i, 'y'],
    ],
  )
  report(said)
  expect(said).toMatch(/drill passed.*writes to the database were confirmed, and none is missing.*all well/s)
  expect(await containers.sh('n2', `mysql -NBe "SELECT i FROM shop.old; SHOW DATABASES LIKE 'wiki'"`)).toBe('7')
  expect(await containers.sh('n2', `mysql -NBe 'SELECT STATE FROM performance_schema.clone_status'`)).toBe('Completed')
})
