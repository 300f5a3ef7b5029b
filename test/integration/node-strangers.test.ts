/** A host outside the cluster has the same service address, for example a server that was replaced, or because of a typing error. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import {
  ended,
  hasAddress,
  ip,
  leased,
  logFromNow,
  outlast,
  patienceMs,
  pidOf,
  powerLoss,
  restartManager,
  runs,
  startDaemon,
  startNodes,
  status,
  type TestNode,
  until,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const address = '10.77.0.100'
const name = `${address}/24/eth0`
/** The host outside the cluster. */
let outsider: TestNode
let hardwareAddress: string

useNodes({ names: ['alpha', 'beta', 'outsider'], eachTest: 'new hosts' })
beforeEach(async () => {
  outsider = testbed.node('outsider')
  hardwareAddress = outsider.host.mac
  const links = ['ucast eth0 10.77.0.1', 'ucast eth0 10.77.0.2', 'ucast eth1 10.78.0.1', 'ucast eth1 10.78.0.2']
  const haCf = `${leased}${links.join('\n')}\nauto_failback off\nnode alpha beta\nping ${await testbed.gateway()}\n`
  await startNodes(testbed, [alpha, beta], { haCf, haresources: `alpha ${name}\n` }, runs(name, 'alpha'))
  // Until then every answer counts as that of alpha.
  await until('the hardware address of alpha', 20_000, () => existsSync(join(beta.runDir, 'peers/alpha.json')))
})

/** Checks only once a second: on a busy machine, more load would delay the answers to the check of the silent node. */
const untilTakenOver = (): Promise<void> =>
  until('the service address on beta', 40_000, () => hasAddress(beta, address), 1_000)

/** Waits until status and log name the other host. */
async function untilReported(since: () => string): Promise<void> {
  const text = `${address} is also used by a host that is not a node of this cluster (hardware address ${hardwareAddress}, on eth0)`
  await until('the warning about the other host', patienceMs, async () =>
    (await status(beta))!.problems.some(problem => problem.text.includes(text)),
  )
  await expect.poll(since).toContain(text)
}

test('the remaining node keeps the service address, also during a restart of its manager', async () => {
  const since = logFromNow(beta)
  await powerLoss(testbed, alpha)
  await untilTakenOver()
  await ip(outsider, `addr add ${address}/24 dev eth0`)
  await untilReported(since)
  await restartManager(testbed, beta)
  await outlast(beta, 6_000)
  await untilTakenOver() // if the restart took longer than the address lease, the address is started again
  expect(since()).not.toMatch(/Both alpha and this node/)
})

test('the remaining node brings back an address that it loses just after a restart of its manager', async () => {
  await powerLoss(testbed, alpha)
  await untilTakenOver()
  await until('the saved move', patienceMs, () =>
    readFileSync(join(beta.stateDir, 'state.json'), 'utf8').includes('owner-dead'),
  )
  signal(pidOf(beta, 'tandemd')!, 'SIGUSR2')
  await ended(beta.daemon!)
  await ip(beta, `addr replace ${address}/32 dev eth0 valid_lft 30 preferred_lft 0`) // however long the restart takes
  const since = logFromNow(beta)
  startDaemon(testbed, beta)
  await until('the first check', 20_000, () => since().includes('status: done'))
  await ip(beta, `addr flush dev eth0 to ${address}`)
  await untilTakenOver()
})

test('the peer takes over the service address although the other host answers for it', async () => {
  const since = logFromNow(beta)
  await ip(outsider, `addr add ${address}/24 dev eth0`)
  await outlast(beta, 1_000)
  await powerLoss(testbed, alpha)
  await untilTakenOver()
  await untilReported(since)
})
