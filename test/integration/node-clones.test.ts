/** Two nodes with one hardware address on eth0. They hear each other over eth1. */
import { expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { beforeRecords, history, withRelease } from '../released/releases.ts'
import {
  configure,
  log,
  outlast,
  patienceMs,
  quickPair,
  startDaemon,
  startNodes,
  untilStatus,
  well,
} from './nodeTestbed.ts'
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

test('0.3.0 reads the heartbeats that name hardware addresses', needs(history(beforeRecords)), async () => {
  const old = withRelease(testbed, beforeRecords)
  for (const node of [alpha, beta]) configure(node, files)
  startDaemon(testbed, alpha)
  startDaemon(old, beta)
  for (const node of [alpha, beta]) await untilStatus(node, 'the start', well, patienceMs)
  await outlast([alpha, beta], 12_000)
  const { beat } = await untilStatus(beta, 'all well', well)
  expect(beat.refused).toEqual({})
  expect(log(beta)).not.toMatch(/alpha.* dead/)
})
