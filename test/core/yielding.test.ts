import { expect, test } from 'vitest'
import { step } from '../../src/core/step.ts'
import { act } from '../simulator/faults.ts'
import { readSetting } from '../simulator/story.ts'
import { SimulatedWorld } from '../simulator/world.ts'

/** Simulated hosts report a lapse before a lease can begin again. Real ones may not, so no story shows this rule. */
test.each([
  ['that is heard', 'mend alpha beta', ['web']],
  ['that is silent and lives', 'cut alpha beta', []],
])('beside a peer %s, these groups get a missing address back before its lapse is known', (_, fault, expected) => {
  const world = new SimulatedWorld(readSetting('world policy=ask pings=gateway groups=web:10.0.0.9;lb:10.0.0.8'))
  // With a stopped group that it might take, alpha does not pledge to start nothing.
  for (const line of ['start all', 'order alpha stop lb', fault]) {
    act(world, line)
    world.run(world.nowMs + 40_000)
  }
  const { manager, localMs } = world.members[0]!
  const due = { ...manager!.cluster, heldAtMs: Number.NEGATIVE_INFINITY }
  expect([due.standing.startsNothing, ...[...due.groups.values()].map(({ run }) => run.up)]).toEqual([false, 1, 0])
  const [, effects] = step(due, { type: 'tick' }, localMs)
  expect(effects.filter(({ type }) => type === 'hold')).toMatchObject([{ restore: expected }])
})
