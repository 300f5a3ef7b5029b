/** A resource that runs on a node which does not run its group. */
import { expect, test } from 'vitest'
import { alpha, beta, type Core, db, web, wellCore } from '../daemon/cores.ts'

function jobsAfter(core: Core, act: () => void): string[] {
  const before = core.effects.length
  act()
  return core.effects.slice(before).flatMap(one => (one.type === 'run' ? `${one.job.op} ${one.job.group}` : []))
}

test('a second copy is stopped, and the group stays with its owner', () => {
  const core = wellCore()
  const jobs = jobsAfter(core, () => {
    core.post({ type: 'stray-copy', group: db })
    core.finish(db, { ok: true, statuses: ['running'] })
    core.obey()
    core.hear()
  })
  expect(jobs).toEqual(['probe db', 'stop db'])
  expect(core.cluster().groups.get(db)).toMatchObject({ assignment: { owner: beta }, run: { live: 0 } })
})

test('the only copy is left alone: an operator may have started it for a repair', () => {
  const core = wellCore()
  core.order({ verb: 'stop', group: db })
  core.hear({ db: { state: 'stopped' } })
  expect(jobsAfter(core, () => core.post({ type: 'stray-copy', group: db }))).toEqual([])
})

test('a late report changes nothing for a group that runs here by now', () => {
  const core = wellCore()
  expect(jobsAfter(core, () => core.post({ type: 'stray-copy', group: web }))).toEqual([])
  expect(core.cluster().groups.get(web)).toMatchObject({ assignment: { owner: alpha }, run: { up: 2 } })
})
