/** A pair with one group, for the tests that run the latest release beside the present code. */
import { expect } from 'vitest'
import { hasAddress, serves, type TestNode, untilStatus, well } from '../integration/nodeTestbed.ts'
import { files, limitMs, timing } from './scenario.ts'

const address = '10.77.0.100'

export const pair = {
  haCf: files.haCf.replace(timing, 'keepalive 300ms\nwarntime 3s\ndeadtime 8s\ninitdead 20s\nsplit_policy take\n'),
  haresources: `alpha name=web ${address}/24/eth0 svc::web\n`,
}

export async function runsOnlyOn(holder: TestNode, other: TestNode): Promise<void> {
  for (const node of [holder, other]) await untilStatus(node, 'all well', well, limitMs)
  expect([serves(holder, 'web'), await hasAddress(holder, address)]).toEqual([true, true])
  expect([serves(other, 'web'), await hasAddress(other, address)]).toEqual([false, false])
}
