/** In an upgrade, tandem-beat is restarted while the new manager still counts with the deadtime that the former one announced. */
import { expect, test } from 'vitest'
import { step } from '../../src/core/step.ts'
import { newCore } from '../daemon/cores.ts'

test('a slow restart of tandem-beat is a pause of this node, and no sign that the peer does not hear it', () => {
  const core = newCore()
  for (let round = 0; round < 10; round++) {
    core.obey()
    core.hear()
  }
  const c = core.cluster()
  const timing = { keepaliveMs: 100, warntimeMs: 500, deadtimeMs: 1_000, initdeadMs: 30_000, exactLease: true as const }
  const members = { ...c.members, timing: { ...timing, deadtimeMs: 15_400 } }
  const atMs = core.nowMs() + 1_600
  const [after, effects] = step(
    { ...c, config: { ...c.config, timing }, members },
    { type: 'readMark', atMs, lateMs: 0 },
    atMs,
  )
  expect(after.standing.isolated).toBe(false)
  expect(effects.filter(({ type }) => type === 'run')).toEqual([])
  expect(effects).toContainEqual({ type: 'note', note: { code: 'paused', lateMs: 1_500 } })
})
