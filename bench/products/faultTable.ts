/** `npm run bench -- --cases faults`: each common fault with Tandem and with other products, as a table with its limits. */
import { cell, spread } from '../../test/hosts/stats.ts'
import type { Contender } from './contender.ts'
import { type CrashPlan, crashInTurns, type Outages } from './crashes.ts'
import { type FaultName, faults } from './faults.ts'
import { keepalived } from './keepalived.ts'
import { pacemaker } from './pacemaker.ts'
import { tandemWith, tandemWithCheck, withCheck } from './tandem.ts'

const products = ['Tandem', 'keepalived', 'keepalived, advert_int 0.3', 'Pacemaker'] as const
const versions = ['Tandem', 'older Tandem'] as const
type Column = (typeof products | typeof versions)[number]
export type FaultResults = Partial<Record<FaultName, Partial<Record<Column, Outages>>>>

const withVrrp: readonly Column[] = ['Tandem', 'keepalived', 'keepalived, advert_int 0.3']
/** keepalived has no order for a move, and its unit in Debian does not start it again. */
const playersOf: Partial<Record<FaultName, readonly Column[]>> = {
  move: ['Tandem', 'Pacemaker'],
  restarted: ['Tandem'],
}

/** The most that Tandem's median of `figure` may be, divided by that of another cell. docs/reference/comparison.md has the figures. */
const limits: readonly (readonly [FaultName, figure: 'ms' | 'afterMs', most: number, FaultName, Column])[] = [
  ['crash', 'ms', 0.4, 'crash', 'keepalived'],
  ['cable', 'ms', 0.3, 'crash', 'keepalived'],
  ['killed', 'ms', 1.4, 'crash', 'Tandem'],
  ['restarted', 'ms', 0.06, 'crash', 'Tandem'],
  ['allKilled', 'ms', 1.5, 'crash', 'Tandem'],
  ['frozen', 'ms', 1.2, 'crash', 'Tandem'],
  ['check', 'ms', 0.4, 'crash', 'keepalived'],
  ['shutdown', 'ms', 0.1, 'crash', 'keepalived'],
  ['move', 'afterMs', 0.8, 'move', 'Pacemaker'],
  ['move', 'ms', 0.2, 'move', 'Pacemaker'],
  ...(['crash', 'cable', 'allKilled', 'check', 'move'] as const).map(
    name => [name, 'ms', 1.1, name, 'older Tandem'] as const,
  ),
]

/** @param older the built tree of another commit. It then plays in place of the other products. */
export async function playFaults(names: readonly FaultName[], plan: CrashPlan, older?: string): Promise<FaultResults> {
  const { root } = plan
  const contenders: Record<Column, Contender> = {
    Tandem: tandemWithCheck(root),
    'older Tandem': tandemWith(root, 'older Tandem with a check', withCheck('addresses'), older),
    keepalived: keepalived(root),
    'keepalived, advert_int 0.3': keepalived(root, 0.3),
    Pacemaker: pacemaker(root, false),
  }
  const able: Column[] = []
  for (const column of older === undefined ? products : versions) {
    const obstacle = await contenders[column].obstacle()
    if (obstacle === undefined) able.push(column)
    else plan.say(`going on without ${column}: ${obstacle}`)
  }
  const results: FaultResults = {}
  for (const name of names) {
    const players = able.filter(one => older !== undefined || (playersOf[name] ?? withVrrp).includes(one))
    plan.say(faults[name].what)
    const found = await crashInTurns(
      players.map(one => contenders[one]),
      { ...plan, fault: faults[name] },
    )
    results[name] = Object.fromEntries(players.map(one => [one, found.get(contenders[one])]))
  }
  return results
}

function outageCell(found: Outages | undefined): string {
  if (found === undefined) return '–'
  if (found.failure !== undefined) return `failed after ${found.ms.length} rounds`
  const twiceMs = Math.max(0, ...(found.twiceMs ?? []))
  return `${cell(spread(found.ms))}${twiceMs > 0 ? `; two holders for up to ${twiceMs}` : ''}`
}

export function faultTable(results: FaultResults, rounds: number): { text: string; failures: string[] } {
  const rows = Object.entries(results).map(([name, row]) => [faults[name as FaultName].what, row] as const)
  const columns: readonly Column[] = rows.some(([, row]) => 'older Tandem' in row) ? versions : products
  const median = (name: FaultName, column: Column, figure: 'ms' | 'afterMs'): number | undefined => {
    const found = results[name]?.[column]
    return found?.[figure] && found.failure === undefined ? spread(found[figure]).median : undefined
  }
  const ratios = limits.flatMap(([name, figure, most, otherName, column]) => {
    const [ours, theirs] = [median(name, 'Tandem', figure), median(otherName, column, figure)]
    if (ours === undefined || theirs === undefined) return []
    const of = figure === 'ms' ? 'outage' : 'time from the order to the first answer'
    const text = `${faults[name].what}, ${of}: ${(ours / theirs).toFixed(2)} of that of ${column} (${faults[otherName].what}); at most ${most}`
    return { text, holds: ours / theirs <= most }
  })
  const failures = [
    ...rows.flatMap(([what, row]) =>
      Object.entries(row).flatMap(([column, { failure }]) => (failure ? `${what}, ${column}: ${failure}` : [])),
    ),
    ...rows.flatMap(([what, row]) => (row.Tandem?.twiceMs?.some(Boolean) ? `${what}: Tandem had two holders` : [])),
    ...ratios.flatMap(({ text, holds }) => (holds ? [] : text)),
  ]
  const lines = [
    `Outage for a client, in ms: median [min..max] of ${rounds}.`,
    '',
    `| | ${columns.join(' | ')} |`,
    `|---|${'---|'.repeat(columns.length)}`,
    ...rows.map(([what, row]) => `| ${what} | ${columns.map(one => outageCell(row[one])).join(' | ')} |`),
    '',
    ...ratios.flatMap(({ text, holds }) => (holds ? text : [])),
    ...failures.map(one => `FAILED ${one}`),
  ]
  return { text: lines.join('\n'), failures }
}
