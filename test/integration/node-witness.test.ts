/** Two nodes and a witness, which has no haresources and no scripts. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import {
  calls,
  configure,
  group,
  hasAddress,
  outlast,
  patienceMs,
  powerLoss,
  powerOn,
  restartBeat,
  restartManager,
  runs,
  silentFor,
  startDaemon,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

const address = '10.77.0.110'
const name = `${address}/24/eth0`
const haCf =
  'keepalive 500ms\nwarntime 3s\ndeadtime 8s\ninitdead 12s\nbcast eth0\nauto_failback off\nnode alpha beta\nwitness gamma\n'

useNodes({ names: ['alpha', 'beta', 'gamma'] })
beforeAll(async () => {
  for (const node of [alpha, beta]) configure(node, { haCf, haresources: `alpha ${name} svc::web\n` })
  configure(gamma, { haCf })
  for (const file of ['haresources', 'resource.d'])
    rmSync(join(gamma.configDir, file), { recursive: true, force: true })
  for (const node of [alpha, beta, gamma]) startDaemon(testbed, node)
  for (const node of [alpha, beta, gamma]) await untilStatus(node, 'the start', well, 60_000)
}, 120_000)

async function boot(node: TestNode): Promise<void> {
  await powerOn(node)
  await testbed.heal(node.name)
  startDaemon(testbed, node)
}

test('the witness says what it is, and takes no orders about groups', async () => {
  expect((await type(gamma, 'status', '-v')).out).toContain('witness: votes, runs no groups')
  expect(await type(gamma, 'standby')).toMatchObject({
    code: 4,
    err: expect.stringContaining(
      'this node is the witness: it votes and runs no groups; give the order on alpha or beta',
    ),
  })
  expect((await type(alpha, 'move', name, '--to', 'gamma')).err).toContain('gamma is the witness')
})

test('beta is away, and the witness is restarted: alpha keeps its groups', async () => {
  await powerLoss(testbed, beta)
  await untilStatus(gamma, 'the death of beta', seen => seen.nodes.some(({ state }) => state === 'dead'))
  await outlast([alpha, gamma], 2_000)
  await powerLoss(testbed, gamma)
  await outlast(alpha, silentFor('gamma', 12_000))
  expect(await hasAddress(alpha, address)).toBe(true)
  await boot(gamma)
  await boot(beta)
  for (const node of [alpha, beta, gamma]) await untilStatus(node, 'all well', well, 40_000)
  expect(await hasAddress(alpha, address)).toBe(true)
})

test('both other hosts are away, and both daemons of alpha are restarted: it keeps its groups', async () => {
  await powerLoss(testbed, beta)
  await untilStatus(gamma, 'the death of beta', seen => seen.nodes.some(({ state }) => state === 'dead'))
  await outlast([alpha, gamma], 2_000)
  await powerLoss(testbed, gamma)
  await restartBeat(alpha)
  await restartManager(testbed, alpha)
  await untilStatus(
    alpha,
    'two deaths',
    seen => seen.nodes.filter(({ state }) => state === 'dead').length === 2,
    30_000,
  )
  expect(await hasAddress(alpha, address)).toBe(true)
  expect(calls(alpha).join('\n')).not.toContain('stop')
  await boot(gamma)
  await boot(beta)
  for (const node of [alpha, beta, gamma]) await untilStatus(node, 'all well', well, 40_000)
})

test('alpha is cut off from both others: it stops its groups, and beta takes them over', async () => {
  // No pause: from the moment of this promise on, the take-over must come.
  await untilStatus(beta, 'the promise', seen => group(seen, name).takeover?.promised === true)
  await testbed.cut('alpha')
  await until('the release of the address', patienceMs, async () => !(await hasAddress(alpha, address)))
  expect(await hasAddress(beta, address)).toBe(false)
  await untilStatus(beta, 'the group on beta', runs(name, 'beta'), 30_000)
  expect(await hasAddress(beta, address)).toBe(true)
})
