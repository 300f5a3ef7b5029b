/** The rules of bin/lease in virtual time. test/integration/agents-renewer.test.ts has the real kernel. */
import { expect, test } from 'vitest'
import { lateEndMs } from '../../../src/common/lease.ts'
import { seed } from '../../seed.ts'
import { rounds } from '../../size.ts'
import { testScenes } from '../perlScenes.ts'
import { generate } from './generate.ts'
import { playAll } from './play.ts'
import { scenes } from './scenes.ts'

testScenes(scenes, playAll)

test('whatever the orders and faults are, an address never answers longer than it was allowed to', () => {
  const count = rounds({ short: 60, long: 3_000 })
  const all = Array.from({ length: count }, (_, at) => generate(seed * count + at))
  for (const [at, seen] of playAll(all.map(({ script }) => script)).entries()) {
    const { timing, script } = all[at]!
    const allowedMs = Math.max(...seen.of('mark').map(({ atMs, what }) => atMs + Number(what.split('-')[1])))
    expect(seen.lastAnswerMs(), script).toBeLessThanOrEqual(allowedMs + (timing.exactLease ? 0 : lateEndMs(timing)))
  }
})
