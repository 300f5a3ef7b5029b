import { expect, test } from 'vitest'
import { newHeartbeatWatchdog, watchdogMs } from '../../src/beat/serviceManager.ts'

test('the first timer event and a reload set the limit, and each timer event is a sign of life', () => {
  const told: string[] = []
  const watchdog = newHeartbeatWatchdog('5', (fd, text) => told.push(`${fd} ${text.replace('\n', ' ')}`))
  watchdog.ready()
  for (const deadtimeMs of [10_000, 10_000, 30_000, 30_000, 1_000]) watchdog.active({ keepaliveMs: 200, deadtimeMs })
  watchdog.active({ keepaliveMs: 2_000, deadtimeMs: 5_000 })
  watchdog.ending()
  expect(told).toEqual([
    '5 READY=1',
    '5 WATCHDOG_USEC=2700000 WATCHDOG=1',
    '5 WATCHDOG=1',
    '5 WATCHDOG_USEC=7200000 WATCHDOG=1',
    '5 WATCHDOG=1',
    '5 WATCHDOG_USEC=1000000 WATCHDOG=1',
    '5 WATCHDOG_USEC=4700000 WATCHDOG=1',
    '5 EXTEND_TIMEOUT_USEC=5000000',
  ])
})

test('a missing service manager is not notified, and one that does not read does no harm', () => {
  newHeartbeatWatchdog(undefined, () => expect.unreachable()).ready()
  const busy = newHeartbeatWatchdog('5', () => {
    throw new Error('EAGAIN')
  })
  expect(() => busy.active({ keepaliveMs: 1_000, deadtimeMs: 10_000 })).not.toThrow()
})

test.each([
  [100, 1_000, 1_300],
  [250, 4_000, 2_550],
])(
  'at keepalive %i and deadtime %i ms, the limit of %i ms outlasts a pause of half a deadtime',
  (keepaliveMs, deadtimeMs, limitMs) => {
    expect(watchdogMs({ keepaliveMs, deadtimeMs })).toBe(limitMs)
    expect(limitMs).toBeGreaterThan(deadtimeMs / 2 + keepaliveMs)
  },
)

test('with a long deadtime the limit is a quarter of it, and at least 3 s', () => {
  expect([10_000, 30_000].map(deadtimeMs => watchdogMs({ keepaliveMs: 1_000, deadtimeMs }))).toEqual([3_000, 7_500])
})
