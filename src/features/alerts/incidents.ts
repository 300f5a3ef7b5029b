/**
 * Follows conditions (such as "web is down") over time, so that each leads to one message when it begins and one when it ends,
 * even if it comes and goes several times. All nodes do this, with the same result, and one of them sends the message. Pure.
 */
import type { NodeId } from '../../common/types.ts'
import type { Cluster } from '../../core/state.ts'
import type { HistoryRecord } from '../../protocol/record.ts'
import type { Status } from '../../protocol/status.ts'
import {
  begunText,
  type Condition,
  conditionOf,
  conditionsOf,
  type ErrorsOn,
  endedText,
  isLocal,
  keyOf,
  type Message,
} from './message.ts'

export interface Incident {
  /** The problem. Once an alert about it has been sent, this value is no longer updated, so it matches that alert. */
  readonly condition: Condition
  readonly sinceMs: number
  /** The last time at which the condition was present. */
  readonly seenMs: number
  /** The node that had to report the condition. Undefined: it was not reported yet. */
  readonly by?: NodeId
}

/** The key is `keyOf(condition)`. */
export type Incidents = ReadonlyMap<string, Incident>

export interface IncidentChange {
  readonly incidents: Incidents
  /** The conditions that `begunBy` has to report now, in one message. */
  readonly begun: readonly Condition[]
  readonly begunBy: NodeId
  readonly ended: readonly Condition[]
  readonly endedBy: NodeId
}

/** While groups start or stop, an alert is delayed by up to this time, so that it can say where the groups run afterwards. */
const settleMs = 60_000
/** An incident is over when its condition has not been there for this time. */
export const overAfterMs = 5 * 60_000

/** Updates the incidents from the present conditions. @param isMoving a group is being started, stopped or moved. */
export function follow(
  before: Incidents,
  found: readonly Condition[],
  c: Cluster,
  isMoving: boolean,
  nowMs: number,
): IncidentChange {
  const present = new Map<string, Incident>(
    found.map(condition => {
      const { sinceMs: firstMs = nowMs, by, condition: told } = before.get(keyOf(condition)) ?? {}
      // When planned work ends, what it has caused gets the usual time to pass.
      const sinceMs = told !== undefined && condition.forMs < told.forMs ? nowMs : firstMs
      return [keyOf(condition), { condition: told && by ? told : condition, sinceMs, seenMs: nowMs, ...(by && { by }) }]
    }),
  )
  const untold = [...present.values()].filter(({ by }) => by === undefined)
  const isDue = ({ condition, sinceMs }: Incident): boolean =>
    nowMs - sinceMs >= Math.max(condition.forMs, isMoving ? settleMs : 0)
  // The message also includes conditions that would be due within a minute, so that they need no second message.
  const soon = untold.some(isDue) ? untold.filter(one => isDue(one) || one.condition.forMs <= settleMs) : []
  const [begun, begunBy] = forOneSender(c, soon, isDue)

  const absent = [...before].filter(([key, { by }]) => !present.has(key) && by !== undefined)
  const isAbsentFor = (ms: number) => (entry: (typeof absent)[number]) => nowMs - entry[1].seenMs >= ms
  // When one problem has been gone for `overAfterMs`, the same message also reports the end of those gone for half that time.
  const first = absent.find(isAbsentFor(overAfterMs))
  // The node that reported the start of an incident also reports its end: other nodes might have been down and missed it.
  const endedBy = senderOf(c, first?.[1].by)
  const over = first
    ? absent.filter(isAbsentFor(overAfterMs / 2)).filter(([, { by }]) => senderOf(c, by) === endedBy)
    : []
  const ended = over.map(([, incident]) => incident)
  const paused = [...before].filter(
    ([key, { by, seenMs, condition }]) =>
      !present.has(key) && by === undefined && nowMs - seenMs < (condition.gapMs ?? 0),
  )
  const incidents = new Map([
    ...paused,
    ...absent.filter(entry => !over.includes(entry)),
    ...[...present].map(([key, one]) => [key, begun.includes(one) ? { ...one, by: begunBy } : one] as const),
  ])
  return {
    incidents,
    begun: begun.map(({ condition }) => condition),
    begunBy,
    ended: ended.map(({ condition }) => condition),
    endedBy,
  }
}

/** The incidents for one message, and its sender. What only this node sees cannot go into the message of another node. */
function forOneSender(
  c: Cluster,
  soon: readonly Incident[],
  isDue: (incident: Incident) => boolean,
): readonly [readonly Incident[], NodeId] {
  const { self } = c.config
  const common = soon.filter(({ condition }) => !isLocal(condition))
  const sender = common.length === 0 ? self : senderOf(c, common[0]!.condition.by)
  if (sender === self) return [soon, self]
  return common.some(isDue) ? [common, sender] : [soon.filter(one => !common.includes(one)), self]
}

/** Chooses the node that sends a message: the given node if it is able to, otherwise the first one that is. */
const senderOf = (c: Cluster, node: NodeId | undefined): NodeId =>
  node !== undefined && canSend(c, node) ? node : (firstSender(c) ?? c.config.self)

/** The first node that can send alerts. The witness (a node that only votes) comes last, because it does not know the groups. */
export function firstSender(c: Cluster): NodeId | undefined {
  const { nodes, witness } = c.config
  return nodes.find(node => node !== witness && canSend(c, node)) ?? nodes.find(node => canSend(c, node))
}

export function canSend({ config, members }: Cluster, node: NodeId): boolean {
  const peer = members.peers.get(node)
  if (peer === undefined) return node === config.self
  return (peer.health === 'up' || peer.health === 'late') && !peer.unresponsive && peer.report?.leaving !== true
}

type News = Pick<Message, 'type' | 'subject' | 'body' | 'about'> & {
  /** The node that has to send the message. All nodes write the same message, but only this node sends it. */
  readonly by: string
}

/** Writes a message when an incident begins or ends. Keeps the incidents in memory and does no I/O. */
interface Watch {
  add(record: HistoryRecord): void
  /** Returns the alert messages that are due now. Call it every few seconds. `when`: the local time, for the message text. */
  look(c: Cluster, status: Status, nowMs: number, when: string, errorsOn?: ErrorsOn): readonly News[]
  /** Incidents that were reported and are not over: their end has to be reported too. */
  told(): readonly Incident[]
  /** After a restart of tandemd, continues with the incidents that were reported before it. */
  restore(told: readonly Incident[], nowMs: number): void
}

const movingStates: ReadonlySet<string> = new Set(['starting', 'stopping', 'stopped', 'unknown'])

export function newWatch(): Watch {
  const recorded = new Map<string, Condition>()
  let incidents: Incidents = new Map()
  return {
    add(record) {
      const condition = conditionOf(record)
      if (condition !== undefined) recorded.set(keyOf(condition), condition)
    },
    look(c, status, nowMs, when, errorsOn = () => []) {
      // A take-over that needs a faulty power switch is not about to end.
      const isStalled = (owner: string): boolean =>
        status.nodes.some(({ name, state, fence }) => name === owner && state === 'dead' && fence?.problems.length)
      const isMoving = status.groups.some(({ state, owner }) => movingStates.has(state) && !isStalled(owner))
      const found = conditionsOf(c, status, [...recorded.values()], nowMs, errorsOn)
      const { begun, begunBy, ended, endedBy, ...next } = follow(incidents, found, c, isMoving, nowMs)
      incidents = next.incidents
      for (const key of recorded.keys()) if (incidents.get(key)?.by !== undefined) recorded.delete(key)
      const aboutOf = (conditions: readonly Condition[]): readonly string[] => conditions.map(({ about }) => about)
      const over = ended.length > 0 ? endedText(ended, status, when) : undefined
      return [
        ...(begun.length > 0
          ? [{ type: 'failure' as const, ...begunText(begun, status, when), about: aboutOf(begun), by: begunBy }]
          : []),
        ...(over ? [{ type: 'up' as const, ...over, about: aboutOf(ended), by: endedBy }] : []),
      ]
    },
    told: () => [...incidents.values()].filter(({ by }) => by !== undefined),
    restore(told, nowMs) {
      incidents = new Map(told.map(one => [keyOf(one.condition), { ...one, sinceMs: nowMs, seenMs: nowMs }]))
    },
  }
}
