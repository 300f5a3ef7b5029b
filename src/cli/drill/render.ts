/** The results of `tandem drill` as text: one drill in detail, the list of all, and the words for `tandem status`. */
import type { DrilledGroup, DrillKind, DrillRecord } from '../../daemon/drill/record.ts'
import { clean, clockOf, dayOf, wrap } from '../terminal.ts'

const kindWords: Readonly<Record<DrillKind, string>> = {
  network: 'fail-over',
  node: 'fail-over after a power loss',
  move: 'planned move',
}

/** The probe asks 20 times a second, so finer figures would be noise. */
const tenths = (seconds: number): string => `${seconds.toFixed(1)} s`

/** `12 Dec`, or `12 Dec 2025` if that is more than 300 days before `now`. Both are ISO 8601. */
export function shortDay(time: string, now: string): string {
  const [, month, day, year] = new Date(time).toDateString().split(' ')
  return `${Number(day)} ${month}${Date.parse(now) - Date.parse(time) > 300 * 86_400_000 ? ` ${year}` : ''}`
}

/** `measured 12 Dec: 10.6 s`. */
export const measuredText = ({ time, tookS }: { time: string; tookS: number }, now: string): string =>
  `measured ${shortDay(time, now)}: ${tenths(tookS)}`

/** The time of the slowest group; undefined unless all groups ran again. */
const slowestS = ({ groups }: DrillRecord): number | undefined =>
  groups.length > 0 && groups.every(({ tookS }) => tookS !== undefined)
    ? Math.max(...groups.map(({ tookS }) => tookS!))
    : undefined

/** `passed: the fail-over took 10.6 s`, or why the drill did not pass. */
function verdictOf(drill: DrillRecord): string {
  const { kind, result, why, left } = drill
  if (result === 'passed') return `passed: the ${kindWords[kind]} took ${tenths(slowestS(drill) ?? 0)}`
  return `${result === 'failed' ? 'FAILED' : result}: ${[why, left].filter(Boolean).join('; ')}`
}

export const lastDrillText = (drill: DrillRecord, now: string): string =>
  `last drill ${shortDay(drill.time, now)}, ${verdictOf(drill)}`

export function renderDrill(drill: DrillRecord, width: number): string {
  const undone = drill.left === undefined ? '; the groups are back where they were' : ''
  const lines = [
    ...drill.groups.flatMap(group => (group.phases.length === 0 ? [] : ['', ...groupLines(group, drill.kind)])),
    '',
    ...wrap(`drill ${verdictOf(drill)}${undone}`, width),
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
      drill.result,
      tookS === undefined ? '-' : tenths(tookS),
      outages.length === 0 ? '-' : tenths(Math.max(...outages)),
    ]
  })
  const titles = ['time', 'kind', 'result', 'took', 'outage']
  const sizes = titles.map((title, at) => Math.max(title.length, ...cells.map(row => row[at]!.length)))
  const row = (texts: readonly string[]): string => texts.map((text, at) => `${text.padEnd(sizes[at]!)}  `).join('')
  const indent = row(titles).length
  const lines = drills.flatMap(({ why, left, groups }, at) => {
    const moves = groups.flatMap(({ group, from, to }) => (to === undefined ? [] : `${group} from ${from} to ${to}`))
    const remark = [why, left].filter(Boolean).join('; ') || moves.join(', ')
    const [first = '', ...more] = wrap(remark, Math.max(30, width - indent))
    return [row(cells[at]!) + first, ...more.map(text => ' '.repeat(indent) + text)]
  })
  return [row(titles), ...lines].map(line => `${line.trimEnd()}\n`).join('')
}
