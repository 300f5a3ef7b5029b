/**
 * Notices that this host has gone back in time, as after a restore from a backup. `test/model/counters.pml` is the model.
 *
 * In a pair, each two hosts count up in turns: one saves 1, the other hears that and saves 2, and so on. Neither goes on without the
 * other. So their saved numbers differ by at most one, through any crash, pause or full disk, and a restored host can never catch up
 * by itself. If it hears a number that is two ahead of its own, its disk has lost what it had saved.
 */
import type { Counter, NodeId, Report } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { isPlausible } from '../resources/epoch.ts'
import { copiedResources } from '../resources/safetyClass.ts'
import type { ClusterConfig, Counters, Saved } from './events.ts'
import type { Cluster } from './state.ts'
import { isPair, partners } from './votes.ts'

/** The time between two rounds. A backup must be older than two of them to be noticed for sure, and each costs a write on both hosts. */
export const countEveryMs = 5_000

/**
 * A host without a state counts from zero, so each peer that has counted with it shows that it has gone back. If the state only lacks
 * a counter, as after an upgrade, the number is taken from the peer.
 */
export function countersAtStart(config: ClusterConfig, saved: Saved): Counters | undefined {
  if (!isPair(config)) return undefined
  const { self, nodes } = config
  const { counters, epochCeiling } = saved
  const peers = nodes.filter(node => node !== self)
  const hasNoState = epochCeiling === 0 || isClone(config, saved)
  if (hasNoState) return { self, list: peers.map(node => ({ node, count: 0 })) } // rule: no-state-counts-from-zero
  const list = savedCounters(config, saved)
  return list.length === counters?.list.length && counters.self === self ? counters : { self, list }
}

/** Those with the present peers, under their present names. */
const savedCounters = (config: ClusterConfig, saved: Saved): readonly Counter[] =>
  (saved.counters?.list ?? [])
    .map(({ node, count }) => ({ node: presentName(config, saved, node), count }))
    .filter(({ node }) => node !== config.self && config.nodes.includes(node))

/** A state folder with the name of another node has come with a clone of its disks. If ha.cf lacks that name, this host was renamed. */
export const isClone = ({ self, nodes }: ClusterConfig, { counters }: Saved): boolean =>
  counters !== undefined && counters.self !== self && nodes.includes(counters.self) // rule: renamed-host-is-no-clone

/** The name of that host now. If this node has a new name, an unknown partner is the former one with a new name too. */
export function presentName(
  { self, nodes, witness }: ClusterConfig,
  { counters, records }: Saved,
  node: NodeId,
): NodeId {
  if (nodes.includes(node) || counters === undefined || counters.self === self) return node
  if (node === counters.self) return self
  const wasPartner = self !== witness && (records?.pair.includes(node) ?? true)
  return wasPartner ? nodes.find(one => one !== self && one !== witness)! : node // rule: counters-outlive-new-names
}

const countIn = (list: readonly Counter[] | undefined, node: NodeId): number | undefined =>
  list?.find(one => one.node === node)?.count

export const countWith = ({ counters }: Cluster, node: NodeId): number | undefined => countIn(counters?.list, node)

const toldCount = ({ config }: Cluster, { report }: Peer): number | undefined => countIn(report?.counters, config.self)

const isTwoAhead = (one: number | undefined, other: number | undefined): boolean =>
  one !== undefined && other !== undefined && one >= other + 2 // rule: gap-of-two

/** Does that peer know that this host has gone back? */
export const knowsBetter = (c: Cluster, peer: Peer): boolean =>
  isTwoAhead(toldCount(c, peer), countWith(c, peer.node)) && isPlausible(0, toldCount(c, peer)!)

/** Has that peer gone back, and not yet saved that it knows it? */
export const lagsBehind = (c: Cluster, peer: Peer): boolean => isTwoAhead(countWith(c, peer.node), toldCount(c, peer))

export const awaitsUntilMs = ({ members }: Cluster): number => members.bornAtMs + members.timing.warntimeMs

function awaitsPartnerAt(c: Cluster, nowMs: number): boolean {
  const { health, isReportOld } = partners(c)[0]!
  if (nowMs >= awaitsUntilMs(c)) return false // rule: partner-is-awaited-for-a-warntime
  return health === 'unseen' || (health === 'up' && isReportOld)
}

function agreesWithPartner(c: Cluster): boolean {
  const partner = partners(c)[0]!
  if (partner.health !== 'up' || partner.isReportOld) return false // rule: witness-counts-after-a-break
  return toldCount(c, partner) !== undefined && !knowsBetter(c, partner) && !lagsBehind(c, partner)
}

/**
 * While the two nodes hear each other without a *break* (`isUnbroken`), the witness cannot know more than they do. A false witness could
 * make up a restore or a record, and so stop the groups. So news that only the witness has waits for a break, as its vote does
 * (test/stories/witness-harm.txt). That is as safe as any delay of a heartbeat.
 */
export function updateUnbroken(c: Cluster, nowMs: number): Cluster {
  const witness = c.config.witness && c.members.peers.get(c.config.witness)
  if (!witness) return c
  const hasAgreed = toldCount(c, witness) !== undefined && !knowsBetter(c, witness) // rule: witness-is-heard-out-once
  const awaitsPartner = c.isUnbroken && awaitsPartnerAt(c, nowMs)
  const isUnbroken = awaitsPartner || ((c.isUnbroken || hasAgreed) && agreesWithPartner(c))
  return isUnbroken === c.isUnbroken && awaitsPartner === c.awaitsPartner ? c : { ...c, isUnbroken, awaitsPartner }
}

/**
 * A reload with the same hosts is no break, or each `tandem push` would let a false witness in. A restart is a break: two nodes that were
 * rolled back together with their memory agree with each other, and only the witness can tell them of the restore.
 */
export const staysUnbroken = (c: Cluster, { nodes, witness }: Pick<ClusterConfig, 'nodes' | 'witness'>): boolean =>
  c.isUnbroken && witness === c.config.witness && String(nodes.toSorted()) === String(c.config.nodes.toSorted())

/** @param count undefined: the next number of that peer is taken as it is. */
export function withCount(c: Cluster, node: NodeId, count: number | undefined): Cluster {
  if (countWith(c, node) === count) return c
  const others = c.counters!.list.filter(one => one.node !== node)
  return { ...c, counters: { ...c.counters!, list: count === undefined ? others : [...others, { node, count }] } }
}

/** Counts one beyond the number of the peer. After a restore, the peer may still answer a number that this host sent before it. */
export const caughtUp = (c: Cluster, peer: Peer): Cluster => withCount(c, peer.node, (toldCount(c, peer) ?? -1) + 1) // rule: catch-up-counts-on

/** One host begins each round, and the other answers at once. */
const leads = ({ config: { self, witness } }: Cluster, node: NodeId): boolean =>
  node === witness || (self !== witness && self < node)

function isTurnHere(c: Cluster, peer: Peer): boolean {
  const [own, told] = [countWith(c, peer.node), toldCount(c, peer)]
  if (own === undefined || told === undefined || isTwoAhead(told, own)) return false
  if (!leads(c, peer.node)) return told > own
  const hasCopies = c.config.groups.some(group => copiedResources(group).length > 0) // rule: no-count-without-copies
  return hasCopies && told >= own // rule: count-needs-answer
}

/** Count at once if the peer has fallen silent: it may be restored before the next round is due. */
const turnAtMs = (c: Cluster, { node, health }: Peer): number =>
  leads(c, node) && health === 'up' ? c.roundAtMs + countEveryMs : Number.NEGATIVE_INFINITY

export function countOn(c: Cluster, nowMs: number): Cluster {
  let next = c
  for (const peer of c.counters === undefined ? [] : c.members.peers.values()) {
    if (peer.report?.counters !== undefined && countWith(c, peer.node) === undefined) next = caughtUp(next, peer)
    else if (isTurnHere(c, peer) && nowMs >= turnAtMs(c, peer))
      next = { ...caughtUp(next, peer), ...(leads(c, peer.node) && { roundAtMs: nowMs }) }
  }
  return next
}

export function nextCountMs(c: Cluster): number {
  let atMs = Number.POSITIVE_INFINITY
  if (c.counters === undefined) return atMs
  for (const peer of c.members.peers.values()) if (isTurnHere(c, peer)) atMs = Math.min(atMs, turnAtMs(c, peer))
  return atMs
}

/** Only saved counters are reported. A host without a state reports zeros at once, so that its peers see that it has gone back. */
export function countersToReport({ config, counters, disk: { saved } }: Cluster): Report['counters'] {
  if (counters === undefined) return undefined
  const isOurs = saved.counters?.self === counters.self && saved.epochCeiling > 0
  if (isOurs) return saved.counters!.list // rule: count-is-saved-first
  const hasState = saved.epochCeiling > 0 && !isClone(config, saved) // rule: renamed-host-reports-no-zero
  return hasState ? savedCounters(config, saved) : counters.list.map(({ node }) => ({ node, count: 0 }))
}
