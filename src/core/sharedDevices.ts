/**
 * Groups that mount one device (`Group.sharesDevice`) must not run on different nodes. One of them, the leader, moves as any group
 * does, and the others follow it. None starts unless its node owns all of them and could start each: see `starting.ts`.
 */
import { shellWord } from '../common/shellWord.ts'
import type { Group, NodeId } from '../common/types.ts'
import { claimOf, holders } from './claims.ts'
import { type Cluster, groupOf } from './state.ts'

/** The other groups that mount a device of this one. */
export const sharersOf = (c: Cluster, { name, sharesDevice = [] }: Group): readonly Group[] =>
  sharesDevice.filter(other => other !== name).map(other => groupOf(c, other)) // rule: sharers-start-together

export const withSharers = (c: Cluster, group: Group): readonly Group[] => [group, ...sharersOf(c, group)]

/** The group that this one follows; undefined: it follows none. */
export function leaderOf(c: Cluster, { name, sharesDevice }: Group): Group | undefined {
  const leader = sharesDevice?.[0]
  return leader === undefined || leader === name ? undefined : groupOf(c, leader) // rule: sharer-follows-leader
}

/**
 * A follower that runs is stopped only when its leader waits for that. So an upgrade interrupts nothing if the two are found
 * running on different nodes, which then have a device each.
 */
export function staysForNow(c: Cluster, group: Group, leader: Group): boolean {
  if (![group, leader].every(({ name }) => c.groups.get(name)!.run.known)) return true
  const { owner } = c.groups.get(leader.name)!.assignment
  const waits = (node: NodeId): boolean => node === owner && claimOf(c, leader, node)?.state === 'starting'
  return holders(c, group).length > 0 && !holders(c, leader).every(waits)
}

/** Why an order to move a follower to that node is refused; undefined: its leader is there, or it has none. */
export function whyNotAlone(c: Cluster, group: Group, to: NodeId): string | undefined {
  const leader = leaderOf(c, group)
  if (leader === undefined || c.groups.get(leader.name)!.assignment.owner === to) return undefined // rule: follower-moves-not-alone
  return `${group.name} mounts the same device as ${leader.name}, and follows that group; to move both, type: tandem move ${shellWord(leader.name)} --to ${to}`
}
