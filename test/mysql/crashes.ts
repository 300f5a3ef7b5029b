/** Kills the primary with SIGKILL while clients write, also when its replica has received transactions that it has not applied. */

import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { said } from '../agents/mysql/said.ts'
import { seeded } from '../seed.ts'
import { ensureOk, swapRoles, type TestPair, untilInSync, untilWritten } from './course.ts'
import { finalTally, spread, type Tally } from './tally.ts'
import { closePair, killWhileSending, openLargeTransaction, type Setup, watchWriters } from './variations.ts'

/**
 * The state at the crash. plain: the replica applies transactions at once. behind: its applier thread was stopped, and received rows
 * wait in the relay log. restarted: as `behind`, and the server of the replica is also killed and started before the takeover.
 * open: a large transaction is not committed. sending: the replica has received a part of a large transaction.
 */
const crashKinds = ['restarted', 'behind', 'open', 'plain', 'sending'] as const
type CrashKind = (typeof crashKinds)[number]

export interface Crashes extends Tally {
  readonly byKind: Readonly<Record<CrashKind, number>>
  /** Acknowledged rows that only the relay log of the replica contained. */
  readonly unapplied: number
  /** Crashes that left the relay log ending inside a transaction. */
  readonly cutOff: number
  /** Takeovers that were refused, as they must be, because a restart with relay_log_recovery had dropped the relay log. */
  readonly refused: number
  /** Old primaries that had transactions which were never acknowledged, and were refused as replica. */
  readonly errant: number
  /** How long the promotion of the replica took. */
  readonly takeoverMs: { readonly median: number; readonly worst: number }
  /** How often both servers were seen writable. */
  readonly twoWriters: number
}

interface Counts {
  readonly took: number[]
  unapplied: number
  cutOff: number
  refused: number
}

export async function crashes(setup: Setup, print: (line: string) => void): Promise<Crashes> {
  const pair = await setup.open()
  const random = seeded(`crashes ${setup.name}`)
  const endWatch = watchWriters(pair)
  try {
    const counts: Counts = { took: [], unapplied: 0, cutOff: 0, refused: 0 }
    const byKind = { plain: 0, behind: 0, restarted: 0, open: 0, sending: 0 }
    let errant = 0
    for (let i = 0; i < setup.rounds; i += 1) {
      // Starting at different kinds lets a few rounds on the two setups cover all of them.
      const kind = crashKinds[(i + (setup.dropsRelayLog || setup.rounds === 1 ? 0 : 4)) % crashKinds.length]!
      byKind[kind] += 1
      await crash(pair, kind, counts, random)
      if (kind === 'restarted' && setup.dropsRelayLog) await refuseAndReturn(pair, counts)
      else {
        await takeOver(pair, kind, counts)
        if (await rejoin(pair)) errant += 1
      }
      if ((i + 1) % 5 === 0)
        print(`${i + 1} of ${setup.rounds} crashes, ${pair.writer!.acknowledged().length} rows acknowledged`)
    }
    const { took, ...rest } = counts
    return {
      ...(await finalTally(pair)),
      ...rest,
      byKind,
      errant,
      takeoverMs: spread(took),
      twoWriters: await endWatch(),
    }
  } finally {
    await endWatch()
    await closePair(pair)
  }
}

async function crash(pair: TestPair, kind: CrashKind, counts: Counts, random: () => number): Promise<void> {
  const { primary, replica } = pair
  await untilWritten(pair, 5 + Math.floor(random() * 60))
  const isBehind = kind === 'behind' || kind === 'restarted'
  if (isBehind) {
    await replica.server.run('STOP SLAVE SQL_THREAD')
    await untilWritten(pair, 50)
  }
  const open = kind === 'open' ? await openLargeTransaction(primary.server, 8) : undefined
  replica.stand = 'leave-alone' // from now on `tend` only checks the database, and does not start the stopped applier
  if (kind === 'sending') counts.cutOff += Number(await killWhileSending(pair))
  else {
    await replica.tend()
    await sleep(random() * 30)
    await primary.server.kill()
  }
  pair.acceptsClients = false
  open?.close()
  primary.stand = 'not-held'
  replica.stand = 'not-held'
  await replica.tend()
  if (isBehind) counts.unapplied += await countUnapplied(pair)
  if (kind === 'restarted') {
    await replica.server.kill()
    await replica.server.start()
    await replica.tend()
  }
}

async function takeOver(pair: TestPair, kind: CrashKind, { took }: Counts): Promise<void> {
  const began = performance.now()
  ensureOk(await pair.replica.start(), `the takeover (${kind})`)
  took.push(performance.now() - began)
  swapRoles(pair)
  pair.acceptsClients = true
  await untilWritten(pair, 5)
}

/** The replica has dropped its relay log, so only the old primary has all rows. It must come back as the primary by itself. */
async function refuseAndReturn(pair: TestPair, counts: Counts): Promise<void> {
  const outcome = await pair.replica.start()
  if (outcome.ok || !outcome.why.includes('relay_log_recovery'))
    throw new Error(`a replica that had dropped its relay log: ${outcome.ok ? 'PROMOTED' : outcome.why}`)
  counts.refused += 1
  await pair.primary.server.start()
  ensureOk(await pair.primary.start(), 'the return of the old primary')
  await untilInSync(pair)
  pair.acceptsClients = true
}

async function countUnapplied({ writer, replica }: TestPair): Promise<number> {
  return writer!.acknowledged().length - Number(await replica.server.value('SELECT COUNT(*) FROM app.t'))
}

/** Returns true if the old primary has transactions that the new one lacks. It is refused, its extra rows are saved, and it is rebuilt. */
async function rejoin(pair: TestPair): Promise<boolean> {
  const { replica } = pair
  await replica.server.start()
  const problems = said(await replica.tend())
  const refused = problems.find(text => text.includes('transactions that the primary does not have'))
  if (refused !== undefined) {
    const [, file = ''] = /[Tt]hey are saved in (\S+)\. /.exec(refused) ?? []
    if (!existsSync(file)) throw new Error(`no file with the errant transactions: ${refused}`)
    const rebuilt = await replica.reseed()
    if ('why' in rebuilt) throw new Error(`reseed: ${rebuilt.why}`)
  }
  await untilInSync(pair)
  return refused !== undefined
}
