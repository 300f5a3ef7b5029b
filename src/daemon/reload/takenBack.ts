/** The notice by which a node tells its peers that it has taken a change back. */

import type { NodeId } from '../../common/types.ts'
import { clean } from '../../common/untrustedText.ts'
import type { Cluster } from '../../core/state.ts'
import type { Notices } from '../control/notices.ts'

/** The sender has gone back from the lines with the digest `from` to those with `to`. */
export interface TakenBackNotice {
  readonly id: string
  readonly from: number
  readonly to: number
  readonly why: string
}

/** The heartbeats have little room. */
const longestWhy = 300

/** The notice stands only while a peer uses the lines that have failed. */
export function tellTakenBack(notices: Notices, { members }: Cluster, { id, from, to, why }: TakenBackNotice): void {
  const isNeeded = [...members.peers.values()].some(
    ({ health, report }) => health !== 'dead' && report?.groupsDigest === from,
  )
  notices.post('taken-back', isNeeded ? [id, `${from}`, `${to}`, why.slice(0, longestWhy)] : [])
}

export function takenBackBy(notices: Notices, node: NodeId): TakenBackNotice | undefined {
  const [id, from, to, why = ''] = notices.of(node, 'taken-back')
  return id === undefined ? undefined : { id, from: Number(from), to: Number(to), why: clean(why) }
}
