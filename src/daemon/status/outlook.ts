/** What the rehearsal of a take-over means for the flags of this node, and for the problems in `tandem status`. Pure. */
import { advise, endingWith } from '../../common/advice.ts'
import type { Group, NodeFlag, NodeId, SplitPolicy } from '../../common/types.ts'
import { policyTowards, waitsFor } from '../../core/silence.ts'
import type { Cluster } from '../../core/state.ts'
import { type FenceFacts, flagsOf } from '../../core/takeover.ts'
import { byQuorum, isPair } from '../../core/votes.ts'
import type { Finding } from '../../protocol/status.ts'
import { safetyClass } from '../../resources/safetyClass.ts'
import type { RehearsalFaults } from '../network/rehearse.ts'

/** The other node that can run groups, if there is only one. */
const partnerOf = ({ config }: Cluster): NodeId | undefined =>
  isPair(config) && config.self !== config.witness
    ? config.nodes.find(node => node !== config.self && node !== config.witness)
    : undefined

/** The flags with which this node tells the result of its rehearsal. */
export function rehearsalFlags(
  c: Cluster,
  verdict: RehearsalFaults | undefined,
  fences: FenceFacts,
): readonly NodeFlag[] {
  const partner = partnerOf(c)
  const works = partner === undefined || !c.config.fencing || fences.works(partner)
  if (verdict === undefined || works === undefined) return ['rehearsing']
  return works ? (Object.keys(verdict) as (keyof RehearsalFaults)[]) : ['noTakeover']
}

/** Undefined if a power switch or a quorum decides. */
function policyOf(c: Cluster): SplitPolicy | undefined {
  const [peer] = c.members.peers.values()
  return peer === undefined || byQuorum(c) || c.config.fencing ? undefined : policyTowards(c, peer)
}

/** Why the group could run on both nodes if only the heartbeats between them failed; undefined: it could not. */
export function cutWarningOf(c: Cluster, group: Group, [holder]: readonly string[]): string | undefined {
  const other = group.homes.find(node => node !== holder)
  const policy = policyOf(c)
  if (holder === undefined || other === undefined || waitsFor(c, group, other, holder as NodeId)) return undefined
  if (policy === 'take') {
    const fix = c.config.pings.length > 0 ? '"split_policy ask"' : '"ping ADDRESS" with the address of a router'
    return `${other} does not check whether ${holder} is alive; in ha.cf, write ${fix}`
  }
  if (policy !== 'ask' || !flagsOf(c, other).missesPeer) return undefined
  const there = other === c.config.self ? '' : `; to see what to do, type on ${other}: tandem status`
  return `${holder} does not answer the probes of ${other}${there}`
}

/** What the rehearsal of this node has found, with what to write. And a short warning if the peer would take it for dead. */
export function rehearsalProblems(c: Cluster, verdict: RehearsalFaults | undefined): readonly Finding[] {
  const partner = partnerOf(c)
  const peer = partner && c.members.peers.get(partner)
  if (!peer) return []
  const { node } = peer
  const held = c.config.groups.filter(group => safetyClass(group) === 'at-most-one' && group.homes.length > 1)
  const { noTakeover, takesOnlyAddresses, missesPeer, poorPings } = verdict ?? {}
  const unable = `if ${node} dies, this node cannot check that, and does not take over`
  const both = 'if only the heartbeats fail, groups might run on both nodes'
  const isMissed = peer.health === 'up' && peer.report?.missesPeer
  const there = advise({ text: 'type there', command: 'tandem status', on: node })
  const found = [
    ['NETWORK', poorPings && `if ${node} dies, this node does not take over, and stops its own groups: ${poorPings}`],
    [
      'NETWORK',
      peer.health === 'up' && peer.report?.poorPings && `the ping node of ${node} answers too seldom for these times`,
      there,
    ],
    ['NETWORK', noTakeover !== poorPings && noTakeover && `${unable}: ${noTakeover}`],
    ['NETWORK', takesOnlyAddresses && held[0] && `${unable} ${held[0].name}: ${takesOnlyAddresses}`],
    ['SPLIT', missesPeer && `${both}: ${missesPeer}`],
    ['SPLIT', isMissed && `${both}: this node does not answer the probes of ${node}`, there],
  ] as const
  return found.flatMap(([code, text, advice]) =>
    text ? { level: 'warning' as const, code, ...endingWith(text, advice) } : [],
  )
}
