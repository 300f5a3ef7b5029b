/** What an administrator does and reads, on whole nodes. Each scene types the commands that `status` gives, and ends with all well. */

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { metricsText } from '../../src/views/metrics.ts'
import { inNetwork } from '../hosts/place.ts'
import {
  group,
  log,
  logFromNow,
  outlast,
  powerLoss,
  restartManager,
  runs,
  status,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { until } from './course.ts'
import { type Member, name, ownAccounts, startServer, statements } from './member.ts'
import { isMysql } from './products.ts'
import { newServer } from './server.ts'
import { connectAsRoot } from './variations.ts'
import {
  bootAgain,
  crash,
  fillDisk,
  follow,
  lostRows,
  makeRoom,
  reboot,
  rejoin,
  stepOf,
  typeOk,
  typeOn,
  untilProblem,
  untilServed,
  untilSwapped,
  untilWell,
  type WholePair,
} from './wholePair.ts'

export interface Scene {
  readonly name: string
  /** Lines for agents.ini. */
  readonly keys?: string
  run(pair: WholePair): Promise<void>
}

export function writePassword({ node }: Member, old: string, now: string): void {
  const file = join(node.configDir, 'tandem.cnf')
  writeFileSync(file, readFileSync(file, 'utf8').replace(`"${old}"`, `"${now}"`))
}

/** The steps of the manual. */
export async function changePassword(pair: WholePair, old: string, now: string): Promise<void> {
  const manual = readFileSync('docs/tasks/databases.md', 'utf8').split('\n')
  const [both, only] = manual
    .filter(line => line.startsWith(`   | ${isMysql() ? 'MySQL' : 'MariaDB'} | \`ALTER USER`))
    .map(line => /`(.*)`/.exec(line)![1]!.replace("'OLD'", `'${old}'`).replace("'NEW'", `'${now}'`))
  const forEach = (statement: string) => ownAccounts.map(one => statement.replace('ACCOUNT', one))
  await pair.primary.server.run(...forEach(both!))
  const position = await pair.primary.server.value('SELECT MAX(id) FROM app.t')
  await until(
    'the replica',
    async () => Number(await pair.replica.server.value('SELECT MAX(id) FROM app.t')) > Number(position),
  )
  for (const one of pair.members) {
    writePassword(one, old, now)
    await typeOk(pair, one.node.name, 'tandem reload')
  }
  await pair.primary.server.run(...forEach(only!))
}

/** The replica writes by itself, as when somebody has logged in to the wrong server. */
async function writeOnReplica({ replica }: WholePair, statement: string): Promise<void> {
  await replica.server.force(statement)
}

async function afterFullDisk(pair: WholePair): Promise<void> {
  const { replica: old } = pair
  assert.deepEqual(await lostRows(pair), [])
  assert.doesNotMatch(log(pair.primary.node), /commits wait for the replica/)
  if (isMysql()) {
    const { fix } = await untilProblem(old, /no database listens.*the disk of .*-logs is full/)
    assert.match(fix!, /make room there, then start the database server/)
    assert.doesNotMatch(group((await status(old.node))!, name).ifDies, / starts on /)
  }
  makeRoom(pair, old)
  await powerLoss(pair.testbed, old.node)
  await reboot(pair, old)
  await rejoin(pair)
}

export const scenes: readonly Scene[] = [
  {
    name: 'all hosts lose power, and the server of the primary is late: the group waits there, not on its home',
    async run(pair) {
      await typeOk(pair, 'db1', `tandem switchover ${name}`)
      await untilSwapped(pair)
      await untilWell(pair)
      const { testbed, primary, replica: home } = pair
      await Promise.all(pair.members.map(({ node }) => powerLoss(testbed, node)))
      await bootAgain(pair, home)
      await bootAgain(pair, primary, false)
      const hasFailed = seen => group(seen, name).failedOn.length === 2
      await untilStatus(home.node, 'both attempts', hasFailed, 90_000)
      await outlast([home.node, primary.node], 3_000)
      const { out } = await typeOn(pair, 'db1', 'tandem status')
      const said = out.replace(/\s+/g, ' ')
      assert.doesNotMatch(said, /ran last on db1/)
      assert.match(said, /Start the database server of db2.*--accept-data-loss/)
      await startServer(primary)
      await untilStatus(primary.node, 'the group on db2', runs(name, 'db2'), 120_000)
      await untilWell(pair)
      assert.deepEqual(await lostRows(pair), [])
    },
  },
  {
    name: 'a new table of MyISAM or MEMORY gets a warning, which ends with its advice',
    async run(pair) {
      const { server, node } = pair.primary
      await server.run('CREATE TABLE app.log (id INT) ENGINE=MyISAM', 'CREATE TABLE app.hits (id INT) ENGINE=MEMORY')
      for (const words of [/`app`.`log` has the engine MyISAM/, /`app`.`hits` has the engine MEMORY/])
        await server.run(/ALTER .*/.exec((await untilProblem(pair.primary, words)).fix)[0])
      await untilStatus(node, 'no warning', ({ problems }) => !problems.some(({ code }) => code === 'TABLES'), 90_000)
    },
  },
  {
    name: 'a new password stops nothing, also over a restart of tandemd; by the manual it causes no problem at all',
    keys: 'monitor_interval = 500ms',
    async run(pair) {
      const logs = pair.members.map(({ node }) => logFromNow(node))
      await pair.primary.server.run(`ALTER USER ${ownAccounts.map(one => `${one} IDENTIFIED BY 'second'`)}`)
      for (const one of pair.members) assert.match((await untilProblem(one, /Access denied/)).fix!, /tandem\.cnf/)
      for (const { node } of pair.members) await restartManager(pair.testbed, node)
      for (const one of pair.members) await untilProblem(one, /Access denied/)
      const nodes = pair.members.map(({ node }) => node)
      await outlast(nodes, 4_000, now => assert.doesNotMatch(group(now, name).ifDies, / starts on /))
      await untilServed(pair)
      assert.equal((await typeOn(pair, 'db2', `tandem move ${name} --to db2`)).code, 4)
      for (const one of pair.members) {
        writePassword(one, 'tandem-secret', 'second')
        await follow(pair, one, stepOf(await untilProblem(one, /Access denied/), /reload/))
      }
      await untilWell(pair)
      assert.doesNotMatch(logs.map(since => since()).join(), /Running .* stop/)
      const later = pair.members.map(({ node }) => logFromNow(node))
      await changePassword(pair, 'second', 'third')
      await outlast(nodes, 5_000)
      assert.doesNotMatch(later.map(since => since()).join(), /Access denied/)
    },
  },
  {
    name: 'a backup on the replica is named, refuses a planned move, and does not prevent a take-over',
    async run(pair) {
      const lock = async () => {
        const backup = await connectAsRoot(pair.replica.server)
        await backup.query('FLUSH TABLES WITH READ LOCK')
        return untilProblem(pair.primary, /db2: its replication waits for a global lock.*root@localhost/)
      }
      await follow(pair, pair.primary, stepOf(await lock(), /KILL/))
      await untilWell(pair)
      await lock()
      assert.match(
        metricsText((await status(pair.primary.node))!),
        /^tandem_database_wait_seconds\{.*who="replication",cause="global-lock"/m,
      )
      for (const line of [`tandem move ${name} --to db2`, `tandem switchover ${name}`]) {
        const { code, out } = await typeOn(pair, 'db1', line)
        assert.deepEqual([code, /waits for a global lock/.test(out)], [4, true], out)
      }
      await crash(pair)
      assert.deepEqual(await lostRows(pair), [])
      await reboot(pair, pair.replica)
      await rejoin(pair)
    },
  },
  {
    name: 'the commands for a stopped applier, a delay and a locked primary end them',
    async run(pair) {
      await pair.replica.server.run('STOP SLAVE SQL_THREAD')
      await follow(pair, pair.primary, stepOf(await untilProblem(pair.primary, /the start of its applier/), /START/))
      await untilWell(pair)
      await pair.replica.server.run('STOP SLAVE', 'CHANGE MASTER TO MASTER_DELAY = 600', 'START SLAVE')
      await follow(pair, pair.primary, stepOf(await untilProblem(pair.primary, /the end of its delay/), /DELAY=0/))
      await untilWell(pair)
      const backup = await connectAsRoot(pair.primary.server)
      await backup.query('LOCK TABLES app.t READ')
      const problem = await untilProblem(pair.replica, /db1: commits wait for the lock of a table/)
      await follow(pair, pair.replica, stepOf(problem, /KILL|PROCESSLIST/))
      backup.close()
    },
  },
  {
    name: 'a full disk of the primary is named, and a planned move gets out of it',
    async run(pair) {
      const since = logFromNow(pair.primary.node)
      fillDisk(pair, pair.primary)
      await untilProblem(pair.primary, /db1: commits wait for room on the disk of .*db1-logs/)
      await untilProblem(pair.replica, /db1: commits wait for/)
      const out = await typeOk(pair, 'db1', `tandem switchover ${name}`)
      assert.doesNotMatch(out + since(), /systemctl kill/)
      if (isMysql()) assert.match(since(), /has ended during its demotion/)
      await untilSwapped(pair)
      await afterFullDisk(pair)
    },
  },
  {
    name: 'with move_if_stuck, a primary with a full disk gives the group away',
    keys: 'move_if_stuck = on\nmonitor_interval = 2s',
    async run(pair) {
      fillDisk(pair, pair.primary)
      await untilSwapped(pair)
      await afterFullDisk(pair)
    },
  },
  {
    name: 'a full disk of the replica is named, and no take-over is promised',
    async run(pair) {
      fillDisk(pair, pair.replica)
      for (const one of pair.members) {
        await untilProblem(one, /db2: its replication waits for room on/)
        await untilStatus(one.node, 'no promise', now => !/ starts on /.test(group(now, name).ifDies))
      }
      makeRoom(pair, pair.replica)
      await rejoin(pair)
    },
  },
  {
    name: 'after a purge of binary logs, and after a failed transaction, the advice ends the problem',
    async run(pair) {
      const { primary, replica } = pair
      await replica.server.root(session => session.query('SHUTDOWN'))
      await untilProblem(replica, /no database listens/)
      await untilServed(pair)
      await until('the purge', async () => {
        await primary.server.run('FLUSH BINARY LOGS', 'PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY')
        return !(await primary.server.value('SHOW BINARY LOGS')).endsWith('.000001')
      })
      await until('the end of the server', async () => replica.server.hasEnded())
      await startServer(replica)
      await untilProblem(replica, /\((1236|13114): /)
      await follow(pair, primary, stepOf(await untilProblem(primary, /\((1236|13114): /), /reseed/))
      await untilWell(pair)
      await replica.server.force('SET sql_log_bin = 0', 'CREATE INDEX twice ON app.t (text)')
      await primary.server.run('CREATE INDEX twice ON app.t (text)')
      const problem = await untilProblem(primary, /its replication has stopped \(1061/)
      await replica.server.force('SET sql_log_bin = 0', 'DROP INDEX twice ON app.t')
      await follow(pair, primary, stepOf(problem, /START/))
    },
  },
  {
    name: 'an errant transaction is shown, and forgotten without a new copy',
    async run(pair) {
      const errant = /db2 has transactions that/
      await writeOnReplica(pair, 'CREATE DATABASE scratch')
      const harmless = await follow(pair, pair.primary, stepOf(await untilProblem(pair.primary, errant), /forget/))
      assert.match(harmless, /CREATE DATABASE scratch[\s\S]*They have changed no row/)
      await untilWell(pair)
      await writeOnReplica(pair, "INSERT INTO app.t VALUES (-1, 'only here')")
      const step = stepOf(await untilProblem(pair.replica, errant), /forget/)
      const [, gtids] = /--gtids (\S+)/.exec(await typeOk(pair, 'db2', step.command!))!
      assert.equal((await typeOn(pair, 'db2', `${step.command} --gtids ${gtids}`)).code, 4)
      assert.equal((await typeOn(pair, 'db2', `${step.command} --gtids 0-9-9 --accept-data-loss --reason x`)).code, 4)
      assert.match(await follow(pair, pair.replica, step), /only here[\s\S]*Rows on db2 may differ/)
      await untilWell(pair)
      await typeOk(pair, 'db1', `tandem switchover ${name}`)
      await untilSwapped(pair)
    },
  },
  {
    name: 'a read replica follows the service address, as the recipe says',
    async run(pair) {
      const third = newServer(pair.testbed.dir, 'reader', 3, '10.77.0.200', 3306, (file, args) => {
        const [program, ...words] = inNetwork(pair.testbed.lan, [file, ...args])
        return spawn(program!, words, { stdio: 'ignore' })
      })
      try {
        third.configure(text =>
          text.replace(
            /^(rpl_semi_sync_slave_enabled|rpl_semi_sync_replica_enabled|skip_slave_start|skip_replica_start).*\n/gm,
            '',
          ),
        )
        await third.start()
        await third.run(...statements(pair.testbed, isMysql() ? 'CHANGE REPLICATION SOURCE' : 'CHANGE MASTER'))
        const untilFollowed = async (): Promise<void> => {
          const { id } = pair.confirmed.at(-1)!
          const has = () => third.value(`SELECT COUNT(*) FROM app.t WHERE id = ${id}`).catch(() => '0')
          await until('the last row on the read replica', async () => (await has()) === '1')
        }
        await untilFollowed()
        await untilWell(pair)
        for (let moves = 0; moves < 2; moves++) {
          await typeOk(pair, 'db1', `tandem switchover ${name}`)
          await untilSwapped(pair)
          await untilFollowed()
          await untilWell(pair)
        }
      } finally {
        await third.kill()
      }
    },
  },
]
