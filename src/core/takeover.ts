/**
 * Would a take-over come if a node died now, and when? `tandem status` and the forecasts ask here. The answer comes from the rules
 * that will decide (`verdictBy` of `silence.ts`), with the evidence that the waiting node expects by its rehearsal. That result
 * travels in the heartbeats, so both nodes give the same answer.
 */

import { type Group, type NodeFlags, type NodeId, noNodeFlags } from '../common/types.ts'
import { type Peer, warntimeOf } from '../membership/membership.ts'
import { safetyClass } from '../resources/safetyClass.ts'
import { flagsHere } from './claims.ts'
import { pingsReachedBy } from './connectivity.ts'
import { turnBeginsMs } from './fenceTurn.ts'
import { askAfterMs, firstTurn } from './fencing.ts'
import { isFit } from './hosting.ts'
import { hasPledge } from './pledges.ts'
import { isLeftOut, whyNoRecordFor } from './records.ts'
import {
  decidesAlone,
  type Evidence,
  isUnprotectedOn,
  listsOtherNodes,
  policyTowards,
  verdictBy,
  waitsByChoice,
  waitsFor,
} from './silence.ts'
import { type Cluster, isLongSilent, type Silence } from './state.ts'
import { isHeldBack } from './suspension.ts'
import { byQuorum, isPair, quorumOf } from './votes.ts'

/** The time until the take-over, or why none would come. */
export interface Outlook {
  readonly afterS?: number
  /** Follows the time, or `why`, in the sentence. */
  readonly remark?: string
  readonly why?: string
  /** The status shows no fault for `why`: ha.cf asks for it, or it follows from a dead node. */
  readonly isChosen?: true
  /** The settings of the nodes differ, so it might turn out otherwise. */
  readonly isUnsure?: true
}

export interface FenceFacts {
  /** Whether the power switches of the node passed their last test here; undefined: they have not been tested yet. */
  works(node: NodeId): boolean | undefined
  tookMs(node: NodeId, step: 'ask' | 'off'): number | undefined
  /** Whether the node has a management board, which is asked before deadtime. */
  isBoard?(node: NodeId): boolean
}

export const flagsOf = (c: Cluster, node: NodeId): NodeFlags =>
  node === c.config.self ? flagsHere(c) : (c.members.peers.get(node)?.report ?? noNodeFlags)

/** The group would move from the dead node `from` to `to`. */
interface Case {
  readonly c: Cluster
  readonly group: Group
  readonly from: NodeId
  readonly to: NodeId
  /** One of the two that is not this node. */
  readonly peer: Peer
  readonly flags: NodeFlags
  readonly fences: FenceFacts
}

interface Refusal {
  readonly when: (x: Case, verdict: Silence, evidence: Evidence) => boolean
  readonly says: (x: Case) => string
  readonly isChosen?: true
  readonly isUnsure?: true
}

const unprotectedText = (x: Case): string => {
  const { c, group, from, to } = x
  const text = 'no fencing protects its storage, so only an operator takes it from a silent node'
  if (hasOtherSettings(x)) return text // a remark follows
  const node = [c.config.self, to, from].find(one => isUnprotectedOn(c, group, one))
  const where = node === c.config.self ? '' : ` on ${node}`
  return `${text}; to see your choices, type${where}: tandem check`
}

const seeThere = ({ c, to }: Case): string =>
  to === c.config.self ? '' : `; to see what to do, type on ${to}: tandem status`

/** The first entry that applies counts. A power switch is used only with the votes that a take-over would need without one. */
const refusals: readonly Refusal[] = [
  {
    when: (_, verdict) => verdict === 'waits', // rule: no-promise-against-split-policy
    says: () => '"split_policy wait" leaves that to an operator',
    isChosen: true,
  },
  {
    when: ({ c, group }) => waitsByChoice(c, group), // rule: no-promise-for-unfenced-data
    says: () => '"unfenced_takeover no" leaves that to an operator',
    isChosen: true,
  },
  { when: ({ c, group, from, to }) => waitsFor(c, group, to, from), says: unprotectedText }, // rule: no-promise-for-unprotected-storage
  {
    when: ({ c, group, from, to }) => to !== c.config.self && isUnprotectedOn(c, group, from), // rule: no-promise-if-taker-may-wait
    says: ({ from, to }) => `no fencing protects its storage on ${from}, but the settings on ${to} differ`,
    isUnsure: true,
  },
  {
    when: (_, __, evidence) => evidence.isOutvoted, // rule: no-promise-without-quorum
    says: ({ c }) => `a take-over needs ${quorumOf(c.config.nodes.length)} living nodes`,
    isChosen: true,
  },
  {
    when: (_, __, evidence) => evidence.hasPledge,
    says: ({ from }) => `${from} was allowed to continue alone, so no node calls it dead`,
    isChosen: true,
  },
  {
    when: ({ c, group, to }) => isLeftOut(c, group, to) || isLeftOut({ records: c.disk.saved.records }, group, to), // rule: no-promise-against-record
    says: ({ from, to }) =>
      `only ${from} is recorded to have all data, until ${to} and the witness have saved otherwise`,
    isChosen: true,
  },
  {
    when: ({ c, group, to }) => whyNoRecordFor(c, group, to) !== undefined, // rule: no-promise-without-second-host
    says: ({ c, group, to }) => whyNoRecordFor(c, group, to)!,
  },
  {
    when: ({ c, group, from, to }) => isHeldBack(c, group.name, from, to), // rule: no-promise-while-order-binds-taker
    says: ({ to }) => `${to} is still bound by "tandem disarm" or "tandem maintenance"`,
    isChosen: true,
  },
  { when: ({ c, to }) => isLongSilent(c, to), says: ({ to }) => `${to} is silent` },
  {
    when: ({ flags }) => flags.poorPings,
    says: x => `the ping node of ${x.to} answers too seldom for these times${seeThere(x)}`,
  },
  { when: (_, verdict) => verdict === 'no-ping', says: ({ to }) => `${to} reaches no ping node` },
  { when: ({ flags }) => flags.rehearsing, says: ({ to }) => `${to} has not rehearsed the take-over yet` },
  {
    when: ({ c, from, flags, fences }, verdict) =>
      verdict === 'not-fenced' &&
      (isPair(c.config) ? flags.noTakeover : from !== c.config.self && fences.works(from) === false),
    says: x => `the power switch of ${x.from} does not work${isPair(x.c.config) ? seeThere(x) : ''}`,
  },
  {
    when: ({ group, flags }, verdict) =>
      flags.noTakeover || (verdict === 'alive' && safetyClass(group) === 'at-most-one'),
    says: x => `${x.to} could not check that ${x.from} is dead${seeThere(x)}`,
  },
  {
    when: ({ c }) => [...c.members.peers.values()].some(peer => peer.health !== 'dead' && listsOtherNodes(c, peer)), // rule: no-promise-while-node-lines-differ
    says: () => 'the "node" lines of ha.cf differ between the nodes',
    isUnsure: true,
  },
]

/** The node on which the group starts. With ipfail, the first of the able nodes passes it on to one that reaches more ping nodes. */
export function takerAmong(c: Cluster, group: Group, [first, ...others]: readonly NodeId[]): NodeId | undefined {
  if (first === undefined || !c.config.ipfail) return first
  const fit = others.filter(node => isFit(c, group, node, 'ping-lost', first))
  return [first, ...fit].toSorted((a, b) => pingsReachedBy(c, b) - pingsReachedBy(c, a))[0] // rule: promise-follows-ipfail
}

const votersOn = (c: Cluster, from: NodeId): readonly NodeId[] =>
  c.config.nodes.filter(one => one !== from && c.members.peers.get(one)?.health !== 'dead' && !isLongSilent(c, one))

/** The silence after which that voter calls `from` dead. */
function deadAfterMs({ c, from }: Case, voter: NodeId): number {
  const ownMs = (node: NodeId): number => (c.members.peers.get(node) ?? c.members.timing).deadtimeMs
  return Math.max(ownMs(from), ownMs(voter))
}

/** The silence after which `to`, and a quorum if one decides, call `from` dead. */
function decidedAfterMs(x: Case): number {
  const { c, from, to } = x
  const votes = byQuorum(c) ? votersOn(c, from).map(voter => deadAfterMs(x, voter)) : [] // rule: promise-waits-for-last-vote
  return Math.max(deadAfterMs(x, to), votes.toSorted((a, b) => a - b)[quorumOf(c.config.nodes.length) - 1] ?? 0)
}

function hasOtherSettings({ c, to }: Case): boolean {
  const report = c.members.peers.get(to)?.report
  return report !== undefined && report.configDigest !== c.config.configDigest // rule: refusal-needs-same-settings
}

function expected({ c, from, to, peer, flags }: Case): Evidence {
  const { nodes, fencing, pings } = c.config
  const voters = votersOn(c, from)
  return {
    isGone: false,
    fencing,
    byQuorum: byQuorum(c),
    isAlone: decidesAlone(c, peer),
    lacksPing: pings.length > 0 && pingsReachedBy(c, to) === 0,
    hasPledge: hasPledge(c, from) || voters.some(voter => flagsOf(c, voter).hiddenPledge), // rule: no-promise-while-pledge-may-return
    isUnproven: false,
    policy: policyTowards(c, peer),
    probes: () => (flags.noTakeover ? 'unable-to-ask' : flags.takesOnlyAddresses ? 'alive' : 'free'),
    isOutvoted: byQuorum(c) && voters.length < quorumOf(nodes.length),
    hasPledgedNoStart: false,
  }
}

export function outlookOf(c: Cluster, group: Group, from: NodeId, to: NodeId, fences: FenceFacts): Outlook {
  const peer = c.members.peers.get(from) ?? c.members.peers.get(to)!
  const x: Case = { c, group, from, to, peer, flags: flagsOf(c, to), fences }
  const evidence = expected(x)
  const verdict = verdictBy(evidence)
  const refusal = refusals.find(({ when }) => when(x, verdict, evidence))
  if (refusal !== undefined)
    return {
      why: refusal.says(x),
      ...(refusal.isChosen && { isChosen: true }),
      ...((refusal.isUnsure || hasOtherSettings(x)) && { isUnsure: true }),
      ...(!refusal.isUnsure && hasOtherSettings(x) && { remark: `, but the settings on ${to} differ` }),
    }
  if (verdict === 'not-fenced') return withFencing(x)
  // Beside a host that may be alive, the home of a group of addresses comes first.
  const waitMs = verdict === 'alive' && group.homes[0] !== to ? 3 * c.config.timing.keepaliveMs : 0
  const afterS = (decidedAfterMs(x) + waitMs) / 1000
  // A node that calls a peer dead long before the others takes that for a fault of its own, and holds back: see `isHeardByMost`.
  const isEarly = deadAfterMs(x, to) < decidedAfterMs(x)
  return isEarly ? { afterS, remark: ' (or later, or elsewhere: the deadtimes differ)', isUnsure: true } : { afterS }
}

/** The time of one call of a fence program, until it has been measured. */
const usualCallMs = 2_000

/** A node that hangs, or has an outlet of its own, is still "on". Then the other node waits for its turn, and switches it off. */
function withFencing(x: Case): Outlook {
  const { c, from, to, peer, fences } = x
  const { self, timing } = c.config
  const askMs = fences.tookMs(from, 'ask') ?? fences.tookMs(to, 'ask') ?? usualCallMs
  const offMs = fences.tookMs(from, 'off') ?? fences.tookMs(to, 'off') ?? 2 * askMs
  const ours = byQuorum(c) ? 0 : Math.min(3, firstTurn(c, peer))
  // The two nodes have the turns 0 and 1, or else 2 and 3.
  const turn = byQuorum(c) || to === self ? ours : ours ^ 1
  const deadtimeMs = decidedAfterMs(x)
  const afterS = Math.round((deadtimeMs + turnBeginsMs(c, peer, turn) + askMs + offMs) / 1000)
  // The answer of a board counts as soon as the node is late, unless a quorum must call it dead first: see `foundOff`.
  const earlyMs = Math.max(warntimeOf(c.members, peer), askAfterMs(timing) + askMs)
  const offS = Math.ceil((fences.isBoard?.(from) && !byQuorum(c) ? earlyMs : deadtimeMs + askMs) / 1000)
  const sooner = offS < afterS ? `; ${offS} s or less if the power switch finds it off` : ''
  return { afterS, remark: ` (with fencing${sooner})` }
}
