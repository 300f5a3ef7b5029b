/** What `tandem status` says if the records of who has the data, or the counters, cannot protect a pair. Pure. */
import type { Group, NodeId } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { hasCopies } from '../core/copies.ts'
import { lostAdvice, silentNodes } from '../core/lostNodes.ts'
import { isHeard, isLeftOut, whyNoRecordFor } from '../core/records.ts'
import { isOtherList } from '../core/silence.ts'
import { type Cluster, groupState } from '../core/state.ts'
import { partners } from '../core/votes.ts'
import type { StatusProblem } from '../protocol/status.ts'

export function recordProblems(c: Cluster): readonly StatusProblem[] {
  const { groups } = c.config
  const peers = [...c.members.peers.values()]
  const without = (flag: 'keepsRecords' | 'hasCounters'): readonly NodeId[] =>
    peers.flatMap(({ node, report }) => (report && !report[flag] && !isOtherList(c, report.nodes) ? node : []))
  const earlier = c.records === undefined ? [] : without('keepsRecords')
  if (earlier.length > 0) {
    const result = 'no host records who has the data, and two faults in a row can lose confirmed writes'
    return [unfinished(`an earlier release runs on ${listed(earlier)}, so ${result}`, 'there')]
  }
  // Beside an earlier release no host sends its counters, so the reports do not show where it runs.
  const isUncounted = groups.some(group => hasCopies(c, group)) && without('hasCounters').length > 0
  const uncounted = 'a host runs an earlier release, so a restore from a backup would not be noticed'
  return [
    ...(isUncounted ? [unfinished(uncounted, 'on all hosts')] : []),
    ...(c.records === undefined ? [] : groups.flatMap(group => writesWait(c, group, peers.every(isHeard)) ?? [])),
  ]
}

const unfinished = (why: string, where: string): StatusProblem => ({
  level: 'warning',
  code: 'UPGRADE',
  text: `the upgrade is not finished: ${why}`,
  fix: `upgrade Tandem ${where}, and on a witness for many clusters restart its service`,
})

function writesWait(c: Cluster, group: Group, hearsAll: boolean): StatusProblem | undefined {
  const { self } = c.config
  const runs = c.groups.get(group.name)!.run.live > 0 && !isLeftOut(c, group, self)
  const why = runs ? whyNoRecordFor(c, group, self) : undefined
  if (why === undefined) return undefined
  if (groupState(c, group.name).syncReport?.is === 'alone') {
    const isPartnerSilent = partners(c).some(({ node }) => silentNodes(c).includes(node))
    const text = `${group.name} may confirm no write without its replication: ${why}`
    return { level: 'error', code: 'RECORD', text, ...(isPartnerSilent && lostAdvice(c)) }
  }
  // A host that is away is a problem of its own.
  const text = `if the other node fails now, the writes of ${group.name} wait: ${why}`
  return hearsAll ? { level: 'warning', code: 'RECORD', text } : undefined
}
