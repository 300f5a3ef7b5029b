/** Errors in the configuration files of one node. What runs keeps running, also after a restart of the daemon. */
import { appendFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { peek, signal } from '../hosts/shell.ts'
import {
  behave,
  calls,
  clean,
  configure,
  ended,
  forgetCalls,
  group,
  hasAddress,
  key,
  killAll,
  logFromNow,
  misbehave,
  outlast,
  patienceMs,
  peer,
  pidOf,
  powerLoss,
  quickPair,
  runs,
  serves,
  startDaemon,
  startNodes,
  status,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const files = { haCf: quickPair.replace('initdead 8s', 'initdead 3s'), haresources: 'alpha svc::web\nbeta svc::db\n' }

useNodes({ eachTest: 'clean hosts' })
beforeEach(async () => {
  await startNodes(testbed, [alpha, beta], files)
})

/** The same signal as `systemctl restart tandemd`: no resource is stopped. */
async function restart(node: TestNode): Promise<void> {
  signal(pidOf(node, 'tandemd')!, 'SIGUSR2')
  expect(await ended(node.daemon!)).toBe(0)
  startDaemon(testbed, node)
}

const misspell = (node: TestNode): void => appendFileSync(join(node.configDir, 'ha.cf'), 'deadtme 5\n')

test('after a restart with an error in ha.cf, the node uses a copy of its last valid files, and status reports that first', async () => {
  misspell(alpha)
  const since = logFromNow(alpha)
  await restart(alpha)
  const seen = await untilStatus(alpha, 'svc::web still on alpha', runs('svc::web', 'alpha'))
  expect(seen.headline).toBe(
    'DEGRADED: alpha uses an older copy of its configuration files, because the current ones have errors',
  )
  expect(seen.problems[0]).toMatchObject({ level: 'error', code: 'FILES', text: expect.stringMatching(/ha\.cf:8:1: /) })
  expect(since()).toMatch(/ERROR: .*ha\.cf:8:1: .*tandem check/)
  await untilStatus(beta, 'beta reports alpha as sick', one => peer(one, 'alpha').state === 'sick')
  expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])

  expect((await type(alpha, 'reload')).code).toBe(1)
  configure(alpha, files)
  expect(await type(alpha, 'reload')).toMatchObject({ code: 0 })
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
  expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
})

test('a node with older files takes over a group only if no other node can run it', async () => {
  misspell(alpha)
  await restart(alpha)
  await untilStatus(beta, 'beta reports alpha as sick', one => peer(one, 'alpha').state === 'sick')
  await powerLoss(testbed, beta)
  await untilStatus(alpha, 'both groups', one => runs('svc::web', 'alpha')(one) && runs('svc::db', 'alpha')(one))
  expect(calls(alpha)).toEqual(['start web', 'start db'])
})

test('a missing haresources stops no resource', async () => {
  rmSync(join(alpha.configDir, 'haresources'))
  await restart(alpha)
  const seen = await untilStatus(alpha, 'svc::web still on alpha', runs('svc::web', 'alpha'))
  expect(seen.problems[0]!.text).toMatch(/haresources: the file does not exist: this node uses an older copy/)
  expect(calls(alpha)).toEqual(['start web'])
})

test('with an error in authkeys, the heartbeat process keeps its keys; no copy of them is saved on disk', async () => {
  writeFileSync(join(alpha.configDir, 'authkeys'), 'auth 1\n')
  await restart(alpha)
  const seen = await untilStatus(
    alpha,
    'svc::web still on alpha, and beta up',
    one => runs('svc::web', 'alpha')(one) && peer(one, 'beta').state === 'up',
  )
  expect(seen.problems[0]!.text).toContain('authkeys')
  await until('beta reports alpha as sick', patienceMs, async () => (await status(beta))?.nodes[0]?.state === 'sick')
  expect(readdirSync(join(alpha.stateDir, 'files')).sort()).toEqual([
    'authkeys.sha256',
    'ha.cf',
    'haresources',
    'nodeinfo',
  ])

  // A new heartbeat process gets the same keys from the daemon.
  const since = logFromNow(alpha)
  const before = pidOf(alpha, 'beat')!
  signal(before, 'SIGKILL')
  await until('a new heartbeat process', patienceMs, () => ![before, undefined].includes(pidOf(alpha, 'beat')))
  await outlast([alpha, beta], 2_000)
  await untilStatus(beta, 'alpha heard', one => peer(one, 'alpha').state === 'sick' && runs('svc::web', 'alpha')(one))

  // Without both processes the keys are lost, and no node could hear this one.
  await killAll(alpha)
  startDaemon(testbed, alpha)
  expect(await ended(alpha.daemon!)).toBe(6)
  expect(calls(alpha)).toEqual(['start web', 'stop web'])
  expect(since()).toMatch(/CRIT: authkeys has errors, .* without keys/)
  await untilStatus(beta, 'svc::web on beta', runs('svc::web', 'beta'))
  configure(alpha, files)
  startDaemon(testbed, alpha)
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
})

test('files that were changed before a restart take effect soon after it, as after a reload', async () => {
  const changed = { ...files, haCf: files.haCf.replace('failback off', 'failback on') }
  for (const node of [alpha, beta]) {
    configure(node, changed)
    await restart(node)
  }
  for (const node of [alpha, beta]) await untilStatus(node, 'the new files', one => well(one) && one.autoFailback)
  const copy = join(alpha.stateDir, 'files', 'ha.cf')
  await until('the copy of the new files', patienceMs, () => peek(copy) === changed.haCf)
  expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
})

test.each([
  ['another key', { authkeys: key('6') }, /would not hear each other.*authkeys/],
  [
    'a haresources that lacks a running group',
    { haresources: 'alpha svc::extra\nbeta svc::db\n' },
    /svc::web runs here, and the new haresources/,
  ],
])('after a restart with %s, the former files stay in use, and status says why', async (_, change, why) => {
  configure(alpha, { ...files, ...change })
  await restart(alpha)
  const seen = await untilStatus(alpha, 'the error in status', ({ problems }) => why.test(problems[0]?.text ?? ''))
  expect(seen.problems[0]).toMatchObject({ level: 'error', code: 'FILES' })
  await outlast([alpha, beta], 1_600)
  // Without its former key, tandemd cannot tell beta of its error.
  const told = 'authkeys' in change ? '' : 'alphaFILES'
  await untilStatus(beta, 'no error of beta', ({ causes }) => causes.map(one => one.node + one.code).join() === told)
  expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
  configure(alpha, files)
  expect((await type(alpha, 'reload')).code).toBe(0)
  await untilStatus(alpha, 'all well', well)
})

test('after a restart with another key, status says why it is not in use, also if an operator types a reload at once', async () => {
  configure(alpha, { ...files, authkeys: key('6') })
  misbehave(alpha, 'web.status-slow') // the node tries the files only when it knows what runs
  await restart(alpha)
  await untilStatus(alpha, 'a status', () => true)
  expect((await type(alpha, 'reload')).err).toMatch(/would not hear each other/)
  behave(alpha, 'web.status-slow')
  const seen = await untilStatus(alpha, 'the error', ({ problems }) => problems[0]?.level === 'error')
  expect(seen.problems[0]!.text).toMatch(/would not hear each other/)
  configure(alpha, files)
  expect((await type(alpha, 'reload')).code).toBe(0)
  await untilStatus(alpha, 'all well', well)
})

test('a resource that is moved to the line of the other node keeps running until both nodes have the new files', async () => {
  const before = { ...files, haresources: 'alpha svc::web svc::db\nbeta svc::extra\n' }
  const after = { ...files, haresources: 'alpha svc::web\nbeta svc::extra svc::db\n' }
  await clean(testbed)
  await startNodes(testbed, [alpha, beta], before)
  configure(alpha, after)
  expect((await type(alpha, 'reload')).code).toBe(0)
  await outlast([alpha, beta], 2_500)
  expect([serves(alpha, 'db'), serves(beta, 'db')]).toEqual([true, false])
  configure(beta, after)
  expect((await type(beta, 'reload')).code).toBe(0)
  await until('db on beta', patienceMs, () => serves(beta, 'db'))
  expect(serves(alpha, 'db')).toBe(false)
})

describe('a group that runs', () => {
  const service = '10.77.0.100/24/eth0'
  const use = (node: TestNode, haresources: string) => {
    configure(node, { ...files, haresources: `alpha ${haresources}\n` })
    return type(node, 'reload')
  }

  beforeEach(async () => {
    await clean(testbed)
    await startNodes(testbed, [alpha, beta], { ...files, haresources: `alpha name=web ${service} svc::web\n` })
  })

  test('gets another resource and loses it again; nothing else stops or moves', async () => {
    for (const node of [alpha, beta])
      expect(await use(node, `name=web ${service} svc::web svc::db`)).toMatchObject({ code: 0 })
    await untilStatus(alpha, 'web with db', status => well(status) && group(status, 'web').resources.length === 3)
    for (const node of [alpha, beta]) expect(await use(node, `name=web ${service} svc::web`)).toMatchObject({ code: 0 })
    await untilStatus(alpha, 'web without db', status => well(status) && group(status, 'web').resources.length === 2)
    expect([calls(alpha), calls(beta)]).toEqual([['start web', 'start db', 'stop db'], []])
    expect(await hasAddress(alpha, '10.77.0.100')).toBe(true)
  })

  test('changes its address within 3 s, while the services go on', async () => {
    await use(alpha, 'name=web 10.77.0.101/24/eth0 svc::web')
    await outlast(alpha, 3_000)
    expect(await hasAddress(alpha, '10.77.0.101')).toBe(true)
    expect(await hasAddress(alpha, '10.77.0.100')).toBe(false)
    await use(beta, 'name=web 10.77.0.101/24/eth0 svc::web')
    for (const node of [alpha, beta])
      await untilStatus(node, 'all well', status => well(status) && runs('web', 'alpha')(status))
    expect([calls(alpha).includes('stop web'), calls(beta)]).toEqual([false, []])
  })

  test('always has an address while it changes, also with a slow status, if both are in its line for a while', async () => {
    misbehave(alpha, 'web.status-slow')
    expect(await use(alpha, `name=web 10.77.0.101/24/eth0 ${service} svc::web`)).toMatchObject({ code: 0 })
    await until('both addresses', patienceMs, async () => {
      expect(await hasAddress(alpha, '10.77.0.100')).toBe(true)
      return hasAddress(alpha, '10.77.0.101')
    })
    const reloaded = use(alpha, 'name=web 10.77.0.101/24/eth0 svc::web')
    await until('the end of the old address', patienceMs, async () => {
      expect(await hasAddress(alpha, '10.77.0.101')).toBe(true)
      return !(await hasAddress(alpha, '10.77.0.100'))
    })
    expect(await reloaded).toMatchObject({ code: 0 })
    await untilStatus(
      alpha,
      'web with the new address',
      status => runs('web', 'alpha')(status) && group(status, 'web').resources.length === 2,
    )
    expect(await hasAddress(alpha, '10.77.0.101')).toBe(true)
    expect(calls(alpha)).toEqual(['start web'])
  })

  test('stops what follows a removed service in its line, and starts that again', async () => {
    await use(alpha, `name=web ${service} svc::web svc::db`)
    await untilStatus(alpha, 'web with db', status =>
      group(status, 'web').resources.every(({ state }) => state === 'running'),
    )
    forgetCalls(alpha)
    expect(await use(alpha, `name=web ${service} svc::db`)).toMatchObject({ code: 0 })
    await until('db', patienceMs, () => serves(alpha, 'db'))
    expect(calls(alpha)).toEqual(['stop db', 'stop web', 'start db'])
  })

  test('stays as it is if the removed resource cannot be stopped', async () => {
    misbehave(alpha, 'web.stop-fails')
    const refused = await use(alpha, `name=web ${service}`)
    expect([refused.code, refused.err]).toEqual([1, expect.stringContaining('could not be stopped: svc::web: ')])
    await untilStatus(
      alpha,
      'web as before',
      status => runs('web', 'alpha')(status) && group(status, 'web').resources.length === 2,
    )
    behave(alpha, 'web.stop-fails')
    expect(await use(alpha, `name=web ${service}`)).toMatchObject({ code: 0 })
    expect(serves(alpha, 'web')).toBe(false)
  })

  test('gets a name, and is found by any word of its line', async () => {
    for (const node of [alpha, beta])
      expect(await use(node, `name=shop ${service} svc::web`)).toMatchObject({ code: 0 })
    for (const node of [alpha, beta])
      await untilStatus(node, 'all well', status => well(status) && runs('shop', 'alpha')(status))
    expect(calls(alpha)).toEqual(['start web'])
    expect(await type(beta, 'move', '10.77.0.100', '--to', 'beta')).toMatchObject({
      code: 0,
      out: expect.stringContaining('group shop active on beta'),
    })
    for (const node of [alpha, beta]) expect((await type(node, 'status', 'svc')).out).toContain('shop')
  })
})

test('new keys can be loaded while the peer is down, as soon as it counts as dead', async () => {
  await killAll(beta)
  for (const node of [alpha, beta]) configure(node, { ...files, authkeys: key('7') })
  expect(await type(alpha, 'reload')).toMatchObject({ code: 0 })
  startDaemon(testbed, beta)
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
})
