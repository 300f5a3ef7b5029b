import { expect, test } from 'vitest'
import type { Effect, Event } from '../../../src/core/events.ts'
import { type Loop, readMarksLast, startLoop } from '../../../src/daemon/state/loop.ts'
import { newCore, web } from '../cores.ts'

function start(perform: (effect: Effect, loop: () => Loop) => void = () => {}) {
  const wakes: { atMs: number; wake: () => void; cancelled: boolean }[] = []
  const rounds: number[] = []
  const time = { nowMs: 100_000 }
  const afterInput: (() => void)[] = []
  const clock = {
    nowMs: () => time.nowMs,
    afterInput: (call: () => void) => void afterInput.push(call),
    wakeAt(atMs: number, wake: () => void) {
      const one = { atMs, wake, cancelled: false }
      wakes.push(one)
      return () => {
        one.cancelled = true
      }
    },
  }
  const performed: Effect[] = []
  const loop: Loop = startLoop(
    newCore().cluster(),
    clock,
    effect => {
      performed.push(effect)
      perform(effect, () => loop)
    },
    () => rounds.push(performed.length),
  )
  return { loop, wakes, rounds, performed, time, afterInput }
}

test('there is one timer, and a distant one is moved only to an earlier time', () => {
  const { loop, wakes } = start()
  loop.post({ type: 'tick' })
  const [first] = wakes
  loop.post({ type: 'tick' })
  expect(wakes.map(({ cancelled }) => cancelled)).toEqual([false])
  expect(first!.atMs).toBeGreaterThan(100_000)
  loop.post({ type: 'not-saved', why: 'the disk is full' }) // tried again soon
  expect(wakes.map(({ cancelled }) => cancelled)).toEqual([true, false])
  expect(wakes[1]!.atMs).toBeLessThan(first!.atMs)
})

test('a timer that is about to fire for nothing is moved to the later time', () => {
  const { loop, wakes, time } = start()
  loop.post({ type: 'tick' })
  loop.post({ type: 'not-saved', why: 'the disk is full' })
  const near = wakes.at(-1)!
  time.nowMs = near.atMs
  loop.post({ type: 'tick' })
  expect(near.cancelled).toBe(true)
  expect(wakes.at(-1)!.atMs).toBeGreaterThan(near.atMs)
})

test('a timer that fires too early is set again, without an event', () => {
  const { loop, wakes, rounds } = start()
  loop.post({ type: 'tick' })
  wakes[0]!.wake()
  expect(rounds).toHaveLength(1)
  expect(wakes.map(({ atMs }) => atMs)).toEqual([wakes[0]!.atMs, wakes[0]!.atMs])
})

test('an event that is posted while an effect is performed is handled after it, in the same round', () => {
  const order: string[] = []
  const { loop, rounds } = start((effect, current) => {
    order.push(effect.type)
    if (effect.type === 'answer') current().post({ type: 'leave' })
  })
  loop.post({ type: 'order', id: 1, order: { verb: 'clear' } })
  expect(order.slice(0, 2)).toEqual(['note', 'answer'])
  expect(order.length).toBeGreaterThan(2) // of the leave
  expect(rounds).toHaveLength(1)
})

/** A loop whose two groups are being checked, and the results of these checks. */
function checking() {
  const started = start()
  started.loop.post({ type: 'tick' })
  const results = [...started.loop.state().groups.values()].map(
    ({ run }): Event => ({ type: 'done', job: run.job!.id, outcome: { ok: true, statuses: [] } }),
  )
  started.performed.length = 0
  return { ...started, results }
}

const reports = (effects: readonly Effect[]): number => effects.filter(({ type }) => type === 'publish').length

test('a node that is behind learns all results that wait, and reports once', () => {
  const { loop, results, performed, afterInput } = checking()
  for (const result of results) {
    loop.post({ type: 'lapsed', group: web, is: false, isExpired: false }) // as after each job
    loop.post(result)
  }
  expect([performed, afterInput.length]).toEqual([[], 1])
  afterInput[0]!()
  expect([...loop.state().groups.values()].map(({ run }) => run.known)).toEqual([true, true])
  expect(reports(performed)).toBe(1)
})

test('a node that has had a pause decides at once', () => {
  const { loop, results, performed, afterInput, time } = checking()
  time.nowMs += 5
  loop.post(results[0]!)
  expect([reports(performed), afterInput.length]).toEqual([1, 0])
})

test('an order does not wait, and does not overtake results that wait', () => {
  const { loop, results, performed } = checking()
  for (const result of results) loop.post(result)
  loop.post({ type: 'order', id: 1, order: { verb: 'clear' } })
  const types = performed.map(({ type }) => type)
  expect(types.filter(type => type === 'publish' || type === 'answer')).toEqual(['publish', 'answer'])
})

test('after stop nothing happens', () => {
  const { loop, wakes, performed } = start()
  loop.post({ type: 'tick' })
  loop.stop()
  const before = performed.length
  loop.post({ type: 'leave' })
  expect([performed.length, wakes.at(-1)!.cancelled]).toEqual([before, true])
})

test('read marks are delivered after the other events that arrive with them, and keep their order', async () => {
  const seen: string[] = []
  const post = readMarksLast((event: Event) => seen.push('atMs' in event ? `${event.type} ${event.atMs}` : event.type))
  await new Promise<void>(done => {
    // Two pipes that can be read in the same round.
    setImmediate(() => {
      post({ type: 'readMark', atMs: 1, lateMs: 0 })
      post({ type: 'readMark', atMs: 2, lateMs: 0 })
      post({ type: 'ping', name: 'gateway', atMs: 0 })
      setImmediate(done)
    })
  })
  expect(seen).toEqual(['ping 0', 'readMark 1', 'readMark 2'])
})
