/**
 * Operators can suspend take-overs (`tandem disarm`), or everything that Tandem does to some groups (`tandem maintenance`). Here
 * each node finds out how long it may rely on such a suspension; `suspensionMerge.ts` says how the nodes agree on it.
 *
 * Each node saves the suspension, and then pledges it in its heartbeats. A heartbeat contains the remaining time, but may arrive late.
 * So the receiver counts that time from an earlier moment: when it sent its own heartbeat that the sender acknowledges. That way the
 * suspension never ends later for the receiver than for the sender.
 *
 * Until a suspension ends, no node takes groups from a silent node. If operators end it early, a silent node that has not confirmed
 * the early end is still protected until the planned end. So a node that is cut off may keep its groups until the earliest end that
 * another node has reported, minus the time that it needs to stop them. A witness takes nothing over, so its report does not count.
 */
import { stopMarginMs } from '../common/lease.ts'
import { disarmOf, maintainedAt, maintenanceOf, maintenancesOf, withEnds } from '../common/suspension.ts'
import type { Epoch, GroupName, NodeId, SuspendingOrder, Suspension, Timing } from '../common/types.ts'
import type { Heard, Peer } from '../membership/membership.ts'
import { compareEpochs, sameEpoch } from '../resources/epoch.ts'
import type { Effect, OwnSuspension } from './events.ts'
import type { Note } from './note.ts'
import { type Cluster, noEffects } from './state.ts'
import { knowsWeStart, partners } from './votes.ts'

/** The latest planned end of all `disarm` and `maintenance` orders so far. An unreachable node may rely on them until then. */
export const boundEndAfter = (was: OwnSuspension | undefined): number =>
  was === undefined ? 0 : Math.max(was.disarmedEndMs, was.maintainedEndMs, was.boundEndMs)

/** The suspension that a peer reports, with end times by the clock of this node; the same object as before if nothing changed. */
export function heardSuspension(peer: Peer | undefined, heard: Heard): Suspension | undefined {
  const reported = heard.report.suspension
  const { echoedSentAtMs: sentMs, atMs } = heard
  if (reported === undefined || sentMs === undefined) return undefined // no way to tell how old the reported remaining time is
  const before = peer?.boot === heard.boot ? peer.report?.suspension : undefined
  const isAnew =
    before === undefined || !sameEpoch(before.epoch, reported.epoch) || (reported.details && !before.details)
  if (isAnew || before.isGuess !== reported.isGuess) return withEnds(reported, leftMs => sentMs + leftMs)
  return shortened(before, reported, atMs)
}

/**
 * A later report of the same epoch makes no end later. It may lack the details, because the version of the heartbeats can
 * change.
 */
function shortened(ours: Suspension, reported: Suspension, atMs: number): Suspension {
  const earlier = (endMs: number, leftMs: number): number => Math.min(endMs, atMs + leftMs) // rule: suspension-only-shortens
  const disarmedEndMs = earlier(ours.disarmedEndMs, reported.disarmedEndMs)
  const maintainedEndMs = earlier(ours.maintainedEndMs, reported.maintainedEndMs)
  if (disarmedEndMs === ours.disarmedEndMs && maintainedEndMs === ours.maintainedEndMs) return ours
  const orders = ours.details?.orders.map(order => {
    const [group] = order.groups
    const leftMs = group === undefined ? reported.disarmedEndMs : maintainedEndOf(reported, group)
    return { ...order, endMs: earlier(order.endMs, leftMs) }
  })
  return { ...ours, disarmedEndMs, maintainedEndMs, ...(orders && { details: { ...ours.details!, orders } }) }
}

const maintainedEndOf = (suspension: Suspension, group: GroupName): number =>
  maintenanceOf(suspension, group)?.endMs ?? 0

/**
 * Does `tandem disarm` forbid take-overs? Like the silence of peers, this is judged for the time at which the heartbeat process
 * last read its sockets.
 */
export const isDisarmed = ({ suspension, members }: Cluster): boolean =>
  (suspension?.disarmedEndMs ?? 0) > members.readMarkAtMs

export const maintainedNow = ({ suspension, members }: Cluster): readonly GroupName[] =>
  maintainedAt(suspension, members.readMarkAtMs)

/**
 * True if no group may be taken from this silent peer because of `tandem disarm` or `tandem maintenance`. That also holds after an
 * operator has ended the order early, if the peer may not know that and may still be running its groups.
 */
export function isProtected(c: Cluster, peer: Peer): boolean {
  if (isDisarmed(c)) return true // rule: no-takeover-while-disarmed
  const { suspension, members } = c
  return suspension !== undefined && suspension.boundEndMs > members.readMarkAtMs && !hasConfirmed(suspension, peer) // rule: pledge-lasts-until-peer-confirms
}

function hasConfirmed(own: OwnSuspension, peer: Peer): boolean {
  const reported = reportedBy(own, peer)
  return reported !== undefined && sameEpoch(reported.epoch, own.epoch)
}

/** Has the peer confirmed this suspension, with the end of each group? */
export const knowsEachEnd = (own: OwnSuspension, peer: Peer): boolean =>
  hasConfirmed(own, peer) && reportedBy(own, peer)!.details !== undefined

/**
 * The `disarm` or `maintenance` order that the peer reported last. If the peer has not been heard since this manager started, this
 * is the copy that this node has saved.
 */
const reportedBy = (own: OwnSuspension, { node, boot, report }: Peer): Suspension | undefined =>
  boot === '' ? own.peerPledges.find(pledge => pledge.node === node)?.reported : report?.suspension // rule: pledges-survive-restart

/** Stores which `disarm` or `maintenance` order each peer has confirmed, so that this node still knows that after a restart. */
export function keepPeerPledges(was: Cluster, c: Cluster): Cluster {
  const { suspension, members } = c
  if (suspension === undefined || (was.suspension === suspension && was.members.peers === members.peers)) return c
  const peerPledges = [...members.peers.values()].flatMap(peer => {
    const reported = reportedBy(suspension, peer)
    return reported === undefined ? [] : [{ node: peer.node, reported }]
  })
  const same = peerPledges.every(({ node, reported }, at) => {
    const before = suspension.peerPledges[at]
    return before?.node === node && before.reported === reported
  })
  return same && peerPledges.length === suspension.peerPledges.length
    ? c
    : { ...c, suspension: { ...suspension, peerPledges } }
}

/** The nodes that have not yet confirmed saving the newest `disarm` or `maintenance` order. This node may be one of them. */
export function unconfirmed(c: Cluster): readonly NodeId[] {
  const { suspension, disk, config } = c
  if (suspension === undefined) return []
  const { suspension: kept } = disk.saved
  const here = kept !== undefined && sameEpoch(kept.epoch, suspension.epoch)
  const others = partners(c).filter(peer => !hasConfirmed(suspension, peer))
  return [...(here ? [] : [config.self]), ...others.map(({ node }) => node)]
}

/** Until when `tandem disarm` allows this node to keep all its groups even if it hears no other node. */
export const mayHoldOnUntilMs = (c: Cluster): number => pledgedUntilMs(c, suspension => suspension.disarmedEndMs)

/** Until when this node may keep a group in maintenance although it hears no other node. */
export const mayKeepUntilMs = (c: Cluster, group: GroupName): number =>
  pledgedUntilMs(c, suspension => maintainedEndOf(suspension, group)) // rule: each-group-has-its-end

/**
 * Until when a `disarm` or `maintenance` order lets this node keep groups without contact to its peers: the earliest end time that
 * any node has confirmed, minus the time that this node needs to stop the groups.
 */
function pledgedUntilMs(c: Cluster, endOf: (suspension: Suspension) => number): number {
  const { suspension, config } = c
  if (suspension === undefined) return Number.NEGATIVE_INFINITY
  let untilMs = endOf(suspension) // rule: own-end-limits-suspension
  for (const peer of partners(c)) untilMs = Math.min(untilMs, pledgeOf(peer, suspension, endOf))
  return untilMs - releaseMs(config.timing) // rule: release-before-suspension-ends
}

/**
 * Until when that peer takes over no groups, according to the `disarm` or `maintenance` order that it has confirmed. If its order
 * is newer than ours, that order may allow take-overs again, so this node relies on nothing. A peer that was shut down must have
 * confirmed the order too, because it may start again unnoticed.
 */
function pledgeOf(peer: Peer, own: OwnSuspension, endOf: (suspension: Suspension) => number): number {
  const reported = reportedBy(own, peer)
  const counts = reported !== undefined && compareEpochs(reported.epoch, own.epoch) <= 0
  return counts ? endOf(reported) : Number.NEGATIVE_INFINITY // rule: rely-only-on-confirmed-suspension
}

/** Has that silent peer confirmed a `tandem disarm` that is still in effect? Then it takes over no groups. */
const takesNothing = ({ suspension, members }: Cluster, peer: Peer): boolean =>
  suspension !== undefined && pledgeOf(peer, suspension, reported => reported.disarmedEndMs) > members.readMarkAtMs

/**
 * For `tandem status`: would `to` hold back if `from` died now, although this node knows of no such order? The nodes may disagree
 * on an end, or `from` has not confirmed one.
 */
export function isHeldBack(c: Cluster, group: GroupName, from: NodeId, to: NodeId): boolean {
  const { suspension: own, members, config } = c
  if (own === undefined) return false
  const deadAtMs = members.readMarkAtMs + config.timing.deadtimeMs
  const [dying, taker] = [members.peers.get(from), members.peers.get(to)]
  if (taker === undefined) return dying !== undefined && own.boundEndMs > deadAtMs && !hasConfirmed(own, dying)
  const theirs = reportedBy(own, taker)
  return theirs !== undefined && Math.max(theirs.disarmedEndMs, maintainedEndOf(theirs, group)) > deadAtMs
}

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
  const notes = [...disarmNotes(was, c), ...maintenanceNotes(was, c)]
  const suspended = c.standing.disarmed || c.standing.maintained.size > 0
  if (suspended && unconfirmed(c).length === 0 && (ordered || unconfirmed(was).length > 0))
    notes.push({ code: 'suspension-confirmed' })
  return notes.length === 0 ? noEffects : notes.map(note => ({ type: 'note', note }))
}

/** Where an order that should have lasted until `endMs` was ended; nothing if its time has run out. */
function endedBy({ suspension: before }: Cluster, c: Cluster, endMs: number): { readonly by?: NodeId } {
  const { epoch, details } = c.suspension!
  if (endMs <= c.members.readMarkAtMs || sameEpoch(before!.epoch, epoch)) return {}
  // A merge gets an epoch of this node too. Then the order was ended on the node whose epoch is new in `seen`.
  const isNew = (one: Epoch): boolean => before!.details?.seen.every(old => !sameEpoch(old, one)) === true
  const other = details?.seen.find(one => one.minter !== epoch.minter && isNew(one))
  return { by: (epoch.minter === c.config.self && other?.minter) || epoch.minter }
}

const noted = (c: Cluster, { epoch, endMs, why }: SuspendingOrder): { by: NodeId; forMs: number; reason?: string } => ({
  by: epoch.minter,
  forMs: endMs - c.members.readMarkAtMs,
  ...(why === undefined ? {} : { reason: why }),
})

function disarmNotes(was: Cluster, c: Cluster): Note[] {
  const wasMs = was.suspension?.disarmedEndMs ?? 0
  if (!c.standing.disarmed) return was.standing.disarmed ? [{ code: 'armed', ...endedBy(was, c, wasMs) }] : []
  if (was.standing.disarmed && !isOther(c, wasMs, c.suspension!.disarmedEndMs)) return []
  return [{ code: 'disarmed', ...noted(c, disarmOf(c.suspension!)!) }]
}

function maintenanceNotes(was: Cluster, c: Cluster): Note[] {
  const [before, now] = [was.standing.maintained, c.standing.maintained]
  if (before === now && was.suspension === c.suspension) return []
  const wasMs = (group: GroupName): number => maintainedEndOf(was.suspension!, group)
  const over = [...before].filter(group => !now.has(group))
  const notes: Note[] = []
  if (over.length > 0)
    notes.push({ code: 'maintenance-over', groups: over, ...endedBy(was, c, Math.max(...over.map(wasMs))) })
  for (const order of maintenancesOf(c.suspension, c.members.readMarkAtMs))
    if (order.groups.some(group => !before.has(group) || isOther(c, wasMs(group), order.endMs)))
      notes.push({ code: 'maintenance', groups: order.groups, ...noted(c, order) })
  return notes
}

/**
 * Has the end time of a `disarm` or `maintenance` order really changed? Heartbeats take time to arrive, so the same end is computed
 * slightly differently each time. A difference of up to a deadtime does not count.
 */
export const isOther = ({ config }: Cluster, wasMs: number, nowMs: number): boolean =>
  Math.abs(wasMs - nowMs) > config.timing.deadtimeMs
