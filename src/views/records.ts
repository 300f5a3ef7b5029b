/** What `tandem status` says if the records of who has the data cannot protect a pair with a witness. Pure. */
import { listed } from '../common/words.ts'
import { isHeard, recordOf, whyNoRecordFor } from '../core/records.ts'
import { isOtherList } from '../core/silence.ts'
import type { Cluster } from '../core/state.ts'
import type { StatusProblem } from '../protocol/status.ts'

export function recordProblems(c: Cluster): readonly StatusProblem[] {
  if (c.records === undefined) return []
  const peers = [...c.members.peers.values()]
  const earlier = peers.filter(({ report }) => report && !report.keepsRecords && !isOtherList(c, report.nodes))
  if (earlier.length > 0)
    return [
      {
        level: 'warning',
        code: 'UPGRADE',
        text: `the upgrade is not finished: an earlier release runs on ${listed(earlier.map(({ node }) => node))}, so no host records who has the data, and two faults in a row can lose confirmed writes`,
        fix: 'upgrade Tandem there, and on a witness for many clusters restart its service',
      },
    ]
  // A host that is away is a problem of its own.
  if (!peers.every(isHeard)) return []
  return c.config.groups.flatMap((group): StatusProblem[] => {
    const waits = c.groups.get(group.name)!.run.live > 0 && recordOf(c, group)?.only === undefined
    const why = waits ? whyNoRecordFor(c, group, c.config.self) : undefined
    const text = `if the replication of ${group.name} fails now, its writes wait: ${why}`
    return why === undefined ? [] : [{ level: 'warning', code: 'RECORD', text }]
  })
}
