/** Normal operation of two nodes: cold start and orders. */
import { beforeEach, describe, expect, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import {
  calls,
  configure,
  ended,
  group,
  quickPair as haCf,
  impatient,
  killAll,
  log,
  misbehave,
  outlast,
  peer,
  pidOf,
  runs,
  serves,
  startDaemon,
  status,
  type,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })
beforeEach(() => {
  for (const node of [alpha, beta]) configure(node, { haCf, haresources: 'alpha svc::web\nbeta svc::db\n' })
})

async function startBoth(): Promise<void> {
  for (const node of [alpha, beta]) startDaemon(testbed, node)
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
}

describe('a cold start', () => {
  test('of both nodes: each group starts on its home', async () => {
    await startBoth()
    const seen = (await status(beta))!
    expect(group(seen, 'svc::web')).toMatchObject({ home: 'alpha', owner: 'alpha', state: 'running', on: ['alpha'] })
    expect(group(seen, 'svc::db')).toMatchObject({ home: 'beta', owner: 'beta', state: 'running', on: ['beta'] })
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
    expect(seen).toMatchObject({
      schema: 'tandem/status/v1',
      node: 'beta',
      state: 'ok',
      headline: 'all well',
      autoFailback: false,
      timing: { keepaliveS: 0.1, warntimeS: 0.7, deadtimeS: 1.5, initdeadS: 8 },
      lease: { seconds: 0 },
      beat: { state: 'up', pid: expect.any(Number), realtime: expect.any(Boolean), refused: {} },
    })
    expect(peer(seen, 'alpha')).toMatchObject({
      state: 'up',
      here: false,
      generation: 1,
      links: [{ name: 'bcast eth0', state: 'up', received: expect.any(Number) }],
    })
    expect(group(seen, 'svc::web').ifDies).toBe('if alpha dies now: svc::web starts on beta about 1.5 s later')
    const { code, out } = await type(alpha, 'status', '--json')
    expect(code).toBe(0)
    expect(Object.keys(JSON.parse(out)).sort()).toEqual(Object.keys(seen).sort())
  })

  test('of one node: it waits for its peer until initdead, then starts all groups', async () => {
    configure(alpha, { haCf: haCf.replace('initdead 8s', 'initdead 50s') })
    expect((await type(alpha, 'status')).code).toBe(3)
    startDaemon(testbed, alpha)
    const waiting = await untilStatus(
      alpha,
      'the groups, still stopped',
      seen => seen.beat.state === 'up' && seen.groups.every(one => one.on.length === 0),
    )
    expect(waiting.headline).toBe('DOWN: svc::web is stopped')
    expect(group(waiting, 'svc::web').why).toMatch(
      /^waits for the first heartbeat of beta; .* after initdead \(50 s\)$/,
    )
    expect(group(waiting, 'svc::db').why).toMatch(
      /^it should run on beta, which has not been heard yet; .* after initdead \(50 s\)$/,
    )
    expect((await type(alpha, 'status')).code).toBe(6)
    await killAll(alpha)
    for (const node of [alpha, beta]) configure(node, { haCf: impatient(haCf) })
    startDaemon(testbed, alpha)
    const alone = await untilStatus(
      alpha,
      'both groups on alpha',
      seen => runs('svc::web', 'alpha')(seen) && runs('svc::db', 'alpha')(seen),
    )
    expect(group(alone, 'svc::db')).toMatchObject({ state: 'alone', because: 'beta died' })
    expect(group(alone, 'svc::db').why).toBe('no other node could take it: beta is dead')
    expect(log(alpha)).toContain('WARN: node beta: is dead (never seen')

    startDaemon(testbed, beta) // auto_failback off: its group stays on alpha
    await untilStatus(beta, 'all well', well)
    await outlast([alpha, beta], 500)
    expect([serves(alpha, 'db'), calls(beta)]).toEqual([true, []])
  })
})

describe('orders', () => {
  test('takeover, standby and unstandby move the groups, and standby lasts over a restart', async () => {
    await startBoth()
    const { code, out } = await type(beta, 'takeover', '--dry-run')
    expect([code, out.split('\n')]).toEqual([
      0,
      [
        'svc::web moves from alpha to beta: an operator ordered a takeover on beta',
        '  alpha stops svc::web',
        '  beta starts svc::web',
        'nothing has been changed',
        '',
      ],
    ])
    expect([serves(alpha, 'web'), serves(beta, 'web')]).toEqual([true, false])
    const taken = await type(beta, 'takeover')
    expect(taken).toMatchObject({ code: 0, err: '' })
    expect(taken.out).toMatch(/group svc::web active on beta after [\d.]+ m?s/)
    expect([calls(alpha), calls(beta)]).toEqual([
      ['start web', 'stop web'],
      ['start db', 'start web'],
    ])

    expect(await type(beta, 'standby')).toMatchObject({
      code: 0,
      out: expect.stringContaining('svc::db active on alpha'),
    })
    expect(await type(alpha, 'standby')).toEqual({
      code: 4,
      out: '',
      err: 'tandem: no other node can take svc::web: beta is in standby\n',
    })
    expect(await type(alpha, 'status')).toMatchObject({
      code: 6,
      out: expect.stringContaining('DEGRADED: beta is in standby'),
    })
    const daemon = beta.daemon!
    signal(pidOf(beta, 'tandemd')!, 'SIGTERM')
    expect(await ended(daemon)).toBe(0)
    startDaemon(testbed, beta)
    const again = await untilStatus(beta, 'alpha up', seen => peer(seen, 'alpha').state === 'up')
    expect(peer(again, 'beta').standby).toBe(true)

    expect(await type(beta, 'unstandby')).toEqual({ code: 0, out: 'beta is no longer in standby\n', err: '' })
    await untilStatus(alpha, 'all well', well)
    expect(await type(alpha, 'standby', 'foreign')).toMatchObject({ code: 0, err: '' })
    expect((await untilStatus(alpha, 'db on beta', runs('svc::db', 'beta'))).state).toBe('ok')
    expect(serves(alpha, 'web')).toBe(true)

    expect(await type(beta, 'takeover', 'foreign')).toMatchObject({ code: 0, err: '' })
    expect(serves(beta, 'web')).toBe(true)
    expect(await type(alpha, 'takeover', 'failback')).toMatchObject({ code: 0, err: '' })
    const home = await untilStatus(
      alpha,
      'both groups at home',
      seen => runs('svc::web', 'alpha')(seen) && runs('svc::db', 'beta')(seen),
    )
    expect(group(home, 'svc::web')).toMatchObject({ by: 'policy', because: 'an operator ordered a failback' })
  })

  test('a command exits with code 5 at its time limit and the order continues; --no-wait returns at once', async () => {
    await startBoth()
    misbehave(alpha, 'db.start-hangs')
    const late = await type(alpha, 'takeover', '--timeout', '0.5')
    expect(late.code).toBe(5)
    expect(late.err).toContain('still in progress after 500 ms')
    expect(await type(beta, 'standby', '--no-wait')).toMatchObject({
      code: 0,
      out: expect.stringContaining('order accepted'),
    })
    await untilStatus(alpha, 'svc::db starting', seen => group(seen, 'svc::db').state === 'starting')
  })

  test('a command for an unknown group is refused with the list of groups', async () => {
    await startBoth()
    expect(await type(alpha, 'clear', 'mail')).toMatchObject({
      code: 4,
      err: expect.stringContaining('svc::web, svc::db'),
    })
  })
})
