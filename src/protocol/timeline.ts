/** Computes from the history of one node which phases the move of a group had, and how long each took by the monotonic clock. */
import { exactSpan } from '../common/duration.ts'
import type { HistoryRecord } from './record.ts'

/** The phases of a move, in the order in which they happen. `wait` is the time between two other phases. */
export type PhaseName = 'order' | 'detect' | 'fence' | 'decide' | 'stop' | 'wait' | 'start'

export interface Phase {
  readonly name: PhaseName
  /** A short text about the phase, such as the resources that start, the node that is fenced, or the reason of a wait. */
  readonly what: string
  /** Milliseconds since the beginning of the timeline. */
  readonly beginsMs: number
  readonly tookMs: number
  readonly failed?: true
}

export interface Timeline {
  readonly schema: 'tandem/timeline/v1'
  /** The node that wrote the records. */
  readonly node: string
  readonly event: string
  readonly group: string
  readonly from?: string
  readonly to?: string
  readonly because?: string
  /** When the timeline begins, by the wall clock, ISO 8601. */
  readonly time: string
  readonly phases: readonly Phase[]
  readonly totalMs: number
  readonly largest?: { readonly phase: PhaseName; readonly share: number; readonly why: string }
  readonly state: 'done' | 'failed' | 'unfinished'
  /** How the move ended, as a sentence. */
  readonly end: string
}

/**
 * Splits one move of a group into its phases.
 * @param records the history, oldest first: the records about that group, and those that belong to no group.
 * @param event the move to show, such as `web/12.beta`: move 12 of the group web, decided by beta.
 * @returns undefined if no record is about this move.
 */
export function timelineOf(records: readonly HistoryRecord[], event: string): Timeline | undefined {
  const found = recordsOfEvent(records, event)
  if (found === undefined) return undefined
  const { own, decision, before } = found
  const spans = [
    ...(decision === undefined ? [] : runUp(before, decision)),
    ...own.flatMap(record => spanOf(record, decision)),
  ]
  spans.sort((a, b) => a.toMs - b.toMs)
  const first = decision ?? own[0]!
  const fromMs = Math.min(...spans.map(span => span.fromMs ?? span.toMs), first.atMs)
  const phases = linked(spans, fromMs, own)
  const totalMs = phases.reduce((sum, phase) => sum + phase.tookMs, 0)
  const { move } = decision ?? {}
  const largest = largestOf(phases, totalMs, before)
  return {
    schema: 'tandem/timeline/v1',
    node: first.node,
    event,
    group: first.group!,
    ...(move === undefined ? {} : { from: move.from, to: move.to, because: move.because }),
    time: new Date(Date.parse(first.time) - (first.atMs - fromMs)).toISOString(),
    phases,
    totalMs,
    ...(largest === undefined ? {} : { largest }),
    ...endOf(own),
  }
}

interface EventRecords {
  readonly decision: HistoryRecord | undefined
  /** The records about the move, from just after the decision to move until the first record of its success or failure. */
  readonly own: readonly HistoryRecord[]
  /** The records from the boot of the host up to the decision to move. */
  readonly before: readonly HistoryRecord[]
}

/**
 * Selects the records of one move. Later starts of the group on the same node, for example after a reboot, have the same event ID
 * as the move, but are left out. If the decision to move is not in the records, selects the records of the group's latest start.
 */
function recordsOfEvent(records: readonly HistoryRecord[], event: string): EventRecords | undefined {
  const ofEvent = records.filter(record => record.event === event)
  const decision = ofEvent.find(({ code }) => code === 'assigned')
  const anchor = decision ?? ofEvent.at(-1)
  if (anchor === undefined) return undefined
  const sameBoot = records.filter(({ boot }) => boot === anchor.boot)
  const own = sameBoot.filter(record => record.event === event)
  const before = sameBoot.slice(0, sameBoot.indexOf(decision ?? own[0]!) + 1)
  if (decision !== undefined) return { decision, own: upToFirstEnd(own.slice(own.indexOf(decision) + 1)), before }
  const ends = own.flatMap((record, i) => (isEnd(record) ? [i] : []))
  return { decision, own: own.slice((ends.at(-2) ?? -1) + 1, (ends.at(-1) ?? own.length) + 1), before }
}

const upToFirstEnd = (own: readonly HistoryRecord[]): readonly HistoryRecord[] => {
  const end = own.findIndex(isEnd)
  return end < 0 ? own : own.slice(0, end + 1)
}

/** Whether the record says how a move ended: the group runs, here or on another node, or it could not be started. */
export const isEnd = ({ code, claim }: HistoryRecord): boolean =>
  code === 'group-running' ||
  code === 'group-failed' ||
  code === 'group-blocked' ||
  (code === 'claim' && claim !== 'stopped')

interface Span {
  readonly name: PhaseName
  readonly what: string
  /** When the phase begins; undefined if it begins when the previous phase ends. */
  readonly fromMs: number | undefined
  readonly toMs: number
  readonly failed?: true
}

const ordered = ['takeover', 'give-away', 'standby', 'failback-order', 'moved']

/** The phases before the decision to move the group: an operator's order, or detecting and fencing a dead node. */
function runUp(before: readonly HistoryRecord[], decision: HistoryRecord): readonly Span[] {
  const move = decision.move!
  const last = (code: string, fits: (record: HistoryRecord) => boolean): HistoryRecord | undefined =>
    before.findLast(record => record.code === code && fits(record))
  if (ordered.includes(move.rule)) {
    const order = last('ordered', ({ groups }) => groups?.includes(decision.group!) === true)
    if (order === undefined || decision.atMs - order.atMs > orderMs) return []
    return [{ name: 'order', what: order.words ?? order.text, fromMs: order.atMs, toMs: decision.atMs }]
  }
  const death = last('node-dead', ({ peer }) => peer === move.from)
  const up = last('node-up', ({ peer }) => peer === move.from)
  const from = death?.lastHeardAtMs
  if (move.rule !== 'owner-dead' || death === undefined || from === undefined || (up?.atMs ?? 0) > death.atMs) return []
  const fenced = last('fenced', ({ peer, atMs }) => peer === move.from && atMs > death.atMs)
  const decider = move.toldBy === undefined ? `${move.to} takes over` : `reported by ${move.toldBy}`
  return [
    { name: 'detect', what: `last heartbeat from ${move.from}`, fromMs: from, toMs: death.atMs },
    ...(fenced === undefined
      ? []
      : [{ name: 'fence', what: move.from, fromMs: undefined, toMs: fenced.atMs } as const]),
    { name: 'decide', what: decider, fromMs: undefined, toMs: decision.atMs },
  ]
}

/** An operator's order leads to the decision to move at once. So an order given more than this long before did not cause it. */
const orderMs = 10_000

function spanOf({ job, code, claim, peer, atMs }: HistoryRecord, decision: HistoryRecord | undefined): readonly Span[] {
  if (job !== undefined) {
    const failed = job.ok ? {} : { failed: true as const }
    return [{ name: job.op, what: job.resources.join(', '), fromMs: job.beganAtMs, toMs: atMs, ...failed }]
  }
  const { move } = decision ?? {}
  if (code !== 'claim' || move === undefined) return []
  const there = `on ${peer}, as seen from here`
  if (claim === 'stopped' && peer === move.from && move.rule !== 'owner-dead')
    return [{ name: 'stop', what: there, fromMs: undefined, toMs: atMs }]
  return claim === 'running' && peer === move.to ? [{ name: 'start', what: there, fromMs: undefined, toMs: atMs }] : []
}

/** A shorter gap between two phases is added to the second phase, instead of being shown as a wait. */
const gapMs = 100

/** Fills the gaps between the phases with waits, so that the durations add up to that of the whole move. */
function linked(spans: readonly Span[], fromMs: number, own: readonly HistoryRecord[]): readonly Phase[] {
  const phases: Phase[] = []
  let atMs = fromMs
  for (const { name, what, fromMs: began, toMs, failed } of spans) {
    if (toMs < atMs) continue
    if (began !== undefined && began - atMs >= gapMs) {
      const why =
        own.findLast(record => record.code === 'waits' && record.atMs <= began)?.why ?? 'the reason is not recorded'
      phases.push({ name: 'wait', what: why, beginsMs: atMs - fromMs, tookMs: began - atMs })
      atMs = began
    }
    phases.push({ name, what, beginsMs: atMs - fromMs, tookMs: toMs - atMs, ...(failed ? { failed } : {}) })
    atMs = toMs
  }
  return phases
}

function largestOf(
  phases: readonly Phase[],
  totalMs: number,
  before: readonly HistoryRecord[],
): Timeline['largest'] | undefined {
  const names = [...new Set(phases.map(({ name }) => name))]
  const sums = names.map(name => ({
    name,
    ms: phases.filter(phase => phase.name === name).reduce((sum, { tookMs }) => sum + tookMs, 0),
  }))
  const most = sums.reduce<(typeof sums)[number] | undefined>(
    (a, b) => (a === undefined || b.ms > a.ms ? b : a),
    undefined,
  )
  if (most === undefined || totalMs <= 0) return undefined
  const longest = phases.filter(({ name }) => name === most.name).reduce((a, b) => (b.tookMs > a.tookMs ? b : a))
  const limitMs = before.findLast(({ code }) => code === 'node-dead')?.limitMs
  const why =
    most.name === 'detect' && limitMs !== undefined
      ? `a node counts as dead after ${exactSpan(limitMs)} without heartbeats`
      : `mainly: ${longest.what}`
  return { phase: most.name, share: most.ms / totalMs, why }
}

function endOf(own: readonly HistoryRecord[]): Pick<Timeline, 'state' | 'end'> {
  const last = own.at(-1)
  if (last === undefined || !isEnd(last)) return { state: 'unfinished', end: 'its end is not in the records' }
  const good = last.code === 'group-running' || last.claim === 'running'
  return { state: good ? 'done' : 'failed', end: last.text }
}
