/**
 * Marks keep older data from starting after a node has served that could not write its state folder.
 *
 * Such a node cannot save that it has the newest data (`newestData.ts`), so its partner saves a *mark* for it beforehand: "the other
 * node may run this group without a record". A node does not start a marked group by itself, unless the other node *recalls* it: its
 * manager has seen the group run, so nothing that it did is forgotten. After a reboot of that node, only an operator knows.
 */
import type { Group, GroupName } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import type { Saved } from './events.ts'
import { type Cluster, isSameSet, type Marks } from './state.ts'

export const marksAtStart = ({ marked }: Saved): Marks => ({
  marked: new Set(marked), // rule: mark-survives-reboot
  seen: new Set(),
  recalled: new Set(),
})

/** The marked groups, to be saved; the saved list itself if nothing changed. */
export const marksToSave = ({ marks, disk: { saved } }: Cluster): Saved['marked'] =>
  isSameSet(marks.marked, saved.marked ?? []) ? saved.marked : [...marks.marked]

/** Would the mark hold this node back after a reboot? Its own record of the newest data would outweigh it. */
export function isMarkSaved({ marks, disk }: Cluster, name: GroupName): boolean {
  const holds = ({ marked, newestData }: Saved): boolean =>
    marked?.includes(name) === true && !newestData.includes(name)
  return marks.marked.has(name) && holds(disk.saved) && holds(disk.asked ?? disk.saved) // rule: mark-is-saved-first
}

/** Might the peer have run the group, and forgotten that? */
export function mayHaveForgotten(c: Cluster, { name }: Group, { node, report, left }: Peer): boolean {
  if (!c.marks.marked.has(name) || node === c.config.witness) return false
  if (c.newest.has(name) || c.disk.saved.newestData.includes(name)) return false // rule: own-record-outweighs-mark
  // What the peer recalls ends with its shutdown. That is enough only for a node that was there while the group ran.
  const recalls = report?.claims.get(name)?.recalls === true && (!left || c.marks.seen.has(name))
  return c.groups.get(name)!.run.up === 0 && !recalls
}

/** Both nodes claim the newest data, but the peer knows that this node could not take an old claim off its disk. */
export function hasOldRecord(c: Cluster, { name }: Group, { report }: Peer): boolean {
  const claim = report?.claims.get(name)
  return claim?.newest === true && claim.marked && !c.marks.seen.has(name) && c.groups.get(name)!.run.up === 0
}
