import { isIPv6 } from 'node:net'
import { fc, test as property } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import { parseServiceAddress, place } from '../../../src/agents/address/serviceAddress.ts'
import type { ServiceAddress } from '../../../src/agents/base/addresses.ts'
import { canonicalIpv6, edgesOf } from '../../../src/common/addresses.ts'
import {
  type Interface,
  readInterfaces,
  readRoutes,
  type ShownAddress,
  subnetContains,
} from '../../../src/common/hostNetwork.ts'

describe('parseServiceAddress', () => {
  const nine = { family: 4, address: '10.0.0.9' }
  test.each([
    ['10.0.0.9', nine],
    ['10.0.0.9/24', { ...nine, prefix: 24 }],
    ['10.0.0.9/255.255.240.0', { ...nine, prefix: 20 }],
    ['10.0.0.9/255.255.255.255', { ...nine, prefix: 32 }],
    ['10.0.0.9/24/eth0', { ...nine, prefix: 24, device: 'eth0' }],
    ['10.0.0.9//eth0', { ...nine, device: 'eth0' }],
    ['10.0.0.9/24/eth0:1', { ...nine, prefix: 24, device: 'eth0', label: 'eth0:1' }],
    [
      '10.0.0.9/24/eth0:1/10.0.0.255',
      { ...nine, prefix: 24, device: 'eth0', label: 'eth0:1', broadcast: '10.0.0.255' },
    ],
    ['10.0.0.9/24/10.0.0.255', { ...nine, prefix: 24, broadcast: '10.0.0.255' }],
    ['10.0.0.9/24/bond0.100', { ...nine, prefix: 24, device: 'bond0.100' }],
    ['[2001:DB8::0:10]/64/eth0', { family: 6, address: '2001:db8::10', prefix: 64, device: 'eth0' }],
    ['[2001:db8::10]', { family: 6, address: '2001:db8::10' }],
    ['2001:db8::10/64', { family: 6, address: '2001:db8::10', prefix: 64 }],
  ])('%s', (text, wanted) => {
    expect(parseServiceAddress(text)).toEqual(wanted)
  })

  test.each([
    ['10.0.0', 'not an IPv4 address'],
    ['10.0.0.256', 'not an IPv4 address'],
    ['10.0.0.09', 'not an IPv4 address'],
    ['10.0.0.9/33', 'not a mask'],
    ['10.0.0.9/0', 'not a mask'],
    ['10.0.0.9/255.0.255.0', 'not a mask'],
    ['10.0.0.9/24/eth0/eth1', 'not a broadcast address'],
    ['10.0.0.9/24/eth 0', 'not an interface'],
    ['10.0.0.9/24/eth0;reboot/x/y', 'too many parts'],
    [`10.0.0.9/24/${'e'.repeat(128)}`, 'not an interface'],
    ['10.0.0.9/24/enp130s0f0:service', 'can have at most 15 characters'],
    ['[2001:db8::10]/129', 'not a mask'],
    ['[2001:db8::1::2]', 'not an IPv6 address'],
    ['[]', 'not an IPv6 address'],
  ])('%s is refused', (text, why) => {
    expect(parseServiceAddress(text)).toEqual({ problem: expect.stringContaining(why) })
  })

  property.prop([fc.ipV6()])('every IPv6 address has one canonical form', text => {
    const canonical = canonicalIpv6(text)
    expect(canonical !== undefined && isIPv6(canonical)).toBe(true)
    expect(canonicalIpv6(canonical ?? '')).toBe(canonical)
    expect(new URL(`http://[${text}]/`).hostname).toBe(`[${canonical}]`) // the same form as in a URL
  })
  property.prop([fc.string()])('every text is either an address or a problem', text => {
    expect(parseServiceAddress(text)).toBeTypeOf('object')
  })
})

test.each([
  ['10.0.0.9', 24, '10.0.0.255'],
  ['192.168.7.9', 20, '192.168.15.255'],
  ['10.0.0.9', 8, '10.255.255.255'],
  ['10.0.0.9', 30, '10.0.0.11'],
  ['10.0.0.9', 31, undefined],
  ['10.0.0.9', 32, undefined],
])('the broadcast address of %s/%i', (address, prefix, broadcast) => {
  expect(edgesOf(address, prefix)?.broadcast).toBe(broadcast)
})

const wanted = (text: string): ServiceAddress => parseServiceAddress(text) as ServiceAddress
function link(device: string, ...own: string[]): Interface {
  const here = { device, index: 2, mac: undefined, up: true, carrier: true }
  const addresses = own.map((text): ShownAddress => {
    const [address = '', prefix = ''] = text.split('/')
    const family = address.includes(':') ? 6 : 4
    return { ...here, family, address, prefix: Number(prefix), validSeconds: undefined, own: true }
  })
  return { ...here, addresses }
}
const direct = { network: '10.0.0.0', device: 'eth0', direct: true, prefix: 24, source: '10.0.0.1' }
const byGateway = { network: '0.0.0.0', device: 'eth1', direct: false, prefix: 0, source: undefined }
const interfaces = [link('eth0', '2001:db8::1/64'), link('eth1')]
const around = { interfaces, routes: [direct, byGateway], isService: (address: string) => address === '10.0.0.8' }

describe('place', () => {
  test('in the subnet of a host address, a service address gets the mask /32 and is shown with its configured mask', () => {
    expect(place(wanted('10.0.0.9/24/eth0'), around)).toMatchObject({ device: 'eth0', prefix: 32, writtenPrefix: 24 })
  })
  test('`beside` is set only if the masks are equal, as otherwise the broadcast addresses differ', () => {
    expect(place(wanted('10.0.0.9/24/eth0'), around)).toMatchObject({ beside: true })
    expect(place(wanted('10.0.0.9/25/eth0'), around)).not.toHaveProperty('beside')
    expect(place(wanted('10.0.0.9/24/eth0'), { ...around, routes: [] })).not.toHaveProperty('beside')
  })
  test('mask and interface come from the route', () => {
    expect(place(wanted('10.0.0.9'), around)).toMatchObject({ device: 'eth0', prefix: 32, writtenPrefix: 24 })
  })
  test('a route through another service address does not count', () => {
    const routes = [{ ...direct, source: '10.0.0.8' }, byGateway]
    expect(place(wanted('10.0.0.9/24/eth0'), { ...around, routes })).toMatchObject({ prefix: 24, writtenPrefix: 24 })
  })
  test('a route through a gateway, a host route and a route on another interface do not count', () => {
    for (const route of [
      byGateway,
      { ...direct, prefix: 32 },
      { ...direct, device: 'eth1' },
      { ...direct, direct: false },
    ]) {
      expect(place(wanted('10.0.0.9/24/eth0'), { ...around, routes: [route] })).toMatchObject({ prefix: 24 })
    }
  })
  test('with a mask and no interface, the best route decides, even the default route', () => {
    expect(place(wanted('10.7.0.9/24'), { ...around, routes: [byGateway] })).toMatchObject({
      device: 'eth1',
      prefix: 24,
    })
  })
  test('without mask and interface, the problem contains an example to write', () => {
    expect(place(wanted('10.7.0.9'), { ...around, routes: [byGateway] })).toEqual({
      problem:
        'no interface of this host is in the subnet of 10.7.0.9; unless that address is mistyped, write 10.7.0.9/24/eth0',
    })
    expect(place(wanted('10.7.0.9//eth1'), { ...around, routes: [] })).toEqual({
      problem: expect.stringContaining('write 10.7.0.9/24/eth1'),
    })
  })
  test('an address that is already configured keeps its mask', () => {
    const here = [link('eth0', '10.0.0.1/24', '10.0.0.9/24')]
    expect(place(wanted('10.0.0.9/24/eth0'), { ...around, interfaces: here })).toMatchObject({ prefix: 24 })
  })
  test('for IPv6, the addresses of the host decide', () => {
    expect(place(wanted('[2001:db8::9]'), around)).toMatchObject({ device: 'eth0', prefix: 128, writtenPrefix: 64 })
    expect(place(wanted('[2001:db9::9]/64/eth0'), around)).toMatchObject({ device: 'eth0', prefix: 64 })
    expect(place(wanted('[2001:db9::9]'), { ...around, routes: [] })).toEqual({
      problem: expect.stringContaining('[2001:db9::9]/64/eth0'),
    })
  })
})

test('subnetContains compares the network part of two addresses', () => {
  expect(subnetContains('10.0.0.1', 24, '10.0.0.200')).toBe(true)
  expect(subnetContains('10.0.0.1', 25, '10.0.0.200')).toBe(false)
  expect(subnetContains('10.0.0.1', 32, '10.0.0.1')).toBe(true)
  expect(subnetContains('10.0.0.1', 0, '192.0.2.1')).toBe(true)
  expect(subnetContains('192.0.2.1', 1, '10.0.0.1')).toBe(false)
  expect(subnetContains('2001:db8::1', 64, '2001:db8::ffff:1')).toBe(true)
  expect(subnetContains('2001:db8::1', 64, '2001:db8:0:1::1')).toBe(false)
})

test('readInterfaces and readRoutes parse the output of ip', () => {
  const line =
    '[{"ifindex":3,"link":"eth1","ifname":"eth0","flags":["BROADCAST","UP","LOWER_UP"],"link_type":"ether","address":"ee:75:33:6b:36:04","addr_info":[{},{"family":"inet","local":"10.9.0.9","prefixlen":32,"valid_life_time":5},{"family":"inet6","local":"fe80::1","prefixlen":64,"valid_life_time":4294967295}]}]'
  const [shown] = readInterfaces(line)
  expect(shown).toMatchObject({ device: 'eth0', index: 3, mac: 'ee:75:33:6b:36:04', up: true, carrier: true })
  expect(shown?.addresses.map(({ address, validSeconds }) => [address, validSeconds])).toEqual([
    ['10.9.0.9', 5],
    ['fe80::1', undefined],
  ])
  expect(readInterfaces('[]')).toEqual([])
  expect(readInterfaces('[{"ifi')).toEqual([])
  const routes = readRoutes(
    '[{"dst":"default","gateway":"10.9.0.254","dev":"eth0"},{"dst":"10.9.0.0/24","dev":"eth0","prefsrc":"10.9.0.1"}]',
  )
  expect(routes).toEqual([
    { network: '0.0.0.0', device: 'eth0', direct: false, prefix: 0, source: undefined },
    { network: '10.9.0.0', device: 'eth0', direct: true, prefix: 24, source: '10.9.0.1' },
  ])
})
