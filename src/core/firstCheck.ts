/**
 * A node whose copy of the data has not been checked gets no group that could stay where it is: the node may have been reinstalled.
 * A take-over does not wait for the check, because the service is down anyway.
 */
import type { Group, GroupName, NodeId } from '../common/types.ts'
import { needsCopy } from '../resources/safetyClass.ts'
import { claimOf, holders } from './claims.ts'
import type { ClusterConfig } from './events.ts'
import type { Cluster } from './state.ts'

export const uncheckedAtStart = ({ groups, self }: ClusterConfig): ReadonlySet<GroupName> =>
  new Set(groups.filter(group => group.homes.includes(self) && needsCopy(group)).map(({ name }) => name)) // rule: new-manager-is-unchecked

/** After a readiness check, whatever it has found, or when all of the group runs here. */
export const checked = (c: Cluster, name: GroupName): Cluster =>
  c.unchecked.has(name) ? { ...c, unchecked: new Set([...c.unchecked].filter(one => one !== name)) } : c

/** Must an order wait before it moves the group to that node? The owner makes no check, and has the group already. */
export const awaitsFirstCheck = (c: Cluster, group: Group, node: NodeId): boolean =>
  claimOf(c, group, node)?.unchecked === true &&
  c.groups.get(group.name)!.assignment.owner !== node &&
  holders(c, group).some(one => one !== node)

/** Follows the name of the node. */
export const uncheckedText = 'has not yet checked its copy of the data'
