/** Resource scripts that fail, hang or report a wrong result, and a full state folder. */
import { describe, expect, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import {
  behave,
  calls,
  ended,
  forgetCalls,
  group,
  quickPair as haCf,
  logFromNow,
  misbehave,
  outlast,
  peer,
  pidOf,
  runIn,
  runs,
  serves,
  startDaemon,
  startNodes,
  status,
  type TestNode,
  type,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })

const startBoth = (haresources: string, condition = well): Promise<void> =>
  startNodes(testbed, [alpha, beta], { haCf, haresources }, condition)

describe('a start that fails', () => {
  test('is undone in reverse order; the other node starts the group and keeps it', async () => {
    misbehave(alpha, 'extra.start-fails')
    await startBoth('alpha svc::web svc::db svc::extra\n', runs('svc::web', 'beta'))
    const starts = ['start web', 'start db', 'start extra']
    expect(calls(alpha)).toEqual([...starts, 'stop extra', 'stop db', 'stop web'])
    const seen = (await status(alpha))!
    expect(seen.headline).toBe('DEGRADED: svc::web runs, but no other node could take it')
    expect(group(seen, 'svc::web')).toMatchObject({
      state: 'alone',
      failedOn: ['alpha'],
      because: 'alpha failed to start it',
      fix: 'repair the cause, then type on alpha: tandem clear svc::web',
      ifDies: 'if beta dies now: alpha tries to start svc::web, but that has failed there before',
    })
    expect(group(seen, 'svc::web').why).toContain('exit code 1, it said: no luck with extra')
    await outlast([alpha, beta], 1_000)
    expect([calls(alpha).length, calls(beta)]).toEqual([6, starts])

    misbehave(beta, 'web.start-fails') // now no node can run the group
    forgetCalls(beta)
    const again = await type(alpha, 'takeover')
    expect(again).toMatchObject({ code: 1, err: expect.stringContaining('svc::web failed to start on alpha') })
    const down = await untilStatus(beta, 'the group failed on both nodes', one => {
      const { state, failedOn } = group(one, 'svc::web')
      return state === 'failed' && failedOn.length === 2
    })
    expect(group(down, 'svc::web').failedOn).toEqual(['alpha', 'beta'])
    expect(group(down, 'svc::web').fix).toContain('type on alpha and on beta: tandem clear svc::web')
    behave(beta, 'web.start-fails')
    expect(await type(beta, 'clear')).toMatchObject({ code: 0, out: expect.stringContaining('svc::web is cleared') })
    await untilStatus(alpha, 'web on beta', runs('svc::web', 'beta'))
    behave(alpha, 'extra.start-fails')
    expect((await type(alpha, 'clear', 'svc::web')).code).toBe(0)
    await untilStatus(beta, 'all well', well)
  })
})

describe('a stop that fails', () => {
  test('blocks the group on all nodes until an operator types the command that status shows', async () => {
    await startBoth('alpha svc::web svc::db\nbeta svc::extra\n')
    misbehave(alpha, 'web.stop-fails')
    const refused = await type(beta, 'takeover', '--timeout', '30')
    expect(refused.code).toBe(1)
    expect(refused.err).toContain('svc::web is blocked, because a stop failed on alpha')
    expect(calls(alpha)).toEqual(['start web', 'start db', 'stop db', 'stop web', 'stop web'])
    for (const node of [alpha, beta]) {
      const seen = await untilStatus(node, 'the blocked group', one => group(one, 'svc::web').state === 'blocked')
      expect(seen).toMatchObject({ state: 'down', headline: 'DOWN: svc::web is blocked' })
      expect(group(seen, 'svc::web').fix).toBe(
        'make sure that svc::web is stopped on alpha, then type there: tandem clear svc::web',
      )
      expect(group(seen, 'svc::web').ifDies).toContain('would NOT start elsewhere (a stop failed on alpha)')
      expect(group(seen, 'svc::extra').state).toBe('running')
    }
    expect(await type(beta, 'takeover')).toMatchObject({
      code: 4,
      err: expect.stringContaining('a stop failed on alpha'),
    })
    expect((await type(alpha, 'clear')).code).toBe(1) // the stop still fails
    await outlast(beta, 500)
    expect([serves(beta, 'web'), serves(beta, 'db')]).toEqual([false, false])
    behave(alpha, 'web.stop-fails')
    expect(await type(alpha, 'clear', 'svc::web')).toMatchObject({ code: 0, err: '' })
    await untilStatus(beta, 'web on beta', runs('svc::web', 'beta'))
  })
})

describe('a stop that fails at shutdown', () => {
  test('is repeated, so the peer takes over when the shutdown has ended the cause', async () => {
    await startBoth('alpha svc::web\n')
    misbehave(alpha, 'web.stop-fails')
    expect((await type(beta, 'takeover', '--timeout', '30')).code).toBe(1)
    behave(alpha, 'web.stop-fails')
    signal(pidOf(alpha, 'tandemd')!, 'SIGTERM')
    await untilStatus(beta, 'web on beta', runs('svc::web', 'beta'), 30_000)
    expect(serves(alpha, 'web')).toBe(false)
  })

  test('lets the daemon end; the peer does not start the group, because it may still run', async () => {
    await startBoth('alpha svc::web\nalpha svc::extra\n')
    misbehave(alpha, 'web.stop-fails')
    const daemon = alpha.daemon!
    signal(pidOf(alpha, 'tandemd')!, 'SIGTERM')
    expect(await ended(daemon)).toBe(0)
    const seen = await untilStatus(beta, 'alpha dead', one => peer(one, 'alpha').state === 'dead')
    await untilStatus(beta, 'svc::extra on beta', runs('svc::extra', 'beta'))
    await outlast(beta, 1_000)
    expect(serves(beta, 'web')).toBe(false)
    expect(peer(seen, 'alpha').leaving).toBe(false)
    const after = (await status(beta))!
    expect(after.headline).toBe('DOWN: svc::web is stopped')
    expect(group(after, 'svc::web').why).toBe(
      'a stop failed on alpha, so the group may still run there; make sure that it is stopped there, then type here: tandem clear svc::web',
    )
    expect(await type(beta, 'clear', 'svc::web')).toMatchObject({ code: 0 })
    await untilStatus(beta, 'web on beta', runs('svc::web', 'beta'))
  })
})

describe('a script that hangs', () => {
  test('delays only its own group, and standby reports that it is not finished', async () => {
    misbehave(alpha, 'db.start-hangs')
    const starting = (seen: Parameters<typeof well>[0]): boolean => group(seen, 'svc::web').state === 'starting'
    await startBoth('alpha svc::web svc::db\nalpha svc::extra\n', starting)
    const since = logFromNow(beta)
    const isBusy = (seen: Parameters<typeof well>[0]): boolean =>
      runs('svc::extra', 'alpha')(seen) && group(seen, 'svc::web').resources[1]!.state === 'starting'
    const seen = await untilStatus(alpha, 'svc::extra on alpha', isBusy)
    expect(group(seen, 'svc::web').resources).toEqual([
      { name: 'svc::web', state: 'running' },
      { name: 'svc::db', state: 'starting' },
    ])
    expect(await type(alpha, 'standby', '--timeout', '1.5')).toMatchObject({
      code: 5,
      out: expect.stringContaining('svc::extra goes to beta'),
    })
    await untilStatus(beta, 'extra on beta', runs('svc::extra', 'beta'))
    await outlast(beta, 1_500)
    expect(since()).not.toMatch(/dead|Late/)
    expect(group((await status(beta))!, 'svc::web')).toMatchObject({ state: 'starting', on: ['alpha'] })
    expect(serves(beta, 'web')).toBe(false)
  })
})

describe('a script that wrongly reports a successful start', () => {
  test('is trusted, as in Heartbeat, until the next check of the manager', async () => {
    misbehave(alpha, 'web.lies')
    await startBoth('alpha svc::web\n')
    expect([calls(alpha), serves(alpha, 'web')]).toEqual([['start web'], false])
    behave(alpha, 'web.lies')
    signal(pidOf(alpha, 'tandemd')!, 'SIGKILL')
    await ended(alpha.daemon!)
    startDaemon(testbed, alpha)
    await untilStatus(alpha, 'web running', seen => well(seen) && serves(alpha, 'web'))
    expect(calls(beta)).toEqual([])
  })
})

describe('a state folder that is full', () => {
  const fill = (node: TestNode) =>
    runIn(node.host, ['sh', '-c', `dd if=/dev/zero of=${node.stateDir}/ballast bs=4096 2>&1; true`])

  test('stops no service; the node takes over no groups until there is space again, and both nodes report that', async () => {
    await runIn(alpha.host, ['mount', '-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', alpha.stateDir])
    // `clean` removes this mount with the folder.
    await startBoth('alpha svc::web\nbeta svc::db\n')
    await fill(alpha)
    signal(pidOf(alpha, 'tandemd')!, 'SIGKILL')
    await ended(alpha.daemon!)
    startDaemon(testbed, alpha)
    const sick = await untilStatus(
      alpha,
      'alpha has checked its groups, and reports itself as sick',
      seen => peer(seen, 'alpha').state === 'sick' && !seen.causes!.some(({ code }) => code === 'UNKNOWN'),
    )
    expect(peer(sick, 'alpha').why).toMatch(/state folder cannot be written \(ENOSPC.*takes over no groups/)
    expect(sick.headline).toBe('DEGRADED: alpha is sick')
    const onBeta = await untilStatus(beta, 'beta reports alpha as sick', seen => peer(seen, 'alpha').state === 'sick')
    expect(peer(onBeta, 'alpha').why).toBe(
      'cannot write its state folder, and takes over no groups from a node that may be alive',
    )
    expect(group(onBeta, 'svc::db').ifDies).toContain('would NOT start elsewhere (alpha cannot write its state folder)')
    expect(await type(alpha, 'takeover')).toMatchObject({
      code: 4,
      err: expect.stringContaining('the state folder of this node cannot be written'),
    })
    expect(await type(beta, 'standby')).toMatchObject({ code: 4, err: expect.stringContaining('alpha cannot write') })
    expect(calls(alpha)).toEqual(['start web'])

    await runIn(alpha.host, ['rm', `${alpha.stateDir}/ballast`])
    await untilStatus(beta, 'all well', well)
    expect(await type(alpha, 'takeover')).toMatchObject({ code: 0, err: '' })
    expect(calls(alpha)).toEqual(['start web', 'start db'])
  })
})
