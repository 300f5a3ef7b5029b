/** Three nodes with a one-way cut: alpha hears beta, but beta does not hear alpha. */
import { beforeAll, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { ip, quick, startNodes, type, untilStatus } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ names: ['alpha', 'beta', 'gamma'] })
beforeAll(async () => {
  const ucasts = [1, 2, 3].map(n => `ucast eth1 10.78.0.${n}`).join('\n')
  const haCf = `${quick}${ucasts}\nauto_failback off\nnode alpha beta gamma\nspare alpha beta\n`
  await startNodes(testbed, testbed.nodes.values(), { haCf, haresources: 'gamma svc::web\n' })
})

const showLinks = (name: string) => type(testbed.node(name), 'status', '--links')

test('without a cut, status --links reports that all nodes hear each other', async () => {
  const { code, out } = await showLinks('alpha')
  expect(code).toBe(0)
  expect(out).toContain('all nodes hear each other')
  expect(out).toMatch(/\nbeta +ucast eth1 10\.78\.0\.2 +up +\S+ % /)
})

const problem = (code: string) => (seen: Status) => seen.problems.some(one => one.code === code)

test('nodes that hear both sides report a one-way cut, and the node that does not hear its peer reports a cut', async () => {
  // A wrong hardware address for beta: the datagrams of alpha leave, but do not arrive.
  await ip(alpha, 'neigh replace 10.78.0.2 lladdr 02:00:00:00:00:99 dev eth1 nud permanent')
  for (const name of ['alpha', 'gamma']) {
    const seen = await untilStatus(testbed.node(name), 'the one-way cut', problem('ONE-WAY'))
    expect(seen.problems.filter(({ code }) => code === 'ONE-WAY')).toMatchObject([
      { level: 'error', text: 'beta does not hear alpha, but alpha hears beta: heartbeats pass in one direction only' },
    ])
    expect(seen.hearing!.cuts).toMatchObject([{ kind: 'one-way', deaf: ['beta'], unheard: ['alpha'] }])
  }
  const onBeta = await untilStatus(beta, 'the cut', problem('CUT'))
  expect(onBeta.hearing!.cuts).toMatchObject([{ kind: 'untold', deaf: ['beta'], unheard: ['alpha'] }])
})

test('status --links shows a table of which node hears which', async () => {
  const { code, out } = await showLinks('gamma')
  expect(code).toBe(6)
  const [, , heading, ...rows] = out.split('\n')
  expect(heading).toMatch(/^ +alpha +beta +gamma$/)
  expect(rows[0]).toMatch(/^alpha +\. +0\.\d +0\.\d$/)
  expect(rows[1]).toMatch(/^beta +DEAF +\. +0\.\d$/)
  expect(rows[2]).toMatch(/^gamma +0\.\d +0\.\d +\.$/)
  expect(out).toContain('what gamma (this node) hears on each link:')
  expect((await showLinks('beta')).out).toMatch(/\nalpha +\. +\? +\?\n/)
})
