/** Formats the results of the case `oneOfMany`. */
import type { HistoryRecord } from '../src/protocol/record.ts'
import { cell, spread } from '../test/hosts/stats.ts'
import type { ResponseTime } from './responseTime.ts'
import type { Homes } from './scale.ts'
import { type Cost, costPlot, type FailOver, failOverTable, growth, misses, percentOf } from './scaleReport.ts'

/** The cost of an idle cluster for the real node. */
export interface RealNodeCost extends Cost {
  /** Processor time of the process with the simulated nodes, in percent of a core. */
  readonly peersPercent: number
  /** The longest delay of a simulated node. */
  readonly peersLateMs: number
}

export type Row =
  | { readonly part: 'cost'; readonly cost: RealNodeCost }
  | { readonly part: Homes; readonly loss: Loss }
  | { readonly part: 'answer'; readonly answer: ResponseTime }

/** The stages of a fail-over, and who measures each. "peers" are the simulated nodes. */
export const stages = {
  vote: 'peers: enough votes for a quorum, together with that of the real node',
  lastVote: 'peers: the last vote',
  dead: 'real node: calls the failed node dead',
  assigned: 'real node: the first group is assigned',
  lastAssigned: 'real node: the last group is assigned',
  firstAgreed: 'peers: the first has confirmed the new owner of all groups',
  agreed: 'peers: the last has confirmed the new owner of all groups',
  addressBegan: 'real node: configuration of the first address started',
  lastAddressBegan: 'real node: configuration of the last address started',
  address: 'kernel: the first address is configured',
  lastAddress: 'kernel: the last address is configured',
  announced: 'client: the last address is announced',
  lastAddressDone: 'real node: configuration of the last address finished',
  scriptBegan: 'real node: the first script started',
  lastScriptBegan: 'real node: the last script started',
  scriptDone: 'real node: the first script finished',
  running: 'real node: the last group runs',
} as const

export type Stage = keyof typeof stages
/** The time of each stage, in ms after the last heartbeat of the failed node plus deadtime. */
export type Steps = Readonly<Record<Stage, number>>

export interface Loss {
  readonly nodes: number
  readonly groups: number
  readonly moved: number
  /** The number of this fail-over since the start of the real node. The first one is slower, because its code runs for the first time. */
  readonly nth: number
  readonly steps: Steps
  /** The longest delay of a simulated node: from the time at which its work was due until it was done. */
  readonly peersLateMs: number
  readonly loadAverage: number
}

/** The measured times, in ms of CLOCK_MONOTONIC. */
interface Seen {
  /** The last heartbeat of the failed node plus deadtime. */
  readonly dueMs: number
  readonly nodes: number
  readonly votesMs: readonly number[]
  /** When the simulated nodes confirmed the new owner. */
  readonly agreedMs: readonly number[]
  readonly addressesMs: readonly number[]
  readonly announcedMs: readonly number[]
  /** The history of the node that takes over, since the fault. */
  readonly records: readonly HistoryRecord[]
}

/** Throws if the time of a stage is missing. */
export function stepsOf({ dueMs, nodes, votesMs, agreedMs, addressesMs, announcedMs, records }: Seen): Steps {
  const of = (code: string): HistoryRecord[] => records.filter(record => record.code === code)
  const starts = of('job-done').flatMap(({ atMs, job }) => (job?.op === 'start' ? [{ ...job, atMs }] : []))
  const addresses = starts.filter(job => job.addresses)
  const scripts = starts.filter(job => !job.addresses)
  const times = (found: readonly { readonly atMs: number }[]): number[] => found.map(({ atMs }) => atMs)
  const begun = (found: readonly { readonly beganAtMs: number }[]): number[] => found.map(one => one.beganAtMs)
  const votes = votesMs.toSorted((a, b) => a - b)
  const least = (all: readonly number[]): number => Math.min(...all)
  const most = (all: readonly number[]): number => (all.length === 0 ? Number.NaN : Math.max(...all))
  const at: Steps = {
    vote: votes[Math.floor(nodes / 2) - 1] ?? Number.NaN, // the real node also has a vote, so one less is enough
    lastVote: most(votes),
    dead: least(times(of('node-dead'))),
    assigned: least(times(of('assigned'))),
    lastAssigned: most(times(of('assigned'))),
    firstAgreed: least(agreedMs),
    agreed: most(agreedMs),
    addressBegan: least(begun(addresses)),
    lastAddressBegan: most(begun(addresses)),
    address: least(addressesMs),
    lastAddress: most(addressesMs),
    announced: most(announcedMs),
    lastAddressDone: most(times(addresses)),
    scriptBegan: least(begun(scripts)),
    lastScriptBegan: most(begun(scripts)),
    scriptDone: least(times(scripts)),
    running: most(times(of('group-running'))),
  }
  const unseen = Object.entries(at).filter(([, atMs]) => !Number.isFinite(atMs))
  if (unseen.length > 0) throw new Error(`not seen: ${unseen.map(([stage]) => stage).join(', ')}`)
  return Object.fromEntries(Object.entries(at).map(([stage, atMs]) => [stage, atMs - dueMs])) as unknown as Steps
}

export const failOverOf = ({ nodes, groups, moved, steps }: Loss): FailOver => ({
  nodes,
  groups,
  moved,
  firstAddressMs: steps.address,
  lastAddressMs: steps.lastAddress,
  announcedMs: steps.announced,
  runningMs: steps.running,
})

const lossesOf = (rows: readonly Row[], homes: 'shared' | 'one'): readonly Loss[] =>
  rows.flatMap(row => (row.part === homes ? [row.loss] : []))

/** If a cluster was measured several times, only the last result counts. */
export function costsOf(rows: readonly Row[]): readonly RealNodeCost[] {
  const costs = rows.flatMap(row => (row.part === 'cost' ? [row.cost] : []))
  const latest = new Map(costs.map(cost => [`${cost.nodes} ${cost.groups}`, cost]))
  return [...latest.values()].sort((a, b) => a.nodes - b.nodes || a.groups - b.groups)
}

export function realNodeCostTable(costs: readonly RealNodeCost[]): readonly string[] {
  return [
    '| nodes | groups | beat ms | manager ms | helpers ms | sum, % of a core | datagram, bytes | all peers, % of a core | longest delay of a peer, ms | load average |',
    '|---|---|---|---|---|---|---|---|---|---|',
    ...costs.map(one => {
      const times = [one.beatMs, one.managerMs, one.helpersMs, percentOf(one)].map(value => value.toFixed(2))
      const others = [one.peersPercent.toFixed(1), one.peersLateMs.toFixed(1), one.loadAverage]
      return `| ${[one.nodes, one.groups, ...times, one.datagramBytes, ...others].join(' | ')} |`
    }),
  ]
}

const tenths = (values: readonly number[]): string => cell(spread(values.map(value => Math.round(value * 10) / 10)))

/** A line for each stage, and a column for each kind of fail-over. */
export function stageTable(kinds: readonly (readonly Loss[])[]): readonly string[] {
  const some = kinds.filter(losses => losses.length > 0)
  const heads = some.map(losses => `${movedOf(losses)} of ${losses[0]!.groups} groups`)
  return [
    `| | ${heads.join(' | ')} |`,
    `|---|${some.map(() => '---|').join('')}`,
    ...Object.entries(stages).map(([stage, label]) => {
      const cells = some.map(losses => tenths(losses.map(({ steps }) => steps[stage as Stage])))
      return `| ${label} | ${cells.join(' | ')} |`
    }),
    `| longest delay of a peer | ${some.map(losses => tenths(losses.map(loss => loss.peersLateMs))).join(' | ')} |`,
    `| load average | ${some.map(losses => tenths(losses.map(loss => loss.loadAverage))).join(' | ')} |`,
  ]
}

function movedOf(losses: readonly { readonly moved: number }[]): string {
  const moved = losses.map(loss => loss.moved)
  const [few, many] = [Math.min(...moved), Math.max(...moved)]
  return few === many ? String(few) : `${few} to ${many}`
}

/** A line for failures of a node with some of the groups, and one for a node with all groups. */
export function answerTable(answers: readonly ResponseTime[]): readonly string[] {
  const isAll = ({ moved, groups }: ResponseTime): boolean => moved === groups
  const kinds = [answers.filter(one => !isAll(one)), answers.filter(isAll)].filter(kind => kind.length > 0)
  return [
    '| nodes | groups | groups moved | runs | vote of the real node, ms | from the confirmation of the new owner to that of the real node, ms | longest delay of a peer, ms |',
    '|---|---|---|---|---|---|---|',
    ...kinds.map(kind => {
      const { nodes, groups } = kind[0]!
      const times = (['voteMs', 'answerMs', 'peersLateMs'] as const).map(key => tenths(kind.map(one => one[key])))
      return `| ${[nodes, groups, movedOf(kind), kind.length, ...times].join(' | ')} |`
    }),
  ]
}

/** The whole report, as Markdown. */
export function oneOfManyText(rows: readonly Row[]): string {
  const costs = costsOf(rows)
  const kinds = (['shared', 'one'] as const).map(homes => lossesOf(rows, homes))
  const plotted =
    costs.length === 0
      ? []
      : [
          'Processor time of the real node in percent of a core, keepalive 1000 ms:',
          '',
          '```',
          ...costPlot(costs),
          '```',
          '',
        ]
  const costText = costs.length === 0 ? [] : [...realNodeCostTable(costs), '', ...plotted, ...growth(costs), '']
  const firsts = kinds.map(losses => losses.filter(({ nth }) => nth === 1).map(failOverOf))
  const firstHead = 'Only the first fail-over after a start, which is slower because its code runs for the first time:'
  const firstText = firsts.every(losses => losses.length === 0) ? [] : ['', firstHead, '', ...failOverTable(firsts)]
  const answers = rows.flatMap(row => (row.part === 'answer' ? [row.answer] : []))
  const answerText =
    answers.length === 0
      ? []
      : ['', 'Time until a real node agrees with a simulated one that takes over:', '', ...answerTable(answers)]
  if (kinds.every(losses => losses.length === 0)) return [...costText, ...answerText].join('\n')
  return [
    ...costText,
    'Power loss of one of the peers. Times start at its last heartbeat plus deadtime:',
    '',
    ...failOverTable(kinds.map(losses => losses.map(failOverOf))),
    ...firstText,
    '',
    'The stages of these fail-overs, in ms after the same start, median [min..max]:',
    '',
    ...stageTable(kinds),
    ...answerText,
  ].join('\n')
}

/** The limits that were missed, as text. */
export const missesOf = (rows: readonly Row[]): readonly string[] =>
  misses(costsOf(rows), [lossesOf(rows, 'shared').map(failOverOf), lossesOf(rows, 'one').map(failOverOf)])
