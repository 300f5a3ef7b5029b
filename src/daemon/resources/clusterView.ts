/** What agents may know about the cluster. */

import type { ClusterView, OwnCopy, OwnRecord, RecordStanding } from '../../agents/base/clusterView.ts'
import type { CopiesInCluster, RecordAccess } from '../../agents/base/copies.ts'
import { maintenanceOf } from '../../common/suspension.ts'
import type { Group, GroupName, NodeId } from '../../common/types.ts'
import { claimOf } from '../../core/claims.ts'
import { copyIdOf, copyOn, isPartnersInvalid, mayConnect } from '../../core/copies.ts'
import type { Event } from '../../core/events.ts'
import { isFit, successors } from '../../core/hosting.ts'
import { aloneAnswer, isBehind, recordOf, whyNotSaving } from '../../core/records.ts'
import { releaseOf } from '../../core/releases.ts'
import { type Cluster, groupOf } from '../../core/state.ts'
import { isInMaintenance } from '../../core/suspension.ts'
import { partners } from '../../core/votes.ts'
import type { Peer } from '../../membership/membership.ts'
import { copiedResources, recordedResource } from '../../resources/safetyClass.ts'

export const clusterView = (state: () => Cluster): ClusterView => ({
  ownEpoch(group) {
    const { groups, config } = state()
    const { owner, epoch } = groups.get(group)!.assignment
    return owner === config.self ? epoch : undefined
  },
  mayHaveRunElsewhere(group) {
    const c = state()
    const { assignment, run } = c.groups.get(group)!
    // A reinstalled home cannot know that it has run the group. But a peer without a copy would not have called itself ready.
    const hasCopy = ({ report }: Peer): boolean => {
      const claim = report?.claims.get(group)
      return claim !== undefined && !claim.lacksReadinessCheck && !claim.unready
    }
    const hasRun = assignment.epoch.counter > 0 || partners(c).some(hasCopy)
    return assignment.owner !== c.config.self || (hasRun && run.trial === undefined)
  },
  isAlive(node) {
    const peer = state().members.peers.get(node)
    return peer !== undefined && !peer.left && (peer.health === 'up' || peer.health === 'late')
  },
  releaseOf: node => releaseOf(state(), node),
  deathOf: node => deathOf(state().members.peers.get(node)),
  isLost: node => state().lost.has(node),
  hasLeft: node => state().members.peers.get(node)?.report?.left === true,
  mayRun(node, group) {
    const report = state().members.peers.get(node)?.report
    return report === undefined || (report.claims.get(group)?.state ?? 'stopped') !== 'stopped'
  },
  hasLeftRunning(node, group) {
    const { leaving, suspension, claims } = state().members.peers.get(node)?.report ?? {}
    return (
      leaving === true && claims?.get(group)?.state === 'running' && !!suspension && !!maintenanceOf(suspension, group)
    )
  },
  isMaintainedHere(group) {
    const c = state()
    if (!isInMaintenance(c, group)) return false
    const { assignment, run } = c.groups.get(group)!
    const runsElsewhere = partners(c).some(
      ({ report }) => (report?.claims.get(group)?.state ?? 'stopped') !== 'stopped',
    )
    return run.live > 0 || (assignment.owner === c.config.self && !runsElsewhere)
  },
})

export const copiesInCluster = (
  self: NodeId,
  state: () => Cluster,
  post: (event: Event) => void,
  nowMs: () => number,
): CopiesInCluster => ({
  self,
  holderAfter: (group, afterMs) => holderAfter(state(), group, afterMs),
  writesAlone: node => state().members.peers.get(node)?.report?.unreplicated === true,
  knowsNoSuccessor: group =>
    [...state().members.peers.values()].some(
      ({ health, report }) => health === 'up' && report?.claims.get(group)?.noSuccessor,
    ),
  isFenced: node => state().members.peers.get(node)?.fenced !== undefined,
  silenceOfPartner: group => silenceOfPartner(state(), group),
  replacedBy: group => replacedBy(state(), group),
  successorAfter: (group, afterMs) => successorAfter(state(), group, afterMs),
  keeperOf: group => keeperOf(state(), groupOf(state(), group)),
  records: state().records && recordAccess(state, post, nowMs),
  report(group, type, is) {
    if ((state().groups.get(group)?.[type] ?? false) !== is) post({ type, group, is })
  },
})

export const recordAccess = (
  state: () => Cluster,
  post: (event: Event) => void,
  nowMs: () => number,
): RecordAccess => ({
  goAlone(group) {
    post({ type: 'sync-report', group, is: 'alone', atMs: nowMs() })
    return aloneAnswer(state(), groupOf(state(), group))
  },
  foundInSync: (group, atMs) => post({ type: 'sync-report', group, is: 'in-sync', atMs }),
  withdraw(group) {
    if (state().groups.get(group)?.syncReport) post({ type: 'no-sync-report', group })
  },
  syncReport: group => state().groups.get(group)?.syncReport?.is,
})

export const ownCopies =
  (state: () => Cluster, post: (event: Event) => void) =>
  (resource: string): OwnCopy | undefined => {
    const isOurs = (one: Group): boolean => copiedResources(one).some(({ name }) => name === resource)
    const group = state().counters && state().config.groups.find(isOurs)
    if (group === undefined) return undefined
    const id = copyIdOf({ name: resource })
    const isInvalid = (): boolean => copyOn(state(), id, state().config.self)?.invalid !== undefined
    return {
      isInvalid,
      isPartnersInvalid: () => isPartnersInvalid(state(), id),
      mayConnect: () => mayConnect(state(), id),
      isChosen: () => state().groups.get(group.name)?.chosen === true,
      found(is, isFed) {
        const { partial, feeds } = state()
        const isRenewed = isInvalid() && (is === 'empty' || is === 'copied')
        const isFedOtherwise = isFed !== undefined && isFed !== feeds.get(id)?.isFed
        if (
          isRenewed ||
          is === 'restored' ||
          isFedOtherwise ||
          partial.has(id) !== (is === 'empty' || is === 'partial')
        )
          post({ type: 'copy', resource, is, isFed })
      },
    }
  }

export const ownRecords =
  (state: () => Cluster, post: (event: Event) => void, nowMs: () => number) =>
  (resource: string): OwnRecord | undefined => {
    const group = state().records && state().config.groups.find(one => recordedResource(one)?.name === resource)
    if (group === undefined) return undefined
    const { name } = group
    const access = recordAccess(state, post, nowMs)
    const partner = (): Peer => partners(state())[0]!
    return {
      standing: () => standingOf(state(), group),
      goAlone: () => access.goAlone(name),
      foundInSync: atMs => access.foundInSync(name, atMs),
      syncReport: () => access.syncReport(name),
      withdraw: () => access.withdraw(name),
      isPartnerGone: () => partner().left || partner().health === 'dead',
      mayRunOnPartner: () => clusterView(state).mayRun(partner().node, name),
    }
  }

function standingOf(c: Cluster, group: Group): RecordStanding {
  const record = recordOf(c, group)
  if (record === undefined) return c.config.nodes.every(node => whyNotSaving(c, node) === undefined) ? 'due' : 'none'
  return record.only === undefined ? 'both' : record.only === c.config.self ? 'self' : 'partner'
}

function deathOf(peer: Peer | undefined): 'dead' | 'fenced' | undefined {
  if (peer?.health !== 'dead' || peer.left) return undefined
  return peer.fenced === undefined ? 'dead' : 'fenced'
}

function silenceOfPartner(c: Cluster, group: GroupName): 'late' | ReturnType<typeof deathOf> {
  const [partner, third] = groupOf(c, group).homes.flatMap(node => c.members.peers.get(node) ?? [])
  if (third !== undefined || isInMaintenance(c, group) || c.standing.disarmed) return undefined
  return partner?.health === 'late' ? 'late' : deathOf(partner)
}

function replacedBy(c: Cluster, group: GroupName): NodeId | undefined {
  if (isInMaintenance(c, group)) return undefined
  if (isBehind(c, groupOf(c, group), c.config.self)) return partners(c)[0]!.node
  const owner = c.members.peers.get(c.groups.get(group)!.assignment.owner)
  const runs = owner?.health === 'up' && owner.report?.claims.get(group)?.state === 'running'
  return runs ? owner.node : undefined
}

/** The one node that serves the group, or that the record names alone. A node that is not heard might know better. */
function keeperOf(c: Cluster, group: Group): NodeId | undefined {
  if (group.homes.some(node => node !== c.config.self && !clusterView(() => c).isAlive(node))) return undefined
  const serves = (node: NodeId): boolean =>
    claimOf(c, group, node)?.state === 'running' && !claimOf(c, group, node)?.frozen
  const named = group.homes.filter(node => serves(node) || recordOf(c, group)?.only === node)
  return named.length === 1 ? named[0] : undefined
}

function successorAfter(c: Cluster, name: GroupName, afterMs: number): NodeId | undefined {
  if (isInMaintenance(c, name) || c.standing.disarmed) return undefined
  const group = groupOf(c, name)
  const [successor] = successors(c, group)
  if (successor === undefined || c.members.traces.get(successor)!.saidAtMs <= afterMs) return undefined
  return isFit(c, group, successor, 'frozen-disk') ? successor : undefined
}

/**
 * Finds another node that might have written data of the group after `afterMs`. That is a node that has reported since then that it
 * runs the group. Without a record, it can also be the group's owner that seems dead from here, if the witness allows it to continue
 * alone. A record that has this node says that nothing was confirmed without it, as long as a change could have been saved.
 */
function holderAfter(c: Cluster, group: GroupName, afterMs: number): NodeId | undefined {
  const { config, members, groups } = c
  const record = recordOf(c, groupOf(c, group))
  const mayHaveWritten = ({ node, report }: Peer): boolean =>
    record === undefined ||
    record.only === node ||
    (!report?.claims.get(group)?.frozen && [node, config.self].some(one => whyNotSaving(c, one) !== undefined))
  const { run, assignment } = groups.get(group)!
  if (run.live > 0) return undefined
  const witness = record === undefined && config.witness && members.peers.get(config.witness)
  const owner = members.peers.get(assignment.owner)
  // Skip an owner that this node has never heard (`gen` is 0): it might have replicated all its data before it died.
  if (witness && owner?.health === 'dead' && owner.gen > 0 && witness.report?.pledgedTo?.includes(owner.node))
    return owner.node
  for (const peer of members.peers.values()) {
    const { node, health, unresponsive, report } = peer
    const trace = members.traces.get(node)!
    if (health !== 'up' || unresponsive || trace.saidAtMs <= afterMs) continue
    if (report?.claims.get(group)?.state === 'running' && mayHaveWritten(peer)) return node
  }
  return undefined
}
