/**
 * Classifies groups by what is worse for them: to run on two nodes, or on none. That decides what a node may start after a network
 * split.
 */
import { type Group, holdsNothing, type NodeId, type Resource, typeOf } from '../common/types.ts'

/**
 * at-least-one: running on two nodes destroys nothing, as with an address. at-most-one: running on two nodes can destroy data, as
 * with a disk or a database.
 */
export type SafetyClass = 'at-least-one' | 'at-most-one'

/**
 * Agents that can run on two nodes at once without damaging data: they hold or announce addresses, or send mail. IPsrcaddr is left
 * out on purpose: the addresses of a group with IPsrcaddr never expire, so they might stay on a node that is cut off.
 */
const harmless: readonly string[] = ['IPaddr', 'IPaddr2', 'IPv6addr', 'SendArp', 'MailTo']

/**
 * The resource scripts and OCF agents of disks and file systems: two nodes that write to them at the same time destroy the data. A
 * built-in agent says that itself, with `holdsData`.
 */
const storage: readonly string[] = [
  ...['Filesystem', 'drbddisk', 'drbd'],
  ...['LVM', 'LVM-activate', 'ZFS', 'Raid1', 'LinuxSCSI', 'ICP', 'ServeRAID'],
]

/** These give a disk to the host or its clients. They may also be a tmpfs or read-only, so `data=none` may stand beside them. */
const likelyStorage = /^(mdraid|iSCSILogicalUnit|nvmet-namespace|rbd|VirtualDomain|Xen|.+\.(auto)?mount)$/

/** Does the group contain a disk, a file system, DRBD or a replicated database? Scripts do not count, whatever they write. */
export const hasData = ({ resources }: Pick<Group, 'resources'>): boolean => resources.some(isStorage)

/** Like `hasData`, but a kept folder counts too: two nodes cannot damage it, but one may lack it. */
export const needsCopy = (group: Pick<Group, 'resources'>): boolean =>
  hasData(group) || group.resources.some(({ agent }) => agent === 'keep')

export const isStorage = (resource: Resource): boolean =>
  isSurelyStorage(resource) ||
  likelyStorage.test(resource.agent === 'systemd' ? `${resource.args[0]}` : typeOf(resource))

export const isSurelyStorage = (resource: Resource): boolean =>
  resource.facts?.holdsData === true || storage.includes(typeOf(resource))

/**
 * A group may run on two nodes at once (`at-least-one`) only if all its resources are known to damage no data then. An unknown
 * script might write data, so it makes the group `at-most-one`.
 */
export function safetyClass(group: Group): SafetyClass {
  return group.resources.every(isHarmless) ? 'at-least-one' : 'at-most-one'
}

function isHarmless(resource: Resource): boolean {
  const { address, agent, args } = resource
  if (address || holdsNothing(resource)) return true
  const [provider, type] = agent === 'ocf' ? (args[0]?.split(':') ?? []) : ['heartbeat', agent]
  return provider === 'heartbeat' && type !== undefined && harmless.includes(type)
}

/** Is it known, or declared with `data=none`, that no node can have newer data of the group than another? */
export const isFreeOfData = (group: Pick<Group, 'resources' | 'noData'>): boolean =>
  group.noData === true || group.resources.every(isHarmless)

/** What has the record of the group: its first replicated device, or else its only database. One sync report could not speak for two. */
export function recordedResource({ homes, resources }: Group): Resource | undefined {
  if (homes.length !== 2) return undefined
  const [database, second] = resources.filter(({ facts }) => facts?.isDatabase)
  const isRecorded = database?.facts?.waitsForReplica && second === undefined
  return resources.find(({ facts }) => facts?.replicates) ?? (isRecorded ? database : undefined)
}

const copied = new WeakMap<Group, readonly Resource[]>()

/** The resources of which each of two nodes has a copy that its replication keeps equal to the other one. */
export function copiedResources(group: Group): readonly Resource[] {
  const isCopied = ({ facts }: Resource): boolean => facts?.replicates === true || facts?.isDatabase === true
  if (!copied.has(group)) copied.set(group, group.homes.length === 2 ? group.resources.filter(isCopied) : [])
  return copied.get(group)!
}

/** True if a node that has been replaced can confirm no write to this storage. For DRBD, `tandem check --live` looks for the handler. */
export const isFencedByRecord = (
  resource: Resource,
  group: Group,
  { witness }: { readonly witness?: NodeId | undefined },
): boolean => {
  const recorded = witness === undefined ? undefined : recordedResource(group)
  return resource === recorded || (recorded?.facts?.replicates === true && resource.facts?.guard !== undefined)
}

/** True if the group has data, and neither a pause nor a slow stop of its node can harm them or cause a reset. */
export function bearsShortTimes(group: Group, cluster: Protection): boolean {
  const data = group.resources.filter(one => needsCopy({ resources: [one] }))
  if (data.length === 0 || cluster.watchdog !== undefined || cluster.fences.size > 0) return false
  return data.every(one => isFencedByRecord(one, group, cluster))
}

export interface Protection {
  readonly witness?: NodeId | undefined
  readonly watchdog?: string | undefined
  readonly fences: ReadonlyMap<NodeId, unknown>
}
