/**
 * Operators can suspend take-overs (`tandem disarm`), or everything that Tandem does to some groups (`tandem maintenance`). Here
 * the nodes agree on such a suspension, and each node finds out how long it may rely on it.
 *
 * Each node saves the suspension, and then reports it in its heartbeats. If nodes report different ones, the one with the highest
 * epoch (the number of the order) counts. A heartbeat contains the remaining time, but may arrive late. So the receiver counts that
 * time from an earlier moment: when it sent its own heartbeat that the sender acknowledges. That way the suspension never ends
 * later for the receiver than for the sender.
 *
 * Until a suspension ends, no node takes groups from a silent node. If operators end it early, a silent node that has not confirmed
 * the early end is still protected until the planned end. So a node that is cut off may keep its groups until the earliest end that
 * another node has reported, minus the time that it needs to stop them.
 */
import { stopMarginMs } from '../common/lease.ts'
import type { GroupName, NodeId, Suspension, Timing } from '../common/types.ts'
import type { Heard, Peer } from '../membership/membership.ts'
import { compareEpochs, isPlausible, sameEpoch } from '../resources/epoch.ts'
import type { Effect, OwnSuspension } from './events.ts'
import type { Note } from './note.ts'
import { type Cluster, noEffects } from './state.ts'
import { knowsWeStart } from './votes.ts'

/** The latest planned end of all `disarm` and `maintenance` orders so far. An unreachable node may rely on them until then. */
export const boundEndAfter = (was: OwnSuspension | undefined): number =>
  was === undefined ? 0 : Math.max(was.disarmedEndMs, was.maintainedEndMs, was.boundEndMs)

/** The suspension that a peer reports, with end times by the clock of this node; the same object as before if nothing changed. */
export function heardSuspension(peer: Peer | undefined, heard: Heard): Suspension | undefined {
  const reported = heard.report.suspension
  const { echoedSentAtMs: sentMs, atMs } = heard
  if (reported === undefined || sentMs === undefined) return undefined // no way to tell how old the reported remaining time is
  const before = peer?.boot === heard.boot ? peer.report?.suspension : undefined
  if (before === undefined || !sameEpoch(before.epoch, reported.epoch)) return from(reported, sentMs)
  return shortened(before, reported, atMs)
}

/**
 * Adopts the `disarm` or `maintenance` order that a peer reports, if it is newer than ours. The report is ignored until the peer
 * acknowledges a heartbeat of this manager, because it may be old. Later reports of the same order do not change its end time here,
 * because other nodes may rely on the end time that this node has reported.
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
 * Does `tandem disarm` forbid take-overs? Like the silence of peers, this is judged for the time at which the heartbeat process
 * last read its sockets.
 */
export const isDisarmed = ({ suspension, members }: Cluster): boolean =>
  (suspension?.disarmedEndMs ?? 0) > members.readMarkAtMs

export function maintainedNow({ suspension, members }: Cluster): readonly GroupName[] {
  return suspension !== undefined && suspension.maintainedEndMs > members.readMarkAtMs ? suspension.groups : []
}

/**
 * True if no group may be taken from this silent peer because of `tandem disarm` or `tandem maintenance`. That also holds after an
 * operator has ended the order early, if the peer may not know that and may still be running its groups.
 */
export function isProtected(c: Cluster, peer: Peer): boolean {
  if (isDisarmed(c)) return true // rule: no-takeover-while-disarmed
  return (
    c.suspension !== undefined && c.suspension.boundEndMs > c.members.readMarkAtMs && !hasConfirmed(c.suspension, peer)
  ) // rule: promise-lasts-until-peer-confirms
}

function hasConfirmed(own: OwnSuspension, peer: Peer): boolean {
  const reported = reportedBy(own, peer)
  return reported !== undefined && sameEpoch(reported.epoch, own.epoch)
}

/**
 * The `disarm` or `maintenance` order that the peer reported last. If the peer has not been heard since this manager started, this
 * is the copy that this node has saved.
 */
const reportedBy = (own: OwnSuspension, { node, boot, report }: Peer): Suspension | undefined =>
  boot === '' ? own.promises.find(promise => promise.node === node)?.reported : report?.suspension // rule: promises-survive-restart

/** Stores which `disarm` or `maintenance` order each peer has confirmed, so that this node still knows that after a restart. */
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

/** The nodes that have not yet confirmed saving the newest `disarm` or `maintenance` order. This node may be one of them. */
export function unconfirmed({ suspension, disk, members, config }: Cluster): readonly NodeId[] {
  if (suspension === undefined) return []
  const { suspension: kept } = disk.saved
  const here = kept !== undefined && sameEpoch(kept.epoch, suspension.epoch)
  const others = [...members.peers.values()].filter(peer => !hasConfirmed(suspension, peer))
  return [...(here ? [] : [config.self]), ...others.map(({ node }) => node)]
}

/** Until when `tandem disarm` allows this node to keep all its groups even if it hears no other node. */
export const mayHoldOnUntilMs = (c: Cluster): number => promisedUntilMs(c, suspension => suspension.disarmedEndMs)

/** Until when this node may keep a group in maintenance although it hears no other node. */
export const mayKeepUntilMs = (c: Cluster, group: GroupName): number =>
  promisedUntilMs(c, suspension => (suspension.groups.includes(group) ? suspension.maintainedEndMs : 0))

/**
 * Until when a `disarm` or `maintenance` order lets this node keep groups without contact to its peers: the earliest end time that
 * any node has confirmed, minus the time that this node needs to stop the groups.
 */
function promisedUntilMs(c: Cluster, endOf: (suspension: Suspension) => number): number {
  const { suspension, members, config } = c
  if (suspension === undefined) return Number.NEGATIVE_INFINITY
  let untilMs = endOf(suspension) // rule: own-end-limits-suspension
  for (const peer of members.peers.values()) untilMs = Math.min(untilMs, promiseOf(peer, suspension, endOf))
  return untilMs - releaseMs(config.timing) // rule: release-before-suspension-ends
}

/**
 * Until when that peer takes over no groups, according to the `disarm` or `maintenance` order that it has confirmed. If its order
 * is newer than ours, that order may allow take-overs again, so this node relies on nothing. A peer that was shut down must have
 * confirmed the order too, because it may start again unnoticed.
 */
function promiseOf(peer: Peer, own: OwnSuspension, endOf: (suspension: Suspension) => number): number {
  const reported = reportedBy(own, peer)
  const counts = reported !== undefined && compareEpochs(reported.epoch, own.epoch) <= 0
  return counts ? endOf(reported) : Number.NEGATIVE_INFINITY // rule: rely-only-on-confirmed-suspension
}

/** Has that silent peer confirmed a `tandem disarm` that is still in effect? Then it takes over no groups. */
const takesNothing = ({ suspension, members }: Cluster, peer: Peer): boolean =>
  suspension !== undefined && promiseOf(peer, suspension, reported => reported.disarmedEndMs) > members.readMarkAtMs

/** The time that this node allows for stopping all its resources, and for the kernel to remove its expired addresses. */
export const releaseMs = (timing: Timing): number => timing.deadtimeMs + stopMarginMs(timing)

/**
 * Is the group in maintenance, so that Tandem must not start, stop or move it? Maintenance has no effect if this node is
 * isolated, unless all other nodes have confirmed the maintenance. It also has no effect if two nodes run the group: then one of
 * them must stop it.
 */
export function isInMaintenance(c: Cluster, group: GroupName): boolean {
  const { standing, members, runningTwice } = c
  if (!standing.maintained.has(group)) return false
  if (standing.isolated && members.readMarkAtMs >= mayKeepUntilMs(c, group)) return false // rule: isolation-ends-maintenance
  const isHolder = ({ node, health }: Peer): boolean => health !== 'dead' && runningTwice.has(`${group}/${node}`)
  return ![...members.peers.values()].some(isHolder) // rule: second-holder-ends-maintenance
}

const keyOf = (group: GroupName, { node }: Peer): string => `${group}/${node}`

/** Might that silent peer be running the group? It cannot if it had stopped the group and has confirmed `tandem disarm`. */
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
    const news = was.members.peers.get(peer.node)?.report !== peer.report && !peer.isReportOld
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

/** Log entries about `disarm` and `maintenance` orders that began, changed or ended between the states `was` and `c`. */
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
  const forMs = disarmedEndMs - c.members.readMarkAtMs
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
    const forMs = maintainedEndMs - c.members.readMarkAtMs
    const why = reason === undefined ? {} : { reason }
    notes.push({ code: 'maintenance', by: epoch.minter, groups: [...now], forMs, ...why })
  }
  return notes
}

/**
 * Has the end time of a `disarm` or `maintenance` order really changed? Heartbeats take time to arrive, so the same end is computed
 * slightly differently each time. A difference of up to a deadtime does not count.
 */
const isOther = ({ config }: Cluster, wasMs = 0, nowMs: number): boolean =>
  Math.abs(wasMs - nowMs) > config.timing.deadtimeMs
