import { describe, expect, test } from 'vitest'
import { parseServiceAddress } from '../../../src/agents/address/serviceAddress.ts'
import type { ServiceAddress } from '../../../src/agents/base/addresses.ts'
import type { Interface, Route } from '../../../src/common/hostNetwork.ts'
import { questionsFor as choose, decisive } from '../../../src/daemon/network/questions.ts'
import { ethernet } from './fakeProbes.ts'

const wanted = (text: string): ServiceAddress => parseServiceAddress(text) as ServiceAddress
const at = ethernet
const questionsFor = (services: readonly ServiceAddress[], node: readonly string[], interfaces: readonly Interface[]) =>
  choose(services, node, { network: { interfaces, routes: [] } })
const eth0 = at('eth0', '10.0.0.1/24', 'fd00::1/64')
const lo: Interface = { ...at('lo', '127.0.0.1/8', '::1/128'), mac: undefined }
const nearby = [lo, eth0]

test('a service address is asked by ARP and a connection, the node by ping too', () => {
  expect(questionsFor([wanted('10.0.0.100/24/eth0')], ['10.0.0.2'], nearby)).toEqual([
    { how: 'arp', of: 'service', address: '10.0.0.100', device: 'eth0' },
    { how: 'arp', of: 'node', address: '10.0.0.2', device: 'eth0' },
    { how: 'ping', of: 'node', address: '10.0.0.2', device: 'eth0' },
    { how: 'connect', of: 'service', address: '10.0.0.100' },
    { how: 'connect', of: 'node', address: '10.0.0.2' },
  ])
})

test('without an interface in haresources the one with the smallest subnet is used', () => {
  const many = [lo, at('eth7', '10.0.0.1/8'), at('eth1', '10.0.0.3/24'), at('eth2', '10.0.0.4/16')]
  expect(questionsFor([wanted('10.0.0.100')], [], many)[0]).toMatchObject({ how: 'arp', device: 'eth1' })
})

test('IPv6 addresses and interfaces without ARP are asked by ping', () => {
  const tun = { ...at('tun0', '10.8.0.1/24'), mac: undefined }
  const asked = questionsFor([wanted('[fd00::100]/64/eth0'), wanted('10.8.0.9')], [], [...nearby, tun])
  expect(asked.slice(0, 2)).toEqual([
    { how: 'ping', of: 'service', address: 'fd00::100', device: 'eth0' },
    { how: 'ping', of: 'service', address: '10.8.0.9', device: 'tun0' },
  ])
})

test('addresses of this host are not asked', () => {
  const ours = at('eth0', '10.0.0.1/24', '10.0.0.100/32')
  expect(questionsFor([wanted('10.0.0.100/24/eth0')], ['10.0.0.1', '127.0.1.1', '::1'], [lo, ours])).toEqual([])
})

test('a link-local address is asked with its interface, also if this host has it on another one', () => {
  const both = [wanted('[fe80::1]/64/eth0'), wanted('[fe80::1]/64/eth1')]
  expect(questionsFor(both, [], [eth0, at('eth1', 'fe80::1/64')])).toEqual([
    { how: 'ping', of: 'service', address: 'fe80::1%eth0', device: 'eth0' },
    { how: 'connect', of: 'service', address: 'fe80::1%eth0' },
  ])
})

const programs = (asked: ReturnType<typeof choose>): string[] =>
  asked.flatMap(one => ('device' in one ? `${one.how} ${one.address} ${one.device}` : []))

test('an address of this host is not asked even if its interface has no carrier', () => {
  const cable = { ...at('eth1', '10.1.0.1/24'), carrier: false }
  const asked = questionsFor([], ['10.1.0.1', '10.1.0.2', '10.0.0.2'], [eth0, cable])
  expect(asked.map(({ address }) => address)).not.toContain('10.1.0.1')
  expect(programs(asked)).toEqual(['arp 10.0.0.2 eth0', 'ping 10.0.0.2 eth0'])
})

test.each([
  ['outside the subnets', '192.0.2.10/32', nearby],
  ['on an interface that is written by its alternative name', '192.0.2.10/32/lan', [{ ...eth0, altNames: ['lan'] }]],
  ['that is served on lo', '192.0.2.10/32/lo', nearby],
  ['that is always on lo, too', '192.0.2.10/32/eth0', [{ ...at('lo', '192.0.2.10/32'), mac: undefined }, eth0]],
])('a service address %s is asked on the wire', (_, text, interfaces) => {
  const routes: Route[] = [{ network: '0.0.0.0', prefix: 0, device: 'eth0', direct: false, source: undefined }]
  expect(programs(choose([wanted(text)], [], { network: { interfaces, routes } }))).toEqual(['arp 192.0.2.10 eth0'])
})

test('the addresses of the node on the network of the clients come first, in whatever order they are written', () => {
  const network = { interfaces: [eth0, at('eth1', '10.1.0.1/24'), at('eth2', '10.2.0.1/24')], routes: [] }
  const asked = choose([], ['10.1.0.2', '10.2.0.2', '10.0.0.2'], { network, shared: ['eth0'] })
  expect(programs(asked)[0]).toBe('arp 10.0.0.2 eth0')
})

test('a node that is known only on a cable is asked on the network of the clients, if it has answered there', () => {
  const network = { interfaces: [eth0, { ...at('eth1', '10.1.0.1/24'), carrier: false }], routes: [] }
  const asked = (answers: boolean) =>
    choose([], ['10.1.0.2'], { network, shared: ['eth0'], answersAcross: () => answers })
  expect([programs(asked(true)), programs(asked(false))]).toEqual([['arp 10.1.0.2 eth0'], []])
})

describe('addresses that cannot be asked', () => {
  test.each([
    ['10.9.9.9', nearby, '10.9.9.9: no interface is in its subnet; write its interface in haresources'],
    ['10.0.0.100/24/eth7', nearby, '10.0.0.100: this host has no interface eth7'],
    ['10.0.0.100/24/eth0', [{ ...eth0, carrier: false }], '10.0.0.100: eth0 is down or has no carrier'],
    ['10.0.0.100', [{ ...eth0, carrier: false }], '10.0.0.100: eth0 is down or has no carrier'],
  ])('%s', (text, around, why) => {
    expect(questionsFor([wanted(text)], [], around)).toEqual([
      { how: 'not', of: 'service', address: text.split('/')[0], why },
    ])
  })

  test('include a node behind an interface without carrier, but not one behind a router', () => {
    const asked = questionsFor([], ['10.0.0.2', '192.0.2.1'], [{ ...eth0, carrier: false }])
    expect(asked.slice(0, 2)).toEqual([
      { how: 'not', of: 'node', address: '10.0.0.2', why: '10.0.0.2: eth0 is down or has no carrier' },
      { how: 'ping', of: 'node', address: '192.0.2.1', device: undefined, isRouted: true },
    ])
  })
})

test('of many addresses a few on each interface are asked', () => {
  const many = Array.from({ length: 100 }, (_, i) => wanted(`10.0.0.${100 + i}/24/eth0`))
  const asked = questionsFor(
    [...many, wanted('10.1.0.9/24/eth1')],
    ['10.0.0.2', '10.0.0.3', '10.0.0.4', '10.0.0.5'],
    [eth0, at('eth1', '10.1.0.1/24')],
  )
  const arps = asked.filter(({ how, of }) => how === 'arp' && of === 'service')
  expect(arps.map(({ address }) => address)).toEqual(['10.0.0.100', '10.1.0.9', '10.0.0.101', '10.0.0.102'])
  expect(asked.filter(({ how }) => how === 'ping')).toHaveLength(2)
})

test('the addresses of the groups decide; those of the node only if there are no others', () => {
  const both = questionsFor([wanted('10.0.0.100/24/eth0')], ['10.0.0.2'], nearby)
  expect(decisive(both).map(({ address }) => address)).toEqual(['10.0.0.100'])
  const node = (...addresses: string[]): unknown =>
    decisive(questionsFor([], addresses, nearby)).map(({ how, address }) => [how, address])
  expect(node('10.0.0.2', 'fd00::2')).toEqual([['arp', '10.0.0.2']])
  expect(node('192.0.2.1', 'fd00::2')).toEqual([
    ['ping', '192.0.2.1'],
    ['ping', 'fd00::2'],
  ])
})
