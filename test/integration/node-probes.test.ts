import { expect, test } from 'vitest'
import { group } from './nodeTestbed.ts'
import { expectTakeover, on, onBoth, onCable, onLan, refused, start, useRoutedPair, writeHosts } from './routedPair.ts'
import { alpha, beta, testbed } from './useNodes.ts'

useRoutedPair()

test.each(['alpha', 'beta'])('with a direct cable, the death of %s is taken over', async home => {
  await start(onLan + onCable, undefined, home)
  await expectTakeover(testbed.node(home), home === 'alpha' ? beta : alpha)
})

test('a peer that is known only by its address on the cable is probed on the network of the clients', async () => {
  await start(onCable)
  await expectTakeover(alpha, beta)
})

test('a peer without a name and without a ucast line is probed where its heartbeats come from', async () => {
  await start('bcast eth1\n')
  await expectTakeover(alpha, beta)
})

test('if only the cable shows the peer, both nodes refuse the promise until its address is written', async () => {
  await on(alpha, 'echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore')
  await start(onCable)
  const [ofAlpha, ofBeta] = await refused()
  expect(group(ofAlpha!, 'web').takeover).toEqual({ promised: false, why: expect.stringContaining('type on beta') })
  expect(ofBeta!.problems.map(({ text }) => text).join()).toContain('add to /etc/hosts the address of alpha')
  await writeHosts(beta, '10.78.0.1 alpha\n')
  await expectTakeover(alpha, beta)
})

test('an address outside the subnets is taken over', async () => {
  await start(onLan, '192.0.2.10/32 svc::web')
  await expectTakeover(alpha, beta)
})

test('an interface may be written by its alternative name', async () => {
  for (const node of [alpha, beta]) await on(node, 'ip link property add dev eth1 altname clients')
  await start(onLan, '10.78.0.100/24/clients svc::web')
  await onBoth('all well', ({ state, problems }) => state === 'ok' && !problems.some(({ code }) => code === 'NETWORK'))
  await expectTakeover(alpha, beta)
})
