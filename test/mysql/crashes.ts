/** Kills the primary with SIGKILL while clients write, also when its replica has received transactions that it has not applied. */
import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { ensureOk, openPair, swapRoles, type TestPair, untilEqual, untilInSync, untilWritten } from './course.ts'
import { type Tally, tallyOf } from './tally.ts'

/**
 * The state of the replica at the crash. plain: it applies transactions at once. behind: the applier thread was stopped, and received
 * rows wait in the relay log. restarted: as `behind`, and the server of the replica is also killed and started before the takeover.
 */
export const crashKinds = ['plain', 'behind', 'restarted'] as const
type CrashKind = (typeof crashKinds)[number]

export interface Crashes extends Tally {
  readonly crashes: number
  readonly byKind: Readonly<Record<CrashKind, number>>
  /** Acknowledged rows that only the relay log of the replica contained. */
  readonly unapplied: number
  /** Old primaries that had transactions which were never acknowledged, and were refused as replica. */
  readonly errant: number
  /** How long the promotion of the replica took. */
  readonly takeoverMs: { readonly median: number; readonly worst: number }
  readonly onBoth: boolean
}

export async function crashes(count: number, print: (line: string) => void): Promise<Crashes> {
  const pair = await openPair({}, 3)
  try {
    const took: number[] = []
    const byKind = { plain: 0, behind: 0, restarted: 0 }
    let unapplied = 0
    let errant = 0
    for (let i = 0; i < count; i += 1) {
      const kind = crashKinds[i % crashKinds.length]!
      byKind[kind] += 1
      unapplied += await crash(pair, kind, took)
      if (await rejoin(pair, i % 2 === 0)) errant += 1
      if ((i + 1) % 10 === 0 || i + 1 === count)
        print(`${i + 1} of ${count} crashes, ${pair.writer!.acknowledged().length} rows acknowledged, ${errant} errant`)
    }
    await pair.writer!.end()
    await untilEqual(pair)
    const acknowledged = pair.writer!.acknowledged()
    const [here, there] = [
      await tallyOf(pair.primary.server, acknowledged),
      await tallyOf(pair.replica.server, acknowledged),
    ]
    took.sort((a, b) => a - b)
    const takeoverMs = { median: Math.round(took[took.length >> 1] ?? 0), worst: Math.round(took.at(-1) ?? 0) }
    const onBoth = here.lost === there.lost && here.duplicates === there.duplicates
    return { ...here, crashes: count, byKind, unapplied, errant, takeoverMs, onBoth }
  } finally {
    pair.acceptsClients = false
    await pair.lab.close()
  }
}

/** Returns the number of rows that the replica had received and not applied at the crash. */
async function crash(pair: TestPair, kind: CrashKind, took: number[]): Promise<number> {
  const { primary, replica } = pair
  await untilWritten(pair, 5 + Math.floor(Math.random() * 60))
  if (kind !== 'plain') {
    await replica.server.run('STOP SLAVE SQL_THREAD')
    await untilWritten(pair, 50)
  }
  replica.stand = 'leave-alone' // from now on `tend` only checks the database, and does not start the stopped applier
  await replica.tend()
  await sleep(Math.random() * 30)
  await primary.server.kill()
  pair.acceptsClients = false
  replica.stand = 'not-held'
  const unappliedRows = kind === 'plain' ? 0 : await countUnapplied(pair)
  if (kind === 'restarted') {
    await replica.server.kill()
    await replica.server.start()
  }
  primary.stand = 'not-held'
  await replica.tend()
  const began = performance.now()
  ensureOk(await replica.start(), `the takeover (${kind})`)
  took.push(performance.now() - began)
  swapRoles(pair)
  pair.acceptsClients = true
  await untilWritten(pair, 5)
  return unappliedRows
}

async function countUnapplied({ writer, replica }: TestPair): Promise<number> {
  return writer!.acknowledged().length - Number(await replica.server.value('SELECT COUNT(*) FROM app.t'))
}

/** Returns true if the old primary has transactions that the new one lacks. It is refused, its extra rows are saved, and it is rebuilt. */
async function rejoin(pair: TestPair, startsAsReplica: boolean): Promise<boolean> {
  const { replica } = pair
  // Started as a replica, it discards transactions that no replica has acknowledged. Started as a primary, the default, it keeps them.
  await replica.server.start(startsAsReplica ? ['--init-rpl-role=SLAVE'] : [])
  const { problems } = await replica.tend()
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
