/** Orders that suspend something in the whole cluster: `disarm` and `arm`, `maintenance on` and `off`. */
import { longSpan, seconds } from '../common/duration.ts'
import { shellWord } from '../common/shellWord.ts'
import type { GroupName, Next, NodeId } from '../common/types.ts'
import type { Effect, Order, OrderAnswer, OwnSuspension, SuspensionOrder } from './events.ts'
import type { Note } from './note.ts'
import type { Cluster } from './state.ts'
import { boundEndAfter, releaseMs } from './suspension.ts'

const verbs: readonly string[] = [
  'disarm',
  'arm',
  'maintenance-on',
  'maintenance-off',
] satisfies SuspensionOrder['verb'][]

export const isSuspensionOrder = (order: Order): order is SuspensionOrder => verbs.includes(order.verb)

export function obeySuspension(c: Cluster, id: number, order: SuspensionOrder, nowMs: number): Next<Cluster, Effect> {
  const change = changeOf(c, order, nowMs)
  const answer: OrderAnswer = typeof change === 'string' ? { ok: false, why: change } : { ok: true, groups: [] }
  const words = wordsOf(order)
  const note: Note = answer.ok
    ? { code: 'ordered', words, groups: groupsIn(order), moves: [] }
    : { code: 'refused', words, why: answer.why }
  return [
    typeof change === 'object' ? { ...c, suspension: minted(c, change) } : c,
    [
      { type: 'note', note },
      { type: 'answer', id, answer },
    ],
  ]
}

type Change = Pick<OwnSuspension, 'disarmedEndMs' | 'maintainedEndMs' | 'groups' | 'disarmedWhy' | 'maintainedWhy'> & {
  readonly boundEndMs?: number
}

const minted = (c: Cluster, change: Change): OwnSuspension => ({
  boundEndMs: boundEndAfter(c.suspension), // rule: arming-keeps-earlier-promise
  promises: c.suspension?.promises ?? [],
  ...change,
  epoch: { counter: (c.suspension?.epoch.counter ?? 0) + 1, minter: c.config.self },
})

/** The state of `disarm` and `maintenance` after the order. Undefined: no change. A string: why the order is refused. */
function changeOf(c: Cluster, order: SuspensionOrder, nowMs: number): Change | string | undefined {
  if (c.leaving !== undefined) return 'this node is shutting down; give the order on another node'
  if (!c.disk.writable) return 'the state folder of this node cannot be written; repair that first'
  const now = presentOf(c, nowMs)
  switch (order.verb) {
    case 'disarm':
      return (
        wrongSpan(c, order.forMs) ?? {
          ...now,
          disarmedEndMs: nowMs + order.forMs,
          ...(order.reason === undefined ? {} : { disarmedWhy: order.reason }),
        }
      )
    case 'arm': {
      const { disarmedWhy: _, ...rest } = now
      if (order.accept !== undefined) return { ...rest, disarmedEndMs: 0, boundEndMs: 0 }
      return now.disarmedEndMs === 0 ? undefined : { ...rest, disarmedEndMs: 0 }
    }
    case 'maintenance-on': {
      const named = namedGroups(c, order.group)
      if (typeof named === 'string') return named
      return (
        wrongSpan(c, order.forMs) ?? {
          ...now,
          maintainedEndMs: nowMs + order.forMs,
          groups: [...new Set([...now.groups, ...named])],
          ...(order.reason === undefined ? {} : { maintainedWhy: order.reason }),
        }
      )
    }
    case 'maintenance-off': {
      const named = namedGroups(c, order.group)
      if (typeof named === 'string') return named
      const groups = order.group === undefined ? [] : now.groups.filter(group => group !== order.group)
      if (groups.length === now.groups.length) return undefined
      if (groups.length > 0) return { ...now, groups }
      const { maintainedWhy: _, ...rest } = now
      return { ...rest, groups, maintainedEndMs: 0 }
    }
  }
}

/** The `disarm` and `maintenance` orders that are in effect now. An expired one gets the end time 0. */
function presentOf({ suspension }: Cluster, nowMs: number): Omit<Change, 'boundEndMs'> {
  const disarmed = suspension !== undefined && suspension.disarmedEndMs > nowMs
  const maintained = suspension !== undefined && suspension.maintainedEndMs > nowMs
  return {
    disarmedEndMs: disarmed ? suspension.disarmedEndMs : 0,
    maintainedEndMs: maintained ? suspension.maintainedEndMs : 0,
    groups: maintained ? suspension.groups : [],
    ...(disarmed && suspension.disarmedWhy !== undefined ? { disarmedWhy: suspension.disarmedWhy } : {}),
    ...(maintained && suspension.maintainedWhy !== undefined ? { maintainedWhy: suspension.maintainedWhy } : {}),
  }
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

function namedGroups({ config }: Cluster, group: GroupName | undefined): readonly GroupName[] | string {
  const names = config.groups.map(({ name }) => name)
  if (group === undefined) return names
  return names.includes(group) ? [group] : `no group ${group}; haresources has ${names.join(', ')}`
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
  return found && `${found} ${maintenanceText(c)}; to end that, type: tandem maintenance off ${shellWord(found)}`
}

/** Says how long the maintenance lasts and where it was ordered. The caller puts the name of the group in front. */
export function maintenanceText({ suspension, members }: Cluster): string {
  const { epoch, maintainedEndMs, maintainedWhy: why } = suspension!
  const reason = why === undefined ? '' : `: ${why}`
  return `is in maintenance for another ${longSpan(maintainedEndMs - members.readMarkAtMs)} (ordered on ${epoch.minter}${reason})`
}

/** Says how long fail-over stays disarmed and where that was ordered. The caller puts the word "fail-over" in front. */
export function disarmText({ suspension, members }: Cluster): string {
  const { epoch, disarmedEndMs, disarmedWhy: why } = suspension!
  const reason = why === undefined ? '' : `: ${why}`
  return `is disarmed for another ${longSpan(disarmedEndMs - members.readMarkAtMs)} (ordered on ${epoch.minter}${reason})`
}

const force = 'tandem arm --accept-two-holders --reason WHY'

/** The message that no group is taken from a silent node because of `disarm` or `maintenance`, with the command to override it. */
export function disarmedText(c: Cluster, node: NodeId): string {
  const what = c.standing.disarmed
    ? `${node} is silent, and fail-over ${disarmText(c)}`
    : `${node} is silent, and might not know that "tandem disarm" or "tandem maintenance" has ended: it might keep its groups for another ${longSpan((c.suspension?.boundEndMs ?? 0) - c.members.readMarkAtMs)}`
  return `${what}; once you have checked that ${node} is off, or has stopped everything, type: ${force}`
}
