/**
 * Whether a pair uses the short turn of `fence_turn`.
 *
 * The links can fail at any moment, so the two nodes cannot always agree on that. Therefore a short turn leaves the usual turns
 * where they are, and only divides the first one: the first node ends its orders early, and the second node gets an extra turn after
 * it. That is harmful in one case only: the second node takes its extra turn while the first one uses its whole 30 s. So a node that
 * cannot rule out that its peer counts on a short turn does not go first at all.
 */
import { exactSpan } from '../common/duration.ts'
import { usualTurnMs } from '../common/fenceTurn.ts'
import type { Peer } from '../membership/membership.ts'
import { knowsOurSettings } from './changedFiles.ts'
import type { Cluster } from './state.ts'

/** The flag `sharesTurn`: this node has heard that its peer states the same turn. */
export const sharesTurn = ({ config: { fenceTurnMs }, members }: Cluster): boolean =>
  fenceTurnMs !== undefined && [...members.peers.values()].every(({ report }) => report?.fenceTurnMs === fenceTurnMs) // rule: short-turn-is-stated-by-both

/** The short turn, if both nodes have confirmed it. A confirmation from before a reload or restart of this node does not count. */
export function shortTurnMs(c: Cluster, peer: Peer): number | undefined {
  const isConfirmed = peer.report?.sharesTurn === true && knowsOurSettings(c, peer) // rule: short-turn-is-confirmed
  return isConfirmed && sharesTurn(c) ? c.config.fenceTurnMs : undefined
}

/** True if the peer may count on a short turn that this node does not use: ha.cf has just changed, or a manager has just started. */
export function isTurnUnsettled(c: Cluster, peer: Peer): boolean {
  if (peer.report?.fenceTurnMs === undefined || shortTurnMs(c, peer) !== undefined) return false
  return sharesTurn(c) || peer.report.sharesTurn || !knowsOurSettings(c, peer)
}

/** When the node with that number (see `firstTurn`) may first send "off", counted from the beginning of turn 0. */
export const turnBeginsMs = (c: Cluster, peer: Peer, turn: number): number =>
  turn === 1 ? (shortTurnMs(c, peer) ?? usualTurnMs) : turn * usualTurnMs

export interface TurnInForce {
  readonly ms: number
  /** The value of `fence_turn`, if ha.cf has one that can take effect. */
  readonly statedMs?: number
  /** Why the stated turn is not in force. */
  readonly why?: string
}

export function turnInForce(c: Cluster): TurnInForce {
  const statedMs = c.config.fenceTurnMs
  const [peer] = c.members.peers.values()
  if (statedMs === undefined || peer === undefined) return { ms: usualTurnMs }
  if (shortTurnMs(c, peer) !== undefined) return { ms: statedMs, statedMs }
  return { ms: usualTurnMs, statedMs, why: whyNotShort(c, peer) }
}

function whyNotShort(c: Cluster, { node, report }: Peer): string {
  if (report === undefined || sharesTurn(c)) return `${node} has not confirmed it yet`
  return report.fenceTurnMs === undefined
    ? `${node} has no fence_turn in its ha.cf`
    : `${node} has a fence_turn of ${exactSpan(report.fenceTurnMs)}`
}
