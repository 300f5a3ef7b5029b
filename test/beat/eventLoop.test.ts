import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { expect, test } from 'vitest'
import { newLoadLimit, startAlarm } from '../../src/beat/eventLoop.ts'
import { eventually } from '../eventually.ts'

const nowMs = () => Number(process.hrtime.bigint()) / 1e6
const ringAt = (atMs: number) => new Promise<number>(resolve => startAlarm(nowMs, () => resolve(nowMs())).set(atMs))

test('the alarm never rings early', async () => {
  for (const afterMs of [0.1, 1.9, 5.5, 20.01]) {
    const atMs = nowMs() + afterMs
    expect(await ringAt(atMs)).toBeGreaterThanOrEqual(atMs)
  }
})

test('the alarm rings after waiting datagrams were read, even if its timer is late', async () => {
  const [receiver, sender] = [createSocket('udp4'), createSocket('udp4')]
  receiver.bind(0, '127.0.0.1')
  await once(receiver, 'listening')
  sender.connect(receiver.address().port, '127.0.0.1')
  await once(sender, 'connect')
  const order: string[] = []
  receiver.on('message', () => order.push('datagram'))
  // Continue in the check phase of the event loop: next come its timers, then its sockets.
  await new Promise(resolve => setImmediate(resolve))
  const rung = ringAt(nowMs() + 5).then(() => order.push('alarm'))
  sender.send('x')
  const untilMs = nowMs() + 50
  while (nowMs() < untilMs);
  await rung
  receiver.close()
  sender.close()
  expect(order).toEqual(['datagram', 'alarm'])
})

test('the alarm follows the latest instant, and does not ring after a stop', async () => {
  const rings: number[] = []
  const alarm = startAlarm(nowMs, () => {
    rings.push(nowMs())
    alarm.set(Number.POSITIVE_INFINITY)
  })
  const startMs = nowMs()
  alarm.set(startMs + 5)
  alarm.set(startMs + 40)
  await eventually(() => expect(rings.length).toBe(1))
  expect(rings[0]).toBeGreaterThanOrEqual(startMs + 40)
  alarm.set(nowMs() + 5)
  alarm.stop()
  await new Promise(resolve => setTimeout(resolve, 30))
  expect(rings.length).toBe(1)
})

/** The processor time used, in percent, for datagrams that take half a millisecond each and arrive `waitMs` apart. */
function percentUsed(waitMs: number): number {
  let [idle, active, slept] = [0, 0, 0]
  const limitLoad = newLoadLimit(
    () => ({ idle, active }),
    ms => {
      active += ms // the event loop counts the sleep as work
      slept += ms
    },
  )
  for (let datagram = 0; datagram < 10_000; datagram++) {
    idle += waitMs
    active += 0.5
    limitLoad()
  }
  return Math.round((100 * (active - slept)) / (idle + active))
}

test('a flood of datagrams takes at most three quarters of a processor', () => {
  expect(percentUsed(0)).toBeGreaterThan(70)
  expect(percentUsed(0)).toBeLessThan(82)
  expect(percentUsed(0.1)).toBeLessThan(82)
})

test('a lower load is not slowed down', () => expect(percentUsed(0.5)).toBe(50))
