/**
 * Which nodes can run a group, the best first, and why the others cannot.
 *
 * Each reason against a node is one entry in `reasons`: when it applies, its text, and what the operator should type. The first
 * entry that applies counts. Automatic moves, orders, `tandem status` and `tandem explain` all use this list. `starting.ts` decides
 * whether the group may start now.
 */

import { shellWord } from '../common/shellWord.ts'
import {
  type Claim,
  type Group,
  type GroupName,
  type Health,
  type NodeFlag,
  type NodeFlags,
  type NodeId,
  noNodeFlags,
} from '../common/types.ts'
import { warntimeOf } from '../membership/membership.ts'
import { holds } from '../resources/run.ts'
import { claimOf, flagsHere, holders } from './claims.ts'
import { isInvalid } from './copies.ts'
import { isUnchecked } from './health.ts'
import { takesUnsaved } from './lastNode.ts'
import { startsHereFirst } from './newestData.ts'
import { isBehind } from './records.ts'
import type { Cluster } from './state.ts'
import { groupState } from './state.ts'
import { voteAgeMs } from './votes.ts'

/** What this node knows about one node of the cluster, and about the state of one group there. */
interface Host {
  readonly health: Health
  readonly left: boolean
  readonly unresponsive: boolean
  /** Missing: the node has not reported yet. */
  readonly flags: NodeFlags | undefined
  readonly claim: Claim | undefined
  /** No other node is left to serve, so this one does even if it cannot save that. */
  readonly isLast: boolean
  /** By the record of the group, its copy may lack confirmed writes. */
  readonly isBehind: boolean
  readonly isInvalid: boolean
}

interface Reason {
  readonly when: (host: Host) => boolean | undefined
  /** The reason in words that follow the name of the node, such as `is in standby`. */
  readonly says: string
  /** What to do about it. */
  readonly fix?: (node: NodeId, group: GroupName) => string
  /** This reason prevents only automatic moves: an operator can still move the group to the node. */
  readonly yieldsToOrder?: true
  /** The group failed on that node. If that is this node, the message also says what failed. */
  readonly hasCause?: true
}

const reasons: readonly Reason[] = [
  { when: host => host.left, says: 'has been shut down' },
  { when: host => host.health === 'unseen', says: 'has not been seen yet' },
  { when: host => host.health === 'dead', says: 'is dead' },
  { when: host => host.flags === undefined, says: 'has not been heard yet' },
  { when: host => host.flags?.standby, says: 'is in standby', fix: () => 'type there: tandem unstandby' },
  { when: host => host.flags?.leaving, says: 'is shutting down' },
  {
    when: host => host.flags?.unwritable && !host.isLast,
    says: 'cannot write its state folder',
    fix: () => 'repair that first',
  },
  { when: host => host.flags?.startsNothing, says: 'does not hear all other nodes, and starts nothing' },
  {
    when: host => host.flags?.oldFiles,
    says: 'uses an older copy of its configuration files, because the current ones have errors',
    yieldsToOrder: true,
  },
  { when: host => host.unresponsive, says: 'does not respond: tandemd hangs or is down there' },
  { when: host => host.claim === undefined, says: 'does not list this group in its haresources' },
  { when: host => host.claim?.state === 'blocked', says: 'could not stop the group, so it may still run there' },
  {
    when: host => host.isInvalid,
    says: 'has an invalid copy of the data',
    fix: () => 'to see what to do, type: tandem status',
  },
  { when: host => host.isBehind, says: 'may lack confirmed writes, until its copy has caught up' }, // rule: no-move-to-old-copy
  {
    when: host => host.claim?.failed,
    says: 'failed to run it',
    fix: (node, group) => `repair the cause, then type on ${node}: tandem clear ${shellWord(group)}`,
    hasCause: true,
  },
]

function hostOf(c: Cluster, group: Group, node: NodeId, isOrder: boolean): Host | undefined {
  const claim = claimOf(c, group, node)
  if (node === c.config.self) {
    // This node's own pledge to start no groups does not rule it out here: `starting.ts` checks that for each group.
    const flags = { ...flagsHere(c), startsNothing: false, oldFiles: leavesToOthers(c, group) }
    const isLast = flags.unwritable && (isOrder ? servedBy(c, group) === undefined : takesUnsaved(c, group, node))
    // An order is refused by `starting.ts`, unless it accepts the loss.
    return {
      health: 'up',
      left: false,
      unresponsive: false,
      flags,
      claim,
      isLast,
      isBehind: !isOrder && isBehind(c, group, node),
      isInvalid: !isOrder && isInvalid(c, group, node),
    }
  }
  const peer = c.members.peers.get(node)
  return (
    peer && {
      health: peer.health,
      left: peer.left,
      unresponsive: peer.unresponsive,
      flags: peer.report,
      claim,
      isLast: false,
      isBehind: isBehind(c, group, node),
      isInvalid: isInvalid(c, group, node),
    }
  )
}

/** The other node that runs the group, or will start it by itself. No order takes it from there to a node that cannot write. */
export function servedBy(c: Cluster, group: Group): NodeId | undefined {
  const { self } = c.config
  const { owner } = c.groups.get(group.name)!.assignment
  const waits =
    groupState(c, group.name).newest || (claimOf(c, group, owner)?.marked && !c.dirtyFlags.seen.has(group.name))
  const starter = owner !== self && !waits && canRun(c, group, owner) ? owner : undefined
  return holders(c, group).find(node => node !== self) ?? starter // rule: unwritable-node-takes-no-served-group
}

/** The node that cannot write its state folder, but would take the group once the power switch of `dying` has confirmed "off". */
export function lastHeir(c: Cluster, group: Group, dying: NodeId): NodeId | undefined {
  if (!c.config.fencing) return undefined
  return group.homes.find(node => {
    const host = node === dying ? undefined : hostOf(c, group, node, false)
    if (!host?.flags?.asksMark || reasons.some(reason => reason.when({ ...host, isLast: true }))) return false
    return takesUnsaved(c, group, node, dying) // rule: no-promise-without-dirty-flag
  })
}

function reasonAgainst(c: Cluster, group: Group, node: NodeId, isOrder = false): Reason | undefined {
  const host = hostOf(c, group, node, isOrder)
  if (host === undefined) return { when: () => true, says: 'is not a node of this cluster' }
  return reasons.find(reason => !(isOrder && reason.yieldsToOrder) && reason.when(host))
}

export const canRun = (c: Cluster, group: Group, node: NodeId): boolean => reasonAgainst(c, group, node) === undefined

/** Why a node cannot run a group, as the end of a sentence that begins with its name; undefined: it can. */
export function whyUnable(c: Cluster, group: Group, node: NodeId, withCause = true): string | undefined {
  const reason = reasonAgainst(c, group, node)
  return reason && reason.says + (withCause ? causeOf(c, group, node, reason) : '')
}

/** Why an order to run a group on that node is refused, as a sentence with what to do about it; undefined: it is not. */
export function whyNotOrdered(c: Cluster, group: Group, node: NodeId): string | undefined {
  const reason = reasonAgainst(c, group, node, true)
  const fix = reason?.fix?.(node, group.name)
  return reason && `${node} ${reason.says}${causeOf(c, group, node, reason)}${fix === undefined ? '' : `; ${fix}`}`
}

/** The details of a failure, for a message. They are known only on the node where it happened. */
function causeOf({ groups, config }: Cluster, { name }: Group, node: NodeId, reason: Reason): string {
  const { failed } = groups.get(name)!.run
  return reason.hasCause && node === config.self && failed !== undefined ? `: ${failed}` : ''
}

/**
 * A node with one of these flags is the last choice for a group, and gets none back by auto_failback. Each text follows the name
 * of the node.
 */
const shortages: Readonly<Partial<Record<NodeFlag, string>>> = {
  lowDisk: 'has almost no free disk space',
  lowMemory: 'has almost no free memory',
}

export const shortagesOf = (flags: NodeFlags): readonly string[] =>
  shortageFlags.filter(flag => flags[flag]).map(flag => shortages[flag]!)

const shortageFlags = Object.keys(shortages) as readonly (keyof typeof shortages)[]

export const lacksCapacity = (c: Cluster, node: NodeId): boolean =>
  shortagesOf(node === c.config.self ? flagsHere(c) : (c.members.peers.get(node)?.report ?? noNodeFlags)).length > 0

/**
 * The nodes that can run a group, the best first. They are in the order of `group.homes`, but some nodes go to the end, in
 * this order: those without a verdict of their health checks, those without carrier, those where a check found that the group could
 * not start, those short of disk space or memory, and sick ones, the sickest last. They stay in the list because these reports
 * may be out of date.
 */
export function candidates(c: Cluster, group: Group, except?: NodeId): readonly NodeId[] {
  const able = group.homes.filter(node => node !== except && canRun(c, group, node)) // rule: home-must-be-able
  if (able.length < 2) return able
  // All nodes must rank alike, and one of an earlier release does not count the checks.
  const claims = able.map(node => claimOf(c, group, node))
  const areNamed = claims.every(claim => !claim?.unhealthy || claim.failing !== undefined) // rule: checks-count-only-if-all-name-them
  const failing = (node: NodeId): number => (areNamed ? bitCount(claims[able.indexOf(node)]?.failing ?? 0) : 0) // rule: less-sick-node-takes-over
  const penalty = (node: NodeId): number => {
    const claim = claims[able.indexOf(node)]
    const short = lacksCapacity(c, node) ? 4 : 0
    const sick = claim?.unhealthy ? 8 : isUnchecked(c, group, node) ? 0.5 : 0 // rule: sick-node-is-last-choice
    return sick + short + (claim?.unready ? 2 : claim?.noCarrier || claim?.mute ? 1 : 0) // rule: prefer-home-with-carrier
  }
  const penalties = new Map(able.map(node => [node, penalty(node)]))
  return able.toSorted((a, b) => penalties.get(a)! - penalties.get(b)! || failing(a) - failing(b))
}

const bitCount = (bits: number): number => (bits === 0 ? 0 : (bits & 1) + bitCount(bits >> 1))

/** The nodes that cannot run a group only because it failed there. They try it again if no other node is left. */
export const lastResorts = (c: Cluster, group: Group): readonly NodeId[] =>
  group.homes.filter(node => reasonAgainst(c, group, node)?.hasCause)

/** The nodes to which this node can give the group. They must hear this node, or they would not learn of the move. */
export const successors = (c: Cluster, group: Group): readonly NodeId[] =>
  candidates(c, group, c.config.self).filter(node => isHeardThere(c, node))

export function isHeardThere({ members, config: { timing } }: Cluster, node: NodeId): boolean {
  const { echoedSentAtMs = Number.NEGATIVE_INFINITY } = members.traces.get(node)!
  const warntimeMs = warntimeOf({ timing }, members.peers.get(node)!)
  return members.beatAtMs - echoedSentAtMs < Math.max(warntimeMs, voteAgeMs(timing))
}

/**
 * True if another node should start the group, because the configuration files here have errors and this node uses an older copy.
 * It does not apply if the group already runs here, an operator moved it here, the newest data are here, or no other node can run
 * it.
 */
export function leavesToOthers(c: Cluster, group: Group): boolean {
  if (c.config.oldFiles !== true) return false
  const { run, assignment } = c.groups.get(group.name)!
  const ordered = assignment.owner === c.config.self && assignment.by === 'operator'
  return !holds(run) && !ordered && !startsHereFirst(c, group) && successors(c, group).length > 0
}
