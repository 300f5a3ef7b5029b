/** The network of a host changes while Tandem runs. eth0 carries the heartbeats, and eth1 the clients. */
import { beforeEach, describe, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { needs } from '../needs.ts'
import {
  group,
  outlast,
  port,
  powerLoss,
  runs,
  startNodes,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { atRouter, limitMs, on, onBoth } from './routedPair.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const address = '10.78.0.100'
const own = (node: TestNode): string => `10.78.0.${node === alpha ? 1 : 2}`

const times = 'keepalive 200ms\nwarntime 1\ndeadtime 4\ninitdead 60\n'

useNodes({ eachTest: 'new hosts' })
beforeEach(() => testbed.gateway())

function start(resources: string, more = 'auto_failback off\n', agentsIni?: string): Promise<void> {
  const haCf = `${times}bcast eth0\nping 10.78.0.254\nnode alpha beta\n${more}`
  const files = { haCf, haresources: `alpha name=lb ${resources}\n`, ...(agentsIni && { agentsIni }) }
  return startNodes(testbed, [alpha, beta], files, runs('lb', 'alpha'))
}

const isServed = (): Promise<boolean> =>
  atRouter(`ping -n -c1 -W1 ${address}`).then(
    () => true,
    () => false,
  )
const promises = (now: Status): boolean => group(now, 'lb').takeover?.promised === true
const isFine = (now: Status): boolean => well(now) && promises(now) && now.problems.length === 0
const staysOn = (node: TestNode, ms: number): Promise<void> =>
  outlast([alpha, beta], ms, now => expect(group(now, 'lb').owner, group(now, 'lb').because).toBe(node.name))

const intoBridge = (node: TestNode, removal = `del ${own(node)}/24`) =>
  on(
    node,
    `ip link add br9 up type bridge; ip link set eth1 master br9; ip addr ${removal} dev eth1; ip addr add ${own(node)}/24 dev br9 metric 425`,
  )

const acts: Record<string, (node: TestNode) => Promise<unknown>> = {
  'is renamed': node => on(node, 'ip link set eth1 down; ip link set eth1 name ens18; ip link set ens18 up'),
  'is put into a bridge': intoBridge,
  'is flushed and put into a bridge': node => intoBridge(node, 'flush'),
  'is renumbered': node => on(node, `ip addr del ${own(node)}/24 dev eth1; ip addr add ${own(node)}1/24 dev eth1`),
  async 'is made anew'(node) {
    const at = port(node.name, 'eth1')
    await atRouter(
      `ip link del ${at}; ip link add ${at} up master br1 type veth peer name eth1 netns ${node.host.place.pid}`,
    )
    await on(node, `ip addr add ${own(node)}/24 dev eth1; ip link set eth1 up`)
  },
}

test.for(Object.keys(acts))('an interface that %s on both nodes moves nothing, and the take-over works', async act => {
  await start(address)
  await onBoth('the promise', isFine)
  for (const node of [beta, alpha]) await acts[act]!(node)
  await staysOn(alpha, 5_000)
  await onBoth('all well', isFine)
  // A removal is repaired at once only if `ip monitor` is understood under the new name.
  await on(
    alpha,
    `ip -o addr show to ${address} | while read -r _ device _ one _; do ip addr del $one dev $device; done`,
  )
  await until('an answer', 4_000, isServed)
  await powerLoss(testbed, alpha)
  await untilStatus(beta, 'the take-over', runs('lb', 'beta'), limitMs)
  await until('an answer', 4_000, isServed)
})

test('the port of a bridge takes away the promise, and a move is refused', async () => {
  await intoBridge(beta)
  await start(`${address}/24/eth1`)
  await onBoth('the refusal', now => group(now, 'lb').takeover?.why?.includes('could not start') === true)
  expect((await type(alpha, 'move', 'lb', '--to', 'beta')).code).toBe(4)
  expect((await type(beta, 'status', '-v')).out.replace(/\s+/g, ' ')).toContain('eth1 is a port of br9')
  await on(beta, `ip link del br9; ip addr add ${own(beta)}/24 dev eth1`)
  await onBoth('the promise', isFine)
})

describe('a node whose switch port forwards nothing', () => {
  const isCutOff = (now: Status): boolean => now.problems.some(({ code }) => code === 'PINGS')

  test('does not get its group back by auto_failback', async () => {
    await start(`${address}/24/eth1`, 'auto_failback on\n')
    await atRouter(`ip link set ${port('alpha', 'eth1')} down nomaster`)
    await untilStatus(beta, 'the move', runs('lb', 'beta'), limitMs)
    // Outside its bridge, the port itself would answer ARP for the router.
    await atRouter(`ip link set ${port('alpha', 'eth1')} up arp off`)
    await staysOn(beta, 12_000)
    await testbed.heal('alpha', 'eth1')
    await untilStatus(alpha, 'the return', runs('lb', 'alpha'), 3 * limitMs)
  })

  test('does not get the group of a sick node', async () => {
    await start(
      `${address}/24/eth1 healthy::ok`,
      undefined,
      '[healthy::ok]\ncheck = command /usr/bin/test ! -e /run/ill\nmonitor_interval = 500ms\n',
    )
    await onBoth('the promise', promises)
    await testbed.cut('beta', 'eth1')
    await untilStatus(alpha, 'the difference', isCutOff, limitMs)
    await on(alpha, ': >/run/ill')
    await untilStatus(alpha, 'the reason', now => /beta reaches no ping node/.test(group(now, 'lb').why ?? ''), limitMs)
    await testbed.heal('beta', 'eth1')
    await untilStatus(beta, 'the move', runs('lb', 'beta'), limitMs)
  })
})

test('a new IPv6 address of the waiting node moves nothing', needs('nftables'), async () => {
  const rules = 'meta l4proto { icmp, ipv6-icmp } accept; udp dport 694 accept;'
  for (const node of [alpha, beta]) {
    await on(
      node,
      `nft 'table inet wall { chain one { type filter hook input priority 0; policy drop; iif lo accept; ${rules} }; }'`,
    )
  }
  await start(
    `${address}/24/eth1 [fd78::100]/64/eth1`,
    'auto_failback off\nucast eth1 10.78.0.1\nucast eth1 10.78.0.2\n',
  )
  await onBoth('the answers', now => group(now, 'lb').answers === true)
  await outlast(beta, 2_500)
  await on(beta, 'ip addr add fd78::22/64 dev eth1; ip addr del fd78::2/64 dev eth1')
  await outlast([alpha, beta], 12_000, now => expect([now.problems, group(now, 'lb').on]).toEqual([[], ['alpha']]))
})
