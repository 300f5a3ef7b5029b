/**
 * The service addresses of this node: until when it may hold them, and what it does if another machine holds one of them too.
 *
 * When the lease of an address is over, the kernel removes it. Even so, two nodes that do not hear each other may both hold an
 * address. So with `split_policy ask`, a node whose peer is dead keeps checking whether another machine answers for its addresses.
 * If one does, the node that is not the home of the group stops the group, and the home announces the addresses again.
 */

import {
  type Contact,
  holdUntil,
  holdWhileAwake,
  holdWhileSupported,
  lateEndMs,
  leaseSeconds,
  renewEveryMs,
} from '../common/lease.ts'
import {
  type Group,
  type GroupName,
  isService,
  type Next,
  type NodeId,
  type Report,
  type Timing,
} from '../common/types.ts'
import type { LeaseTerms } from '../membership/beatState.ts'
import type { Peer } from '../membership/membership.ts'
import { safetyClass } from '../resources/safetyClass.ts'
import { holdingTimes, obeysPings } from './changedFiles.ts'
import type { Effect, Event } from './events.ts'
import { lostVoters } from './lostNodes.ts'
import { acceptanceOf, type Cluster, groupState, groupsWith, note, withGroup } from './state.ts'
import { isInMaintenance, mayHoldOnUntilMs, mayKeepUntilMs, releaseMs } from './suspension.ts'
import { byQuorum, pingedAtMs, safeUntilMs, supportedAtMs } from './votes.ts'

/**
 * Until when this node may keep its addresses. That is always less than a deadtime from now, even while `tandem disarm` forbids
 * take-overs, because an operator may allow them again at any time.
 */
export function heldUntilMs(c: Cluster): number {
  const awakeMs = holdWhileAwake(c.config.timing, c.members.beatAtMs)
  return Math.max(byContact(c), Math.min(mayHoldOnUntilMs(c), awakeMs)) // rule: lease-lasts-while-disarmed
}

/**
 * The time from which another node may start the groups that still run here, so their stop must be done by then. Undefined (no
 * deadline) if this node is not cut off. Also undefined if all other nodes are dead, because they have taken no group so far.
 */
export function takenAtMs(c: Cluster): number | undefined {
  const isAlone = [...c.members.peers.values()].every(({ health }) => health === 'dead')
  if (c.standing.isolated === false || isAlone) return undefined
  const { timing } = c.config
  const atMs = Math.max(
    heldUntilMs(c) + lateEndMs(timing),
    mayHoldOnUntilMs(c) + releaseMs(timing),
    ...(byQuorum(c) ? [] : [...c.members.peers.values()].map(peer => safeUntilMs(c, peer))),
  )
  return Number.isFinite(atMs) ? atMs : undefined
}

/** The terms on which the heartbeat process may renew the lease by itself; undefined: it may not. See membership/renewal.ts. */
export function leaseTerms(c: Cluster): LeaseTerms | undefined {
  const hasDuplicate = groupsWith(c, 'hasDuplicate').length > 0
  if (leaseSeconds(c.config.timing) === 0 || c.standing.isolated || hasDuplicate) return undefined // rule: isolation-ends-the-terms
  const { keepaliveMs, warntimeMs, deadtimeMs } = holdingTimes(c)
  const voters = [...lostVoters(c), ...(c.pledgedBy ?? [])]
  const lost = voters.length > 0 && { lost: voters }
  const away = [...c.members.peers.values()].flatMap(({ node, health, boot }) =>
    health === 'dead' || boot === '' ? node : [],
  )
  return {
    keepaliveMs,
    warntimeMs,
    deadtimeMs,
    needsPing: obeysPings(c),
    hasWitness: c.config.witness !== undefined,
    hasServices: c.config.groups.some(({ resources }) => resources.some(isService)),
    ...(away.length > 0 && { away }),
    ...lost,
  }
}

/** The groups in maintenance, and until when this node may keep their addresses. Undefined if no longer than other addresses. */
export function heldLonger(c: Cluster): { untilMs: number; groups: readonly GroupName[] } | undefined {
  const all = [...c.standing.maintained].filter(group => c.groups.has(group) && isInMaintenance(c, group))
  if (all.length === 0) return undefined
  const awakeMs = holdWhileAwake(c.config.timing, c.members.beatAtMs)
  const endsMs = all.map(group => Math.min(awakeMs, mayKeepUntilMs(c, group)))
  // These addresses share one lease. A group whose maintenance ends first, or is not confirmed, gets the usual one.
  const untilMs = Math.max(...endsMs)
  const groups = all.filter((_, at) => endsMs[at] === untilMs) // rule: long-lease-only-for-lasting-maintenance
  return untilMs <= heldUntilMs(c) ? undefined : { untilMs, groups }
}

/** Until when this node may hold its addresses, judged only by its contact with the other nodes. */
function byContact(c: Cluster): number {
  const timing = holdingTimes(c)
  const { beatAtMs } = c.members
  if (byQuorum(c)) return holdWhileSupported(supportedAtMs(c), timing, beatAtMs) // rule: lease-needs-quorum
  const contacts: Contact[] = []
  for (const peer of c.members.peers.values()) {
    const { heartbeatAtMs } = c.members.traces.get(peer.node)!
    const away = peer.boot === '' || (peer.left && !peer.isReportOld) // never heard, or shut down: it takes nothing
    const heardAtMs = away ? Number.NEGATIVE_INFINITY : heartbeatAtMs // rule: lease-without-peer-needs-ping-node
    contacts.push({ heardAtMs, safeUntilMs: safeUntilMs(c, peer) })
  }
  return holdUntil(contacts, timing, beatAtMs, obeysPings(c) ? pingedAtMs(c) : undefined)
}

export const holdsAddress = (c: Cluster): boolean => c.config.groups.some(group => holdsAddressOf(c, group))

/** A slow script delays the first look at its group. Without a peer, nothing else renews the addresses of the group meanwhile. */
const mayHoldAddress = ({ config, members, groups }: Cluster): boolean =>
  members.beatAtMs - members.bornAtMs >= config.timing.warntimeMs &&
  config.groups.some(({ name, resources }) => !groups.get(name)!.run.known && resources.some(({ address }) => address))

function holdsAddressOf(c: Cluster, { name, resources }: Group): boolean {
  const { live } = c.groups.get(name)!.run
  for (let i = 0; i < live; i++) if (resources[i]!.address) return true
  return false
}

/** Whether a lease within that time would not outlast a missed renewal. A lifetime has only whole seconds. */
export const isShortLease = ({ config: { timing } }: Cluster, allowedMs: number): boolean =>
  (timing.exactLease ? allowedMs : Math.floor(allowedMs / 1_000) * 1_000) < 2 * renewEveryMs(timing)

/** After a short lease, the next heartbeat or answer to a ping may allow a whole one, and must be used before the short one ends. */
const renewSoonMs = (timing: Timing): number =>
  Math.min(renewEveryMs(timing), Math.max(timing.exactLease ? 50 : 100, timing.keepaliveMs / 2))

/** An exact lease waits this long for a read mark. */
const readMarkWaitMs = 25

/** When a renewal needs a step of its own. Infinity if this node has no leases, or the heartbeat process has not reported yet. */
export function nextHoldTickMs(c: Cluster): number {
  const { timing } = c.config
  if (leaseSeconds(timing) === 0 || !(holdsAddress(c) || mayHoldAddress(c)) || !Number.isFinite(c.members.beatAtMs))
    return Number.POSITIVE_INFINITY
  return (
    c.heldAtMs +
    (c.isLeaseShort ? renewSoonMs(timing) : renewEveryMs(timing) + (timing.exactLease ? readMarkWaitMs : 0))
  )
}

/** An exact lease is renewed at the last read mark before that step: the manager is awake then, and knows of all heartbeats. */
export const renewingReadMarkFromMs = (c: Cluster): number => nextHoldTickMs(c) - c.config.timing.keepaliveMs

/** When to renew the address leases next. */
export function nextHoldAtMs(c: Cluster): number {
  const { readMarkAtMs } = c.members
  const isAtReadMark =
    c.config.timing.exactLease && readMarkAtMs > c.heldAtMs && readMarkAtMs > renewingReadMarkFromMs(c)
  return isAtReadMark && !c.isLeaseShort ? readMarkAtMs : nextHoldTickMs(c)
}

/** How many groups are checked for duplicate addresses at once. The number is small because each check starts a process. */
const mostAtOnce = 4

/** The dead peer that may hold the same addresses as this node. Only a pair with `split_policy ask` and no fencing checks that. */
function silentPeer({ config, members }: Cluster): Peer | undefined {
  if (config.nodes.length !== 2 || config.splitPolicy !== 'ask' || config.fencing) return undefined
  return [...members.peers.values()].find(({ health, left }) => health === 'dead' && !left)
}

const watched = (c: Cluster): readonly GroupName[] =>
  silentPeer(c) === undefined ? [] : c.config.groups.filter(group => holdsAddressOf(c, group)).map(({ name }) => name)

export const nextDuplicateLookMs = (c: Cluster): number =>
  watched(c).length === 0 ? Number.POSITIVE_INFINITY : c.watch.atMs + c.config.timing.deadtimeMs / 4

/** Check the next few groups for duplicate addresses, if it is time for that. */
export function lookForDuplicates(c: Cluster, nowMs: number, effects: Effect[]): Cluster {
  const groups = watched(c)
  const gone = groupsWith(c, 'hasDuplicate').filter(name => !groups.includes(name))
  const next = gone.reduce((one, name) => withGroup(one, name, { hasDuplicate: false }), c)
  if (nowMs < nextDuplicateLookMs(c)) return next
  const from = (c.watch.round * mostAtOnce) % groups.length
  effects.push({ type: 'watch', groups: groups.slice(from, from + mostAtOnce) }) // rule: look-for-duplicates
  return { ...next, watch: { atMs: nowMs, round: from + mostAtOnce < groups.length ? c.watch.round + 1 : 0 } }
}

/** Another machine answers for an address of that group, or no longer does. */
export function learnDuplicate(
  c: Cluster,
  { group, held }: Extract<Event, { type: 'duplicate-address' }>,
): Next<Cluster, Effect> {
  const peer = silentPeer(c)
  if (peer === undefined || !watched(c).includes(group) || held === groupState(c, group).hasDuplicate) return [c, []]
  const { node } = peer
  const effects: Effect[] = [{ type: 'note', note: { code: held ? 'both-hold' : 'both-hold-over', group, node } }]
  if (!held) effects.push({ type: 'announce', group }) // clients may still send to the other machine
  return [withGroup(c, group, { hasDuplicate: held }), effects] // rule: forget-duplicate-that-is-gone
}

/** Returns the silent peer if it is the home of the group and both nodes seem to have its address. The group then goes there. */
export function homeOfDuplicate(c: Cluster, group: Group): NodeId | undefined {
  const peer = silentPeer(c)
  const home = group.homes[0] // rule: home-keeps-duplicate-address
  if (peer === undefined || home !== peer.node || !groupState(c, group.name).hasDuplicate) return undefined
  if (c.groups.get(group.name)!.assignment.owner === home || safetyClass(group) === 'at-most-one') return undefined // rule: duplicate-moves-no-data
  return c.accepted.has(acceptanceOf('two-holders', group.name, peer)) ? undefined : home
}

/**
 * Records and logs when another node begins or ceases to run a group that runs here too. If the group belongs here, this node then
 * announces its addresses again, because clients may have been sending to the other node.
 */
export function updateRunningTwice(
  c: Cluster,
  name: GroupName,
  node: NodeId,
  was: Report | undefined,
  report: Report,
  effects: Effect[],
): Cluster {
  const key = `${name}/${node}`
  const { run } = c.groups.get(name)!
  const theirs = report.claims.get(name)?.state
  const both = run.live > 0 && theirs !== undefined && theirs !== 'stopped' && theirs !== 'unknown'
  if (both === c.runningTwice.has(key)) return c
  const runningTwice = new Set(c.runningTwice)
  if (both) {
    runningTwice.add(key)
    effects.push(note({ code: 'both-hold', group: name, node }))
  } else {
    runningTwice.delete(key)
    effects.push(note({ code: 'both-hold-over', group: name, node }))
  }
  const { assignment } = c.groups.get(name)!
  const keeps = run.live > 0 && assignment.owner === c.config.self // only the node that keeps the group may attract the clients
  if (keeps && was !== undefined) effects.push({ type: 'announce', group: name })
  return { ...c, runningTwice }
}
