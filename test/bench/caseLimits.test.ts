import { expect, test } from 'vitest'
import { missedLimits } from '../../bench/caseLimits.ts'

const timing = { keepaliveMs: 1000, warntimeMs: 5000, deadtimeMs: 10_000 }
const crash = (overhead_ms: number, overlap_ms = 0) => ({ overhead_ms, overlap_ms })

test('a case is too slow only if its quickest run is', () => {
  expect(missedLimits('crash', [crash(900), crash(70)], timing)).toEqual([])
  expect(missedLimits('crash', [crash(900), crash(400)], timing)).toEqual([
    'crash: overhead_ms is 400 in the quickest run, over 150',
  ])
})

test('one run with two holders, or with a needless move, fails a case', () => {
  expect(missedLimits('crash', [crash(70), crash(70, 0.5)], timing)).toEqual(['crash run 2: overlap_ms is 0.5'])
  expect(missedLimits('daemonKill', [{ outage_ms: 0, duplicate: false, moved: true }], timing)).toEqual([
    'daemonKill run 1: moved is true',
  ])
})

test('a figure that a case no longer measures does not pass', () => {
  expect(missedLimits('crash', [{}], timing)).toHaveLength(2)
})
