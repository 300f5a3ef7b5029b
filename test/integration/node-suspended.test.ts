/** Disarmed fail-over and groups in maintenance. Heartbeats use eth0; the service address and the ping node are on eth1. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { signal } from '../hosts/shell.ts'
import {
  behave,
  calls,
  configure,
  ended,
  forgetCalls,
  freeze,
  group,
  hasAddress,
  ip,
  killAll,
  leased,
  log,
  logFromNow,
  outlast,
  pidOf,
  powerLoss,
  powerOn,
  renewerOf,
  runs,
  serves,
  startDaemon,
  startNodes,
  status,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const vip = '10.78.0.100'
const web = `IPaddr2::${vip}/24/eth1`
const deadtimeMs = 4_000
let haCf: string

useNodes({ eachTest: 'clean hosts' })

beforeEach(async () => {
  const gateway = await testbed.gateway()
  haCf = `${leased}ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nauto_failback off\nnode alpha beta\nping ${gateway}\n`
  for (const node of [alpha, beta]) {
    behave(node, 'web.up')
    for (const length of [24, 32]) await ip(node, `addr del ${vip}/${length} dev eth1`).catch(() => '')
  }
  await startNodes(testbed, [alpha, beta], { haCf, haresources: `alpha ${web} svc::web\n` }, runs(web, 'alpha'))
  for (const node of [alpha, beta]) forgetCalls(node)
})

const confirmed = (seen: Status): boolean => seen.suspended?.unconfirmed.length === 0

test('while fail-over is disarmed, an outage of the switch for three deadtimes moves no group, even if the peer is restarted', async () => {
  const planned = await type(alpha, 'disarm', '--for', '2m', '--reason', 'switch', '--dry-run')
  expect(planned).toMatchObject({ code: 0, out: expect.stringContaining('these nodes have saved it too: beta') })
  const ordered = await type(alpha, 'disarm', '--for', '2m', '--reason', 'switch')
  expect(ordered).toMatchObject({ code: 0, out: expect.stringContaining('ends by itself at about ') })
  expect(log(beta)).toContain('fail-over is disarmed for')
  for (const node of [alpha, beta]) await untilStatus(node, 'disarm confirmed by the peer', confirmed)
  expect(JSON.parse(readFileSync(join(beta.stateDir, 'state.json'), 'utf8'))).toHaveProperty('suspension.counter', 1)

  for (const node of [alpha, beta]) await testbed.cut(node.name)
  const pid = pidOf(beta, 'tandemd')!
  const daemon = beta.daemon!
  signal(pid, 'SIGKILL')
  await ended(daemon)
  startDaemon(testbed, beta)
  await outlast([alpha, beta], 3 * deadtimeMs, async () => expect(await hasAddress(alpha, vip)).toBe(true))
  expect([serves(alpha, 'web'), await hasAddress(beta, vip), serves(beta, 'web')]).toEqual([true, false, false])
  const seen = await untilStatus(beta, 'alpha dead', ({ nodes }) => nodes.some(({ state }) => state === 'dead'))
  expect(seen.suspended?.disarmed).toMatchObject({ by: 'alpha' })
  expect(seen.problems.map(({ code }) => code)).toContain('DISARMED')

  for (const node of [alpha, beta]) await testbed.heal(node.name)
  const again = await untilStatus(
    alpha,
    'all nodes up, disarm confirmed',
    seen => confirmed(seen) && seen.nodes.every(({ state }) => state === 'up'),
  )
  expect(again).toMatchObject({ state: 'degraded', groups: [{ state: 'alone' }] })
  expect(again.headline).toBe('DEGRADED: fail-over is disarmed')
  const shown = await type(alpha, 'status')
  expect(shown).toMatchObject({ code: 6, out: expect.stringContaining('ordered on alpha: switch') })
  expect((await type(alpha, 'explain', web)).out.replace(/\s+/g, ' ')).toContain('fail-over is disarmed for another')
  const history = await type(alpha, 'history', '--state-dir', alpha.stateDir)
  expect(history.out.replace(/\s+/g, ' ')).toContain('fail-over is disarmed for 2')
  await untilStatus(beta, 'alpha heard again', ({ nodes }) => nodes.every(({ state }) => state === 'up'))
  expect(await type(beta, 'arm')).toMatchObject({ code: 0, out: 'fail-over is armed\n' })
  await untilStatus(alpha, 'fail-over armed', ({ suspended, state }) => suspended === undefined && state === 'ok')
  expect([...calls(alpha), ...calls(beta)]).toEqual([])
})

test('a group in maintenance is neither stopped at shutdown nor taken over after a crash, until an operator accepts the risk', async () => {
  // An address lease that is longer than a restart of the daemon on a busy machine: nothing renews it meanwhile.
  for (const node of [alpha, beta]) {
    configure(node, {
      haCf: haCf.replace('deadtime 4s', 'deadtime 14s').replace(/initdead .*/, 'initdead 15s'),
      haresources: `alpha ${web} svc::web\n`,
    })
    expect((await type(node, 'reload')).code).toBe(0)
  }
  await untilStatus(beta, 'all well', well)
  await untilStatus(alpha, 'the longer lease', seen => group(seen, web).resources.some(({ leaseS = 0 }) => leaseS > 6))
  expect(await type(beta, 'maintenance', 'on', web, '--for', '10m')).toMatchObject({ code: 0 })
  expect(await type(alpha, 'standby')).toMatchObject({
    code: 4,
    err: expect.stringContaining(`tandem maintenance off ${web}`),
  })
  const daemon = alpha.daemon!
  const since = logFromNow(alpha)
  signal(pidOf(alpha, 'tandemd')!, 'SIGTERM')
  await ended(daemon)
  expect(since()).toContain(`groups in maintenance keep running here: ${web}`)
  expect(serves(alpha, 'web')).toBe(true)
  await killAll(alpha)
  startDaemon(testbed, alpha)
  await untilStatus(alpha, 'the group still on alpha', runs(web, 'alpha'))

  await powerLoss(testbed, alpha)
  await untilStatus(beta, 'alpha is dead', ({ nodes }) => nodes.some(({ state }) => state === 'dead'), 30_000)
  await outlast(beta, deadtimeMs)
  expect([await hasAddress(beta, vip), serves(beta, 'web')]).toEqual([false, false])
  expect(await type(beta, 'maintenance', 'off', web)).toMatchObject({
    code: 0,
    out: expect.stringContaining('alpha has not received this change yet'),
  })
  expect(await type(beta, 'takeover')).toMatchObject({
    code: 4,
    err: expect.stringContaining('tandem arm --accept-two-holders'),
  })
  expect((await type(beta, 'arm', '--accept-two-holders', '--reason', 'it is off')).code).toBe(0)
  await untilStatus(beta, 'the group on beta', runs(web, 'beta'))
  expect((await status(beta))?.suspended).toBeUndefined()
  await powerOn(alpha)
})

test('in maintenance, the address returns after a pause of its host, but not after an operator has removed it', async () => {
  expect(await type(alpha, 'maintenance', 'on', web, '--for', '10m')).toMatchObject({ code: 0 })
  const since = logFromNow(alpha)
  async function pauseAlpha(): Promise<void> {
    const thaw = freeze([pidOf(alpha, 'tandemd')!, pidOf(alpha, 'beat')!, ...renewerOf(alpha)])
    await outlast(beta, 1.5 * deadtimeMs).finally(thaw)
  }
  await pauseAlpha()
  await until('the address is back', 30_000, () => since().includes(`${vip} is back on eth1`))
  expect([await hasAddress(alpha, vip), await hasAddress(beta, vip)]).toEqual([true, false])

  await ip(alpha, `addr flush dev eth1 to ${vip}/32`)
  await until('the removal is noticed', 30_000, () => since().includes('by another program'))
  await pauseAlpha()
  await outlast([alpha, beta], deadtimeMs)
  expect([await hasAddress(alpha, vip), await hasAddress(beta, vip)]).toEqual([false, false])
  expect(JSON.stringify((await status(alpha))?.problems)).not.toContain('firewall')
  expect(await type(alpha, 'maintenance', 'off')).toMatchObject({ code: 0 })
  await untilStatus(alpha, 'all well', well)
  expect(await hasAddress(alpha, vip)).toBe(true)
  expect(log(alpha)).toContain(`ordered here: maintenance off, by the user `)
}, 120_000)
