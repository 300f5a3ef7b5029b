/** What an order would do, told without doing it. */
import { beforeEach, describe, expect, test } from 'vitest'
import type { Order } from '../../../src/core/events.ts'
import { planOf } from '../../../src/daemon/control/submitOrder.ts'
import { alpha, type Core, newCore, web } from '../cores.ts'

let core: Core
const plan = (order: Order) => planOf(core.cluster(), order, core.nowMs())

/** alpha has web, beta has db. */
beforeEach(() => {
  core = newCore()
  core.post({ type: 'tick' })
  core.finish(web)
  core.obey()
  core.hear({ db: { state: 'running' } })
  core.obey()
})

describe('a plan', () => {
  test('lists the moves, their reasons, and each step in order', () => {
    const before = core.cluster()
    const { code, text } = plan({ verb: 'takeover', scope: 'all' })
    expect([code, text.split('\n')]).toEqual([
      0,
      [
        'db moves from beta to alpha: an operator ordered a takeover on alpha',
        '  beta stops db',
        '  alpha starts db',
        'nothing has been changed',
      ],
    ])
    expect(core.cluster()).toBe(before)
  })

  test('for standby lists what the node stops, in reverse order, and how to end the standby', () => {
    expect(plan({ verb: 'standby' }).text.split('\n')).toEqual([
      'web moves from alpha to beta: alpha went into standby',
      '  alpha stops web, disk',
      '  beta starts disk, web',
      'alpha starts no group until you type there: tandem unstandby',
      'nothing has been changed',
    ])
  })

  test('for a move to the present node says that the group stays there', () => {
    expect(plan({ verb: 'move', group: web, to: alpha }).text.split('\n')).toEqual([
      'web stays on alpha until that node dies or an operator moves it',
      'nothing has been changed',
    ])
    core.order({ verb: 'move', group: web, to: alpha })
    expect(plan({ verb: 'move', group: web, to: alpha }).text).toContain(
      'web is on alpha already; it stays there until',
    )
  })

  test('says so if no group moves', () => {
    expect(plan({ verb: 'takeover', scope: 'local' }).text).toBe('no group would move\nnothing has been changed')
  })

  test('for clear lists which failures are forgotten', () => {
    core.post({ type: 'order', id: 1, order: { verb: 'takeover', scope: 'all' } })
    core.hear({ db: { state: 'stopped' } })
    core.hear()
    core.finish('db' as typeof web, { ok: false, why: 'no luck' })
    core.obey()
    expect(plan({ verb: 'clear' }).text).toContain('db may be started on alpha again')
  })

  test('gives the reason and the exit code if the order would be refused', () => {
    core.hear({}, { standby: true })
    const { code, text } = plan({ verb: 'standby' })
    expect(code).toBe(4)
    expect(text).toBe('would be refused: no other node can take web: beta is in standby')
  })
})
