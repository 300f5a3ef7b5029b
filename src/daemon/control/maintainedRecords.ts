/**
 * In maintenance, the record of a database names only its primary; the agent sees to that. The orders `maintenance on` and `off` wait
 * for the change, so that work by hand, or a move, may follow at once.
 */
import type { Group, GroupName } from '../../common/types.ts'
import type { Order } from '../../core/events.ts'
import { recordOf, whyNotSaving } from '../../core/records.ts'
import type { Cluster } from '../../core/state.ts'
import { recordedResource } from '../../resources/safetyClass.ts'

/** The groups whose record has not followed that order yet. */
export function awaitedRecords(c: Cluster, { verb }: Order): readonly GroupName[] {
  const canReturn = verb === 'maintenance-off' && c.config.nodes.every(node => whyNotSaving(c, node) === undefined)
  const isAwaited = (group: Group): boolean => {
    const record = recordOf(c, group)
    if (record === undefined || !recordedResource(group)?.facts?.isDatabase) return false
    if (!c.standing.maintained.has(group.name)) return canReturn && !(record.only === undefined && record.isSafe)
    return verb === 'maintenance-on' && !(record.only !== undefined && record.isSafe)
  }
  return c.config.groups.filter(isAwaited).map(({ name }) => name)
}

/** A replica may need long to catch up. */
export const recordPatienceMs = ({ config }: Cluster): number => 3_000 + 4 * config.timing.keepaliveMs

export const recordWarning = (groups: readonly GroupName[]): string =>
  `The record still says that both nodes have all data of ${groups.join(', ')}. If you restart its database by hand, a later take-over can lose commits. To see whether a host is away, type: tandem status`
