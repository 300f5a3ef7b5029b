/** A node that is not ready to start a group: its peer knows that, and no order stops the running group for it. */
import { beforeAll, expect, test } from 'vitest'
import { group, hasAddress, ip, quickPair, startNodes, type, untilStatus, well } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const address = 'IPaddr2::10.78.0.99/24/eth1'

useNodes()
beforeAll(async () => {
  await startNodes(testbed, [alpha, beta], { haCf: quickPair, haresources: `alpha ${address}\n` })
})

test('a takeover to a node that is not ready is refused without stopping the group, and works after the repair', async () => {
  await ip(beta, 'link set eth1 down')
  const taken = await type(beta, 'takeover', 'all')
  expect(taken).toMatchObject({ code: 4 })
  expect(taken.err).toContain(
    `${address} runs on alpha, and beta could not start it ("tandem status" shows what is missing)`,
  )
  expect(await hasAddress(alpha, '10.78.0.99')).toBe(true)

  const onAlpha = await untilStatus(alpha, 'the group alone', status => group(status, address).state === 'alone')
  const why = 'beta could not start it; to see what is missing, type there: tandem status'
  expect(group(onAlpha, address)).toMatchObject({
    why: `no other node could take it: ${why}`,
    ifDies: expect.stringContaining(why),
  })
  const onBeta = await untilStatus(beta, 'the warning on beta', status =>
    status.problems.some(({ code }) => code === 'READY'),
  )
  expect(onBeta.problems.map(({ text }) => text).join('\n')).toContain('eth1 is down; type: ip link set eth1 up')
  expect(await type(alpha, 'standby')).toMatchObject({ code: 4, err: expect.stringContaining('--accept-outage') })

  await ip(beta, 'link set eth1 up')
  expect(await type(beta, 'takeover', 'all')).toMatchObject({ code: 0, err: '' })
  expect(await hasAddress(beta, '10.78.0.99')).toBe(true)
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
})
