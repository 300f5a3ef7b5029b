/** Replicas that must not become primary. Each kind must be refused every time, and its database must stay read-only. */

import { existsSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { said } from '../agents/mysql/said.ts'
import { ensureOk, openPair, type TestPair, until, untilEqual, untilInSync } from './course.ts'
import type { AgentNode } from './pair.ts'
import { inDialect } from './products.ts'

export interface Refusal {
  readonly kind: string
  readonly tried: number
  readonly refused: number
  /** The reason of the last refusal. */
  readonly reason: string
}

interface Kind {
  readonly kind: string
  /** The expected reason. */
  readonly expected: RegExp
  readonly values?: Readonly<Record<string, string | number | boolean>>
  /** Makes the replica unsuitable while the primary runs. */
  damage(pair: TestPair, nth: number): Promise<void>
  /** Makes it suitable again. */
  repair(pair: TestPair): Promise<void>
  /** The primary is not killed. */
  readonly keepsPrimary?: true
  /** The old primary is refused too, because the replica has transactions that it lacks. An operator must accept the loss. */
  readonly needsOperator?: true
}

const insert = (id: number): string => `INSERT INTO app.t VALUES (${id}, 'x')`
const sleeper = "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep'"
const kinds: readonly Kind[] = [
  {
    kind: 'broken: a received transaction cannot be applied',
    expected: /stopped at a transaction that failed \(1032/,
    async damage(pair, nth) {
      const { primary, replica } = pair
      await primary.server.run(insert(nth))
      await untilEqual(pair) // an acknowledged row is received, but perhaps not applied yet
      // The replica lacks the row that the next transaction deletes.
      await replica.server.force('SET sql_log_bin=0', `DELETE FROM app.t WHERE id=${nth}`)
      await primary.server.run(`DELETE FROM app.t WHERE id=${nth}`)
      await until('the damage', async () => said(await replica.tend()).some(text => text.includes('1032')))
    },
    repair: ({ replica }) => replica.reseed().then(() => undefined),
  },
  {
    kind: 'lagging: more than max_lag behind',
    expected: /the replica was \d+ s behind, more than max_lag|the replica needs longer than drain_timeout/,
    values: { max_lag: 1_000, drain_timeout: 300 },
    async damage({ primary, replica }, nth) {
      const slowOnReplica = `INSERT INTO app.t VALUES (${nth}, SLEEP(IF(@@GLOBAL.server_id = 2, 600, 0)))`
      await primary.server.run('SET binlog_format = STATEMENT', slowOnReplica)
      await until('the damage', async () => (await replica.server.value(sleeper)) !== 'undefined')
      // Every second time, the lag is known before the crash. Otherwise the received rows cannot be applied within drain_timeout.
      if (nth % 2 === 0) await sleep(2_100)
      await replica.tend()
    },
    async repair({ replica }) {
      await replica.server.run(`KILL ${await replica.server.value(sleeper)}`)
      await replica.reseed()
    },
  },
  {
    kind: 'errant: the replica was written to',
    expected: /transactions that alpha did not have: (0-2-|[0-9a-f-]{36}:)/,
    needsOperator: true,
    async damage({ replica }, nth) {
      await replica.server.force(insert(1_000_000 + nth))
      await replica.tend()
    },
    repair: ({ replica }) => replica.reseed().then(() => undefined),
  },
  {
    kind: 'not in sync: commits did not wait for this replica',
    expected: /did not wait for the replica on beta/,
    async damage({ primary, replica }, nth) {
      replica.stand = 'leave-alone' // otherwise Tandem switches it on again
      await replica.server.run(
        'SET GLOBAL rpl_semi_sync_slave_enabled=OFF',
        'STOP SLAVE IO_THREAD',
        'START SLAVE IO_THREAD',
      )
      await primary.server.run(insert(nth))
      await until('the damage', async () => {
        await replica.tend()
        return (
          (await replica.server.value('SHOW SLAVE STATUS')) !== '' &&
          (await replica.tend()).lines.some(text => text.includes('0 s behind'))
        )
      })
    },
    async repair({ replica }) {
      await replica.server.run(
        'SET GLOBAL rpl_semi_sync_slave_enabled=ON',
        'STOP SLAVE IO_THREAD',
        'START SLAVE IO_THREAD',
      )
    },
    values: { semi_sync_timeout: 200 },
  },
  {
    kind: 'not connected when the primary was last seen',
    expected: /the replica was not connected to the database of alpha/,
    values: { semi_sync_timeout: 200 },
    async damage({ primary, replica }, nth) {
      await replica.server.run('STOP SLAVE IO_THREAD')
      await primary.server.run(insert(nth))
      replica.stand = 'leave-alone'
      await replica.tend()
      replica.stand = 'not-held'
    },
    repair: async () => undefined,
  },
  {
    kind: 'two primaries: the other database accepts writes',
    expected: /the database of alpha accepts writes/,
    values: { drain_timeout: 500 },
    keepsPrimary: true,
    damage: async () => undefined,
    repair: async () => undefined,
  },
]

export async function refusals(count: number, print: (line: string) => void): Promise<Refusal[]> {
  const results: Refusal[] = []
  for (const kind of kinds) {
    results.push(await ofKind(kind, count))
    const { refused, tried, reason } = results.at(-1)!
    print(`${kind.kind}: refused ${refused} of ${tried}; ${reason}`)
  }
  return results
}

async function ofKind(kind: Kind, count: number): Promise<Refusal> {
  const pair = await openPair(kind.values)
  try {
    let refused = 0
    let reason = ''
    for (let nth = 1; nth <= count; nth += 1) {
      const { primary, replica } = pair
      await untilInSync(pair)
      await untilEqual(pair)
      await kind.damage(pair, nth)
      if (!kind.keepsPrimary) {
        await primary.server.kill()
        await replica.tend()
      }
      const outcome = await replica.start()
      reason = outcome.ok ? 'PROMOTED' : outcome.why
      const closed = ['1', 'ON'].includes(await replica.server.value('SELECT @@read_only'))
      if (!outcome.ok && kind.expected.test(reason) && closed) refused += 1
      replica.stand = 'not-held'
      if (!kind.keepsPrimary) {
        await primary.server.start()
        if (kind.needsOperator) await acceptLoss(primary)
        ensureOk(await primary.start(), 'the return of the old primary')
      }
      await kind.repair(pair)
    }
    return { kind: kind.kind, tried: count, refused, reason }
  } finally {
    await pair.agentPair.close()
  }
}

/** The start must be refused first. Then an operator accepts the loss of data. */
async function acceptLoss(primary: AgentNode): Promise<void> {
  const first = await primary.start()
  if (first.ok || !first.why.includes('has additional transactions'))
    throw new Error('the start of the old primary was not refused')
  await primary.accept('the extra row on beta is not needed')
}

export interface Returned {
  readonly tried: number
  /** It did not become a replica, and its extra rows are in the file that status names. */
  readonly keptOut: number
  /** After the rebuild it had the same rows as the primary. */
  readonly rebuilt: number
}

/** An old primary that comes back with a transaction that the new primary lacks. */
export async function returns(count: number, print: (line: string) => void): Promise<Returned> {
  const pair = await openPair({ semi_sync: false })
  try {
    let keptOut = 0
    let rebuilt = 0
    for (let nth = 1; nth <= count; nth += 1) {
      const old = pair.primary
      const next = pair.replica
      await until('replication', async () =>
        (await next.tend()).lines.some(text => text.startsWith(`${next.name}: replica of ${old.name}, 0 s`)),
      )
      await untilEqual(pair)
      await next.server.run('STOP SLAVE IO_THREAD')
      await old.server.run(insert(2_000_000 + nth))
      await old.server.kill()
      await next.server.run('START SLAVE IO_THREAD')
      await next.tend()
      ensureOk(await next.start(), 'the takeover')
      await next.server.run(insert(3_000_000 + nth))
      old.stand = 'not-held'
      await old.server.start()
      const problems = said(await old.tend())
      const reason = problems.find(text => text.includes('transactions that the primary does not have')) ?? ''
      const [, file = ''] = /They are saved in (\S+)\. /.exec(reason) ?? []
      const text = existsSync(file) ? readFileSync(file, 'utf8') : ''
      const isReplica = (await old.server.root(session => session.query(inDialect('SHOW SLAVE STATUS')))).length > 0
      const rows = text.match(/^### INSERT INTO/gm)?.length ?? 0
      if (!isReplica && rows === 1 && /GTID 0-\d+-\d+|GTID_NEXT= '[0-9a-f-]{36}:/.test(text)) keptOut += 1
      else print(`unexpected result (${nth}): ${reason}; replica ${isReplica}, ${rows} row events in "${file}"`)
      const done = await old.reseed()
      if ('why' in done) throw new Error(`reseed: ${done.why}`)
      pair.primary = next
      pair.replica = old
      await untilEqual(pair)
      const sums = await Promise.all([old, next].map(({ server }) => server.root(s => s.query('CHECKSUM TABLE app.t'))))
      if (sums[0]?.[0]?.['Checksum'] === sums[1]?.[0]?.['Checksum']) rebuilt += 1
      if (nth % 10 === 0 || nth === count)
        print(`${nth} of ${count} old primaries with extra rows: ${keptOut} refused as replica, ${rebuilt} rebuilt`)
    }
    return { tried: count, keptOut, rebuilt }
  } finally {
    await pair.agentPair.close()
  }
}
