/** The short cuts of a step change nothing: each decision and report of simulated schedules is also made the long way. */
import { isDeepStrictEqual } from 'node:util'
import { expect, test, vi } from 'vitest'
import { claimHere } from '../../src/core/claims.ts'
import { idleIn } from '../../src/core/idleGroups.ts'
import { sameClaim } from '../../src/membership/claims.ts'
import { families } from '../simulator/changes.ts'
import { nothing, playSeed } from '../simulator/main.ts'
import { rounds } from '../size.ts'

const seen = vi.hoisted(() => ({ skipped: 0, decided: 0 }))

vi.mock('../../src/core/decide.ts', async original => {
  const real = await original<typeof import('../../src/core/decide.ts')>()
  const decide: typeof real.decide = (c, nowMs) => {
    const short = real.decide(c, nowMs)
    const long = real.decide(c, nowMs, () => () => false)
    if (!isDeepStrictEqual(short, long)) expect(short).toEqual(long)
    for (const isSkipped of c.config.groups.map(idleIn(c))) seen[isSkipped ? 'skipped' : 'decided']++
    return short
  }
  return { ...real, decide }
})

vi.mock('../../src/core/step.ts', async original => {
  const real = await original<typeof import('../../src/core/step.ts')>()
  const step: typeof real.step = (before, event, nowMs) => {
    const [c, effects] = real.step(before, event, nowMs)
    for (const group of c.config.groups) {
      const told = c.lastReport!.claims.get(group.name)!
      const claim = { ...claimHere(c, group), contents: told.contents }
      if (!sameClaim(told, claim)) expect(told).toEqual(claim)
    }
    return [c, effects]
  }
  return { ...real, step }
})

test.for(Object.entries(families))('skipping groups changes no decision and no report: %s', ([, first]) => {
  Object.assign(seen, { skipped: 0, decided: 0 })
  const sum = nothing()
  for (let nth = 1; nth <= rounds({ short: 1, long: 100 }); nth++) playSeed(first + nth, sum)
  expect(sum.violations).toEqual([])
  expect(Math.min(seen.skipped, seen.decided)).toBeGreaterThan(0)
})
