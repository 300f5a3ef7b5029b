/** The result of a drill in a few words, for `tandem drill`, `tandem status` and the page. */
import { tenths } from '../common/duration.ts'
import type { DrillKind, DrillRecord } from '../protocol/drill.ts'
import { shortDay } from './localTime.ts'

const kindWords: Readonly<Record<DrillKind, string>> = {
  network: 'fail-over',
  node: 'fail-over after a power loss',
  move: 'planned move',
}

/** `measured 12 Dec: 10.6 s`. */
export const measuredText = ({ time, tookS }: { time: string; tookS: number }, now: string): string =>
  `measured ${shortDay(time, now)}: ${tenths(tookS)}`

/** The time of the slowest group; undefined unless all groups ran again. */
export const slowestS = ({ groups }: DrillRecord): number | undefined =>
  groups.length > 0 && groups.every(({ tookS }) => tookS !== undefined)
    ? Math.max(...groups.map(({ tookS }) => tookS!))
    : undefined

/** `passed: the fail-over took 10.6 s`, or why the drill did not pass. */
export function verdictOf(drill: DrillRecord): string {
  const { kind, result, why, left } = drill
  if (result === 'passed') return `passed: the ${kindWords[kind]} took ${tenths(slowestS(drill) ?? 0)}`
  return `${result === 'failed' ? 'FAILED' : result}: ${[why, left].filter(Boolean).join('; ')}`
}

export const lastDrillText = (drill: DrillRecord, now: string): string =>
  `last drill ${shortDay(drill.time, now)}, ${verdictOf(drill)}`

/** A line of the log or the history about the node that a drill makes fail. It is no reason for alarm. */
export const inDrill = <Line extends { readonly level: string; readonly text: string }>(line: Line): Line => ({
  ...line,
  level: line.level === 'CRIT' ? 'info' : line.level,
  text: `drill: ${line.text}`,
})
