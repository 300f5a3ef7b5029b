import { expect, test } from 'vitest'
import { findFullFolder, holdUpsOf, newWatch } from '../../../../src/agents/mysql/server/holdUps.ts'
import { mariadb } from '../fixtures.ts'

test.for([
  [['disk', 'replica', 'disk'], ['replica']],
  [['disk', 'disk'], ['disk']],
] as const)('commits in the states %j wait for %j', ([states, causes]) => {
  const waits = states.map((cause, session) => ({ who: 'commits' as const, cause, session, seconds: 9 }))
  const [watch, limits] = [newWatch(), { waitLimitMs: 5_000, maxLagMs: 60_000 }]
  const lookAt = (nowMs: number) =>
    holdUpsOf(watch, limits, ['alpha', mariadb({ readOnly: false })], { waits, holders: undefined }, nowMs)
  lookAt(0)
  expect(lookAt(6_000).map(({ cause }) => cause)).toEqual(causes)
})

test.for([
  [1, 'FULL'],
  [100, undefined],
] as const)('with warn_full = %i, a disk that is in use gives the problem %s', async ([warnPercent, code]) => {
  const watch = { ...newWatch(), folders: [import.meta.dirname] }
  expect(await findFullFolder(watch, { answerWithinMs: 60_000, warnPercent })).toBeUndefined()
  expect(watch.filling?.code).toBe(code)
})
