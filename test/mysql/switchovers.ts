/** Ordered switchovers while clients write: no row is lost or duplicated, and both databases are equal at the moment of the switch. */
import { ensureOk, openPair, swapRoles, type TestPair, untilEqual, untilInSync, untilWritten } from './course.ts'
import { type Tally, tallyOf } from './tally.ts'

export interface Switchovers extends Tally {
  readonly switchovers: number
  /** Switchovers after which both databases were at the same GTIDs when the new primary was opened. */
  readonly equal: number
  /** Time from the start of the stop until the next row is acknowledged by both servers. */
  readonly outageMs: { readonly median: number; readonly worst: number }
  readonly onBoth: boolean
}

export async function switchovers(count: number, print: (line: string) => void): Promise<Switchovers> {
  const pair = await openPair({}, 3)
  try {
    const took: number[] = []
    let equal = 0
    for (let i = 0; i < count; i += 1) {
      await untilWritten(pair, 5 + Math.floor(Math.random() * 60))
      const began = performance.now()
      if (await switchOver(pair)) equal += 1
      // No commit is acknowledged before the old primary replicates from the new one.
      const writing = untilWritten(pair, 1).then(() => took.push(performance.now() - began))
      await untilInSync(pair)
      await writing
      await untilWritten(pair, 4)
      if ((i + 1) % 10 === 0 || i + 1 === count)
        print(`${i + 1} of ${count} switchovers, ${pair.writer!.acknowledged().length} rows acknowledged`)
    }
    await pair.writer!.end()
    await untilEqual(pair)
    const acknowledged = pair.writer!.acknowledged()
    const [here, there] = [
      await tallyOf(pair.primary.server, acknowledged),
      await tallyOf(pair.replica.server, acknowledged),
    ]
    took.sort((a, b) => a - b)
    const outageMs = { median: Math.round(took[took.length >> 1] ?? 0), worst: Math.round(took.at(-1) ?? 0) }
    const onBoth = here.lost === there.lost && here.duplicates === there.duplicates
    return { ...here, switchovers: count, equal, outageMs, onBoth }
  } finally {
    pair.acceptsClients = false
    await pair.lab.close()
  }
}

/** The clients stay connected: the database itself must refuse their writes. */
async function switchOver(pair: TestPair): Promise<boolean> {
  const { primary, replica } = pair
  ensureOk(await primary.stop(), 'the stop')
  const final = await primary.server.value('SELECT @@gtid_binlog_pos')
  ensureOk(await replica.start(), 'the start')
  const taken = replica.notes.findLast(note => note.includes('no longer a replica of'))
  swapRoles(pair)
  const waits = await replica.server.value('SELECT @@rpl_semi_sync_master_enabled')
  if (waits !== '1') throw new Error('the new primary acknowledges commits before the old one is its replica')
  return (
    (await replica.server.value('SELECT @@gtid_binlog_state')).includes(final) &&
    taken?.endsWith(`applied ${final}`) === true
  )
}
