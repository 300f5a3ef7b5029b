/** A healthy node keeps its address. heldAddresses.slow.test.ts tries many more instants. */
import { expect, test } from 'vitest'
import { seedsThatExpire } from './shortCuts.ts'

test('an address outlasts a short cut at five instants between two renewals', () => {
  expect(seedsThatExpire(5)).toEqual([])
})
