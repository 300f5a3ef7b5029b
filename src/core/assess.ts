/**
 * Second phase of a step: is this node cut off, and may it take groups from silent nodes?
 *
 * If the heartbeats of this node do not reach most other nodes, it stops its groups before they take over. If this node is not
 * allowed to take over from a silent peer, it says so in its heartbeats (`startsNothing`). If the network has failed in one
 * direction only, the peer still receives these heartbeats, and knows that it can keep its groups.
 */

import { sameEntries } from '../common/collections.ts'
import { stopMarginMs } from '../common/lease.ts'
import type { Isolation } from '../common/reasons.ts'
import type { Next, NodeId, Timing } from '../common/types.ts'
import { afterIsolation } from '../membership/judgement.ts'
import { deadtimeOf, type Peer, warntimeOf } from '../membership/membership.ts'
import { safetyClass } from '../resources/safetyClass.ts'
import { adoptNewTimes, holdingTimes, mayPledge, obeysPings } from './changedFiles.ts'
import { updateConnectivity } from './connectivity.ts'
import type { ClusterConfig, Effect, Known } from './events.ts'
import { keepLost, withoutNewDeadtime } from './lostNodes.ts'
import type { Note } from './note.ts'
import { hasPledge, wokeReplaced } from './pledges.ts'
import {
  answerAgeMs,
  decidesAlone,
  hasStoppedAnswering,
  isGone,
  isSilent,
  isUnproven,
  mightStart,
  otherVersions,
  policyTowards,
  silenceOf,
  takeoverGoesOn,
  waitsByChoice,
} from './silence.ts'
import { type Cluster, neverAsked, noEffects, type Silence, type Standing } from './state.ts'
import { isDisarmed, keepPeerPledges, maintainedNow, mayHoldOnUntilMs, suspensionNotes } from './suspension.ts'
import { announceEnds } from './suspensionMerge.ts'
import { byQuorum, pingedAtMs, quorumOf, safeUntilMs, supportedAtMs, voteAgeMs, votesAgainst } from './votes.ts'

export function assess(before: Cluster, c: Cluster, nowMs: number): Next<Cluster, Effect> {
  const told = announceEnds(keepPeerPledges(before, keepLost(before, c)))
  const [judged, notes] = judgeStanding(before, adoptNewTimes(told), nowMs)
  return [updateConnectivity(judged, before, nowMs), notes]
}

/**
 * Updates `standing`: whether this node is cut off, and whether it may take over from silent nodes. To save time, this is skipped
 * if none of the inputs has changed.
 */
function judgeStanding(before: Cluster, c: Cluster, nowMs: number): Next<Cluster, Effect> {
  const isSame =
    c.standby === before.standby &&
    c.disk.writable === before.disk.writable &&
    c.members === before.members &&
    c.outside === before.outside &&
    c.lost === before.lost &&
    !isSuspensionChanged(before, c)
  const mayExpire = byQuorum(c) && c.standing.silences.size > 0 // reports that a node is dead expire without an event
  if (isSame && !mayExpire) return [c, noEffects]
  const standing = judge(c, nowMs)
  if (standing === c.standing) return [c, suspensionNotes(before, c)]
  // When this node is no longer cut off, it distrusts the old reports of its peers: they may have taken its groups meanwhile.
  const back = c.standing.isolated !== false && standing.isolated === false // rule: distrust-reports-after-isolation
  const awake = back ? { ...c, members: withoutNewDeadtime(c, afterIsolation(c.members)) } : c
  const next = { ...awake, standing: back ? judge(awake, nowMs) : standing }
  return [next, [...suspensionNotes(before, next), ...notesOf(c, next)]]
}

const isSuspensionChanged = (a: Cluster, b: Cluster): boolean =>
  a.suspension !== b.suspension || a.disk.saved.suspension !== b.disk.saved.suspension

const lives = (silence: Silence | undefined): boolean =>
  silence === 'answers' || silence === 'alive' || silence === 'deserted'

function notesOf(was: Cluster, now: Cluster): readonly Effect[] {
  const notes: Note[] = []
  const { isolated } = now.standing
  const isFirst = isolated === 'outvoted' && [...now.members.peers.values()].every(({ gen }) => gen === 0)
  if (isolated !== was.standing.isolated)
    notes.push(isolated ? { code: 'isolated', why: isolated, ...(isFirst && { isFirst }) } : { code: 'isolated-over' })
  for (const [node, silence] of now.standing.silences) {
    if (silence === was.standing.silences.get(node)) continue
    if (lives(silence) && !lives(was.standing.silences.get(node)))
      notes.push({ code: 'split', node, by: now.outside.inquiries.get(node)?.by ?? 'something answers' })
    if (silence === 'unable-to-ask')
      notes.push({ code: 'unable-to-ask', node, why: now.outside.inquiries.get(node)?.by ?? 'nothing could be asked' })
  }
  return notes.map(note => ({ type: 'note', note }))
}

/**
 * What this node may do when its manager starts. The previous manager may have pledged to start no groups, and the peers may
 * still rely on that. So, if the settings allow such a pledge, it counts as having lasted until now
 * (test/stories/pledge-over-new-files.txt).
 */
export function standingAtStart(config: ClusterConfig, known: Known, nowMs: number): Standing {
  const hasPledged = mayPledge(config) || known.mayPledge // rule: pledge-outlives-changed-files
  const pledgeEndedMs = hasPledged ? nowMs : Number.NEGATIVE_INFINITY
  return {
    isolated: false,
    startsNothing: false,
    pledgeEndedMs,
    isIdle: false,
    idleUntilMs: pledgeEndedMs,
    silences: new Map(),
    disarmed: false,
    maintained: new Set(),
  }
}

/**
 * Judges whether this node is cut off, and whether it may take groups from dead peers.
 *
 * The silence of a peer is measured up to `readMarkAtMs`, when the heartbeat process last read all its sockets. Heartbeats that came
 * later may still be unread, so measuring up to `nowMs` could make a living peer seem dead.
 */
export function judge(c: Cluster, nowMs: number): Standing {
  const { standing, members } = c
  // A manager that has fallen behind has unread heartbeats, and could wrongly think that it is cut off. It keeps its last result.
  const isolated = c.readMarkWasLate ? standing.isolated : isolationOf(c)
  const startsNothing = isolated !== false || [...members.peers.values()].some(peer => forbidsStarts(c, peer))
  const pledgeEndedMs = standing.startsNothing && !startsNothing ? nowMs : standing.pledgeEndedMs
  const isIdle = startsNothing || c.standby || !c.disk.writable
  const idleUntilMs = standing.isIdle && !isIdle ? nowMs : standing.idleUntilMs
  const disarmed = isDisarmed(c)
  const maintained = maintainedNow(c)
  const silences = new Map<NodeId, Silence>()
  const dead = [...members.peers.values()].filter(peer => peer.health === 'dead')
  if (dead.length > 0) {
    const judged = { ...c, standing: { ...standing, startsNothing, pledgeEndedMs, idleUntilMs } }
    for (const peer of dead) silences.set(peer.node, silenceOf(judged, peer, nowMs))
  }
  const same =
    standing.isolated === isolated &&
    standing.startsNothing === startsNothing &&
    standing.isIdle === isIdle &&
    standing.pledgeEndedMs === pledgeEndedMs &&
    standing.disarmed === disarmed &&
    standing.maintained.size === maintained.length &&
    maintained.every(group => standing.maintained.has(group)) &&
    sameEntries(standing.silences, silences)
  if (same) return standing
  const told = { isolated, startsNothing, pledgeEndedMs, isIdle, idleUntilMs }
  return { ...told, silences, disarmed, maintained: new Set(maintained) }
}

/**
 * True if this node must not start any group while that peer is silent. This node then pledges in its heartbeats to start nothing
 * (`startsNothing`), even before deadtime is over. If the peer still receives them, it knows that it can keep its addresses.
 */
function forbidsStarts(c: Cluster, peer: Peer): boolean {
  const { config, members, outside } = c
  if (peer.node === config.witness || isGone(c, peer) || !isSilent(c, peer)) return false // rule: unheard-witness-forbids-nothing
  if (!decidesAlone(c, peer)) return isHeardByMost(c, peer) // rule: peer-heard-by-others-forbids-starts
  if (config.fencing) return false
  if (isUnproven(c, peer)) return true
  if (hasOnlyDataToTake(c, peer)) return true // rule: waiting-for-data-is-reported
  const policy = policyTowards(c, peer)
  if (policy !== 'ask') return policy === 'wait'
  const { outcome, sentAtMs } = outside.inquiries.get(peer.node) ?? neverAsked
  if (members.readMarkAtMs - sentAtMs > answerAgeMs(config.timing)) return false
  if (outcome === 'unable') return !takeoverGoesOn(c, peer) // rule: failed-probe-causes-no-pledge
  if (outcome === 'answered') return !hasStoppedAnswering(c, peer) // rule: pledge-ends-with-the-answers
  return outcome === 'alive' && !hasAddressOnlyGroup(c, peer)
}

/** True if only an operator may order each group that this node could take from that peer. */
function hasOnlyDataToTake(c: Cluster, { node }: Peer): boolean {
  if (byQuorum(c)) return false
  const groups = c.config.groups.filter(group => mightStart(c, group, node))
  return groups.length > 0 && groups.every(group => group.unprotected || waitsByChoice(c, group)) // rule: only-waiting-groups-allow-pledge
}

/**
 * True if a peer that seems dead from here is alive for most other nodes: they had enough time to declare it dead, and did not.
 * Then only the network path from that peer to this node is broken.
 */
function isHeardByMost(c: Cluster, peer: Peer): boolean {
  const { members, config } = c
  const { readMarkAtMs, bornAtMs } = members
  if (peer.health !== 'dead' || hasPledge(c, peer.node)) return false
  const sinceStartMs = config.timing.initdeadMs + voteAgeMs(config.timing)
  const isNew = ({ node, health, upSinceMs }: Peer): boolean =>
    node !== peer.node && health !== 'dead' && readMarkAtMs - upSinceMs < sinceStartMs
  const silentMs = readMarkAtMs - members.traces.get(peer.node)!.heardAtMs
  if (silentMs < deadtimeOf(members, peer) + voteAgeMs(config.timing) || readMarkAtMs - bornAtMs < sinceStartMs)
    return false
  const newPeers = [...members.peers.values()].filter(isNew).length
  // Count reports that the peer is dead for a whole deadtime, longer than usual: their senders may send heartbeats less often.
  const votes = votesAgainst(c, peer.node, readMarkAtMs, config.timing.deadtimeMs)
  return votes + newPeers < quorumOf(config.nodes.length)
}

/**
 * Is there a group of only addresses that this node could take from that peer? It may take such a group even while the host of
 * the peer is alive, provided that none of the addresses answers.
 */
const hasAddressOnlyGroup = (c: Cluster, { node }: Peer): boolean =>
  !byQuorum(c) && c.config.groups.some(group => safetyClass(group) === 'at-least-one' && mightStart(c, group, node))

function isolationOf(c: Cluster): Isolation | false {
  const { members, config } = c
  if (members.readMarkAtMs - members.twinAtMs < config.timing.deadtimeMs) return 'copy'
  if (otherVersions(c).length > 0) return 'version' // rule: give-way-to-other-version
  const runsGroups = config.self !== config.witness
  return runsGroups && members.readMarkAtMs >= mayHoldOnUntilMs(c) && cutOff(c)
}

/** Why this node is cut off; false if it is not. After a start or a pause, it waits for heartbeats for a warntime first. */
function cutOff(c: Cluster): Isolation | false {
  const { members, config } = c
  const { warntimeMs } = holdingTimes(c)
  const listeningMs = Math.max(members.bornAtMs, members.wokeAtMs) // rule: listen-before-isolation
  const lost = (sinceMs: number): boolean => {
    const lostMs = members.readMarkAtMs - Math.max(sinceMs, listeningMs)
    return lostMs >= warntimeMs && lostMs >= isolationMs(c)
  }
  if (wokeReplaced(c)) return 'outvoted' // rule: replaced-node-stops
  // A peer acknowledges our heartbeat only in its own next one, so allow one keepalive more before the contact counts as lost.
  if (byQuorum(c)) return lost(supportedAtMs(c) + config.timing.keepaliveMs) && 'outvoted' // rule: minority-is-isolated
  const [peer] = members.peers.values()
  if (peer === undefined) return false
  if (!lost(members.traces.get(peer.node)!.heardAtMs)) return isPeerTakingOver(c, peer, listeningMs) && 'unheard' // rule: heard-peer-prevents-isolation
  const isSeen = c.config.pings.length > 0 || peer.gen > 0
  return obeysPings(c) && isSeen && lost(pingedAtMs(c)) && 'alone' // rule: no-peer-and-no-ping-is-isolated
}

/** How long a node is without contact before it is isolated: a warntime, or longer if its peers send heartbeats less often. */
function isolationMs(c: Cluster): number {
  const timing = holdingTimes(c)
  const each = [...c.members.peers.values()].map(peer => warntimeOf({ timing }, peer)).sort((a, b) => a - b)
  const takers = byQuorum(c) ? quorumOf(c.config.nodes.length) : 1
  return each[takers - 1] ?? timing.warntimeMs // rule: isolation-waits-for-slow-heartbeats
}

/**
 * Handles a one-way failure: the heartbeats of the peer arrive, but ours do not reach it. True if the peer is about to take over,
 * so that this node must stop its groups. The result stays false as long as is safe, because the peer may still report that it will
 * not take over.
 */
function isPeerTakingOver(c: Cluster, peer: Peer, listeningMs: number): boolean {
  const { members, config } = c
  // A peer with fence lines switches this node off before it takes over.
  if (config.fencing && peer.report?.fences) return false // rule: only-a-fencing-peer-is-trusted
  if ((peer.health !== 'up' && peer.health !== 'late') || isSilent(c, peer)) return false
  if (![...c.groups.values()].some(({ run }) => run.live > 0)) return false
  const timing = holdingTimes(c)
  // The latest heartbeat of the peer must show that ours are missing. Otherwise the peer has only died, and this node must keep its
  // groups (test/stories/dead-peer-is-not-deaf.txt).
  const { heardAtMs, countedAtMs } = members.traces.get(peer.node)!
  if (heardAtMs - countedAtMs < 1.5 * config.timing.keepaliveMs) return false // rule: silent-peer-is-not-deaf
  // A peer that has paused counts our silence anew, and needs a moment before it acknowledges our heartbeats again.
  const metMs = Math.max(peer.upSinceMs, members.traces.get(peer.node)!.wokeAtMs, listeningMs) + voteAgeMs(timing)
  return members.readMarkAtMs >= Math.max(safeUntilMs(c, peer) - addressReleaseMs(timing), metMs)
}

/**
 * How long before a possible take-over this node must begin to release its addresses.
 *
 * The release needs at least a keepalive plus 200 ms. With a long deadtime this node begins earlier, because the kernel may remove
 * an expired address late (`stopMarginMs`). With a very short deadtime it begins later, so that a single lost heartbeat does not
 * make it release its addresses.
 */
export function addressReleaseMs(timing: Timing): number {
  const { keepaliveMs, warntimeMs, deadtimeMs } = timing
  const leaseMs = stopMarginMs(timing)
  const wantedMs = Math.max(keepaliveMs + 200, Math.min(deadtimeMs - warntimeMs - keepaliveMs, leaseMs))
  return Math.min(wantedMs, deadtimeMs - 3.5 * keepaliveMs)
}
