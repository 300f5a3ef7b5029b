import { expect, test } from 'vitest'
import type { Effect } from '../../src/core/events.ts'
import { alpha, beta, type Core, wellCore } from '../daemon/cores.ts'

const reportedDead = (core: Core): readonly (readonly string[])[] =>
  core.effects
    .filter((effect): effect is Extract<Effect, { type: 'publish' }> => effect.type === 'publish')
    .map(({ report }) => [...report.dead])

test('the death and the return of a peer are reported at once', () => {
  const core = wellCore()
  expect(reportedDead(core).at(-1)).toEqual([])
  // In standby this node takes nothing over, so only the death changes the report.
  core.order({ verb: 'standby' })
  core.obey()
  const before = reportedDead(core).length
  core.silence(9_500)
  expect(reportedDead(core)).toHaveLength(before)
  core.silence(500)
  expect(reportedDead(core).slice(before)).toEqual([[beta]])
  core.silence(5_000)
  core.hear()
  expect(reportedDead(core).slice(before)).toEqual([[beta], []])
})

test('a peer that has left is reported as dead, for nodes that have missed its shutdown', () => {
  const core = wellCore()
  core.hear({ db: { state: 'stopped' } }, { leaving: true, left: true })
  core.silence(20_000)
  expect(core.cluster().members.peers.get(beta)!.health).toBe('dead')
  expect(reportedDead(core).at(-1)).toEqual([beta])
})

test('a change of the nodes that a peer regards as dead changes its stored report', () => {
  const core = wellCore()
  const storedReport = () => core.cluster().members.peers.get(beta)!.report
  const before = storedReport()
  core.hear({}, { dead: new Set() })
  expect(storedReport()).toBe(before)
  core.hear({}, { dead: new Set([alpha]) })
  expect(storedReport()!.dead).toEqual(new Set([alpha]))
})
