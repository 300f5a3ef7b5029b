/** What the status says of a group that has had trouble. */
import { expect, test } from 'vitest'
import { textOf } from '../../src/core/noteText.ts'
import { groupStatus } from '../../src/views/groupStatus.ts'
import { type Core, groups, newCore, web, wellCore } from '../daemon/cores.ts'

const statusOf = (core: Core, group = groups[0]!, laterMs = 0) =>
  groupStatus(core.cluster(), group, {
    nowMs: core.nowMs() + laterMs,
    leaseS: () => undefined,
    sinceMs: () => undefined,
    formerOwner: () => undefined,
  })

test('a resource that was restarted says so, and what the next failure will do', () => {
  const core = wellCore()
  const notes = (laterMs = 0) => statusOf(core, groups[0], laterMs).resources.map(({ note }) => note)
  const fail = () => {
    core.post({ type: 'resource-failed', group: web, at: 1, why: 'it does not run' })
    core.obey()
  }
  fail()
  expect(notes()).toEqual([undefined, 'restarted once within 60 min'])
  fail()
  expect(notes()).toEqual([undefined, 'restarted 2 times within 60 min; at its next failure alpha gives web up'])
  expect(notes(3_600_000)).toEqual([undefined, undefined])
})

test('for a group that is blocked on a dead node, the advice is the order that is not refused', () => {
  const core = newCore([], { splitPolicy: 'wait' })
  core.obey()
  core.hear({ db: { state: 'blocked' } })
  core.obey()
  core.silence(30_000)
  expect(statusOf(core, groups[1]).why).toBe(
    'a stop failed on beta, so the group may still run there; make sure that it is stopped there, then type here: tandem clear db',
  )
})

test('the log names a resource once when its start fails', () => {
  const job = { id: 1, group: web, op: 'start', first: 0, last: 0, holdUntilMs: undefined } as const
  expect(textOf({ code: 'job-failed', job, resources: ['disk'], why: 'disk: exit code 1' }).text).toBe(
    'disk start failed: exit code 1',
  )
})
