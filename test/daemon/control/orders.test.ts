import { describe, expect, test } from 'vitest'
import type { NodeId } from '../../../src/common/types.ts'
import type { Order } from '../../../src/core/events.ts'
import { type OrderResult, Orders } from '../../../src/daemon/control/orders.ts'
import { planOf } from '../../../src/daemon/control/submitOrder.ts'
import { eventually } from '../../eventually.ts'
import { alpha, beta, type Core, db, groups, newCore, web, wellCore } from '../cores.ts'

interface Given {
  readonly notes: string[]
  /** undefined while it is still waited for. */
  result(): OrderResult | undefined
  /** Passes on what the core has said since, as the daemon does. */
  look(): Promise<void>
}

function give(core: Core, order: Order, wait = true, timeoutMs = 60_000): Given {
  const orders = new Orders(core.nowMs)
  const notes: string[] = []
  let result: OrderResult | undefined
  let read = core.effects.length
  const opened = orders.open(order, wait, timeoutMs, line => notes.push((line as { note: string }).note))
  void opened.result.then(value => {
    result = value
  })
  core.post({ type: 'order', id: opened.id, order })
  return {
    notes,
    result: () => result,
    async look() {
      for (const effect of core.effects.slice(read)) {
        if (effect.type === 'answer') orders.answered(effect.id, effect.answer)
        if (effect.type === 'note') orders.noted(effect.note)
      }
      read = core.effects.length
      orders.look(core.cluster())
      await new Promise(resolve => setImmediate(resolve))
    },
  }
}
const failing = { ok: false, why: 'exit code 1' } as const

describe('takeover', () => {
  test('is done when the group runs here and is stopped on the peer', async () => {
    const core = wellCore()
    const given = give(core, { verb: 'takeover', scope: 'all' })
    await given.look()
    core.hear({ db: { state: 'stopping' } })
    await given.look()
    expect(given.result()).toBeUndefined()
    core.hear({ db: { state: 'stopped' } })
    core.obey()
    await given.look()
    expect(given.result()).toEqual({
      code: 0,
      text: 'db active on alpha after 2000 ms',
      moved: [{ group: db, owner: 'alpha', ms: 2_000 }],
    })
    expect(given.notes).toContain('db is running here')
  })

  test('fails with the reason if the start fails here, or the stop on the peer', async () => {
    const core = wellCore()
    const given = give(core, { verb: 'takeover', scope: 'all' })
    await given.look()
    core.hear({ db: { state: 'stopped' } })
    core.finish(db, failing)
    await given.look()
    expect(given.result()).toMatchObject({
      code: 1,
      text: 'db failed to start on alpha: exit code 1; repair the cause, then type: tandem clear db',
    })

    const other = wellCore()
    const blocked = give(other, { verb: 'takeover', scope: 'all' })
    await blocked.look()
    other.hear({ db: { state: 'blocked' } })
    await blocked.look()
    expect(blocked.result()).toMatchObject({
      code: 1,
      text: expect.stringContaining('db is blocked, because a stop failed on beta'),
    })
  })

  test('is answered at once without --wait; a refusal has code 4', async () => {
    const quick = give(wellCore(), { verb: 'takeover', scope: 'all' }, false)
    await quick.look()
    expect(quick.result()).toMatchObject({ code: 0, text: expect.stringContaining('order accepted') })
    const core = wellCore()
    core.post({ type: 'not-saved', why: 'ENOSPC' })
    const refused = give(core, { verb: 'takeover', scope: 'all' })
    await refused.look()
    expect(refused.result()).toMatchObject({ code: 4, text: expect.stringContaining('state folder') })
  })

  test('moves nothing if everything runs here already', async () => {
    const given = give(wellCore(), { verb: 'takeover', scope: 'local' })
    await given.look()
    expect(given.result()).toMatchObject({ code: 0, text: 'nothing to move', moved: [] })
  })

  test('says that an accepted risk counts, although nothing moves', async () => {
    const given = give(wellCore(), { verb: 'takeover', scope: 'local', accept: 'stale-disk', reason: 'beta is lost' })
    await given.look()
    expect(given.result()).toMatchObject({ code: 0, text: expect.stringContaining('the risk is accepted') })
  })

  test('has code 5 if it is not done in time', async () => {
    const given = give(wellCore(), { verb: 'takeover', scope: 'all' }, true, 1)
    await eventually(() =>
      expect(given.result()).toMatchObject({
        code: 5,
        text: expect.stringContaining('still in progress after 1 ms'),
      }),
    )
  })
})

describe('move', () => {
  const toBeta = { verb: 'move', group: web, to: beta } as const

  test('is done when the group runs on the target and nowhere else', async () => {
    const core = wellCore()
    const given = give(core, toBeta)
    await given.look()
    core.hear({ web: { state: 'starting' } })
    core.obey()
    await given.look()
    expect(given.result()).toBeUndefined()
    core.hear({ web: { state: 'running' } })
    await given.look()
    expect(given.result()).toMatchObject({ code: 0, moved: [{ group: web, owner: beta, ms: 2_000 }] })
  })

  test('to the present node says so, and keeps the group there', async () => {
    const core = wellCore()
    const given = give(core, { ...toBeta, group: db })
    await given.look()
    expect(given.result()).toEqual({
      code: 0,
      text: 'db is on beta already; it stays there until beta dies or an operator moves it',
      moved: [],
    })
    expect(core.cluster().groups.get(db)!.assignment).toMatchObject({ owner: beta, by: 'operator', because: 'moved' })
    expect(core.cluster().groups.get(db)!.assignment.epoch.counter).toBeGreaterThan(0)
  })

  test('fails if the start on the target fails, even if the group has been moved back by then', async () => {
    const core = wellCore()
    const given = give(core, toBeta)
    await given.look()
    core.obey()
    core.hear({ web: { failed: true } })
    await given.look()
    expect(given.result()).toMatchObject({ code: 1, text: expect.stringContaining('web failed to start on beta') })
  })

  test('fails if the group is moved to another node meanwhile', async () => {
    const core = wellCore()
    const given = give(core, toBeta)
    await given.look()
    core.order({ verb: 'takeover', scope: 'local' })
    await given.look()
    expect(given.result()).toMatchObject({
      code: 1,
      text: 'web was moved to alpha meanwhile; to see why, type: tandem explain web',
    })
  })
})

describe('standby', () => {
  test('is done when no group is left here', async () => {
    const core = wellCore()
    const given = give(core, { verb: 'standby' })
    await given.look()
    core.obey()
    await given.look()
    expect(given.result()).toBeUndefined()
    core.hear({ web: { state: 'running' } })
    await given.look()
    expect(given.result()).toMatchObject({ code: 0, moved: [{ group: web, owner: beta }] })
  })

  test('also waits for a group that has another owner already but is not stopped here yet', async () => {
    const core = wellCore()
    core.order({ verb: 'give-away', scope: 'all' })
    const given = give(core, { verb: 'standby' })
    await given.look()
    expect(given.result()).toBeUndefined()
    core.obey()
    await given.look()
    expect(given.result()).toMatchObject({ code: 0, text: 'alpha is in standby' })
  })

  test('does not wait for a group that runs nowhere and that no other node can take', async () => {
    const core = wellCore()
    core.hear({}, { standby: true })
    core.order({ verb: 'stop', group: web })
    core.obey()
    const given = give(core, { verb: 'standby' })
    await given.look()
    expect(given.result()).toMatchObject({ code: 0, text: 'alpha is in standby' })
  })

  test('ends if a stop fails', async () => {
    const core = wellCore()
    const given = give(core, { verb: 'standby' })
    await given.look()
    core.finish(web, failing)
    core.finish(web, failing)
    await given.look()
    expect(given.result()).toMatchObject({
      code: 1,
      text: 'web is blocked, because a stop failed on alpha: exit code 1; make sure that web is stopped there, then type: tandem clear web',
    })
  })
})

describe('stop and start', () => {
  test('a group that has failed on another node can be stopped from here', async () => {
    const core = wellCore()
    core.hear({ db: { state: 'stuck', failed: true } })
    const given = give(core, { verb: 'stop', group: db })
    await given.look()
    expect(given.result()).toBeUndefined()
    core.hear({ db: { state: 'stopped', failed: true } })
    await given.look()
    expect(given.result()).toMatchObject({ code: 0, text: expect.stringContaining('db is stopped everywhere') })
  })

  test('a start that fails here is reported if no other node can take the group, and is awaited there if one can', async () => {
    for (const standby of [true, false]) {
      const core = wellCore()
      core.order({ verb: 'stop', group: web })
      core.obey()
      core.hear({}, { standby })
      const given = give(core, { verb: 'start', group: web })
      await given.look()
      core.finish(web, failing)
      core.obey()
      await given.look()
      const text = 'web failed to start on alpha: exit code 1; repair the cause, then type: tandem clear web'
      expect(given.result()).toEqual(standby ? { code: 1, text, moved: [] } : undefined)
      core.hear({ web: { state: 'running' } })
      await given.look()
      expect(given.result()).toMatchObject(standby ? { code: 1 } : { code: 0, moved: [{ group: web, owner: beta }] })
    }
  })
})

test('clear and unstandby report their result', async () => {
  const core = wellCore()
  const nothing = give(core, { verb: 'clear' })
  await nothing.look()
  expect(nothing.result()).toMatchObject({
    code: 0,
    text: 'there was nothing to clear: no group had failed or was blocked on alpha',
  })
  const again = give(core, { verb: 'unstandby' })
  await again.look()
  expect(again.result()).toMatchObject({ code: 0, text: 'alpha was not in standby' })
  core.order({ verb: 'standby' })
  const ended = give(core, { verb: 'unstandby' })
  await ended.look()
  expect(ended.result()).toMatchObject({ code: 0, text: 'alpha is no longer in standby' })
})

describe('an order on the wrong node names the right one', () => {
  /** The last line of the result, which is the same without waiting and in a dry run. */
  async function lastLine(prepare: (core: Core) => void, order: Order): Promise<string> {
    const [waited, unwaited, tried] = [wellCore(), wellCore(), wellCore()] as const
    for (const core of [waited, unwaited, tried]) prepare(core)
    const given = [give(waited, order), give(unwaited, order, false)]
    for (const one of given) await one.look()
    const [line, ...others] = given.map(one => one.result()!.text.split('\n').at(-1)!)
    expect(given.map(one => one.result()!.code)).toEqual([0, 0])
    expect(others).toEqual([line])
    expect(planOf(tried.cluster(), order, tried.nowMs()).text).toContain(line)
    return line!
  }
  const allOn = (owner: NodeId) => (core: Core) => {
    core.order({ verb: 'move', group: owner === beta ? web : db, to: owner })
    core.obey()
    core.hear()
    core.obey()
    core.hear()
  }

  test('unstandby', async () => {
    expect(await lastLine(core => core.hear({}, { standby: true }), { verb: 'unstandby' })).toBe(
      'beta is in standby; to end that, type on beta: tandem unstandby',
    )
  })

  test.each([
    [{ failed: true }, 'web has failed on beta'],
    [{ state: 'blocked' }, 'web is blocked on beta'],
    [{ unableToServe: true }, 'beta could not keep an address of web answering'],
    [{ unanswered: true }, 'beta gets no answer from an address of web'],
  ])('clear, if the other node reports %j', async (claim, what) => {
    for (const order of [{ verb: 'clear' }, { verb: 'clear', group: web }])
      expect(await lastLine(core => core.hear({ web: claim }), order)).toBe(
        `${what}; after the repair, type on beta: tandem clear web`,
      )
  })

  test('clear says nothing of another group', async () => {
    const core = wellCore()
    core.hear({ web: { failed: true } })
    const given = give(core, { verb: 'clear', group: db })
    await given.look()
    expect(given.result()!.text).not.toContain('beta')
  })

  test('standby', async () => {
    expect(await lastLine(allOn(beta), { verb: 'standby' })).toBe(
      'alpha had no group to hand over. If you meant beta, which has web and db, type here: tandem unstandby; then on beta: tandem standby',
    )
  })

  test('standby with a scope', async () => {
    expect(await lastLine(allOn(beta), { verb: 'give-away', scope: 'foreign' })).toBe(
      'to move web away from beta, type on beta: tandem standby foreign',
    )
  })

  test.each([
    ['all', 'web and db'],
    ['failback', 'db'],
  ])('takeover %s', async (scope, groups) => {
    expect(await lastLine(allOn(alpha), { verb: 'takeover', scope })).toBe(
      `to move ${groups} to beta, type on beta: tandem takeover ${scope}`,
    )
  })

  test('any order on a node that shuts down', async () => {
    const core = wellCore()
    core.post({ type: 'leave' })
    const given = give(core, { verb: 'stop', group: web })
    await given.look()
    expect(given.result()).toMatchObject({ code: 4, text: 'this node is shutting down; give the order on beta' })
  })
})

test('a reload ends all waiting orders, and says which ones the core never got', async () => {
  const orders = new Orders(() => 0)
  const accepted = orders.open({ verb: 'standby' }, true, 60_000, () => {})
  orders.answered(accepted.id, { ok: true, groups: [web] })
  const early = orders.open({ verb: 'takeover', scope: 'all' }, true, 60_000, () => {})
  orders.abandon('reloaded')
  expect(await accepted.result).toEqual({ code: 5, text: 'reloaded', moved: [] })
  expect(await early.result).toMatchObject({ code: 4, text: expect.stringMatching(/^the order was not carried out/) })
})

test('start says at once why a group must wait for a person', async () => {
  const core = wellCore()
  core.order({ verb: 'stop', group: web, reason: 'work' })
  core.obey()
  core.hear({ web: { state: 'blocked' } })
  core.silence(60_000)
  const given = give(core, { verb: 'start', group: web })
  await given.look()
  expect(given.result()).toMatchObject({
    code: 1,
    text: expect.stringMatching(/^web cannot start yet: a stop failed on beta/),
  })
})

test('a take-over from a silent node says which writes of a replicated disk it gives up', async () => {
  const disk = { name: 'drbddisk::r0', agent: 'drbddisk', args: ['r0'], address: false, facts: { replicates: true } }
  const core = newCore([], { groups: [{ ...groups[1], resources: [disk], unprotected: true }] })
  core.obey()
  core.hear({ db: { state: 'running' } })
  core.silence(60_000)
  const given = give(core, { verb: 'takeover', scope: 'all', accept: 'two-holders', reason: 'off' }, false)
  await given.look()
  expect(given.result()?.text).toContain('gives up the writes of db that beta may have confirmed since it fell silent')
})
