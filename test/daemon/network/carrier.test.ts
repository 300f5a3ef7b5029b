import { beforeEach, expect, test } from 'vitest'
import type { Group, GroupName } from '../../../src/common/types.ts'
import { type CarrierEvent, type CarrierWatch, watchCarrier } from '../../../src/daemon/network/carrier.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'
import { type FakeProbes, fakeProbes } from './fakeProbes.ts'

let clock: FakeClock
let probes: FakeProbes
let posted: CarrierEvent[]

beforeEach(() => {
  clock = fakeClock()
  probes = fakeProbes()
  posted = []
})

function open(...addresses: string[]): CarrierWatch {
  const resources = addresses.map(one => ({ name: one, agent: 'IPaddr2', args: [one], address: true }))
  const groups: Group[] = [{ name: 'web' as GroupName, homes: [], resources }]
  return watchCarrier({ groups, post: event => void posted.push(event), clock, startProbe: probes.start })
}

const shown = (flags: Record<string, string>): string =>
  JSON.stringify(
    Object.entries(flags).map(([ifname, text], i) => ({
      ifname,
      ifindex: i + 1,
      flags: text.split(','),
      link_type: 'ether',
      addr_info: [{ family: 'inet', local: `10.${i}.0.1`, prefixlen: 24 }],
    })),
  )
const up = 'BROADCAST,MULTICAST,UP,LOWER_UP'
const noCarrier = 'NO-CARRIER,BROADCAST,MULTICAST,UP'
const link = (device: string, flags: string): string => `2: ${device}@if3: <${flags}> mtu 1500 qdisc noqueue state UP`
const told = (): string[] => posted.map(({ device, up }) => `${device} ${up ? 'up' : 'down'}`)

test('nothing is posted while all interfaces have carrier', () => {
  const watch = open('10.0.0.100/24/eth0')
  probes.all[0]!.end(shown({ eth0: up }))
  watch.line(link('eth0', up))
  expect(posted).toEqual([])
})

test('an interface that leaves a bridge keeps its carrier', () => {
  const watch = open('10.0.0.100/24/eth0')
  probes.all[0]!.end(shown({ eth0: up }))
  watch.line(`Deleted 2: eth0@if3: <${up}> mtu 1500 master br0 state UP \\    link/ether 02:00:00:00:00:01`)
  expect(posted).toEqual([])
})

test('each change is posted once, for service interfaces only', () => {
  const watch = open('10.0.0.100/24/eth0')
  probes.all[0]!.end(shown({ eth0: up, eth1: up }))
  watch.line(link('eth1', noCarrier))
  watch.line(link('eth0', noCarrier))
  watch.line(link('eth0', noCarrier))
  watch.line('2: eth0    inet 10.0.0.1/24 brd 10.0.0.255 scope global eth0')
  watch.line(link('eth0', up))
  watch.line(`Deleted ${link('eth0', up)}`)
  expect(posted).toEqual([
    { type: 'carrier', device: 'eth0', up: false, groups: ['web'] },
    { type: 'carrier', device: 'eth0', up: true, groups: ['web'] },
    { type: 'carrier', device: 'eth0', up: false, groups: ['web'] },
  ])
})

test('the list at the start shows interfaces that are down or missing', () => {
  open('10.0.0.100/24/eth0', '10.3.0.100/24/eth3')
  probes.all[0]!.end(shown({ eth0: noCarrier }))
  expect(told()).toEqual(['eth0 down', 'eth3 down'])
})

test('without an interface in haresources the one of the subnet counts', () => {
  const watch = open('10.1.0.100')
  probes.all[0]!.end(shown({ eth0: up, eth1: up }))
  watch.line(link('eth0', noCarrier))
  watch.line(link('eth1', noCarrier))
  expect(told()).toEqual(['eth1 down'])
})

test('outside the subnets, the interface of the route counts', () => {
  const watch = open('192.0.2.10/32')
  probes.all[0]!.end(shown({ eth0: up, eth1: up }))
  probes.of('to match 192.0.2.10')[0]!.end(JSON.stringify([{ dst: 'default', gateway: '10.1.0.254', dev: 'eth1' }]))
  watch.line(link('eth1', noCarrier))
  expect(told()).toEqual(['eth1 down'])
})

test('an interface is watched under its alternative name', () => {
  const watch = open('10.0.0.100/24/clients')
  probes.all[0]!.end(shown({ eth0: up }).replace('"ifindex"', '"altnames":["clients"],"ifindex"'))
  expect(told()).toEqual([])
  watch.line(link('eth0', noCarrier))
  expect(told()).toEqual(['clients down'])
})

test('each event lists the groups with an address on the interface', () => {
  const groups = Object.entries({ web: ['10.0.0.100', '10.1.0.100/24/eth1'], db: ['10.1.0.101'], disk: [] }).map(
    ([name, addresses]): Group => {
      const resources = addresses.map(one => ({ name: one, agent: 'IPaddr2', args: [one], address: true }))
      return { name: name as GroupName, homes: [], resources }
    },
  )
  watchCarrier({ groups, post: event => void posted.push(event), clock, startProbe: probes.start })
  probes.all[0]!.end(shown({ eth0: noCarrier, eth1: noCarrier }))
  expect(posted.map(event => [event.device, event.groups])).toEqual([
    ['eth0', ['web']],
    ['eth1', ['web', 'db']],
  ])
})

test('an interface that is renamed is watched under its new name within a moment', async () => {
  const watch = open('10.0.0.100')
  probes.all[0]!.end(shown({ eth0: up }))
  watch.line(link('eth0', 'BROADCAST'))
  watch.line(link('ens18', up))
  await clock.advance(100)
  probes.all[1]!.end(shown({ ens18: up }))
  watch.line(link('ens18', noCarrier))
  expect(told()).toEqual(['eth0 down', 'eth0 up', 'ens18 down'])
})

test.each([
  ['a bridge', up, ['eth0 down']],
  ['a bond', `MASTER,${up}`, ['eth0 down']],
  ['a VRF', 'NOARP,MASTER,UP,LOWER_UP', []],
])('an interface whose master is %s', (_, flags, events) => {
  const watch = open('10.0.0.100/24/eth0')
  probes.all[0]!.end(shown({ eth0: up, m0: flags }).replace('"ifindex"', '"master":"m0","ifindex"'))
  expect([told(), watch.troubles()]).toEqual([
    events,
    events.map(() => expect.stringContaining('eth0 is a port of m0')),
  ])
})

test('an event counts more than a list that was requested before it', () => {
  const watch = open('10.0.0.100/24/eth0')
  watch.line(link('eth0', noCarrier))
  probes.all[0]!.end(shown({ eth0: up }))
  expect(told()).toEqual(['eth0 down'])
})

test('a list that could not be read changes nothing', () => {
  open('10.0.0.100/24/eth0')
  probes.all[0]!.end('')
  expect(posted).toEqual([])
})

test('changes that were missed while ip monitor did not run are found', async () => {
  const watch = open('10.0.0.100/24/eth0')
  probes.all[0]!.end(shown({ eth0: up }))
  watch.line(undefined)
  probes.all[1]!.end(shown({ eth0: noCarrier }))
  expect(told()).toEqual(['eth0 down'])
  await clock.advance(2_000)
  probes.all[2]!.end(shown({ eth0: up }))
  await clock.advance(30_000)
  expect(probes.all).toHaveLength(4)
  expect(told()).toEqual(['eth0 down', 'eth0 up'])
})

test('without a service address the interfaces are not listed', async () => {
  const watch = open()
  watch.line(undefined)
  await clock.advance(120_000)
  expect(probes.all).toEqual([])
})

test('after close the interfaces are not listed', async () => {
  const watch = open('10.0.0.100/24/eth0')
  watch.close()
  probes.all[0]!.end(shown({ eth0: noCarrier }))
  await clock.advance(120_000)
  expect(posted).toEqual([])
  expect(probes.all).toHaveLength(1)
})
