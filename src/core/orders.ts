/** Orders of an operator. Each is answered at once: with the groups that will move, or with the reason for the refusal. */

import { shellWord } from '../common/shellWord.ts'
import type { Group, GroupName, Next, NodeId } from '../common/types.ts'
import { listed } from '../common/words.ts'
import { closestWord } from '../config/problem.ts'
import { afterClear, forgetFailures, holds } from '../resources/run.ts'
import { judge } from './assess.ts'
import { claimOf } from './claims.ts'
import { isAnyInvalid, isPartial } from './copies.ts'
import { lossText } from './copyAdvice.ts'
import { chooseCopies, givesUpPartner } from './copyKeeping.ts'
import { movesBetween } from './decision.ts'
import type { Effect, Order, OrderAnswer, Risk, Scope, SuspensionOrder } from './events.ts'
import { confirmFenced } from './fencing.ts'
import { servedBy, successors, whyNotMoved, whyNotOrdered, whyUnable } from './hosting.ts'
import { unsavedText } from './lastNode.ts'
import { declareLost, isOrAre, isolationText, lostWritesText, partialAdvice, silentNodes } from './lostNodes.ts'
import { startsHereFirst } from './newestData.ts'
import type { Note } from './note.ts'
import { isStoppedByOperator, start, stop } from './operatorStops.ts'
import {
  give,
  newestHereText,
  noEpoch,
  noGroup,
  type Ruling,
  refuse,
  whyBlocked,
  whyOtherFiles,
  whyOtherLine,
} from './refusals.ts'
import { inScope, onOtherNodes, whyNoOrders } from './rightNode.ts'
import { sharersOf, whyNotAlone, withSharers } from './sharedDevices.ts'
import { neverAnsweredOn, withoutSilence } from './silentAddresses.ts'
import { accepting, mayConfirmAlone, whyNotTaken } from './starting.ts'
import { acceptanceOf, type Cluster, keyOnBoot, nextCounter, ownerOf, withGroup } from './state.ts'
import { maintainedText } from './suspensionOrders.ts'
import { partners } from './votes.ts'

export function obey(c: Cluster, id: number, order: Exclude<Order, SuspensionOrder>): Next<Cluster, Effect> {
  const words = wordsOf(order)
  const against = whyNoOrders(c)
  const [next, here] = against === undefined ? carryOut(c, order) : [c, refuse(against)]
  const answer = withOtherNodes(c, order, here)
  const note: Note = answer.ok
    ? { code: 'ordered', words, user: order.user, groups: answer.groups, moves: movesBetween(c, next) }
    : { code: 'refused', words, user: order.user, why: answer.why }
  return [
    next,
    [{ type: 'note', note }, ...(next.members === c.members ? [] : fencedNotes(order)), { type: 'answer', id, answer }],
  ]
}

function withOtherNodes(c: Cluster, order: Order, answer: OrderAnswer): OrderAnswer {
  const lines = answer.ok ? onOtherNodes(c, order, answer.groups) : []
  if (!answer.ok || lines.length === 0) return answer
  return { ...answer, warning: [answer.warning ?? [], lines].flat().join('\n') }
}

const fencedNotes = (order: Order): readonly Effect[] =>
  order.verb === 'fence-confirm'
    ? [{ type: 'note', note: { code: 'fenced', node: order.node, how: { by: 'operator', reason: order.reason } } }]
    : []

function wordsOf(order: Exclude<Order, SuspensionOrder>): string {
  const accepting = 'accept' in order ? ` --accept-${order.accept}` : ''
  const reason = 'reason' in order ? ` (${order.reason})` : ''
  if (order.verb === 'fence-confirm') return `fence confirm ${order.node}${reason}`
  if (order.verb === 'move') return `move ${order.group} --to ${order.to}${accepting}${reason}`
  if (order.verb === 'stop' || order.verb === 'start') return `${order.verb} ${order.group}${reason}`
  return 'scope' in order ? `${order.verb} ${order.scope}${accepting}${reason}` : order.verb
}

function carryOut(c: Cluster, order: Exclude<Order, SuspensionOrder>): Ruling {
  const suspended = maintainedText(c, groupsOf(c, order))
  if (suspended !== undefined) return [c, refuse(suspended)] // rule: no-orders-in-maintenance
  switch (order.verb) {
    case 'takeover':
      return order.accept === 'lost-nodes' ? goOnAlone(c, order) : takeover(c, order.scope, order.accept)
    case 'move':
      return move(c, order)
    case 'give-away':
      return giveAway(c, order.scope)
    case 'standby':
      return standby(c)
    case 'unstandby':
      return [
        { ...c, standby: false },
        { ok: true, groups: [], ...(!c.standby && { text: `${c.config.self} was not in standby` }) },
      ]
    case 'clear':
      return clear(c, order.group)
    case 'fence-confirm':
      return confirmFenced(c, order)
    case 'stop':
      return stop(c, order)
    case 'start':
      return start(c, order)
  }
}

/** The groups that the order would change. */
export function groupsOf(c: Cluster, order: Exclude<Order, SuspensionOrder>): readonly GroupName[] {
  const isMine = ({ name }: Group): boolean => c.groups.get(name)!.assignment.owner === c.config.self
  const affected = (group: Group): boolean => {
    switch (order.verb) {
      case 'takeover':
        return !isMine(group) && inScope(c, group, order.scope === 'failback' ? 'local' : order.scope)
      case 'give-away':
        return isMine(group) && inScope(c, group, order.scope)
      case 'standby':
        return isMine(group)
      case 'unstandby':
      case 'fence-confirm':
        return false
      case 'move':
        return order.group === group.name || sharersOf(c, group).some(({ name }) => name === order.group)
      case 'clear':
      case 'stop':
      case 'start':
        return order.group === group.name
    }
  }
  return c.config.groups.filter(affected).map(({ name }) => name)
}

/** Handles the order that this node takes groups. With the scope `failback`, it takes those that have this node as their home. */
function takeover(c: Cluster, scope: Scope, accept: Risk | undefined, skipped: readonly Group[] = []): Ruling {
  const isolated = isolationText(c)
  if (isolated !== undefined) return [c, refuse(isolated)]
  const wanted = c.config.groups.filter(
    group =>
      group.homes.includes(c.config.self) &&
      !skipped.includes(group) &&
      inScope(c, group, scope === 'failback' ? 'local' : scope) &&
      !isStoppedByOperator(c, group.name),
  )
  const served = c.disk.writable ? undefined : wanted.find(group => servedBy(c, group))
  if (served !== undefined) return [c, refuse(servedText(c, served))]
  for (const group of wanted) {
    const comes = ownerOf(c, group) !== c.config.self
    const notTaken = whyNotTaken(c, group, accept)
    const against =
      whyBlocked(c, group) ?? // rule: no-takeover-of-blocked-group
      (notTaken && `${group.name} cannot be taken: ${notTaken}`) ??
      (comes ? whyOtherFiles(c, group) : undefined) ?? // rule: no-takeover-with-other-files
      (comes ? whyNotMoved(c, group, c.config.self, accept) : undefined)
    if (against !== undefined) return [c, refuse(against)]
  }
  let next: Cluster = { ...c, standby: false, accepted: accepting(c, wanted, accept) }
  const moved: GroupName[] = []
  for (const group of wanted) {
    const state = next.groups.get(group.name)!
    const run = forgetFailures(state.run)
    next = run === state.run ? next : withGroup(next, group.name, { run })
    if (state.assignment.owner === c.config.self) continue
    const given = give(next, group, c.config.self, scope === 'failback' ? 'failback-order' : 'takeover')
    if (given === undefined) return [c, refuse(noEpoch)]
    next = given
    moved.push(group.name)
  }
  const chosen = accept === 'stale-disk' ? wanted.filter(group => !runsHere(c, group)) : []
  return [
    chooseCopies(next, chosen),
    { ok: true, groups: moved, ...warningFor({ ...c, accepted: next.accepted }, wanted, chosen) },
  ]
}

const runsHere = ({ groups }: Cluster, { name, resources }: Group): boolean =>
  groups.get(name)!.run.up === resources.length

/** Handles `--accept-lost-nodes`. It is a statement about nodes, so it cannot be limited to some of the groups. */
function goOnAlone(c: Cluster, { scope, reason = 'no reason given' }: Extract<Order, { verb: 'takeover' }>): Ruling {
  if (scope !== 'all')
    return [
      c,
      refuse('--accept-lost-nodes applies to all groups; type: tandem takeover all --accept-lost-nodes --reason WHY'),
    ]
  const silent = silentNodes(c)
  if (silent.length === 0)
    return [
      c,
      refuse('no node is silent, so none counts as lost; to see why a group does not start, type: tandem status'),
    ]
  const partial = c.config.groups.filter(group => isPartial(c, group, c.config.self))
  if (partial.length > 0 && partial.length === c.config.groups.length) return [c, refuse(partialAdvice(c, partial).fix)] // rule: no-lost-nodes-for-partial-copy
  const declared = declareLost(c, reason)
  const { isolated } = judge(declared, c.members.readMarkAtMs)
  // This node may have pledged to a living peer to start nothing. With `two-holders` that refuses no order, and only delays the start.
  const [next, answer] = takeover({ ...declared, standing: { ...c.standing, isolated } }, scope, 'two-holders', partial)
  if (!answer.ok) return [c, answer]
  const starts = (group: Group): boolean => {
    const { name, resources } = group
    if (partial.includes(group)) return false // rule: partial-copy-is-not-chosen
    const { assignment, run } = next.groups.get(name)!
    return assignment.owner === c.config.self && run.up < resources.length && !isStoppedByOperator(c, name)
  }
  const groups = c.config.groups.filter(group => answer.groups.includes(group.name) || starts(group))
  const writes = lostWritesText(c)
  const isPartnerLost = partners(c).some(({ node }) => silent.includes(node))
  const chosen = isPartnerLost ? c.config.groups.filter(starts) : []
  const warning = [
    `${isOrAre(silent)} taken for lost until heard again, or until ${c.config.self} is shut down or reboots`,
    ...(writes === undefined ? [] : [`${writes} are given up`]),
    ...givenUpLines(c, chosen),
    ...(partial.length === 0 ? [] : [partialAdvice(c, partial).fix]),
    ...(answer.warning === undefined ? [] : [answer.warning]),
  ].join('\n')
  // The next phase ends the isolation, and logs that.
  return [
    { ...chooseCopies(next, chosen), standing: c.standing },
    { ok: true, groups: groups.map(({ name }) => name), warning },
  ]
}

const servedText = (c: Cluster, group: Group): string =>
  `the state folder of this node cannot be written, and ${group.name} is served by ${servedBy(c, group)}; repair the folder first, or take only a group that runs nowhere: tandem move GROUP --to ${c.config.self}`

/** @param chosen those of the groups for which the order accepts a loss. */
function warningFor(c: Cluster, groups: readonly Group[], chosen: readonly Group[]): { readonly warning?: string } {
  const warning = [...givenUpLines(c, chosen), ...unheardLines(c, groups), unsavedText(c, groups) ?? []]
    .flat()
    .join('\n')
  return warning === '' ? {} : { warning }
}

/** An order for lost nodes has a sentence of its own. */
const unheardLines = (c: Cluster, groups: readonly Group[]): readonly string[] =>
  groups.flatMap(group =>
    [...c.members.peers.values()]
      .filter(peer => !c.lost.has(peer.node) && c.accepted.has(acceptanceOf('two-holders', group.name, peer)))
      .filter(peer => mayConfirmAlone(c, group) && group.homes.includes(peer.node))
      .map(
        ({ node }) => `this gives up the writes of ${group.name} that ${node} may have confirmed since it fell silent`,
      ),
  )

const givenUpLines = (c: Cluster, chosen: readonly Group[]): readonly string[] =>
  chosen
    .filter(group => givesUpPartner(c, group))
    .map(
      group =>
        `this gives up ${lossText(group, c.config.self)}; the copy on ${partners(c)[0]!.node} stays as it is, but is invalid until you replace it by a full copy`,
    )

/** Handles the order that this node gives groups away. With the scope `failback`, each goes to its home if that can run it. */
function giveAway(c: Cluster, scope: Scope): Ruling {
  const mine = c.config.groups.filter(group => ownerOf(c, group) === c.config.self && inScope(c, group, scope))
  let next = c
  for (const group of mine) {
    const able = successors(c, group)
    const home = scope === 'failback' ? able.find(node => node === group.homes[0]) : undefined
    const successor = home ?? able[0]
    if (successor === undefined) return [c, refuse(noSuccessorText(c, group))]
    const against = startsHereFirst(c, group)
      ? newestHereText(c, group, successor)
      : (whyOtherLine(c, group) ?? whyNotMoved(c, group, successor)) // rule: no-give-away-with-other-line
    if (against !== undefined) return [c, refuse(against)]
    const given = give(next, group, successor, home === undefined ? 'give-away' : 'failback-order')
    if (given === undefined) return [c, refuse(noEpoch)]
    next = given
  }
  return [next, { ok: true, groups: mine.map(group => group.name) }]
}

function standby(c: Cluster): Ruling {
  const mine = c.config.groups.filter(group => ownerOf(c, group) === c.config.self)
  const stuck = mine.find(group => holds(c.groups.get(group.name)!.run) && successors(c, group).length === 0)
  if (stuck !== undefined) return [c, refuse(noSuccessorText(c, stuck))]
  for (const group of mine) {
    const [successor] = successors(c, group)
    if (successor === undefined) continue
    if (startsHereFirst(c, group)) return [c, refuse(newestHereText(c, group, successor))] // rule: no-standby-before-newest-data-ran
    const against = whyNotMoved(c, group, successor)
    if (against !== undefined) return [c, refuse(against)]
  }
  if (mine.some(group => nextCounter(c, c.groups.get(group.name)!.assignment) === undefined))
    return [c, refuse(noEpoch)]
  return [
    { ...c, standby: true },
    { ok: true, groups: mine.filter(group => successors(c, group).length > 0).map(group => group.name) },
  ]
}

export function clear(c: Cluster, name: GroupName | undefined): Ruling {
  const wanted = c.config.groups.filter(group => name === undefined || group.name === name)
  if (wanted.length === 0) return [c, refuse(noGroup(c, name ?? ''))]
  let next = c
  const cleared: GroupName[] = []
  const declaredStopped = new Set(c.declaredStopped)
  for (const group of wanted) {
    const state = next.groups.get(group.name)!
    const run = afterClear(state.run)
    if (run !== state.run) {
      next = withGroup(next, group.name, { run })
      cleared.push(group.name)
    }
    const before = next
    next = withoutSilence(next, group.name)
    const hasEffect = next !== before || neverAnsweredOn(c, group).length > 0
    if (hasEffect && !cleared.includes(group.name)) cleared.push(group.name)
    for (const peer of c.members.peers.values()) {
      if (peer.health !== 'dead' || peer.report?.claims.get(group.name)?.state !== 'blocked') continue
      // The group may still run on the dead node. So the operator must name the group in the order, after checking that it is
      // stopped.
      if (name === undefined) return [c, refuse(blockedThere(group.name, peer.node))]
      declaredStopped.add(keyOnBoot(group.name, peer)) // rule: clear-covers-dead-node
      if (!cleared.includes(group.name)) cleared.push(group.name)
    }
  }
  return [
    declaredStopped.size === c.declaredStopped.size ? next : { ...next, declaredStopped },
    { ok: true, groups: cleared },
  ]
}

const blockedThere = (group: GroupName, node: NodeId): string =>
  `${group} is blocked on ${node}, which is dead: once you have checked that it is stopped there, type here: tandem clear ${shellWord(group)}`

function noSuccessorText(c: Cluster, group: Group): string {
  const others = group.homes.filter(node => node !== c.config.self)
  return `no other node can take ${group.name}: ${others.map(node => `${node} ${whyUnable(c, group, node) ?? 'does not hear this node'}`).join(', ')}`
}

/**
 * Handles `tandem move`. This only assigns the group to the new node: the present owner then stops it, and the new node starts it
 * when that is safe. So the new node must be alive.
 */
export function move(c: Cluster, order: Extract<Order, { verb: 'move' }>): Ruling {
  const group = c.config.groups.find(({ name }) => name === order.group)
  if (group === undefined) return [c, refuse(noGroup(c, order.group))]
  const to = c.config.nodes.find(node => node === order.to)
  if (to === undefined) return [c, refuse(noNode(c, order.to))]
  const state = c.groups.get(group.name)!
  const { assignment, run } = state
  const chooses = to === c.config.self && order.accept === 'stale-disk' && isAnyInvalid(c, group) // rule: choice-forgets-failures
  if (chooses && run.failed !== undefined) {
    const [next, answer] = move(withGroup(c, group.name, { run: forgetFailures(run) }), order)
    return [answer.ok ? next : c, answer]
  }
  const words = `move ${shellWord(group.name)} --to ${to}`
  const isThere = assignment.owner === to && claimOf(c, group, to)?.state === 'running'
  const against =
    whyBlocked(c, group) ??
    whyNever(c, group, to) ??
    whyNotAlone(c, group, to) ??
    isolationText(c) ??
    whyNotNow(c, group, to) ?? // rule: move-needs-able-node
    (startsHereFirst(c, group) && to !== c.config.self ? newestHereText(c, group, to) : undefined) ?? // rule: no-move-before-newest-data-ran
    (isThere
      ? undefined
      : (whyNotTaken(c, group, order.accept, words) ?? // rule: move-needs-certain-owner
        whyOtherFiles(c, group) ??
        whyNotMoved(c, group, to, order.accept)))
  if (against !== undefined) return [c, refuse(against)]
  const comes = to === c.config.self && !isThere
  const chosen = comes && order.accept === 'stale-disk' ? withSharers(c, group) : []
  const informed = comes
    ? chooseCopies({ ...c, accepted: accepting(c, withSharers(c, group), order.accept) }, chosen)
    : c
  const sticks = assignment.owner === to && assignment.by === 'operator' // rule: move-to-owner-is-remembered
  const given = sticks ? informed : give(informed, group, to, 'moved')
  if (given === undefined) return [c, refuse(noEpoch)]
  if (!isThere)
    return [
      given,
      {
        ok: true,
        groups: [group.name],
        ...warningFor({ ...c, accepted: given.accepted }, comes ? [group] : [], chosen),
      },
    ]
  const text = `${group.name} is on ${to} already; it stays there until ${to} dies or an operator moves it`
  return [given, { ok: true, groups: [], text }]
}

/** Why the group can never move to that node: haresources and ha.cf do not allow the node to run it. */
function whyNever({ config }: Cluster, { name, homes }: Group, to: NodeId): string | undefined {
  if (homes.includes(to)) return undefined
  if (to === config.witness) return `${to} is the witness: it votes and runs no groups`
  return `only ${listed(homes)} may run ${name}; to allow ${to} too, write "spare ${to}" in ha.cf on all nodes, then type on each: tandem reload`
}

/** Why that node cannot take the group now, and what to do about it. */
function whyNotNow(c: Cluster, group: Group, to: NodeId): string | undefined {
  const why = whyNotOrdered(c, group, to)
  const peer = c.members.peers.get(to)
  const isDeaf = peer?.health === 'up' && !peer.hearsUs
  return why ?? (isDeaf ? `${to} does not hear this node; give the order on ${to}` : undefined)
}

function noNode({ config }: Cluster, name: string): string {
  const meant = closestWord(name, config.nodes)
  return `no node ${name}; ${meant === undefined ? `ha.cf lists ${config.nodes.join(', ')}` : `did you mean ${meant}?`}`
}
