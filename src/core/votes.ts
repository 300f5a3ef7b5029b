/**
 * Votes: each node reports which silent nodes it calls dead. Clusters of three nodes and more decide by majority.
 *
 * A pair with a witness is a cluster of three nodes. Its last working node has no majority, but should keep its groups, for example
 * while its partner is under repair and the witness restarts. So a node that hears only one other node exempts that node: it
 * promises, and saves on disk, not to call it dead. It keeps the promise until the exempt node has heard that it is withdrawn,
 * and has removed it from its own disk.
 *
 * The witness also exempts a node that has lost its partner and has a writable DRBD copy, even if the witness hears both. The partner
 * then cannot take over with old data, so DRBD may go on writing. While one node has its promise, the other one may have been
 * replaced, and gets none for groups that it still runs.
 */
import { majorityOf, supportOf } from '../common/lease.ts'
import type { NodeId, Report, Timing } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { hasRecords } from '../membership/records.ts'
import { holdingTimes } from './changedFiles.ts'
import type { ClusterConfig, Saved } from './events.ts'
import type { Cluster } from './state.ts'

export const byMajority = (c: Cluster): boolean => c.config.nodes.length > 2

export { majorityOf }

/**
 * A vote (a peer's report that a node is dead) counts for 4 keepalives: 2 for heartbeats in transit, 1 for a lost one, 1 for the
 * manager. That must be less than a deadtime. If the voter hears the node again, the node assumes that it is safe for a deadtime,
 * so the old vote must not lead to a take-over.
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
 * to form a majority. So for a deadtime after that time, no majority can declare this node dead.
 */
export function supportedAtMs({ config, members, promisers }: Cluster): number {
  const { self, witness } = config
  const isExemptBy = (node: NodeId): boolean =>
    members.peers.get(node)!.report?.exempt?.includes(self) === true || promisers?.includes(node) === true
  const counted: number[] = []
  for (const [node, trace] of members.traces)
    counted.push(witness !== undefined && isExemptBy(node) ? Number.POSITIVE_INFINITY : trace.countedAtMs) // rule: exempt-node-needs-no-support
  return supportOf(counted)
}

/**
 * The earliest time at which that peer may take over our groups: a deadtime after the last heartbeat of ours that it acknowledged,
 * or after its last promise to start nothing. If the nodes have different deadtimes, the longer one applies.
 */
export function safeUntilMs(c: Cluster, { node, deadtimeMs }: Peer): number {
  const { countedAtMs, startsNothingAtMs } = c.members.traces.get(node)!
  return Math.max(countedAtMs, startsNothingAtMs) + Math.max(holdingTimes(c).deadtimeMs, deadtimeMs)
}

/** Has that peer learned that our promise to start no groups has ended? Until then it may take groups that are stopped here. */
export function knowsWeStart({ members, standing, config }: Cluster, { node, report }: Peer): boolean {
  const { echoedSentAtMs = Number.NEGATIVE_INFINITY } = members.traces.get(node)!
  return !standing.startsNothing && echoedSentAtMs > standing.promiseEndedMs && report?.idle.has(config.self) === false
}

/** The time at which this node sent the newest ping that any ping node has answered. */
export const pingedAtMs = ({ outside }: Cluster): number =>
  Math.max(Number.NEGATIVE_INFINITY, ...outside.pings.values())

/** Does this node or another one promise not to call that node dead? */
export const isExempt = ({ config, exempt, members, promisers }: Cluster, node: NodeId): boolean =>
  exempt.has(node) ||
  (node === config.self && promisers !== undefined) ||
  [...members.peers.values()].some(({ report }) => report?.exempt?.includes(node))

/** The peers that can run groups: all but the witness. */
export const partners = ({ config, members }: Cluster): readonly Peer[] =>
  [...members.peers.values()].filter(({ node }) => node !== config.witness)

/** True if exactly two nodes can run groups. A witness does not count. */
export const isPair = ({ nodes, witness }: Pick<ClusterConfig, 'nodes' | 'witness'>): boolean =>
  nodes.length === (witness === undefined ? 2 : 3)

const isAway = ({ health, report }: Peer): boolean => health === 'dead' || report?.leaving === true

/**
 * Used by the witness: true if that node writes to DRBD without replication, and either calls its partner dead or already has the
 * promise of the witness not to be declared dead.
 */
function writesAlone({ config, exempt }: Cluster, { node, health, isReportOld, report }: Peer): boolean {
  if (config.self !== config.witness || report?.unreplicated !== true) return false
  if (exempt.has(node)) return true // rule: exemption-lasts-until-replication
  return health === 'up' && !isReportOld && [...report.dead].some(one => one !== config.self)
}

const runsGroups = (report: Report | undefined): boolean =>
  [...(report?.claims.values() ?? [])].some(({ state }) => state !== 'stopped')

/** Used by the witness: true if that node runs a group, although its partner was allowed to go on without it. */
function mayBeReplaced({ config }: Cluster, exempt: Cluster['exempt'], { report }: Peer): boolean {
  return config.self === config.witness && exempt.size > 0 && runsGroups(report)
}

/** Used by the witness: true if that node runs nothing, and each record leaves it out. A promise to it would only hold its partner back. */
function hasNothingToKeep({ config, records }: Cluster, { node, report }: Peer): boolean {
  if (config.self !== config.witness || records === undefined || records.list.length === 0) return false
  return records.list.every(({ only }) => (only ?? node) !== node) && !runsGroups(report)
}

/** True if this node has woken from a pause with its groups, and hears only the witness, which has let its partner go on without it. */
export function wokeReplaced(c: Cluster): boolean {
  const { config, members } = c
  const exempt = (config.witness && members.peers.get(config.witness)?.report?.exempt) ?? []
  const isUnheardSince = ({ node, fenced }: Peer): boolean =>
    fenced === undefined && members.traces.get(node)!.arrivedAtMs < members.wokeAtMs
  if (exempt.includes(config.self) || !partners(c).some(peer => exempt.includes(peer.node) && isUnheardSince(peer)))
    return false
  return [...c.groups.values()].some(({ run }) => run.live > 0)
}

/** Makes and withdraws this node's promises not to declare a peer dead. Such a promise lets the peer keep its groups alone. */
export function updateExempt(c: Cluster, nowMs: number): Cluster {
  const { config, members } = c
  if (config.witness === undefined && c.exempt.size === 0) return c
  const exempt = new Map(c.exempt)
  const peers = [...members.peers.values()]
  // A node has records from before the state of this witness, so the witness may have forgotten a promise to either node.
  const mayHaveForgotten =
    config.self === config.witness && !c.records?.isWhole && peers.some(({ report }) => hasRecords(report)) // rule: rebuilt-witness-promises-both
  for (const peer of peers) {
    const { node, health, isReportOld, left } = peer
    const others = peers.filter(one => one !== peer)
    const endedAtMs = exempt.get(node)
    const isRemembered = peer.report?.reliesOnPromise === true // rule: promise-outlasts-its-copy
    const isLast = config.witness !== undefined && node !== config.witness && others.every(isAway)
    const isUnrecorded = peer.report?.unreplicated === true && !c.records?.list.some(({ only }) => only === node)
    // The node has left it to its record to bar the partner, but this witness has dropped that record for an earlier release.
    const isDropped = peer.report?.records?.some(
      ({ id, only }) => only === node && !c.records?.list.some(one => one.id === id),
    )
    if (left && config.self === config.witness && (isUnrecorded || isDropped))
      exempt.set(node, Number.POSITIVE_INFINITY) // rule: promise-outlives-shutdown-of-lone-writer
    else if (left) exempt.delete(node)
    else if (mayHaveForgotten) exempt.set(node, Number.POSITIVE_INFINITY)
    else if (endedAtMs === undefined && mayBeReplaced(c, exempt, peer))
      continue // rule: no-promise-to-replaced-node
    else if (endedAtMs === undefined && hasNothingToKeep(c, peer))
      continue // rule: no-promise-to-left-out-node
    else if (isLast && health === 'up' && !isReportOld && !isAway(peer)) exempt.set(node, Number.POSITIVE_INFINITY)
    else if (writesAlone(c, peer))
      exempt.set(node, Number.POSITIVE_INFINITY) // rule: witness-exempts-sole-writer
    else if (endedAtMs === undefined || isLast) continue
    else if (endedAtMs === Number.POSITIVE_INFINITY) {
      const isOver = health !== 'dead' && others.some(one => one.health === 'up')
      if (config.witness === undefined || isOver) exempt.set(node, nowMs)
    } else if (knowsSince(c, node, endedAtMs) && !isRemembered) exempt.delete(node)
    else if (health === 'dead' && config.witness !== undefined) exempt.set(node, Number.POSITIVE_INFINITY) // rule: exemption-outlives-node
  }
  const same = exempt.size === c.exempt.size && [...exempt].every(([node, atMs]) => c.exempt.get(node) === atMs)
  const awaitsHeartbeat = c.awaitsHeartbeat || [...exempt.values()].some(Number.isFinite)
  return same && awaitsHeartbeat === c.awaitsHeartbeat ? c : { ...c, exempt: same ? c.exempt : exempt, awaitsHeartbeat }
}

/**
 * Remembers which peers have promised not to call this node dead. Only a promise that was made a moment ago is taken up: its peer
 * then hears of that before it can have ended the promise. An earlier release would not wait for this node to forget it.
 */
export function updatePromisers(c: Cluster, nowMs: number): Cluster {
  const { config, members } = c
  if (config.witness === undefined) return c
  const stands = ({ node, report }: Peer): boolean => {
    const { saidAtMs, countedAtMs } = members.traces.get(node)!
    const promises = report?.exempt?.includes(config.self) === true && report.keepsRecords
    if (!c.promisers?.includes(node)) return promises && nowMs - saidAtMs < voteAgeMs(config.timing) / 2
    // After a restart, the first heartbeat of the peer may not acknowledge one of this node yet.
    return report === undefined || promises || (report.hiddenPromise && countedAtMs < members.bornAtMs)
  }
  const nodes = c.leaving === undefined ? [...members.peers.values()].filter(stands).map(({ node }) => node) : []
  if (nodes.join() === (c.promisers ?? []).join()) return c
  return { ...c, promisers: nodes.length > 0 ? nodes : undefined }
}

export const reliesOnPromise = ({ promisers, disk }: Cluster): boolean =>
  (promisers ?? disk.asked?.promisers ?? disk.saved.promisers) !== undefined

/**
 * True if that node has acknowledged a heartbeat that this node sent well after `sinceMs`, so it knows what changed then. The
 * margin gives older heartbeats that are still in transit time to expire.
 */
export const knowsSince = ({ members, config }: Cluster, node: NodeId, sinceMs: number): boolean =>
  (members.traces.get(node)!.echoedSentAtMs ?? 0) >= Math.max(sinceMs, members.wokeAtMs) + voteAgeMs(config.timing) // rule: exemption-ends-when-it-is-known

/** The nodes that this node has promised not to declare dead, for its heartbeats. A promise is reported only once it is saved. */
export function exemptToReport({ exempt, disk }: Cluster): Report['exempt'] {
  const nodes = disk.saved.exempt?.filter(node => exempt.get(node) === Number.POSITIVE_INFINITY) // rule: exemption-is-saved-first
  return nodes?.length ? nodes : undefined
}

/** Is there a promise that the heartbeats of this node do not list? It would hold if its node died now. */
export function hasHiddenPromise(c: Cluster): boolean {
  const standing = [...c.exempt.keys(), ...(c.disk.saved.exempt ?? [])]
  return standing.some(node => !exemptToReport(c)?.includes(node))
}

/** The nodes that this node has promised not to declare dead, to be saved. Returns the list that is on disk if it is the same. */
export function exemptToSave({ exempt, disk }: Cluster): Saved['exempt'] {
  const { exempt: saved = [] } = disk.saved
  return saved.length === exempt.size && saved.every(node => exempt.has(node)) ? disk.saved.exempt : [...exempt.keys()]
}
