/** `failed_stop fence`: which node may switch off a running node that could not stop a group. */
import type { Group, GroupName, NodeId } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import { claimOf } from './claims.ts'
import { candidates, isFit } from './hosting.ts'
import { isStoppedByOperator } from './operatorStops.ts'
import { silenceOf } from './silence.ts'
import type { Cluster } from './state.ts'

/** The switch-off as an order, for the log. */
export const failedStopWords = (node: NodeId): string =>
  `fence off ${node}, because a stop failed there and ha.cf has "failed_stop fence"`

export const blockedOn = (c: Cluster, node: NodeId): readonly Group[] =>
  c.config.groups.filter(group => claimOf(c, group, node)?.state === 'blocked')

/**
 * The node with a failed stop that this node should switch off. Undefined unless all groups of that node can then run elsewhere.
 *
 * @param lacking returns the reason if this node is known to lack the current data of a group.
 */
export function nodeToFence(
  c: Cluster,
  lacking: (group: GroupName) => string | undefined,
  nowMs: number,
): NodeId | undefined {
  const { config, members, standing } = c
  // Do nothing if stops have failed on two nodes, because each would switch off the other.
  const [node, another] = config.nodes.filter(one => blockedOn(c, one).length > 0)
  if (node === undefined || node === config.self || another !== undefined) return undefined
  const agrees = ({ health, isReportOld, unresponsive, report }: Peer): boolean =>
    health === 'up' &&
    !isReportOld &&
    !unresponsive &&
    report?.configDigest === config.configDigest &&
    report.groupsDigest === config.groupsDigest
  if (![...members.peers.values()].every(agrees) || standing.isolated || standing.maintained.size > 0) return undefined
  if (silenceOf(c, members.peers.get(node)!, nowMs) !== 'not-fenced') return undefined // e.g. fail-over is suspended
  const successorOf = (group: Group): NodeId | undefined => {
    const [best] = candidates(c, group, node)
    const isGood = best && isFit(c, group, best, 'failed-stop') && !(best === config.self && lacking(group.name))
    return isGood ? best : undefined
  }
  const isWanted = ({ name }: Group): boolean => !isStoppedByOperator(c, name)
  const held = config.groups.filter(group => isWanted(group) && claimOf(c, group, node)?.state !== 'stopped')
  const first = blockedOn(c, node).find(isWanted)
  return first !== undefined && successorOf(first) === config.self && held.every(successorOf) ? node : undefined
}
