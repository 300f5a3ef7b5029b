/**
 * Classifies groups by what is worse for them: to run on two nodes, or on none. That decides what a node may start after a network
 * split.
 */
import type { Group, Resource } from '../types.ts'

/**
 * at-least-one: running on two nodes destroys nothing, as with an address. at-most-one: running on two nodes can destroy data, as
 * with a disk or a database.
 */
export type SafetyClass = 'at-least-one' | 'at-most-one'

/**
 * Agents that hold or announce addresses, or send mail. They store nothing that a second copy could damage. IPsrcaddr is not one of
 * them: with it the addresses of the group have no lease, so they may stay on a node that is cut off.
 */
const harmless: readonly string[] = ['IPaddr', 'IPaddr2', 'IPv6addr', 'SendArp', 'MailTo']

/** Agents of disks, file systems, DRBD and replicated databases: two nodes that write to them at the same time destroy the data. */
const storage: readonly string[] = [
  ...['Filesystem', 'drbddisk', 'drbd', 'mysqlrole'],
  ...['LVM', 'LVM-activate', 'ZFS', 'Raid1', 'LinuxSCSI', 'ICP', 'ServeRAID'],
]

/** Does the group contain a disk, a file system, DRBD or a replicated database? Scripts do not count, whatever they write. */
export const hasData = ({ resources }: Pick<Group, 'resources'>): boolean => resources.some(isStorage)

export const isStorage = ({ agent, args }: Resource): boolean =>
  storage.includes(agent === 'ocf' ? (args[0]?.split(':')[1] ?? '') : agent)

/**
 * One resource that is not harmless makes the whole group at-most-one. An unknown script may write data, so it counts as not
 * harmless.
 */
export function safetyClass(group: Group): SafetyClass {
  return group.resources.every(isHarmless) ? 'at-least-one' : 'at-most-one'
}

function isHarmless({ address, agent, args }: Resource): boolean {
  if (address) return true
  const [provider, type] = agent === 'ocf' ? (args[0]?.split(':') ?? []) : ['heartbeat', agent]
  return provider === 'heartbeat' && type !== undefined && harmless.includes(type)
}
