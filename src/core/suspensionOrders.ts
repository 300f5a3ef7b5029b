/** Orders that suspend something in the whole cluster: `disarm` and `arm`, `maintenance on` and `off`. */

import { longSpan, seconds } from '../common/duration.ts'
import { shellWord } from '../common/shellWord.ts'
import { disarmOf, maintenancesOf } from '../common/suspension.ts'
import type { GroupName, Next, NodeId, SuspendingOrder } from '../common/types.ts'
import { listedAre } from '../common/words.ts'
import type { Effect, Order, OrderAnswer, OwnSuspension, SuspensionOrder, Typed } from './events.ts'
import type { Note } from './note.ts'
import { noGroup } from './refusals.ts'
import { whyNoOrders } from './rightNode.ts'
import type { Cluster } from './state.ts'
import { releaseMs } from './suspension.ts'
import { failOver, following, nextEpoch, subjectsOf } from './suspensionMerge.ts'

const verbs: readonly string[] = [
  'disarm',
  'arm',
  'maintenance-on',
  'maintenance-off',
] satisfies SuspensionOrder['verb'][]

export const isSuspensionOrder = (order: Order): order is SuspensionOrder => verbs.includes(order.verb)

export function obeySuspension(
  c: Cluster,
  id: number,
  order: SuspensionOrder & Typed,
  nowMs: number,
): Next<Cluster, Effect> {
  const change = changeOf(c, order, nowMs)
  const answer: OrderAnswer = typeof change === 'string' ? { ok: false, why: change } : { ok: true, groups: [] }
  const words = wordsOf(order)
  const note: Note = answer.ok
    ? { code: 'ordered', words, user: order.user, groups: groupsIn(order), moves: [] }
    : { code: 'refused', words, user: order.user, why: answer.why }
  return [
    typeof change === 'object' ? { ...c, suspension: change } : c,
    [
      { type: 'note', note },
      { type: 'answer', id, answer },
    ],
  ]
}

/** The state of `disarm` and `maintenance` after the order. Undefined: no change. A string: why the order is refused. */
function changeOf(c: Cluster, order: SuspensionOrder, nowMs: number): OwnSuspension | string | undefined {
  const against = whyNoOrders(c)
  if (against !== undefined) return against
  if (!c.disk.writable) return 'the state folder of this node cannot be written; repair that first'
  const named = order.verb === 'disarm' || order.verb === 'arm' ? [failOver] : namedGroups(c, order.group)
  if (typeof named === 'string') return named
  const epoch = nextEpoch(c)
  const subjects = subjectsOf(c.suspension, nowMs)
  const isForAll = order.verb.startsWith('maintenance') && groupsIn(order).length === 0
  if ('forMs' in order) {
    const given = { epoch, endMs: nowMs + order.forMs, groups: [], ...(order.reason && { why: order.reason }) }
    // An order for all groups may shorten only another such order. The maintenance of one group was ordered for other work.
    const mayShorten = !isForAll || new Set(named.map(group => subjects.get(group))).size === 1
    for (const subject of named)
      if (mayShorten || (subjects.get(subject)?.endMs ?? 0) < given.endMs) subjects.set(subject, given) // rule: order-for-all-shortens-no-group
    return wrongSpan(c, order.forMs) ?? following(c, epoch, subjects)
  }
  const ended = (isForAll ? [...subjects.keys()].filter(one => one !== failOver) : named).filter(one =>
    subjects.has(one),
  )
  for (const subject of ended) subjects.delete(subject)
  if (order.verb === 'arm' && order.accept !== undefined) return { ...following(c, epoch, subjects), boundEndMs: 0 }
  return ended.length === 0 ? undefined : following(c, epoch, subjects)
}

const longestMs = 86_400_000

/**
 * Why the duration of a `disarm` or `maintenance` order is refused. A node that is cut off begins to stop its groups well before
 * the order expires, so a very short order would have no effect.
 */
function wrongSpan({ config }: Cluster, forMs: number): string | undefined {
  const { deadtimeMs } = config.timing
  const leastMs = deadtimeMs + releaseMs(config.timing)
  if (forMs < leastMs)
    return `${longSpan(forMs)} is too short: a node counts as dead only after deadtime (${seconds(deadtimeMs)}), and a node that is cut off begins to stop its groups ${seconds(releaseMs(config.timing))} before the order expires; write "--for ${Math.ceil(leastMs / 1000)}s" or more`
  return forMs > longestMs
    ? `${longSpan(forMs)} is too long: operators could forget that the order is still in effect; write "--for 24h" or less`
    : undefined
}

function namedGroups(c: Cluster, group: GroupName | undefined): readonly GroupName[] | string {
  const names = c.config.groups.map(({ name }) => name)
  if (group === undefined) return names
  return names.includes(group) ? [group] : noGroup(c, group)
}

const groupsIn = (order: SuspensionOrder): readonly GroupName[] =>
  'group' in order && order.group !== undefined ? [order.group] : []

function wordsOf(order: SuspensionOrder): string {
  const span = 'forMs' in order ? ` --for ${longSpan(order.forMs).replaceAll(' ', '')}` : ''
  const accepting = order.verb === 'arm' && order.accept !== undefined ? ` --accept-${order.accept}` : ''
  const group = 'group' in order && order.group !== undefined ? ` ${order.group}` : ''
  const reason = 'reason' in order && order.reason !== undefined ? ` (${order.reason})` : ''
  return `${order.verb.replace('-', ' ')}${group}${span}${accepting}${reason}`
}

/** Why an order that would change these groups is refused; undefined: none of them is in maintenance. */
export function maintainedText(c: Cluster, groups: readonly GroupName[]): string | undefined {
  const found = groups.find(group => c.standing.maintained.has(group))
  return found && `${maintenanceText(c, [found])}; to end that, type: tandem maintenance off ${shellWord(found)}`
}

function lastsText({ members }: Cluster, { epoch, endMs, why }: SuspendingOrder): string {
  const reason = why === undefined ? '' : `: ${why}`
  return `for another ${longSpan(endMs - members.readMarkAtMs)} (ordered on ${epoch.minter}${reason})`
}

/** Says for each of these groups how long its maintenance lasts, and where it was ordered. */
export function maintenanceText(c: Cluster, groups: readonly GroupName[] = [...c.standing.maintained]): string {
  const texts = maintenancesOf(c.suspension, 0).flatMap(order => {
    const its = order.groups.filter(group => groups.includes(group))
    return its.length === 0 ? [] : `${listedAre(its)} in maintenance ${lastsText(c, order)}`
  })
  return texts.join('; ')
}

/** Says how long fail-over stays disarmed and where that was ordered. The caller puts the word "fail-over" in front. */
export const disarmText = (c: Cluster): string => `is disarmed ${lastsText(c, disarmOf(c.suspension!)!)}`

const force = 'tandem arm --accept-two-holders --reason WHY'

/** The message that no group is taken from a silent node because of `disarm` or `maintenance`, with the command to override it. */
export function disarmedText(c: Cluster, node: NodeId): string {
  const what = c.standing.disarmed
    ? `${node} is silent, and fail-over ${disarmText(c)}`
    : `${node} is silent, and might not know that "tandem disarm" or "tandem maintenance" has ended: it might keep its groups for another ${longSpan((c.suspension?.boundEndMs ?? 0) - c.members.readMarkAtMs)}`
  return `${what}; once you have checked that ${node} is off, or has stopped everything, type: ${force}`
}
