/**
 * The pledge not to call a peer dead. It lets the last working node of a pair with a witness keep its groups without a quorum, for
 * example while its partner is under repair and the witness restarts. Each host has one state for each peer:
 *
 *              the peer needs it                 another host is back, and the peer lives
 *   none  -------------------------->  given  --------------------------------------------->  withdrawn
 *     ^                                       <---------------------------------------------      |
 *     |                                           the peer needs it again, or has died            |
 *     +-------------------------------------------------------------------------------------------+
 *                       the peer has heard that, and has removed the pledge from its disk
 *
 *   any state  -->  none    the peer has shut down
 *   any state  -->  given   only on the witness: the peer has shut down with writes that no record covers, or the witness was rebuilt
 *
 * A peer *needs* the pledge if this host hears nobody else, or if the peer writes to DRBD alone. The partner then cannot take over
 * with old data. The witness gives no new pledge to a node that may have been replaced, or that has nothing to keep.
 *
 * A withdrawn pledge still binds. Both states are saved, and a restart makes them `given`. Heartbeats list a pledge only while it is
 * given and on disk.
 */
import type { NodeId, Report } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { hasRecords } from '../membership/records.ts'
import type { Saved } from './events.ts'
import type { Cluster, Pledge } from './state.ts'
import { knowsSince, partners, voteAgeMs } from './votes.ts'

const none: Pledge = { is: 'none' }
const given: Pledge = { is: 'given' }

export const givenTo = (nodes: readonly NodeId[] = []): Cluster['pledges'] => new Map(nodes.map(node => [node, given]))

export function updatePledges(before: Cluster, nowMs: number): Cluster {
  if (before.config.witness === undefined && before.pledges.size === 0) return before
  let c = before
  for (const peer of c.members.peers.values()) {
    const was = c.pledges.get(peer.node) ?? none
    const now = fromAnyState(c, peer) ?? nextState(c, peer, was, nowMs)
    if (now.is === 'withdrawn' && !c.awaitsHeartbeat) c = { ...c, awaitsHeartbeat: true }
    if (now.is === was.is) continue
    const pledges = new Map(c.pledges).set(peer.node, now)
    if (now.is === 'none') pledges.delete(peer.node)
    c = { ...c, pledges }
  }
  return c
}

function fromAnyState(c: Cluster, peer: Peer): Pledge | undefined {
  const isWitness = c.config.self === c.config.witness
  if (peer.left && isWitness && hasUnrecordedWrites(c, peer)) return given // rule: pledge-outlives-shutdown-of-lone-writer
  if (peer.left) return none
  return isWitness && mayHaveForgotten(c) ? given : undefined
}

function nextState(c: Cluster, peer: Peer, pledge: Pledge, nowMs: number): Pledge {
  const hasWitness = c.config.witness !== undefined
  const isDead = peer.health === 'dead'
  switch (pledge.is) {
    case 'none':
      if (mayBeReplaced(c, peer)) return none // rule: no-pledge-to-replaced-node
      if (hasNothingToKeep(c, peer)) return none // rule: no-pledge-to-left-out-node
      return needsPledge(c, peer) ? given : none
    case 'given': {
      if (needsPledge(c, peer) || isLastPeer(c, peer)) return given
      const isOtherBack = othersThan(c, peer).some(({ health }) => health === 'up')
      return !hasWitness || (isOtherBack && !isDead) ? { is: 'withdrawn', atMs: nowMs } : given
    }
    case 'withdrawn': {
      if (needsPledge(c, peer)) return given
      if (isLastPeer(c, peer)) return pledge
      const isRemembered = peer.report?.reliesOnPledge === true // rule: pledge-outlasts-its-copy
      if (knowsSince(c, peer.node, pledge.atMs) && !isRemembered) return none
      if (isDead && hasWitness) return given // rule: pledge-outlives-node
      return pledge
    }
  }
}

function needsPledge(c: Cluster, peer: Peer): boolean {
  if (writesAlone(c, peer)) return true // rule: witness-pledges-to-sole-writer
  return isLastPeer(c, peer) && peer.health === 'up' && !peer.isReportOld && !isAway(peer)
}

const isAway = ({ health, report }: Peer): boolean => health === 'dead' || report?.leaving === true

const othersThan = ({ members }: Cluster, peer: Peer): readonly Peer[] =>
  [...members.peers.values()].filter(one => one !== peer)

/** True if that peer can run groups, and the third host is away. */
const isLastPeer = (c: Cluster, peer: Peer): boolean =>
  c.config.witness !== undefined && peer.node !== c.config.witness && othersThan(c, peer).every(isAway)

/** On the witness: that node writes to DRBD without replication, and either calls its partner dead or has the pledge already. */
function writesAlone({ config, pledges }: Cluster, { node, health, isReportOld, report }: Peer): boolean {
  if (config.self !== config.witness || report?.unreplicated !== true) return false
  if (pledges.has(node)) return true // rule: pledge-lasts-until-replication
  return health === 'up' && !isReportOld && [...report.dead].some(one => one !== config.self)
}

/** That node has written alone, and no record here says so: there was none, or this host has dropped it (`forgotten`). */
function hasUnrecordedWrites({ records }: Cluster, { node, report }: Peer): boolean {
  const list = records?.list ?? []
  if (report?.unreplicated && !list.some(({ only }) => only === node)) return true
  return report?.records?.some(({ id, only }) => only === node && !list.some(one => one.id === id)) === true
}

/** A node has records that are older than the state of this witness. So the witness may have lost a pledge to either node. */
const mayHaveForgotten = ({ records, members }: Cluster): boolean =>
  !records?.isWhole && [...members.peers.values()].some(({ report }) => hasRecords(report)) // rule: rebuilt-witness-pledges-to-both

const runsGroups = (report: Report | undefined): boolean =>
  [...(report?.claims.values() ?? [])].some(({ state }) => state !== 'stopped')

/** On the witness: that node runs a group, although its partner was allowed to go on without it. */
const mayBeReplaced = ({ config, pledges }: Cluster, { report }: Peer): boolean =>
  config.self === config.witness && pledges.size > 0 && runsGroups(report)

/** On the witness: that node runs nothing, and each record leaves it out. A pledge to it would only hold its partner back. */
function hasNothingToKeep({ config, records }: Cluster, { node, report }: Peer): boolean {
  if (config.self !== config.witness || records === undefined || records.list.length === 0) return false
  return records.list.every(({ only }) => (only ?? node) !== node) && !runsGroups(report)
}

/** The pledges for the heartbeats of this host. */
export function pledgesToReport({ pledges, disk }: Cluster): Report['pledgedTo'] {
  const nodes = disk.saved.pledgedTo?.filter(node => pledges.get(node)?.is === 'given') // rule: pledge-is-saved-first
  return nodes?.length ? nodes : undefined
}

/** Is there a pledge that the heartbeats of this host do not list? It would bind if its node died now. */
export const hasHiddenPledge = (c: Cluster): boolean =>
  [...c.pledges.keys(), ...(c.disk.saved.pledgedTo ?? [])].some(node => !pledgesToReport(c)?.includes(node))

/** Returns the list that is on disk if it is the same. */
export function pledgesToSave({ pledges, disk }: Cluster): Saved['pledgedTo'] {
  const { pledgedTo = [] } = disk.saved
  const isSame = pledgedTo.length === pledges.size && pledgedTo.every(node => pledges.has(node))
  return isSame ? disk.saved.pledgedTo : [...pledges.keys()]
}

/** A shutdown waits until each pledge is saved: only then is it reported, and the peer needs it to keep its groups alone. */
export const owesPledge = ({ disk, pledges }: Cluster): boolean =>
  disk.writable && [...pledges.keys()].some(node => !disk.saved.pledgedTo?.includes(node)) // rule: pledge-before-leaving

/**
 * The other side: remembers which peers have given the pledge to this node. New daemons cannot hear it again from a witness
 * that is off (test/stories/witness-pledge-remembered.txt). Only a very recent heartbeat counts, so that the giver hears `reliesOnPledge`
 * before its pledge can end.
 */
export function updatePledgedBy(c: Cluster, nowMs: number): Cluster {
  const { config, members } = c
  if (config.witness === undefined) return c
  const stands = ({ node, report }: Peer): boolean => {
    const { saidAtMs, countedAtMs } = members.traces.get(node)!
    const isListed = report?.pledgedTo?.includes(config.self) === true
    if (!c.pledgedBy?.includes(node)) return isListed && nowMs - saidAtMs < voteAgeMs(config.timing) / 2
    // After a restart, the first heartbeat of the peer may not acknowledge one of this node yet.
    return report === undefined || isListed || (report.hiddenPledge && countedAtMs < members.bornAtMs)
  }
  const nodes = c.leaving === undefined ? [...members.peers.values()].filter(stands).map(({ node }) => node) : []
  if (nodes.join() === (c.pledgedBy ?? []).join()) return c
  return { ...c, pledgedBy: nodes.length > 0 ? nodes : undefined }
}

export const reliesOnPledge = ({ pledgedBy, disk }: Cluster): boolean =>
  (pledgedBy ?? disk.asked?.pledgedBy ?? disk.saved.pledgedBy) !== undefined

/** Has this host or another one pledged not to call that node dead? */
export const hasPledge = ({ config, pledges, members, pledgedBy }: Cluster, node: NodeId): boolean =>
  pledges.has(node) ||
  (node === config.self && pledgedBy !== undefined) ||
  [...members.peers.values()].some(({ report }) => report?.pledgedTo?.includes(node))

/** True if this node has woken from a pause with its groups, and hears only the witness, whose pledge has gone to the partner. */
export function wokeReplaced(c: Cluster): boolean {
  const { config, members } = c
  const nodes = (config.witness && members.peers.get(config.witness)?.report?.pledgedTo) ?? []
  const isUnheardSince = ({ node, fenced }: Peer): boolean =>
    fenced === undefined && members.traces.get(node)!.arrivedAtMs < members.wokeAtMs
  if (nodes.includes(config.self) || !partners(c).some(peer => nodes.includes(peer.node) && isUnheardSince(peer)))
    return false
  return [...c.groups.values()].some(({ run }) => run.live > 0)
}
