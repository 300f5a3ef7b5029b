/** What is wrong with an address from its first day is named. eth0 carries the heartbeats, and eth1 the clients. */
import { beforeEach, describe, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import {
  group,
  hasAddress,
  ip,
  outlast,
  port,
  powerLoss,
  runs,
  startDaemon,
  startNodes,
  switchOn,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { atRouter, limitMs, on, onBoth } from './routedPair.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

const address = '10.78.0.100'
const problem = (status: Status, code: string) => status.problems.find(one => one.code === code)
const answers = (status: Status) => group(status, 'lb').addresses?.map(({ answer }) => answer)
const all = (answer: string) => (status: Status) => answers(status)?.every(one => one === answer) === true

const times = 'keepalive 200ms\nwarntime 1\ndeadtime 4\ninitdead 60\n'

useNodes({ names: ['alpha', 'beta', 'gamma'], eachTest: 'new hosts' })
beforeEach(() => testbed.gateway())

function start(more = 'ping 10.78.0.254\n', resources = `${address}/24/eth1`, nodes = [alpha, beta]): Promise<void> {
  const haCf = `${times}bcast eth0\nauto_failback off\nnode ${nodes.map(({ name }) => name).join(' ')}\n${more}`
  return startNodes(testbed, nodes, { haCf, haresources: `alpha name=lb ${resources}\n` }, runs('lb', 'alpha'))
}

const staysQuiet = (ms = 8_000): Promise<void> => outlast([alpha, beta], ms, now => expect(now.problems).toEqual([]))

test('both nodes say which addresses a client has confirmed, and why not the others', async () => {
  await start(undefined, `${address}/24/eth1 192.0.2.9/32/lo`)
  await onBoth('the answers', now => answers(now)?.join() === 'confirmed,unconfirmed')
  for (const node of [alpha, beta])
    expect((await type(node, 'status', '-v')).out.replace(/\s+/g, ' ')).toContain(
      `${address} is confirmed by beta; 192.0.2.9 is not confirmed: it is on lo`,
    )
  await powerLoss(testbed, beta)
  const alone = await untilStatus(alpha, 'the doubt', all('unconfirmed'), limitMs)
  expect(group(alone, 'lb').addresses![0]!.why).toBe('no other node is there to ask it')
})

describe('a stranger with the address is an error', () => {
  const cases: Record<string, [more: string, wanted: string, nodes: () => TestNode[]]> = {
    'without a ping node': ['', `${address}/24/eth1`, () => [alpha, beta]],
    'with split_policy wait': ['split_policy wait\n', `${address}/24/eth1`, () => [alpha, beta]],
    'with three nodes': ['', `${address}/24/eth1`, () => [alpha, beta, gamma]],
    'for IPv6': ['ping 10.78.0.254\n', '[fd78::100]/64/eth1', () => [alpha, beta]],
  }
  test.for(Object.keys(cases))('%s', async name => {
    const [more, wanted, nodes] = cases[name]!
    const written = wanted.replace(/[[\]]|\/eth1/g, '')
    const hardware = '02:00:00:00:66:66'
    await atRouter(`ip link add odd link br1 address ${hardware} up type macvlan; ip link set br1 arp off`)
    await atRouter(`ip addr add ${written} dev odd nodad 2>/dev/null; ip addr add 10.78.0.254/32 dev odd`)
    await start(more.replace('ping 10.78.0.254\n', ''), wanted, nodes())
    for (const node of nodes()) {
      const now = await untilStatus(
        node,
        'its name',
        one => !!problem(one, 'STRANGER')?.text.includes(hardware),
        limitMs,
      )
      expect([now.state, problem(now, 'STRANGER')!.level, answers(now)]).toEqual(['degraded', 'error', ['wrong']])
    }
    await atRouter('ip link del odd')
    await onBoth('the end', well)
  })
})

test('a second card of the peer on the same switch is no stranger', async () => {
  await atRouter([alpha, beta].map(({ name }) => `ip link set ${port(name, 'eth0')} master br1`).join(';'))
  await start()
  await onBoth('the answer', now => group(now, 'lb').answers === true)
  await staysQuiet()
})

test.for([
  ['its packets', `ip saddr ${address}`],
  ['its answers to ARP', `arp saddr ip ${address}`],
])(
  'a network that has always dropped %s is a warning, until somebody says that it is meant so',
  needs('nftables'),
  async ([, rule]) => {
    const wall = `table bridge wall { chain one { type filter hook prerouting priority 0; ${rule} drop; }; }`
    await run(inNetwork(testbed.lan, ['nft', wall]))
    await start('ping 10.78.0.254\nucast eth1 10.78.0.1\nucast eth1 10.78.0.2\n')
    for (const now of await onBoth('the warning', one => !!problem(one, 'UNCONFIRMED'))) {
      expect(problem(now, 'UNCONFIRMED')).toMatchObject({ level: 'warning', fix: expect.stringContaining('provider') })
      expect(answers(now)).toEqual(['unconfirmed'])
    }
    expect((await type(alpha, 'clear', 'lb')).code).toBe(0)
    await onBoth('the end', now => !problem(now, 'UNCONFIRMED'))
    await powerLoss(testbed, alpha)
    await untilStatus(beta, 'the take-over', runs('lb', 'beta'), limitMs)
    await switchOn(testbed)
    startDaemon(testbed, alpha)
    await onBoth('the return', well)
    await outlast([alpha, beta], 8_000, now => expect(problem(now, 'UNCONFIRMED')).toBeUndefined())
  },
)

test.for([
  ['adds it on the waiting node', () => beta, `addr add ${address}/32 dev eth1`, false],
  ['removes it on the active node', () => alpha, `addr del ${address}/32 dev eth1`, true],
] as const)('a program that %s again and again is a warning', async ([, node, words, isHeld]) => {
  await start()
  for (let round = 0; round < 3; round += 1) {
    await outlast(node(), 1_000, now => expect(problem(now, 'REPAIRS')).toBeUndefined())
    await ip(node(), words)
    await until('the repair', limitMs, async () => (await hasAddress(node(), address)) === isHeld)
  }
  for (const now of await onBoth('the warning', one => !!problem(one, 'REPAIRS')))
    expect(problem(now, 'REPAIRS')!.text).toContain(`another program on ${node().name}`)
})

test('a waiting node that would drop the packets of far clients is a warning', async () => {
  for (const node of [alpha, beta]) await on(node, 'ip route add default via 10.77.0.254')
  const filter = (node: TestNode, value: number) =>
    on(node, `for one in all eth1; do echo ${value} >/proc/sys/net/ipv4/conf/$one/rp_filter; done`)
  await Promise.all([filter(alpha, 0), filter(beta, 1)])
  await start()
  for (const now of await onBoth('the warning', one => !!problem(one, 'RP-FILTER')))
    expect(problem(now, 'RP-FILTER')!.text).toContain('after a take-over by beta')
  await filter(beta, 2)
  await onBoth('the end', now => now.problems.length === 0)
})
