/** What the `healthy::` checks of a group say about each node. A node where one of them fails is "sick" for users. */
import type { Next } from '../common/types.ts'
import type { Effect, Event } from './events.ts'
import { type Cluster, note } from './state.ts'

/** Stores the verdict of the checks on this node. Only a change between passing and failing is told. */
export function learnVerdict(c: Cluster, { group, why }: Extract<Event, { type: 'health' }>): Next<Cluster, Effect> {
  const before = c.verdicts.get(group)
  if (!c.groups.has(group) || (before !== undefined && before.why === why)) return [c, []]
  const next = { ...c, verdicts: new Map(c.verdicts).set(group, { why }) }
  if ((before?.why === undefined) === (why === undefined)) return [next, []]
  return [next, [note(why === undefined ? { code: 'healthy', group } : { code: 'unhealthy', group, why })]]
}
