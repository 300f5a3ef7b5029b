import { expect, test } from 'vitest'
import { haCfWith, read, settingsOf } from './reading.ts'

test.each([
  ['on', '90', 90_000, []],
  ['legacy', '5m', 300_000, ['warning HA151']],
  ['on', '10', undefined, ['warning HA111']],
  ['on', '2', undefined, ['warning HA111']],
  ['off', '90', undefined, ['warning HA111']],
  ['on', 'later', undefined, ['error HA103']],
])('auto_failback %s with failback_delay %s, at deadtime 10', (failback, delay, delayMs, expected) => {
  const { settings, problems } = read({ haCf: haCfWith(`auto_failback ${failback}`, `failback_delay ${delay}`) })
  expect([settings?.failbackDelayMs, problems.map(({ level, code }) => `${level} ${code}`)]).toEqual([
    delayMs,
    expected,
  ])
})

test('nodes compare the delay only if it has an effect', () => {
  const digest = (...lines: string[]): number =>
    settingsOf({ haCf: haCfWith('auto_failback on', ...lines) }).configDigest
  expect(digest('failback_delay 5')).toBe(digest())
  expect(new Set([digest(), digest('failback_delay 60'), digest('failback_delay 61')]).size).toBe(3)
})
