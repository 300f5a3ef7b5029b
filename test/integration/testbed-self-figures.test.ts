/** How the bench computes outages and overlaps from the records of its observer. */
import { describe, expect, test } from 'vitest'
import { answeredByTwo, type Holding, longestGap, overlapMs, type ProbeAnswer } from '../hosts/observer.ts'
import { cell, spread, summary } from '../hosts/stats.ts'

const answer = (atMs: number, question: number, askedMs = atMs - 0.2, host = 'alpha'): ProbeAnswer => ({
  atMs,
  host,
  question,
  askedMs,
})

describe('longestGap', () => {
  const answers = [answer(0, 1), answer(5, 2), answer(10, 3)]

  test('is the time between two answers with lost probes in between', () => {
    const later = [answer(410, 83, 409.8, 'beta'), answer(415, 84, 414.8, 'beta')]
    expect(longestGap([...answers, ...later], 7)).toEqual({ fromMs: 10, ms: 400, before: 'alpha', after: 'beta' })
  })

  test('starts when the probe was sent, if that probe was answered late', () => {
    expect(longestGap([...answers, answer(410, 4, 15)], 7).ms).toBe(395)
  })

  test('ignores the time in which the prober itself was paused', () => {
    expect(longestGap([...answers, answer(410, 4)], 7).ms).toBe(0)
  })

  test('is 0 below 20 ms, and ignores gaps that ended before the given time', () => {
    expect(longestGap([...answers, answer(29, 6)], 7).ms).toBe(0)
    expect(longestGap([...answers, answer(410, 83)], 411).ms).toBe(0)
  })
})

describe('overlapMs', () => {
  const change = (atMs: number, host: string, held: boolean): Holding => ({ atMs, host, held, address: '10.77.0.100' })
  const changes = [change(100, 'beta', true), change(160, 'alpha', false)]

  test('is the time in which both hosts hold the address', () => {
    expect(overlapMs(['alpha'], changes, [], 0, 200)).toBe(60)
    expect(overlapMs(['alpha'], changes, [], 0, 130)).toBe(30)
    expect(overlapMs([], changes, [], 0, 200)).toBe(0)
  })

  test('ignores a host only while it is disconnected', () => {
    expect(overlapMs(['alpha'], changes, [{ host: 'alpha', fromMs: 50, toMs: 140 }], 0, 200)).toBe(20)
    expect(overlapMs(['alpha'], changes, [{ host: 'alpha', fromMs: 50, toMs: Number.POSITIVE_INFINITY }], 0, 200)).toBe(
      0,
    )
  })

  test('is 0 if one host releases the address before the other takes it', () => {
    const moved = [change(100, 'alpha', false), change(100.5, 'beta', true)]
    expect(overlapMs(['alpha'], moved, [], 0, 200)).toBe(0)
  })
})

test('answeredByTwo counts the questions that two hosts have answered', () => {
  const asked = [
    { host: 'alpha', question: 1 },
    { host: 'alpha', question: 2 },
    { host: 'beta', question: 2 },
    { host: 'beta', question: 3 },
  ]
  expect(answeredByTwo(asked)).toBe(1)
})

test('the summary shows median and range of numbers, and counts other values', () => {
  expect(spread([5, 1, 9])).toEqual({ n: 3, median: 5, min: 1, max: 9 })
  expect(spread([1, 2, 4, 9])).toEqual({ n: 4, median: 3, min: 1, max: 9 })
  const summarized = summary([
    { outage_ms: 1, duplicate: false },
    { outage_ms: 3, duplicate: true },
  ])
  expect(cell(summarized['outage_ms']!)).toBe('2 [1..3]')
  expect(cell(summarized['duplicate']!)).toBe('false 1, true 1')
})
