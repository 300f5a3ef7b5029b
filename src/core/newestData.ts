/**
 * After both of two nodes were off: which one has the newest data?
 *
 * A node that kept running after the other one died or was shut down saves that fact, and reports it when both are back. A group
 * with data starts on that node first. If both nodes report it, neither has priority. A larger cluster needs none of this: it
 * decides by quorum, so no single node can have kept running alone. A witness has no data and does not count here. A group that
 * has a record (`records.ts`) is left to that.
 *
 * The word `data=none` takes a group out of these rules, if the other node has it too. A node that boots alone cannot ask, so it
 * saves what it has last heard.
 */

import type { Group, GroupName } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { safetyClass } from '../resources/safetyClass.ts'
import { isInvalid, isPartial } from './copies.ts'
import { mayHaveMore } from './copyAges.ts'
import { mayHaveForgotten } from './dirtyFlags.ts'
import type { Saved } from './events.ts'
import { lacksData } from './localData.ts'
import { isBehind, recordOf } from './records.ts'
import { withSharers } from './sharedDevices.ts'
import { seemsOff, silence, waitsUnfenced } from './silence.ts'
import { acceptanceOf, type Cluster, groupState, groupsWith, withFactOnlyFor } from './state.ts'
import { isPair, partners } from './votes.ts'

/** Has the group the word `data=none`, and had the other nodes when they were last heard? A reload asks for new groups too. */
export const countsAsNoData = (c: Cluster, { name }: Group): boolean => c.groups.get(name)?.noData === true

export const mayHaveData = (c: Cluster, group: Group): boolean =>
  safetyClass(group) === 'at-most-one' && !countsAsNoData(c, group)

/** Do the rules of this file apply to the group, unless it counts as `data=none`? */
export const followsNewestData = (c: Pick<Cluster, 'config' | 'records'>, group: Group): boolean =>
  isPair(c.config) && safetyClass(group) === 'at-most-one' && !recordOf(c, group) // rule: newest-data-only-for-data-groups

export const withData = (c: Cluster): readonly Group[] =>
  c.config.groups.filter(group => followsNewestData(c, group) && !countsAsNoData(c, group))

/** At its very first start a node has only its files to go by. A word that is added later waits for the other nodes. */
export function noDataAtStart({ name, noData }: Group, saved: Saved): boolean {
  const isFirstStart = saved.epochCeiling === 0
  const wasAgreed = isFirstStart || saved.noData?.includes(name) === true // rule: no-data-is-remembered
  return noData === true && wasAgreed
}

/** Compares the word `data=none` with the reports of the other nodes. */
export function updateNoData(c: Cluster): Cluster {
  const peers = partners(c)
  const agrees = ({ name }: Group, { report }: Peer): boolean => {
    const claim = report?.claims.get(name)
    if (claim !== undefined) return claim.noData === true // rule: no-data-needs-all-nodes
    // A new manager gets the last report of a dead node without its claims.
    return groupState(c, name).noData && (report === undefined || report.groupsDigest === c.config.groupsDigest)
  }
  const names = groupNames(c.config.groups.filter(group => group.noData && peers.every(peer => agrees(group, peer))))
  return withFactOnlyFor(c, 'noData', names)
}

/** The groups for which `data=none` counts, to be saved; the saved list itself if nothing changed. */
export function noDataToSave(c: Cluster): Saved['noData'] {
  const [names, saved] = [groupsWith(c, 'noData'), c.disk.saved.noData]
  return names.length === (saved?.length ?? 0) && names.every(name => saved!.includes(name)) ? saved : names
}

const groupNames = (groups: readonly Group[]): readonly GroupName[] => groups.map(({ name }) => name)

/**
 * Updates for which groups this node claims to have the newest data. A claim ends when the group has started on either node.
 *
 * While the peer is away, this node also claims each group whose data it may have changed. Otherwise the peer could return with an
 * older claim, and start the group on old data. If the peer returns without a claim, this node drops these claims, and the groups
 * stay where they are.
 */
export function updateNewest(c: Cluster): Cluster {
  const peers = partners(c).filter(isInContact)
  const { saved } = c.disk
  const mayClaim = peers.length === 0 && (saved.newestData.length > 0 || !c.disk.writable)
  if (!c.ranLast && groupsWith(c, 'newest').length === 0 && !mayClaim) return c
  const claims = ({ name }: Group): boolean => groupState(c, name).newest
  const isKept = (group: Group): boolean => saved.newestData.includes(group.name) || (c.ranLast && claims(group)) // rule: survivor-keeps-newest-data-claim
  const isUnsaved = (group: Group): boolean =>
    claims(group) || (groupState(c, group.name).run.live > 0 && isNewestHere(c, group))
  const counts =
    peers.length === 0
      ? (group: Group) => isKept(group) || (!c.disk.writable && isUnsaved(group)) // rule: unsaved-claim-is-kept
      : (group: Group) => (c.ranLast || isNewestThere(c, group)) && claims(group) && !hasStarted(c, group) // rule: newest-data-claim-ends-at-start
  const held = withData(c).filter(group => !lacksData(c, group)) // rule: node-without-data-is-not-newest
  const newest = held.filter(group => counts(group) && !isInvalid(c, group, c.config.self)) // rule: invalid-copy-is-not-newest
  const ranLast = c.ranLast && (peers.length === 0 || newest.length > 0)
  if (ranLast === c.ranLast && newest.length === groupsWith(c, 'newest').length) return c
  return withFactOnlyFor({ ...c, ranLast }, 'newest', groupNames(newest))
}

/** Is the peer alive, and was it heard after the last pause, restart or isolation of this node? */
export const isInContact = ({ gen, health, isReportOld }: Peer): boolean => gen > 0 && health !== 'dead' && !isReportOld // rule: isolated-node-has-met-no-peer

/** Does another node claim the newest data of the group? */
const isNewestThere = ({ members }: Cluster, { name }: Group): boolean =>
  [...members.peers.values()].some(({ report }) => report?.claims.get(name)?.newest)

/** Groups that mount one device have the same data. */
export const hasStarted = (c: Cluster, group: Group): boolean =>
  group.sharesDevice === undefined ? runsAnywhere(c, group) : withSharers(c, group).some(one => runsAnywhere(c, one))

function runsAnywhere(c: Cluster, { name, resources }: Group): boolean {
  if (c.groups.get(name)!.run.up === resources.length) return true
  // Only `running` proves that the group has started. Any other state may just mean that its status could not be read.
  for (const { health, report } of c.members.peers.values())
    if (health !== 'dead' && report?.claims.get(name)?.state === 'running') return true
  return false
}

/** Must the group start on this node first? */
export const startsHereFirst = (c: Cluster, group: Group): boolean =>
  c.ranLast && groupState(c, group.name).newest && !isNewestThere(c, group) // rule: two-newest-data-claims-cancel-out

/** Has an operator moved the group to its present owner? Then it stays there, even if another node has newer data. */
const isOrdered = (c: Cluster, group: Group): boolean => c.groups.get(group.name)!.assignment.by === 'operator'

/**
 * May this node take the group, because it has the newest data? Only if no node runs the group, and all other nodes have
 * reported. Without a record, the move of an operator comes first.
 */
export function mayTakeNewest(c: Cluster, group: Group): boolean {
  const { run } = c.groups.get(group.name)!
  const isAhead = partners(c).some(({ node }) => isBehind(c, group, node)) // rule: group-goes-to-complete-copy
  if (!(isAhead || (startsHereFirst(c, group) && !isOrdered(c, group))) || !run.known || run.live > 0) return false
  return partners(c).every(
    ({ health, isReportOld, report }) =>
      (health === 'up' || health === 'late') && !isReportOld && report?.claims.get(group.name)?.state === 'stopped',
  )
}

/** Must the group start on that living peer first? Not if an operator has moved it to another node. */
export function startsThereFirst(c: Cluster, group: Group, { node, report }: Peer): boolean {
  const claim = report?.claims.get(group.name)
  if (claim?.newest !== true || groupState(c, group.name).newest || !withData(c).includes(group)) return false // rule: no-wait-between-two-newest-data-claims
  const { assignment, run } = c.groups.get(group.name)!
  return (assignment.owner === node || !isOrdered(c, group)) && run.up === 0 && claim.state !== 'running'
}

/**
 * Groups of which this node has the newest data, to be saved.
 *
 * While no peer is heard, the saved groups stay in the list, and this node adds those whose data it may have changed since its peer
 * died or was shut down. When the peer is back, a group stays in the list until it has started, because the power may fail again
 * before that.
 *
 * @returns the saved list itself if nothing changed.
 */
export function newestToSave(c: Cluster): readonly GroupName[] {
  const saved = c.disk.saved.newestData
  const two = isPair(c.config)
  const peers = partners(c)
  const mayBeHere = !peers.some(isInContact) && (saved.length > 0 || peers.every(({ health }) => health === 'dead'))
  const mayBeSaved = groupsWith(c, 'newest').length > 0 || mayBeHere
  // If the witness is removed, the records go. What they say must then be found in this list.
  const isSaved = (group: Group): boolean =>
    recordOf(c, group) === undefined
      ? mayBeSaved && (groupState(c, group.name).newest || isNewestHere(c, group)) // rule: newest-data-claim-is-saved-per-group
      : recordOf(c, group)!.only === c.config.self
  const groups = mayBeSaved || c.records !== undefined ? c.config.groups.filter(group => !lacksData(c, group)) : []
  const names = groupNames(groups.filter(group => two && isSaved(group) && !isInvalid(c, group, c.config.self)))
  return names.length === saved.length && names.every((name, at) => name === saved[at]) ? saved : names
}

function isNewestHere(c: Cluster, group: Group): boolean {
  const peers = partners(c)
  if (peers.some(isInContact)) return false
  return (
    (peers.length > 0 && peers.every(peer => isOutlived(c, group, peer))) ||
    c.disk.saved.newestData.includes(group.name)
  )
}

function isOutlived(c: Cluster, group: Group, peer: Peer): boolean {
  const { name } = group
  if (peer.health !== 'dead') return false
  if (isPartial(c, group, c.config.self)) return false // rule: partial-copy-is-not-newest
  if (groupState(c, name).undo !== undefined) return false // rule: order-alone-makes-nothing-newest
  const { live, failed } = c.groups.get(name)!.run
  const runs = live > 0 // rule: newest-data-claim-needs-running-group
  const why = silence(c, peer)
  const free = peer.left || (runs ? seemsOff(why) : why === 'free')
  if (!runs && (c.standby || failed !== undefined)) return false // rule: newest-data-claim-needs-able-node
  if (!runs && mayHaveForgotten(c, group, peer)) return false // rule: dirty-data-are-not-newest
  if (!runs && mayHaveMore(c, group, peer.node)) return false // rule: end-of-invalid-copy-is-no-proof
  if (!runs && waitsUnfenced(c, group, peer)) return false // rule: newest-data-stay-with-silent-node
  if (free && peer.gen > 0) return true // rule: newest-data-claim-needs-met-peer
  return runs && (free || c.accepted.has(acceptanceOf('two-holders', name, peer))) // rule: accepted-takeover-has-newest-data
}
