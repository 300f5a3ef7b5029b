/**
 * `lone_start on`: a node of a pair without data does not wait `initdead` for a peer that it has never heard. A ping node that answers
 * shows that the network of this node is up, so the heartbeats of a living peer would arrive. The peer is then dead as after `initdead`:
 * it must still answer no probe, or be confirmed off.
 */
import { exactSpan } from '../common/duration.ts'
import { needsCopy } from '../resources/safetyClass.ts'
import type { ClusterConfig } from './events.ts'
import type { Cluster } from './state.ts'
import { pingedAtMs } from './votes.ts'

/** A switch can pass the answers of a router a moment before other packets. */
const leastWaitMs = 3_000

type Config = Pick<ClusterConfig, 'loneStart' | 'nodes' | 'pings' | 'fencing' | 'splitPolicy' | 'groups' | 'timing'>

/** For how long a ping node must have answered; undefined: this node waits for `initdead`. */
export function loneWaitMs({
  loneStart,
  nodes,
  pings,
  fencing,
  splitPolicy,
  groups,
  timing,
}: Config): number | undefined {
  if (!loneStart || nodes.length !== 2 || pings.length === 0) return undefined
  if (!fencing && splitPolicy !== 'ask') return undefined // rule: lone-start-needs-evidence
  if (groups.some(needsCopy)) return undefined // rule: lone-start-only-without-data
  const waitMs = Math.max(leastWaitMs, timing.deadtimeMs)
  return waitMs < timing.initdeadMs ? waitMs : undefined
}

/** After which silence a peer that was never heard is dead. */
export function unseenLimitMs(c: Cluster, atMs: number): number {
  const waitMs = loneWaitMs(c.config)
  const { initdeadMs, warntimeMs, deadtimeMs } = c.members.timing
  const isPinged = waitMs !== undefined && atMs - pingedAtMs(c) < warntimeMs
  const limitMs = isPinged && atMs - (c.outside.pingedSinceMs ?? atMs) >= waitMs ? waitMs : initdeadMs // rule: lone-start-waits-for-network
  // After a change of ha.cf, the lease of the peer may still rely on the former deadtime of this node.
  return Math.max(limitMs, deadtimeMs) // rule: unseen-peer-gets-former-deadtime
}

/** Follows "after" or "longer than": how long this node waits for the first heartbeat of a peer. */
export function firstWaitText(config: Config): string {
  const waitMs = loneWaitMs(config)
  return waitMs === undefined
    ? `initdead (${exactSpan(config.timing.initdeadMs)})`
    : `${exactSpan(waitMs)} in which a ping node answers (lone_start)`
}
