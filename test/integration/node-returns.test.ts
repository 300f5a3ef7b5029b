/** Two nodes of which one goes and comes back: failback, restart of the daemons, and shutdown. */
import { beforeEach, describe, expect, test } from 'vitest'
import { signal, wake } from '../hosts/shell.ts'
import {
  calls,
  configure,
  ended,
  forgetCalls,
  group,
  quickPair as haCf,
  log,
  logFromNow,
  outlast,
  patienceMs,
  peer,
  pidOf,
  powerLoss,
  powerOn,
  runs,
  sleep,
  startDaemon,
  status,
  type,
  until,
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

describe('auto_failback on', () => {
  test('a group returns to its home after the home has been up for a deadtime', async () => {
    for (const node of [alpha, beta]) configure(node, { haCf: haCf.replace('failback off', 'failback on') })
    await startBoth()
    await powerLoss(testbed, alpha)
    await untilStatus(beta, 'web on beta', runs('svc::web', 'beta'))
    await powerOn(alpha)
    await testbed.heal('alpha')
    startDaemon(testbed, alpha)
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
    const since = logFromNow(beta)
    signal(pidOf(alpha, 'tandemd')!, 'SIGKILL')
    await ended(alpha.daemon!)
    await sleep(500)
    startDaemon(testbed, alpha)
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
    const since = logFromNow(beta)
    signal(old, 'SIGKILL')
    // Each status of alpha is one that it would tell beta of.
    await until('a new heartbeat process', patienceMs, async () => {
      const { beat } = (await status(alpha))!
      return beat.state === 'up' && beat.pid !== old
    })
    const after = await untilStatus(beta, 'the new generation', seen => peer(seen, 'alpha').generation === 2)
    expect(after.causes).toEqual([])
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
    for (const node of [alpha, beta]) startDaemon(testbed, node, { reader: 'head -n 1' })
    for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
    expect((await type(alpha, 'takeover')).code).toBe(0)
    expect((await type(alpha, 'status')).code).toBe(0)
  })

  test('SIGTERM hands the groups over at once, tells the peer, and ends both processes', async () => {
    await startBoth()
    const daemon = alpha.daemon!
    const since = logFromNow(beta)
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
    startDaemon(testbed, alpha)
    await until('a process that will send heartbeats', patienceMs, () => pidOf(alpha, 'beat') !== undefined)
    signal(pidOf(alpha, 'tandemd')!, 'SIGTERM')
    expect(await ended(alpha.daemon!)).toBe(0)
    await until('the end of the heartbeat process', patienceMs, () => pidOf(alpha, 'beat') === undefined)
  })
})
