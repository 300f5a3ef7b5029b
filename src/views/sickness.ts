/**
 * What `tandem status` says about sick nodes: those where a `healthy::` check fails. Heartbeats say which checks fail on a
 * node. What a check has found is known only on its own node. Pure.
 */
import { advise, toType } from '../common/advice.ts'
import type { Group, GroupName, NodeId } from '../common/types.ts'
import { claimOf } from '../core/claims.ts'
import { checksOf, failingText, isCurrent } from '../core/health.ts'
import { isStoppedByOperator } from '../core/operatorStops.ts'
import type { Cluster } from '../core/state.ts'
import type { Finding, GroupStatus } from '../protocol/status.ts'

const isFlagged = (c: Cluster, group: Group, node: NodeId, flag: 'healthy' | 'sick'): boolean =>
  claimOf(c, group, node)?.[flag] === true && isCurrent(c, node)

export const isSickFor = (c: Cluster, group: Group, node: NodeId): boolean => isFlagged(c, group, node, 'sick')

export const groupsSickOn = (c: Cluster, node: NodeId): readonly Group[] =>
  c.config.groups.filter(group => isSickFor(c, group, node))

export function healthOf(c: Cluster, group: Group): Pick<GroupStatus, 'healthyOn' | 'sickOn'> {
  const where = (flag: 'healthy' | 'sick') => group.homes.filter(node => isFlagged(c, group, node, flag))
  const sickOn = where('sick')
  // While the files differ, only another node may have the check.
  return checksOf(group).length + sickOn.length === 0 ? {} : { healthyOn: where('healthy'), sickOn }
}

/** An operator has taken the node or the group out of service, probably to work on what the check tests. */
export function isOutOfService(c: Cluster, group: GroupName, node: NodeId): boolean {
  const isStandby = node === c.config.self ? c.standby : c.members.peers.get(node)?.report?.standby === true
  return isStandby || c.standing.maintained.has(group) || isStoppedByOperator(c, group)
}

/** A problem names at most this many checks. */
const mostChecks = 3

/** Why the node is sick, and what to do; undefined: it is not. */
export function sicknessOf(c: Cluster, node: NodeId) {
  const groups = groupsSickOn(c, node)
  if (groups.length === 0) return undefined
  const texts = [...new Set(groups.map(group => failingText(c, group, node)))]
  const more = texts.length > mostChecks ? [`and ${texts.length - mostChecks} more`] : []
  const repair = `repair the service on ${node}; Tandem notices that by itself`
  return {
    why: [...texts.slice(0, mostChecks), ...more].join('; '),
    ...advise(
      repair,
      ...(node === c.config.self ? [] : [toType('to see what the check has found', 'tandem status', node)]),
    ),
    isPlanned: groups.every(({ name }) => isOutOfService(c, name, node)),
  }
}

export const sickProblems = (c: Cluster): readonly Finding[] =>
  c.config.nodes.flatMap(node => {
    const found = sicknessOf(c, node)
    if (found === undefined) return []
    const { why, isPlanned, ...advice } = found
    const summary = `${node} is sick`
    return {
      level: isPlanned ? 'warning' : 'error',
      code: 'SICK',
      about: node,
      summary,
      text: `${summary}: ${why}`,
      ...advice,
    }
  })
