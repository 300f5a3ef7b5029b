/** Plays many seeds of simulator/reloads.ts. `SEEDS=1000` in the environment plays more. */
import { expect, test } from 'vitest'
import { isLong } from '../size.ts'
import { seedsWithOutage } from './reloads.ts'

test('changed files, reloads, orders and kills in random order cause no outage longer than a fail-over', () => {
  expect(seedsWithOutage(Number(process.env['SEEDS'] ?? (isLong ? 60 : 10)))).toEqual([])
})
