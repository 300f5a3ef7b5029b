/**
 * Groups that an operator has stopped with `tandem stop GROUP`: no node runs them until `tandem start GROUP`.
 *
 * Such a group still gets an owner by the usual rules, and after `tandem start` the owner starts it. Every node saves both orders.
 * The owner waits until `tandem start` is on its own disk: otherwise a restart of its manager would find the old `tandem stop`
 * there, and stop the group again.
 */
import { allFalse, type Claim, claimFlags, type Group, type GroupName, mostGroups } from '../common/types.ts'
import { isPlausible } from '../resources/epoch.ts'
import type { OperatorStop, Order, Saved } from './events.ts'
import { noGroup, type Ruling, refuse, whyBlocked } from './refusals.ts'
import { type Cluster, withGroup } from './state.ts'

export const neverStopped: OperatorStop = { count: 0 }

const isOdd = (count: number): boolean => count % 2 === 1

export const isStoppedByOperator = (c: Cluster, name: GroupName): boolean =>
  isOdd(c.groups.get(name)!.operatorStop.count)

/** `tandem stop GROUP`. */
export function stop(c: Cluster, { group: name, reason }: Extract<Order, { verb: 'stop' }>): Ruling {
  const group = c.config.groups.find(one => one.name === name)
  const against = group === undefined ? noGroup(c, name) : (whyBlocked(c, group) ?? whyUnwritable(c))
  if (against !== undefined) return [c, refuse(against)]
  if (isStoppedByOperator(c, name)) return [c, { ok: true, groups: [], text: `${stoppedText(c, name)} already` }]
  return [turned(c, name, reason), { ok: true, groups: [name] }]
}

/** `tandem start GROUP`. */
export function start(c: Cluster, { group: name, reason }: Extract<Order, { verb: 'start' }>): Ruling {
  const group = c.config.groups.find(one => one.name === name)
  const against = group === undefined ? noGroup(c, name) : whyUnwritable(c)
  if (against !== undefined) return [c, refuse(against)]
  if (!isStoppedByOperator(c, name))
    return [c, { ok: true, groups: [], text: `no operator has stopped ${name}; to see its state, type: tandem status` }]
  return [turned(c, name, reason), { ok: true, groups: [name] }]
}

function turned(c: Cluster, name: GroupName, why: string | undefined): Cluster {
  const state = c.groups.get(name)!
  return withGroup(c, name, {
    operatorStop: { count: state.operatorStop.count + 1, ...(why === undefined ? {} : { why }) },
  })
}

const whyUnwritable = ({ disk }: Cluster): string | undefined =>
  disk.writable
    ? undefined
    : 'the state folder of this node cannot be written, and the order would be lost; repair that first'

/**
 * The newest stop or start order for a group: that of this node, or the one that another node reports. The reason is known only
 * on the node where the order was given.
 */
export const newerStop = (ours: OperatorStop, { stopOrders }: Claim): OperatorStop =>
  stopOrders > ours.count && isPlausible(ours.count, stopOrders) ? { count: stopOrders } : ours // rule: learn-operator-stops-from-peers

/**
 * True if the last `tandem start` for the group is saved on this node. Before that the group does not start, because a restarted
 * manager would find the old `tandem stop` on disk and stop it again. Also true if the disk cannot be written: a possible stop
 * later is better than an outage now.
 */
export const mayStartByDisk = ({ disk, groups }: Cluster, { name }: Group): boolean =>
  !disk.writable || (disk.saved.operatorStops.get(name) ?? neverStopped).count === groups.get(name)!.operatorStop.count // rule: full-disk-prevents-no-start

/** The `tandem stop` and `tandem start` orders to save. Returns the map that is on disk if nothing has changed. */
export function stopsToSave(c: Cluster): Saved['operatorStops'] {
  const { disk, groups } = c
  const saved = disk.saved.operatorStops
  if (saved.size === 0 && [...groups.values()].every(({ operatorStop }) => operatorStop.count === 0)) return saved
  const listed = [...groups].flatMap(([name, { operatorStop: stop }]) =>
    stop.count > 0 ? [[name, stop] as const] : [],
  )
  const wanted = [...listed, ...(haveAllOurGroups(c) ? [] : stopsOfFormerGroups(c))] // rule: stop-outlives-its-line
  const same = wanted.length === saved.size && wanted.every(([name, stop]) => saved.get(name) === stop)
  return same ? saved : new Map(wanted)
}

const haveAllOurGroups = ({ members, config }: Cluster): boolean =>
  [...members.peers.values()].every(
    ({ node, health, report }) =>
      node === config.witness || (health === 'up' && report?.groupsDigest === config.groupsDigest),
  )

/** The stops of groups that have left haresources here. A node that was off may still list them, and would start them. */
const stopsOfFormerGroups = ({ disk, groups }: Cluster): readonly (readonly [GroupName, OperatorStop])[] =>
  [...disk.saved.operatorStops].filter(([name, { count }]) => isOdd(count) && !groups.has(name))

/** The claims that pass such stops on. Their assignment is the oldest that there can be, so it replaces none. */
export function claimsOfFormerGroups(c: Cluster): ReadonlyMap<GroupName, Claim> {
  const stops = stopsOfFormerGroups(c).slice(0, Math.max(0, mostGroups - c.groups.size))
  const first = c.config.nodes.toSorted()[0]!
  const assignment = { owner: first, epoch: { counter: 0, minter: first }, by: 'policy', because: 'home' } as const
  const claim = { ...allFalse(claimFlags), assignment, state: 'stopped', contents: 0 } as const
  return new Map(stops.map(([name, { count }]) => [name, { ...claim, stopOrders: count }]))
}

/** The message for a group that an operator has stopped, with the reason if one was given. */
export function stoppedText({ groups }: Cluster, name: GroupName): string {
  const { why } = groups.get(name)!.operatorStop
  return `${name} was stopped by an operator${why === undefined ? '' : ` (${why})`}`
}
