/** Orders that would move a group away from its data. alpha, which is ours, has web, and beta has db. */
import { beforeEach, describe, expect, test } from 'vitest'
import type { Group, GroupName } from '../../../src/common/types.ts'
import type { Order } from '../../../src/core/events.ts'
import { groupsArriving, planOf, whyNoData, whyNoStop } from '../../../src/daemon/control/submitOrder.ts'
import { nodeOrders } from '../../../src/daemon/nodeOrders.ts'
import { alpha, beta, type Core, db, newCore, web, wellCore } from '../cores.ts'

let core: Core
beforeEach(() => {
  core = wellCore()
})
const behind = 'r0 is Inconsistent there'
const refusal = (order: Order, lacks: readonly GroupName[]) =>
  whyNoData(core.cluster(), order, name => (lacks.includes(name) ? behind : undefined), core.nowMs())

describe('a group that runs here', () => {
  test.each<Order>([{ verb: 'standby' }, { verb: 'give-away', scope: 'all' }, { verb: 'move', group: web, to: beta }])(
    'is not moved to a node without its data: $verb',
    order => {
      expect(refusal(order, [web])).toBe(
        `web runs on alpha and could not start on beta: ${behind}; to see how to repair this, type: tandem status`,
      )
      expect(refusal(order, [db])).toBeUndefined()
      // The core would refuse too, but without the reason, and would advise an option that does not help.
      core.hear({ web: { unready: true } })
      expect(refusal(order, [web])).toContain(behind)
      expect(refusal(order, [db])).toBeUndefined()
    },
  )
})

describe('a standby on a node that is behind with its heartbeats, and so puts its moves off', () => {
  const standby: Order = { verb: 'standby' }
  const behindMs = () => core.nowMs() + 5_000

  test('is refused for the data', () => {
    expect(whyNoData(core.cluster(), standby, () => behind, behindMs())).toContain(`could not start on beta: ${behind}`)
  })

  test('has its moves in the plan, also if the last read mark has come late', () => {
    for (const [c, nowMs] of [
      [core.cluster(), behindMs()],
      [{ ...core.cluster(), readMarkWasLate: true }, core.nowMs()],
    ] as const)
      expect(planOf(c, standby, nowMs).text).toContain('web moves from alpha to beta')
  })

  test('is refused for a file system that is in use', async () => {
    const whyHeld = async (groups: readonly Group[]) => groups.map(({ name }) => `${name} is in use`)[0]
    expect(await whyNoStop(core.cluster(), standby, whyHeld, behindMs())).toContain('web is in use')
  })
})

describe('a group that runs on the peer', () => {
  test.each<Order>([
    { verb: 'takeover', scope: 'all' },
    { verb: 'move', group: db, to: alpha },
  ])('is not taken over without its data: $verb', order => {
    expect(refusal(order, [db])).toContain('db runs on beta and could not start on alpha')
    // The group stays, so it does not matter that no other node could run it.
    expect(refusal(order, [web])).toBeUndefined()
    core.post({ type: 'unready', group: db, is: true })
    expect(refusal(order, [db])).toContain(behind)
    expect(refusal({ verb: 'takeover', scope: 'local' }, [db])).toBeUndefined()
  })

  test('does not matter for orders about other groups', () => {
    expect(refusal({ verb: 'takeover', scope: 'local' }, [db])).toBeUndefined()
    expect(refusal({ verb: 'clear' }, [web, db])).toBeUndefined()
  })
})

test.each<[Order, GroupName[]]>([
  [{ verb: 'give-away', scope: 'local' }, [web]],
  [{ verb: 'give-away', scope: 'foreign' }, []],
  [{ verb: 'takeover', scope: 'foreign' }, [db]],
  [{ verb: 'takeover', scope: 'local' }, []],
  [{ verb: 'move', group: web, to: alpha }, []],
  [{ verb: 'move', group: web, to: beta, accept: 'outage' }, []],
  [{ verb: 'stop', group: web }, []],
])('only the groups that %j moves are checked', (order, groups) => {
  expect(groupsArriving(core.cluster(), order).map(({ name }) => name)).toEqual(groups)
})

test('a group that runs nowhere may be started without a check of its data', () => {
  core = newCore()
  core.obey()
  core.hear({ web: { state: 'stopped' }, db: { state: 'stopped' } })
  expect(refusal({ verb: 'takeover', scope: 'all' }, [db])).toBeUndefined()
})

test('an order is refused if the data fall behind while it is being prepared', async () => {
  let lacks: string | undefined
  let resolve = (_: unknown): void => {}
  const result = new Promise(end => {
    resolve = end
  })
  const parts = {
    core: { state: core.cluster, post: () => resolve('accepted'), noted: () => {} },
    resources: { copies: { whyNoMove: () => lacks } },
    questions: { prepare: async () => {}, whyHeld: async () => undefined },
    orders: { open: () => ({ id: 1, result }), answered: (_: number, answer: unknown) => resolve(answer) },
  }
  const checks = {
    delaysMove: () => undefined,
    async checkNow() {
      lacks = behind
    },
  }
  const answer = await nodeOrders(parts as never, checks as never).order({ verb: 'standby' }, true, 1_000, () => {})
  expect(answer).toEqual({ ok: false, why: expect.stringContaining(behind) })
})
