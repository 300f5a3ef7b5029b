/**
 * The rules for all moves of groups that no operator ordered. They are tried in order. The first rule that returns a node moves the
 * group there, and its name is recorded as the reason for the move.
 */
import type { Reason } from '../common/reasons.ts'
import type { Assignment, Group, GroupName, NodeId } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { forgetFailures, holds, isHere, type Run, waitsAfterKill } from '../resources/run.ts'
import { isOnlyHere, isOnUnlistedNode, otherLines } from './changedFiles.ts'
import { claimOf } from './claims.ts'
import { betterThere, isAsGood, pingsReachedBy } from './connectivity.ts'
import { isInvalid } from './copies.ts'
import { decisionOf } from './decision.ts'
import type { Saved } from './events.ts'
import { successorAfterFailures } from './failures.ts'
import { isHard } from './fitness.ts'
import { isNoSicker, isSick } from './health.ts'
import { homeOfDuplicate } from './heldAddresses.ts'
import {
  candidates,
  canRun,
  isFit,
  lastResorts,
  leavesToOthers,
  reasonsAgainst,
  successors,
  textOf,
} from './hosting.ts'
import { lacksData } from './localData.ts'
import { returnAtMs } from './moveHistory.ts'
import { mayTakeNewest, startsHereFirst } from './newestData.ts'
import type { Note } from './note.ts'
import { isStoppedByOperator } from './operatorStops.ts'
import { waitsForOrder } from './retries.ts'
import { leaderOf, sharersOf, staysForNow, withSharers } from './sharedDevices.ts'
import { isFree, silence } from './silence.ts'
import { isUnableToServe } from './silentAddresses.ts'
import { isReleasedBy, obstacles } from './starting.ts'
import { acceptanceOf, type Cluster, groupOf, groupState, isUnmoved, nextCounter, ownerOf, withGroup } from './state.ts'
import { isInMaintenance } from './suspension.ts'
import { partners, voteAgeMs } from './votes.ts'
import { letsPeerGoFirst } from './yielding.ts'

type To = (c: Cluster, group: Group, nowMs: number) => NodeId | undefined

const rules: readonly (readonly [because: Reason, to: To])[] = [
  ['adopted', foundHere],
  ['adopted', completedHere],
  ['invalid-copy', (c, group) => (isInvalid(c, group, ownerOf(c, group)) ? hasNewestData(c, group) : undefined)],
  ['newest-data', hasNewestData], // rule: group-goes-to-newest-data
  ['duplicate-address', homeOfDuplicate], // rule: duplicate-goes-to-its-home
  // Another node owns the group and no longer runs it.
  ['owner-left', takenFrom(owner => owner.left)],
  ['owner-dead', takenFrom(owner => !owner.left && owner.health === 'dead')],
  ['owner-isolated', takenFrom(owner => owner.health !== 'dead')],
  // This node owns the group and cannot keep it.
  ['leaving', given(c => c.leaving !== undefined)],
  ['standby', given(c => c.standby)],
  ['newest-data', given((c, group) => lacksData(c, group))], // rule: group-returns-to-local-data
  ['ran-last', hadStorageLast], // rule: storage-returns-to-last-node
  ['start-failed', given((_, __, run) => run.failed !== undefined && run.givenUp === undefined && !holds(run))],
  ['resource-failed', given((c, group, run) => !holds(run) && successorAfterFailures(c, group) !== undefined)],
  ['old-files', given((c, group, run) => run.failed === undefined && leavesToOthers(c, group))],
  ['other-files', runsOtherLines], // rule: group-follows-other-lines
  // Another node can serve the group better, or is its home.
  ['unhealthy', healthyOne], // rule: group-leaves-sick-node
  ['silent-address', oneThatAnswers], // rule: group-leaves-unable-node
  ['carrier-lost', servedBetter('carrier-lost')],
  ['ping-lost', servedBetter('ping-lost')],
  ['failback', homeThatIsBack],
]

/** A group that follows another one has only these. */
const followerRules: typeof rules = [
  ['adopted', foundHere],
  ['duplicate-address', homeOfDuplicate],
  ['same-device', ownerOfLeader],
]

/** Moves the group if one of the rules says so. The move is put off until this node has reserved a number for it on disk. */
export function assign(c: Cluster, group: Group, nowMs: number): readonly [Cluster, Note?] {
  if (c.lagging || isInMaintenance(c, group.name) || (c.standing.isolated && c.leaving === undefined)) return [c] // rule: no-move-in-maintenance
  if (isHeldBySharer(c, group)) return [c]
  if (isElsewhere(c, group)) return [c] // rule: no-move-from-unlisted-node
  const state = c.groups.get(group.name)!
  if (!state.run.known && isUnmoved(c, group)) return [c] // wait for the status check: a group that already runs here stays
  const assignment = moveBeforeRestart(c, group)
  if (assignment !== undefined) return [withGroup(c, group.name, { assignment })]
  const move = moveDue(c, group, nowMs)
  const counter = move && nextCounter(c, state.assignment, move.owner)
  if (counter === undefined) return [c]
  const now: Assignment = {
    ...move!,
    epoch: { counter, minter: c.config.self },
    by: byWhom(c, group, move!.because),
  }
  const decision = decisionOf(c, group, now)
  const note: Note = { code: 'assigned', group: group.name, was: state.assignment, now, mintedHere: true, decision }
  const run = now.owner === c.config.self ? forgetFailures(state.run) : withoutReturn(state.run)
  return [withGroup(c, group.name, { run, assignment: now }), note]
}

/** A group would not start elsewhere while one that mounts its device is in maintenance, or must start here first. */
const isHeldBySharer = (c: Cluster, group: Group): boolean =>
  sharersOf(c, group).some(
    one =>
      isInMaintenance(c, one.name) ||
      (ownerOf(c, group) === c.config.self && !leaderOf(c, group) && startsHereFirst(c, one)),
  )

const byWhom = ({ config }: Cluster, { name }: Group, because: Reason): Assignment['by'] =>
  because === 'adopted' && config.onTrial?.get(name)?.isOrdered ? 'operator' : 'policy'

const withoutReturn = (run: Run): Run =>
  run.retry.returnTo === undefined ? run : { ...run, retry: { ...run.retry, returnTo: undefined } }

/**
 * True if a living peer reports that the group belongs to a node that our ha.cf does not list. This node must not move such a
 * group: the move would replace that assignment, which is the only sign that the group may still run on that node.
 */
const isElsewhere = (c: Cluster, group: Group): boolean =>
  [...c.members.peers.values()].some(peer => peer.health !== 'dead' && isOnUnlistedNode(c, group, peer))

function moveDue(c: Cluster, group: Group, nowMs: number): Pick<Assignment, 'owner' | 'because'> | undefined {
  for (const [because, to] of leaderOf(c, group) ? followerRules : rules) {
    const owner = to(c, group, nowMs)
    if (owner !== undefined) return { owner, because }
  }
  return undefined
}

/** Returns this node if the group has never been moved and was found running only here. It then stays here, away from its home. */
export function runsOnlyHere(c: Cluster, group: Group): NodeId | undefined {
  const { self } = c.config
  return ownerOf(c, group) !== self && isFoundOnlyHere(c, group) ? self : undefined
}

function isFoundOnlyHere(c: Cluster, group: Group): boolean {
  const { run } = c.groups.get(group.name)!
  if (!run.known || !isHere(run) || !isUnmoved(c, group) || isAnyUnseen(c)) return false
  return ![...c.members.peers.values()].some(peer => {
    const state = peer.report?.claims.get(group.name)?.state
    return peer.health !== 'dead' && state !== undefined && state !== 'stopped' && state !== 'unknown'
  })
}

/**
 * Returns this node if the group was found running only here. If its first resource does not run here, this node first waits until
 * its peers have checked the status of the group: a peer with a different haresources may run the missing resources.
 */
function foundHere(c: Cluster, group: Group): NodeId | undefined {
  const isChecking = ({ health, report }: Peer): boolean =>
    health !== 'dead' && report?.claims.get(group.name)?.state === 'unknown'
  const waits = c.groups.get(group.name)!.run.up === 0 && [...c.members.peers.values()].some(isChecking) // rule: part-is-not-adopted-during-check
  return waits ? undefined : runsOnlyHere(c, group)
}

/**
 * The saved move that brought the group here before this manager restarted. It is restored if the group still runs only here and no
 * peer knows of any move. That way the restart does not undo a move by an operator, and an older move of a node that returns
 * does not win, not even on the home of the group.
 */
function moveBeforeRestart(c: Cluster, group: Group): Assignment | undefined {
  const { nodes, self } = c.config
  const move = c.disk.saved.moves.get(group.name) // rule: moves-survive-restart
  const isValid = move?.owner === self && nodes.includes(move.epoch.minter) // peers ignore moves decided by a node not in ha.cf
  return isValid && isFoundOnlyHere(c, group) ? move : undefined
}

/**
 * The moves to save on disk; the saved map itself if nothing has changed. This node saves its moves only while all partners are
 * dead. A living one would report them to this node after a restart of this manager; a witness does not.
 */
export function movesToSave(c: Cluster): Saved['moves'] {
  const { moves } = c.disk.saved
  const isAlone = partners(c).every(({ health }) => health === 'dead')
  if (!isAlone && moves.size === 0) return moves
  const wanted = c.config.groups.flatMap(group => {
    const { assignment } = c.groups.get(group.name)!
    const move = isUnmoved(c, group) ? moves.get(group.name) : isAlone ? assignment : undefined
    return move?.owner === c.config.self ? [[group.name, move] as const] : []
  })
  const same = wanted.length === moves.size && wanted.every(([name, move]) => moves.get(name) === move)
  return same ? moves : new Map(wanted)
}

/**
 * Returns this node if a part of the group runs here, and its owner cannot start it because haresources differs there. This node
 * then takes the group and starts the missing part, such as an address that expired while the manager restarted.
 */
function completedHere(c: Cluster, group: Group): NodeId | undefined {
  const { run } = c.groups.get(group.name)!
  const { self } = c.config
  const isPart = run.known && run.job === undefined && run.up < group.resources.length
  return isPart && isOnlyHere(c, group) && canRun(c, group, self) && obstacles(c, group).length === 0 ? self : undefined
}

/** Is there a peer that this node has not heard yet? Such a peer may know of a newer move. */
export const isAnyUnseen = (c: Cluster): boolean => [...c.members.peers.values()].some(peer => peer.health === 'unseen')

/** After both nodes were off: this node takes the group if it has the newest data. */
function hasNewestData(c: Cluster, group: Group): NodeId | undefined {
  const { self } = c.config
  if (ownerOf(c, group) === self || !withSharers(c, group).some(one => mayTakeNewest(c, one))) return undefined
  return group.homes.includes(self) && canRun(c, group, self) ? self : undefined
}

/**
 * Makes a rule for a group whose owner, another node, meets `isSo` and no longer runs the group. This node takes the group if it is
 * the best node for it. All nodes rank the nodes alike, so only one takes it. A node where the group has failed is chosen only if
 * no other is left: the cause of the failure may be gone by now.
 */
function takenFrom(isSo: (owner: Peer) => boolean): To {
  return (c, group, nowMs) => {
    const owner = c.members.peers.get(ownerOf(c, group))
    if (owner === undefined || !isSo(owner) || !hasReleased(c, group, owner)) return undefined
    if (owner.health !== 'dead' && nowMs < settledAtMs(c, owner)) return undefined // rule: first-heartbeats-release-nothing
    // The group has failed on both nodes, and the owner restarts its manager. Taking the group now is a new attempt, so the limits
    // of `retries.ts` apply.
    const isBarred = owner.left ? waitsForOrder(c, group) : waitsAfterKill(c.groups.get(group.name)!.run, group)
    if (isBarred && owner.report?.claims.get(group.name)?.failed) return undefined // rule: last-resort-obeys-limits-of-attempts
    const [best] = [...candidates(c, group), ...lastResorts(c, group)] // rule: failed-node-is-last-resort
    return best === c.config.self ? best : undefined
  }
}

/** A follower goes to the owner of its leader. Either of the two nodes makes that move. */
function ownerOfLeader(c: Cluster, group: Group): NodeId | undefined {
  const leader = leaderOf(c, group)!
  const [from, to] = [ownerOf(c, group), ownerOf(c, leader)]
  const { self } = c.config
  if (from === to || (from !== self && to !== self) || staysForNow(c, group, leader)) return undefined
  const other = c.members.peers.get(from === self ? to : from)
  if (other === undefined || other.health === 'unseen') return undefined
  if (other.left || other.health === 'dead') return to === self && hasReleased(c, group, other) ? to : undefined
  const agrees = claimOf(c, leader, other.node)?.assignment.owner === to
  return agrees && claimOf(c, group, other.node) !== undefined ? to : undefined
}

/** A node that was isolated still says so in the first heartbeats that arrive from it. By this time it has heard this node. */
export const settledAtMs = ({ config: { timing } }: Cluster, { upSinceMs }: Peer): number =>
  upSinceMs + Math.max(timing.warntimeMs, voteAgeMs(timing))

/** Is the owner dead (and fenced, if fencing is configured), or shut down, or isolated with the group stopped? */
function hasReleased(c: Cluster, group: Group, owner: Peer): boolean {
  // The owner is alive, but has pledged to start no groups. If this node has pledged the same, it leaves the group there:
  // otherwise the two nodes would take it from each other without end.
  if (owner.health !== 'dead') return !c.standing.startsNothing && isReleasedBy(c, group, owner)
  if (silence(c, owner) === 'disarmed') return false
  const isOurs = isFree(c, group, owner) && !letsPeerGoFirst(c, group, owner)
  return isOurs || c.accepted.has(acceptanceOf('two-holders', group.name, owner)) // rule: no-takeover-from-unclear-silence
}

/** This node may give away a group that it owns, unless it has the newest data and has not started the group yet. */
const mayGive = (c: Cluster, group: Group): boolean => ownerOf(c, group) === c.config.self && !startsHereFirst(c, group) // rule: newest-data-stay-until-started

/** Makes a rule: if `isSo` is true for a group of this node, the group goes to the best other node. */
function given(isSo: (c: Cluster, group: Group, run: Run) => boolean): To {
  return (c, group) =>
    isSo(c, group, c.groups.get(group.name)!.run) && mayGive(c, group) ? successors(c, group)[0] : undefined
}

/** A group with storage that has failed goes to the node that had its storage last, and stays there; see `withReturn`. */
function hadStorageLast(c: Cluster, group: Group): NodeId | undefined {
  const { run } = c.groups.get(group.name)!
  if (run.retry.returnTo === undefined || holds(run) || !mayGive(c, group)) return undefined
  const untried = successors(c, group)
  return (untried.length > 0 ? untried.slice(0, 1) : lastResorts(c, group)).find(node => node === run.retry.returnTo)
}

/**
 * While haresources differs between two nodes, all groups that they define differently must run on the same node. Returns the peer
 * that already runs one of them, so that this group moves there too. A group that came here by this rule is not moved by it again.
 */
function runsOtherLines(c: Cluster, group: Group): NodeId | undefined {
  const { run, assignment } = c.groups.get(group.name)!
  if (holds(run) || assignment.because === 'other-files' || !mayGive(c, group)) return undefined
  if (isStoppedByOperator(c, group.name)) return undefined
  return successors(c, group).find(node => {
    const lines = otherLines(c, c.members.peers.get(node)!)
    const runsThere = (name: GroupName): boolean => {
      const state = claimOf(c, groupOf(c, name), node)?.state
      return name !== group.name && (state === 'running' || state === 'starting')
    }
    return lines.includes(group.name) && lines.some(runsThere) && !lines.some(name => holds(c.groups.get(name)!.run))
  })
}

/**
 * A group leaves a sick node for the best one that is healthy or less sick, at once and however often: `rise` and `fall` have done
 * the waiting. That also ends the move of an operator.
 */
function healthyOne(c: Cluster, group: Group): NodeId | undefined {
  if (!mayGive(c, group) || !isSick(c, group, c.config.self) || isStoppedByOperator(c, group.name)) return undefined
  if (c.groups.get(group.name)!.run.blocked !== undefined) return undefined
  return successors(c, group).find(node => isFit(c, group, node, 'unhealthy'))
}

/** Why a group stays on its owner although that is sick, as a clause; undefined: the owner is not sick, or the group is leaving. */
export function whyStaysSick(c: Cluster, group: Group): string | undefined {
  const owner = ownerOf(c, group)
  if (!isSick(c, group, owner)) return undefined
  if (isInMaintenance(c, group.name)) return 'it is in maintenance'
  if (claimOf(c, group, owner)?.state === 'blocked') return `a stop failed on ${owner}`
  const others = group.homes.filter(node => node !== owner)
  if (others.length === 0) return `only ${owner} may run it`
  const reasons = others.map(node => {
    const [reason] = reasonsAgainst(c, group, node, 'unhealthy')
    return reason && (isHard(reason) ? reason.says : textOf(c, group, node, reason))
  })
  return reasons.includes(undefined) ? undefined : reasons.map((why, at) => `${others[at]} ${why}`).join('; ')
}

/** A node that cannot keep an address answering gives the group to one that it hears, and of which nothing as bad is known. */
function oneThatAnswers(c: Cluster, group: Group): NodeId | undefined {
  const { self } = c.config
  if (
    !groupState(c, group.name).inability ||
    !mayGive(c, group) ||
    !isUnableToServe(c, group, self) ||
    c.standing.disarmed
  )
    return undefined
  if (c.groups.get(group.name)!.run.blocked !== undefined) return undefined
  return successors(c, group).find(node => isFit(c, group, node, 'silent-address'))
}

/**
 * Makes a rule that moves a group to a node with a better network connection. Nodes with carrier rank first, then those that reach
 * the most ping nodes, then those earlier in `homes`. The move waits until later reports of the best node confirm that it is
 * better. If meanwhile another node has been better than this one for a deadtime, that node gets the group.
 */
function servedBetter(because: 'carrier-lost' | 'ping-lost'): To {
  return (c, group) => {
    if (c.connectivity.differences.size === 0 || !mayGive(c, group)) return undefined
    const better = (node: NodeId) => betterThere(c, group, node)
    const rank = (node: NodeId): number => (claimOf(c, group, node)?.noCarrier ? -1 : pingsReachedBy(c, node))
    const fit = successors(c, group).filter(node => better(node) !== undefined && isFit(c, group, node, because))
    // A carrier is a reason to go to a sicker node, unless a better node has one too.
    const well = fit.filter(node => isNoSicker(c, group, node, c.config.self))
    const able = well.length > 0 ? well : fit
    const [best, ...others] = able.toSorted((a, b) => rank(b) - rank(a)) // rule: hand-over-to-best-node
    if (best === undefined) return undefined
    const to = better(best)!.is !== 'new' ? best : others.find(node => better(node)!.is === 'old') // rule: wait-for-best-but-not-forever
    return to !== undefined && better(to)!.because === because ? to : undefined
  }
}

/** True if auto_failback applies to the group, and it is away from its home. A group that an operator moved stays. */
export function isHomeward(c: Cluster, group: Group): boolean {
  const { owner, by } = groupState(c, group.name).assignment
  if (by === 'operator') return false // rule: no-failback-against-order
  return c.config.autoFailback && owner !== group.homes[0]
}

/** auto_failback: the group returns to its home after the wait of `moveHistory.ts`, if it is served there at least as well as here. */
function homeThatIsBack(c: Cluster, group: Group, nowMs: number): NodeId | undefined {
  const home = group.homes[0]!
  if (!mayGive(c, group) || !isHomeward(c, group) || nowMs < returnAtMs(c, group)) return undefined
  // The home has given the group away, and a third node has told of that first. The last report of the home is from before its
  // fault, and would draw the group back at once.
  if (claimOf(c, group, home)?.assignment.owner === home) return undefined
  const isGood = isFit(c, group, home, 'failback') && isAsGood(c, group, home) // rule: failback-only-to-fit-home
  return isGood && successors(c, group).includes(home) ? home : undefined
}
