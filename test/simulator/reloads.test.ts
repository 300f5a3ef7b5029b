/** Plays two seeds of simulator/reloads.ts. reloads.slow.test.ts plays many. */
import { expect, test } from 'vitest'
import { seedsWithOutage } from './reloads.ts'

test('two seeds of changed files, reloads, orders and kills cause no outage longer than a fail-over', () => {
  expect(seedsWithOutage(2)).toEqual([])
})
