/**
 * Operators can suspend take-overs (`tandem disarm`), or everything that Tandem does to some groups (`tandem maintenance`). Here
 * the nodes agree on such a suspension, and each node finds out how long it may rely on it.
 *
 * Each node saves the suspension, and then reports it in its heartbeats. If nodes report different ones, the one with the highest
 * epoch (the number of the order) counts. Heartbeats contain the remaining time. A heartbeat may be delayed, so the receiver does
 * not count from its arrival, but from when it sent the heartbeat that this one acknowledges. So the suspension never ends later
 * for the receiver than for the sender.
 *
 * Until a suspension ends, no node takes anything from a silent node. If operators end it early, this still holds for silent
 * nodes that have not confirmed the end. So a node without contact may keep its groups until the earliest end that another node
 * has reported, minus the time that it needs to stop them.
 */

import type { Effect, OwnSuspension } from '../events.ts'
import { leaseMarginMs, leaseSeconds } from '../lease.ts'
import type { Heard, Peer } from '../membership/membership.ts'
import type { Note } from '../note.ts'
import { compareEpochs, isPlausible, sameEpoch } from '../resources/epoch.ts'
import type { GroupName, NodeId, Suspension, Timing } from '../types.ts'
import { type Cluster, noEffects } from './state.ts'
import { knowsWeStart } from './votes.ts'

/** Until when other nodes may rely on the suspensions so far. A new order does not shorten that time. */
export const boundEndAfter = (was: OwnSuspension | undefined): number =>
  was === undefined ? 0 : Math.max(was.disarmedEndMs, was.maintainedEndMs, was.boundEndMs)

/** The suspension that a peer reports, with end times by the clock of this node; the same object as before if nothing changed. */
export function heardSuspension(peer: Peer | undefined, heard: Heard): Suspension | undefined {
  const reported = heard.report.suspension
  const { echoedSentAtMs: sentMs, atMs } = heard
  if (reported === undefined || sentMs === undefined) return undefined // its age is unknown
  const before = peer?.boot === heard.boot ? peer.report?.suspension : undefined
  if (before === undefined || !sameEpoch(before.epoch, reported.epoch)) return from(reported, sentMs)
  return shortened(before, reported, atMs)
}

/**
 * Adopts the suspension that a peer reports, if its epoch is newer. It is ignored if the peer had not received a heartbeat of
 * this manager yet, because the report may be old. Later reports do not change the end time of an adopted suspension, because
 * other nodes may rely on the time that this node has reported.
 */
export function learnSuspension(c: Cluster, { report, echoedSentAtMs: sentMs }: Heard): Cluster {
  const reported = report.suspension
  const own = c.suspension
  if (reported === undefined) return c
  if (own !== undefined && compareEpochs(reported.epoch, own.epoch) <= 0) return c
  if (!isPlausible(own?.epoch.counter ?? 0, reported.epoch.counter)) return c
  if (sentMs === undefined || sentMs < c.members.bornAtMs) return c // rule: suspension-needs-recent-report
  const promises = own?.promises ?? []
  return { ...c, suspension: { ...from(reported, sentMs), boundEndMs: boundEndAfter(own), promises } } // rule: learned-end-keeps-earlier-promise
}

const endFrom = (sinceMs: number, leftMs: number): number => (leftMs === 0 ? 0 : sinceMs + leftMs)

const from = ({ epoch, disarmedEndMs, maintainedEndMs, groups }: Suspension, sinceMs: number): Suspension => ({
  epoch,
  disarmedEndMs: endFrom(sinceMs, disarmedEndMs),
  maintainedEndMs: endFrom(sinceMs, maintainedEndMs),
  groups,
})

function shortened(ours: Suspension, reported: Suspension, atMs: number): Suspension {
  const disarmedEndMs = Math.min(ours.disarmedEndMs, atMs + reported.disarmedEndMs) // rule: suspension-only-shortens
  const maintainedEndMs = Math.min(ours.maintainedEndMs, atMs + reported.maintainedEndMs)
  const same = disarmedEndMs === ours.disarmedEndMs && maintainedEndMs === ours.maintainedEndMs
  return same ? ours : { ...ours, disarmedEndMs, maintainedEndMs }
}

/**
 * Is fail-over disarmed? Judged for the time at which the heartbeat process last read its sockets, like everything that permits a
 * take-over.
 */
export const isDisarmed = ({ suspension, members }: Cluster): boolean =>
  (suspension?.disarmedEndMs ?? 0) > members.turnAtMs

export function maintainedNow({ suspension, members }: Cluster): readonly GroupName[] {
  return suspension !== undefined && suspension.maintainedEndMs > members.turnAtMs ? suspension.groups : []
}

/**
 * Is it forbidden to take anything from this silent peer, because it may rely on a suspension? It may not know that the
 * suspension has ended.
 */
export function isProtected(c: Cluster, peer: Peer): boolean {
  if (isDisarmed(c)) return true // rule: no-takeover-while-disarmed
  return c.suspension !== undefined && c.suspension.boundEndMs > c.members.turnAtMs && !hasConfirmed(c.suspension, peer) // rule: promise-lasts-until-peer-confirms
}

function hasConfirmed(own: OwnSuspension, peer: Peer): boolean {
  const reported = reportedBy(own, peer)
  return reported !== undefined && sameEpoch(reported.epoch, own.epoch)
}

/**
 * The suspension in the last heartbeat of the peer. If no heartbeat has arrived since our restart, the copy on our disk is used.
 */
const reportedBy = (own: OwnSuspension, { node, boot, report }: Peer): Suspension | undefined =>
  boot === '' ? own.promises.find(promise => promise.node === node)?.reported : report?.suspension // rule: promises-survive-restart

/** Stores which suspension each peer has reported, so that this node can still rely on these reports after a restart. */
export function keepPromises(was: Cluster, c: Cluster): Cluster {
  const { suspension, members } = c
  if (suspension === undefined || (was.suspension === suspension && was.members.peers === members.peers)) return c
  const promises = [...members.peers.values()].flatMap(peer => {
    const reported = reportedBy(suspension, peer)
    return reported === undefined ? [] : [{ node: peer.node, reported }]
  })
  const same = promises.every(({ node, reported }, at) => {
    const before = suspension.promises[at]
    return before?.node === node && before.reported === reported
  })
  return same && promises.length === suspension.promises.length ? c : { ...c, suspension: { ...suspension, promises } }
}

/** Nodes that have not confirmed the newest suspension, this one included. */
export function unconfirmed({ suspension, disk, members, config }: Cluster): readonly NodeId[] {
  if (suspension === undefined) return []
  const { suspension: kept } = disk.saved
  const here = kept !== undefined && sameEpoch(kept.epoch, suspension.epoch)
  const others = [...members.peers.values()].filter(peer => !hasConfirmed(suspension, peer))
  return [...(here ? [] : [config.self]), ...others.map(({ node }) => node)]
}

/** Until when this node may keep all its groups although it hears no other node. */
export const mayHoldOnUntilMs = (c: Cluster): number => promisedUntilMs(c, suspension => suspension.disarmedEndMs)

/** Until when this node may keep a group in maintenance although it hears no other node. */
export const mayKeepUntilMs = (c: Cluster, group: GroupName): number =>
  promisedUntilMs(c, suspension => (suspension.groups.includes(group) ? suspension.maintainedEndMs : 0))

/**
 * The earliest end of the suspension that this node or a peer has reported, minus the time that this node needs to release
 * everything.
 */
function promisedUntilMs(c: Cluster, endOf: (suspension: Suspension) => number): number {
  const { suspension, members, config } = c
  if (suspension === undefined) return Number.NEGATIVE_INFINITY
  let untilMs = endOf(suspension) // rule: own-end-limits-suspension
  for (const peer of members.peers.values()) untilMs = Math.min(untilMs, promiseOf(peer, suspension, endOf))
  return untilMs - releaseMs(config.timing) // rule: release-before-suspension-ends
}

/**
 * Until when that peer will take over no groups, according to the suspension that it has confirmed. If it knows a newer order than
 * we do, that order may have ended the suspension, so nothing is promised. Peers that were shut down are no exception, because they
 * may start again unnoticed.
 */
function promiseOf(peer: Peer, own: OwnSuspension, endOf: (suspension: Suspension) => number): number {
  const reported = reportedBy(own, peer)
  const counts = reported !== undefined && compareEpochs(reported.epoch, own.epoch) <= 0
  return counts ? endOf(reported) : Number.NEGATIVE_INFINITY // rule: rely-only-on-confirmed-suspension
}

/** Has that silent peer promised to take over no groups, and is it still bound by that? */
const takesNothing = ({ suspension, members }: Cluster, peer: Peer): boolean =>
  suspension !== undefined && promiseOf(peer, suspension, reported => reported.disarmedEndMs) > members.turnAtMs

/** The time to stop all resources, and for the kernel to remove addresses. */
export const releaseMs = (timing: Timing): number => timing.deadtimeMs + leaseMarginMs(leaseSeconds(timing))

/**
 * Is the group in maintenance, so that Tandem must not start, stop or move it? Maintenance has no effect if this node is
 * isolated, unless all other nodes have confirmed the maintenance. It also has no effect if two nodes run the group: then one of
 * them must stop it.
 */
export function isInMaintenance(c: Cluster, group: GroupName): boolean {
  const { standing, members, runningTwice } = c
  if (!standing.maintained.has(group)) return false
  if (standing.isolated && members.turnAtMs >= mayKeepUntilMs(c, group)) return false // rule: isolation-ends-maintenance
  const isHolder = ({ node, health }: Peer): boolean => health !== 'dead' && runningTwice.has(`${group}/${node}`)
  return ![...members.peers.values()].some(isHolder) // rule: second-holder-ends-maintenance
}

const keyOf = (group: GroupName, { node }: Peer): string => `${group}/${node}`

/** May that silent peer run the group? Only a peer that has confirmed `tandem disarm` is known to take nothing new. */
export function mayRun(c: Cluster, group: GroupName, peer: Peer): boolean {
  if (!takesNothing(c, peer) || isOwnedBy(c, group, peer) || !saysStopped(group, peer)) return true
  if (!knowsWeStart(c, peer)) return true // rule: released-group-may-run-on-silent-peer
  return c.silentHolders.has(keyOf(group, peer)) // rule: silent-peer-keeps-earlier-groups
}

const isOwnedBy = (c: Cluster, group: GroupName, { node }: Peer): boolean =>
  c.groups.get(group)!.assignment.owner === node

const saysStopped = (group: GroupName, { report }: Peer): boolean => report?.claims.get(group)?.state === 'stopped'

/**
 * Updates `silentHolders`: which groups a peer may still run if it becomes silent. Called at the end of a step, before anything
 * is reported.
 */
export function updateSilentHolders(was: Cluster, c: Cluster): Cluster {
  if (c.suspension === undefined || (was.suspension !== undefined && unmoved(was, c))) return c
  const silentHolders = new Set(c.silentHolders)
  for (const peer of c.members.peers.values()) {
    const news = was.members.peers.get(peer.node)?.report !== peer.report && !peer.doubtful
    for (const { name } of c.config.groups) {
      if (isOwnedBy(c, name, peer) || (was.suspension === undefined && peer.health !== 'dead'))
        silentHolders.add(keyOf(name, peer))
      else if (news && saysStopped(name, peer)) silentHolders.delete(keyOf(name, peer))
    }
  }
  return silentHolders.size === c.silentHolders.size && [...silentHolders].every(key => c.silentHolders.has(key))
    ? c
    : { ...c, silentHolders }
}

const unmoved = (a: Cluster, b: Cluster): boolean => a.groups === b.groups && a.members.peers === b.members.peers

/** A new manager does not know which groups each peer had before, so every silent peer may run every group. */
export const silentHoldersAtStart = ({ config, members, suspension }: Cluster): ReadonlySet<string> =>
  suspension === undefined
    ? new Set()
    : new Set(config.groups.flatMap(({ name }) => [...members.peers.values()].map(peer => keyOf(name, peer))))

/** Messages about suspensions that have begun, changed or ended. @param c the state after `standing` was judged again. */
export function suspensionNotes(was: Cluster, c: Cluster): readonly Effect[] {
  const { suspension } = c
  if (suspension === undefined) return noEffects
  const ordered = was.suspension === undefined || !sameEpoch(was.suspension.epoch, suspension.epoch)
  const notes = [...disarmNotes(was, c, ordered), ...maintenanceNotes(was, c, ordered)]
  const suspended = c.standing.disarmed || c.standing.maintained.size > 0
  if (suspended && unconfirmed(c).length === 0 && (ordered || unconfirmed(was).length > 0))
    notes.push({ code: 'suspension-confirmed' })
  return notes.length === 0 ? noEffects : notes.map(note => ({ type: 'note', note }))
}

function disarmNotes(was: Cluster, c: Cluster, ordered: boolean): Note[] {
  const { epoch, disarmedEndMs, disarmedWhy: reason } = c.suspension!
  if (!c.standing.disarmed)
    return was.standing.disarmed ? [{ code: 'armed', ...(ordered ? { by: epoch.minter } : {}) }] : []
  if (was.standing.disarmed && !(ordered && isOther(c, was.suspension?.disarmedEndMs, disarmedEndMs))) return []
  const forMs = disarmedEndMs - c.members.turnAtMs
  return [{ code: 'disarmed', by: epoch.minter, forMs, ...(reason === undefined ? {} : { reason }) }]
}

function maintenanceNotes(was: Cluster, c: Cluster, ordered: boolean): Note[] {
  const { epoch, maintainedEndMs, maintainedWhy: reason } = c.suspension!
  const [before, now] = [was.standing.maintained, c.standing.maintained]
  const notes: Note[] = []
  const over = [...before].filter(group => !now.has(group))
  if (over.length > 0) notes.push({ code: 'maintenance-over', groups: over, ...(ordered ? { by: epoch.minter } : {}) })
  const another = ordered && isOther(c, was.suspension?.maintainedEndMs, maintainedEndMs)
  if (now.size > 0 && (another || [...now].some(group => !before.has(group)))) {
    const forMs = maintainedEndMs - c.members.turnAtMs
    const why = reason === undefined ? {} : { reason }
    notes.push({ code: 'maintenance', by: epoch.minter, groups: [...now], forMs, ...why })
  }
  return notes
}

/**
 * Has an end time really changed? Each heartbeat gives a slightly different time for the same end, so a small difference does not
 * count.
 */
const isOther = ({ config }: Cluster, wasMs = 0, nowMs: number): boolean =>
  Math.abs(wasMs - nowMs) > config.timing.deadtimeMs
