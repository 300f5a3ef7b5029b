import { expect, test } from 'vitest'
import type { Group } from '../../../src/common/types.ts'
import { cableProblems } from '../../../src/daemon/status/cables.ts'
import { alpha, beta, groups } from '../cores.ts'

const [inside, outside] = ['10.0.0.1/24/eth0', '192.0.2.10/24/eth1']
const deviceOf = (address: string): string => (address.startsWith('10.') ? 'eth0' : 'eth1')

function problems(links: string[], ping: string, line: string[], more = {}): readonly string[] {
  const resources = line.map(name => ({
    name,
    agent: name.includes('/') ? 'IPaddr2' : name,
    args: [name],
    address: name.includes('/'),
  }))
  const group: Group = { ...groups[0]!, resources }
  const settings = {
    nodes: [alpha, beta],
    links: links.map(device => ({ device })),
    pings: [{ name: ping, addresses: [ping] }],
    groups: [group],
    fences: new Map(),
    splitPolicy: 'ask',
    ...more,
  }
  return cableProblems(settings as never, deviceOf, [{ device: 'eth0', altNames: ['clients'] }] as never).map(
    ({ text, fix }) => `${text}; ${fix}`,
  )
}

const fenced = { fences: new Map([[alpha, []]]) }

test.each([
  ['one cable with the ping node on it', ['eth0'], '10.0.0.254', [inside, 'nginx'], {}],
  ['the same with fencing', ['eth0'], '10.0.0.254', [inside, 'nginx'], fenced],
  ['a router with only addresses', ['eth0'], '192.0.2.254', [inside, outside], {}],
  ['an address on lo', ['eth0'], '10.0.0.254', [inside, '192.0.2.10/32/lo', 'nginx'], {}],
  ['one cable under two names', ['eth0'], '10.0.0.254', ['10.0.0.1/24/clients', 'nginx'], {}],
  ['heartbeats on both sides', ['eth0', 'eth1'], '192.0.2.254', [inside, outside, 'nginx'], {}],
  ['a cable for the heartbeats alone', ['eth1'], '10.0.0.254', [inside, 'nginx'], {}],
])('no cable is named: %s', (_, links, ping, line, more) => {
  expect(problems(links, ping, line, more)).toEqual([])
})

test.each([
  ['a service on a host that still answers', '192.0.2.254', [inside, outside, 'nginx'], {}],
  ['a node that stops when it loses heartbeats and ping node', '10.0.0.254', [outside, 'nginx'], {}],
  ['a node that may fence first', '192.0.2.254', [inside, outside], fenced],
])('the cable is named: %s', (_, ping, line, more) => {
  expect(problems(['eth0'], ping, line, more)).toEqual([expect.stringMatching(/cable on eth0.*write "bcast eth1"/)])
})
