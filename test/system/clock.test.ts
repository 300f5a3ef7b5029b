/** Time limits and turns of the event loop. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { ownRound, withTimeLimit } from '../../src/system/clock.ts'

const pause = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

test('a pause of this process does not use up a time limit', async () => {
  // Like a write to a disk, this needs several rounds of the event loop.
  const work = sleep(1)
    .then(() => sleep(1))
    .then(() => sleep(1, 'written'))
  const result = withTimeLimit(work, 200, 'the disk does not answer')
  pause(400)
  expect(await result).toBe('written')
})

test('nor do many pauses, each of which is short beside the limit', async () => {
  let work = sleep(1)
  for (let round = 0; round < 12; round += 1) work = work.then(() => pause(350)).then(() => sleep(1))
  await expect(withTimeLimit(work, 2_000, 'the disk does not answer')).resolves.toBeUndefined()
})

test('work that hangs reaches its time limit, even if this process is late all the time', async () => {
  const busy = setInterval(() => pause(10), 1)
  const result = withTimeLimit(new Promise(() => undefined), 10, 'the disk does not answer')
  await expect(result.finally(() => clearInterval(busy))).rejects.toThrow('the disk does not answer')
})

test('timers run between the turns of many callers', async () => {
  const order: string[] = []
  const work = async (): Promise<void> => {
    await ownRound()
    order.push('work')
    setTimeout(() => order.push('timer'), 1)
    pause(5)
  }
  await Promise.all([work(), work(), work()])
  expect(order).toEqual(['work', 'timer', 'work', 'timer', 'work'])
})
