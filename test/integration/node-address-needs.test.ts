/** What a service address needs from its host, and what the resources after it need from the address. */
import { describe, expect, test } from 'vitest'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import {
  freeze,
  group,
  hasAddress,
  ip,
  leased,
  patienceMs,
  pidOf,
  quickPair,
  startNodes,
  type,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'new hosts' })

const onBeta = (command: string): Promise<string> => run(inNetwork(beta.host.place, ['sh', '-c', command]))
const disableIpv6 = (value: number): string => `echo ${value} >/proc/sys/net/ipv6/conf/eth1/disable_ipv6`

test.for([
  ['is switched off', disableIpv6(1), disableIpv6(0), 'IPv6 is switched off on eth1; type: sysctl'],
  ['lacks the MTU', 'ip link set eth1 mtu 1200', 'ip link set eth1 mtu 1500', 'eth1 has no IPv6'],
] as const)('a node on which IPv6 %s gets no IPv6 address, and says why', async ([, harm, repair, why]) => {
  await startNodes(testbed, [alpha, beta], { haCf: quickPair, haresources: 'alpha name=lb [fd78::99]/64/eth1\n' })
  await onBeta(harm)
  expect(await type(beta, 'takeover', 'all')).toMatchObject({ code: 4 })
  const status = await untilStatus(beta, 'the group alone', now => group(now, 'lb').state === 'alone')
  expect(status.problems.map(({ text }) => text).join('\n')).toContain(why)
  expect(group(status, 'lb').takeover?.promised).toBe(false)
  await onBeta(repair)
  expect(await type(beta, 'takeover', 'all')).toMatchObject({ code: 0 })
  expect(await hasAddress(beta, 'fd78::99')).toBe(true)
})

test('a node that has the address as its own is promised no take-over, and says why', async () => {
  await startNodes(testbed, [alpha, beta], { haCf: quickPair, haresources: 'alpha name=lb [fd78::99]/64/eth1\n' })
  await ip(beta, 'addr add fd78::99/64 dev eth1 nodad')
  expect(await type(beta, 'takeover', 'all')).toMatchObject({ code: 4 })
  const status = await untilStatus(beta, 'the group alone', now => group(now, 'lb').state === 'alone')
  expect(status.problems.map(({ text }) => text).join('\n')).toContain('ip addr del fd78::99/64 dev eth1')
  expect(group(status, 'lb').takeover?.promised).toBe(false)
  await ip(beta, 'addr del fd78::99/64 dev eth1')
  expect(await type(beta, 'takeover', 'all')).toMatchObject({ code: 0 })
})

describe('a route through the only address of an interface', needs('resource-agents'), () => {
  const route = 'ocf::heartbeat:Route::destination=default::gateway=192.0.2.1::family=ip4'

  async function outlastLease(): Promise<void> {
    const thaw = freeze([pidOf(alpha, 'tandemd')!, pidOf(alpha, 'beat')!])
    await until('the end of the lease', patienceMs, async () => !(await hasAddress(alpha, '192.0.2.10')))
    thaw()
  }

  async function downAndUp(): Promise<void> {
    await ip(alpha, 'link set eth1 down')
    await ip(alpha, 'link set eth1 up')
  }

  test.for([
    ['another program has removed the address', () => ip(alpha, 'addr flush dev eth1 to 192.0.2.10')],
    ['its lease has ended', outlastLease],
    ['the interface was down', downAndUp],
  ] as const)('is back before its next regular check after %s', async ([, harm]) => {
    for (const node of [alpha, beta]) await ip(node, 'addr flush dev eth1')
    await startNodes(testbed, [alpha, beta], {
      haCf: `${leased}bcast eth0\nauto_failback off\nnode alpha beta\n`,
      haresources: `alpha name=gw data=none 192.0.2.10/24/eth1 ${route}\n`,
      agentsIni: `[${route}]\nmonitor_interval = 1h\n`,
    })
    await harm()
    const routes = async (): Promise<string[]> => Promise.all([alpha, beta].map(node => ip(node, 'route')))
    await until('the route', patienceMs, async () => (await routes()).join().includes('default via 192.0.2.1'))
    await untilStatus(alpha, 'the group', now => group(now, 'gw').state === 'running')
  })
})
