/**
 * Remembers the moves of each group, and says how long it waits before it returns to its home. A return is optional and ends all
 * connections, so a home that has lost the group soon after its last return must first be well for longer.
 */
import type { Assignment, Group } from '../common/types.ts'
import { isWorse } from './connectivity.ts'
import { isKnownWell } from './health.ts'
import { type Cluster, groupState, groupsWith, type MoveHistory, withGroup } from './state.ts'

/** A stay at home of this length ends the longer waits. Older moves are forgotten too. */
export const longStayMs = 600_000
/** What the first short stay adds to the wait. Each further one doubles that, up to `longStayMs`. */
const firstPenaltyMs = 10_000
const mostMoves = 20

const penaltyMs = (shortStays: number): number =>
  shortStays === 0 ? 0 : Math.min(firstPenaltyMs * 2 ** (shortStays - 1), longStayMs) // rule: short-stay-delays-return

/** For how long the home must be well before the group returns. */
export function homeWaitMs(c: Cluster, { name }: Group): number {
  const leastMs = Math.max(c.config.timing.deadtimeMs, c.config.failbackDelayMs ?? 0) // rule: failback-delay-counts
  return leastMs + penaltyMs(groupState(c, name).moveHistory?.shortStays ?? 0)
}

/** When the group may return to its home, which is another node; infinity: the home is not well. */
export function returnAtMs(c: Cluster, group: Group): number {
  const wellSinceMs = groupState(c, group.name).moveHistory?.wellSinceMs ?? Number.POSITIVE_INFINITY
  const upSinceMs = c.members.peers.get(group.homes[0]!)?.upSinceMs ?? Number.POSITIVE_INFINITY
  return Math.max(wellSinceMs, upSinceMs) + homeWaitMs(c, group) // rule: home-must-stay-well
}

/** Does this node run a group that only waits for the time of its return? */
export const awaitsReturn = (c: Cluster): boolean =>
  c.config.groups.some(group => {
    const { owner, by } = c.groups.get(group.name)!.assignment
    const atMs = returnAtMs(c, group)
    return owner === c.config.self && by === 'policy' && Number.isFinite(atMs) && atMs > c.decidedAtMs
  })

/** When the group has lately moved by itself. */
export const recentMoves = (c: Cluster, { name }: Group, nowMs: number): readonly number[] =>
  groupState(c, name).moveHistory?.movedAtMs.filter(atMs => nowMs - atMs < longStayMs) ?? []

/** A new manager first learns where the groups are. That is no move. */
const isLearning = (c: Cluster): boolean => [...c.members.peers.values()].some(({ health }) => health === 'unseen')

/** False if `updateMoveHistory` changes nothing for any group. */
export const mayNoteMoveHistory = (c: Cluster): boolean => !isLearning(c) || groupsWith(c, 'moveHistory').length > 0

export function updateMoveHistory(c: Cluster, group: Group, nowMs: number): Cluster {
  const { assignment, moveHistory: before } = groupState(c, group.name)
  if (before === undefined && isLearning(c)) return c
  let next = before ?? {
    owner: assignment.owner,
    movedAtMs: [],
    returnedAtMs: undefined,
    shortStays: 0,
    wellSinceMs: undefined,
  }
  if (next.owner !== assignment.owner) next = moved(next, group, assignment, nowMs)
  const wellSinceMs = isHomeWell(c, group) ? (next.wellSinceMs ?? nowMs) : undefined
  if (wellSinceMs !== next.wellSinceMs) next = { ...next, wellSinceMs }
  return next === before ? c : withGroup(c, group.name, { moveHistory: next })
}

function isHomeWell(c: Cluster, group: Group): boolean {
  const home = c.config.autoFailback ? c.members.peers.get(group.homes[0]!) : undefined
  if (home === undefined || home.health === 'dead') return false
  return isKnownWell(c, group, home.node) && !isWorse(c, group, home.node)
}

function moved(
  was: MoveHistory,
  { homes: [home] }: Group,
  { owner, by, because }: Assignment,
  nowMs: number,
): MoveHistory {
  const isOrdered = by === 'operator' || because === 'standby' || because === 'failback-order' // rule: order-makes-no-short-stay
  const stayMs = nowMs - (was.returnedAtMs ?? Number.NEGATIVE_INFINITY)
  const isLong = was.owner === home && stayMs >= longStayMs // rule: long-stay-is-forgiven
  const isShort = was.owner === home && !isOrdered && !isLong
  return {
    owner,
    movedAtMs: isOrdered ? was.movedAtMs : [...was.movedAtMs, nowMs].slice(-mostMoves),
    returnedAtMs: owner === home ? nowMs : undefined,
    shortStays: isLong ? 0 : was.shortStays + (isShort ? 1 : 0),
    // A home on which a resource has failed stays up and healthy all the time. Its wait must begin again all the same.
    wellSinceMs: isShort ? undefined : was.wellSinceMs,
  }
}
