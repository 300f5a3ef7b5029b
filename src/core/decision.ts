/** Records why a group moved. This happens at the moment of the move, because the facts behind it change afterwards. */

import { seconds } from '../common/duration.ts'
import { becauseOf, fencedText } from '../common/reasons.ts'
import type { Assignment, Group, NodeId } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { claimState } from '../resources/run.ts'
import { lacksCarrier, pingsReachedBy } from './connectivity.ts'
import { isHard, purposes, unfit } from './fitness.ts'
import { isHealthy, isSick } from './health.ts'
import { isHeardThere, reasonsAgainst, textOf, whyRankedAfter, whyUnable } from './hosting.ts'
import { loneWaitMs } from './loneStart.ts'
import { type Decision, eventId, type Move, type NodeView, type Rejected } from './note.ts'
import { silence as silenceOf, silenceText } from './silence.ts'
import { type Cluster, groupOf, ownerOf, type Silence } from './state.ts'
import { byQuorum, pingedAtMs, votesAgainst } from './votes.ts'
import { isRival } from './yielding.ts'

/**
 * Records the facts behind a move.
 * @param c the state of this node before the move.
 * @param toldBy the node that reported the move; undefined: this node decided.
 */
export function decisionOf(c: Cluster, group: Group, now: Assignment, toldBy?: NodeId): Decision {
  const { timing, autoFailback, fencing, splitPolicy } = c.config
  return {
    event: eventId(group.name, now.epoch),
    rule: now.because,
    settings: { deadtimeMs: timing.deadtimeMs, autoFailback, fencing, splitPolicy },
    inputs: c.config.nodes.map(node => viewOf(c, group, node)),
    rejected: toldBy === undefined ? rejectedFor(c, group, now) : [],
    ...(toldBy === undefined ? {} : { toldBy }),
  }
}

/** The moves of groups that an operator's order has made, found by comparing the states before and after it. */
export function movesBetween(before: Cluster, after: Cluster): readonly Move[] {
  if (before.groups === after.groups) return []
  return [...after.groups].flatMap(([name, { assignment: now }]) => {
    const was = before.groups.get(name)!.assignment
    if (was === now) return []
    return [{ group: name, was, now, decision: decisionOf(before, groupOf(before, name), now) }]
  })
}

function viewOf(c: Cluster, group: Group, node: NodeId): NodeView {
  const peer = c.members.peers.get(node)
  const reasons = peer?.health === 'dead' ? [] : reasonsAgainst(c, group, node, 'promise')
  const named = reasons.filter((reason, at) => (isHard(reason) ? at === 0 : !reason.startsAnyway))
  const remarks = [
    ...named.map(reason => textOf(c, group, node, reason)),
    ...(lacksCarrier(c, group, node) ? [noCarrierText] : []),
    ...(peer?.health === 'dead' ? [] : healthRemarks(c, group, node)),
  ]
  if (peer !== undefined) return peerView(c, group, peer, remarks)
  const { run } = c.groups.get(group.name)!
  return {
    node,
    here: true,
    ...(c.config.pings.length === 0 ? {} : { ...pingView(c), pings: c.connectivity.pings }),
    claim: claimState(run, group.resources.length),
    ...(remarks.length === 0 ? {} : { remarks }),
    ...onlyTrue({
      failed: run.failed !== undefined,
      standby: c.standby,
      leaving: c.leaving !== undefined,
      unwritable: !c.disk.writable,
      dark: lacksCarrier(c, group, node),
    }),
  }
}

function healthRemarks(c: Cluster, group: Group, node: NodeId): readonly string[] {
  if (isSick(c, group, node)) return [textOf(c, group, node, unfit.sick)]
  return isHealthy(c, group, node) ? ['passes its health checks'] : []
}

function onlyTrue(flags: { readonly [Name in keyof NodeView]?: boolean | undefined }): Partial<NodeView> {
  const set: Record<string, true> = {}
  for (const name in flags) if (flags[name as keyof NodeView]) set[name] = true
  return set
}

/** The silences that have another name in the history and in the JSON of `tandem explain`. */
const storedSilences: Partial<Record<Silence, string>> = { 'has-pledge': 'exempt', 'pledged-no-start': 'promised' }

function peerView(c: Cluster, group: Group, peer: Peer, against: readonly string[]): NodeView {
  const { node, health, report } = peer
  const claim = report?.claims.get(group.name)
  const silentMs = Math.max(0, Math.round(c.members.readMarkAtMs - c.members.traces.get(node)!.arrivedAtMs))
  const silence =
    health === 'dead' ? (silenceText(c, node, silenceOf(c, peer)) ?? 'its groups may be taken') : undefined
  const remarks = [
    ...against,
    ...(silence === undefined || peer.left ? [] : [silence]),
    ...(peer.left ? ['has been shut down'] : []),
    ...(peer.fenced ? [`was ${fencedText(peer.fenced)}`] : []),
    ...(peer.isReportOld ? ['has not been heard since this node was paused, restarted or cut off'] : []),
    ...(health === 'up' && !peer.hearsUs ? ['does not hear this node'] : []),
  ]
  return {
    node,
    health,
    silentMs,
    ...(health === 'dead' && byQuorum(c) ? { votes: votesAgainst(c, node, c.decidedAtMs) } : {}),
    ...(report === undefined || c.config.pings.length === 0 ? {} : { pings: report.pings }),
    ...(claim === undefined ? {} : { claim: claim.state }),
    ...(remarks.length === 0 ? {} : { remarks }),
    ...(health === 'dead' && !peer.left ? { silence: storedSilences[silenceOf(c, peer)] ?? silenceOf(c, peer) } : {}),
    ...onlyTrue({
      failed: claim?.failed,
      standby: report?.standby,
      leaving: report?.leaving,
      left: peer.left,
      fenced: Boolean(peer.fenced),
      sick: peer.unresponsive,
      doubtful: peer.isReportOld,
      deaf: health === 'up' && !peer.hearsUs,
      unwritable: report?.unwritable,
      dark: lacksCarrier(c, group, node),
    }),
  }
}

/** `pingMs` is missing if no ping node has ever answered. */
function pingView(c: Cluster): Pick<NodeView, 'pingMs'> {
  const ms = c.members.readMarkAtMs - pingedAtMs(c)
  return Number.isFinite(ms) ? { pingMs: Math.max(0, Math.round(ms)) } : {}
}

/** Why the group did not stay on its node, and why it did not go to one of the other nodes that may run it. */
function rejectedFor(c: Cluster, group: Group, now: Assignment): readonly Rejected[] {
  const was = ownerOf(c, group)
  const others = group.homes.filter(node => node !== was && node !== now.owner)
  return [
    ...(was === now.owner ? [] : [{ choice: 'stay', node: was, why: whyNotStay(c, group, was, now) } as const]),
    ...others.map(node => ({ choice: 'go', node, why: `${node} ${whyNotThere(c, group, node, now)}` }) as const),
  ]
}

/** Why the group did not stay on the node `was`: the reason for the move, with details of the death or failure if known. */
function whyNotStay(c: Cluster, group: Group, was: NodeId, { owner, because }: Assignment): string {
  const { failed } = c.groups.get(group.name)!.run
  const text = becauseOf(because, owner, was)
  const former = c.members.peers.get(was)
  if (because === 'owner-dead' && former !== undefined && isRival(c, former))
    return `no address of the group answered, and ${was} was ${deathOf(c, was)}; its host may have been alive`
  if (because === 'owner-dead') return `${text}: ${deathOf(c, was)}`
  if (because === 'unhealthy') return `${was} ${textOf(c, group, was, unfit.sick)}`
  const isFailure = because === 'start-failed' || because === 'resource-failed'
  return isFailure && failed !== undefined ? `${text}: ${failed}` : text
}

function deathOf({ config, members }: Cluster, node: NodeId): string {
  const { gen, fenced } = members.peers.get(node)!
  const { initdeadMs, deadtimeMs } = config.timing
  const silent = `silent for ${seconds(members.readMarkAtMs - members.traces.get(node)!.arrivedAtMs)}`
  const atStart = loneWaitMs(config) === undefined ? `initdead is ${seconds(initdeadMs)}` : 'lone_start is on'
  const limit = gen === 0 ? atStart : `deadtime is ${seconds(deadtimeMs)}`
  return `${silent}, ${limit}${fenced ? `; it was ${fencedText(fenced)}` : ''}`
}

const noCarrierText = 'has no carrier on an interface with addresses of the group'

/** Why a node that may run the group did not get it. */
function whyNotThere(c: Cluster, group: Group, node: NodeId, { owner, because }: Assignment): string {
  const why = whyUnable(c, group, node)
  if (why !== undefined) return why
  if (because === 'takeover' || because === 'moved') return `could take it, but an operator moved it to ${owner}`
  if (because === 'adopted') return `could take it, but it runs on ${owner}`
  const purpose = purposes.find(one => one === because)
  const reason = (purpose && reasonsAgainst(c, group, node, purpose)[0]) ?? whyRankedAfter(c, group, node, owner)
  if (reason !== undefined) return textOf(c, group, node, reason)
  const isGiven = ownerOf(c, group) === c.config.self
  if (isGiven && !isHeardThere(c, node)) return 'does not hear this node'
  if ((because === 'ping-lost' || because === 'carrier-lost') && pingsReachedBy(c, node) < pingsReachedBy(c, owner))
    return `reaches ${pingsReachedBy(c, node)} of ${c.config.pings.length} ping nodes`
  const isLater = group.homes.indexOf(node) > group.homes.indexOf(owner)
  return `could take it, but ${isLater ? `comes after ${owner} in haresources` : becauseOf(because, owner, ownerOf(c, group))}`
}
