/**
 * The recipes of etc-examples/, run as written except for their IP addresses. The recipes with databases take minutes and have
 * their own test: npm run suite -- mysql --only nodes,four-nodes.
 */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { group, powerLoss, runs, startNodes, status, untilStatus } from './nodeLab.ts'
import { alpha, beta, lab, useNodes } from './useNodes.ts'

const recipe = (path: string): string => readFileSync(new URL(`../../etc-examples/${path}`, import.meta.url), 'utf8')

useNodes()

test('recipe address-only: the address moves to the other node when its node loses power', async () => {
  const haCf = recipe('address-only/ha.cf').replace('ping 10.0.0.254', `ping ${await lab.gateway()}`)
  const haresources = recipe('address-only/haresources').replace('10.0.0.100', '10.77.0.100')
  await startNodes(lab, [alpha, beta], { haCf, haresources })
  const address = 'IPaddr2::10.77.0.100/24/eth0'
  expect(group((await status(beta))!, address).ifDies).toBe(
    `if alpha dies now: ${address} starts on beta about 5 s later`,
  )
  await powerLoss(lab, alpha)
  await untilStatus(beta, 'the address runs on beta', runs(address, 'beta'), 12_000)
})
