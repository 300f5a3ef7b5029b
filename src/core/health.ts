/** What the `healthy::` checks of a group say about each node. A node where one of them fails is "sick" for users. */
import { type Group, isHealthCheck, type Next, type NodeId } from '../common/types.ts'
import { claimOf } from './claims.ts'
import type { Effect, Event } from './events.ts'
import { type Cluster, note } from './state.ts'

/** Stores the verdict of the checks on this node. Only a change between passing and failing is told. */
export function learnVerdict(
  c: Cluster,
  { group, why, wavers = false }: Extract<Event, { type: 'health' }>,
): Next<Cluster, Effect> {
  const before = c.verdicts.get(group)
  if (!c.groups.has(group) || (before?.wavers === wavers && before.why === why)) return [c, []]
  const next = { ...c, verdicts: new Map(c.verdicts).set(group, { why, wavers }) }
  if ((before?.why === undefined) === (why === undefined)) return [next, []]
  return [next, [note(why === undefined ? { code: 'healthy', group } : { code: 'unhealthy', group, why })]]
}

export const hasChecks = ({ resources }: Group): boolean => resources.some(isHealthCheck)

export const isHealthy = (c: Cluster, group: Group, node: NodeId): boolean => claimOf(c, group, node)?.healthy === true

export const isUnhealthy = (c: Cluster, group: Group, node: NodeId): boolean =>
  claimOf(c, group, node)?.unhealthy === true

/** True if the group has checks, and that node reports no verdict: it has just started, or is of a release without checks. */
export const isUnchecked = (c: Cluster, group: Group, node: NodeId): boolean =>
  hasChecks(group) && !isHealthy(c, group, node) && !isUnhealthy(c, group, node)

/** Would a move to that node keep the group on a node with passing checks? Always true for a group without checks. */
export const isKnownWell = (c: Cluster, group: Group, node: NodeId): boolean =>
  !hasChecks(group) || isHealthy(c, group, node)

/** Words that follow the name of a sick node. Only that node knows what its check has found. */
export function sickText(c: Cluster, { name, resources }: Group, node: NodeId): string {
  const found = node === c.config.self ? c.verdicts.get(name)?.why : undefined
  const checks = resources.filter(isHealthCheck).map(check => check.name)
  return `is sick: ${found ?? `${checks.join(' or ') || 'a health check'} fails there`}`
}
