/**
 * The recipes of etc-examples/, run as written except for their IP addresses. The recipes with databases take minutes and have
 * their own test: npm run suite -- mysql --only nodes,four-nodes.
 */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { group, hasAddress, powerLoss, runs, startNodes, untilStatus } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const recipe = (path: string): string => readFileSync(new URL(`../../etc-examples/${path}`, import.meta.url), 'utf8')

useNodes()

test('recipe address-only: the address moves to the other node within 12 s when its node loses power', async () => {
  const haCf = recipe('address-only/ha.cf').replace('ping 10.0.0.254', `ping ${await testbed.gateway()}`)
  const haresources = recipe('address-only/haresources').replace('10.0.0.100', '10.77.0.100')
  await startNodes(testbed, [alpha, beta], { haCf, haresources })
  const address = 'IPaddr2::10.77.0.100/24/eth0'
  const promise = `if alpha dies now: ${address} starts on beta about 5 s later`
  await untilStatus(beta, promise, seen => group(seen, address).ifDies === promise)
  await powerLoss(testbed, alpha)
  await untilStatus(beta, 'the address runs on beta', runs(address, 'beta'))
  expect(await hasAddress(beta, '10.77.0.100')).toBe(true)
  const { lastFailover } = await untilStatus(beta, 'its time', seen => seen.lastFailover?.tookS !== undefined)
  expect(lastFailover!.tookS).toBeLessThan(12)
})
