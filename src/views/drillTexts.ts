/** The result of a drill in a few words, for `tandem drill`, `tandem status` and the page. */
import { tenths } from '../common/duration.ts'
import type { DrillKind, DrillRecord } from '../protocol/drill.ts'

const kindWords: Readonly<Record<DrillKind, string>> = {
  network: 'fail-over',
  node: 'fail-over after a power loss',
  move: 'planned move',
}

/** The time of the slowest group; undefined unless all groups ran again. */
export const slowestS = ({ groups }: DrillRecord): number | undefined =>
  groups.length > 0 && groups.every(({ tookS }) => tookS !== undefined)
    ? Math.max(...groups.map(({ tookS }) => tookS!))
    : undefined

export const resultOf = ({ result, isUnproven }: DrillRecord): string => (isUnproven ? 'not proven' : result)

/** `passed` and `the fail-over took 10.6 s`, or the result and why the drill did not pass. */
export function verdictOf(drill: DrillRecord): readonly [result: string, detail: string] {
  const { kind, result, why, left } = drill
  if (result === 'passed') return [result, `the ${kindWords[kind]} took ${tenths(slowestS(drill) ?? 0)}`]
  return [result === 'failed' && !drill.isUnproven ? 'FAILED' : resultOf(drill), [why, left].filter(Boolean).join('; ')]
}

/** A line of the log or the history about the node that a drill makes fail. It is no reason for alarm. */
export const inDrill = <Line extends { readonly level: string; readonly text: string }>(line: Line): Line => ({
  ...line,
  level: line.level === 'CRIT' ? 'info' : line.level,
  text: `drill: ${line.text}`,
})
