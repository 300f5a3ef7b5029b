/** Two nodes with one hardware address on eth0. They hear each other over eth1. */
import { expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { patienceMs, quickPair, startNodes, untilStatus } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'new hosts' })

const files = { haCf: `${quickPair}bcast eth1\n`, haresources: 'alpha 10.77.0.100/24/eth0\n' }
const clash = ({ problems }: Status) => problems.find(({ code }) => code === 'SAME-MAC')

test('both nodes say so, and the command that they name ends it', async () => {
  await startNodes(testbed, [alpha, beta], files)
  await run(inNetwork(beta.host.place, ['ip', 'link', 'set', 'eth0', 'address', alpha.host.mac]))
  const [here, there] = await Promise.all(
    [alpha, beta].map(node => untilStatus(node, 'the error', now => clash(now) !== undefined, patienceMs)),
  )
  expect(here.state).toBe('degraded')
  expect(clash(there)).toEqual(clash(here))
  const { on, command } = clash(here).commands.at(-1)
  expect(on).toBe('beta')
  await run(inNetwork(beta.host.place, ['sh', '-c', command]))
  for (const node of [alpha, beta]) await untilStatus(node, 'the end of the error', now => !clash(now), patienceMs)
})
