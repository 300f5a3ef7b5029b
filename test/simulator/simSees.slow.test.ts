/** Switches one part of the core off at a time. The law or the digest must notice that. */
import { readFileSync } from 'node:fs'
import { beforeEach, expect, test, vi } from 'vitest'
import { families, familyOf } from './changes.ts'
import { digestSeeds, logOf } from './main.ts'

beforeEach(() => void vi.resetModules())

/** The simulator, with a core in which that function changes nothing. */
async function simulatorWithout(file: string, name: string, idle: (c: unknown) => unknown = c => c) {
  const path = `../../src/core/${file}.ts`
  const { [name]: real, ...rest } = await vi.importActual(path)
  expect(real).toBeTypeOf('function')
  vi.resetModules()
  vi.doMock(path, () => ({ ...rest, [name]: idle }))
  const simulator = await import('./main.ts')
  vi.doUnmock(path)
  return simulator
}

test('an accepted risk excuses two holders only until the peer is heard again', async () => {
  const { retell } = await simulatorWithout('starting', 'endAcceptance')
  expect(retell(readFileSync('test/stories/accepted-then-reconnected.txt', 'utf8'))).toMatch(/^VIOLATION S2/m)
})

test('the digest has seeds of every family', () => {
  expect(new Set(digestSeeds.map(familyOf))).toEqual(new Set(Object.keys(families)))
})

test.for([
  ['records', 'writes', 'recordKeeping', 'updateRecords', undefined],
  ['pledges of the witness', 'witness', 'pledges', 'updatePledges', undefined],
  ['health checks', 'health', 'health', 'learnVerdict', (c: unknown) => [c, []]],
] as const)('the digest changes without %s', async ([, family, file, name, idle]) => {
  const changed = await simulatorWithout(file, name, idle)
  const seeds = digestSeeds.filter(seed => familyOf(seed) === family)
  expect(seeds.some(seed => changed.logOf(seed) !== logOf(seed))).toBe(true)
})
