/** A group that an operator has stopped stays stopped on all nodes, also after fail-over and restarts, until an operator starts it. */
import { beforeEach, expect, test } from 'vitest'
import {
  calls,
  configure,
  forgetCalls,
  group,
  impatient,
  killAll,
  misbehave,
  patienceMs,
  pidOf,
  quickPair,
  runs,
  serves,
  startDaemon,
  startNodes,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })
beforeEach(async () => {
  await startNodes(testbed, [alpha, beta], {
    haCf: impatient(quickPair),
    haresources: 'alpha svc::web\nbeta svc::db\n',
  })
})

const halted = (name: string) => (status: Parameters<typeof group>[0]) => group(status, name).state === 'halted'

test('neither a takeover nor a restart of all daemons starts a stopped group, and any node accepts the commands stop and start', async () => {
  const planned = await type(beta, 'stop', 'svc::web', '--dry-run')
  expect(planned).toMatchObject({ code: 0 })
  expect(planned.out).toContain('alpha stops svc::web')
  expect(serves(alpha, 'web')).toBe(true)

  const stopped = await type(beta, 'stop', 'svc::web', '--reason', 'new schema')
  expect(stopped).toMatchObject({ code: 0 })
  expect(stopped.out).toContain('svc::web is stopped everywhere; to start it on alpha, type: tandem start svc::web')
  expect(serves(alpha, 'web')).toBe(false)
  const stoppedStatus = await untilStatus(beta, 'the stopped group', halted('svc::web'))
  expect(stoppedStatus.state).toBe('degraded')
  expect(group(stoppedStatus, 'svc::web')).toMatchObject({
    on: [],
    why: expect.stringMatching(/^svc::web was stopped by an operator \(\S+, \d{4}-\d\d-\d\d \d\d:\d\d: new schema\)$/),
    fix: 'to start it, type: tandem start svc::web',
    ifDies: 'no node starts svc::web until an operator types: tandem start svc::web',
  })

  expect(await type(beta, 'takeover', 'all')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^nothing to move\n/),
  })

  for (const node of [alpha, beta]) await killAll(node)
  for (const node of [alpha, beta]) forgetCalls(node)
  for (const node of [alpha, beta]) startDaemon(testbed, node)
  for (const node of [alpha, beta]) await untilStatus(node, 'svc::db on beta', runs('svc::db', 'beta'))
  for (const node of [alpha, beta]) await untilStatus(node, 'the group still stopped', halted('svc::web'))
  expect([...calls(alpha), ...calls(beta)]).not.toContain('start web')

  const started = await type(alpha, 'start', 'svc::web')
  expect(started).toMatchObject({ code: 0 })
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
  expect([serves(alpha, 'web'), serves(beta, 'web')].filter(Boolean)).toHaveLength(1)
})

test('a node that was down during the stop learns of it when it is back, and does not start the group', async () => {
  await killAll(beta)
  await untilStatus(alpha, 'svc::db on alpha', runs('svc::db', 'alpha'))
  const stopped = await type(alpha, 'stop', 'svc::db')
  expect(stopped).toMatchObject({ code: 0 })
  expect(stopped.out).toContain('stopped everywhere except perhaps on beta, from which no heartbeats arrive')
  forgetCalls(beta)
  startDaemon(testbed, beta)
  await untilStatus(beta, 'the stopped group', halted('svc::db'))
  await killAll(alpha)
  await untilStatus(beta, 'svc::web on beta', runs('svc::web', 'beta'))
  expect(calls(beta)).not.toContain('start db')
  await type(beta, 'start', 'svc::db')
  await untilStatus(beta, 'svc::db on beta', runs('svc::db', 'beta'))
})

test('stop and start explain a missing group name, a misspelt one, and a group that is not stopped', async () => {
  expect(pidOf(alpha, 'tandemd')).toBeDefined()
  expect(await type(alpha, 'stop')).toMatchObject({
    code: 2,
    err: expect.stringContaining(
      'no group given; type: tandem stop GROUP; to stop the daemon, type: systemctl stop tandemd',
    ),
  })
  expect(await type(alpha, 'stop', 'svc::wbe')).toMatchObject({ code: 4, err: expect.stringContaining('did you mean') })
  expect(await type(alpha, 'start', 'svc::web')).toMatchObject({
    code: 0,
    out: expect.stringContaining('no operator has stopped svc::web'),
  })
})

test('a stopped group stays stopped if its first resource, and so its name, changes in haresources', async () => {
  expect((await type(beta, 'stop', 'svc::web')).code).toBe(0)
  for (const node of [alpha, beta])
    configure(node, { haCf: impatient(quickPair), haresources: 'alpha svc::extra svc::web\nbeta svc::db\n' })
  expect((await type(alpha, 'reload')).code).toBe(0)
  await killAll(beta)
  startDaemon(testbed, beta)
  for (const node of [alpha, beta]) {
    await untilStatus(node, 'the new name', status => group(status, 'svc::extra')?.state === 'halted')
    expect(serves(node, 'web') || serves(node, 'extra')).toBe(false)
  }
  expect((await type(beta, 'start', 'svc::extra')).code).toBe(0)
  await untilStatus(beta, 'the group on alpha', runs('svc::extra', 'alpha'))
  expect(serves(alpha, 'web')).toBe(true)
})

test('a group that an operator stops during a reload stays stopped under its new name', async () => {
  const files = (haresources: string) => ({ haCf: impatient(quickPair), haresources })
  for (const node of [alpha, beta]) {
    configure(node, files('alpha svc::web\nbeta svc::db svc::extra\n'))
    expect((await type(node, 'reload')).code).toBe(0)
  }
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
  misbehave(beta, 'extra.stop-slow')
  for (const node of [alpha, beta]) configure(node, files('alpha svc::first svc::web\nbeta svc::db\n'))
  forgetCalls(beta)
  const reload = type(beta, 'reload')
  await until('the stop of the removed resource', patienceMs, () => calls(beta).includes('stop extra'))
  expect((await type(beta, 'stop', 'svc::web')).code).toBe(0)
  expect((await reload).code).toBe(0)
  await untilStatus(beta, 'the new name', status => group(status, 'svc::first')?.state === 'halted')
})
