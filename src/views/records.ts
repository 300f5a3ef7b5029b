/** What `tandem status` says of an unfinished upgrade, and if the records of who has the data hold writes back. Pure. */

import { ownRelease } from '../common/release.ts'
import type { Group, NodeId } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { lostAdvice, silentNodes } from '../core/lostNodes.ts'
import { isHeard, isLeftOut, whyNoRecordFor } from '../core/records.ts'
import { releaseOf } from '../core/releases.ts'
import { type Cluster, groupState } from '../core/state.ts'
import { partners } from '../core/votes.ts'
import type { Finding } from '../protocol/status.ts'

export function recordProblems(c: Cluster): readonly Finding[] {
  const { groups } = c.config
  const peers = [...c.members.peers.values()]
  const earlier = peers.flatMap(({ node, report }) => (report && releaseOf(c, node) < ownRelease ? node : []))
  return [
    ...(earlier.length > 0 ? [unfinished(earlier)] : []),
    ...(c.records === undefined ? [] : groups.flatMap(group => writesWait(c, group, peers.every(isHeard)) ?? [])),
  ]
}

const unfinished = (hosts: readonly NodeId[]): Finding => ({
  level: 'warning',
  code: 'UPGRADE',
  text: `the upgrade is not finished: an earlier release runs on ${listed(hosts)}`,
  fix: 'upgrade Tandem there, and restart tandemd and tandem-beat on each host that you have upgraded',
})

function writesWait(c: Cluster, group: Group, hearsAll: boolean): Finding | undefined {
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
