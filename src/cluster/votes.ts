/**
 * Votes: each node reports which silent nodes it calls dead. Clusters of three nodes and more decide by majority.
 *
 * A pair with a witness is a cluster of three nodes. There, the last node that works must not stop its groups when the other two are
 * away, for example because beta is under repair and the witness is restarted. So a node that hears only one other node exempts
 * it: it promises, on disk, not to call that node dead. The promise ends only after the exempt node has heard that it ends.
 *
 * The witness also exempts a node that has lost its partner and has a writable DRBD copy, even if the witness hears both. The partner
 * then cannot take over with old data, so DRBD may go on writing.
 */

import type { ClusterConfig, Saved } from '../events.ts'
import type { Peer } from '../membership/membership.ts'
import type { NodeId, Report, Timing } from '../types.ts'
import { holdingTimes } from './changedFiles.ts'
import type { Cluster } from './state.ts'

export const byMajority = (c: Cluster): boolean => c.config.nodes.length > 2

/** How many nodes must call another one dead. */
export const majorityOf = (nodes: number): number => Math.floor(nodes / 2) + 1 // rule: majority-is-more-than-half

/**
 * A vote (a report that a node is dead) expires after 4 keepalives: 2 for heartbeats in transit, 1 for a lost one, 1 for the
 * manager. That must be less than a deadtime: a voter that receives a heartbeat from the node withdraws its vote, and the node then
 * relies on that for a deadtime.
 */
export const voteAgeMs = ({ keepaliveMs }: Timing): number => 4 * keepaliveMs

/** How many nodes call `node` dead now, this one included. Only recent votes count, because a vote may have been withdrawn. */
export function votesAgainst(c: Cluster, node: NodeId, nowMs: number, mostMs = voteAgeMs(c.config.timing)): number {
  const { members } = c
  let votes = 1
  for (const peer of members.peers.values()) {
    if (peer.node === node || peer.doubtful || (peer.health !== 'up' && peer.health !== 'late')) continue
    const ageMs = Math.max(nowMs, members.turnAtMs) - members.traces.get(peer.node)!.saidAtMs // rule: vote-needs-live-manager
    if (ageMs < mostMs && peer.report?.dead.has(node) === true) votes++ // rule: vote-is-recent-and-explicit
  }
  return votes
}

/**
 * When this node sent the newest heartbeat that so many peers have acknowledged that the rest are no majority. For a deadtime after
 * that, the cluster cannot declare this node dead.
 */
export function supportedAtMs({ config, members }: Cluster): number {
  const { self, witness } = config
  const isExemptBy = (node: NodeId): boolean => members.peers.get(node)!.report?.exempt?.includes(self) === true
  const counted: number[] = []
  for (const [node, trace] of members.traces) {
    const atMs = witness !== undefined && isExemptBy(node) ? Number.POSITIVE_INFINITY : trace.countedAtMs // rule: exempt-node-needs-no-support
    // An insertion sort: this runs at each heartbeat, and `sort` is slow for a few numbers.
    let at = counted.length
    for (; at > 0 && counted[at - 1]! > atMs; at--) counted[at] = counted[at - 1]!
    counted[at] = atMs
  }
  return counted[majorityOf(config.nodes.length) - 1] ?? Number.POSITIVE_INFINITY // rule: support-needs-majority
}

/**
 * The earliest time at which that peer may take over our groups: a deadtime after the last heartbeat of ours that it acknowledged,
 * or after its last promise to start nothing. If the nodes have different deadtimes, the longer one applies.
 */
export function safeUntilMs(c: Cluster, { node, deadtimeMs }: Peer): number {
  const { countedAtMs, startsNothingAtMs } = c.members.traces.get(node)!
  return Math.max(countedAtMs, startsNothingAtMs) + Math.max(holdingTimes(c).deadtimeMs, deadtimeMs)
}

/** Has that peer confirmed that this node starts groups again? Until then it may take groups that this node has stopped. */
export function knowsWeStart({ members, standing, config }: Cluster, { node, report }: Peer): boolean {
  const { echoedSentAtMs = Number.NEGATIVE_INFINITY } = members.traces.get(node)!
  return !standing.startsNothing && echoedSentAtMs > standing.promiseEndedMs && report?.idle.has(config.self) === false
}

/** When the newest probe that any ping node answered was sent. */
export const pingedAtMs = ({ outside }: Cluster): number =>
  Math.max(Number.NEGATIVE_INFINITY, ...outside.pings.values())

/** Does this node or another one promise not to call that node dead? */
export const isExempt = ({ exempt, members }: Cluster, node: NodeId): boolean =>
  exempt.has(node) || [...members.peers.values()].some(({ report }) => report?.exempt?.includes(node))

/** The peers that can run groups: all but the witness. */
export const partners = ({ config, members }: Cluster): readonly Peer[] =>
  [...members.peers.values()].filter(({ node }) => node !== config.witness)

/** True if exactly two nodes can run groups. A witness does not count. */
export const isPair = ({ nodes, witness }: Pick<ClusterConfig, 'nodes' | 'witness'>): boolean =>
  nodes.length === (witness === undefined ? 2 : 3)

const isAway = ({ health, report }: Peer): boolean => health === 'dead' || report?.leaving === true

/** Only on the witness: true if that node writes to DRBD without replication, and has lost its partner or is exempt already. */
function writesAlone({ config, exempt }: Cluster, { node, health, doubtful, report }: Peer): boolean {
  if (config.self !== config.witness || report?.unreplicated !== true) return false
  if (exempt.has(node)) return true // rule: exemption-lasts-until-replication
  return health === 'up' && !doubtful && [...report.dead].some(one => one !== config.self)
}

/** Makes and withdraws the promises not to declare a node dead (exemptions). The top of this file explains them. */
export function updateExempt(c: Cluster, nowMs: number): Cluster {
  const { config, members } = c
  if (config.witness === undefined && c.exempt.size === 0) return c
  const exempt = new Map(c.exempt)
  const peers = [...members.peers.values()]
  for (const peer of peers) {
    const { node, health, doubtful, left } = peer
    const others = peers.filter(one => one !== peer)
    const endedAtMs = exempt.get(node)
    const isLast = config.witness !== undefined && node !== config.witness && others.every(isAway)
    if (left) exempt.delete(node)
    else if (isLast && health === 'up' && !doubtful && !isAway(peer)) exempt.set(node, Number.POSITIVE_INFINITY)
    else if (writesAlone(c, peer))
      exempt.set(node, Number.POSITIVE_INFINITY) // rule: witness-exempts-sole-writer
    else if (endedAtMs === undefined || isLast) continue
    else if (endedAtMs === Number.POSITIVE_INFINITY) {
      const isOver = health !== 'dead' && others.some(one => one.health === 'up')
      if (config.witness === undefined || isOver) exempt.set(node, nowMs)
    } else if (knowsSince(c, node, endedAtMs)) exempt.delete(node)
    else if (health === 'dead' && config.witness !== undefined) exempt.set(node, Number.POSITIVE_INFINITY) // rule: exemption-outlives-node
  }
  const same = exempt.size === c.exempt.size && [...exempt].every(([node, atMs]) => c.exempt.get(node) === atMs)
  const awaitsHeartbeat = c.awaitsHeartbeat || [...exempt.values()].some(Number.isFinite)
  return same && awaitsHeartbeat === c.awaitsHeartbeat ? c : { ...c, exempt: same ? c.exempt : exempt, awaitsHeartbeat }
}

/** True if that node has acknowledged a heartbeat sent well after `sinceMs`. The margin lets older heartbeats on the way expire. */
const knowsSince = ({ members, config }: Cluster, node: NodeId, sinceMs: number): boolean =>
  (members.traces.get(node)!.echoedSentAtMs ?? 0) >= Math.max(sinceMs, members.wokeAtMs) + voteAgeMs(config.timing) // rule: exemption-ends-when-it-is-known

/** The exemptions to report: only those that are on disk. */
export function exemptToReport({ exempt, disk }: Cluster): Report['exempt'] {
  const nodes = disk.saved.exempt?.filter(node => exempt.get(node) === Number.POSITIVE_INFINITY) // rule: exemption-is-saved-first
  return nodes?.length ? nodes : undefined
}

/** The exemptions to save; the saved list itself if nothing changed. */
export function exemptToSave({ exempt, disk }: Cluster): Saved['exempt'] {
  const { exempt: saved = [] } = disk.saved
  return saved.length === exempt.size && saved.every(node => exempt.has(node)) ? disk.saved.exempt : [...exempt.keys()]
}
