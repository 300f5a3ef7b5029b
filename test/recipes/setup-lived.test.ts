/**
 * `tandem setup --prove` on servers that have lived: containers with the real databases, and a stand-in for DRBD.
 * TANDEM_SERVERS=FROM-TO plays those generated servers; TANDEM_DEB names another package of Tandem.
 */
import { describe, expect, inject, test } from 'vitest'
import { needs } from '../needs.ts'
import { seed } from '../seed.ts'
import { isLong } from '../size.ts'
import { forRecipes } from './debian.ts'
import { fullServer, type Server, sayServer, serverOf, serverWith } from './lived/generate.ts'
import { openMachines } from './lived/machines.ts'
import { openPair, type Pair, play } from './lived/play.ts'
import { openSite } from './lived/site.ts'
import { report, roundLimitMs } from './site.ts'

const forServers = needs('root', 'mmdebstrap', 'systemd-container', 'postgresql', 'mariadb-server')

async function on<T>(server: Server, work: (pair: Pair) => Promise<T>, open = openSite): Promise<T> {
  const pair = await openPair(server, process.env['TANDEM_DEB'] ?? inject('deb'), open)
  try {
    return await work(pair)
  } catch (error) {
    for (const host of ['n1', 'n2'] as const) {
      const { said } = await pair.type(
        `tandem status -v; journalctl -q -o cat -n 12 -u tandemd -u '${pair.product.unit}*'`,
        host,
      )
      report(`--- ${host}\n${said}`)
    }
    throw error
  } finally {
    await pair.close()
  }
}

describe('one trait', { ...forServers, timeout: roundLimitMs }, () => {
  test.for(
    [
      serverWith('mariadb on a disk', 'installed', 'datadir in [mariadb], with the old folder left'),
      serverWith('postgresql', 'installed', 'ALTER SYSTEM for the address', 'ALTER SYSTEM for quick commits'),
      serverWith('postgresql', 'bare', 'German messages', 'a database with a locale'),
      serverWith('mariadb on a disk', 'installed', 'bind-address 0.0.0.0', 'the binary log in /var/log/mysql'),
      serverWith('mariadb', 'installed', 'bind-address 0.0.0.0'),
      serverWith('mariadb', 'installed', 'an event'),
      serverWith('mariadb on a disk', 'installed', 'bind-address 0.0.0.0'),
      serverWith('postgresql', 'installed', 'the disk on the data folder'),
      serverWith('mysql', 'cloned', 'SET PERSIST for more clients'),
      serverWith('mariadb on a disk', 'installed', 'a binary log that is named after the host'),
      serverWith('postgresql', 'installed', 'a linked home'),
      serverWith(
        'mariadb on a disk',
        'installed',
        'a tmpdir in memory',
        'a datadir that is a mount point',
        'no doublewrite buffer',
        'local rules of AppArmor',
      ),
      serverWith(
        'postgresql',
        'bare',
        'a home that is a mount point',
        'a cluster that is enabled by itself',
        'a socket folder that rc.local makes',
        'a limit of the kernel',
      ),
      serverWith(
        'mariadb',
        'installed',
        'a default time zone by name',
        'a setting of a plugin that only a table loads',
        'a former replica',
        'a backslash in the name of a table with FLOAT',
        'two tmpdirs, one of which rc.local makes',
      ),
      serverWith(
        'mysql',
        'installed',
        'a default time zone by name',
        'a backslash in the name of a table with FLOAT',
        'a datadir that is a mount point',
      ),
    ].map(server => [sayServer(server), server] as const),
  )('%s', async ([, server]) => expect(await on(server, pair => play(server, pair))).toMatch(/^pair/))
})

describe('refused before any change', { ...forServers, timeout: roundLimitMs }, () => {
  test.for([['mariadb on a disk', 'a tail of a log in the datadir']] as const)('%s: %s', async ([kind, trait]) => {
    const server = serverWith(kind, 'installed', trait)
    expect(await on(server, pair => play(server, pair))).toMatch(/^refused/)
  })
})

describe('all traits', { ...forServers, timeout: roundLimitMs }, () => {
  test.for([
    ['postgresql', 'bare', 0],
    ['postgresql', 'cloned', 1],
    ['mariadb on a disk', 'bare', 1],
    ['mariadb', 'installed', 2],
    ['mysql', 'cloned', 1],
    ['mysql on a disk', 'installed', 0],
    ['nagios', 'bare', 0],
  ] as const)('of %s, beta %s', async ([kind, beta, nth]) => {
    const server = fullServer(kind, beta, nth)
    expect(await on(server, pair => play(server, pair))).toMatch(/^pair/)
  })
})

const problemsOf = async (pair: Pair, host: 'n1' | 'n2') =>
  (await pair.status(host)).problems.map(({ level, text, fix }) => `${level}: ${text}; ${fix}`)
const keepAlerts = (pair: Pair) =>
  pair.sh(
    'n1',
    `printf '#!/bin/sh\\n{ echo "$*"; cat; } >>/root/alerts\\n' >/usr/local/bin/tell; chmod +x /usr/local/bin/tell; : >/root/alerts
        echo 'alert program /usr/local/bin/tell' >>/etc/ha.d/ha.cf; tandem reload`,
  )
const soon = { timeout: 60_000, interval: 1_000 }

describe('what is changed after the setup gets a warning', { ...forServers, timeout: roundLimitMs }, () => {
  test.for([
    [
      'postgresql',
      `own /srv/fast; q "CREATE TABLESPACE fast LOCATION '/srv/fast'"; q 'ALTER ROLE app SET synchronous_commit = false'; q 'ALTER SYSTEM SET fsync = off'
      own /srv/tls; cp /etc/ssl/certs/ssl-cert-snakeoil.pem /srv/tls/ca.pem; q "ALTER SYSTEM SET ssl_ca_file = '/srv/tls/ca.pem'"; q 'SELECT pg_reload_conf()'
      for on in 'sh -c' 'ssh beta'; do $on "echo host shop app 10.9.0.1 md5 >>$etc/pg_hba.conf; echo shared_buffers = 2G >>$etc/postgresql.conf; echo max_connections = 150 >>$etc/postgresql.conf"; done`,
      [
        /data in \/srv\/fast are not on the replicated disk/,
        /synchronous_commit = off/,
        /fsync = off/,
        /would not start again, because of line \d+ of pg_hba/,
        /would not start again, because of line \d+ of \S+postgresql.conf/,
        /needs \/srv\/tls\/ca.pem/,
      ],
    ],
    [
      'mariadb on a disk',
      `own /srv/fast; q "CREATE TABLE shop.far (id INT) DATA DIRECTORY = '/srv/fast'; SET GLOBAL innodb_flush_log_at_trx_commit = 2"`,
      [/data in \/srv\/fast\/shop are not on the replicated disk/, /innodb_flush_log_at_trx_commit = 2/],
    ],
  ] as const)('%s', ([kind, change, wanted]) =>
    on(serverWith(kind, 'installed'), async pair => {
      await pair.type(pair.command)
      await pair.sh('n1', change)
      const warnings = expect.arrayContaining(wanted.map(one => expect.stringMatching(one)))
      await expect.poll(() => problemsOf(pair, 'n1'), soon).toEqual(warnings)
      expect(await problemsOf(pair, 'n1')).toHaveLength(wanted.length)
      await pair.untilWrites()
    }),
  )
})

test(
  'a datadir that has left the disk, and a server on localhost, get a warning',
  { ...forServers, timeout: roundLimitMs },
  () =>
    on(serverWith('mariadb on a disk', 'installed'), async pair => {
      await pair.type(pair.command)
      await keepAlerts(pair)
      await pair.sh(
        'n1',
        `tandem maintenance on main --for 5m; stop; cp -a /var/lib/mysql /srv/big; conf 'datadir = /srv/big'; rm $folder/zz-tandem.cnf
      own /srv/redo; mv /srv/big/ib_logfile0 /srv/redo; conf 'innodb_log_group_home_dir = /srv/redo'
      echo 'DO 1;' >/srv/init.sql; conf 'init_file = /srv/init.sql'
      start; tandem maintenance off main`,
      )
      const wanted = [
        /^error: .*data in \/srv\/big are not on the/,
        /data in \/srv\/redo are not on the/,
        /needs \/srv\/init.sql/,
        /does not listen on 10.77.0.100/,
        /zz-tandem.cnf exists on beta/,
      ]
      await expect
        .poll(() => problemsOf(pair, 'n1'), soon)
        .toEqual(expect.arrayContaining(wanted.map(one => expect.stringMatching(one))))
      expect((await pair.type('tandem status')).said).not.toContain('all well')
      await expect.poll(() => pair.sh('n1', 'cat /root/alerts'), soon).toContain('a check on alpha reports an error')
    }),
)

test('a primary whose socket file is removed goes on serving', { ...forServers, timeout: roundLimitMs }, () =>
  on(serverWith('mariadb', 'installed', 'a client that only /etc/hosts names', 'a time zone'), async pair => {
    expect((await pair.type(pair.command)).flat).toMatch(/set-timezone Asia\/Tokyo.*add "10.77.0.254 web1" to/)
    await pair.sh('n1', 'rm /run/mysqld/mysqld.sock; sleep 25')
    expect(await pair.status('n1')).toMatchObject({ problems: [], groups: [{ state: 'running', on: ['alpha'] }] })
    await pair.crash()
    await pair.expectAllWrites('n2')
  }),
)

test('events are copied only into the same time zone', { ...forServers, timeout: roundLimitMs }, () => {
  const server = serverWith('mariadb', 'installed', 'an event', 'a time zone')
  return on(server, async pair => {
    expect(await play(server, pair)).toMatch(/^refused: .*events.*timedatectl set-timezone Asia\/Tokyo/)
    await pair.sh('n2', 'timedatectl set-timezone Asia/Tokyo')
    expect(await play(serverWith('mariadb', 'installed', 'an event'), pair)).toMatch(/^pair/)
  })
})

describe('a pair of PostgreSQL', { ...forServers, timeout: roundLimitMs }, () => {
  const plain = serverWith('postgresql', 'installed')

  test('is refused if a value that needs a restart is wrong', () =>
    on(plain, async pair => {
      await pair.sh('n1', `conf 'max_connections = 150'; conf 'shared_buffers = 2G'`)
      const line = await pair.sh('n1', 'wc -l <$etc/postgresql.conf')
      expect(await pair.type(pair.command)).toMatchObject({
        code: 4,
        flat: expect.stringContaining(`would not start again, because of line ${line} of`),
      })
    }))

  test('is not tried after --yes alone, and the command that it names tries it', () =>
    on(plain, async pair => {
      const { code, said } = await pair.type(pair.command)
      expect([code, said.includes('beta can take over')], said).toEqual([0, false])
      for (const host of ['n1', 'n2'] as const)
        expect(await pair.type('tandem status', host)).toMatchObject({
          code: 0,
          flat: expect.stringContaining('(not tried on beta)'),
        })
      const [, command] = /not tried on beta\. To try it, type:\s+(.*)\n$/.exec(said)!
      expect(await pair.type(command!)).toMatchObject({ code: 0, said: expect.stringContaining('beta can take over') })
      expect((await pair.type('tandem status')).said).not.toContain('not tried')
    }))

  test('reports a setting that only one node has, until the command that it names is typed', () =>
    on(plain, async pair => {
      await pair.type(pair.command)
      await pair.sh('n1', `echo 'host shop app 10.9.0.0/16 scram-sha-256' >>$etc/pg_hba.conf`)
      for (const host of ['n1', 'n2'] as const)
        await expect
          .poll(() => problemsOf(pair, host), soon)
          .toEqual([expect.stringMatching(/^error: \S+pg_hba.conf differs/)])
      expect((await pair.type('tandem check --live')).flat).toContain('pg_hba.conf differs')
      await pair.sh('n1', (await pair.status('n1')).problems[0].commands[0].command)
      for (const host of ['n1', 'n2'] as const) await expect.poll(() => problemsOf(pair, host), soon).toEqual([])
    }))

  test('warns before its disk is full, sends an alert, and stays where it is', () =>
    on(plain, async pair => {
      await pair.type(pair.command)
      await keepAlerts(pair)
      const fill = (name: string, share: number) =>
        pair.sh(
          'n1',
          `cd /var/lib/postgresql; fallocate -l $(($(df -B1 --output=avail . | tail -n 1) * ${share} / 100)) ${name}`,
        )
      for (const [name, share, wanted] of [
        ['most', 93, /^warning: \S+ is 9\d % full/],
        ['rest', 100, /^error: \S+ is full/],
      ] as const) {
        await fill(name, share)
        await expect.poll(() => problemsOf(pair, 'n1'), soon).toContainEqual(expect.stringMatching(wanted))
        await expect
          .poll(() => pair.sh('n1', 'cat /root/alerts'), soon)
          .toMatch(share < 100 ? /% full/ : /is full, with/)
      }
      await pair.sh('n1', 'cd /var/lib/postgresql; rm most rest')
      await expect.poll(() => problemsOf(pair, 'n1'), soon).toEqual([])
      await pair.untilWrites()
      expect((await pair.status('n1')).groups[0].on).toEqual(['alpha'])
    }))

  test('shows why the service does not start on beta, and leaves it on alpha with all its data', () =>
    on(plain, async pair => {
      // No survey sees a limit of the other host.
      await pair.sh(
        'n2',
        `mkdir -p /usr/lib/systemd/system/postgresql@.service.d; printf '[Service]\\nLimitAS=120M\\n' >/usr/lib/systemd/system/postgresql@.service.d/small.conf`,
      )
      const { code, said, flat } = await pair.type(`${pair.command} --prove`)
      report(said)
      expect([code, flat.includes('beta can take over')], said).toEqual([1, false])
      expect(flat).toMatch(
        /could not map anonymous shared memory.*reducing "shared_buffers".*runs on alpha again, with all its data/,
      )
      await pair.untilWrites()
      await pair.expectAllWrites('n1')
      expect([
        await pair.sh('n1', pair.product.leftovers),
        await pair.sh('n2', 'grep drill $etc/pg_hba.conf || :'),
      ]).toEqual(['', ''])
      await pair.sh('n2', 'rm /usr/lib/systemd/system/postgresql@.service.d/small.conf; systemctl daemon-reload')
      const again = await pair.type(/to try it again, type: (tandem setup beta --prove)/.exec(flat)![1]!)
      expect(again.code, again.said).toBe(0)
    }))

  test('removes the account of a trial that was killed, when the command is typed again', () =>
    on(plain, async pair => {
      let killing: Promise<unknown> | undefined
      await pair.type(`echo $$ >/run/typed; exec ${pair.command} --prove`, 'n1', said => {
        if (said.includes('use the service on alpha')) killing ??= pair.sh('n1', 'kill -KILL $(cat /run/typed)')
      })
      await killing
      expect(await pair.sh('n1', pair.product.leftovers)).toContain('tandem_drill')
      const { code, said } = await pair.type(pair.command)
      expect(code, said).toBe(0)
      expect([
        await pair.sh('n1', pair.product.leftovers),
        await pair.sh('n2', 'grep drill $etc/pg_hba.conf || :'),
      ]).toEqual(['', ''])
    }))

  test('loses nothing if an application starts the service just before its folder is renamed', () =>
    on(serverWith('postgresql', 'installed', 'an application that wants it'), async pair => {
      await pair.sh(
        'n1',
        `cat >/usr/local/bin/mv <<'END'; chmod +x /usr/local/bin/mv
#!/bin/sh
case $* in '-T ./postgresql '*) systemctl restart app-Wants; sleep 3; touch /root/restarted ;; esac
exec /usr/bin/mv "$@"
END`,
      )
      const { code, said } = await pair.type(pair.command)
      expect([code, await pair.sh('n1', 'ls /root')], said).toEqual([0, 'restarted'])
      await pair.untilWrites()
      await pair.sh('n1', 'q CHECKPOINT')
      await pair.crash()
      await pair.expectAllWrites('n2')
    }))

  test('restarts a server that was started before its disk was mounted by hand', () =>
    on(plain, async pair => {
      await pair.type(pair.command)
      await pair.sh(
        'n1',
        `tandem maintenance on main --for 10m; stop; umount /var/lib/postgresql
        cp -aT /var/lib/postgresql.before-tandem-* /var/lib/postgresql; nft add table inet held
        nft 'add chain inet held in { type filter hook input priority 0; }'; nft add rule inet held in tcp dport 5432 reject with tcp reset
        start; sleep 3; mount /dev/drbd0 /var/lib/postgresql; tandem maintenance off main`,
      )
      const device =
        'stat -Lc %d /proc/$(systemctl show --value -p MainPID postgresql@$version-main)/cwd /var/lib/postgresql | uniq | wc -l'
      await expect.poll(() => pair.sh('n1', device), soon).toBe('1')
      await pair.sh('n1', 'nft delete table inet held')
      await pair.untilWrites()
      await pair.expectAllWrites('n1')
    }))
})

function onMachines(number: number): Server {
  const { kind, traits } = serverOf(number, number % 2 ? 'postgresql' : 'mariadb on a disk')
  return { kind, beta: 'installed', traits: traits.filter(one => !one.needsDisk) }
}

for (const [title, wants, short, long, draw, open] of [
  ['generated databases', forServers, 3, 100, serverOf, openSite],
  ['generated servers of Nagios', forServers, 1, 10, (number: number) => serverOf(number, 'nagios'), openSite],
  [
    'generated virtual machines',
    needs(...forRecipes, 'systemd-container', 'postgresql', 'mariadb-server'),
    1,
    6,
    onMachines,
    openMachines,
  ],
] as const)
  describe(title, { ...wants, timeout: 2 * roundLimitMs }, () => {
    const first = (Math.abs(seed - 1) % 100_000) * 1_000 + 1
    const [from = first, to = first + (isLong ? long : short) - 1] =
      process.env['TANDEM_SERVERS']?.split('-').map(Number) ?? []
    const outcomes: string[] = []

    test.for(Array.from({ length: to - from + 1 }, (_, at) => from + at))('server %i', async number => {
      const server = draw(number)
      report(`server ${number}: ${sayServer(server)}`)
      outcomes.push(await on(server, pair => play(server, pair), open))
      report(`server ${number} => ${outcomes.at(-1)}`)
    })

    // Of a few servers, one may be refused.
    test('at least 85 % become a pair', needs('long form'), () =>
      expect(outcomes.filter(one => one.startsWith('pair')).length).toBeGreaterThanOrEqual(
        Math.floor(0.85 * (to - from + 1)),
      ),
    )
  })
