/** Parameters of other people's agents, and interfaces in a VRF. */
import { expect, test } from 'vitest'
import { readInterfaces } from '../../src/common/hostNetwork.ts'
import { briefly, read, settingsOf } from './reading.ts'

test.for([
  ['destination=fd00:99::/64::device=eth0', ['destination=fd00:99::/64', 'device=eth0']],
  ['destination=::/0::gateway=fe80::1', ['destination=::/0', 'gateway=fe80::1']],
  ['source=2001:db8::::device=eth0', ['source=2001:db8::', 'device=eth0']],
  ['clients=[fd00::a]:80,fd00::b::x=1', ['clients=[fd00::a]:80,fd00::b', 'x=1']],
  ['a=1::b=2', ['a=1', 'b=2']],
  ['a=text::word', ['a=text', 'word']],
] as const)('ocf::heartbeat:Route::%s', ([written, args]) => {
  const { groups } = settingsOf({ haResources: `alpha name=a ocf::heartbeat:Route::${written}\n` })
  expect(groups[0]!.resources[0]!.args).toEqual(['heartbeat:Route', ...args])
})

test('a parameter without a name is no reason to install anything', () => {
  const hindrance = () => '"word" is not NAME=VALUE'
  const { problems } = read({ haResources: 'alpha name=a ocf::heartbeat:Route::word\n' }, { hindrance })
  expect(problems.map(({ fix }) => fix)).toEqual([expect.stringContaining('write each parameter as NAME=VALUE')])
})

test('a VRF is told from a bridge', () => {
  const shown = [
    { ifindex: 2, ifname: 'eth0', master: 'blue' },
    { ifindex: 3, ifname: 'eth1', master: 'br0' },
    { ifindex: 4, ifname: 'blue', flags: ['NOARP', 'MASTER', 'UP'] },
    { ifindex: 5, ifname: 'br0', flags: ['BROADCAST', 'UP'] },
  ]
  expect(readInterfaces(JSON.stringify(shown)).map(({ vrf }) => vrf)).toEqual(['blue', undefined, undefined, undefined])
})

test('links in a VRF are refused, unless another link is left', () => {
  expect(briefly(read({}, { vrfOf: () => 'blue' }))).toEqual(['error HA147 3:7', 'error HA147 3:12'])
  expect(briefly(read({}, { vrfOf: device => (device === 'eth1' ? 'blue' : undefined) }))).toEqual([
    'warning HA147 3:12',
  ])
})
