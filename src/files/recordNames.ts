/** The history has the names of resources for people. Earlier releases wrote them as in haresources, with their secrets. */
import type { Group } from '../common/types.ts'
import { hiddenIn, hiderOf, lineOf, shownNames } from '../config/hider.ts'
import { hiddenMark } from '../config/secretParts.ts'
import type { HistoryRecord } from '../protocol/record.ts'

const namesIn = ({ group, groups = [], job }: HistoryRecord): readonly string[] => [
  ...(group === undefined ? [] : [group]),
  ...groups,
  ...(job?.resources ?? []),
]

/** Hides the secrets of resources that the files no longer have. A former password may still open something else. */
export function withoutFormerSecrets(records: readonly HistoryRecord[]): readonly HistoryRecord[] {
  const others = [...new Set(records.flatMap(namesIn))].filter(name => !name.includes(hiddenMark))
  return hiddenIn(records, hiderOf({ others }))
}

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
