/**
 * Third phase of a step: turns what this node knows into actions. The event that caused the step does not matter any more. The
 * phase is left out if nothing has changed that a decision depends on.
 */

import { leaseSeconds, shortestLeaseMs } from '../common/lease.ts'
import type { Group, GroupName, Job, Next, NodeId } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { sameReport } from '../membership/report.ts'
import { afterTrial, begin, closingGap, holds, isHere, nextJob, type Want } from '../resources/run.ts'
import { isOnlyHere, sameKnown } from './changedFiles.ts'
import { invalidGroups } from './copies.ts'
import { agesToSave } from './copyAges.ts'
import { noteStart, updateCopies } from './copyKeeping.ts'
import { dirtyFlagsToSave } from './dirtyFlags.ts'
import type { Effect, Event, Saved } from './events.ts'
import { expireFailures, failuresToSave, successorAfterFailures } from './failures.ts'
import { fence } from './fencing.ts'
import { heldUntilMs, lookForDuplicates } from './heldAddresses.ts'
import { isHeardThere, leavesToOthers, successors } from './hosting.ts'
import { type IdleTest, idleIn } from './idleGroups.ts'
import { updateDirtyFlags } from './lastNode.ts'
import { namesOf } from './learn.ts'
import { lostToSave } from './lostNodes.ts'
import { mayNoteMoveHistory, updateMoveHistory } from './moveHistory.ts'
import { assign, isAnyUnseen, movesToSave, runsOnlyHere } from './moves.ts'
import { newestToSave, noDataToSave, updateNewest, updateNoData } from './newestData.ts'
import { isStoppedByOperator, mayStartByDisk, stopsToSave } from './operatorStops.ts'
import { pledgesToSave, updatePledgedBy, updatePledges } from './pledges.ts'
import { updateRecords } from './recordKeeping.ts'
import { isBehind, leftOutGroups } from './records.ts'
import { whyOtherFiles } from './refusals.ts'
import { hasLowerRelease, releasesToSave } from './releases.ts'
import { retry } from './retries.ts'
import { mightStart, nextAskMs } from './silence.ts'
import { bansToSave, updateInabilities } from './silentAddresses.ts'
import { obstacles } from './starting.ts'
import {
  bookkeeping,
  type Cluster,
  epochReserve,
  groupState,
  hasChanged,
  highestEpochCounter,
  isLagging,
  isUnmoved,
  neverAsked,
  nextSaveMs,
  note,
  ownerOf,
  withFact,
  withGroup,
} from './state.ts'
import { isInMaintenance } from './suspension.ts'
import { everReleased, isReleased, updateYields } from './yielding.ts'

export function decide(c: Cluster, nowMs: number, idleTest: IdleTest = idleIn): Next<Cluster, Effect> {
  const effects: Effect[] = []
  // After a stall, a move waits until the successor acknowledges this node. That changes no report, so without this flag no decision
  // would follow (test/stories/silent-address-lapses.txt).
  const awaitsHeartbeat = [...c.members.peers.values()].some(
    ({ node, health }) => health === 'up' && !isHeardThere(c, node),
  )
  let next: Cluster = { ...c, decidedAtMs: nowMs, lagging: isLagging(c, nowMs), awaitsHeartbeat } // rule: no-decision-on-old-tick
  next = updateCopies(next, nowMs, effects)
  next = updateRecords(updatePledgedBy(next, nowMs), nowMs, effects)
  next = updatePledges(updateDirtyFlags(updateNewest(updateNoData(next))), nowMs)
  next = updateInabilities(updateYields(next, nowMs, effects), nowMs)
  const isIdle = idleTest(next)
  const notesMoves = mayNoteMoveHistory(next)
  for (const group of c.config.groups) {
    if (isIdle(group)) {
      if (notesMoves) next = updateMoveHistory(next, group, nowMs)
      continue
    }
    next = expireFailures(next, group, nowMs)
    next = retry(next, group, nowMs, effects)
    const [assigned, moved] = assign(updateMoveHistory(next, group, nowMs), group, nowMs)
    if (moved !== undefined) effects.push(note(moved))
    next = moved === undefined ? assigned : updateMoveHistory(assigned, group, nowMs)
    next = advance(next, group, nowMs, effects)
  }
  next = updateInabilities(updateYields(next, nowMs, effects), nowMs) // a group may have left just now
  next = ask(next, nowMs, effects)
  next = lookForDuplicates(next, nowMs, effects)
  next = fence(next, nowMs, effects)
  next = save(next, nowMs, effects)
  return [next, effects]
}

export function wanted(c: Cluster, group: Group): Want {
  const { run, assignment } = c.groups.get(group.name)!
  if (c.standby || c.leaving !== undefined || c.standing.isolated || isStoppedByOperator(c, group.name)) return 'stop' // rule: stop-on-standby-isolation-or-order
  if (isBehind(c, group, c.config.self)) return 'stop' // rule: old-copy-stops
  if (isReleased(c, group)) return 'stop' // rule: release-without-carrier
  if (assignment.owner === c.config.self && run.givenUp !== undefined)
    return !c.lagging && successorAfterFailures(c, group) ? 'stop' : 'stay' // rule: failed-group-stops-only-for-successor
  if (assignment.owner === c.config.self) {
    if (leavesToOthers(c, group)) return 'stop'
    // After the first try of a stop has failed, the group looks like one that is being restarted, and would start again
    // (test/stories/failed-stop-is-no-restart.txt).
    const isStopping = run.stopTries > 0 && run.toRestart === undefined
    if (isStopping && !c.lagging && mustStopPartialGroup(c, group)) return 'stop' // rule: failed-stop-is-no-restart
    const against = c.lagging ? undefined : obstacles(c, group)
    if (against?.length === 0) return mayStartByDisk(c, group) ? 'run' : 'keep' // rule: no-start-without-clearance
    // Another node has the newest data and must start the group. But it waits until this node reports the group as stopped, and
    // some resources might still run here. So stop them.
    if (run.up === 0 && against?.some(({ code }) => code === 'newest-data') === true) return 'stop'
    return against !== undefined && mustStopPartialGroup(c, group) ? 'stop' : 'keep'
  }
  // The group was already running here when this manager started. Keep it running until it is clear which node should run it.
  const awaitsPeers = isHere(run) && isUnmoved(c, group) && (isAnyUnseen(c) || runsOnlyHere(c, group) !== undefined)
  if (awaitsPeers) return 'keep' // rule: keep-running-until-peers-are-known
  // A group that has lost its address here serves no client, and as long as it runs here, its owner cannot start it.
  const isUseless = groupState(c, group.name).lapsed && whyOtherFiles(c, group) !== undefined // rule: group-without-address-is-released
  return isOnlyHere(c, group) && !isUseless ? 'keep' : 'stop'
}

/**
 * Whether to stop a group that runs only in part while this node is not allowed to start the rest. It is stopped if its stop has
 * already begun, if it has lost an address, or if another node can take it over. Otherwise it keeps running, because a part of the
 * service is better than none.
 */
function mustStopPartialGroup(c: Cluster, group: Group): boolean {
  const { run } = c.groups.get(group.name)!
  if (!c.standing.startsNothing || !run.known) return false
  if (run.up > run.had) return true // rule: begun-stop-is-completed
  return groupState(c, group.name).lapsed || (run.up < group.resources.length && mayPassOn(c, group)) // rule: part-stops-only-for-successor
}

/** Can another node take the group? A node that this one does not hear counts too, unless a quorum calls it dead. */
const mayPassOn = (c: Cluster, group: Group): boolean =>
  successors(c, group).length > 0 || group.homes.some(node => c.standing.silences.get(node) === 'outvoted') // rule: part-stops-for-node-heard-by-others

/** Run the next job of a group: start, stop or probe. */
function advance(c: Cluster, group: Group, nowMs: number, effects: Effect[]): Cluster {
  const want = wanted(c, group)
  const before = c.groups.get(group.name)!
  if (want === 'stop' && before.run.known && before.run.trial !== undefined)
    return advance(withGroup(c, group.name, { run: afterTrial(before.run, group) }), group, nowMs, effects)
  // The group is stopped, and will not be restarted here. Reset `had`, so that other nodes may take the group.
  const staysStopped = want === 'stop' && before.run.live === 0 && before.run.had > 0 && before.run.job === undefined
  if (staysStopped) {
    const run = { ...before.run, had: 0 }
    return withFact(withGroup(c, group.name, { run }), group.name, 'lapsed', before.lapsed && holds(run))
  }
  const hasGap = before.run.gap !== undefined
  if (hasGap && isInMaintenance(c, group.name) && before.run.known)
    return before.run.gap === 'old' ? c : withGroup(c, group.name, { run: { ...before.run, gap: 'old' } })
  const run = hasGap && want === 'run' ? closingGap(before.run) : before.run
  const draft = nextJob(run, group, want)
  // Maintenance forbids starts and stops, but not status checks.
  if (draft !== undefined && draft.op !== 'probe' && isInMaintenance(c, group.name)) return c // rule: no-jobs-in-maintenance
  if (draft === undefined) return awaitsEcho(c, group) ? { ...c, awaitsHeartbeat: true } : c
  const leased = draft.op === 'start' && group.resources[draft.first]!.address && leaseSeconds(c.config.timing) > 0
  const holdUntilMs = leased ? heldUntilMs(c) : undefined
  // The address would expire too soon, for example because a peer that has just come up has not acknowledged a heartbeat of
  // this node yet. Put off the start until the next heartbeat arrives.
  if (holdUntilMs !== undefined && holdUntilMs - nowMs < shortestLeaseMs(c.config.timing))
    return { ...c, awaitsHeartbeat: true }
  const job: Job = { ...draft, id: c.nextJob, group: group.name, holdUntilMs }
  const resources = namesOf(job, group)
  effects.push(note({ code: 'job-started', job, resources }), { type: 'run', job })
  // During repeated attempts the result of the readiness check stays, so that the next good result shows a repair.
  const begun = job.op === 'start' && run.retry.attempts === 0 ? withFact(c, group.name, 'unready', false) : c
  const noted = job.op === 'start' ? noteStart(begun, group, nowMs) : begun
  return withGroup({ ...noted, nextJob: c.nextJob + 1 }, group.name, { run: begin(run, job) })
}

/** Once per keepalive, probes silent peers on the service network, as long as a decision depends on whether they are alive. */
function ask(c: Cluster, nowMs: number, effects: Effect[]): Cluster {
  let { outside } = c
  for (const peer of c.members.peers.values()) {
    if (nowMs < nextAskMs(c, peer)) continue
    const before = outside.inquiries.get(peer.node) ?? neverAsked
    outside = { ...outside, inquiries: new Map(outside.inquiries).set(peer.node, { ...before, askedAtMs: nowMs }) }
    effects.push({ type: 'ask', node: peer.node, groups: askedAbout(c, peer.node), released: everReleased(c) })
  }
  return outside === c.outside ? c : { ...c, outside }
}

/**
 * The groups to check when a peer is silent: does any machine answer for their addresses? First come the groups of that peer,
 * then groups that do not run here, then the rest. Even groups that run here are checked: their addresses may have expired during
 * a pause of this node, and the peer may have taken them.
 */
function askedAbout(c: Cluster, node: NodeId): readonly GroupName[] {
  const urgency = (group: Group): number => (ownerOf(c, group) === node ? 0 : mightStart(c, group, node) ? 1 : 2)
  return [...c.config.groups].sort((a, b) => urgency(a) - urgency(b)).map(({ name }) => name)
}

const awaited: readonly string[] = ['deaf', 'pledged-no-start', 'no-verdict']

/**
 * True if the start of the group waits until a peer acknowledges one of our heartbeats, or has been up for some time. `decide` must then run at each heartbeat,
 * even if nothing else has changed.
 */
const awaitsEcho = (c: Cluster, group: Group): boolean => {
  const { run, assignment } = c.groups.get(group.name)!
  return (
    assignment.owner === c.config.self &&
    run.job === undefined &&
    run.up < group.resources.length &&
    obstacles(c, group).some(
      ({ code, node }) => awaited.includes(code) || (code === 'doubtful' && node === c.config.witness),
    )
  )
}

/** Saves what must survive a restart, and reserves numbers for future moves. Also saves at intervals, to notice a full disk. */
function save(c: Cluster, nowMs: number, effects: Effect[]): Cluster {
  const { disk } = c
  const due = nowMs >= nextSaveMs(c)
  if (disk.asked !== undefined && !disk.isRoutine && !due) return c // rule: routine-save-holds-nothing-up
  const highest = highestEpochCounter(c)
  const short = disk.saved.epochCeiling < highest + epochReserve / 2
  const { known } = c
  const pledgedTo = pledgesToSave(c)
  const noData = noDataToSave(c)
  const dirty = dirtyFlagsToSave(c, [...leftOutGroups(c), ...invalidGroups(c)]) // rule: record-is-saved-as-dirty-flag
  const lost = lostToSave(c)
  const bans = bansToSave(c)
  const releases = releasesToSave(c)
  const copies = c.copies.length > 0 ? c.copies : undefined
  const ages = agesToSave(c, nowMs)
  const want: Saved = {
    known,
    epochCeiling: short ? highest + epochReserve : disk.saved.epochCeiling,
    standby: c.standby,
    newestData: newestToSave(c),
    ...(noData && { noData }),
    ...(dirty && { dirty }),
    ...(lost && { lost }),
    ...(bans && { bans }),
    ...(c.pledgedBy && { pledgedBy: c.pledgedBy }),
    ...(c.records && { records: c.records }),
    ...(c.counters && { counters: c.counters }),
    ...(copies && { copies }),
    ...(ages && { ages }),
    ...(releases && { releases }),
    operatorStops: stopsToSave(c),
    failures: failuresToSave(c),
    moves: movesToSave(c),
    ...(pledgedTo === undefined ? {} : { pledgedTo }),
    ...(c.suspension === undefined ? {} : { suspension: c.suspension }), // rule: suspension-is-saved
  }
  const changed =
    !sameKnown(known, disk.saved.known) ||
    want.epochCeiling !== disk.saved.epochCeiling ||
    want.standby !== disk.saved.standby ||
    want.newestData !== disk.saved.newestData ||
    noData !== disk.saved.noData ||
    dirty !== disk.saved.dirty ||
    lost !== disk.saved.lost ||
    bans !== disk.saved.bans ||
    c.records !== disk.saved.records ||
    copies !== disk.saved.copies ||
    hasLowerRelease(c) ||
    c.pledgedBy !== disk.saved.pledgedBy ||
    want.operatorStops !== disk.saved.operatorStops ||
    want.failures !== disk.saved.failures ||
    want.moves !== disk.saved.moves ||
    pledgedTo !== disk.saved.pledgedTo ||
    want.suspension !== disk.saved.suspension
  const hasCounted = c.counters !== disk.saved.counters && disk.asked === undefined
  if (!due && !((changed || hasCounted) && disk.writable)) return c
  const isRoutine = !due && !changed
  effects.push({ type: 'save', saved: want, ...(isRoutine && { isRoutine }) })
  return { ...c, disk: { ...disk, asked: want, askedAtMs: nowMs, isRoutine } }
}

/** An optimisation: returns false if `decide` would change nothing, so that it can be skipped. */
export function mustDecide(before: Cluster, c: Cluster, event: Event, nowMs: number): boolean {
  if (event.type === 'tick' || isLagging(c, nowMs) !== c.lagging) return true
  if (c.members !== before.members && (c.awaitsHeartbeat || !samePeers(before, c))) return true
  return hasChanged(before, c, bookkeeping)
}

const samePeers = (a: Cluster, b: Cluster): boolean =>
  a.members.peers === b.members.peers || (countsVotesInStanding(b) && samePeersButVotes(a, b))

/**
 * True if `decide` can be skipped when a peer has changed only its list of dead nodes, because `assess` has already evaluated that
 * list. This saves time in a large cluster, where all peers report a death at the same moment. With fencing, during `tandem disarm`
 * and on the witness, `decide` reads the list itself, and must run.
 */
const countsVotesInStanding = ({ config, standing }: Cluster): boolean =>
  !config.fencing && !standing.disarmed && config.self !== config.witness

const samePeersButVotes = (a: Cluster, b: Cluster): boolean =>
  [...b.members.peers.values()].every(peer => sameButVotes(a.members.peers.get(peer.node)!, peer))

function sameButVotes(a: Peer, b: Peer): boolean {
  if (a === b) return true
  if (a.report === undefined || b.report === undefined || a.report.claims !== b.report.claims) return false
  const { report, ...rest } = b
  return (
    sameReport(a.report, { ...report, dead: a.report.dead }) &&
    Object.entries(rest).every(([key, value]) => a[key as keyof Peer] === value)
  )
}
