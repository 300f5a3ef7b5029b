/** Single situations in which a real server behaves differently from what one might assume. Each gets a fresh pair. */

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { statementsFor } from '../../src/agents/mysql/sql/statements.ts'
import { findErrant } from '../../src/agents/mysql/upkeep/errant.ts'
import { said } from '../agents/mysql/said.ts'
import { ensureOk, openPair, swapRoles, type TestPair, until, untilEqual, untilInSync } from './course.ts'
import { type AgentNode, openAgentPair, type Values } from './pair.ts'
import { getProduct, inDialect, isMysql, product, programOf } from './products.ts'
import type { Server } from './server.ts'
import { addFormerServers, connectAsRoot, killWhileSending, newCertificate, offerTls, withLines } from './variations.ts'

export interface Case {
  readonly name: string
  /** The names of the products for which the case exists; undefined: all. */
  readonly only?: RegExp
  run(): Promise<void>
}

export const onPair =
  (run: (pair: TestPair) => Promise<void>, values: Values = {}, prepare?: (server: Server) => void) =>
  async (): Promise<void> => {
    const pair = await openPair(values, 0, prepare)
    try {
      await untilEqual(pair)
      await run(pair)
    } finally {
      await pair.agentPair.close()
    }
  }

export const insert = ({ server }: AgentNode, count: number): Promise<void> =>
  server.run(...Array.from({ length: count }, (_, id) => `INSERT INTO app.t VALUES (${id}, 'x')`))

export const rowsOn = async ({ server }: AgentNode): Promise<number> =>
  Number(await server.value('SELECT COUNT(*) FROM app.t'))

export const problemsOf = async (node: AgentNode): Promise<string> => said(await node.tend()).join('\n')

const hindrancesOf = async ({ bound, host }: AgentNode): Promise<string> =>
  (await bound.ready!(host)).map(({ level, text }) => `${level}: ${text}`).join('\n')

export async function refusalOf(node: AgentNode): Promise<string> {
  const outcome = await node.start()
  return outcome.ok ? 'PROMOTED' : outcome.why
}

async function reseedOk(node: AgentNode): Promise<void> {
  const result = await node.reseed()
  assert.ok('from' in result, JSON.stringify(result))
}

/** The rebuild must be refused with this reason, and the replica must keep its data and go on. */
async function assertReseedRefused(pair: TestPair, why: RegExp): Promise<void> {
  const rows = await rowsOn(pair.replica)
  const result = await pair.replica.reseed()
  assert.ok('why' in result && !result.isBegun, JSON.stringify(result))
  assert.match(result.why, why)
  assert.equal(await rowsOn(pair.replica), rows)
}

export async function restart({ server }: AgentNode, options: readonly string[] = []): Promise<void> {
  await server.kill()
  await server.start(options)
}

async function switchOver(pair: TestPair): Promise<void> {
  ensureOk(await pair.primary.stop(), 'the stop')
  ensureOk(await pair.replica.start(), 'the start')
  swapRoles(pair)
  await untilInSync(pair)
}

/** The replica sees the primary, then receives 20 rows without applying them, and the primary dies. */
export async function dieWithBacklog({ primary, replica }: TestPair, seesRows: boolean): Promise<void> {
  replica.stand = 'leave-alone'
  await replica.server.run('STOP SLAVE SQL_THREAD')
  await replica.tend()
  await insert(primary, 20)
  if (seesRows) await replica.tend()
  await primary.server.kill()
  await replica.tend()
}

const setPassword = ({ server }: AgentNode, user: string, password: string): Promise<void> =>
  server.force('SET sql_log_bin=0', `ALTER USER ${user}@'%' IDENTIFIED BY '${password}'`)

const reconnect = ({ server }: AgentNode): Promise<void> => server.run('STOP SLAVE IO_THREAD', 'START SLAVE IO_THREAD')

const withoutLines =
  (pattern: RegExp) =>
  (server: Server): void =>
    server.configure(text => text.replace(pattern, ''))

export const cases: readonly Case[] = [
  {
    name: 'long GTID set: a planned move fetches what the replica lacks, also after a rebuild',
    run: onPair(
      async pair => {
        await addFormerServers(pair)
        await reseedOk(pair.replica)
        await pair.replica.server.run('STOP SLAVE IO_THREAD')
        await insert(pair.primary, 20)
        await switchOver(pair)
        assert.equal(await rowsOn(pair.primary), 20)
        assert.equal(await problemsOf(pair.replica), '')
      },
      { semi_sync: false },
    ),
  },
  {
    name: 'half a transaction in the relay log: the takeover comes by itself, also with workers',
    run: onPair(
      async pair => {
        await insert(pair.primary, 5)
        await killWhileSending(pair)
        await pair.replica.tend()
        ensureOk(await pair.replica.start(), 'the takeover')
        assert.equal(await rowsOn(pair.replica), 5)
      },
      {},
      withoutLines(/^replica_parallel_workers.*\n/m),
    ),
  },
  {
    name: 'relay_log_recovery: a replica that has restarted is refused, although it has all that was seen',
    run: onPair(
      async pair => {
        assert.match(await problemsOf(pair.replica), /beta: relay_log_recovery is on.*relay_log_recovery = OFF/)
        await dieWithBacklog(pair, false)
        await restart(pair.replica)
        assert.match(await refusalOf(pair.replica), /beta has restarted since beta last saw alpha/)
        await pair.replica.accept('alpha is gone')
        ensureOk(await pair.replica.start(), 'the accepted takeover')
      },
      {},
      withLines('relay_log_recovery=ON'),
    ),
  },
  {
    name: 'deleted relay log: the replica lacks what was seen, and is refused',
    run: onPair(async pair => {
      await dieWithBacklog(pair, true)
      await pair.replica.server.run('STOP SLAVE', isMysql() ? 'RESET SLAVE' : 'START SLAVE')
      assert.match(await refusalOf(pair.replica), /lacks transactions that alpha had/)
    }),
  },
  {
    name: 'without skip_slave_start: a replica that has restarted is refused',
    only: /mariadb/,
    run: onPair(async pair => {
      await dieWithBacklog(pair, false)
      await restart(pair.replica, ['--skip-slave-start=OFF'])
      assert.match(await refusalOf(pair.replica), /has restarted.*skip_slave_start/)
    }),
  },
  {
    name: 'a server that answers with an error is alive, and status shows the error',
    run: onPair(
      async ({ primary, replica }) => {
        await setPassword(primary, 'tandem', 'another')
        const { problems, lacking } = await replica.tend()
        assert.match(said({ problems }).join(), /alpha: answers with an error: .*Access denied/)
        assert.match(lacking ?? '', /would NOT be promoted/)
        assert.match(await hindrancesOf(replica), /^error: .*Access denied/m)
        await replica.accept('no consent may make two primaries')
        assert.match(await refusalOf(replica), /alpha is alive.*Access denied/)
        await setPassword(primary, 'tandem', 'tandem-secret')
        assert.equal(await problemsOf(replica), '')
      },
      { drain_timeout: 500 },
    ),
  },
  {
    name: 'TLS becomes required in a running pair whose replica does not use it',
    run: onPair(
      async pair => {
        const { primary, replica } = pair
        await replica.server.run('STOP SLAVE', 'CHANGE MASTER TO MASTER_SSL=0')
        for (const { server } of [primary, replica]) await server.run('SET GLOBAL require_secure_transport=ON')
        await replica.server.run('START SLAVE')
        await until('the error in status', async () =>
          /beta: its replication (cannot connect|has stopped)/.test(await problemsOf(primary)),
        )
        await untilInSync(pair)
        await insert(primary, 5)
        await reseedOk(replica)
        await switchOver(pair)
        assert.equal(await rowsOn(pair.primary), 5)
      },
      {},
      offerTls,
    ),
  },
  {
    name: 'TLS with an authority and client certificates',
    run: onPair(async pair => {
      const { agentPair, primary, replica } = pair
      const [ours, foreign] = [newCertificate(agentPair.dir, 'ours'), newCertificate(agentPair.dir, 'foreign')]
      const trust = (node: AgentNode, ca: string): void => {
        const path = join(agentPair.dir, `${node.name}.cnf`)
        const files = `ssl-ca=${ca}\nssl-cert=${ours.cert}\nssl-key=${ours.key}`
        writeFileSync(
          path,
          `[Client]\npassword=tandem-secret\n${files}\n[tandem]\nreplication_password=repl-secret\n`,
          { mode: 0o600 },
        )
        node.reload({ credentials: path })
      }
      await primary.server.run("ALTER USER tandem@'%', repl@'%' REQUIRE X509")
      await untilEqual(pair)
      for (const node of [primary, replica]) {
        withLines(`ssl_ca=${ours.cert}`, `ssl_cert=${ours.cert}`, `ssl_key=${ours.key}`)(node.server)
        await restart(node)
        trust(node, ours.cert)
      }
      ensureOk(await primary.start(), 'the start')
      await untilInSync(pair)
      await reseedOk(replica)
      await switchOver(pair)
      trust(pair.replica, foreign.cert)
      assert.match(await problemsOf(pair.replica), /beta: answers with an error: .*certificate/)
    }),
  },
  {
    name: 'a source without TLS',
    run: onPair(
      async pair => {
        await insert(pair.primary, 5)
        await reseedOk(pair.replica)
        await switchOver(pair)
        assert.equal(await rowsOn(pair.primary), 5)
      },
      {},
      server => withLines(...(server.name === 'alpha' ? [isMysql() ? "tls_version=''" : 'skip_ssl'] : []))(server),
    ),
  },
  {
    name: 'a new replica of an older server, as during an upgrade',
    only: /mariadb-11.8|mysql-8.4/,
    async run() {
      const older = getProduct(isMysql() ? 'mysql-8.0' : 'mariadb')
      if (typeof older === 'string') throw new Error(older)
      const pair = await openPair({}, 0, undefined, older)
      try {
        await insert(pair.primary, 5)
        await reseedOk(pair.replica)
        await untilInSync(pair)
        await dieWithBacklog(pair, true)
        ensureOk(await pair.replica.start(), 'the takeover')
        assert.equal(await rowsOn(pair.replica), 25)
      } finally {
        await pair.agentPair.close()
      }
    },
  },
  {
    name: 'advice: each advised setting starts the server, and cures what it names',
    async run() {
      const bare = (server: Server): void => {
        withoutLines(
          /^(log_bin|log_slave_updates|log_replica_updates|gtid_strict_mode|gtid_mode|enforce_gtid_consistency|plugin_load_add|\w*rpl_semi\w+) .*\n/gm,
        )(server)
        withLines('skip_log_bin', 'log_slave_updates=OFF', 'binlog_format=MIXED', 'relay_log_recovery=ON')(server)
        if (isMysql()) withLines('gtid_mode=OFF', 'enforce_gtid_consistency=OFF')(server) // on by default in 9.6
      }
      const agentPair = await openAgentPair({}, bare)
      try {
        const adviceNow = async (): Promise<string[]> =>
          said(await agentPair.alpha.tend()).flatMap(text => /^alpha: .*write in my\.cnf: (.*)$/.exec(text)?.[1] ?? [])
        const advice = await adviceNow()
        assert.equal(advice.length, isMysql() ? 6 : 5, advice.join('; '))
        for (const one of advice) {
          withLines(...one.split(' and '))(agentPair.alpha.server)
          await restart(agentPair.alpha)
          assert.ok(!(await adviceNow()).includes(one), one)
        }
        assert.deepEqual(await adviceNow(), [])
      } finally {
        await agentPair.close()
      }
    },
  },
  {
    name: 'the older semi-sync plugins',
    only: /mysql-8/,
    async run() {
      const older = (server: Server): void =>
        server.configure(text =>
          text.replace('semisync_source', 'semisync_master').replace(/(semi_?sync)_replica/g, '$1_slave'),
        )
      const takeOver = async (pair: TestPair): Promise<void> => {
        await switchOver(pair)
        await dieWithBacklog(pair, true)
        ensureOk(await pair.replica.start(), 'the takeover')
        assert.equal(await rowsOn(pair.replica), 20)
      }
      await onPair(takeOver, {}, older)()
    },
  },
  {
    name: 'option files of the host disturb neither a rebuild nor a takeover',
    run: onPair(async pair => {
      // MYSQL_HOME names a folder with one more option file, so the test need not write to /etc.
      writeFileSync(join(pair.agentPair.dir, 'my.cnf'), '[client]\npassword=wrong\ndefault-character-set=utf8mb4\n')
      const { programs } = statementsFor(await pair.primary.server.value('SELECT @@version'))
      const real = { ...programs }
      for (const [key, [program]] of Object.entries(real)) {
        const path = join(pair.agentPair.dir, key)
        writeFileSync(path, `#!/bin/sh\nMYSQL_HOME='${pair.agentPair.dir}' exec '${program}' "$@"\n`, { mode: 0o755 })
        Object.assign(programs, { [key]: [path] })
      }
      try {
        await reseedOk(pair.replica)
        await untilInSync(pair)
        await dieWithBacklog(pair, true)
        await restart(pair.replica)
        ensureOk(await pair.replica.start(), 'the takeover')
        assert.equal(await rowsOn(pair.replica), 20)
      } finally {
        Object.assign(programs, real)
      }
    }),
  },
  {
    name: 'no name of a binary log is used again after a rebuild, or after transactions were forgotten',
    run: onPair(async pair => {
      const { replica } = pair
      const logs = async (): Promise<string[]> =>
        (await replica.server.root(session => session.query('SHOW BINARY LOGS'))).map(row => String(row['Log_name']))
      await replica.server.run('FLUSH LOCAL BINARY LOGS')
      const before = await logs()
      await reseedOk(replica)
      const rebuilt = await logs()
      assert.ok(rebuilt[0]! > before.at(-1)!, `${before} and then ${rebuilt}`)
      if (isMysql()) return // it forgets without a new binary log
      await replica.server.run('FLUSH PRIVILEGES')
      const errant = await findErrant(replica.pair)
      await ('forget' in errant ? errant.forget() : assert.fail(errant.why))
      assert.ok((await logs())[0]! > rebuilt.at(-1)!)
      await untilInSync(pair)
    }),
  },
  {
    name: 'a rebuild that cannot succeed deletes nothing',
    run: onPair(async pair => {
      const { primary, replica } = pair
      await insert(primary, 5)
      await primary.server.run(
        'CREATE TABLE app.gone (id INT PRIMARY KEY)',
        'CREATE VIEW app.broken AS SELECT id FROM app.gone',
        'DROP TABLE app.gone',
      )
      await untilEqual(pair)
      await assertReseedRefused(pair, /cannot copy the databases of alpha: .*broken/)
      await primary.server.run('DROP VIEW app.broken')
      for (const [node, privilege] of [
        [primary, 'TRIGGER'],
        [replica, 'INSERT'],
      ] as const) {
        await node.server.force('SET sql_log_bin=0', `REVOKE ${privilege} ON *.* FROM tandem@'%'`)
        await assertReseedRefused(pair, new RegExp(`lacks privileges on ${node.name} \\(${privilege}\\)`))
        await node.server.force('SET sql_log_bin=0', `GRANT ${privilege} ON *.* TO tandem@'%'`)
      }
      replica.reload({ replication_password: 'wrong' })
      await assertReseedRefused(pair, /cannot replicate from alpha as repl: .*Access denied/)
      const most = isMysql() ? 32 : 96
      await setPassword(primary, 'repl', 'x'.repeat(most + 1))
      replica.reload({ replication_password: 'x'.repeat(most + 1) })
      assert.match(await hindrancesOf(replica), /^error: replication_password has \d+ bytes/m)
      await assertReseedRefused(pair, /replication_password has \d+ bytes/)
      await setPassword(primary, 'repl', 'x'.repeat(most))
      replica.reload({ replication_password: 'x'.repeat(most) })
      await reseedOk(replica)
    }),
  },
  {
    name: 'a replica follows again after a power loss has emptied the files that name its source',
    only: /^mariadb/,
    run: onPair(async pair => {
      for (const files of [['master.info', 'relay-log.info'], ['master.info'], ['relay-log.info']]) {
        await untilEqual(pair)
        await pair.replica.server.kill()
        for (const file of files) truncateSync(`${pair.replica.server.dir}/data/${file}`)
        await pair.replica.server.start()
        await pair.replica.tend()
        assert.doesNotMatch(await problemsOf(pair.replica), /master info/, files.join())
        await insert(pair.primary, 1)
        await untilInSync(pair)
      }
    }),
  },
  {
    name: 'a rebuild copies a function that the binary log does not trust',
    run: onPair(async ({ primary, replica }) => {
      await primary.server.run(
        'SET GLOBAL log_bin_trust_function_creators=ON',
        'SET sql_log_bin=0',
        'CREATE FUNCTION app.seven() RETURNS INT RETURN 7',
        'SET GLOBAL log_bin_trust_function_creators=OFF',
      )
      await replica.server.run('SET GLOBAL log_bin_trust_function_creators=OFF') // setup may have switched it on
      await reseedOk(replica)
      assert.equal(await replica.server.value('SELECT app.seven() + @@log_bin_trust_function_creators'), '7')
    }),
  },
  {
    name: 'a rebuild fails if a table without transactions is written during the copy',
    run: onPair(async ({ primary, replica }) => {
      await primary.server.run('CREATE TABLE app.visits (id INT) ENGINE=MyISAM')
      let isWriting = true
      const writer = (async () => {
        while (isWriting) await primary.server.run('INSERT INTO app.visits VALUES (1)')
      })()
      const result = await replica.reseed().finally(() => {
        isWriting = false
      })
      await writer
      assert.match('why' in result ? result.why : 'copied', /`app`.`visits` .*ENGINE=InnoDB/)
      await reseedOk(replica)
      const count = 'SELECT COUNT(*) FROM app.visits'
      assert.equal(await replica.server.value(count), await primary.server.value(count))
    }),
  },
  {
    name: 'what a dump leaves out: a rebuild rounds no FLOAT without the option',
    run: onPair(async pair => {
      const { primary, replica } = pair
      await primary.server.run(
        'CREATE TABLE app.places (id INT PRIMARY KEY, `the size` FLOAT, north FLOAT(10,6), exact DOUBLE)',
        'INSERT INTO app.places VALUES (1, 19.99, 52.520007, 1e0/3), (2, NULL, -13.404954, 0), (3, 1e30, 0, 0)',
        'CREATE VIEW app.thirds AS SELECT CAST(exact AS FLOAT) AS third FROM app.places',
      )
      await reseedOk(replica)
      const sum = 'SELECT CONCAT(CAST(`the size` AS DOUBLE), CAST(north AS DOUBLE), exact) FROM app.places WHERE id = 1'
      assert.equal(await replica.server.value(sum), await primary.server.value(sum))
      await primary.server.run('INSERT INTO app.places VALUES (4, 1234567, 0, 0)')
      await assertReseedRefused(pair, /`app`.`places`.`the size` .*--round-floats/s)
      assert.ok('from' in (await replica.reseed({ roundFloats: true })))
    }),
  },
  {
    name: 'what a dump leaves out: a rebuild copies the history of a table',
    only: /^mariadb/,
    run: onPair(async pair => {
      const { primary, replica } = pair
      await primary.server.run(
        'CREATE TABLE app.prices (id INT PRIMARY KEY, cents INT) WITH SYSTEM VERSIONING',
        'INSERT INTO app.prices VALUES (1, 1), (2, 2)',
        'UPDATE app.prices SET cents = 9 WHERE id = 1',
        'DELETE FROM app.prices WHERE id = 2',
      )
      await reseedOk(replica)
      const all = 'SELECT GROUP_CONCAT(cents, row_start ORDER BY cents) FROM app.prices FOR SYSTEM_TIME ALL'
      assert.equal(await replica.server.value(all), await primary.server.value(all))
      await primary.server.run(
        'CREATE TABLE app.exact (a BIGINT UNSIGNED AS ROW START, b BIGINT UNSIGNED AS ROW END, id INT, PERIOD FOR SYSTEM_TIME(a, b)) WITH SYSTEM VERSIONING',
      )
      await primary.server.run('INSERT INTO app.exact (id) VALUES (1)', 'UPDATE app.exact SET id = 2')
      await assertReseedRefused(pair, /history of `app`.`exact`.*--skip-history/s)
      const result = await replica.reseed({ skipHistory: true })
      assert.equal('why' in result ? result.why : 'copied', 'copied')
      assert.equal(await replica.server.value('SELECT GROUP_CONCAT(id) FROM app.exact'), '2')
    }),
  },
  {
    name: 'what a dump leaves out: a rebuild loads the plugins, functions and components of the primary',
    run: onPair(async ({ primary, replica }) => {
      const [installs, proof] = isMysql()
        ? [
            [
              "INSTALL PLUGIN mysql_no_login SONAME 'mysql_no_login.so'",
              "INSTALL COMPONENT 'file://component_validate_password'",
              "CREATE FUNCTION service_release_locks RETURNS INT SONAME 'locking_service.so'",
            ],
            "SELECT CONCAT(@@validate_password.length, service_release_locks('a'), COUNT(*)) FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'mysql_no_login'",
          ]
        : [
            ["INSTALL SONAME 'auth_ed25519'"],
            "SELECT COUNT(*) FROM information_schema.PLUGINS WHERE PLUGIN_NAME = 'ed25519'",
          ]
      await primary.server.run('SET sql_log_bin=0', ...installs)
      for (const _ of ['first', 'again']) {
        await reseedOk(replica)
        assert.equal(await replica.server.value(proof), await primary.server.value(proof))
      }
    }),
  },
  {
    name: 'the settings of the servers: a rebuild loads a table that strict mode would not create',
    run: onPair(async ({ primary, replica }) => {
      const columns = Array.from({ length: 200 }, (_, at) => `c${at} VARCHAR(10)`).join()
      await primary.server.run('SET innodb_strict_mode=0', `CREATE TABLE app.wide (${columns}) CHARSET utf8mb4`)
      await reseedOk(replica)
      assert.equal(await replica.server.value('SELECT COUNT(*) FROM app.wide'), '0')
    }),
  },
  {
    name: 'the settings of the servers: a time limit for statements does not end a rebuild',
    run: onPair(async ({ primary, replica }) => {
      const doublings = Array.from({ length: 17 }, () => 'INSERT INTO app.many (f) SELECT f FROM app.many')
      await primary.server.run(
        'CREATE TABLE app.many (id SERIAL, f FLOAT)',
        'INSERT INTO app.many (f) VALUES (1)',
        ...doublings,
      )
      const limit = isMysql() ? 'max_execution_time=40' : 'max_statement_time=0.04'
      for (const { server } of [primary, replica]) await server.run(`SET GLOBAL ${limit}`)
      await reseedOk(replica)
    }),
  },
  {
    name: 'a rebuild copies a row that is larger than max_allowed_packet of the replica',
    run: onPair(async ({ primary, replica }) => {
      await primary.server.run("INSERT INTO app.large (text) VALUES (REPEAT('x', 3000000))")
      await replica.server.run('SET GLOBAL max_allowed_packet=1048576')
      await reseedOk(replica)
      assert.equal(await replica.server.value('SELECT LENGTH(text) FROM app.large'), '3000000')
      assert.equal(await replica.server.value('SELECT @@GLOBAL.max_allowed_packet'), '1048576')
    }),
  },
  {
    name: 'a rebuild does not make writes wait for a long statement or a locked table',
    only: /mysql/,
    run: onPair(
      async pair => {
        await insert(pair.primary, 1)
        await untilEqual(pair)
        const session = await connectAsRoot(pair.primary.server)
        try {
          const [{ id } = {}] = await session.query('SELECT CONNECTION_ID() AS id')
          const sleeping = session.query('SELECT SLEEP(40) FROM app.t').catch(() => undefined)
          await assertReseedRefused(pair, /would wait for the long statement of root/)
          await pair.primary.server.run(`KILL QUERY ${id}`)
          await sleeping
          await session.query('LOCK TABLES app.large WRITE')
          await assertReseedRefused(pair, /would wait for the lock on the table app.large/)
        } finally {
          session.close()
        }
        await reseedOk(pair.replica)
      },
      { drain_timeout: 2_000 },
    ),
  },
  {
    name: 'replication goes on after its password was wrong, or has changed',
    run: onPair(async pair => {
      const { primary, replica } = pair
      if (isMysql()) {
        const [row = {}] = await replica.server.root(session => session.query(inDialect('SHOW SLAVE STATUS')))
        assert.ok(Number(row['Source_Retry_Count']) >= 86_400)
        await replica.server.run(
          'STOP SLAVE IO_THREAD',
          'CHANGE MASTER TO MASTER_RETRY_COUNT=1',
          'START SLAVE IO_THREAD',
        )
      }
      await setPassword(primary, 'repl', 'another')
      await reconnect(replica)
      await until('the error in status', async () => /beta: its replication .*\(1045: /.test(await problemsOf(replica)))
      replica.reload({ replication_password: 'another' })
      await untilInSync(pair)
    }),
  },
  {
    name: 'neither root nor a scheduled event writes to a replica',
    only: /mysql/,
    run: onPair(
      async pair => {
        const { primary, replica } = pair
        await assert.rejects(insert(replica, 1), /super-read-only/)
        await primary.server.run(
          "CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.t VALUES (1, 'event')",
        )
        await reseedOk(replica)
        await restart(replica)
        const rows = await rowsOn(primary)
        await until('more runs of the event', async () => (await rowsOn(primary)) > rows + 1)
        await untilInSync(pair)
        await switchOver(pair)
        const later = await rowsOn(pair.primary)
        await until('the event on the new primary', async () => (await rowsOn(pair.primary)) > later)
      },
      { semi_sync_timeout: 1_000 },
      server => server.configure(text => text.replace('super_read_only', 'read_only')),
    ),
  },
  {
    name: 'checks leave no aborted connections',
    run: onPair(async ({ primary, replica }) => {
      const aborted = ({ server }: AgentNode): Promise<unknown> =>
        server.root(session =>
          session.query("SHOW GLOBAL STATUS WHERE Variable_name IN ('Aborted_clients', 'Aborted_connects')"),
        )
      const logged = (): number =>
        readFileSync(join(replica.server.dir, 'err.log'), 'utf8').split('Aborted connection').length
      const before = [await aborted(replica), logged()]
      for (let round = 0; round < 10; round += 1) await Promise.all([primary.tend(), replica.tend()])
      assert.deepEqual([await aborted(replica), logged()], before)
    }),
  },
  {
    name: 'the option file of the recipe logs the client in',
    run: onPair(async ({ agentPair, primary }) => {
      const path = join(agentPair.dir, 'tandem.cnf')
      const text = readFileSync('etc-examples/mysql-pair/tandem.cnf', 'utf8').replace('"SECRET"', '"tandem-secret"')
      writeFileSync(path, text.replace('[client]', '[Client]').replace(/^ssl-.*\n/gm, ''), { mode: 0o600 })
      const args = [`--defaults-file=${path}`, `--socket=${primary.server.socket}`, '-Ne', 'SELECT CURRENT_USER()']
      assert.equal(
        execFileSync(programOf(product(), isMysql() ? 'mysql' : 'mariadb'), args, { encoding: 'utf8' }),
        'tandem@%\n',
      )
      primary.reload({ credentials: path })
      assert.deepEqual(await primary.bound.monitor(primary.host), { status: 'running' })
    }),
  },
]
