/** The node that waits looks for a second copy of a systemd unit. */
import { expect, test } from 'vitest'
import type { Seen } from '../../../src/agents/base/results.ts'
import { startMonitors } from '../../../src/daemon/resources/monitors.ts'
import type { Finding } from '../../../src/protocol/status.ts'
import { fakeClock } from '../../agents/fakes.ts'
import { db, groups, web, wellCore } from '../cores.ts'

/** web runs on this node, and db on the other one. */
function waitingNode(isUnit = true) {
  const core = wellCore()
  const clock = fakeClock()
  const seen = new Map<string, Seen>([['db', { status: 'stopped' }]])
  const shown = new Map<string, Finding | undefined>()
  const said: string[] = []
  const before = core.effects.length
  startMonitors({
    groups,
    operations: new Map(),
    clock,
    state: core.cluster,
    monitor: async ({ resources }, at) => seen.get(resources[at]!.name) ?? { status: 'running' },
    findsCopy: () => (isUnit ? 'any' : undefined),
    onCopy: (resource, problem) => shown.set(resource, problem),
    post: core.post,
    say: text => said.push(text),
  })
  const jobs = (): readonly string[] =>
    core.effects.slice(before).flatMap(one => (one.type === 'run' ? `${one.job.op} ${one.job.group}` : []))
  return { core, seen, shown, said, jobs, nextCheck: () => clock.advance(10_000) }
}

test('a copy is logged, shown and stopped', async () => {
  const { core, seen, shown, said, jobs, nextCheck } = waitingNode()
  await nextCheck()
  expect([said, jobs()]).toEqual([[], []])
  seen.set('db', { status: 'running' })
  await nextCheck()
  expect(said).toEqual([expect.stringMatching(/^db of db runs on this node, but Tandem has not started it; /)])
  expect(shown.get('db')).toMatchObject({ level: 'warning', code: 'COPY' })
  core.finish(db, { ok: true, statuses: ['running'] })
  expect(jobs()).toEqual(['probe db', 'stop db'])
  core.obey()
  seen.set('db', { status: 'stopped' })
  await nextCheck()
  expect([shown.get('db'), said.length]).toEqual([undefined, 1])
})

test.each<[Seen, number]>([
  [{ status: 'unknown', why: 'a part runs', isBroken: true }, 1],
  [{ status: 'unknown', why: 'no answer' }, 2],
])('%j counts as a copy at check number %i', async (answer, checks) => {
  const { seen, jobs, nextCheck } = waitingNode()
  seen.set('db', answer)
  for (let made = 0; made < checks; made++) {
    expect(jobs()).toEqual([])
    await nextCheck()
  }
  expect(jobs()).toEqual(['probe db'])
})

test('other resources than units are not asked where their group does not run', async () => {
  const { seen, said, jobs, nextCheck } = waitingNode(false)
  seen.set('db', { status: 'running' })
  await nextCheck()
  expect([said, jobs()]).toEqual([[], []])
})

test('a group in maintenance may be started by hand', async () => {
  const { core, seen, said, nextCheck } = waitingNode()
  core.order({ verb: 'maintenance-on', group: db, forMs: 600_000 })
  seen.set('db', { status: 'running' })
  await nextCheck()
  expect(said).toEqual([])
})

test('a unit that an operator starts in a stopped group is shown, and left alone', async () => {
  const { core, seen, shown, said, jobs, nextCheck } = waitingNode()
  core.order({ verb: 'stop', group: web })
  core.obey()
  const stops = jobs()
  seen.set('disk', { status: 'stopped' })
  await nextCheck()
  await nextCheck()
  expect([shown.get('web')?.code, said.length, jobs()]).toEqual(['COPY', 1, stops])
})
