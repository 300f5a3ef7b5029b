/** Warns about groups that may have data, beside times that suit only groups without. */
import { exactSpan as say } from '../common/duration.ts'
import { hasShortLease } from '../common/lease.ts'
import { type Group, holdsNothing, type Timing } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { bearsShortTimes, isFreeOfData, needsCopy, type Protection } from '../resources/safetyClass.ts'
import { noDataWord } from './noData.ts'
import { type Diagnostics, wholeFile } from './problem.ts'

type Cluster = Protection & { readonly timing: Timing }

/** A needless take-over harms no data that the record protects, but it still costs all connections. */
const leastMs = (group: Group, cluster: Cluster): number => (bearsShortTimes(group, cluster) ? 3_000 : 5_000)

const holdsData = (group: Group): boolean => !group.noData && needsCopy(group)

/**
 * Tandem cannot know whether a service has data. So a service counts only if the times seem to be chosen for groups without: they
 * need the exact lease, or the files have such a group.
 */
function groupsWithData(groups: readonly Group[], timing: Timing): readonly Group[] {
  const isMeantForNoData =
    hasShortLease(timing) || groups.some(({ noData, resources }) => noData || resources.some(holdsNothing))
  return groups.filter(
    group => group.homes.length > 1 && (holdsData(group) || (isMeantForNoData && !isFreeOfData(group))),
  )
}

/** The shortest deadtime that causes no warning about these groups. */
export const deadtimeForData = (groups: readonly Group[], cluster: Cluster): number =>
  Math.max(0, ...groupsWithData(groups, cluster.timing).map(group => leastMs(group, cluster)))

export function checkShortTimes(cluster: Cluster, groups: readonly Group[], diagnostics: Diagnostics): void {
  const { deadtimeMs } = cluster.timing
  const open = groupsWithData(groups, cluster.timing).filter(group => deadtimeMs < leastMs(group, cluster))
  if (open.length === 0) return
  const isCertain = open.every(holdsData)
  const have = isCertain ? (open.length === 1 ? 'has' : 'have') : 'may have'
  diagnostics.warning('HA164', wholeFile, {
    text: `deadtime ${say(deadtimeMs)} is short for ${listed(open.map(({ name }) => name))}, which ${have} data`,
    why: 'a node that only pauses for this long loses its groups while it still writes, and a service has little time to stop',
    fix: `write keepalive 1, warntime 3 and deadtime 10${isCertain ? '' : `; or write ${noDataWord} in haresources for a group that has no data`}`,
  })
}
