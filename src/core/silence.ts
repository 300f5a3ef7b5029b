/**
 * May groups be taken from a node that is silent?
 *
 * With three nodes or more, a group is taken from a silent node only when a quorum calls that node dead. Two nodes have no
 * quorum, so a ping node shows which of them is cut off. If both still reach a ping node, each might take over from the other. So
 * with `split_policy ask`, a node first checks on the service network whether the silent node is alive.
 */

import { hasOnlyLeases, leaseMs, silentAfterMs } from '../common/lease.ts'
import { confirmAdvice, silentAlive } from '../common/reasons.ts'
import { type Group, type NodeId, type Report, type SplitPolicy, splitPolicies, type Timing } from '../common/types.ts'
import { deadtimeOf, type Heard, hasOtherVersion, type Peer, warntimeOf } from '../membership/membership.ts'
import { hasData, isFencedByRecord, isStorage, safetyClass } from '../resources/safetyClass.ts'
import { holdingTimes } from './changedFiles.ts'
import type { Risk } from './events.ts'
import { isStoppedByOperator } from './operatorStops.ts'
import { hasPledge } from './pledges.ts'
import { type Cluster, groupState, type Inquiry, neverAsked, type Silence } from './state.ts'
import { isProtected, mayRun } from './suspension.ts'
import { disarmedText } from './suspensionOrders.ts'
import { byQuorum, isPair, pingedAtMs, quorumOf, votesAgainst } from './votes.ts'

/** Why groups must not be taken from that dead peer; `free` if they may, or if the peer is not dead. */
export const silence = (c: Cluster, peer: Peer): Silence => c.standing.silences.get(peer.node) ?? 'free'

/** True if it is safe to assume that the dead peer runs no resource of this group. */
export const isFree = (c: Cluster, group: Group, peer: Peer): boolean => silenceFor(c, group, peer) === 'free'

/**
 * Why this group must not be taken from that dead peer, or `free`. Two exceptions free a single group: during `tandem disarm`, the
 * peer is known not to run it; or the host of the peer is alive, but the group has only addresses, and none answers.
 */
export function silenceFor(c: Cluster, group: Group, peer: Peer): Silence {
  const told = silence(c, peer)
  const why = told === 'disarmed' && !mayRun(c, group.name, peer) ? verdictOn(c, peer, c.decidedAtMs) : told
  const mine = group.homes[0] === c.config.self
  const unheld = (why === 'deserted' || (why === 'alive' && mine)) && !byQuorum(c) && !hasPledgedNoStart(c, peer) // rule: only-home-takes-beside-live-host
  if (unheld && safetyClass(group) === 'at-least-one') return 'free' // rule: no-data-taken-from-live-host
  return seemsOff(why) && waitsUnfenced(c, group, peer) ? 'waits' : why // rule: no-data-taken-without-fencing
}

/** Nothing indicates that the silent peer is alive. */
export const seemsOff = (why: Silence): boolean => why === 'free' || why === 'pledged-no-start'

/** The group stays with that silent node, because the node may still write to the storage. */
export function waitsUnfenced(c: Cluster, group: Group, peer: Peer): boolean {
  if (peer.health !== 'dead' || peer.left || peer.fenced) return false
  if (hasLeftStorage(c, group, peer)) return true // rule: storage-left-in-maintenance-waits
  return waitsFor(c, group, c.config.self, peer.node) && mayHold(c, group, peer)
}

/** Tandem was stopped there during a maintenance, and has left the storage in use. No watchdog resets that host. */
function hasLeftStorage({ config }: Cluster, group: Group, { report }: Peer): boolean {
  if (config.fencing || config.unfencedTakeover || !report?.leaving) return false
  const isHeld = (report.claims.get(group.name)?.state ?? 'stopped') !== 'stopped'
  const isOpen = group.resources.some(one => isStorage(one) && !isFencedByRecord(one, group, config))
  return isHeld && isOpen && report.suspension?.groups.includes(group.name) === true
}

/** `unfenced_takeover no` makes each group with storage wait, also a protected one. */
export const waitsByChoice = ({ config }: Cluster, group: Group): boolean =>
  config.unfencedTakeover === false && !config.fencing && hasData(group)

/** Each node judges that by its own files and its own watchdog, and tells the others. 0.5.0 takes over all the same. */
export const isUnprotectedOn = ({ config, members }: Cluster, group: Group, node: NodeId): boolean =>
  (node === config.self ? group : members.peers.get(node)?.report?.claims.get(group.name))?.unprotected === true

/** Is it sure that `taker` leaves the group to an operator if `holder` falls silent? */
export function waitsFor(c: Cluster, group: Group, taker: NodeId, holder: NodeId): boolean {
  const { self, unfencedTakeover, fencing } = c.config
  if (waitsByChoice(c, group) || isUnprotectedOn(c, group, taker)) return true // rule: unprotected-storage-waits
  // The watchdog of this node does not stop the writes of a holder that has none.
  return taker === self && unfencedTakeover === undefined && !fencing && isUnprotectedOn(c, group, holder) // rule: holder-tells-of-missing-protection
}

/** Might that silent node be running the group? In a pair, always: an operator may have moved it there unknown to this node. */
function mayHold({ config, groups }: Cluster, { name, homes }: Group, { node, report }: Peer): boolean {
  if (isPair(config)) return node !== config.witness
  const claim = report?.claims.get(name)
  if (groups.get(name)!.assignment.owner === node) return true
  if (claim === undefined) return homes.includes(node) // rule: unheard-voter-holds-nothing
  return claim.state !== 'stopped' || claim.assignment.owner === node
}

export function silenceOf(c: Cluster, peer: Peer, nowMs: number): Silence {
  if (peer.node === c.config.witness) return 'free' // rule: witness-holds-nothing
  const bound = !peer.left && !peer.fenced && isProtected(c, peer)
  return bound ? 'disarmed' : verdictOn(c, peer, nowMs)
}

/**
 * True if that peer was fenced or shut down. A shutdown notice from before this manager started counts only with fencing. The peer
 * may be up again by now, but with fencing it cannot start the groups of this node without first switching this node off.
 */
export const isGone = ({ config }: Cluster, { left, fenced, report }: Peer): boolean =>
  left || fenced !== undefined || (config.fencing && report?.left === true) // rule: no-fencing-after-shutdown

/** What a take-over depends on. The decision observes these facts; the promise of `takeover.ts` expects them. */
export interface Evidence {
  readonly isGone: boolean
  readonly fencing: boolean
  readonly byQuorum: boolean
  /** See `decidesAlone`. */
  readonly isAlone: boolean
  readonly lacksPing: boolean
  readonly hasPledge: boolean
  readonly isUnproven: boolean
  readonly policy: SplitPolicy
  readonly probes: () => Silence
  readonly isOutvoted: boolean
  readonly hasPledgedNoStart: boolean
}

/** Whether groups may be taken from a silent node (`free`), or why not. The first line that applies counts. */
export function verdictBy(x: Evidence): Silence {
  if (x.isGone) return 'free'
  if (x.fencing && !x.byQuorum && x.lacksPing) return 'no-ping' // rule: fencing-needs-ping-node
  if (x.fencing) return 'not-fenced' // rule: fence-before-takeover
  if (x.hasPledge) return 'has-pledge' // rule: node-with-pledge-keeps-its-groups
  const why = x.isAlone ? verdictAlone(x) : 'free' // rule: two-node-rules-not-for-quorum
  if (why !== 'free') return why
  if (x.isOutvoted) return 'outvoted' // rule: quorum-confirms-death
  return x.hasPledgedNoStart ? 'pledged-no-start' : 'free'
}

function verdictAlone(x: Evidence): Silence {
  if (x.isUnproven) return 'unproven'
  if (x.lacksPing) return 'no-ping' // rule: takeover-needs-ping-node
  const { policy } = x
  if (policy === 'take') return 'free' // rule: split-policy-decides
  return policy === 'wait' ? 'waits' : x.probes()
}

/** The verdict on that silent peer. `tandem disarm` is not considered here. */
const verdictOn = (c: Cluster, peer: Peer, nowMs: number): Silence =>
  verdictBy({
    isGone: isGone(c, peer), // rule: node-that-left-holds-nothing
    fencing: c.config.fencing,
    byQuorum: byQuorum(c),
    isAlone: decidesAlone(c, peer),
    lacksPing: reachesNoPing(c),
    hasPledge: hasPledge(c, peer.node),
    isUnproven: isUnproven(c, peer),
    policy: policyTowards(c, peer),
    probes: () => answerOf(c, peer),
    isOutvoted: byQuorum(c) && votesAgainst(c, peer.node, nowMs) < quorumOf(c.config.nodes.length),
    hasPledgedNoStart: hasPledgedNoStart(c, peer),
  })

/**
 * Do recent heartbeats show that the peer lives, but does not hear this node? The first heartbeats after a boot always show that, so
 * they stop counting at the first one with an acknowledgement. That is safe: the peer is not dead until a deadtime after that one.
 */
export function isUnproven({ members }: Cluster, peer: Peer): boolean {
  const { unprovenAtMs, heardAtMs } = members.traces.get(peer.node)!
  const isRecent = unprovenAtMs > heardAtMs && members.readMarkAtMs - unprovenAtMs < deadtimeOf(members, peer)
  return isRecent || hasOtherVersion(members, peer)
}

/** The peers that may take over because they cannot read the heartbeats of this node. A witness takes nothing over. */
export const otherVersions = ({ members, config }: Cluster): readonly NodeId[] =>
  [...members.peers.values()]
    .filter(peer => peer.node !== config.witness && hasOtherVersion(members, peer))
    .map(({ node }) => node)

export const hasPledgedNoStart = ({ members, standing }: Cluster, peer: Peer): boolean =>
  standing.startsNothing ||
  members.readMarkAtMs - Math.max(standing.idleUntilMs, standing.pledgeEndedMs) < deadtimeOf(members, peer)

export const isOtherList = ({ config }: Cluster, nodes: readonly NodeId[]): boolean =>
  nodes.length !== config.nodes.length || nodes.some((node, at) => node !== config.nodes[at])

/**
 * What counts of the report of a peer. `tandem-beat` has dropped what a witness may not say.
 * The witness has neither haresources nor `fence` lines, so the hashes that differ for that reason are set to ours.
 */
export function admitted({ config }: Cluster, { from, report }: Heard): Report {
  const { self, witness, groupsDigest } = config
  if (from !== witness && self !== witness) return report
  const isAlike = from === witness ? report.configDigest === config.witnessDigest : report.fences
  return { ...report, groupsDigest, configDigest: isAlike ? config.configDigest : report.configDigest }
}

/**
 * Does ha.cf of that peer list other nodes than ha.cf here? Each heartbeat contains that list. If none has arrived, a peer that
 * used to form a pair with this node is assumed to still have the old ha.cf.
 */
export function listsOtherNodes(c: Cluster, peer: Peer): boolean {
  const { unprovenAtMs, unprovenNodes, heardAtMs } = c.members.traces.get(peer.node)!
  const nodes = unprovenAtMs > heardAtMs ? unprovenNodes : peer.report?.nodes // rule: unheard-peer-may-have-other-nodes
  if (nodes === undefined) return byQuorum(c) && peer.node === c.known.partner // rule: former-partner-may-list-a-pair
  return isOtherList(c, nodes)
}

/**
 * True if this node must judge that silent peer by the rules for two nodes, without the votes of a quorum. That also applies in a larger
 * cluster if the ha.cf of the peer lists other nodes, because the peer may believe that it is one of a pair.
 */
export const decidesAlone = (c: Cluster, peer: Peer): boolean => !byQuorum(c) || listsOtherNodes(c, peer)

/**
 * The `split_policy` of this node or of that peer, whichever is more careful. A peer that this manager has not heard may still
 * use the `split_policy` from before the last change of ha.cf.
 */
export function policyTowards(c: Cluster, peer: Peer): SplitPolicy {
  const least = listsOtherNodes(c, peer) ? 'ask' : 'take'
  const all = [least, c.config.splitPolicy, peer.report?.splitPolicy ?? c.known.splitPolicy] as const
  return splitPolicies[Math.max(...all.map(policy => splitPolicies.indexOf(policy)))]!
}

const reachesNoPing = (c: Cluster): boolean =>
  c.config.pings.length > 0 && c.members.readMarkAtMs - pingedAtMs(c) >= c.config.timing.warntimeMs

/**
 * Whether a silent peer is alive, judging by the probes (ARP, ping) on the service network. After an answer it counts as alive for
 * a deadtime, or for its lease. It counts as dead only if a recent probe got no answer.
 */
function answerOf(c: Cluster, peer: Peer): Silence {
  const { node, gen } = peer
  const inquiry = c.outside.inquiries.get(node)
  const { keepaliveMs } = c.config.timing
  const deadtimeMs = deadtimeOf(c.members, peer)
  const { readMarkAtMs, bornAtMs } = c.members
  if (inquiry?.outcome === undefined) return 'asking'
  const answerEndsMs = inquiry.answeredAtMs + (isLastLease(c, peer) ? leaseOf(c, peer) : deadtimeMs) // rule: last-answer-counts-for-a-lease
  if (readMarkAtMs < answerEndsMs) return 'answers' // rule: answer-proves-life
  if (takeoverGoesOn(c, peer)) return 'free' // rule: failed-probe-pauses-no-takeover
  if (inquiry.outcome === 'unable') return isAsking(c, inquiry) ? 'unable-to-ask' : 'asking' // rule: unable-to-ask-proves-nothing
  // The peer may have answered a probe just before this manager started. So probe for a whole deadtime before it counts as off.
  if (readMarkAtMs - bornAtMs < deadtimeMs) return 'asking' // rule: new-manager-waits-for-answers
  if (readMarkAtMs - inquiry.sentAtMs > answerAgeMs(c.config.timing) + delayMs(inquiry)) return 'asking' // rule: inquiry-expires
  if (readMarkAtMs - (inquiry.endedAtMs ?? readMarkAtMs) > answerAgeMs(c.config.timing)) return 'asking' // rule: pause-makes-probes-old
  if (readMarkAtMs - inquiry.aliveAtMs < deadtimeMs) {
    if (gen === 0) return 'answers' // its host is up but was never heard, so it may be about to start the groups too
    // The home goes first, so that two living nodes without heartbeats do not start the addresses together.
    const homeTakesMs = Math.max(answerEndsMs, c.members.traces.get(node)!.heardAtMs + deadtimeMs)
    return readMarkAtMs < homeTakesMs + 3 * keepaliveMs ? 'alive' : 'deserted'
  }
  return 'free'
}

/** The exact lease for the deadtime that the peer has announced. */
const leaseOf = (c: Cluster, peer: Peer): number =>
  leaseMs({ ...c.config.timing, deadtimeMs: deadtimeOf(c.members, peer) })

/**
 * True if the answers of the silent peer may come from its *last lease*: its daemons have died, and its addresses answer until their
 * lease ends (test/stories/exact-lease-all-killed.txt). An answer more than a deadtime after its last heartbeat rules that out: then
 * the peer renews its addresses, or they have no lease.
 */
function isLastLease(c: Cluster, peer: Peer): boolean {
  const { groups, timing, fencing } = c.config
  const { answeredAtMs } = c.outside.inquiries.get(peer.node) ?? neverAsked
  const isRenewed = answeredAtMs - c.members.traces.get(peer.node)!.heardAtMs > deadtimeOf(c.members, peer) // rule: late-answer-shows-a-manager
  return !isRenewed && hasOnlyLeases(groups, timing, fencing)
}

/**
 * True if the last lease seems to be over: the next probe after the last answer has waited half a keepalive in vain. That allows no
 * take-over. It only ends the pledge to start nothing, which binds for a deadtime more.
 */
export function hasStoppedAnswering(c: Cluster, peer: Peer): boolean {
  const { answeredAtMs } = c.outside.inquiries.get(peer.node) ?? neverAsked
  return c.members.readMarkAtMs - answeredAtMs > 1.5 * c.config.timing.keepaliveMs && isLastLease(c, peer)
}

/**
 * True if unanswered probes have allowed a take-over from that peer, and nothing has answered since. A probe that is late or fails
 * changes nothing then: the starts themselves load the host. This ends when this node stops probing, and while an operator holds
 * back the groups, so that a later start needs new evidence.
 */
export function takeoverGoesOn(c: Cluster, { node }: Peer): boolean {
  const inquiry = c.outside.inquiries.get(node)
  if (c.standing.silences.get(node) !== 'free' || inquiry === undefined) return false // rule: takeover-needs-complete-round
  if (inquiry.outcome !== 'silent' && inquiry.outcome !== 'unable') return false // rule: answer-ends-takeover
  const waiting = c.config.groups.filter(group => mightStart(c, group, node))
  if (waiting.length > 0 && waiting.every(({ name }) => isStoppedByOperator(c, name))) return false // rule: order-ends-takeover
  return isAsking(c, inquiry) // rule: takeover-ends-with-probing
}

const isAsking = ({ members, config }: Cluster, { askedAtMs }: Inquiry): boolean =>
  members.readMarkAtMs - askedAtMs <= answerAgeMs(config.timing)

/** On a busy host the probes leave late, so a result is newer than the beginning of its round (test/stories/probe-slow.txt). */
function delayMs({ tookMs = 0 }: Inquiry): number {
  return tookMs > longestRoundMs ? 0 : Math.max(0, tookMs - 1_000) // rule: slow-round-counts
}

/**
 * How long an unanswered probe of a silent peer is valid as evidence. A new probe begins at each keepalive, and takes at most a
 * keepalive and a second.
 */
export const answerAgeMs = ({ keepaliveMs }: Timing): number => 2 * keepaliveMs + 1_000

/** The lowest time limit for a round of probes. */
export const shortestRoundMs = 500

/** The probes end before the time limit of a round, so that their results are read in time. */
export const listenMs = (limitMs: number): number => 0.75 * limitMs

/** On a busy host the probes start late. After this time the round of probes has failed. */
export const longestRoundMs = 6_000

/**
 * Has the peer been silent for so long that this node probes whether it is alive? Probing begins before deadtime: if the peer is
 * alive, this node pledges not to take over, and the peer must get that pledge before its addresses expire.
 */
export const isSilent = (c: Cluster, peer: Peer): boolean =>
  c.members.readMarkAtMs - c.members.traces.get(peer.node)!.heardAtMs >=
  silentAfterMs(holdingTimes(c)) + slowerMs(c, peer)

/** How much longer than our own warntime that peer may be silent, because it sends heartbeats less often than this node. */
function slowerMs(c: Cluster, peer: Peer): number {
  const timing = holdingTimes(c)
  return warntimeOf({ timing }, peer) - timing.warntimeMs
}

/**
 * Must this node check whether the silent peer is alive? Only if the result decides whether this node may start a group, or
 * whether it must record that it has the newest data.
 */
export function mustAsk(c: Cluster, peer: Peer): boolean {
  const { config } = c
  if (config.fencing || peer.left || !isSilent(c, peer)) return false
  if (!decidesAlone(c, peer) || policyTowards(c, peer) !== 'ask') return false
  const unsettled = config.groups.some(({ name }) => !c.disk.saved.newestData.includes(name))
  const outlived = peer.health === 'dead' && peer.gen > 0 && unsettled
  return outlived || config.groups.some(group => mightStart(c, group, peer.node))
}

/**
 * Might this node have to start resources of the group if that node is dead? Yes if that node owns it, or not all run here, or an
 * address must be added again.
 */
export function mightStart(c: Cluster, { name, resources }: Group, node: NodeId): boolean {
  const { assignment, run } = c.groups.get(name)!
  if (groupState(c, name).lapsed) return true // rule: lost-address-needs-probes
  return assignment.owner === node || run.up < resources.length
}

export const nextAskMs = (c: Cluster, peer: Peer): number =>
  mustAsk(c, peer)
    ? (c.outside.inquiries.get(peer.node)?.askedAtMs ?? Number.NEGATIVE_INFINITY) + c.config.timing.keepaliveMs
    : Number.POSITIVE_INFINITY

/** A reason why this node must not start a group: the sentence for operators, and how they can override it. */
export interface Text {
  readonly says: (c: Cluster, node: NodeId, group: Group) => string
  /** The reason goes away by itself, so no order is refused because of it. */
  readonly passes?: true
  /** The risk that an operator must accept to start the group in spite of this reason. */
  readonly override?: Risk
  /** Messages do not suggest `override` for this reason. But if an operator has accepted that risk earlier, it applies here too. */
  readonly isNotOffered?: true
}

type SilenceText = Text & { readonly says: (c: Cluster, node: NodeId) => string }

const foundBy = (c: Cluster, node: NodeId, otherwise: string): string => c.outside.inquiries.get(node)?.by ?? otherwise

/** The result of the probes that counts like an answer of the host, although there was none. */
export const hostNotProbed =
  'no service address answers, but the node itself cannot be checked: add its address on the network of the clients to /etc/hosts'

const mayLive: SilenceText = {
  says: (c, node) =>
    `${node} is silent, but its host may be alive: ${foundBy(c, node, 'it answers')}; this node cannot check what still runs there`,
  override: 'two-holders',
}

export function notFencedText(c: Cluster, node: NodeId): string {
  if (hasPledge(c, node)) return `${silences['has-pledge'].says(c, node)}; so this node does not switch ${node} off`
  return c.members.peers.get(node)!.gen === 0 && c.config.nodes.length === 2
    ? `${node} has not been heard since this node started, and might be running after fencing this node; so this node does not switch ${node} off`
    : `${node} is dead, and it is not confirmed yet that it is off`
}

/** Why groups must not be taken from a silent node, in words for operators. */
export const silences: Readonly<Record<Exclude<Silence, 'free'>, SilenceText>> = {
  disarmed: { says: disarmedText },
  'not-fenced': {
    says: (c, node) =>
      isUnproven(c, c.members.peers.get(node)!)
        ? silences.unproven.says(c, node)
        : `${notFencedText(c, node)}; ${confirmAdvice(node).fix}`,
  },
  unproven: {
    says: (_, node) =>
      `${node} is alive, but it does not hear this node: check whether a firewall drops the heartbeats of this node, and whether ha.cf on ${node} lists it`,
    override: 'two-holders',
  },
  outvoted: {
    says: (c, node) =>
      `${node} is silent, but only ${votesAgainst(c, node, c.decidedAtMs)} of ${c.config.nodes.length} nodes call it dead; a take-over needs ${quorumOf(c.config.nodes.length)}`,
    override: 'two-holders',
    isNotOffered: true,
  },
  'has-pledge': {
    says: (_, node) =>
      `${node} is silent, but might still run its groups: it was allowed to continue alone after it lost contact with another host`,
    override: 'two-holders',
  },
  'no-ping': {
    says: (_, node) =>
      `${node} is silent, and no ping node answers: this node may be the isolated one; check its network`,
    override: 'two-holders',
    isNotOffered: true,
  },
  waits: {
    says(c, node) {
      const former = c.config.splitPolicy === 'wait' ? '' : ` in the ha.cf that ${node} may still use`
      const isForAll = c.standing.silences.get(node) === 'waits'
      if (isForAll) return `${node} is silent, and "split_policy wait"${former} forbids an automatic take-over`
      return c.config.unfencedTakeover === false
        ? `${node} is silent, and "unfenced_takeover no" forbids an automatic take-over of groups with data`
        : `${node} is silent, and might still write to storage that no fencing protects`
    },
    override: 'two-holders',
  },
  asking: {
    says: (_, node) => `${node} is silent; this node is using the clients' network to check whether it is alive`,
    override: 'two-holders',
    isNotOffered: true,
  },
  answers: {
    says(c, node) {
      const by = foundBy(c, node, 'something answers')
      const life = by === hostNotProbed ? 'its host may be alive' : 'it is alive'
      return `${node} is silent, but ${life}: ${by}; ${silentAlive}`
    },
    override: 'two-holders',
  },
  alive: mayLive,
  deserted: mayLive,
  'pledged-no-start': {
    says: (_, node) =>
      `this node has just told ${node} that it starts no groups, and ${node} may rely on that; so this node waits until deadtime has passed`,
    override: 'two-holders',
  },
  'unable-to-ask': {
    says: (c, node) =>
      `${node} is silent, and this node cannot check whether it is alive (${foundBy(c, node, 'unknown')})`,
    override: 'two-holders',
  },
}

/** Why groups must not be taken from a silent node, as a sentence; undefined: they may be taken. */
export const silenceText = (c: Cluster, node: NodeId, silence: Silence): string | undefined =>
  silence === 'free' ? undefined : silences[silence].says(c, node)
