/** Confirmed rows that only the relay log of the replica has: a take-over applies them, and an order that gives them up keeps the log. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { applyRelayLog } from '../../src/agents/mysql/roles/promote.ts'
import { type Case, dieWithBacklog, insert, onPair, problemsOf, refusalOf, restart, rowsOn } from './cases.ts'
import { ensureOk, swapRoles, type TestPair, until, untilEqual, untilInSync } from './course.ts'
import type { AgentNode } from './pair.ts'
import { isMysql } from './products.ts'
import { withLines } from './variations.ts'

async function dieWithDelay({ primary, replica }: TestPair): Promise<void> {
  await replica.server.run('STOP SLAVE', 'CHANGE MASTER TO MASTER_DELAY = 3600', 'START SLAVE')
  await insert(primary, 20)
  await replica.tend()
  await primary.server.kill()
}

const dieUnseen = (pair: TestPair): Promise<void> => dieWithBacklog(pair, false)

/** Each leaves 20 rows in the relay log. */
const backlogs: Readonly<Record<string, (pair: TestPair) => Promise<void>>> = {
  'its applier is stopped': dieUnseen,
  'its replication is stopped': pair => dieUnseen(pair).then(() => pair.replica.server.run('STOP SLAVE')),
  'its server has restarted': pair => dieUnseen(pair).then(() => restart(pair.replica)),
  'it has a delay': dieWithDelay,
  'it has a delay, and its server has restarted': pair => dieWithDelay(pair).then(() => restart(pair.replica)),
}

async function takesOver(pair: TestPair): Promise<void> {
  assert.equal(await rowsOn(pair.replica), 0)
  ensureOk(await pair.replica.start(), 'the take-over')
  assert.equal(await rowsOn(pair.replica), 20)
  swapRoles(pair)
  await pair.replica.server.start()
  pair.replica.stand = 'not-held'
  await untilInSync(pair)
  await insert(pair.primary, 1)
  await untilEqual(pair)
  assert.equal(await rowsOn(pair.replica), 21)
}

const filesOf = ({ server }: AgentNode, name: RegExp): string[] =>
  readdirSync(join(server.dir, 'data')).flatMap(file => (name.test(file) ? join(server.dir, 'data', file) : []))

/** The files that a message names as PREFIX*. */
function keptBy(node: AgentNode, message: string): Buffer {
  const [, prefix] = /relay log is kept as \S*\/(\S+)\*/.exec(message) ?? assert.fail(message)
  return Buffer.concat(filesOf(node, RegExp(`^${prefix}`)).map(file => readFileSync(file)))
}

/** The replica stops at an error, and receives a confirmed row behind it. */
async function blockApplier({ primary, replica }: TestPair): Promise<void> {
  await replica.server.force('SET sql_log_bin = 0', "INSERT INTO app.large VALUES (1, 'in the way')")
  await primary.server.run("INSERT INTO app.large VALUES (1, 'x')", "INSERT INTO app.t VALUES (1, 'behind the error')")
  await until('the error', async () => /1062/.test(await problemsOf(replica)))
}

export const relayLogs: readonly Case[] = [
  ...Object.entries(backlogs).map(([how, die]) => ({
    name: `relay log: a replica takes over with all rows if ${how}`,
    run: onPair(pair => die(pair).then(() => takesOver(pair))),
  })),
  {
    name: 'relay log: it is found under a name of the administrator',
    run: onPair(
      async pair => {
        await dieUnseen(pair)
        await restart(pair.replica)
        await takesOver(pair)
      },
      {},
      server => withLines(`relay_log=${server.dir}/tmp/received.log`)(server),
    ),
  },
  {
    name: 'relay log: after a start that has applied it and then failed, a second start or the former primary goes on',
    run: onPair(async pair => {
      const { primary, replica } = pair
      await dieUnseen(pair)
      await restart(replica)
      for (const _ of [1, 2])
        assert.equal(await replica.server.root(session => applyRelayLog(replica.pair, session, 'received')), undefined)
      await primary.server.start()
      ensureOk(await primary.start(), 'the return of the primary')
      replica.stand = 'not-held'
      await untilInSync(pair)
      await insert(primary, 1)
      await untilEqual(pair)
      assert.equal(await rowsOn(replica), 21)
    }),
  },
  {
    name: 'relay log: if it was deleted after the death of the primary, the take-over is refused',
    run: onPair(async pair => {
      await dieUnseen(pair)
      await pair.replica.server.run('STOP SLAVE', isMysql() ? 'RESET SLAVE' : 'START SLAVE')
      assert.match(await refusalOf(pair.replica), /lacks transactions that alpha had/)
    }),
  },
  {
    name: 'relay log: if its end is damaged, an order gives up only that end, and keeps the log',
    only: /mariadb/,
    run: onPair(async pair => {
      const { replica } = pair
      await dieUnseen(pair)
      await replica.server.kill()
      const last = filesOf(replica, /relay-bin\.\d+$/).at(-1)!
      truncateSync(last, statSync(last).size - 10)
      await replica.server.start()
      assert.match(await refusalOf(replica), /is not promoted/)
      await replica.accept('alpha is gone')
      ensureOk(await replica.start(), 'the accepted take-over')
      assert.equal(await rowsOn(replica), 19)
      assert.ok(keptBy(replica, await problemsOf(replica)).includes('INSERT INTO app.t VALUES (19,'))
    }),
  },
  {
    name: 'relay log: an order that promotes a replica with an error keeps the rows behind that error',
    run: onPair(async pair => {
      const { primary, replica } = pair
      await blockApplier(pair)
      await primary.server.kill()
      await replica.accept('alpha is gone')
      ensureOk(await replica.start(), 'the accepted take-over')
      assert.ok(keptBy(replica, await problemsOf(replica)).includes('behind the error'))
    }),
  },
  {
    name: 'relay log: a new copy names and saves what the primary lacks, before it deletes anything',
    run: onPair(async pair => {
      const { primary, replica } = pair
      await blockApplier(pair)
      await replica.server.run('STOP SLAVE')
      await replica.server.force("INSERT INTO app.t VALUES (2, 'only on beta')")
      // Now the primary lacks what is in the relay log, too.
      const isOld = !isMysql() || (await primary.server.value('SELECT @@version')).startsWith('8.0')
      await primary.server.run(isOld ? 'RESET MASTER' : 'RESET BINARY LOGS AND GTIDS')
      const told = replica.notes
      const result = await replica.reseed({ tell: ({ doing }) => void told.push(doing) })
      assert.ok('from' in result, JSON.stringify(result))
      const first = told.slice(0, told.indexOf('deleting the old data')).join('\n')
      assert.match(first, /gives up the databases of beta \(app\)/)
      const [, file = ''] = /saved in (\S+\.sql)/.exec(first) ?? assert.fail(first)
      assert.match(readFileSync(file, 'utf8'), /only on beta/)
      assert.ok(keptBy(replica, first).includes('behind the error'))
    }),
  },
]
