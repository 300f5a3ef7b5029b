/** Answers to the orders that stop and start a group. The stories test their effects. */
import { describe, expect, test } from 'vitest'
import type { GroupName } from '../../src/common/types.ts'
import type { Order, OrderAnswer } from '../../src/core/events.ts'
import { isStoppedByOperator } from '../../src/core/operatorStops.ts'
import { type Core, db, newCore, web } from '../daemon/cores.ts'

function answerTo(core: Core, order: Order): OrderAnswer {
  const id = core.order(order)
  return core.effects.flatMap(effect => (effect.type === 'answer' && effect.id === id ? [effect.answer] : []))[0]!
}

describe('tandem stop and start', () => {
  test('the reason is saved, and printed again after a second stop order', () => {
    const core = newCore()
    core.obey()
    core.order({ verb: 'stop', group: web, reason: 'anna, 2026-11-21 14:05: new schema' })
    expect(core.cluster().disk.saved.operatorStops.get(web)).toEqual({
      count: 1,
      why: 'anna, 2026-11-21 14:05: new schema',
    })
    expect(answerTo(core, { verb: 'stop', group: web })).toEqual({
      ok: true,
      groups: [],
      text: 'web was stopped by an operator (anna, 2026-11-21 14:05: new schema) already',
    })
  })

  test('starting a group that is not stopped changes nothing, and the answer names a command', () => {
    const core = newCore()
    core.obey()
    expect(answerTo(core, { verb: 'start', group: db })).toMatchObject({
      ok: true,
      groups: [],
      text: expect.stringContaining('tandem status'),
    })
    expect(isStoppedByOperator(core.cluster(), db)).toBe(false)
  })

  test('an unknown group is refused', () => {
    const core = newCore()
    core.obey()
    expect(answerTo(core, { verb: 'stop', group: 'wbe' as GroupName })).toEqual({
      ok: false,
      why: 'no group wbe; did you mean web?',
    })
  })

  test('an order is refused if it cannot be saved', () => {
    const core = newCore()
    core.obey()
    core.post({ type: 'not-saved', why: 'No space left on device' })
    expect(answerTo(core, { verb: 'stop', group: web })).toMatchObject({
      ok: false,
      why: expect.stringContaining('would be lost'),
    })
  })
})
