/** What `tandem status` says if the records of who has the data cannot protect a pair with a witness. Pure. */
import type { Group } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { lostAdvice, silentNodes } from '../core/lostNodes.ts'
import { isHeard, isLeftOut, whyNoRecordFor } from '../core/records.ts'
import { isOtherList } from '../core/silence.ts'
import type { Cluster } from '../core/state.ts'
import { partners } from '../core/votes.ts'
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
  return c.config.groups.flatMap(group => writesWait(c, group, peers.every(isHeard)) ?? [])
}

function writesWait(c: Cluster, group: Group, hearsAll: boolean): StatusProblem | undefined {
  const { self } = c.config
  const runs = c.groups.get(group.name)!.run.live > 0 && !isLeftOut(c, group, self)
  const why = runs ? whyNoRecordFor(c, group, self) : undefined
  if (why === undefined) return undefined
  if (c.findings.get(group.name)?.is === 'alone') {
    const isPartnerSilent = partners(c).some(({ node }) => silentNodes(c).includes(node))
    const text = `${group.name} may confirm no write without its replication: ${why}`
    return { level: 'error', code: 'RECORD', text, ...(isPartnerSilent && lostAdvice(c)) }
  }
  // A host that is away is a problem of its own.
  const text = `if the other node fails now, the writes of ${group.name} wait: ${why}`
  return hearsAll ? { level: 'warning', code: 'RECORD', text } : undefined
}
