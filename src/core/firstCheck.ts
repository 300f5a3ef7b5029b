/**
 * A node whose copy of the data has not been checked gets no group that could stay where it is: the node may have been reinstalled.
 * A take-over does not wait for the check, because the service is down anyway.
 */
import type { Group, NodeId } from '../common/types.ts'
import { claimOf, holders } from './claims.ts'
import type { Cluster } from './state.ts'

/** Must an order wait before it moves the group to that node? The owner makes no check, and has the group already. */
export const awaitsFirstCheck = (c: Cluster, group: Group, node: NodeId): boolean =>
  claimOf(c, group, node)?.unchecked === true &&
  c.groups.get(group.name)!.assignment.owner !== node &&
  holders(c, group).some(one => one !== node)

/** Follows the name of the node. */
export const uncheckedText = 'has not yet checked its copy of the data'
