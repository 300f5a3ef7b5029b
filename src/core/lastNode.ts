/**
 * A node that cannot write its state folder asks its partner for a dirty flag (`dirtyFlags.ts`). With that flag saved, it takes over
 * by itself from nodes that are certainly off. In all other cases it needs an order.
 */

import type { Group, GroupName, NodeId } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { claimOf } from './claims.ts'
import { isInvalid } from './copies.ts'
import { hasStarted, isInContact, withData } from './newestData.ts'
import { recordOf } from './records.ts'
import { isGone } from './silence.ts'
import { type Cluster, type DirtyFlags, groupState, isSameSet } from './state.ts'
import { knowsSince, partners } from './votes.ts'

export function updateDirtyFlags(c: Cluster): Cluster {
  const [peer] = partners(c)
  if (peer === undefined) return c
  const { dirtyFlags, disk } = c
  const there = ({ name }: Group) => peer.report?.claims.get(name)
  const isDirty = (group: Group): boolean => {
    if (isInvalid(c, group, c.config.self)) return false // it is barred anyway
    if (!isInContact(peer)) return dirtyFlags.dirty.has(group.name)
    if (peer.report?.asksDirtyFlag) return true // rule: partner-saves-dirty-flag
    return dirtyFlags.dirty.has(group.name) && !there(group)?.recalls && !hasStarted(c, group) // rule: dirty-flag-outlives-repair
  }
  const groups = withData(c)
  // A new manager that finds a group running, and hears no peer, cannot tell whether the group has run alone
  // (test/stories/unsaved-new-manager.txt).
  const isSure = ({ name }: Group): boolean => isInContact(peer) || groupState(c, name).newest
  const seen = groups.filter(group => dirtyFlags.seen.has(group.name) || (hasStarted(c, group) && isSure(group))) // rule: only-seen-groups-are-recalled
  const recalled = seen.filter(group => !disk.writable || there(group)?.dirty) // rule: node-tells-what-it-recalls
  const set = (was: ReadonlySet<GroupName>, now: readonly Group[]): ReadonlySet<GroupName> => {
    const names = now.map(({ name }) => name)
    return isSameSet(was, names) ? was : new Set(names)
  }
  const next: DirtyFlags = {
    dirty: set(dirtyFlags.dirty, groups.filter(isDirty)),
    seen: set(dirtyFlags.seen, seen),
    recalled: set(dirtyFlags.recalled, recalled),
  }
  const isSame =
    next.dirty === dirtyFlags.dirty && next.seen === dirtyFlags.seen && next.recalled === dirtyFlags.recalled
  return isSame ? c : { ...c, dirtyFlags: next }
}

/** If `to` runs the group without a record, is its partner `from` kept from starting older data later? */
function isCovered(c: Cluster, group: Group, from: NodeId, to: NodeId): boolean {
  if (!withData(c).includes(group)) return recordOf(c, group) === undefined
  // The peer may have removed its dirty flag after its last report. So only a report from after the disk here failed counts.
  const isCurrent = to !== c.config.self || knowsSince(c, from, c.disk.failsSinceMs) // rule: dirty-flag-must-be-current
  return isCurrent && claimOf(c, group, from)?.dirtySaved === true // rule: no-unsaved-takeover-without-dirty-flag
}

/**
 * Does the node `to` take the group by itself, although it cannot write its state folder?
 * @param dying a node that counts as switched off.
 */
export function takesUnsaved(c: Cluster, group: Group, to: NodeId, dying?: NodeId): boolean {
  const isOff = (node: NodeId): boolean => {
    const peer = c.members.peers.get(node)
    return node === dying || (peer?.health === 'dead' && isGone(c, peer)) // rule: unsaved-takeover-needs-off
  }
  return group.homes.every(node => node === to || (isOff(node) && isCovered(c, group, node, to)))
}

/** What an operator must know who gives these groups to this node; undefined: its state is saved as usual. */
export function unsavedText(c: Cluster, groups: readonly Group[]): string | undefined {
  if (c.disk.writable || groups.length === 0) return undefined
  const { self } = c.config
  const data = groups.filter(group => withData(c).includes(group))
  const lost = [
    'this order',
    ...(c.disk.saved.standby ? ['the end of the standby'] : []),
    'failed starts and stops',
    ...(data.length > 0 ? [`that ${self} has the newest data of ${listed(data.map(({ name }) => name))}`] : []),
  ]
  const text = `${self} cannot write its state folder; until that is repaired, this is not saved: ${lost.join('; ')}`
  const other = partners(c)[0]?.node
  if (data.length === 0 || other === undefined) return text
  return data.every(group => isCovered(c, group, other, self))
    ? `${text}\nif ${self} reboots before that, ${other} does not start its older data by itself, unless it ran on alone after the nodes lost contact`
    : `${text}\nif ${self} reboots before that, ${other} could start its older data: keep ${other} off until ${self} serves again`
}
