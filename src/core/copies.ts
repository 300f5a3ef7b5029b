/**
 * Does a copy of replicated data count? Its replication cannot tell: a restored disk has the UUIDs of a complete one, and a restored
 * database uses its GTIDs again. So a copy is *invalid* if its host has gone back in time or has lost its state, or if an order has
 * given it up. It then serves nobody and is not connected, until it is made anew or an order chooses it.
 *
 * This file answers the questions; `copyKeeping.ts` makes the changes, and `copyAges.ts` says which copy is the newer one.
 */
import { fnv1a } from '../common/digest.ts'
import { owesCounters } from '../common/release05.ts'
import type { CopyState, Group, GroupName, Invalidity, NodeId, Resource, ToldCopy } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { copiedResources } from '../resources/safetyClass.ts'
import { knowsBetter, lagsBehind } from './counters.ts'
import type { Cluster } from './state.ts'
import { partners } from './votes.ts'

export const copyIdOf = ({ name }: Pick<Resource, 'name'>): number => fnv1a(name)

/** Whether the counters watch over copies of this group. */
export const hasCopies = ({ counters }: Cluster, group: Group): boolean =>
  counters !== undefined && copiedResources(group).length > 0

export const otherHome = ({ homes }: Group, node: NodeId): NodeId => homes.find(one => one !== node)!

const listOn = (c: Cluster, node: NodeId): readonly CopyState[] | undefined =>
  node === c.config.self ? c.copies : c.members.peers.get(node)?.report?.copies

/** What is known of that copy on the node. Undefined: nothing speaks against it. */
export const copyOn = (c: Cluster, id: number, node: NodeId): (CopyState & Partial<ToldCopy>) | undefined =>
  listOn(c, node)?.find(one => one.id === id)

export function copiesOn(c: Cluster, group: Group, node: NodeId): readonly (CopyState & Partial<ToldCopy>)[] {
  if (!listOn(c, node)?.length) return []
  return copiedResources(group).flatMap(resource => copyOn(c, copyIdOf(resource), node) ?? [])
}

/** Why a copy of the group on that node is invalid; undefined: none is. */
export const invalidityOn = (c: Cluster, group: Group, node: NodeId): Invalidity | undefined =>
  copiesOn(c, group, node).find(({ invalid }) => invalid !== undefined)?.invalid

export const isInvalid = (c: Cluster, group: Group, node: NodeId): boolean => invalidityOn(c, group, node) !== undefined

export const isAnyInvalid = (c: Cluster, group: Group): boolean => group.homes.some(node => isInvalid(c, group, node))

/** Is a copy of the group on that node empty or half made? */
export const isPartial = (c: Cluster, group: Group, node: NodeId): boolean =>
  node === c.config.self
    ? c.partial.size > 0 && copiedResources(group).some(resource => c.partial.has(copyIdOf(resource)))
    : copiesOn(c, group, node).some(one => one.isPartial)

export const invalidGroups = (c: Cluster): readonly GroupName[] =>
  c.copies.length === 0 ? [] : c.config.groups.flatMap(group => (isInvalid(c, group, c.config.self) ? group.name : []))

/** An order on this node that gives up the copy of the partner counts at once, although the partner may not know of it yet. */
export const isPartnersInvalid = (c: Cluster, id: number): boolean =>
  copyOn(c, id, c.config.self)?.order === 'gives-up' || copyOn(c, id, partners(c)[0]!.node)?.invalid !== undefined

/** True until the counters show that neither this host nor that peer has gone back in time unnoticed. */
export const isUncompared = (c: Cluster, peer: Peer): boolean =>
  owesCounters(peer.report) || knowsBetter(c, peer) || lagsBehind(c, peer)

/**
 * May the replication of that copy be connected to the partner? Only when the two have compared their counters, and both copies are
 * valid. The witness may know more, so a new manager gives it a deadtime to be heard.
 */
export function mayConnect(c: Cluster, id: number): boolean {
  const { config, members } = c
  const partner = partners(c)[0]!
  const witness = config.witness && members.peers.get(config.witness)
  const isHeard = partner.report !== undefined && partner.health !== 'dead' && partner.health !== 'unseen'
  if (!isHeard || isUncompared(c, partner)) return false // rule: no-connect-before-counters
  const isNew = members.readMarkAtMs - members.bornAtMs < config.timing.deadtimeMs
  if (isNew && witness && (witness.health === 'unseen' || owesCounters(witness.report))) return false // rule: connect-waits-for-witness
  return copyOn(c, id, config.self)?.invalid === undefined && !isPartnersInvalid(c, id) // rule: invalid-copy-stays-apart
}
