/** Votes: each node reports which silent nodes it calls dead. Three nodes and more, or a pair with a witness, decide by quorum. */
import { quorumOf, supportOf } from '../common/lease.ts'
import type { NodeId, Timing } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { holdingTimes } from './changedFiles.ts'
import type { ClusterConfig } from './events.ts'
import type { Cluster } from './state.ts'

export const byQuorum = (c: Cluster): boolean => c.config.nodes.length > 2

export { quorumOf }

/**
 * A vote (a peer's report that a node is dead) counts for 4 keepalives: 2 for heartbeats in transit, 1 for a lost one, 1 for the
 * manager. That must be less than a deadtime. If the voter hears the node again, the node assumes that it is safe for a deadtime,
 * so the old vote must not lead to a take-over (test/stories/quorum-old-vote.txt).
 */
export const voteAgeMs = ({ keepaliveMs }: Timing): number => 4 * keepaliveMs

/** How many nodes call `node` dead now, this one included. Only recent votes count, because a vote may have been withdrawn. */
export function votesAgainst(c: Cluster, node: NodeId, nowMs: number, mostMs = voteAgeMs(c.config.timing)): number {
  const { members } = c
  let votes = 1
  for (const peer of members.peers.values()) {
    if (peer.node === node || peer.isReportOld || (peer.health !== 'up' && peer.health !== 'late')) continue
    const ageMs = Math.max(nowMs, members.readMarkAtMs) - members.traces.get(peer.node)!.saidAtMs // rule: vote-needs-live-manager
    if (ageMs < mostMs && peer.report?.dead.has(node) === true) votes++ // rule: vote-is-recent-and-explicit
  }
  return votes
}

/**
 * When this node sent the newest heartbeat that enough peers have acknowledged. Enough means that the remaining peers are too few
 * to form a quorum. So for a deadtime after that time, no quorum can declare this node dead.
 */
export function supportedAtMs({ config, members, pledgedBy }: Cluster): number {
  const { self, witness } = config
  const hasPledged = (node: NodeId): boolean =>
    members.peers.get(node)!.report?.pledgedTo?.includes(self) === true || pledgedBy?.includes(node) === true
  const counted: number[] = []
  for (const [node, trace] of members.traces)
    counted.push(witness !== undefined && hasPledged(node) ? Number.POSITIVE_INFINITY : trace.countedAtMs) // rule: node-with-pledge-needs-no-support
  return supportOf(counted)
}

/**
 * The earliest time at which that peer may take over our groups: a deadtime after the last heartbeat of ours that it acknowledged,
 * or after its last pledge to start nothing. If the nodes have different deadtimes, the longer one applies.
 */
export function safeUntilMs(c: Cluster, { node, deadtimeMs }: Peer): number {
  const { countedAtMs, startsNothingAtMs } = c.members.traces.get(node)!
  return Math.max(countedAtMs, startsNothingAtMs) + Math.max(holdingTimes(c).deadtimeMs, deadtimeMs)
}

/** Has that peer learned that our pledge to start no groups has ended? Until then it may take groups that are stopped here. */
export function knowsWeStart({ members, standing, config }: Cluster, { node, report }: Peer): boolean {
  const { echoedSentAtMs = Number.NEGATIVE_INFINITY } = members.traces.get(node)!
  return !standing.startsNothing && echoedSentAtMs > standing.pledgeEndedMs && report?.idle.has(config.self) === false
}

/** The time at which this node sent the newest ping that any ping node has answered. */
export const pingedAtMs = ({ outside }: Cluster): number =>
  Math.max(Number.NEGATIVE_INFINITY, ...outside.pings.values())

/** The peers that can run groups: all but the witness. */
export const partners = ({ config, members }: Cluster): readonly Peer[] =>
  [...members.peers.values()].filter(({ node }) => node !== config.witness)

/** True if exactly two nodes can run groups. A witness does not count. */
export const isPair = ({ nodes, witness }: Pick<ClusterConfig, 'nodes' | 'witness'>): boolean =>
  nodes.length === (witness === undefined ? 2 : 3)

/**
 * True if that node has acknowledged a heartbeat that this node sent well after `sinceMs`, so it knows what changed then. The
 * margin gives older heartbeats that are still in transit time to expire.
 */
export const knowsSince = ({ members, config }: Cluster, node: NodeId, sinceMs: number): boolean =>
  (members.traces.get(node)!.echoedSentAtMs ?? 0) >= Math.max(sinceMs, members.wokeAtMs) + voteAgeMs(config.timing) // rule: pledge-ends-when-it-is-known
