/** Which nodes can run a group, the best first, and why the others cannot. All answers come from the table in `fitness.ts`. */

import { shellWord } from '../common/shellWord.ts'
import { type Group, mostNamedChecks, type NodeFlags, type NodeId } from '../common/types.ts'
import { warntimeOf } from '../membership/membership.ts'
import { holds } from '../resources/run.ts'
import { claimOf, flagsHere, holders } from './claims.ts'
import type { Risk } from './events.ts'
import { type Candidate, isHard, type Purpose, purposes, type Unfitness, unfit } from './fitness.ts'
import { takesUnsaved } from './lastNode.ts'
import { startsHereFirst } from './newestData.ts'
import { choosesInvalid } from './refusals.ts'
import { releaseOf } from './releases.ts'
import { type Cluster, groupState, ownerOf } from './state.ts'
import { voteAgeMs } from './votes.ts'

const table = Object.values(unfit)
const forbidding = new Map(purposes.map(purpose => [purpose, table.filter(row => row.forbids.includes(purpose))]))
const ranked = table.filter(row => row.rank !== undefined).sort((a, b) => b.rank! - a.rank!)

/**
 * All reasons against that node for that purpose, in the order of the table.
 * @param from the node that the group would leave, if that is not its owner.
 */
export function reasonsAgainst(
  c: Cluster,
  group: Group,
  node: NodeId,
  purpose: Purpose,
  from?: NodeId,
): readonly Unfitness[] {
  const x = candidateOf(c, group, node, purpose === 'order', from)
  return forbidding.get(purpose)!.filter(row => row.when(x))
}

function candidateOf(c: Cluster, group: Group, node: NodeId, isOrder = false, from?: NodeId): Candidate {
  const peer = c.members.peers.get(node)
  return {
    c,
    group,
    node,
    peer,
    flags: node === c.config.self ? ownFlags(c, group, isOrder) : peer?.report,
    claim: claimOf(c, group, node),
    from: from ?? ownerOf(c, group),
    rivals: isOrder ? group.homes.filter(one => canRun(c, group, one)) : undefined,
  }
}

/** This node knows better than its flags say which of them matter for one group. */
function ownFlags(c: Cluster, group: Group, isOrder: boolean): NodeFlags {
  // If no other node is left to serve, this one does even if it cannot save that.
  const isLast =
    !c.disk.writable && (isOrder ? servedBy(c, group) === undefined : takesUnsaved(c, group, c.config.self))
  // `starting.ts` holds this node to its own pledge to start no groups.
  return {
    ...flagsHere(c),
    startsNothing: false,
    oldFiles: leavesToOthers(c, group),
    ...(isLast && { unwritable: false }),
  }
}

/** Whether `reasonsAgainst` is empty. The core asks this often, so it ends at the first reason. */
export function isFit(c: Cluster, group: Group, node: NodeId, purpose: Purpose, from?: NodeId): boolean {
  const x = candidateOf(c, group, node, purpose === 'order', from)
  return !forbidding.get(purpose)!.some(row => row.when(x))
}

export const canRun = (c: Cluster, group: Group, node: NodeId): boolean => isFit(c, group, node, 'take-over')

/** The words of a reason with its detail. They follow the name of the node. */
export const textOf = (c: Cluster, group: Group, node: NodeId, { says, detail }: Unfitness): string =>
  says + (detail?.(candidateOf(c, group, node)) ?? '')

/** Why a node cannot run a group, as the end of a sentence that begins with its name; undefined: it can. */
export function whyUnable(c: Cluster, group: Group, node: NodeId, withCause = true): string | undefined {
  const [reason] = reasonsAgainst(c, group, node, 'take-over')
  return reason && (withCause ? textOf(c, group, node, reason) : reason.says)
}

/** Why an order for that node is refused whether or not the group runs, with what to do about it; undefined: it is not. */
export function whyNotOrdered(c: Cluster, group: Group, node: NodeId): string | undefined {
  const reason = reasonsAgainst(c, group, node, 'order').find(isHard)
  const fix = reason?.fix?.(candidateOf(c, group, node))
  return reason && `${node} ${textOf(c, group, node, reason)}${fix === undefined ? '' : `; ${fix}`}`
}

/** Why an order does not move a running group to that node; undefined: it does, perhaps because the operator accepts a risk. */
export function whyNotMoved(c: Cluster, group: Group, to: NodeId, accept?: Risk): string | undefined {
  const on = holders(c, group)
  const acceptsOutage = accept === 'outage' || choosesInvalid(c, group, to, accept)
  const isAccepted = (one: Unfitness): boolean =>
    (acceptsOutage && one.fix === undefined) || (accept === 'stale-disk' && one === unfit.outdated)
  const reason = reasonsAgainst(c, group, to, 'order').find(one => !isHard(one) && !isAccepted(one))
  if (reason === undefined || on.length === 0) return undefined
  const says = textOf(c, group, to, reason)
  const status = `"tandem status"${to === c.config.self ? '' : ` on ${to}`}`
  if (reason.fix !== undefined) {
    const told = to === c.config.self ? '' : ` (${status} says why)`
    return `${group.name} cannot go to ${to}, which ${says}${told}; ${reason.fix(candidateOf(c, group, to))}`
  }
  const anyway = `to try it anyway, type: tandem move ${shellWord(group.name)} --to ${to} --accept-outage --reason WHY`
  const told = reason.shows === undefined ? '' : ` (${status} shows ${reason.shows})`
  return `${group.name} runs on ${on.join(' and ')}, and ${to} ${says}${told}; ${reason.passes ? 'try again in a few seconds' : anyway}`
}

/** The other node that runs the group, or will start it by itself. No order takes it from there to a node that cannot write. */
export function servedBy(c: Cluster, group: Group): NodeId | undefined {
  const { self } = c.config
  const { owner } = c.groups.get(group.name)!.assignment
  const waits =
    groupState(c, group.name).newest || (claimOf(c, group, owner)?.dirty && !c.dirtyFlags.seen.has(group.name))
  const starter = owner !== self && !waits && canRun(c, group, owner) ? owner : undefined
  return holders(c, group).find(node => node !== self) ?? starter // rule: unwritable-node-takes-no-served-group
}

/** The node that cannot write its state folder, but would take the group once the power switch of `dying` has confirmed "off". */
export function unwritableSuccessor(c: Cluster, group: Group, dying: NodeId): NodeId | undefined {
  if (!c.config.fencing) return undefined
  return group.homes.find(node => {
    if (node === dying || !candidateOf(c, group, node).flags?.asksDirtyFlag) return false
    if (reasonsAgainst(c, group, node, 'take-over').some(reason => reason !== unfit.unwritable)) return false
    return takesUnsaved(c, group, node, dying) // rule: no-promise-without-dirty-flag
  })
}

/** The nodes that can run a group, the best first: by the ranks of the reasons against them, then in the order of `group.homes`. */
export function candidates(c: Cluster, group: Group, except?: NodeId): readonly NodeId[] {
  const able = group.homes.filter(node => node !== except && canRun(c, group, node)) // rule: home-must-be-able
  if (able.length < 2) return able
  const all = able.map(node => candidateOf(c, group, node))
  const placeOf = ranking(all)
  return all.sort((a, b) => placeOf(a) - placeOf(b)).map(({ node }) => node)
}

/**
 * All nodes must rank alike, or each might leave the group to another one. So only what all of these nodes know counts.
 * One reason outweighs all of lower ranks together, and then the fewest failing checks win.
 */
function ranking(all: readonly Candidate[]): (x: Candidate) => number {
  const areNamed = all.every(({ claim }) => !claim?.sick || claim.failing !== undefined) // rule: checks-count-only-if-all-name-them
  const failing = ({ claim }: Candidate): number => (areNamed ? bitCount(claim?.failing ?? 0) : 0) // rule: less-sick-node-takes-over
  const known = ranked.filter(({ rankNeeds = 0 }) => all.every(({ c, node }) => releaseOf(c, node) >= rankNeeds))
  const rankOf = (x: Candidate): number =>
    known.reduce((bits, row) => (row.when(x) ? bits | (1 << row.rank!) : bits), 0)
  return x => rankOf(x) * (mostNamedChecks + 1) + failing(x)
}

/** The reason for which `candidates` puts that node after the other one; undefined: none does. */
export function whyRankedAfter(c: Cluster, group: Group, node: NodeId, other: NodeId): Unfitness | undefined {
  const [x, better] = [candidateOf(c, group, node), candidateOf(c, group, other)]
  const reason = ranked.find(row => row.when(x) && !row.when(better)) ?? (x.claim?.sick ? unfit.sick : undefined)
  const placeOf = reason && ranking(candidates(c, group).map(one => candidateOf(c, group, one)))
  return placeOf && placeOf(x) > placeOf(better) ? reason : undefined
}

const bitCount = (bits: number): number => (bits === 0 ? 0 : (bits & 1) + bitCount(bits >> 1))

/** The nodes that cannot run a group only because it failed there. They try it again if no other node is left. */
export const lastResorts = (c: Cluster, group: Group): readonly NodeId[] =>
  group.homes.filter(node => reasonsAgainst(c, group, node, 'take-over')[0] === unfit.failed)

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
