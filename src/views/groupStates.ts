/** Whether a node or a group of the status is well, or down. */
import type { GroupStatus, NodeStatus, Status } from '../protocol/status.ts'

/** Heartbeats of the node arrive at this node. */
export const isHeard = ({ state }: NodeStatus): boolean => state !== 'dead' && state !== 'unseen'

export const isFailed = ({ state }: GroupStatus): boolean => ['failed', 'blocked', 'stuck'].includes(state)

/** True if all resources of the group run on some node. */
export const isServing = ({ state }: GroupStatus): boolean => state === 'running' || state === 'alone'

/**
 * True if clients have no service, although no operator has stopped the group. That includes a group on an unreachable node,
 * because we cannot tell whether it works. It excludes a group that a restarted tandemd is still checking, because that usually
 * runs.
 */
export const isDown = (group: GroupStatus): boolean =>
  group.frozen === true ||
  (!isServing(group) && group.state !== 'halted' && !(group.state === 'unknown' && group.on.length > 0))

/** The group runs, but a `healthy::` check fails on its node. So clients probably have no service. */
export const runsSick = (group: GroupStatus): boolean =>
  isServing(group) && group.on.some(node => group.sickOn?.includes(node))

/** Describes a group without service, for the first line of `tandem status`. */
export function downText(group: GroupStatus): string {
  const { name, state, on, why } = group
  if (!isDown(group)) return `${name} runs on ${on.join(' and ')}, but its health check fails`
  if (group.frozen) return `${name} is frozen on ${on.join(' and ')}`
  if (state === 'unknown') return `${name} runs on no node that this node hears`
  if (state === 'failed') return `${name} has failed`
  // A starting group has a `why` only if its start is held up, so some of its resources are still stopped.
  if (state === 'starting' && why !== undefined) return `${name} runs only in part on ${on.join(' and ')}`
  return `${name} is ${state}${isFailed(group) || on.length === 0 ? '' : ` on ${on.join(' and ')}`}`
}

/** The group runs on one node that is not sick, and another node can take it over. */
export const isWell = (group: GroupStatus): boolean =>
  group.state === 'running' && group.on.length < 2 && !group.uncheckedOn && !runsSick(group) && !group.frozen

export const stateOfGroup = (group: GroupStatus): Status['state'] =>
  isDown(group) || runsSick(group) ? 'down' : isWell(group) && group.answers !== false ? 'ok' : 'degraded'
