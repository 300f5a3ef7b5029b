import { expect, test } from 'vitest'
import { ending, repeat } from '../../../src/daemon/resources/repeat.ts'
import { pause } from '../../../src/system/clock.ts'
import { fakeClock } from '../../agents/fakes.ts'

/** Each look takes 100 ms. */
function setUp(firstMs: number, pauseMs: number) {
  const clock = fakeClock(0)
  const { ended, end } = ending()
  const began: number[] = []
  const lookNow = repeat(clock, ended, firstMs, async () => {
    began.push(clock.nowMs())
    await pause(clock, 100)
    return pauseMs
  })
  return { clock, began, lookNow, end }
}

test('the pause counts from the end of a look', async () => {
  const { clock, began } = setUp(50, 1_000)
  await clock.advance(2_500)
  expect(began).toEqual([50, 1_150, 2_250])
})

test('"look now" brings a look forward, but never puts one off or lets two overlap', async () => {
  const { clock, began, lookNow } = setUp(1_000, Number.POSITIVE_INFINITY)
  lookNow(200)
  lookNow(500)
  await clock.advance(250)
  lookNow()
  await clock.advance(5_000)
  lookNow()
  await clock.advance(5_000)
  expect(began).toEqual([200, 5_250])
})

test.each([50, 500])('nothing follows an end at %d ms', async ms => {
  const { clock, began, lookNow, end } = setUp(0, 1_000)
  await clock.advance(ms)
  end()
  lookNow()
  await clock.advance(5_000)
  expect(began).toEqual([0])
})
