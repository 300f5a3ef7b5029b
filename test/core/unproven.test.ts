/** Heartbeats that do not acknowledge this node, as the first ones after its boot. */
import { expect, test } from 'vitest'
import { alpha, beta, type Core, newCore } from '../daemon/cores.ts'

function meeting(): Core {
  const core = newCore([], { splitPolicy: 'ask' })
  core.obey()
  core.hear()
  core.post({ type: 'unproven', peer: beta, atMs: core.nowMs() + 1, nodes: [alpha, beta] })
  return core
}

test('while they are the latest, this node pledges to start nothing', () => {
  const core = meeting()
  core.silence(5_000)
  expect(core.cluster().standing.startsNothing).toBe(true)
})

test('after a proper heartbeat they cause no pledge, which would delay a take-over by a deadtime', () => {
  const core = meeting()
  core.hear()
  core.silence(5_000)
  expect(core.cluster().standing.startsNothing).toBe(false)
})
