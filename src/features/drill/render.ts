/** The results of `tandem drill` as text: one drill in detail, the list of all, and the words for `tandem status`. */

import { tenths } from '../../common/duration.ts'
import { clean } from '../../common/untrustedText.ts'
import type { DrilledGroup, DrillKind, DrillRecord } from '../../protocol/drill.ts'
import { table } from '../../system/table.ts'
import { wrap } from '../../system/terminal.ts'
import { resultOf, slowestS, verdictOf } from '../../views/drillTexts.ts'
import { clockOf, dayOf } from '../../views/localTime.ts'

export function renderDrill(drill: DrillRecord, width: number): string {
  const undone = drill.left === undefined ? '; the groups are back where they were' : ''
  const lines = [
    ...drill.groups.flatMap(group => (group.phases.length === 0 ? [] : ['', ...groupLines(group, drill.kind)])),
    '',
    ...wrap(`drill ${verdictOf(drill).join(': ')}${undone}`, width),
  ]
  return lines.map(line => `${line}\n`).join('')
}

function groupLines(drilled: DrilledGroup, kind: DrillKind): readonly string[] {
  const { group, from, to, phases, tookS, probe, outageS, outageBackS } = drilled
  const row = (name: string, seconds: number | undefined, what: string): readonly string[] =>
    seconds === undefined ? [] : [`  ${name.padEnd(10)}${tenths(seconds).padStart(7)}  ${clean(what)}`]
  const isFailure = kind !== 'move'
  return [
    clean(`${group}: from ${from} to ${to ?? 'no node'}`),
    ...phases.flatMap(({ name, tookS, what }) => row(name, tookS, what)),
    ...row(
      isFailure ? 'fail-over' : 'move',
      tookS,
      kind === 'network' ? 'all phases but the stop, which a dead node does not make' : 'all phases',
    ),
    ...row('outage', outageS, `seen by the probe (${probe})`),
    ...row('way back', outageBackS, 'outage seen by the probe'),
  ]
}

/** A table with the oldest drill first. */
export function renderDrills(drills: readonly DrillRecord[], width: number): string {
  const cells = drills.map(drill => {
    const outages = drill.groups.flatMap(({ outageS }) => outageS ?? [])
    const tookS = slowestS(drill)
    return [
      `${dayOf(drill.time)} ${clockOf(drill.time).slice(0, 5)}`,
      drill.kind,
      resultOf(drill),
      tookS === undefined ? '-' : tenths(tookS),
      outages.length === 0 ? '-' : tenths(Math.max(...outages)),
    ]
  })
  const rows = drills.map(({ why, left, groups }, at) => {
    const moves = groups.flatMap(({ group, from, to }) => (to === undefined ? [] : `${group} from ${from} to ${to}`))
    const remark = [why, left].filter(Boolean).join('; ') || moves.join(', ')
    return [...cells[at]!, remark]
  })
  return `${table([['time', 'kind', 'result', 'took', 'outage', ''], ...rows], { width }).join('\n')}\n`
}
