/**
 * Groups that an operator has stopped with `tandem stop GROUP`: no node runs them until `tandem start GROUP`.
 *
 * Such a group still gets an owner by the usual rules, and after `tandem start` the owner starts it. Every node saves both orders.
 * The owner waits until `tandem start` is on its own disk: otherwise a restart of its manager would find the old `tandem stop`
 * there, and stop the group again.
 */
import type { Claim, Group, GroupName, Halts } from '../common/types.ts'
import { isPlausible } from '../resources/epoch.ts'
import type { Halt, Order, Saved } from './events.ts'
import { noGroup, refuse, type Verdict, whyBlocked } from './refusals.ts'
import { type Cluster, withGroup } from './state.ts'

export const neverStopped: Halt = { count: 0 }

const isOdd = (halts: Halts): boolean => halts % 2 === 1

export const isStoppedByOperator = (c: Cluster, name: GroupName): boolean => isOdd(c.groups.get(name)!.halt.count)

/** `tandem stop GROUP`. */
export function stop(c: Cluster, { group: name, reason }: Extract<Order, { verb: 'stop' }>): Verdict {
  const group = c.config.groups.find(one => one.name === name)
  const against = group === undefined ? noGroup(c, name) : (whyBlocked(c, group) ?? whyUnwritable(c))
  if (against !== undefined) return [c, refuse(against)]
  if (isStoppedByOperator(c, name)) return [c, { ok: true, groups: [], text: `${stoppedText(c, name)} already` }]
  return [turned(c, name, reason), { ok: true, groups: [name] }]
}

/** `tandem start GROUP`. */
export function start(c: Cluster, { group: name, reason }: Extract<Order, { verb: 'start' }>): Verdict {
  const group = c.config.groups.find(one => one.name === name)
  const against = group === undefined ? noGroup(c, name) : whyUnwritable(c)
  if (against !== undefined) return [c, refuse(against)]
  if (!isStoppedByOperator(c, name))
    return [c, { ok: true, groups: [], text: `no operator has stopped ${name}; to see its state, type: tandem status` }]
  return [turned(c, name, reason), { ok: true, groups: [name] }]
}

function turned(c: Cluster, name: GroupName, why: string | undefined): Cluster {
  const state = c.groups.get(name)!
  return withGroup(c, name, { ...state, halt: { count: state.halt.count + 1, ...(why === undefined ? {} : { why }) } })
}

const whyUnwritable = ({ disk }: Cluster): string | undefined =>
  disk.writable
    ? undefined
    : 'the state folder of this node cannot be written, and the order would be lost; repair that first'

/**
 * The newest stop or start order for a group: that of this node, or the one that another node reports. The reason is known only
 * on the node where the order was given.
 */
export const newerStop = (ours: Halt, { halts }: Claim): Halt =>
  halts > ours.count && isPlausible(ours.count, halts) ? { count: halts } : ours // rule: learn-operator-stops-from-peers

/**
 * True if the last `tandem start` for the group is saved on this node. Before that the group does not start, because a restarted
 * manager would find the old `tandem stop` on disk and stop it again. Also true if the disk cannot be written: a possible stop
 * later is better than an outage now.
 */
export const mayStartByDisk = ({ disk, groups }: Cluster, { name }: Group): boolean =>
  !disk.writable || (disk.saved.halts.get(name) ?? neverStopped).count === groups.get(name)!.halt.count // rule: full-disk-prevents-no-start

/** The `tandem stop` and `tandem start` orders to save. Returns the map that is on disk if nothing has changed. */
export function stopsToSave({ disk, groups }: Cluster): Saved['halts'] {
  const { halts } = disk.saved
  if (halts.size === 0 && [...groups.values()].every(({ halt }) => halt.count === 0)) return halts
  const wanted = [...groups].filter(([, { halt }]) => halt.count > 0)
  const same = wanted.length === halts.size && wanted.every(([name, { halt }]) => halts.get(name) === halt)
  return same ? halts : new Map(wanted.map(([name, { halt }]) => [name, halt]))
}

/** The message for a group that an operator has stopped, with the reason if one was given. */
export function stoppedText({ groups }: Cluster, name: GroupName): string {
  const { why } = groups.get(name)!.halt
  return `${name} was stopped by an operator${why === undefined ? '' : ` (${why})`}`
}
