/** Ordered switchovers while clients write: no row is lost or duplicated, and both databases are equal at the moment of the switch. */
import { isSamePosition } from '../../src/agents/mysql/sql/gtids.ts'
import { seeded } from '../seed.ts'
import { ensureOk, swapRoles, type TestPair, untilInSync, untilWritten } from './course.ts'
import { product } from './products.ts'
import { finalTally, spread, type Tally } from './tally.ts'
import { closePair, openLargeTransaction, type Setup, watchWriters } from './variations.ts'

export interface Switchovers extends Tally {
  /** Switchovers after which both databases were at the same GTIDs when the new primary was opened. */
  readonly equal: number
  /** Time from the start of the stop until the next row is acknowledged by both servers. */
  readonly outageMs: { readonly median: number; readonly worst: number }
  /** How often both servers were seen writable. */
  readonly twoWriters: number
}

/** Of three switchovers, one finds a replica that has not applied the newest rows, and one a large open transaction. */
export async function switchovers(setup: Setup, print: (line: string) => void): Promise<Switchovers> {
  const pair = await setup.open()
  const random = seeded(`switchovers ${setup.name}`)
  const endWatch = watchWriters(pair)
  try {
    const took: number[] = []
    let equal = 0
    for (let i = 0; i < setup.rounds; i += 1) {
      if (i % 3 === 0) await pair.replica.server.run('STOP SLAVE SQL_THREAD')
      const open = i % 3 === 1 ? await openLargeTransaction(pair.primary.server, 8) : undefined
      await untilWritten(pair, 5 + Math.floor(random() * 60))
      const began = performance.now()
      if (await switchOver(pair)) equal += 1
      open?.close()
      // No commit is acknowledged before the old primary replicates from the new one.
      await Promise.all([untilWritten(pair, 1).then(() => took.push(performance.now() - began)), untilInSync(pair)])
      await untilWritten(pair, 4)
      if ((i + 1) % 5 === 0)
        print(`${i + 1} of ${setup.rounds} switchovers, ${pair.writer!.acknowledged().length} rows acknowledged`)
    }
    return { ...(await finalTally(pair)), equal, outageMs: spread(took), twoWriters: await endWatch() }
  } finally {
    await endWatch()
    await closePair(pair)
  }
}

/** The clients stay connected: the database itself must refuse their writes. */
async function switchOver(pair: TestPair): Promise<boolean> {
  const { primary, replica } = pair
  ensureOk(await primary.stop(), 'the stop')
  const final = await primary.server.value('SELECT @@gtid_binlog_pos')
  ensureOk(await replica.start(), 'the start')
  const taken = await replica.server.value('SELECT @@gtid_binlog_pos') // no client has reached this server yet
  swapRoles(pair)
  const waits = await replica.server.value('SELECT @@rpl_semi_sync_master_enabled')
  if (waits !== '1') throw new Error('the new primary acknowledges commits before the old one is its replica')
  return isSamePosition(product().flavour, final, taken)
}
