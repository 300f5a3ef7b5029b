import { expect, test } from 'vitest'
import { newGapSamples } from '../../../src/features/timing/gapCurves.ts'

const link = {
  name: 'bcast eth0',
  state: 'up',
  received: 1,
  lost: 0,
  longestGapS: 9,
  lastS: 0.2,
  recentGapS: 1,
} as const

test('a point is the longer one of the last gap and the present silence', () => {
  const samples = newGapSamples(5)
  for (const more of [{}, { recentGapS: 3 }, { lastS: 8 }]) samples.add([['beta', [{ ...link, ...more }]]])
  expect(samples.curves()).toEqual({ stepS: 5, links: [{ node: 'beta', link: 'bcast eth0', gapsS: [1, 3, 8] }] })
  samples.add([['beta', []]])
  expect(samples.curves().links).toEqual([])
})

test('an hour has a point for each minute, which keeps a single long gap; older gaps are forgotten', () => {
  const samples = newGapSamples(5)
  for (let at = 0; at < 1_440; at++)
    samples.add([['beta', [{ ...link, recentGapS: at === 100 || at === 1_000 ? 4 : 1 }]]])
  const { stepS, links } = samples.curves()
  expect(stepS).toBe(60)
  expect(links[0]!.gapsS).toEqual(
    Array(60)
      .fill(1)
      .with(Math.floor((1_000 - 720) / 12), 4),
  )
})
