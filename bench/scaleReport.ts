/** Tables, curves and limits for the measurements of large clusters. */

import { cell, spread } from '../test/hosts/stats.ts'
import { type Curve, plot } from './plot.ts'

/** The cost of an idle cluster. Times are processor time for each keepalive, in ms: the mean of all nodes. */
export interface Cost {
  readonly nodes: number
  readonly groups: number
  readonly keepaliveMs: number
  readonly beatMs: number
  readonly managerMs: number
  /** Other processes, such as `ip`. */
  readonly helpersMs: number
  /** The sum of all three for the busiest node, in percent of a core. */
  readonly worstPercent: number
  /** UDP payload of the longest heartbeat. */
  readonly datagramBytes: number
  readonly pssMib: number
  readonly dirtyMib: number
  /** Load average of the machine during the measurement. */
  readonly loadAverage: number
}

/** The fail-over after a power loss of one node. Times are in ms after its last heartbeat plus deadtime. */
export interface FailOver {
  readonly nodes: number
  readonly groups: number
  /** The number of groups of the failed node. Each has one address. */
  readonly moved: number
  readonly firstAddressMs: number
  readonly lastAddressMs: number
  /** The last address was announced to the client. */
  readonly announcedMs: number
  /** The last group runs, with all its scripts. */
  readonly runningMs: number
}

const totalMs = ({ beatMs, managerMs, helpersMs }: Cost): number => beatMs + managerMs + helpersMs
export const percentOf = (cost: Cost): number => (totalMs(cost) / cost.keepaliveMs) * 100

const fixed = (value: number, digits: number): string => value.toFixed(digits)

const marks = 'abcdefghij'

/** A curve of the processor time for each number of groups. */
export function costPlot(costs: readonly Cost[]): readonly string[] {
  const counts = [...new Set(costs.map(({ groups }) => groups))]
  const curves: Curve[] = counts.map((groups, i) => ({
    mark: marks[i % marks.length]!,
    label: `${groups} ${groups === 1 ? 'group' : 'groups'}`,
    points: costs.filter(one => one.groups === groups).map(one => [one.nodes, percentOf(one)]),
  }))
  return plot(curves, { xLabel: 'nodes' })
}

/** The processor time that each additional node costs every other node. */
export function growth(costs: readonly Cost[]): readonly string[] {
  return [...new Set(costs.map(({ groups }) => groups))].flatMap(groups => {
    const same = costs.filter(one => one.groups === groups).sort((a, b) => a.nodes - b.nodes)
    const [least, most] = [same[0]!, same.at(-1)!]
    const more = most.nodes - least.nodes
    if (more === 0) return []
    const each = (of: (cost: Cost) => number): string => fixed((of(most) - of(least)) / more, 3)
    return `- with ${groups} ${groups === 1 ? 'group' : 'groups'}, each additional node costs every other node ${each(one => one.beatMs)} ms in tandem-beat and ${each(one => one.managerMs)} ms in tandemd for each keepalive (${least.nodes} to ${most.nodes} nodes)`
  })
}

export function failOverTable(failOvers: readonly (readonly FailOver[])[]): readonly string[] {
  const column = (runs: readonly FailOver[], key: 'firstAddressMs' | 'lastAddressMs' | 'announcedMs' | 'runningMs') =>
    cell(spread(runs.map(run => tenth(run[key]))))
  return [
    '| nodes | groups | groups moved | runs | first address, ms | last address, ms | last one announced, ms | last group running, ms |',
    '|---|---|---|---|---|---|---|---|',
    ...failOvers
      .filter(runs => runs.length > 0)
      .map(runs => {
        const { nodes, groups } = runs[0]!
        const moved = runs.map(run => run.moved)
        const fewest = Math.min(...moved)
        const highest = Math.max(...moved)
        const cells = [nodes, groups, fewest === highest ? fewest : `${fewest} to ${highest}`, runs.length]
        const times = (['firstAddressMs', 'lastAddressMs', 'announcedMs', 'runningMs'] as const).map(key =>
          column(runs, key),
        )
        return `| ${[...cells, ...times].join(' | ')} |`
      }),
  ]
}

const tenth = (ms: number): number => Math.round(ms * 10) / 10

/** UDP payload of one Ethernet frame over IPv6. */
const mostBytes = 1452
// Both leave room for a busy machine. Most of the cost of a group is the call of its script every 10 s.
const mostPercent = ({ nodes, groups }: Cost): number => 1 + 0.13 * nodes + 0.18 * groups
const mostMs = ({ nodes, moved }: FailOver): number => 30 * nodes + 10 * moved

/** The limits that were missed, as text. Of each kind of fail-over the quickest counts, because other work only ever adds to the time. */
export function misses(costs: readonly Cost[], kinds: readonly (readonly FailOver[])[]): readonly string[] {
  const of = ({ nodes, groups }: Cost | FailOver): string => `${nodes} nodes, ${groups} groups`
  const quickest = kinds.flatMap(runs => runs.toSorted((a, b) => a.lastAddressMs - b.lastAddressMs).slice(0, 1))
  return [
    ...costs
      .filter(one => one.datagramBytes > mostBytes)
      .map(one => `${of(one)}: ${one.datagramBytes} bytes, over ${mostBytes}`),
    ...costs
      .filter(one => percentOf(one) > mostPercent(one))
      .map(one => `${of(one)}: ${fixed(percentOf(one), 2)} % of a core, over ${fixed(mostPercent(one), 2)}`),
    ...quickest
      .filter(one => one.lastAddressMs > mostMs(one))
      .map(
        one =>
          `${of(one)}: the quickest fail-over of ${one.moved} took ${tenth(one.lastAddressMs)} ms, over ${mostMs(one)}`,
      ),
  ]
}
