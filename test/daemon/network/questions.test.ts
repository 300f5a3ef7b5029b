import { describe, expect, test } from 'vitest'
import { parseServiceAddress, type ServiceAddress } from '../../../src/agents/address/serviceAddress.ts'
import type { LocalInterface } from '../../../src/daemon/network/interfaces.ts'
import { answerIn, decisive, findingIn, questionsFor } from '../../../src/daemon/network/questions.ts'
import { answerByArp, answerByPing, nothingByArp, nothingByPing } from './fakeProbes.ts'

const wanted = (text: string): ServiceAddress => parseServiceAddress(text) as ServiceAddress
const at = (device: string, ...cidrs: string[]): LocalInterface => ({
  device,
  running: true,
  arp: true,
  addresses: cidrs.map(cidr => ({ address: cidr.split('/')[0]!, prefix: Number(cidr.split('/')[1]) })),
})
const eth0 = at('eth0', '10.0.0.1/24', 'fd00::1/64')
const lo: LocalInterface = { ...at('lo', '127.0.0.1/8', '::1/128'), arp: false }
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
  const tun = { ...at('tun0', '10.8.0.1/24'), arp: false }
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

describe('addresses that cannot be asked', () => {
  test.each([
    ['10.9.9.9', nearby, '10.9.9.9: no interface is in its subnet'],
    ['10.0.0.100/24/eth7', nearby, '10.0.0.100: this host has no interface eth7'],
    ['10.0.0.100/24/eth0', [{ ...eth0, running: false }], '10.0.0.100: eth0 is down or has no carrier'],
    ['10.0.0.100', [{ ...eth0, running: false }], '10.0.0.100: eth0 is down or has no carrier'],
  ])('%s', (text, around, why) => {
    expect(questionsFor([wanted(text)], [], around)).toEqual([
      { how: 'not', of: 'service', address: text.split('/')[0], why },
    ])
  })

  test('include a node behind an interface without carrier, but not one behind a router', () => {
    const asked = questionsFor([], ['10.0.0.2', '192.0.2.1'], [{ ...eth0, running: false }])
    expect(asked.slice(0, 2)).toEqual([
      { how: 'not', of: 'node', address: '10.0.0.2', why: '10.0.0.2: eth0 is down or has no carrier' },
      { how: 'ping', of: 'node', address: '192.0.2.1', device: undefined },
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

const arp = { how: 'arp', of: 'service', address: '10.0.0.100', device: 'eth0' } as const
const ping = { how: 'ping', of: 'node', address: '10.0.0.2', device: undefined } as const

test('an answer is found while the program runs', () => {
  expect(answerIn(arp, answerByArp)).toEqual({
    is: 'answered',
    by: '10.0.0.100 answered ARP on eth0 (ba:13:00:16:a2:a4)',
    hardware: 'ba:13:00:16:a2:a4',
  })
  expect(answerIn(ping, answerByPing)).toEqual({ is: 'answered', by: '10.0.0.2 answered ping' })
  expect(answerIn(arp, nothingByArp)).toBeUndefined()
  expect(answerIn(ping, nothingByPing)).toBeUndefined()
  expect(answerIn(ping, 'From 10.0.0.1 icmp_seq=1 Destination Host Unreachable\n')).toBeUndefined()
})

test('silence means that a request was sent and not answered', () => {
  expect(findingIn(arp, nothingByArp, false)).toEqual({ is: 'silent', by: 'ARP for 10.0.0.100 on eth0' })
  expect(findingIn(ping, nothingByPing, false)).toEqual({ is: 'silent', by: 'ping 10.0.0.2' })
  const errors = '6 packets transmitted, 0 received, +6 errors, 100% packet loss, time 4627ms\n'
  expect(findingIn(ping, errors, false)).toEqual({ is: 'silent', by: 'ping 10.0.0.2' })
})

test.each([
  ["arping: invalid argument: '0.5'\n", "arping 10.0.0.100: invalid argument: '0.5'"], // exit code 1, as for an answer
  ['Interface "lo" is not ARPable\n', 'arping 10.0.0.100: Interface "lo" is not ARPable'], // exit code 0, as for none
  ['arping: Device eth7 not available.\n', 'arping 10.0.0.100: Device eth7 not available.'],
  [nothingByArp.replace('Sent 1', 'Sent 0'), 'arping 10.0.0.100: it ended without sending a request'],
  ['', 'arping 10.0.0.100: it ended without sending a request'],
  [
    'Timeout\n--- 10.0.0.100 statistics ---\n2 packets transmitted, 0 packets received\n',
    'arping 10.0.0.100: it ended without sending a request',
  ],
])('arping with the output %j could not ask', (output, why) => {
  expect(findingIn(arp, output, false)).toEqual({ is: 'unable', why })
})

test('ping could not ask if it cannot send or is not installed', () => {
  expect(findingIn(ping, 'ping: connect: Network is unreachable\n', false)).toEqual({
    is: 'unable',
    why: 'ping 10.0.0.2: connect: Network is unreachable',
  })
  expect(findingIn(ping, nothingByPing.replace('4 packets', '0 packets'), false).is).toBe('unable')
  expect(findingIn(ping, 'ping: spawn ping ENOENT\n', true)).toEqual({
    is: 'unable',
    why: 'ping is not installed; type: apt-get install iputils-ping',
  })
  expect(findingIn(arp, '', true)).toEqual({
    is: 'unable',
    why: 'arping is not installed; type: apt-get install iputils-arping',
  })
})
