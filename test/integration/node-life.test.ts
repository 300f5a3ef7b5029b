/** Normal operation of two nodes: cold start, orders, failback, restart of the daemons, and shutdown. */
import { beforeEach, describe, expect, test } from 'vitest'
import { signal, wake } from '../hosts/shell.ts'
import {
  calls,
  configure,
  ended,
  forgetCalls,
  group,
  quickPair as haCf,
  impatient,
  killAll,
  log,
  logMark,
  misbehave,
  outlast,
  patienceMs,
  peer,
  pidOf,
  powerLoss,
  powerOn,
  runs,
  serves,
  sleep,
  startDaemon,
  status,
  type,
  until,
  untilStatus,
  well,
} from './nodeLab.ts'
import { alpha, beta, lab, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })
beforeEach(() => {
  for (const node of [alpha, beta]) configure(node, { haCf, haresources: 'alpha svc::web\nbeta svc::db\n' })
})

async function startBoth(): Promise<void> {
  for (const node of [alpha, beta]) startDaemon(lab, node)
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
    startDaemon(lab, alpha)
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
    startDaemon(lab, alpha)
    const alone = await untilStatus(
      alpha,
      'both groups on alpha',
      seen => runs('svc::web', 'alpha')(seen) && runs('svc::db', 'alpha')(seen),
    )
    expect(group(alone, 'svc::db')).toMatchObject({ state: 'alone', because: 'beta died' })
    expect(group(alone, 'svc::db').why).toBe('no other node could take it: beta is dead')
    expect(log(alpha)).toContain('WARN: node beta: is dead (never seen')

    startDaemon(lab, beta) // auto_failback off: its group stays on alpha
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
    startDaemon(lab, beta)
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
    expect(late.err).toContain('still in progress after 0.5 s')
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

describe('auto_failback on', () => {
  test('a group returns to its home after the home has been up for a deadtime', async () => {
    for (const node of [alpha, beta]) configure(node, { haCf: haCf.replace('failback off', 'failback on') })
    await startBoth()
    await powerLoss(lab, alpha)
    await untilStatus(beta, 'web on beta', runs('svc::web', 'beta'))
    await powerOn(alpha)
    await lab.heal('alpha')
    startDaemon(lab, alpha)
    const home = await untilStatus(beta, 'web at home', runs('svc::web', 'alpha'))
    expect(group(home, 'svc::web').because).toBe('alpha is its home and came back (auto_failback)')
    expect(calls(beta)).toEqual(['start db', 'start web', 'stop web'])
    expect(calls(alpha)).toEqual(['start web', 'start web'])
  })
})

describe('a process that ends or hangs', () => {
  test('a manager that is killed and comes back keeps its groups running, and the peer does not notice', async () => {
    await startBoth()
    const before = (await status(alpha))!
    forgetCalls(alpha)
    const since = logMark(beta)
    signal(pidOf(alpha, 'tandemd')!, 'SIGKILL')
    await ended(alpha.daemon!)
    await sleep(500)
    startDaemon(lab, alpha)
    const after = await untilStatus(alpha, 'all well', well)
    expect(after.beat.pid).toBe(before.beat.pid)
    await outlast([alpha, beta], 1_000)
    expect(calls(alpha)).toEqual([])
    expect(since()).not.toMatch(/dead|restart|goes to/)
    expect(group((await status(alpha))!, 'svc::web').epoch).toEqual(group(before, 'svc::web').epoch)
  })

  test('a heartbeat process that is killed is started again, and no group moves', async () => {
    await startBoth()
    const old = pidOf(alpha, 'beat')!
    const since = logMark(beta)
    signal(old, 'SIGKILL')
    await until('a new heartbeat process', patienceMs, () => ![undefined, old].includes(pidOf(alpha, 'beat')))
    const after = await untilStatus(beta, 'the new generation', seen => peer(seen, 'alpha').generation === 2)
    expect(after.state).toBe('ok')
    await outlast([alpha, beta], 500)
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
    expect(since()).toContain('Heartbeat restart on node alpha (generation 2)')
    expect(since()).not.toMatch(/is dead|goes to/)
  })

  test('a node whose manager hangs is reported as sick and keeps its groups', async () => {
    await startBoth()
    const manager = pidOf(alpha, 'tandemd')!
    signal(manager, 'SIGSTOP')
    const sick = await untilStatus(beta, 'alpha sick', seen => peer(seen, 'alpha').state === 'sick').finally(() =>
      wake(manager),
    )
    expect(peer(sick, 'alpha').why).toBe('its heartbeats arrive, but its tandemd does not respond')
    expect(group(sick, 'svc::db').ifDies).toContain(
      'would NOT start elsewhere (alpha does not respond: tandemd hangs or is down there)',
    )
    await untilStatus(beta, 'all well', well)
    await untilStatus(alpha, 'all well', well)
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
  })

  test('the daemon keeps working if the program that reads its output ends', async () => {
    for (const node of [alpha, beta]) startDaemon(lab, node, { reader: 'head -n 1' })
    for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
    expect((await type(alpha, 'takeover')).code).toBe(0)
    expect((await type(alpha, 'status')).code).toBe(0)
  })

  test('SIGTERM hands the groups over at once, tells the peer, and ends both processes', async () => {
    await startBoth()
    const daemon = alpha.daemon!
    const since = logMark(beta)
    signal(pidOf(alpha, 'tandemd')!, 'SIGTERM')
    expect(await ended(daemon)).toBe(0)
    const seen = await untilStatus(beta, 'web on beta', runs('svc::web', 'beta'))
    expect(since()).toContain("info: Received shutdown notice from 'alpha'.")
    expect(since()).not.toContain('node alpha: is dead')
    expect(peer(seen, 'alpha')).toMatchObject({ state: 'dead', leaving: false, links: [] })
    expect(seen.headline).toBe('DEGRADED: alpha is shut down')
    expect(group(seen, 'svc::web').because).toBe('alpha was shutting down')
    expect(log(alpha)).toContain('info: All HA resources relinquished.')
    expect(log(alpha)).toContain('info: alpha Heartbeat shutdown complete.')
    await until('the end of the heartbeat process', patienceMs, () => pidOf(alpha, 'beat') === undefined)
  })

  test('a stop right after the start also ends a heartbeat process that is not connected yet', async () => {
    configure(alpha, { haCf, haresources: '' }) // so that the stop takes less time than the start of the heartbeat process
    startDaemon(lab, alpha)
    await until('a process that will send heartbeats', patienceMs, () => pidOf(alpha, 'beat') !== undefined)
    signal(pidOf(alpha, 'tandemd')!, 'SIGTERM')
    expect(await ended(alpha.daemon!)).toBe(0)
    await until('the end of the heartbeat process', patienceMs, () => pidOf(alpha, 'beat') === undefined)
  })
})
