import { expect, test } from 'vitest'
import { comparable } from '../../src/common/addresses.ts'
import { addressInHosts, gatewaysIn, givesAtBoot, nodeInHosts } from '../../src/files/readFiles.ts'

test('finds the node of an address in /etc/hosts', () => {
  const hosts =
    '127.0.1.1 alpha\n10.0.0.2\tBeta.example.com Beta # the second\n#10.0.0.3 beta\n2001:DB8::2 beta\n10.0.0.9 web\n'
  const at = (address: string) => nodeInHosts(hosts, comparable(address), ['alpha', 'beta'])
  expect(['10.0.0.2', '2001:db8:0::2', '10.0.0.3', '10.0.0.9'].map(at)).toEqual(['beta', 'beta', undefined, undefined])
})

test('finds addresses that interfaces(5) configures at boot, except on the loopback interface', () => {
  const text = `auto lo eth0
iface lo inet loopback
iface lo:0 inet static
  address 10.0.0.100/32
iface eth0 inet static
  address 10.0.0.1/24
  gateway 10.0.0.254
iface eth0 inet6 static
  address 2001:db8::1
  netmask 64
# address 10.0.0.7
`
  const gives = (address: string) => givesAtBoot(text, comparable(address))
  expect(['10.0.0.1', '2001:DB8::1'].map(gives)).toEqual([true, true])
  expect(['10.0.0.100', '10.0.0.254', '10.0.0.7', '10.0.0.10'].map(gives)).toEqual([false, false, false, false])
})

test('finds the default gateways, also those of several paths', () => {
  const routes = `default via 10.0.0.254 dev eth0 proto static metric 100
default proto static
	nexthop via 10.0.1.254 dev eth1 weight 1
	nexthop via inet6 fe80::1 dev eth2 weight 1
default dev ppp0 scope link
default via 2001:db8::1 dev eth0 metric 1024 pref medium
`
  const gateways = ['10.0.0.254', '10.0.1.254', 'fe80::1', '2001:db8::1']
  expect(gatewaysIn(routes)).toEqual(gateways.map(comparable))
})

test('a name in /etc/hosts has an address, whatever its case', () => {
  const hosts = '127.0.1.1 alpha\n# 10.0.0.9 beta\n10.0.0.2\tbeta.example.com Beta # the other node\n'
  expect(['alpha', 'BETA', 'beta.example.com', '10.0.0.2', 'gamma'].map(name => addressInHosts(hosts, name))).toEqual([
    '127.0.1.1',
    '10.0.0.2',
    '10.0.0.2',
    undefined,
    undefined,
  ])
})
