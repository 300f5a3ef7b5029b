/**
 * Dirty flags keep older data from starting after a node has served that could not write its state folder.
 *
 * Such a node cannot save that it has the newest data (`newestData.ts`), so its partner saves a *dirty flag* for it beforehand: "the
 * other node may run this group without a record". A node does not start a dirty group by itself, unless the other node *recalls* it:
 * its manager has seen the group run, so nothing that it did is forgotten. After a reboot of that node, only an operator knows.
 *
 * In state.json and in the code of the obstacle, the flag has the name `marked`.
 */
import type { Group, GroupName } from '../common/types.ts'
import type { Peer } from '../membership/membership.ts'
import type { Saved } from './events.ts'
import { type Cluster, type DirtyFlags, groupState, isSameSet } from './state.ts'

export const dirtyFlagsAtStart = ({ dirty }: Saved): DirtyFlags => ({
  dirty: new Set(dirty), // rule: dirty-flag-survives-reboot
  seen: new Set(),
  recalled: new Set(),
})

/** The dirty groups and `more`, to be saved; the saved list itself if nothing changed. */
export function dirtyFlagsToSave({ dirtyFlags, disk: { saved } }: Cluster, more: readonly GroupName[]): Saved['dirty'] {
  const dirty = more.length === 0 ? dirtyFlags.dirty : new Set([...dirtyFlags.dirty, ...more])
  return isSameSet(dirty, saved.dirty ?? []) ? saved.dirty : [...dirty]
}

/** Would the dirty flag hold this node back after a reboot? Its own record of the newest data would outweigh it. */
export function isDirtyFlagSaved({ dirtyFlags, disk }: Cluster, name: GroupName): boolean {
  const holds = ({ dirty, newestData }: Saved): boolean => dirty?.includes(name) === true && !newestData.includes(name)
  return dirtyFlags.dirty.has(name) && holds(disk.saved) && holds(disk.asked ?? disk.saved) // rule: dirty-flag-is-saved-first
}

/** Might the peer have run the group, and forgotten that? */
export function mayHaveForgotten(c: Cluster, { name }: Group, { node, report, left }: Peer): boolean {
  if (!c.dirtyFlags.dirty.has(name) || node === c.config.witness) return false
  if (groupState(c, name).newest || c.disk.saved.newestData.includes(name)) return false // rule: own-record-outweighs-dirty-flag
  // A peer that cannot write forgets at its shutdown that it has the newer data. A node that boots meanwhile must not rely on its
  // memory (test/stories/unsaved-left-before-return.txt).
  const recalls = report?.claims.get(name)?.recalls === true && (!left || c.dirtyFlags.seen.has(name))
  return c.groups.get(name)!.run.up === 0 && !recalls
}

/** Both nodes claim the newest data, but the peer knows that this node could not take an old claim off its disk. */
export function hasOldRecord(c: Cluster, { name }: Group, { report }: Peer): boolean {
  const claim = report?.claims.get(name)
  return claim?.newest === true && claim.dirty && !c.dirtyFlags.seen.has(name) && c.groups.get(name)!.run.up === 0
}
