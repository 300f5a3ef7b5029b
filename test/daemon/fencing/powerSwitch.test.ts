/** Which calls of a power switch may go on after a delay of tandemd. */
import { expect, test } from 'vitest'
import type { CallDevice } from '../../../src/daemon/fencing/fenceProgram.ts'
import { openPowerSwitch } from '../../../src/daemon/fencing/powerSwitch.ts'
import { fakeClock } from '../../agents/fakes.ts'

test('the calls of a turn have a deadline, and a test of the switch has none', async () => {
  const clock = fakeClock()
  const calls: string[] = []
  const call: CallDevice = async (_, action, { isDeadline }) => {
    calls.push(`${action} ${isDeadline}`)
    return { code: 1, text: 'refused' }
  }
  const way = [{ program: '/usr/sbin/fence_plug', parameters: new Map() }]
  const proven = Promise.resolve({ bootOf: () => undefined, save() {} })
  const one = openPowerSwitch('beta' as never, way as never, { call, clock, proven } as never)
  const turn = { untilMs: clock.nowMs() + 10_000 }
  await one.switchOff(turn)
  await one.ask('boot', turn)
  await one.ask('boot', {})
  expect(calls).toEqual(['off true', 'status true', 'status false'])
})
