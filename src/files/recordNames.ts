/** The history has the names of resources for people. */
import type { Group } from '../common/types.ts'
import { lineOf, shownNames } from '../config/hider.ts'
import type { HistoryRecord } from '../protocol/record.ts'

/** For the parts of Tandem that learn from the history, and know groups and resources by their written names. */
export function withWrittenNames(
  records: readonly HistoryRecord[],
  groups: readonly Group[],
): readonly HistoryRecord[] {
  const names = new Map([...shownNames(groups.flatMap(lineOf))].map(([written, shown]) => [shown, written]))
  if (names.size === 0) return records
  const written = (name: string): string => names.get(name) ?? name
  return records.map(record => {
    const { group, groups, job, event } = record
    return {
      ...record,
      ...(group !== undefined && { group: written(group) }),
      ...(event !== undefined && { event: event.replace(/^.*(?=\/)/, written) }),
      ...(groups && { groups: groups.map(written) }),
      ...(job && { job: { ...job, resources: job.resources.map(written) } }),
    }
  })
}
