/** The last of three nodes goes on alone, after an operator has declared the others lost. */
import { beforeAll, expect, test } from 'vitest'
import { fenceAnswer, fenceCodes } from '../../src/features/drbd/fenceAnswer.ts'
import {
  calls,
  group,
  hasAddress,
  killAll,
  leased,
  outlast,
  patienceMs,
  peer,
  powerLoss,
  powerOn,
  restartBeat,
  restartManager,
  runs,
  shutDown,
  startDaemon,
  startNodes,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

const address = '10.77.0.110'
const name = `${address}/24/eth0`
const command = 'tandem takeover all --accept-lost-nodes --reason WHY'

useNodes({ names: ['alpha', 'beta', 'gamma'] })
beforeAll(async () => {
  const haCf = `${leased}bcast eth0\nauto_failback off\nnode alpha beta gamma\nspare beta gamma\n`
  await startNodes(testbed, [alpha, beta, gamma], { haCf, haresources: `alpha ${name} svc::web\n` })
})

async function typeWhatStatusNames(): Promise<void> {
  const seen = await untilStatus(gamma, 'the advice', now => group(now, name).why?.includes(command) === true)
  expect(group(seen, name).why).toContain('lacks a majority (2 of 3 nodes), because alpha and beta are silent')
  expect(group(seen, name).why).toContain('all writes that were confirmed on alpha or beta and have not reached gamma')
  expect(await type(gamma, 'takeover', 'all')).toMatchObject({ code: 4, err: expect.stringContaining(command) })
  expect(await hasAddress(gamma, address)).toBe(false)
  expect(await type(gamma, ...command.split(' ').slice(1))).toMatchObject({
    code: 0,
    out: expect.stringContaining('active on gamma'),
  })
  expect(await hasAddress(gamma, address)).toBe(true)
}

test('one node is shut down and one dies: the command that status names starts the group on the last one', async () => {
  await shutDown(beta, gamma)
  await powerLoss(testbed, alpha)
  await typeWhatStatusNames()
})

test('the order outlasts a reload and restarts of both daemons, and the handler of DRBD answers', async () => {
  const before = calls(gamma)
  const reload = async () => expect((await type(gamma, 'reload')).code).toBe(0)
  for (const disturb of [reload, () => restartBeat(gamma), () => restartManager(testbed, gamma)]) {
    await disturb()
    await outlast(gamma, 5_000)
    expect(await hasAddress(gamma, address)).toBe(true)
    const seen = await untilStatus(gamma, 'the deaths', now => now.nodes.every(one => one.here || one.death))
    for (const node of ['alpha', 'beta'])
      expect(fenceAnswer(seen, node, 'r0', 0)).toMatchObject({ code: fenceCodes.fenced })
  }
  expect(calls(gamma)).toEqual(before)
}, 120_000)

test('the order ends for the nodes that return, and the group runs on', async () => {
  const before = calls(gamma)
  await powerOn(alpha)
  await testbed.heal('alpha')
  for (const node of [alpha, beta]) startDaemon(testbed, node)
  const seen = await untilStatus(gamma, 'all well', well)
  expect([peer(seen, 'alpha').lost, peer(seen, 'beta').lost]).toEqual([undefined, undefined])
  expect(runs(name, 'gamma')(seen)).toBe(true)
  expect(calls(gamma)).toEqual(before)
})

test('the next loss of the quorum needs a new order, also after a restart', async () => {
  for (const node of [alpha, beta]) await powerLoss(testbed, node)
  await until('the release of the address', patienceMs, async () => !(await hasAddress(gamma, address)))
  await killAll(gamma)
  startDaemon(testbed, gamma)
  await typeWhatStatusNames()
})
