/** What each node reports of itself and of its groups. The state of this node is available in the same form. */

import { alwaysSet } from '../common/release05.ts'
import {
  type Claim,
  type Group,
  type GroupName,
  type NodeFlags,
  type NodeId,
  noNodeFlags,
  type Report,
} from '../common/types.ts'
import { sameEpoch } from '../resources/epoch.ts'
import { claimState, holds } from '../resources/run.ts'
import { isInvalid, isPartial } from './copies.ts'
import { isDirtyFlagSaved } from './dirtyFlags.ts'
import { sharesTurn } from './fenceTurn.ts'
import { lacksData } from './localData.ts'
import { hasHiddenPledge, reliesOnPledge } from './pledges.ts'
import { lacksRecords, leavesUnreplicated } from './records.ts'
import { type Cluster, type GroupState, groupState, hasChanged } from './state.ts'

export const flagsHere = (c: Cluster): NodeFlags => ({
  ...noNodeFlags,
  ...Object.fromEntries([...c.flags].map(flag => [flag, true])),
  standby: c.standby,
  leaving: c.leaving !== undefined,
  left: c.leaving?.leftAtMs !== undefined && ![...c.groups.values()].some(group => holds(group.run)),
  unwritable: !c.disk.writable, // rule: no-takeover-without-state-folder
  asksDirtyFlag: !c.disk.writable,
  ...alwaysSet,
  hiddenPledge: hasHiddenPledge(c),
  reliesOnPledge: reliesOnPledge(c),
  keepsRecords: c.records !== undefined,
  lacksRecords: lacksRecords(c),
  hasCounters: c.counters !== undefined,
  unreplicated: c.flags.has('unreplicated') || leavesUnreplicated(c), // rule: shutdown-tells-of-lone-writes
  startsNothing: c.standing.startsNothing,
  oldFiles: c.config.oldFiles === true,
  fences: c.config.fencing,
  reversed: c.config.reversed === true,
  sharesTurn: sharesTurn(c),
})

/** What this node reports about a group, without the hash of its resources. `report.ts` adds that while haresources differs. */
export function claimHere(c: Cluster, group: Group): Claim {
  const { name, resources, noData } = group
  const state = groupState(c, name)
  const { assignment, run, operatorStop, verdict, answers } = state
  const lacks = lacksData(c, group)
  return {
    assignment,
    state: claimState(run, resources.length),
    failed: run.failed !== undefined,
    noCarrier: c.connectivity.noCarrier.has(name),
    newest: state.newest,
    lacksData: lacks,
    lacksParts: state.lacksParts,
    // Release 0.5.0 knows only this flag.
    unready: lacks || state.unready || (run.live === 0 && isPartial(c, group, c.config.self)), // rule: new-copy-is-not-ready
    lacksReadinessCheck: state.lacksReadinessCheck,
    outdated: state.outdated || isInvalid(c, group, c.config.self), // rule: invalid-copy-is-outdated
    sick: verdict?.why !== undefined,
    healthy: verdict !== undefined && verdict.why === undefined,
    noData: noData === true,
    unprotected: group.unprotected === true,
    undecided: verdict?.undecided === true,
    rising: verdict?.rising === true,
    answered: answers?.answered === true,
    unanswered: answers?.silentIn !== undefined && sameEpoch(answers.silentIn, assignment.epoch), // rule: silence-is-of-one-owner
    unableToServe: state.inability?.cause !== undefined,
    dirty: c.dirtyFlags.dirty.has(name),
    dirtySaved: isDirtyFlagSaved(c, name),
    recalls: c.dirtyFlags.recalled.has(name),
    noSuccessor: state.noSuccessor,
    frozen: state.frozen,
    ...state.found,
    stopOrders: operatorStop.count,
    ...(verdict?.failing !== undefined && { failing: verdict.failing }),
  }
}

/** Returns a function that tells whether `claimHere` may differ between two states; undefined: it differs for no group. */
export function claimChanged(was: Cluster, now: Cluster): ((group: GroupName) => boolean) | undefined {
  // What `claimHere` reads beside the state of the group. The simulator checks that nothing is missing: see `invariants.ts`.
  const isSame =
    was.connectivity.noCarrier === now.connectivity.noCarrier &&
    was.copies === now.copies &&
    was.partial === now.partial &&
    was.accepted === now.accepted &&
    was.dirtyFlags.dirty === now.dirtyFlags.dirty &&
    was.dirtyFlags.recalled === now.dirtyFlags.recalled &&
    (was.disk === now.disk || now.dirtyFlags.dirty.size === 0)
  if (!isSame) return () => true
  if (was.groups === now.groups) return undefined
  const changed = new Set<GroupName>()
  now.groups.forEach((state, name) => {
    const before = was.groups.get(name)!
    if (before !== state && hasChanged(before, state, unreported)) changed.add(name)
  })
  return changed.size === 0 ? undefined : group => changed.has(group)
}

/** Nearly all groups get their history in one step, which would make all their claims anew. */
const unreported: ReadonlySet<string> = new Set<keyof GroupState>(['moveHistory'])

/** What a node reports of a group; undefined: it has not reported yet, or its files do not list the group. */
export const claimOf = (c: Cluster, group: Group, node: NodeId): Claim | undefined =>
  node === c.config.self ? claimHere(c, group) : c.members.peers.get(node)?.report?.claims.get(group.name)

/** Nodes on which any part of the group may run, this one included. */
export function holders(c: Cluster, group: Group): readonly NodeId[] {
  const others = [...c.members.peers.values()].filter(peer => {
    const state = peer.report?.claims.get(group.name)?.state
    return peer.health !== 'dead' && state !== undefined && state !== 'stopped'
  })
  const here = holds(c.groups.get(group.name)!.run)
  return [...(here ? [c.config.self] : []), ...others.map(peer => peer.node)]
}

/**
 * Returns a function that tells, for a group, whether the nodes that may run it (`holders`) may have changed between two states.
 * Returns undefined if they have changed for no group.
 */
export function holdersChanged(was: Cluster, now: Cluster): ((group: GroupName) => boolean) | undefined {
  const words: (readonly [Claims | undefined, Claims | undefined])[] = []
  if (was.members.peers !== now.members.peers) {
    for (const { node, health, report } of now.members.peers.values()) {
      const before = was.members.peers.get(node)
      if (before?.health !== health) return () => true
      if (before.report?.claims !== report?.claims) words.push([before.report?.claims, report?.claims])
    }
  }
  if (was.groups === now.groups && words.length === 0) return undefined
  return group =>
    was.groups.get(group) !== now.groups.get(group) || words.some(pair => pair[0]?.get(group) !== pair[1]?.get(group))
}

type Claims = Report['claims']
