/** Split policy `ask` on two nodes with a ping node. Heartbeats use eth0; service addresses and the ping node are on eth1. */
import { beforeEach, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { inNetwork } from '../hosts/place.ts'
import { run, until } from '../hosts/shell.ts'
import {
  behave,
  configure,
  group,
  hasAddress,
  ip,
  key,
  killAll,
  leased,
  log,
  logFromNow,
  misbehave,
  outlast,
  patienceMs,
  port,
  powerLoss,
  runs,
  serves,
  startDaemon,
  startNodes,
  status,
  type,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const vip = '10.78.0.100'
/** The address of the second group, which has no other resource. */
const secondVip = '10.78.0.101'
const deadtimeMs = 4_000

useNodes({ eachTest: 'clean hosts' })

beforeEach(async () => {
  const gateway = await testbed.gateway()
  const ipfail = 'deadping 2s\nrespawn hacluster /usr/lib/heartbeat/ipfail\n'
  const haCf = `${leased}${ipfail}ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nauto_failback off\nnode alpha beta\nping ${gateway}\n`
  for (const node of testbed.nodes.values()) {
    // The test before may have left the service running.
    behave(node, 'web.up')
    for (const address of [vip, secondVip])
      for (const length of [24, 32]) await ip(node, `addr del ${address}/${length} dev eth1`).catch(() => '')
  }
  const haresources = `alpha IPaddr2::${vip}/24/eth1 svc::web\nalpha IPaddr2::${secondVip}/24/eth1\n`
  await startNodes(testbed, testbed.nodes.values(), { haCf, haresources }, runs(`IPaddr2::${vip}/24/eth1`, 'alpha'))
})

const holders = async (address = vip): Promise<string[]> => {
  const held: string[] = []
  for (const node of testbed.nodes.values()) if (await hasAddress(node, address)) held.push(node.name)
  return held
}

test('a cut heartbeat link moves no group if the peer answers on the service network, and a takeover is refused', async () => {
  await testbed.cut('alpha', 'eth0')
  await until('beta detects that alpha is alive', patienceMs, () =>
    log(beta).includes('sends no heartbeats and may be alive'),
  )
  await outlast([alpha, beta], deadtimeMs)
  expect(await holders()).toEqual(['alpha'])
  expect(serves(alpha, 'web')).toBe(true)
  expect(serves(beta, 'web')).toBe(false)
  const refused = await type(beta, 'takeover')
  expect(refused.code).not.toBe(0)
  expect(refused.err).toContain('--accept-two-holders --reason')
  expect((await status(alpha))?.groups[0]?.on).toEqual(['alpha'])
})

test('a node that was started with another key takes nothing, and names the key instead of a way to force a takeover', async () => {
  await killAll(beta)
  configure(beta, { authkeys: key('6') })
  const since = logFromNow(beta)
  startDaemon(testbed, beta)
  await until('beta detects that alpha is alive', patienceMs, () =>
    since().includes('sends no heartbeats and may be alive'),
  )
  const refused = await type(beta, 'takeover')
  expect(refused.code).not.toBe(0)
  expect(refused.err).toContain('make authkeys equal on the nodes that run groups')
  expect(`${refused.err}${(await type(beta, 'status', '-v')).out}`).not.toContain('--accept')
  expect([await holders(), serves(alpha, 'web')]).toEqual([['alpha'], true])
})

test('a node that is cut off from peer and ping node stops its groups before the peer starts them', async () => {
  await testbed.cut('alpha')
  let onBoth = 0
  let onNone = false
  await until('the address on beta only', patienceMs, async () => {
    const held = await holders()
    if (held.length > 1) onBoth++
    onNone ||= held.length === 0
    return held.length === 1 && held[0] === 'beta'
  })
  expect({ onBoth, onNone }).toEqual({ onBoth: 0, onNone: true })
  expect(serves(alpha, 'web')).toBe(false)
  expect(log(alpha)).toContain('isolated: this node reaches neither its peer nor a ping node')

  const since = logFromNow(alpha)
  await testbed.heal('alpha')
  await untilStatus(alpha, 'alpha reports the group on beta', runs(`IPaddr2::${vip}/24/eth1`, 'beta'))
  await until('the log message of alpha', patienceMs, () => since().includes('no longer isolated'))
  expect(serves(beta, 'web')).toBe(true)
})

test('the peer takes over after deadtime if the active node loses power', async () => {
  const since = logFromNow(beta)
  await powerLoss(testbed, alpha)
  await untilStatus(beta, 'the group on beta', runs(`IPaddr2::${vip}/24/eth1`, 'beta'))
  expect(await hasAddress(beta, vip)).toBe(true)
  expect(since()).not.toContain('sends no heartbeats and may be alive')
})

test('the peer does not take over if only the daemons of the active node died, until an operator accepts the risk', async () => {
  const since = logFromNow(beta)
  await killAll(alpha)
  await until('the end of the address lease', patienceMs, async () => !(await hasAddress(alpha, vip)))
  await until('beta detects that alpha is alive', patienceMs, () =>
    since().includes('sends no heartbeats and may be alive'),
  )
  await outlast(beta, 2 * deadtimeMs)
  expect(await hasAddress(beta, vip)).toBe(false)
  const { err } = await type(beta, 'takeover')
  expect(err).toContain('this node cannot check what still runs there')
  expect((await type(beta, 'takeover', '--accept-two-holders')).err).toContain('requires --reason TEXT')
  const taken = await type(beta, 'takeover', '--accept-two-holders', '--reason', 'seen that it is stopped')
  expect(taken.code).toBe(0)
  expect(await hasAddress(beta, vip)).toBe(true)
  expect((await type(beta, 'history')).out).toContain('seen that it is stopped')
})

test('after a complete cut between the nodes, an address that both hold is released by the node that is not its home', async () => {
  const isolate = async (isolated: 'on' | 'off'): Promise<void> => {
    for (const { name } of testbed.nodes.values())
      await run(inNetwork(testbed.lan, ['bridge', 'link', 'set', 'dev', port(name, 'eth1'), 'isolated', isolated]))
  }
  await isolate('on')
  await testbed.cut('alpha', 'eth0')
  await until('the address on both nodes', patienceMs, async () => (await holders(secondVip)).length === 2)
  await isolate('off')
  await until('the address on alpha only', patienceMs, async () => {
    return (await holders(secondVip)).join() === 'alpha'
  })
  expect(log(beta)).toContain('alpha is its home, and both nodes had its address')
  expect(await holders(), 'the group with a service still runs on both nodes').toHaveLength(2)
})

test('a group moves to the node that reaches more ping nodes, and stays there', async () => {
  const name = `IPaddr2::${vip}/24/eth1`
  await untilStatus(beta, 'both nodes reach the ping node', seen => !seen.problems.some(({ code }) => code === 'PINGS'))
  // A wrong hardware address: only alpha cannot reach the gateway.
  await ip(alpha, 'neigh replace 10.78.0.254 lladdr 02:00:00:00:00:99 dev eth1 nud permanent')
  try {
    await untilStatus(beta, 'the number of ping nodes that each node reaches', ({ problems }) =>
      problems.some(({ text }) => text === 'alpha reaches 0 of 1 ping nodes, beta reaches 1'),
    )
    await untilStatus(beta, 'the group on beta', runs(name, 'beta'))
  } finally {
    await ip(alpha, 'neigh del 10.78.0.254 dev eth1')
  }
  expect([await hasAddress(alpha, vip), await hasAddress(beta, vip)]).toEqual([false, true])
  const explained = (await type(alpha, 'explain', name)).out.replace(/\s+/g, ' ')
  expect(explained).toContain('alpha reached fewer ping nodes than beta')
  expect(explained).toContain('reaches 0 ping nodes, group running beta up, reaches 1 ping node')
  await untilStatus(
    beta,
    'both nodes reach the ping node again',
    seen => !seen.problems.some(({ code }) => code === 'PINGS'),
  )
  await outlast([alpha, beta], deadtimeMs)
  expect(group((await status(beta))!, `IPaddr2::${vip}/24/eth1`)).toMatchObject({ on: ['beta'], epoch: { counter: 1 } })
})

test('a group moves to the peer if its service interface loses its carrier, and status shows that', async () => {
  const setCable = (state: 'up' | 'down') =>
    run(inNetwork(testbed.lan, ['ip', 'link', 'set', port('alpha', 'eth1'), state]))
  const hasWarning = (seen: Status) => seen.problems.some(({ text }) => text.startsWith('eth1 has no carrier'))
  await setCable('down')
  try {
    await untilStatus(alpha, 'the warning on alpha', hasWarning)
    await untilStatus(beta, 'the warning on beta', seen => seen.problems.some(({ code }) => code === 'CARRIER'))
    await untilStatus(beta, 'the group on beta', runs(`IPaddr2::${vip}/24/eth1`, 'beta'))
  } finally {
    await setCable('up')
  }
  expect([await hasAddress(alpha, vip), await hasAddress(beta, vip)]).toEqual([false, true])
  expect((await type(beta, 'history')).out).toContain('alpha had no carrier for its addresses')
  await untilStatus(alpha, 'no warning', seen => !hasWarning(seen))
  await outlast([alpha, beta], deadtimeMs)
  expect(group((await status(beta))!, `IPaddr2::${vip}/24/eth1`)).toMatchObject({ on: ['beta'], epoch: { counter: 1 } })
})

test('status warns if a stop takes too long for deadtime, also after a restart of the manager', async () => {
  misbehave(alpha, 'web.stop-slow')
  expect((await type(beta, 'takeover')).code).toBe(0)
  const slow = (seen: Status) => seen.problems.find(({ code }) => code === 'SLOW-STOP')
  const seen = await untilStatus(alpha, 'the warning', one => slow(one) !== undefined)
  expect(slow(seen)).toMatchObject({
    text: expect.stringMatching(/ took 3.* to stop here/),
    fix: expect.stringMatching(/^write deadtime 5 /),
  })
  await killAll(alpha)
  startDaemon(testbed, alpha)
  await untilStatus(alpha, 'the warning after the restart', one => slow(one) !== undefined)
})
