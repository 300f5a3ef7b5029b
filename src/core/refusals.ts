/** What all orders share: the form of an answer, and the common reasons to refuse. */
import type { Reason } from '../common/reasons.ts'
import { shellWord } from '../common/shellWord.ts'
import type { Group, NodeId } from '../common/types.ts'
import { closestWord } from '../config/problem.ts'
import { describesOtherwise, hasOtherFiles, otherFilesText } from './changedFiles.ts'
import { isInvalid, isPartial } from './copies.ts'
import type { OrderAnswer } from './events.ts'
import { type Cluster, keyOnBoot, nextCounter, withGroup } from './state.ts'

export type Ruling = readonly [Cluster, OrderAnswer]

export const refuse = (why: string): OrderAnswer => ({ ok: false, why })

export const noEpoch = 'this node is still saving data that a move needs; try again in a second'

/**
 * Give the group to a node, under a new epoch (the number of the move). If the order was to send the group home, auto_failback
 * applies to it again. After any other order, the group stays on the new node.
 */
export function give(c: Cluster, group: Group, to: NodeId, because: Reason): Cluster | undefined {
  const state = c.groups.get(group.name)!
  const counter = nextCounter(c, state.assignment, to)
  if (counter === undefined) return undefined
  const by = because === 'failback-order' ? 'policy' : 'operator'
  return withGroup(c, group.name, {
    assignment: { owner: to, epoch: { counter, minter: c.config.self }, by, because },
  })
}

/** Why an order for the group is refused if its stop has failed on some node: it may still run there, so it must not move. */
export function whyBlocked(c: Cluster, group: Group): string | undefined {
  const there = [...c.members.peers.values()].find(
    peer =>
      !peer.fenced &&
      peer.report?.claims.get(group.name)?.state === 'blocked' &&
      !c.declaredStopped.has(keyOnBoot(group.name, peer)),
  )
  const node = c.groups.get(group.name)!.run.blocked === undefined ? there?.node : c.config.self
  if (node === undefined) return undefined
  const at = there?.health === 'dead' && there.node === node ? 'here' : `on ${node}`
  return `${group.name} is blocked: a stop failed on ${node}; make sure that it is stopped there, then type ${at}: tandem clear ${shellWord(group.name)}`
}

/** Why the group must not be moved now: a living node has a different haresources, and may run a resource of the group. */
export function whyOtherFiles(c: Cluster, group: Group): string | undefined {
  const other = [...c.members.peers.values()].find(peer => peer.health !== 'dead' && hasOtherFiles(c, group, peer))
  return other && otherFilesText(other.node)
}

/** Why this node does not give the group away: a living node lists other resources for it. */
export function whyOtherLine(c: Cluster, group: Group): string | undefined {
  const other = [...c.members.peers.values()].find(peer => peer.health !== 'dead' && describesOtherwise(c, group, peer))
  return (
    other &&
    `haresources on ${other.node} defines ${group.name} differently than haresources on this node: make the files equal, then type on both: tandem reload`
  )
}

/** The message for an unknown group name. It suggests the most similar name in haresources, or lists all names. */
export function noGroup({ config }: Cluster, name: string): string {
  const names = config.groups.map(group => group.name)
  if (config.self === config.witness) return 'the witness does not know the groups: type this command on another node'
  if (names.length === 0) return `no group ${name}; haresources is empty`
  const meant = closestWord(name, names)
  return `no group ${name}; ${meant === undefined ? `haresources has ${names.join(', ')}` : `did you mean ${meant}?`}`
}

/** Whether an order chooses an invalid copy that is whole. Its agent may object for that very reason, which then does not count. */
export const choosesInvalid = (c: Cluster, group: Group, to: NodeId, accept: string | undefined): boolean =>
  accept === 'stale-disk' && isInvalid(c, group, to) && !isPartial(c, group, to)

/** Why this node does not give a group away: it has the newest data, and the group has not started here yet. */
export const newestHereText = ({ config }: Cluster, { name }: Group, to: NodeId): string =>
  `${config.self} was running when ${to} was not, and may have newer data of ${name}, so ${name} must start on ${config.self} first; to start it on ${to} anyway, first make sure that ${config.self} has no newer data, then type on ${to}: tandem move ${shellWord(name)} --to ${to} --accept-stale-disk --reason WHY`
