/** The way of an operator's order to the core: first come the checks that the core cannot make itself. */
import type { GroupName, NodeId } from '../common/types.ts'
import type { Order } from '../core/events.ts'
import type { Tell } from '../protocol/requests.ts'
import { nowMs } from '../system/clock.ts'
import type { OrderResult } from './control/orders.ts'
import {
  arrivalsOf,
  groupsArriving,
  orderWords,
  planOf,
  whenEpochReserved,
  whyNoData,
  whyNoStop,
} from './control/submitOrder.ts'
import type { NodeParts } from './nodeParts.ts'
import type { PeriodicChecks } from './resources/periodicChecks.ts'

export interface NodeOrders {
  order(order: Order, wait: boolean, timeoutMs: number, tell: Tell): Promise<OrderResult>
  /** Describes what the order would do now, without carrying it out. */
  plan(order: Order): OrderResult
  /** Like `plan`, and also looks for what would keep a file system from being unmounted (`--dry-run`). */
  dryRun(order: Order, tell: Tell): Promise<OrderResult>
}

export function nodeOrders({ core, resources, questions, orders }: NodeParts, checks: PeriodicChecks): NodeOrders {
  const { state, post, noted } = core
  /** Why the state of its data forbids a move of the group; undefined: it allows the move, or it is unknown. */
  const refusal = (order: Order): string | undefined => {
    const acceptsOutage = 'accept' in order && order.accept === 'outage'
    const why = (group: GroupName, to: NodeId): string | undefined =>
      resources.copies.whyNoMove(group, to) ?? (acceptsOutage ? undefined : checks.delaysMove(group))
    return whyNoData(state(), order, why, nowMs())
  }
  const whyInUse = (order: Order, tell: Tell): Promise<string | undefined> =>
    whyNoStop(state(), order, groups => questions.whyHeld(groups, note => tell({ note })), nowMs())

  async function submit(id: number, order: Order, tell: Tell): Promise<void> {
    const arrivals = arrivalsOf(state(), order, nowMs())
    await Promise.all([questions.prepare(arrivals), checks.checkNow(groupsArriving(state(), order))])
    await new Promise<void>(resolve => whenEpochReserved(state, resolve))
    // Again, because the checks take a while, and without a reserved epoch the first look finds no move.
    const why = (await whyInUse(order, tell)) ?? refusal(order)
    if (why === undefined) return whenEpochReserved(state, () => post({ type: 'order', id, order }))
    noted({ code: 'refused', words: orderWords(order), user: order.user, why })
    orders.answered(id, { ok: false, why })
  }

  const wouldBeRefused = (why: string): OrderResult => ({ code: 4, text: `would be refused: ${why}`, moved: [] })
  function plan(order: Order): OrderResult {
    const why = refusal(order)
    return why === undefined ? planOf(state(), order, nowMs()) : wouldBeRefused(why)
  }

  return {
    order(order, wait, timeoutMs, tell) {
      const why = refusal(order)
      if (why !== undefined) {
        noted({ code: 'refused', words: orderWords(order), user: order.user, why })
        return Promise.resolve({ code: 4, text: why, moved: [] })
      }
      const { id, result } = orders.open(order, wait, timeoutMs, tell)
      void submit(id, order, tell)
      return result
    },
    plan,
    async dryRun(order, tell) {
      const why = refusal(order) ?? (await whyInUse(order, tell))
      return why === undefined ? plan(order) : wouldBeRefused(why)
    },
  }
}
