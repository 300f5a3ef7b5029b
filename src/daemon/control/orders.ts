/** Waits for the result of each order that an operator gives: the order is done, has failed, or takes too long. */
import { exactSpan } from '../../common/duration.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { GroupName, NodeId } from '../../common/types.ts'
import { holders } from '../../core/claims.ts'
import type { Order, OrderAnswer } from '../../core/events.ts'
import { successors } from '../../core/hosting.ts'
import type { Note } from '../../core/note.ts'
import { textOf } from '../../core/noteText.ts'
import { isStoppedByOperator } from '../../core/operatorStops.ts'
import { obstacles, obstacleText } from '../../core/starting.ts'
import { type Cluster, groupOf, ownerOf } from '../../core/state.ts'
import { isSuspensionOrder } from '../../core/suspensionOrders.ts'
import { holds } from '../../resources/run.ts'
import { suspensionSummary, unconfirmedReachable } from '../../views/suspended.ts'
import { awaitedRecords, recordPatienceMs, recordWarning } from './maintainedRecords.ts'

export interface OrderResult {
  /** 0 done, 1 failed, 4 refused, 5 still in progress. */
  readonly code: 0 | 1 | 4 | 5
  readonly text: string
  readonly moved: readonly { readonly group: string; readonly owner: string; readonly ms: number }[]
}

interface Waiting {
  readonly order: Order
  readonly sinceMs: number
  readonly wait: boolean
  readonly tell: (line: object) => void
  readonly end: (result: OrderResult) => void
  groups: readonly GroupName[] | undefined
  /** The message for the operator if the order moves no group. */
  text: string | undefined
  /** Follows the last message as a paragraph of its own, however the order ends. */
  warning?: string | undefined
  readonly arrivedMs: Map<GroupName, number>
  /** For an order that all nodes must confirm: a sentence with the nodes that have not confirmed it yet. */
  lacks?: string
}

const shown: readonly Note['code'][] = [
  'assigned',
  'group-running',
  'group-stopped',
  'job-failed',
  'group-failed',
  'group-blocked',
]

const neverBegun =
  'the order was not carried out, because tandemd was reloaded or stopped before it could begin; type the command again'

export class Orders {
  private readonly waiting = new Map<number, Waiting>()
  private lastId = 0
  private readonly now: () => number

  constructor(now: () => number) {
    this.now = now
  }

  /**
   * Registers an order of an operator. The caller must post it to the core with the returned `id`. `result` resolves when the order
   * is refused, has failed, is done (without `wait`: is accepted), or has timed out.
   */
  open(
    order: Order,
    wait: boolean,
    timeoutMs: number,
    tell: (line: object) => void,
  ): { id: number; result: Promise<OrderResult> } {
    const id = ++this.lastId
    const sinceMs = this.now()
    const result = new Promise<OrderResult>(resolve => {
      let limit: NodeJS.Timeout | undefined
      const end = (value: OrderResult): void => {
        clearTimeout(limit)
        const warning = this.waiting.get(id)?.warning
        if (this.waiting.delete(id)) resolve(warning ? { ...value, text: `${value.text}\n\n${warning}` } : value)
      }
      this.waiting.set(id, {
        order,
        sinceMs,
        wait,
        tell,
        end,
        groups: undefined,
        text: undefined,
        arrivedMs: new Map(),
      })
      if (wait)
        limit = setTimeout(
          () =>
            end({
              code: 5,
              text: `${this.waiting.get(id)?.lacks ?? 'the order is still in progress'} after ${exactSpan(timeoutMs)}; to see its progress, type: tandem status`,
              moved: [],
            }),
          timeoutMs,
        ).unref()
    })
    return { id, result }
  }

  answered(id: number, answer: OrderAnswer): void {
    const waiting = this.waiting.get(id)
    if (waiting === undefined) return
    if (!answer.ok) return waiting.end({ code: 4, text: answer.why, moved: [] })
    waiting.groups = answer.groups
    waiting.text = answer.text
    waiting.warning = answer.warning
    if (!waiting.wait)
      waiting.end({
        code: 0,
        text: answer.text ?? 'order accepted; to see its progress, type: tandem status',
        moved: [],
      })
  }

  noted(note: Note): void {
    if (this.waiting.size === 0 || !shown.includes(note.code)) return
    for (const { tell } of this.waiting.values()) tell({ note: textOf(note).text })
  }

  /** Ends the orders that are done or have failed. Called each time the core has processed all waiting events. */
  look(c: Cluster): void {
    for (const waiting of this.waiting.values()) {
      if (waiting.groups !== undefined) this.judge(c, waiting, waiting.groups)
    }
  }

  /**
   * Stops waiting for all open orders, because tandemd reloads or exits. An order that the core has accepted ends with `text`. Any
   * other order was not carried out, and ends as refused.
   */
  abandon(text: string): void {
    for (const { groups, end } of this.waiting.values())
      end(groups === undefined ? { code: 4, text: neverBegun, moved: [] } : { code: 5, text, moved: [] })
  }

  private judge(c: Cluster, waiting: Waiting, groups: readonly GroupName[]): void {
    if (isSuspensionOrder(waiting.order)) {
      const open = unconfirmedReachable(c)
      const full = open.filter(node => isUnwritable(c, node))
      // This node passes the order on only after it has saved it. So the order fails if this node cannot write its state folder.
      if (full.includes(c.config.self)) return waiting.end({ code: 1, text: unsavedHere, moved: [] })
      if (full.length > 0 && full.length === open.length)
        return waiting.end({ code: 1, text: unsavedThere(full), moved: [] })
      waiting.lacks = `the order is not confirmed yet by ${open.map(node => unconfirmedNode(c, node)).join(', ')}`
      if (open.length > 0) return
      const awaited = awaitedRecords(c, waiting.order)
      if (awaited.length > 0 && this.now() - waiting.sinceMs < recordPatienceMs(c)) return
      if (awaited.length > 0 && waiting.order.verb === 'maintenance-on') waiting.warning = recordWarning(awaited)
      return waiting.end({ code: 0, text: suspensionSummary(c, waiting.order), moved: [] })
    }
    const nowMs = this.now()
    for (const name of groups) {
      const wrong = troubleOf(c, name, waiting.order)
      if (wrong !== undefined) return waiting.end({ code: 1, text: wrong, moved: [] })
      if (!waiting.arrivedMs.has(name) && arrived(c, name, waiting.order))
        waiting.arrivedMs.set(name, nowMs - waiting.sinceMs)
    }
    if (waiting.arrivedMs.size < groups.length) return
    if (waiting.order.verb === 'standby') {
      const held = [...c.groups].find(([, { run }]) => holds(run))
      const wrong = held && troubleOf(c, held[0], waiting.order)
      if (wrong !== undefined) return waiting.end({ code: 1, text: wrong, moved: [] })
      if (held !== undefined) return
    }
    const stopped = groups.filter(group => isStoppedByOperator(c, group))
    const text = stopped.length > 0 ? stopped.map(group => stoppedSummary(c, group)).join('\n') : undefined
    const moved = groups
      .filter(group => !stopped.includes(group))
      .map(group => ({
        group,
        owner: ownerOf(c, { name: group }),
        ms: Math.round(waiting.arrivedMs.get(group)!),
      }))
    waiting.end({ code: 0, text: waiting.text ?? text ?? summary(c, waiting.order, moved), moved })
  }
}

/** True if the group runs on its owner and on no other node. If an operator has stopped the group: true if it runs on no node. */
function settledOn(c: Cluster, name: GroupName): boolean {
  const { assignment, run } = c.groups.get(name)!
  const group = groupOf(c, name)
  if (isStoppedByOperator(c, name)) return holders(c, group).length === 0
  const running =
    assignment.owner === c.config.self
      ? run.job === undefined && run.up === group.resources.length
      : c.members.peers.get(assignment.owner)?.report?.claims.get(name)?.state === 'running'
  return running && holders(c, group).length === 1
}

function arrived(c: Cluster, name: GroupName, order: Order): boolean {
  const { assignment, run } = c.groups.get(name)!
  switch (order.verb) {
    case 'takeover':
      return assignment.owner === c.config.self && settledOn(c, name)
    case 'move':
      return assignment.owner === order.to && settledOn(c, name)
    case 'give-away':
    case 'standby':
      return assignment.owner !== c.config.self && settledOn(c, name)
    case 'unstandby':
    case 'fence-confirm':
    case 'disarm':
    case 'arm':
    case 'maintenance-on':
    case 'maintenance-off':
      return true
    case 'stop':
    case 'start':
      return settledOn(c, name)
    case 'clear':
      return (
        run.known &&
        run.job === undefined &&
        (assignment.owner !== c.config.self || settledOn(c, name) || run.live === 0)
      )
  }
}

const isUnwritable = ({ config, disk, members }: Cluster, node: NodeId): boolean =>
  node === config.self ? !disk.writable : members.peers.get(node)?.report?.unwritable === true

const unconfirmedNode = (c: Cluster, node: NodeId): string =>
  isUnwritable(c, node) ? `${node} (its state folder cannot be written)` : node

const unsavedHere =
  'this node cannot write its state folder, so no other node has received the order; to see the reason, type: tandem status; after the repair the order is sent by itself'

const unsavedThere = (nodes: readonly NodeId[]): string =>
  `the order is not confirmed by ${nodes.join(', ')}: the state folder cannot be written there; to see the reason, type there: tandem status; after the repair the order is confirmed by itself`

/** The node to which the order moves groups; undefined: the order names no such node. */
function targetOf(c: Cluster, order: Order): NodeId | undefined {
  if (order.verb === 'move') return order.to
  return order.verb === 'takeover' ? c.config.self : undefined
}

const isDead = (c: Cluster, node: NodeId): boolean => c.members.peers.get(node)?.health === 'dead'

function troubleOf(c: Cluster, name: GroupName, order: Order): string | undefined {
  const { assignment, run } = c.groups.get(name)!
  if (run.blocked !== undefined)
    return `${name} is blocked, because a stop failed on ${c.config.self}: ${run.blocked}; make sure that ${name} is stopped there, then type: tandem clear ${shellWord(name)}`
  const blockedOn = [...c.members.peers.values()].find(
    ({ health, report }) => health !== 'dead' && report?.claims.get(name)?.state === 'blocked',
  )
  if (blockedOn !== undefined && order.verb !== 'clear')
    return `${name} is blocked, because a stop failed on ${blockedOn.node}; make sure that ${name} is stopped there, then type there: tandem clear ${shellWord(name)}`
  const to = targetOf(c, order)
  const staysHere = assignment.owner === c.config.self && successors(c, groupOf(c, name)).length === 0
  if (run.failed !== undefined && (to === c.config.self || (order.verb === 'start' && staysHere)))
    return `${name} failed to start on ${c.config.self}: ${run.failed}; repair the cause, then type: tandem clear ${shellWord(name)}`
  const node = to ?? assignment.owner
  const theirs = c.members.peers.get(node)?.report?.claims.get(name)
  if (theirs?.failed === true && order.verb !== 'clear' && order.verb !== 'stop')
    return `${name} failed to start on ${node}; to see why, type there: tandem history; after the repair, type there: tandem clear ${shellWord(name)}`
  const isDue = order.verb === 'start' && assignment.owner === c.config.self && run.live === 0
  const obstacle = isDue ? obstacles(c, groupOf(c, name)).find(one => !one.passes && isDead(c, one.node)) : undefined
  if (obstacle !== undefined) return `${name} cannot start yet: ${obstacleText(c, groupOf(c, name), obstacle)}`
  return to !== undefined && assignment.owner !== to
    ? `${name} was moved to ${assignment.owner} meanwhile; to see why, type: tandem explain ${shellWord(name)}`
    : undefined
}

const stoppedSummary = (c: Cluster, group: GroupName): string =>
  `${group} is stopped everywhere${unheard(c)}; to start it on ${ownerOf(c, { name: group })}, type: tandem start ${shellWord(group)}`

/**
 * Returns an addition such as " except perhaps on beta" for the message "web is stopped everywhere". An unreachable node might not
 * have received the order to stop the group.
 */
function unheard({ members }: Cluster): string {
  const silent = [...members.peers.values()].filter(({ health, left }) => health === 'dead' && !left)
  const names = silent.map(({ node }) => node).join(', ')
  return names === '' ? '' : ` except perhaps on ${names}, from which no heartbeats arrive`
}

function summary(c: Cluster, order: Order, moved: OrderResult['moved']): string {
  const { self } = c.config
  if (order.verb === 'unstandby') return `${self} is no longer in standby`
  if (moved.length === 0) {
    if (order.verb === 'clear') return `there was nothing to clear: no group had failed or was blocked on ${self}`
    if ('accept' in order && order.accept !== undefined)
      return 'nothing to move, but the risk is accepted; to see what starts now, type: tandem status'
    return order.verb === 'standby' ? `${self} is in standby` : 'nothing to move'
  }
  const list = moved.map(({ group, owner, ms }) =>
    order.verb === 'clear'
      ? `${group} is cleared; to see whether it runs on ${owner}, type: tandem status`
      : `${group} active on ${owner} after ${ms} ms`,
  )
  return list.join('\n')
}
