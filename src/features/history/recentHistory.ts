/** The newest records, the last move and the last fail-over. They are in memory, so that an open web page causes no disk reads. */

import { isFailure } from '../../common/reasons.ts'
import { someOf } from '../../common/words.ts'
import { inPresentForm } from '../../earlier/history.ts'
import type { RecentRecord } from '../../protocol/overview.ts'
import type { HistoryRecord } from '../../protocol/record.ts'
import type { FailoverStatus, Status } from '../../protocol/status.ts'
import { isEnd, type Timeline, timelineOf } from '../../protocol/timeline.ts'

export interface RecentHistory {
  /** Takes each record, oldest first. */
  add(record: HistoryRecord): void
  /** Oldest first, without those of level debug. */
  records(): readonly RecentRecord[]
  lastMove(): Timeline | undefined
  /** Adds `lastFailover` to the status. */
  withFailover(status: Status): Status
}

/** The records that can lead to a move. */
const causeCodes = ['node-up', 'node-dead', 'fenced', 'ordered']
/** The codes of the records that `add` needs from the time before this process started. */
export const recentCodes: readonly string[] = [
  ...causeCodes,
  ...['assigned', 'job-done', 'job-failed', 'claim', 'waits', 'group-running', 'group-failed', 'group-blocked'],
]

const recordsKept = 8
const causesKept = 40
/** Limits the memory for a move that never ends. */
const recordsOfMoveMax = 300
/** Groups belong to the same fail-over if they leave the same node for the same reason within this time. */
const togetherMs = 10_000

interface Move {
  readonly decision: HistoryRecord
  readonly records: HistoryRecord[]
  hasEnded: boolean
  /** Computed when it is first needed, so that a fail-over does not wait for it. */
  timeline: Timeline | undefined
}

const timelineFor = (move: Move): Timeline => (move.timeline ??= timelineOf(move.records, move.decision.event!)!)

/** One event, and the further groups to which the same has happened. */
interface Line {
  readonly first: HistoryRecord
  readonly more: readonly string[]
}

const kindOf = ({ boot, code, level, peer, claim, why, move, job }: HistoryRecord): string =>
  JSON.stringify([boot, code, level, peer, claim, why, move?.from, move?.to, move?.rule, job?.op])

function withRecord(lines: readonly Line[], record: HistoryRecord): readonly Line[] {
  const { group, atMs } = record
  const at = lines.findLastIndex(({ first }) => atMs - first.atMs < togetherMs && kindOf(first) === kindOf(record))
  const { first, more = [] } = lines[at] ?? {}
  if (first?.group === undefined || group === undefined || group === first.group)
    return [...lines.slice(1 - recordsKept), { first: record, more: [] }]
  return lines.with(at, { first, more: [...new Set([...more, group])] })
}

export function newRecentHistory(): RecentHistory {
  let newest: readonly Line[] = []
  let causes: readonly HistoryRecord[] = []
  let last: Move | undefined
  /** The moves of the last fail-over, by their event. */
  let failover = new Map<string, Move>()

  function begin(decision: HistoryRecord, { from, rule, earlier }: NonNullable<HistoryRecord['move']>): void {
    const move = { decision, records: [...causes, decision], hasEnded: false, timeline: undefined }
    // This node was away during an earlier move, so it has no times of it.
    last = earlier ? undefined : move
    if (!isFailure(rule)) return
    const [first] = failover.values()
    const isSame =
      first?.decision.boot === decision.boot &&
      decision.atMs - first.decision.atMs < togetherMs &&
      first.decision.move!.from === from &&
      inPresentForm(first.decision.move!).rule === rule
    if (!isSame) failover = new Map()
    failover.set(decision.event!, move)
  }

  return {
    add(record) {
      const { code, event, move, level } = record
      if (level !== 'debug') newest = withRecord(newest, record)
      if (causeCodes.includes(code)) causes = [...causes.slice(1 - causesKept), record]
      if (event === undefined) return
      if (code === 'assigned' && move !== undefined)
        return move.from === move.to ? undefined : begin(record, inPresentForm(move))
      const own = last?.decision.event === event ? last : failover.get(event)
      if (own === undefined || own.hasEnded) return
      own.hasEnded = own.records.push(record) >= recordsOfMoveMax || isEnd(record)
      own.timeline = undefined
    },
    records: () =>
      newest.map(({ first: { time, level, text }, more }) => ({
        time,
        level,
        text: more.length === 0 ? text : `${text}; likewise for ${someOf(more)}`,
      })),
    lastMove() {
      // A fail-over has one time: that of its slowest group.
      const together = last && failover.has(last.decision.event!) ? [...failover.values()] : []
      const isOver = together.length > 0 && together.every(one => one.hasEnded && timelineFor(one).state === 'done')
      return isOver ? together.map(timelineFor).sort((a, b) => b.totalMs - a.totalMs)[0] : last && timelineFor(last)
    },
    withFailover: status =>
      failover.size === 0 ? status : { ...status, lastFailover: summaryOf([...failover.values()]) },
  }
}

function summaryOf(moves: readonly Move[]): FailoverStatus {
  const { time, move } = moves[0]!.decision
  const { from, because, earlier, rule } = inPresentForm(move!)
  const facts = { time, from, because, groups: [...new Set(moves.map(({ decision }) => decision.group!))] }
  if (earlier) return { ...facts, earlier }
  if (!moves.every(one => one.hasEnded && timelineFor(one).state === 'done')) return facts
  const tookS = Math.round(Math.max(...moves.map(one => timelineFor(one).totalMs)) / 100) / 10
  return { ...facts, tookS, ...(rule !== 'owner-dead' && { fromDecision: true }) }
}
