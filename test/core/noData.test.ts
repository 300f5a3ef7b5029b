/** When `data=none` counts. This node is alpha; web has the word here. */
import { expect, test } from 'vitest'
import { nothingSaved } from '../../src/core/state.ts'
import { boot } from '../../src/core/step.ts'
import { savedOf, storedOf } from '../../src/daemon/state/savedState.ts'
import { groups, newCore, web } from '../daemon/cores.ts'
import { pair } from './config.ts'

const declared = groups.map(group => (group.name === web ? { ...group, noData: true as const } : group))

test('it is saved while the other node reports it, and not beside a node without the flag', () => {
  const core = newCore([], { groups: declared })
  core.obey()
  const savedAfter = (noData: boolean | undefined) => {
    core.hear({ web: { noData } })
    return core.cluster().disk.saved.noData ?? []
  }
  expect([undefined, true, false, true].map(savedAfter)).toEqual([[], [web], [], [web]])
  core.silence(30_000)
  expect(core.cluster().disk.saved.noData).toEqual([web])
})

test.each([
  ['at the very first start', declared, nothingSaved, true],
  ['after an agreement was saved', declared, { ...nothingSaved, epochCeiling: 16, noData: [web] }, true],
  ['if it was added since the last start', declared, { ...nothingSaved, epochCeiling: 16 }, false],
  ['if it was removed since the agreement', groups, { ...nothingSaved, epochCeiling: 16, noData: [web] }, false],
])('whether it counts %s', (_, lines, saved, counts) => {
  const stored = JSON.parse(JSON.stringify(storedOf(saved, { boot: 'a', monotonicMs: 5, wallMs: 5 })))
  const afterBoot = savedOf(stored, { boot: 'b', monotonicMs: 1, wallMs: 9 })
  expect(boot({ ...pair, groups: lines }, afterBoot, 1).groups.get(web)!.noData).toBe(counts)
})

test.each([
  [true, 2],
  [false, 0],
])('a claim of the newest data is ignored only if both have the word (there: %s)', (noData, up) => {
  const core = newCore([], { groups: declared })
  core.obey()
  for (const _ of [1, 2]) core.hear({ web: { noData, newest: true } })
  core.obey()
  expect(core.cluster().groups.get(web)!.run.up).toBe(up)
})
