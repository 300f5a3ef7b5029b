/**
 * The image of a cloud adds the service address too, without a lease: cloud-init with the mask of the subnet, Amazon Linux with /32.
 * The hosts have their own address from DHCP there.
 */
import { describe, expect, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import {
  configure,
  hasAddress,
  ip,
  leased,
  patienceMs,
  pidOf,
  runs,
  startDaemon,
  startNodes,
  type TestNode,
  type,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const address = '10.77.0.100'
const files = {
  haCf: `${leased}bcast eth1\nauto_failback off\nsplit_policy take\nnode alpha beta\n`,
  haresources: `alpha name=web ${address}/24/eth0\n`,
}

const start = (): Promise<void> => startNodes(testbed, [alpha, beta], files, runs('web', 'alpha'))
const untilGone = (node: TestNode): Promise<void> =>
  until(`the end of the address on ${node.name}`, patienceMs, async () => !(await hasAddress(node, address)))
const hasPermanentCopy = async (node: TestNode): Promise<boolean> =>
  (await ip(node, '-o addr show'))
    .split('\n')
    .some(line => line.includes(` ${address}/`) && /valid_lft forever/.test(line))

useNodes({ eachTest: 'new hosts' })

describe.each([24, 32])('a permanent copy with the mask /%i', { timeout: 4 * patienceMs }, prefix => {
  const addCopy = (node: TestNode): Promise<string> => ip(node, `addr replace ${address}/${prefix} dev eth0`)

  test('that a node has at its start counts as the running group, and gets a lease', async () => {
    await addCopy(beta)
    await startNodes(testbed, [alpha, beta], files, runs('web', 'beta'))
    await until('a lease', patienceMs, async () => !(await hasPermanentCopy(beta)))
    expect([await hasAddress(alpha, address), await hasAddress(beta, address)]).toEqual([false, true])
  })

  test('that appears on the waiting node is removed', async () => {
    await start()
    await addCopy(beta)
    await untilGone(beta)
    await untilStatus(alpha, 'web on alpha', runs('web', 'alpha'))
  })

  test('on the active node leaves with the group', async () => {
    await start()
    await addCopy(alpha)
    await type(alpha, 'move', 'web', '--to', 'beta')
    await untilStatus(beta, 'web on beta', runs('web', 'beta'))
    expect(await hasAddress(alpha, address)).toBe(false)
  })

  test('on the active node does not outlast the lease', async () => {
    await start()
    await addCopy(alpha)
    await until('a lease for each copy', patienceMs, async () => !(await hasPermanentCopy(alpha)))
    for (const pid of [pidOf(alpha, 'tandemd'), pidOf(alpha, 'beat')]) signal(pid!, 'SIGKILL')
    await until('the address on beta', patienceMs, () => hasAddress(beta, address))
    expect(await hasAddress(alpha, address)).toBe(false)
  })
})

test('a copy that came before the answer of DHCP stays, and the status says how to remove it', {
  timeout: 4 * patienceMs,
}, async () => {
  await ip(beta, 'addr flush dev eth0')
  await ip(beta, `addr add ${address}/24 dev eth0`)
  await ip(beta, `addr add ${beta.host.address}/24 dev eth0 valid_lft 3600 preferred_lft 3600`)
  for (const node of [alpha, beta]) configure(node, files)
  for (const node of [alpha, beta]) startDaemon(testbed, node)
  await untilStatus(beta, 'the advice', status => JSON.stringify(status).includes(`ip addr del ${address}/24 dev eth0`))
  expect(await hasAddress(beta, address)).toBe(true)
})
