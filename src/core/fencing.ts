/**
 * Fencing: a node that seems dead may still run groups, so its power switch must confirm that it is off before another node takes
 * them. This file decides which nodes to switch off, and when. The daemon talks to the power switches.
 */

import { exactSpan } from '../common/duration.ts'
import { usualTurnMs } from '../common/fenceTurn.ts'
import type { Fenced } from '../common/reasons.ts'
import type { GroupName, Next, NodeId, Timing } from '../common/types.ts'
import { deadtimeOf, markFenced, type Peer } from '../membership/membership.ts'
import { sameEpoch } from '../resources/epoch.ts'
import type { Effect, Event, Order } from './events.ts'
import { isTurnUnsettled, shortTurnMs } from './fenceTurn.ts'
import { loneWaitMs } from './loneStart.ts'
import { type Ruling, refuse } from './refusals.ts'
import { otherNodes } from './rightNode.ts'
import { isUnproven, silence, silenceOf } from './silence.ts'
import { type Cluster, note, type Silence } from './state.ts'
import { byQuorum, quorumOf, votesAgainst } from './votes.ts'

/** Tells the daemon to switch off each dead node that must be fenced, and repeats that until it is confirmed. */
export function fence(c: Cluster, nowMs: number, effects: Effect[]): Cluster {
  if (!c.config.fencing) return c
  const fencing = new Map([...c.fencing].filter(([node]) => c.members.peers.get(node)?.health === 'dead'))
  let changed = fencing.size < c.fencing.size
  for (const peer of c.members.peers.values()) {
    const { node, boot } = peer
    const known = fencing.get(node)
    const before = known?.boot === boot ? known : undefined
    if (c.lagging || !mayFence(c, peer)) continue
    if (before !== undefined && nowMs < before.againAtMs) continue // rule: fence-again-after-a-while
    const firstAskedAtMs = before?.firstAskedAtMs ?? nowMs
    const { holdOffMs, againAtMs, shortMs } = nextTurn(c, peer, firstAskedAtMs, nowMs)
    fencing.set(node, { boot, firstAskedAtMs, againAtMs })
    changed = true
    if (before === undefined) effects.push(note({ code: 'fence', node, groups: groupsOf(c, node), holdOffMs }))
    effects.push({ type: 'fence', node, holdOffMs, ...(shortMs !== undefined && { shortMs }) })
  }
  return changed ? { ...c, fencing } : c
}

const groupsOf = (c: Cluster, node: NodeId): readonly GroupName[] =>
  c.config.groups.filter(({ name }) => c.groups.get(name)!.assignment.owner === node).map(({ name }) => name)

/**
 * May this node switch that peer off now? The daemon checks this again as long as an attempt lasts: the peer may be heard again,
 * or this node may lose contact to its ping nodes.
 */
export const mayFence = (c: Cluster, peer: Peer): boolean =>
  peer.health === 'dead' && mayTakeOnceOff(c, peer, silence(c, peer))

/** May this node take over the groups of that peer as soon as the peer is off? */
const mayTakeOnceOff = (c: Cluster, peer: Peer, silent: Silence): boolean =>
  !c.standby &&
  c.leaving === undefined &&
  !c.standing.isolated &&
  silent === 'not-fenced' &&
  !mayRunMaintained(c, peer) && // rule: no-fencing-in-maintenance
  isAgreedDead(c, peer) // rule: fence-only-with-quorum

/** May that node run a group in maintenance? Fencing would stop the group. */
const mayRunMaintained = (c: Cluster, { node, report }: Peer): boolean =>
  c.config.groups.some(({ name }) => {
    const state = report?.claims.get(name)?.state
    const held = c.groups.get(name)!.assignment.owner === node || (state !== undefined && state !== 'stopped')
    return held && c.standing.maintained.has(name)
  })

const isAgreedDead = (c: Cluster, { node }: Peer): boolean =>
  !byQuorum(c) || votesAgainst(c, node, c.decidedAtMs) >= quorumOf(c.config.nodes.length)

interface Turn {
  readonly holdOffMs: number
  readonly againAtMs: number
  /** The length of the turn, if it is a short one. */
  readonly shortMs?: number
}

/**
 * When this node may next try to switch off that peer. After a network split each node tries to switch off the other, and one must
 * survive. So time is divided into turns of `usualTurnMs`, and each node uses only every fourth turn. Both nodes count the turns
 * from a deadtime after their last contact, because they nearly agree on that moment, even after a restart.
 *
 * With `fence_turn`, turn 0 is replaced by a short turn for each node. All later turns keep their place and length, so a power switch
 * that is too slow for the short turn only delays the take-over.
 */
function nextTurn(c: Cluster, peer: Peer, firstAskedAtMs: number, nowMs: number): Turn {
  const zeroMs =
    byQuorum(c) || !wasHeardLately(c, peer) ? firstAskedAtMs : contactMs(c, peer) + deadtimeOf(c.members, peer) // rule: nodes-count-turns-alike
  const turns = (nowMs - zeroMs) / usualTurnMs
  const first = firstTurn(c, peer)
  const againAtMs = zeroMs + (Math.floor(turns) + 1) * usualTurnMs
  const shortMs = first < 2 ? shortTurnMs(c, peer) : undefined
  // Skip a turn that is half over: the rest is too short to switch off a node.
  if (shortMs !== undefined && nowMs <= zeroMs + (first + 0.5) * shortMs) {
    const beginMs = zeroMs + first * shortMs // rule: short-turns-follow-each-other
    return { holdOffMs: beginMs - nowMs, againAtMs: Math.max(againAtMs, beginMs + shortMs), shortMs }
  }
  const earliest = shortMs !== undefined && first === 0 ? 1 : 0 // rule: short-turn-replaces-turn-0
  const turn = first + 4 * Math.max(earliest, Math.ceil((turns - 0.5 - first) / 4)) // rule: nodes-take-turns-to-fence
  return { holdOffMs: zeroMs + turn * usualTurnMs - nowMs, againAtMs }
}

/** The last time at which this node and that one heard each other. */
function contactMs({ members }: Cluster, { node }: Peer): number {
  const { heardAtMs, countedAtMs } = members.traces.get(node)!
  return countedAtMs > Number.NEGATIVE_INFINITY ? Math.min(heardAtMs, countedAtMs) : heardAtMs
}

/**
 * The number of the first turn (time slot) in which this node may switch off that peer. If one node owns all groups, it goes first.
 * Otherwise the node that ha.cf lists first does. If their ha.cf files disagree on that, alphabetical order decides.
 *
 * If a group moved just before the nodes lost contact, both might think that they go first. So this node takes the third or fourth
 * turn if the peer has not confirmed every move. It does the same after a restart of this manager, which may have forgotten a move,
 * and in place of the first turn if the peer may count on a short turn that this node does not use. The scenes are
 * test/stories/fencing-moved-before-cut.txt and test/stories/fencing-restarted-after-move.txt.
 */
export function firstTurn(c: Cluster, peer: Peer): number {
  const { node, report } = peer
  const { groups, nodes, self } = c.config
  if (!wasHeardLately(c, peer)) return byQuorum(c) ? turnsToBoot : Number.POSITIVE_INFINITY // rule: no-fencing-before-peer-was-heard
  if (byQuorum(c)) return 0
  const moves = groups.map(({ name }) => c.groups.get(name)!.assignment)
  const isKnownThere = groups.every(({ name }, at) => {
    const told = report?.claims.get(name)?.assignment
    return told !== undefined && sameEpoch(told.epoch, moves[at]!.epoch) // rule: nodes-agree-who-fences-first
  })
  const isRestarted = c.members.traces.get(node)!.heardAtMs < c.members.bornAtMs
  if (!isKnownThere || isRestarted) return self === nodes[0] ? 2 : 3 // rule: disputed-turns-come-later
  const holders = new Set(moves.map(({ owner }) => owner))
  const votes = [c.config.reversed, report?.reversed].filter(Boolean).length
  const mayBeNews = c.members.traces.get(node)!.countedAtMs < c.members.bornAtMs + c.config.timing.keepaliveMs
  if (holders.size > 1 && votes > 0 && mayBeNews) return self === nodes[0] ? 2 : 3 // the peer may not know our order of nodes yet
  const [first] = holders.size === 1 ? holders : votes === 2 ? nodes.toReversed() : nodes
  if (first === node) return 1
  return isTurnUnsettled(c, peer) ? (self === nodes[0] ? 2 : 3) : 0 // rule: unsettled-turn-comes-later
}

/** With three or more nodes, a node that was never heard is fenced only after this many turns (10 minutes): it may be booting. */
const turnsToBoot = 20

/**
 * True if that node has sent a heartbeat since this manager started, or shortly before. If not, it may have been fenced earlier,
 * and be under repair now.
 */
const wasHeardLately = ({ members }: Cluster, { node, gen }: Peer): boolean =>
  gen > 0 && members.traces.get(node)!.heardAtMs > members.bornAtMs - 10 * usualTurnMs

/** A power switch has confirmed that a dead node is off. */
export function confirmedOff(c: Cluster, node: NodeId, nowMs: number): Next<Cluster, Effect> {
  const fencing = new Map(c.fencing)
  fencing.delete(node)
  // The node may have started again since fencing was requested. It counts as fenced only if `boot`, which changes at each start, is
  // still the same.
  const request = c.fencing.get(node)
  if (request?.boot !== c.members.peers.get(node)?.boot) return [{ ...c, fencing }, []]
  const how: Fenced = { by: 'switch', afterMs: nowMs - request!.firstAskedAtMs }
  const members = markFenced(c.members, node, how)
  return [{ ...c, members, fencing }, members === c.members ? [] : [note({ code: 'fenced', node, how })]]
}

/**
 * After how much silence to ask the management board of a node whether the node is off. That is 2 s before warntime, because the
 * fence program needs about 2 s to answer, but never before a heartbeat has been missed.
 */
export const askAfterMs = ({ keepaliveMs, warntimeMs }: Timing): number =>
  Math.max(1_000, 1.5 * keepaliveMs, warntimeMs - 2_000)

/** A power switch says that a late node is off. The node then counts as dead at once, before deadtime is over. */
export function foundOff(
  c: Cluster,
  { node, boot, askedAtMs }: Extract<Event, { type: 'off' }>,
  nowMs: number,
): Next<Cluster, Effect> {
  const { peers, traces } = c.members
  const peer = peers.get(node)
  const heardAtMs = traces.get(node)?.heardAtMs ?? Number.POSITIVE_INFINITY
  if (peer?.health !== 'late' || peer.boot !== boot || heardAtMs >= askedAtMs) return [c, []]
  if (!mayTakeOnceOff(c, peer, silenceOf(c, peer, nowMs))) return [c, []] // rule: early-off-needs-same-conditions
  const how: Fenced = { by: 'switch', afterMs: nowMs - askedAtMs }
  const dead = note({ code: 'node-dead', node, silentMs: nowMs - heardAtMs, neverSeen: false })
  return [{ ...c, members: markFenced(c.members, node, how) }, [dead, note({ code: 'fenced', node, how })]]
}

/** `tandem fence confirm NODE`: an operator declares that the node is off. It counts as fenced until it is heard again. */
export function confirmFenced(c: Cluster, { node, reason }: Extract<Order, { verb: 'fence-confirm' }>): Ruling {
  const peer = c.members.peers.get(node)
  const against = whyNotConfirmed(c, node, peer)
  if (against !== undefined) return [c, refuse(against)]
  if (peer!.fenced) return [c, { ok: true, groups: [], text: `${node} counts as fenced already` }]
  const others = [...c.members.peers.values()].filter(({ health }) => health === 'up' || health === 'late')
  const there = others.map(other => other.node).join(' and ')
  const more = there === '' ? '' : `; ${there} cannot know that: type the same order there too`
  const members = markFenced(c.members, node, { by: 'operator', reason })
  return [
    { ...c, members },
    { ok: true, groups: [], text: `${node} counts as off on this node${more}` },
  ]
}

function whyNotConfirmed(c: Cluster, node: NodeId, peer: Peer | undefined): string | undefined {
  const { nodes, fencing, timing, self } = c.config
  if (!fencing)
    return 'ha.cf has no fence line, so no node has to be fenced; to see why a group does not start, type: tandem status'
  if (node === self)
    return `${node} is this node; once it is off, type on ${otherNodes(c)}: tandem fence confirm ${node} --reason WHY`
  if (peer === undefined) return `no node ${node}; ha.cf lists ${nodes.join(', ')}`
  if (node === c.config.witness) return `${node} is the witness: it runs no groups, so it need not be fenced`
  if (peer.left) return `${node} has been shut down, so it need not be fenced`
  if (peer.health === 'unseen')
    return `this node still waits for the first heartbeat of ${node}; try again ${exactSpan(loneWaitMs(c.config) ?? timing.initdeadMs)} after the start of this node`
  if (peer.health !== 'dead') return `${node} is not dead: this node has heard it within deadtime` // rule: only-dead-nodes-are-confirmed
  return isUnproven(c, peer) ? `${node} is not off: it sends heartbeats, but does not hear this node` : undefined // rule: sender-is-not-off
}
