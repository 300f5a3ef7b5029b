/**
 * Two nodes, without a ping node that could show which one is cut off. In the first test the heartbeats of one node are lost, in
 * the second one another machine uses its name.
 */
import { cpSync } from 'node:fs'
import { expect, test } from 'vitest'
import {
  configure,
  type Files,
  impatient,
  ip,
  killAll,
  outlast,
  patienceMs,
  quick,
  serves,
  startDaemon,
  startNodes,
  type,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const filesWith = (links: string): Files => ({
  haCf: impatient(`${quick}${links}\nsplit_policy take\nauto_failback off\nnode alpha beta\n`),
  haresources: 'alpha name=web svc::web\nbeta name=db svc::db\n',
})

useNodes({ names: ['alpha', 'beta', 'copy'], eachTest: 'clean hosts' })

test('a node that the other one does not hear stops its groups, and takes none, also after a restart', async () => {
  await startNodes(testbed, [alpha, beta], filesWith('ucast eth1 10.78.0.1\nucast eth1 10.78.0.2'))
  const twice = new Set<string>()
  const look = (): void => {
    for (const name of ['web', 'db']) if (serves(alpha, name) && serves(beta, name)) twice.add(name)
  }
  // A wrong hardware address for beta: the heartbeats of alpha leave, but do not arrive.
  await ip(alpha, 'neigh replace 10.78.0.2 lladdr 02:00:00:00:00:99 dev eth1 nud permanent')
  try {
    await until('both groups on beta', patienceMs, () => {
      look()
      return serves(beta, 'web') && serves(beta, 'db') && !serves(alpha, 'web')
    })
    await killAll(alpha)
    startDaemon(testbed, alpha)
    await untilStatus(alpha, 'the reason', ({ problems }) =>
      problems.some(({ text }) => text.includes('beta is alive, but it does not hear this node')),
    )
    await outlast([alpha, beta], 4_000, look)
    expect([...twice]).toEqual([])
    expect((await type(alpha, 'move', 'db', '--to', 'alpha')).err).toContain('it does not hear this node')
  } finally {
    await ip(alpha, 'neigh del 10.78.0.2 dev eth1')
  }
})

test('a copy of a node, started beside it, runs no groups', async () => {
  const copy = testbed.node('copy')
  const files = filesWith('bcast eth1')
  await startNodes(testbed, [alpha, beta], files)
  cpSync(alpha.stateDir, copy.stateDir, { recursive: true })
  configure(copy, files)
  startDaemon(testbed, { ...copy, name: 'alpha' })
  const seen = await untilStatus(copy, 'the reason', ({ problems }) => problems.some(({ code }) => code === 'ISOLATED'))
  expect(seen.problems.map(({ text }) => text).join()).toContain(
    'another machine has the name and the keys of this node',
  )
  await outlast(copy, 4_000)
  expect([serves(copy, 'web'), serves(copy, 'db')]).toEqual([false, false])
  expect(serves(alpha, 'web')).toBe(true)
  for (const node of [alpha, beta])
    await untilStatus(node, 'the error', ({ headline }) => /^DEGRADED: .* the node name alpha/.test(headline))
})
