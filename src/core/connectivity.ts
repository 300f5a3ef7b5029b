/**
 * Compares the network connections of the nodes: how many ping nodes they reach, and whether their service interfaces have carrier.
 *
 * Two nodes that lose the same router do not notice it at the same instant, and the report of a peer is always a little old. So
 * when a peer seems better connected than this node, this node waits, and acts only if a later report of the peer still shows that.
 */

import { sameEntries } from '../common/collections.ts'
import { never } from '../common/duration.ts'
import { endsWithLease } from '../common/lease.ts'
import { pingEveryMs } from '../common/pingRule.ts'
import type { Epoch, Group, GroupName, NodeId, Report, Timing } from '../common/types.ts'
import { sameEpoch } from '../resources/epoch.ts'
import type { Better, Cluster, Connectivity, Difference } from './state.ts'

const ages: readonly Better['is'][] = ['new', 'sure', 'old']

const noDifference: Difference = { is: 'level', changedAtMs: Number.NEGATIVE_INFINITY, age: 'old' }

export const noConnectivity: Connectivity = {
  pings: 0,
  mostPings: 0,
  noCarrier: new Set(),
  differences: new Map(),
  ordered: new Map(),
}

/**
 * When a ping node fails, a peer may notice that this much later than this node. That is one ping interval because the nodes do not
 * ping at the same moment, one for a lost ping, and one keepalive until the peer looks at the result.
 */
export const pingWaitMs = (timing: Timing): number => 2 * pingEveryMs(timing.keepaliveMs) + timing.keepaliveMs

/** How long this node must lack a carrier that a peer has before a group moves. A port that renegotiates is back sooner. */
export const carrierWaitMs = (timing: Timing): number => Math.max(3_000, pingWaitMs(timing)) // rule: carrier-may-renegotiate

/** To move leased addresses costs clients less than to wait for such a port. They wait only until the peer would have told of the same fault. */
export const carrierWaitOf = (group: Group | undefined, timing: Timing): number =>
  group && endsWithLease(group, timing) ? pingWaitMs(timing) : carrierWaitMs(timing) // rule: leased-addresses-wait-for-no-port

/**
 * How long a difference in connectivity between this node and a peer must last to count as `old`. That is at least a deadtime, and
 * long enough to get a report from every living peer, even if one or two reports are lost.
 */
const oldAfterMs = (waitMs: number, { keepaliveMs, deadtimeMs }: Timing): number =>
  Math.max(deadtimeMs, waitMs + 4 * keepaliveMs) // rule: second-best-waits-for-best

/** Compares the ping nodes and carriers of this node with those of its peers. Returns `c` itself if the result is the same. */
export function updateConnectivity(c: Cluster, before: Cluster, nowMs: number): Cluster {
  if (c.members === before.members && c.outside === before.outside && c.groups === before.groups) return c
  const connectivity = connectivityOf(c, before, nowMs)
  return connectivity === c.connectivity ? c : { ...c, connectivity }
}

function connectivityOf(c: Cluster, before: Cluster, nowMs: number): Connectivity {
  const { connectivity } = c
  const counted = count(c)
  const noCarrier =
    c.outside.noCarrier === before.outside.noCarrier
      ? connectivity.noCarrier
      : new Set([...c.outside.noCarrier.values()].flat())
  const ordered = c.groups === before.groups ? connectivity.ordered : orderedTo(c, nowMs)
  const same =
    counted.pings === connectivity.pings &&
    counted.mostPings === connectivity.mostPings &&
    noCarrier === connectivity.noCarrier
  const idle = same && connectivity.differences.size === 0 && sameViews(before, c)
  const differences = idle ? connectivity.differences : differencesOf(c, counted, noCarrier, nowMs)
  if (same && differences === connectivity.differences && ordered === connectivity.ordered) return connectivity
  return { ...counted, noCarrier, differences, ordered }
}

/** Do all peers still have the same health, settings, carriers and number of ping nodes in reach? */
function sameViews({ members: was }: Cluster, { members: now }: Cluster): boolean {
  if (was.peers === now.peers) return true
  return [...now.peers.values()].every(({ node, health, report }) => {
    const before = was.peers.get(node)!
    if (before.report === report || before.report === undefined || report === undefined)
      return before.report === report && before.health === health
    const { claims, pings, configDigest } = before.report
    const sameReport = pings === report.pings && configDigest === report.configDigest
    return sameReport && before.health === health && sameCarrier(claims, report.claims)
  })
}

function sameCarrier(was: Report['claims'], now: Report['claims']): boolean {
  if (was === now) return true
  for (const group of now.keys()) if (was.get(group)?.noCarrier !== now.get(group)!.noCarrier) return false
  return true
}

/**
 * Counts the ping nodes that answer, as of the time when the heartbeat process last read its sockets. If this manager has fallen
 * behind, answers may still be unread, so it keeps the previous counts.
 */
function count(c: Cluster): Pick<Connectivity, 'pings' | 'mostPings'> {
  const { pings, deadpingMs } = c.config
  const { readMarkAtMs, bornAtMs, wokeAtMs } = c.members
  if (c.readMarkWasLate) return { pings: c.connectivity.pings, mostPings: c.connectivity.mostPings }
  const answering = pings.filter(
    name => readMarkAtMs - (c.outside.pings.get(name) ?? Number.NEGATIVE_INFINITY) < deadpingMs,
  )
  const listening = readMarkAtMs - Math.max(bornAtMs, wokeAtMs) >= deadpingMs
  return { pings: answering.length, mostPings: listening ? answering.length : pings.length } // rule: new-manager-waits-for-ping-answers
}

function orderedTo(c: Cluster, nowMs: number): Connectivity['ordered'] {
  const before = c.connectivity.ordered
  const ordered = new Map<GroupName, { readonly epoch: Epoch; readonly hereSinceMs: number }>()
  for (const name of c.groups.keys()) {
    const { by, owner, epoch } = c.groups.get(name)!.assignment
    if (by !== 'operator' || owner !== c.config.self) continue
    const known = before.get(name)
    ordered.set(name, known !== undefined && sameEpoch(known.epoch, epoch) ? known : { epoch, hereSinceMs: nowMs })
  }
  return sameEntries(ordered, before) ? before : ordered
}

function differencesOf(
  c: Cluster,
  mine: Pick<Connectivity, 'pings' | 'mostPings'>,
  noCarrier: Connectivity['noCarrier'],
  nowMs: number,
): Connectivity['differences'] {
  const before = c.connectivity.differences
  const found = new Map<string, Difference>()
  const { timing } = c.config
  for (const peer of c.members.peers.values()) {
    const { node, report, health } = peer
    if (report === undefined || node === c.config.witness || (health !== 'up' && health !== 'late')) continue
    const { saidAtMs } = c.members.traces.get(node)! // rule: comparison-needs-recent-report
    const put = (key: string, is: Difference['is'], waitMs: number): void => {
      const contrast = aged(before.get(key), is, saidAtMs, waitMs, oldAfterMs(waitMs, timing), nowMs)
      if (contrast !== noDifference) found.set(key, contrast)
    }
    const comparable = report.configDigest === c.config.configDigest // rule: compare-only-equal-ping-nodes
    // A ping node that answers seldom seems dead now and then, to one node and not to the other.
    const isSteady = !c.flags.has('poorPings') && !report.poorPings
    put(node, comparable && isSteady ? compare(report.pings, mine) : 'level', pingWaitMs(timing))
    if (before.size + noCarrier.size === 0 && ![...report.claims.values()].some(claim => claim.noCarrier)) continue
    for (const [name, claim] of report.claims) {
      const here = noCarrier.has(name)
      const is = here === claim.noCarrier ? 'level' : here ? 'better' : 'worse' // rule: hand-over-only-to-node-with-carrier
      if (is === 'level' && !before.has(keyFor(name, node))) continue
      const group = c.config.groups.find(one => one.name === name)
      put(keyFor(name, node), is, carrierWaitOf(group, timing))
    }
  }
  return sameEntries(before, found) ? before : found
}

const keyFor = (group: GroupName, node: NodeId): string => `${group}/${node}`

const compare = (theirs: number, { pings, mostPings }: Pick<Connectivity, 'pings' | 'mostPings'>): Difference['is'] =>
  theirs > mostPings ? 'better' : theirs < pings ? 'worse' : 'level' // rule: hand-over-only-to-more-ping-nodes

/**
 * Updates how long a peer has been better or worse connected than this node. Returns `noDifference` once both have been equally
 * well connected for `oldMs`.
 */
function aged(
  before: Difference = noDifference,
  is: Difference['is'],
  saidAtMs: number,
  waitMs: number,
  oldMs: number,
  nowMs: number,
): Difference {
  if (before.is !== is) return { is, changedAtMs: nowMs, age: 'new' }
  if (before.age === 'old') return is === 'level' ? noDifference : before
  const saidMs = saidAtMs - before.changedAtMs
  const age = saidMs >= oldMs ? 'old' : saidMs >= waitMs ? 'sure' : before.age
  return age === 'old' && is === 'level' ? noDifference : age === before.age ? before : { ...before, age }
}

/**
 * How well that node can serve the group, compared with this one. Carrier counts first: without it no client reaches the node,
 * even if the node reaches all ping nodes.
 */
function differenceTo(
  { connectivity }: Cluster,
  group: Group,
  node: NodeId,
): Difference & { readonly because: Better['because'] } {
  const carrier = connectivity.differences.get(keyFor(group.name, node)) ?? noDifference
  if (carrier.is !== 'level') return { ...carrier, because: 'carrier-lost' }
  const pings = connectivity.differences.get(node) ?? noDifference
  const younger = ages.indexOf(carrier.age) < ages.indexOf(pings.age) ? carrier : pings
  return { is: pings.is, age: younger.age, changedAtMs: younger.changedAtMs, because: 'ping-lost' }
}

/**
 * Why this node should give a group to that one, which can serve it better; undefined: it should not.
 *
 * If the group came here because this node was better connected, the other node must be better for a deadtime, so that an unstable
 * router does not move the group back and forth. If an operator moved the group here, only differences that arose after that move
 * count. While fail-over is disarmed, no group is given away.
 */
export function betterThere(c: Cluster, group: Group, node: NodeId): Better | undefined {
  const peer = c.members.peers.get(node)
  const { assignment, run } = c.groups.get(group.name)!
  if (peer?.health !== 'up' || run.blocked !== undefined || c.standing.disarmed) return undefined // rule: no-hand-over-while-disarmed
  const { is, age, changedAtMs, because } = differenceTo(c, group, node)
  if (is !== 'better' || (because === 'ping-lost' && !c.config.ipfail)) return undefined // rule: ping-nodes-move-only-with-ipfail
  const orderedSinceMs = c.connectivity.ordered.get(group.name)?.hereSinceMs ?? never
  if (assignment.by === 'operator' && changedAtMs <= orderedSinceMs) return undefined // rule: order-outlives-older-differences
  // Without carrier, leased addresses serve nobody here, so one more move costs nothing.
  const isCheap = because === 'carrier-lost' && endsWithLease(group, c.config.timing) // rule: leased-addresses-leave-again
  const again = assignment.because === because && !isCheap
  return { because, is: age === 'old' ? 'old' : age === 'sure' && !again ? 'sure' : 'new' } // rule: hand-over-only-when-certain
}

/** Has that node been able to serve the group at least as well as this one for a deadtime? */
export function isAsGood(c: Cluster, group: Group, node: NodeId): boolean {
  const { is, age } = differenceTo(c, group, node)
  return is !== 'worse' && age === 'old' // rule: failback-needs-lasting-connectivity
}

export const isWorse = (c: Cluster, group: Group, node: NodeId): boolean => differenceTo(c, group, node).is === 'worse'

export const lacksCarrier = (c: Cluster, group: Group, node: NodeId): boolean =>
  node === c.config.self
    ? c.connectivity.noCarrier.has(group.name)
    : c.members.peers.get(node)?.report?.claims.get(group.name)?.noCarrier === true

export const pingsReachedBy = (c: Cluster, node: NodeId): number =>
  node === c.config.self ? c.connectivity.pings : (c.members.peers.get(node)?.report?.pings ?? 0)

/** That node reaches no ping node, and `other` does. So its port probably forwards nothing, although it has carrier. */
export function isCutOffUnlike(c: Cluster, node: NodeId, other: NodeId): boolean {
  const isComparable = (one: NodeId): boolean => {
    const report = c.members.peers.get(one)?.report
    return report ? report.configDigest === c.config.configDigest && !report.poorPings : !c.flags.has('poorPings')
  }
  return pingsReachedBy(c, node) === 0 && pingsReachedBy(c, other) > 0 && [node, other].every(isComparable)
}
