import { expect, test } from 'vitest'
import { needs } from '../needs.ts'
import { outlast, port } from './nodeTestbed.ts'
import { atRouter, expectTakeover, onLan, promised, refused, start, useRoutedPair, writeHosts } from './routedPair.ts'
import { alpha, beta } from './useNodes.ts'

useRoutedPair()

test.each(['on', 'off'])('proxy ARP does not keep a dead node alive (isolated ports %s)', async isolated => {
  for (const { name } of [alpha, beta]) await atRouter(`bridge link set dev ${port(name, 'eth1')} isolated ${isolated}`)
  await atRouter('cd /proc/sys/net/ipv4; echo 1 >conf/br1/proxy_arp_pvlan; echo 0 >neigh/br1/proxy_delay')
  await start(onLan)
  await outlast([alpha, beta], 3_000) // the hardware addresses are learnt meanwhile
  await expectTakeover(alpha, beta)
})

test('a router that answers every ARP request does not keep a dead node alive', needs('nftables'), async () => {
  await start(onLan)
  await promised(beta)
  // The router now has both addresses of alpha, but it takes no packets for them.
  await atRouter(
    'nft "add table ip t; add chain ip t c { type filter hook input priority 0; }; add rule ip t c ip daddr != 10.78.0.254 drop"',
  )
  await atRouter('ip addr add 10.78.0.1/32 dev lo; ip addr add 10.78.0.100/32 dev lo')
  await expectTakeover(alpha, beta)
})

const nat = (match: string): string => `nft -f - <<END
table ip nat {
  chain before { type nat hook prerouting priority -100; ${match} dnat to ip daddr map { 203.0.113.1 : 10.78.0.1, 203.0.113.2 : 10.78.0.2 }; }
  chain after { type nat hook postrouting priority 100; ct status dnat snat to ip saddr map { 10.78.0.1 : 203.0.113.1, 10.78.0.2 : 203.0.113.2 }; }
}
END`
const onPublic = 'ucast eth1 203.0.113.1\nucast eth1 203.0.113.2\n'

test('behind NAT, the public address of this node is no sign of life of the peer', needs('nftables'), async () => {
  await atRouter(nat(''))
  await start(onPublic)
  await expectTakeover(alpha, beta)
})

test('a router that answers pings for the public addresses itself is recognised', needs('nftables'), async () => {
  await atRouter(
    `ip link set lo up; ip addr add 203.0.113.1/32 dev lo; ip addr add 203.0.113.2/32 dev lo\n${nat('udp dport 694')}`,
  )
  await start(onPublic)
  const [, ofBeta] = await refused()
  expect(ofBeta!.problems.map(({ text }) => text).join()).toContain('a router answers for 203.0.113.1')
  await writeHosts(beta, '10.78.0.1 alpha\n')
  await expectTakeover(alpha, beta)
})

test('an outdated line in /etc/hosts that names another host is found', async () => {
  await atRouter('ip link add link br1 name other up type macvlan; ip addr add 10.78.0.7/32 dev other')
  await atRouter('echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore')
  await writeHosts(beta, '10.78.0.7 alpha\n')
  await start(onLan)
  const [, ofBeta] = await refused()
  expect(ofBeta!.problems.map(({ text }) => text).join()).toContain('10.78.0.7 seems to be another host')
})
