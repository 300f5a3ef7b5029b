/** Checks an order of an operator before the core gets it, and describes for `--dry-run` what the order would do. */
import { becauseOf } from '../../common/reasons.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Group, GroupName, NodeId } from '../../common/types.ts'
import { holders } from '../../core/claims.ts'
import { movesBetween } from '../../core/decision.ts'
import type { Order } from '../../core/events.ts'
import { isAboutStart } from '../../core/fitness.ts'
import { reasonsAgainst, successors } from '../../core/hosting.ts'
import { isStoppedByOperator } from '../../core/operatorStops.ts'
import { groupsOf } from '../../core/orders.ts'
import { choosesInvalid } from '../../core/refusals.ts'
import { type Cluster, groupOf, isLagging, nextCounter, ownerOf } from '../../core/state.ts'
import { step } from '../../core/step.ts'
import { nowMs } from '../../system/clock.ts'
import { suspensionChanges } from '../../views/suspended.ts'
import type { Arrival } from './holderQuestions.ts'
import type { OrderResult } from './orders.ts'

const moving = ['takeover', 'move', 'give-away', 'standby'] as const
const isMoving = (order: Order): order is Order & { readonly verb: (typeof moving)[number] } =>
  moving.some(verb => verb === order.verb)

/**
 * What the core would make of the order. A node that is behind with its heartbeats accepts `standby`, but moves its groups only when it
 * has caught up. So such a node is asked for the time of its last read mark.
 */
function tryOrder(c: Cluster, order: Order, nowMs: number): ReturnType<typeof step> {
  const event = { type: 'order', id: 0, order } as const
  if (!isMoving(order) || !isLagging(c, nowMs)) return step(c, event, nowMs)
  return step({ ...c, readMarkWasLate: false }, event, c.members.readMarkAtMs)
}

/**
 * Refuses an order that would move a running group to a node without current data. Returns the reason; undefined: not refused.
 *
 * @param lacking returns what is wrong with the data of a group. If this node runs the group: why the node `to` could not start it.
 * Otherwise: why this node could not start it. undefined: no problem is known.
 */
export function whyNoData(
  c: Cluster,
  order: Order,
  lacking: (group: GroupName, to: NodeId) => string | undefined,
  nowMs: number,
): string | undefined {
  if (!isMoving(order)) return undefined
  const { self } = c.config
  for (const { group, to } of movesMeant(c, order, nowMs)) {
    const on = holders(c, groupOf(c, group))
    // This node can judge the data only if the group moves from it or to it (`known`). Stopped groups are not checked: if such a
    // group fails to start on the new node, no service is lost.
    const known = on.includes(self) ? to !== self : to === self
    const isChosen = 'accept' in order && choosesInvalid(c, groupOf(c, group), to, order.accept)
    const why = on.length > 0 && known && !isChosen ? lacking(group, to) : undefined
    if (why !== undefined)
      return `${group} runs on ${on.join(' and ')} and could not start on ${to}: ${why}; to see how to repair this, type: tandem status`
  }
  return undefined
}

/** The moves that the order makes. If the core refuses it: those to a node that is not ready, because the core does not know why. */
function movesMeant(c: Cluster, order: Order, nowMs: number): readonly { group: GroupName; to: NodeId }[] {
  const [after, effects] = tryOrder(c, order, nowMs)
  if (!effects.some(one => one.type === 'answer' && !one.answer.ok))
    return movesBetween(c, after).flatMap(({ group, was, now }) =>
      was.owner === now.owner ? [] : { group, to: now.owner },
    )
  return groupsArriving(c, order).flatMap(group => {
    const to = order.verb === 'move' ? order.to : order.verb === 'takeover' ? c.config.self : successors(c, group)[0]
    return to !== undefined && reasonsAgainst(c, group, to, 'order').some(isAboutStart) ? { group: group.name, to } : []
  })
}

/** The groups that the order moves. Before it is carried out, tandemd checks whether they could start where they arrive. */
export function groupsArriving(c: Cluster, order: Order): readonly Group[] {
  if (!isMoving(order)) return []
  const { self } = c.config
  const arrives = (name: GroupName): boolean =>
    order.verb !== 'move' ||
    (order.to === self ? c.groups.get(name)!.assignment.owner !== self : order.accept !== 'outage')
  return groupsOf(c, order).flatMap(name => (arrives(name) ? groupOf(c, name) : []))
}

/**
 * Refuses an order that would stop a group whose file systems cannot be unmounted. Returns the reason; undefined: not refused.
 * @param whyHeld asks the nodes that run the groups.
 */
export async function whyNoStop(
  c: Cluster,
  order: Order,
  whyHeld: (groups: readonly Group[]) => Promise<string | undefined>,
  nowMs: number,
): Promise<string | undefined> {
  if (!isMoving(order) || ('accept' in order && order.accept === 'outage')) return undefined
  const [after, effects] = tryOrder(c, order, nowMs)
  const leaving = effects
    .flatMap(effect => (effect.type === 'answer' && effect.answer.ok ? effect.answer.groups : []))
    .map(name => groupOf(c, name))
    .filter(group => holders(c, group).some(node => node !== after.groups.get(group.name)!.assignment.owner))
  const why = await whyHeld(leaving)
  if (why === undefined) return undefined
  const group = leaving.length === 1 ? leaving[0]!.name : 'GROUP'
  const to = order.verb === 'move' ? order.to : order.verb === 'takeover' ? c.config.self : 'NODE'
  return `${why}; if the services release it when they stop, type: tandem move ${shellWord(group)} --to ${to} --accept-outage --reason WHY`
}

/** The running groups that the order would move, if their addresses have an exact lease, whose start can be prepared. */
export function arrivalsOf(c: Cluster, order: Order, nowMs: number): readonly Arrival[] {
  if (!isMoving(order) || !c.config.timing.exactLease) return []
  const [after] = tryOrder(c, order, nowMs)
  return c.config.groups.flatMap(group => {
    const to = after.groups.get(group.name)!.assignment.owner
    if (to === ownerOf(c, group) || !group.resources.some(one => one.address)) return []
    return holders(c, group).length > 0 ? { group, to } : []
  })
}

/** The order of an operator in the words of the command line, for the log. */
export const orderWords = (order: Order): string =>
  order.verb === 'move'
    ? `move ${order.group} --to ${order.to}`
    : 'scope' in order
      ? `${order.verb} ${order.scope}`
      : order.verb

/**
 * How long an order waits at most until the serial number (epoch) for the next move of each group is reserved on disk. After that,
 * the core gets the order anyway, and refuses it if it would move a group.
 */
const limitMs = 3_000

/**
 * Calls `call` when the next epoch of each group is reserved on disk. An epoch is the serial number of a move of a group. Without
 * this wait, the core would refuse an order to move a group only because the reservation is still being written.
 */
export function whenEpochReserved(state: () => Cluster, call: () => void): void {
  const untilMs = nowMs() + limitMs
  const look = (): void => {
    const c = state()
    const reserved = [...c.groups.values()].every(group => nextCounter(c, group.assignment) !== undefined)
    if (reserved || !c.disk.writable || nowMs() > untilMs) call()
    else setTimeout(look, 10)
  }
  look()
}

/**
 * Describes what an order would do.
 * @returns code 0 and the plan in lines of text, or 4 and the reason for which the order would be refused.
 */
export function planOf(c: Cluster, order: Order, nowMs: number): OrderResult {
  const [after, effects] = tryOrder(c, order, nowMs)
  const answer = effects.flatMap(effect => (effect.type === 'answer' ? [effect.answer] : []))[0]
  if (answer === undefined || !answer.ok)
    return { code: 4, text: `would be refused: ${answer?.why ?? 'no answer'}`, moved: [] }
  const moves = movesBetween(c, after).flatMap(({ group, was, now }) => [
    was.owner === now.owner
      ? `${group} stays on ${now.owner} until that node dies or an operator moves it`
      : `${group} moves from ${was.owner} to ${now.owner}: ${becauseOf(now.because, now.owner, was.owner)}`,
    ...stepsOf(c, group, now.owner),
  ])
  const lines = [
    ...moves,
    ...changesOf(c, after),
    ...(moves.length > 0 ? [] : [answer.text ?? whereNothingMoves(order)]),
    ...(answer.warning === undefined ? [] : [answer.warning]),
  ]
  return { code: 0, text: [...lines, 'nothing has been changed'].join('\n'), moved: [] }
}

/** The steps of a move, in order: each other node that runs the group stops it, then the new owner starts it. */
function stepsOf(c: Cluster, name: GroupName, owner: NodeId): readonly string[] {
  const group = groupOf(c, name)
  const resources = group.resources.map(resource => resource.name)
  const stops = holders(c, group).filter(node => node !== owner)
  const starts =
    holders(c, group).includes(owner) || isStoppedByOperator(c, name)
      ? []
      : [`  ${owner} starts ${resources.join(', ')}`]
  return [...stops.map(node => `  ${node} stops ${stopOrder(c, name)}`), ...starts]
}

/** Describes the effects of an order other than moves, such as standby or cleared failures. */
function changesOf(before: Cluster, after: Cluster): readonly string[] {
  const { self } = before.config
  const standby = before.standby === after.standby ? [] : [standbyText(self, after.standby)]
  const cleared = before.config.groups.flatMap(({ name }) => {
    const [was, now] = [before.groups.get(name)!.run, after.groups.get(name)!.run]
    if (was.blocked !== undefined && now.blocked === undefined)
      return [`${name} is no longer blocked: ${self} checks again which of its resources run`]
    return was.failed !== undefined && now.failed === undefined ? [`${name} may be started on ${self} again`] : []
  })
  const declaredStopped =
    after.declaredStopped.size > before.declaredStopped.size
      ? ['the group counts as stopped on the dead node that could not stop it']
      : []
  const stopOrders = before.config.groups.flatMap(({ name }) => {
    const [was, now] = [isStoppedByOperator(before, name), isStoppedByOperator(after, name)]
    if (was === now) return []
    return now ? stopSteps(before, name) : [`${name} is started by ${after.groups.get(name)!.assignment.owner}`]
  })
  return [...standby, ...stopOrders, ...cleared, ...declaredStopped, ...suspensionChanges(before, after)]
}

const stopSteps = (c: Cluster, name: GroupName): readonly string[] => [
  `${name} is stopped, and no node starts it until you type: tandem start ${shellWord(name)}`,
  ...holders(c, groupOf(c, name)).map(node => `  ${node} stops ${stopOrder(c, name)}`),
]

const stopOrder = (c: Cluster, name: GroupName): string =>
  groupOf(c, name)
    .resources.map(resource => resource.name)
    .reverse()
    .join(', ')

const standbyText = (self: NodeId, on: boolean): string =>
  on ? `${self} starts no group until you type there: tandem unstandby` : `${self} may run groups again`

const whereNothingMoves = (order: Order): string =>
  order.verb === 'clear' || order.verb === 'unstandby' ? 'no group would move immediately' : 'no group would move'
