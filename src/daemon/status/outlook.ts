/**
 * For `tandem status`: would a take-over come if a node died now, and when? And what if only the heartbeats failed? Pure.
 *
 * The waiting node rehearses its checks (`network/rehearse.ts`, `fencing/powerTests.ts`), and sends the result in its heartbeats. So
 * both nodes give the same answer.
 */
import {
  type Group,
  type NodeFlag,
  type NodeFlags,
  type NodeId,
  noNodeFlags,
  type SplitPolicy,
} from '../../common/types.ts'
import { flagsHere } from '../../core/claims.ts'
import { pingsReachedBy } from '../../core/connectivity.ts'
import { turnBeginsMs } from '../../core/fenceTurn.ts'
import { firstTurn } from '../../core/fencing.ts'
import { policyTowards } from '../../core/silence.ts'
import type { Cluster } from '../../core/state.ts'
import { byMajority, isPair, majorityOf } from '../../core/votes.ts'
import type { StatusProblem } from '../../protocol/status.ts'
import { hasData, safetyClass } from '../../resources/safetyClass.ts'
import type { Outlook } from '../../views/groupStatus.ts'
import type { Verdict } from '../network/rehearse.ts'

export interface FenceFacts {
  /** Whether the power switches of the node passed their last test here; undefined: they have not been tested yet. */
  works(node: NodeId): boolean | undefined
  tookMs(node: NodeId, step: 'ask' | 'off'): number | undefined
}

/** The other node that can run groups, if there is only one. */
const partnerOf = ({ config }: Cluster): NodeId | undefined =>
  isPair(config) && config.self !== config.witness
    ? config.nodes.find(node => node !== config.self && node !== config.witness)
    : undefined

/** The flags with which this node tells the result of its rehearsal. */
export function rehearsalFlags(c: Cluster, verdict: Verdict | undefined, fences: FenceFacts): readonly NodeFlag[] {
  const partner = partnerOf(c)
  const works = partner === undefined || !c.config.fencing || fences.works(partner)
  if (verdict === undefined || works === undefined) return ['rehearsing']
  return works ? (Object.keys(verdict) as (keyof Verdict)[]) : ['noTakeover']
}

export const flagsOf = (c: Cluster, node: NodeId): NodeFlags =>
  node === c.config.self ? flagsHere(c) : (c.members.peers.get(node)?.report ?? noNodeFlags)

/** The group would move from the dead node `from` to `to`. */
interface Case {
  readonly c: Cluster
  readonly group: Group
  readonly from: NodeId
  readonly to: NodeId
  readonly flags: NodeFlags
  /** Undefined if a power switch or a majority decides. */
  readonly policy: SplitPolicy | undefined
  readonly fences: FenceFacts
}

interface Refusal {
  readonly when: (x: Case) => boolean
  readonly says: (x: Case) => string
  /** The status shows no fault for this: ha.cf asks for it, or it follows from a dead node. */
  readonly isChosen?: true
}

const seeThere = ({ c, to }: Case): string =>
  to === c.config.self ? '' : `; to see what to do, type on ${to}: tandem status`

/** The first entry that applies counts. */
const refusals: readonly Refusal[] = [
  {
    when: ({ policy }) => policy === 'wait',
    says: () => '"split_policy wait" leaves that to an operator',
    isChosen: true,
  },
  {
    when: ({ c, group }) => isLeftUnfenced(c, group),
    says: () => '"unfenced_takeover no" leaves that to an operator',
    isChosen: true,
  },
  {
    when: ({ c, from }) => byMajority(c) && votersOn(c, from) < majorityOf(c.config.nodes.length),
    says: ({ c }) => `a take-over needs ${majorityOf(c.config.nodes.length)} living nodes`,
    isChosen: true,
  },
  {
    when: ({ c, to }) => !byMajority(c) && c.config.pings.length > 0 && pingsReachedBy(c, to) === 0,
    says: ({ to }) => `${to} reaches no ping node`,
  },
  { when: ({ flags }) => flags.rehearsing, says: ({ to }) => `${to} has not rehearsed the take-over yet` },
  {
    when: ({ c, from, flags, fences }) =>
      c.config.fencing &&
      (isPair(c.config) ? flags.noTakeover : from !== c.config.self && fences.works(from) === false),
    says: x => `the power switch of ${x.from} does not work${isPair(x.c.config) ? seeThere(x) : ''}`,
  },
  {
    when: ({ group, flags }) => flags.noTakeover || (flags.takesOnlyAddresses && safetyClass(group) === 'at-most-one'),
    says: x => `${x.to} could not check that ${x.from} is dead${seeThere(x)}`,
  },
]

const isLeftUnfenced = ({ config }: Cluster, group: Group): boolean =>
  config.unfencedTakeover === false && !config.fencing && hasData(group)

const votersOn = ({ config, members }: Cluster, node: NodeId): number =>
  config.nodes.filter(one => one !== node && members.peers.get(one)?.health !== 'dead').length

function policyOf(c: Cluster): SplitPolicy | undefined {
  const [peer] = c.members.peers.values()
  return peer === undefined || byMajority(c) || c.config.fencing ? undefined : policyTowards(c, peer)
}

export function outlookOf(c: Cluster, group: Group, from: NodeId, to: NodeId, fences: FenceFacts): Outlook {
  const x: Case = { c, group, from, to, flags: flagsOf(c, to), policy: policyOf(c), fences }
  const refusal = refusals.find(({ when }) => when(x))
  if (refusal !== undefined) return { why: refusal.says(x), ...(refusal.isChosen && { isChosen: true }) }
  if (c.config.fencing) return withFencing(x)
  const { deadtimeMs, keepaliveMs } = c.config.timing
  // Beside a host that may be alive, the home of a group of addresses comes first.
  const waitMs = x.flags.takesOnlyAddresses && group.homes[0] !== to ? 3 * keepaliveMs : 0
  return { afterS: (deadtimeMs + waitMs) / 1000 }
}

/** The time of one call of a fence program, until it has been measured. */
const usualCallMs = 2_000

/** A node that hangs, or has an outlet of its own, is still "on". Then the other node waits for its turn, and switches it off. */
function withFencing({ c, from, to, fences }: Case): Outlook {
  const { self, timing } = c.config
  const askMs = fences.tookMs(from, 'ask') ?? fences.tookMs(to, 'ask') ?? usualCallMs
  const offMs = fences.tookMs(from, 'off') ?? fences.tookMs(to, 'off') ?? 2 * askMs
  const peer = c.members.peers.get(to === self ? from : to)!
  const ours = byMajority(c) ? 0 : Math.min(3, firstTurn(c, peer))
  // The two nodes have the turns 0 and 1, or else 2 and 3.
  const turn = byMajority(c) || to === self ? ours : ours ^ 1
  const s = (ms: number): number => Math.round((timing.deadtimeMs + ms) / 1000)
  const [afterS, offS] = [s(turnBeginsMs(c, peer, turn) + askMs + offMs), s(askMs)]
  const sooner = offS < afterS ? `; ${offS} s or less if the power switch finds it off` : ''
  return { afterS, remark: ` (with fencing${sooner})` }
}

/** Why the group could run on both nodes if only the heartbeats between them failed; undefined: it could not. */
export function cutWarningOf(c: Cluster, group: Group, [holder]: readonly string[]): string | undefined {
  const other = group.homes.find(node => node !== holder)
  const policy = policyOf(c)
  if (holder === undefined || other === undefined || isLeftUnfenced(c, group)) return undefined
  if (policy === 'take') {
    const fix = c.config.pings.length > 0 ? '"split_policy ask"' : '"ping ADDRESS" with the address of a router'
    return `${other} does not check whether ${holder} is alive; in ha.cf, write ${fix}`
  }
  if (policy !== 'ask' || !flagsOf(c, other).missesPeer) return undefined
  const there = other === c.config.self ? '' : `; to see what to do, type on ${other}: tandem status`
  return `${holder} does not answer the probes of ${other}${there}`
}

/** What the rehearsal of this node has found, with what to write. And a short warning if the peer would take it for dead. */
export function rehearsalProblems(c: Cluster, verdict: Verdict | undefined): readonly StatusProblem[] {
  const partner = partnerOf(c)
  const peer = partner && c.members.peers.get(partner)
  if (!peer) return []
  const { node } = peer
  const held = c.config.groups.filter(group => safetyClass(group) === 'at-most-one' && group.homes.length > 1)
  const { noTakeover, takesOnlyAddresses, missesPeer } = verdict ?? {}
  const unable = `if ${node} dies, this node cannot check that, and does not take over`
  const both = 'if only the heartbeats fail, groups might run on both nodes'
  const isMissed = peer.health === 'up' && peer.report?.missesPeer
  const found = [
    ['NETWORK', noTakeover && `${unable}: ${noTakeover}`],
    ['NETWORK', takesOnlyAddresses && held[0] && `${unable} ${held[0].name}: ${takesOnlyAddresses}`],
    ['SPLIT', missesPeer && `${both}: ${missesPeer}`],
    ['SPLIT', isMissed && `${both}: this node does not answer the probes of ${node}; type there: tandem status`],
  ] as const
  return found.flatMap(([code, text]) => (text ? { level: 'warning' as const, code, text } : []))
}
