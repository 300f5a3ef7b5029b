/** Generated changes of haresources in virtual time. `TANDEM_CHANGE=N` plays only that seed. */
import { expect, test, vi } from 'vitest'
import { installed } from '../madeUpHost/host.ts'
import { generate } from './generate.ts'
import { play } from './play.ts'
import { withSimulatedPair } from './simulatedPair.ts'
import { seedsOf, tally } from './tally.ts'

// The scripts are in memory.
vi.mock(import('../../src/system/programFault.ts'), async real => ({
  ...(await real()),
  programFault: () => undefined,
}))
vi.mock(import('../../src/system/program.ts'), async real => ({ ...(await real()), beginningOf: () => '' }))

installed({})

test('a change runs, is taken back, or is explained; the advice always ends in "all well"', {
  timeout: 0,
}, async () => {
  const seeds = seedsOf({ short: 200, long: 10_000 })
  const results = tally()
  for (const seed of seeds) {
    const [change, log] = [generate(seed), [] as string[]]
    const played = withSimulatedPair(
      seed,
      pair => play(pair, change),
      line => log.push(line),
    )
    await results.add(change, played, () => log)
  }
  const { failures, passed } = results.end()
  expect(failures).toEqual([])
  if (seeds.length >= 200) expect(Object.keys(passed)).toHaveLength(6)
})
