/** What the daemon tells of that which is suspended: status, groups, results of orders, and what an order would do. */
import { describe, expect, test } from 'vitest'
import type { Order } from '../../../src/core/events.ts'
import { type OrderResult, Orders } from '../../../src/daemon/control/orders.ts'
import { planOf } from '../../../src/daemon/control/submitOrder.ts'
import { groupStatus } from '../../../src/views/groupStatus.ts'
import { silenceProblems } from '../../../src/views/silentAddresses.ts'
import { suspendedStatus, suspensionProblems } from '../../../src/views/suspended.ts'
import { type Core, web, wellCore } from '../cores.ts'

const disarm: Order = { verb: 'disarm', forMs: 1_800_000, reason: 'switch' }
const around = (core: Core) => ({
  nowMs: core.nowMs(),
  leaseS: () => undefined,
  sinceMs: () => undefined,
  formerOwner: () => undefined,
})
const groupIn = (core: Core) =>
  groupStatus(core.cluster(), core.cluster().config.groups.find(({ name }) => name === web)!, around(core))
/** beta has the register on disk and says so. */
const confirm = (core: Core): void => {
  const { epoch, disarmedEndMs, maintainedEndMs, groups } = core.cluster().suspension!
  const left = (endMs: number): number => Math.max(0, Math.floor(endMs - core.nowMs() - 1_000))
  core.hear(
    {},
    { suspension: { epoch, groups, disarmedEndMs: left(disarmedEndMs), maintainedEndMs: left(maintainedEndMs) } },
  )
}

describe('status', () => {
  test('shows until when, by which order, why, and which nodes have not confirmed', () => {
    const core = wellCore()
    const time = new Date('2026-11-21T12:00:00.000Z')
    expect(suspendedStatus(core.cluster(), core.nowMs(), time)).toBeUndefined()
    core.order(disarm)
    expect(suspendedStatus(core.cluster(), core.nowMs(), time)).toEqual({
      disarmed: { until: '2026-11-21T12:30:00.000Z', remainingS: 1_800, by: 'alpha', reason: 'switch' },
      unconfirmed: ['beta'],
    })
    expect(suspensionProblems(core.cluster()).map(({ code, text }) => `${code}: ${text}`)).toEqual([
      'DISARMED: fail-over is disarmed for another 30 min (ordered on alpha: switch): no node takes over from a silent one',
      'UNCONFIRMED: the last order "tandem disarm" or "tandem maintenance" is not confirmed by beta (has not answered yet). Such a node might still take over groups. So despite the order, a node that is cut off from the others still stops its groups',
    ])
    confirm(core)
    expect(suspensionProblems(core.cluster()).map(({ code }) => code)).toEqual(['DISARMED'])
    core.order({ verb: 'arm' })
    expect(suspensionProblems(core.cluster())).toEqual([])
  })

  test('names the end, the node and the reason of each maintenance, and advises for its groups only', () => {
    const core = wellCore()
    const [other] = core
      .cluster()
      .config.groups.map(({ name }) => name)
      .filter(name => name !== web)
    core.order({ verb: 'maintenance-on', group: other!, forMs: 7_200_000, reason: 'restore' })
    core.order({ verb: 'maintenance-on', group: web, forMs: 600_000 })
    expect(suspendedStatus(core.cluster(), core.nowMs(), new Date(0))?.maintenance).toMatchObject({
      remainingS: 7_200,
      groups: [other, web],
      orders: [
        { groups: [other], remainingS: 7_200, reason: 'restore' },
        { groups: [web], remainingS: 600 },
      ],
    })
    expect(suspensionProblems(core.cluster())[1]).toMatchObject({
      text: 'web is in maintenance for another 10 min (ordered on alpha): Tandem does not start, stop or move it',
      fix: 'to end the maintenance, type: tandem maintenance off web',
    })
  })

  test('blames no firewall for an address that is silent in maintenance', () => {
    const core = wellCore()
    core.order({ verb: 'maintenance-on', group: web, forMs: 600_000 })
    core.hear({ web: { unanswered: true } })
    core.post({ type: 'looked', group: web, found: 'ignored' })
    expect(silenceProblems(core.cluster())).toMatchObject([
      {
        text: 'web runs on alpha, but an address does not answer beta. In maintenance, Tandem does not repair it',
        fix: 'when your work on the address is done, type: tandem maintenance off web',
      },
    ])
  })

  test('a running group is alone while fail-over is disarmed or the group is in maintenance', () => {
    const core = wellCore()
    expect(groupIn(core)).toMatchObject({ state: 'running' })
    core.order(disarm)
    expect(groupIn(core)).toMatchObject({
      state: 'alone',
      why: 'fail-over is disarmed for another 30 min (ordered on alpha: switch): no node takes over from a silent one',
      ifDies: expect.stringContaining('would NOT start elsewhere (fail-over is disarmed'),
    })
    core.order({ verb: 'arm' })
    core.order({ verb: 'maintenance-on', group: web, forMs: 7_200_000 })
    expect(groupIn(core)).toMatchObject({
      state: 'alone',
      why: 'web is in maintenance for another 2 h (ordered on alpha): Tandem does not start, stop or move it',
      fix: 'to end the maintenance, type: tandem maintenance off web',
    })
  })
})

function give(core: Core, order: Order, timeoutMs = 60_000) {
  const orders = new Orders(core.nowMs)
  let read = core.effects.length
  let result: OrderResult | undefined
  const opened = orders.open(order, true, timeoutMs, () => undefined)
  void opened.result.then(value => {
    result = value
  })
  core.post({ type: 'order', id: opened.id, order })
  return {
    result: () => result,
    async look() {
      for (const effect of core.effects.slice(read)) {
        if (effect.type === 'answer') orders.answered(effect.id, effect.answer)
      }
      read = core.effects.length
      orders.look(core.cluster())
      await new Promise(resolve => setImmediate(resolve))
    },
    end: () => opened.result,
  }
}

describe('an order', () => {
  test('is done when every live node has confirmed it', async () => {
    const core = wellCore()
    const given = give(core, disarm)
    await given.look()
    expect(given.result()).toBeUndefined()
    confirm(core)
    await given.look()
    expect(given.result()).toEqual({
      code: 0,
      text: 'fail-over is disarmed for another 30 min (ordered on alpha: switch)',
      moved: [],
    })
  })

  test('does not wait for dead nodes, and says what follows from that', async () => {
    const core = wellCore()
    core.silence(11_000)
    const given = give(core, disarm)
    await given.look()
    expect(given.result()).toMatchObject({ code: 0, text: expect.stringContaining('not confirmed by beta (dead)') })
    const armed = give(core, { verb: 'arm' })
    await armed.look()
    expect(armed.result()?.text).toContain(
      'fail-over is armed\nbeta has not received this change yet, and might keep running its groups until the planned end',
    )
  })

  test('names the nodes that have not confirmed it in time', async () => {
    const core = wellCore()
    const given = give(core, disarm, 20)
    await given.look()
    expect(await given.end()).toMatchObject({
      code: 5,
      text: expect.stringContaining('not confirmed yet by beta after 20 ms'),
    })
  })

  test('fails without a wait if a node cannot save it, and says where to repair what', async () => {
    const core = wellCore()
    core.hear({}, { unwritable: true })
    const there = give(core, disarm)
    await there.look()
    expect(there.result()).toMatchObject({
      code: 1,
      text: 'the order is not confirmed by beta: the state folder cannot be written there; to see the reason, type there: tandem status; after the repair the order is confirmed by itself',
    })

    const other = wellCore()
    other.fillDisk()
    const here = give(other, disarm)
    await here.look()
    expect(here.result()).toMatchObject({
      code: 1,
      text: 'this node cannot write its state folder, so no other node has received the order; to see the reason, type: tandem status; after the repair the order is sent by itself',
    })
  })

  test('with a time that is too short or too long is refused with a better one', async () => {
    const core = wellCore()
    const text = (forMs: number): string => planOf(core.cluster(), { verb: 'disarm', forMs }, core.nowMs()).text
    expect(text(20_000)).toMatch(/would be refused: 20 s is too short: .*write "--for 23s" or more/)
    expect(text(86_400_001)).toMatch(/would be refused: 24 h is too long: .*write "--for 24h" or less/)
  })

  test('for a group in maintenance is refused with what to type', () => {
    const core = wellCore()
    core.order({ verb: 'maintenance-on', group: web, forMs: 7_200_000, reason: 'by hand' })
    const text = (order: Order): string => planOf(core.cluster(), order, core.nowMs()).text
    const why =
      'would be refused: web is in maintenance for another 2 h (ordered on alpha: by hand); to end that, type: tandem maintenance off web'
    expect(text({ verb: 'standby' })).toBe(why)
    expect(text({ verb: 'give-away', scope: 'all' })).toBe(why)
    expect(text({ verb: 'clear', group: web })).toBe(why)
    expect(text({ verb: 'takeover', scope: 'all' })).toContain('db moves from beta to alpha') // web is here already
    expect(text({ verb: 'maintenance-off', group: 'none' as never })).toContain(
      'no group none; haresources has web, db',
    )
  })

  test('shows its consequences with --dry-run', () => {
    const core = wellCore()
    const text = (order: Order): string => planOf(core.cluster(), order, core.nowMs()).text
    expect(text(disarm)).toBe(
      [
        'fail-over is disarmed for another 30 min (ordered on alpha: switch): no node takes over from a silent one',
        'the order takes full effect when these nodes have saved it too: beta',
        'no group would move',
        'nothing has been changed',
      ].join('\n'),
    )
    expect(core.cluster().suspension).toBeUndefined()
    core.order(disarm)
    expect(text({ verb: 'arm' })).toContain('fail-over is armed again\n')
    expect(text({ verb: 'maintenance-on', group: web, forMs: 60_000 })).toContain(
      'web is in maintenance for another 60 s',
    )
    core.order({ verb: 'maintenance-on', group: web, forMs: 60_000 })
    expect(text({ verb: 'maintenance-off' })).toContain('web is no longer in maintenance\n')
  })
})
