/** A random sequence with the restore of one host, a client with a query timeout, and perhaps work by hand in maintenance. */
import { setTimeout as sleep } from 'node:timers/promises'
import { between, chance, pick, type Random } from '../../../src/forecast/hosts/random.ts'
import { startServer } from '../member.ts'
import { backUpAll, restoreHost, switchOff } from './backups.ts'
import { killDatabase, suffer } from './faults.ts'
import type { Fault } from './generate.ts'
import { moveAndCompare, primaryOf, type, untilRepaired } from './repairs.ts'
import type { Confirmed, Site } from './site.ts'

export interface Restore {
  readonly node: string
  readonly atMs: number
  readonly forMs: number
  readonly withoutState: boolean
  readonly worksByHand: boolean
}

export const randomRestore = (random: Random, hasWitness: boolean): Restore => ({
  node: pick(random, ['db1', 'db2', 'db1', 'db2', ...(hasWitness ? ['third'] : [])]),
  atMs: Math.round(between(random, 0, 150)) * 100,
  forMs: pick(random, [0, 3_000, 12_000]),
  withoutState: chance(random, 0.3),
  worksByHand: chance(random, 0.4),
})

export const tellRestore = ({ node, atMs, forMs, withoutState, worksByHand }: Restore): string =>
  `${worksByHand ? 'first work by hand; ' : ''}${atMs / 1_000} s: ${node} is restored${withoutState ? ' without its state' : ''}, and off for ${forMs / 1_000} s`

/** While its replica is cut off, the primary is restarted and made writable. */
async function workByHand(site: Site): Promise<void> {
  const primary = await primaryOf(site)
  const on = primary.node.name
  await type(site, { on, command: 'tandem maintenance on --reason WHY' })
  const cut = suffer(site, { kind: 'cut of the replication', node: on, atMs: 0, forMs: 8_000, isOneWay: false })
  primary.holds++
  await killDatabase(primary)
  await startServer(primary)
  primary.holds--
  await primary.server.run('SET GLOBAL read_only = OFF')
  await sleep(2_000)
  await type(site, { on, command: 'tandem maintenance off' })
  await cut
}

/** The manual allows a killed commit to be lost only if its server has ended soon after it. */
function isLastKilled(row: Confirmed, rows: readonly Confirmed[]): boolean {
  const next = rows.find(({ atMs }) => atMs > row.atMs + 5_000)
  const hasMoved = rows.some(({ server, sentMs }) => server !== row.server && sentMs < row.atMs && sentMs > row.sentMs)
  return row.wasKilled === true && (hasMoved || next?.server !== row.server || next.sentMs > row.atMs + 8_000)
}

export async function playWithRestore(site: Site, faults: readonly Fault[], restore: Restore, hasWitness: boolean) {
  const backupMs = await backUpAll(site)
  if (restore.worksByHand) await workByHand(site)
  let restoredMs = 0
  async function restoreLater(): Promise<void> {
    await sleep(restore.atMs)
    const boot = await switchOff(site, restore.node)
    restoreHost(site, restore.node, restore.withoutState)
    restoredMs = Date.now()
    await sleep(restore.forMs)
    await boot()
  }
  const ends = await Promise.allSettled([
    restoreLater(),
    ...faults.map(one => sleep(one.atMs).then(() => suffer(site, one))),
  ])
  for (const end of ends) if (end.status === 'rejected') throw end.reason
  await sleep(5_000)
  const { orders } = await untilRepaired(site)
  const rows = site.confirmed.slice()
  const there = await moveAndCompare(site)
  const [order] = orders
  /** Undefined: nothing allows the loss of that row. */
  function excuseFor(row: Confirmed): string | undefined {
    if (isLastKilled(row, rows)) return 'by a query timeout'
    if (row.atMs < backupMs) return undefined
    if (order !== undefined && row.sentMs < order.atMs) return 'by that order'
    const wasOnlyThere = !hasWitness && `db${row.server}` === restore.node && row.atMs < restoredMs
    return wasOnlyThere ? 'with the restored node, which had confirmed them alone' : undefined
  }
  const excuses = rows.filter(({ id }) => !there.has(id)).map(excuseFor)
  const count = (why: string | undefined): number => excuses.filter(one => one === why).length
  const excused = [...new Set(excuses)].flatMap(why => (why === undefined ? [] : `${count(why)} rows are lost ${why}`))
  return {
    rows,
    order: order?.command,
    excuse: excused.join(', ') || undefined,
    broken: [...(count(undefined) > 0 ? [`${count(undefined)} confirmed rows are lost`] : []), ...site.errors],
  }
}
