import { beforeEach, describe, expect, test } from 'vitest'
import type { Group, GroupName, NodeId } from '../../../src/common/types.ts'
import { learnHardwareAddresses, type PeerHardwareAddresses } from '../../../src/daemon/network/hardware.ts'
import type { Peer } from '../../../src/membership/membership.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'
import { ethernet, type FakeProber, fakeProber } from './fakeProbes.ts'

const beta = 'beta' as NodeId
const web = 'web' as GroupName
const groups: readonly Group[] = [
  { name: web, homes: [], resources: [{ name: 'x', agent: 'IPaddr2', args: ['10.0.0.9/24/eth0'], address: true }] },
]
const eth0 = ethernet('eth0', '10.0.0.1/24')
/** These hosts answer, and then the probe is over. */
function replies(request: FakeProber['all'][number], ...hardware: readonly string[]): void {
  for (const one of hardware) request.answer(one)
  request.end()
}
const [first, second, other] = ['02:00:00:00:00:0a', '02:00:00:00:00:0b', '02:00:00:00:00:0c'] as const

const router = '02:00:00:00:00:fe'

let clock: FakeClock
let probes: FakeProber
let pages: Map<string, string>
let own: readonly string[]
let hardware: PeerHardwareAddresses

function open(): void {
  probes = fakeProber()
  hardware = learnHardwareAddresses({
    groups,
    addressesOf: () => own,
    routers: () => [router],
    notes: { read: name => pages.get(name), write: async (name, text) => void pages.set(name, text) },
    tools: { clock, prober: probes, network: () => ({ interfaces: [eth0], routes: [] }) },
  })
}
beforeEach(() => {
  clock = fakeClock()
  pages = new Map()
  own = ['10.0.0.2']
  open()
})

/** Beta as this node sees it; its group runs there while it lives. */
function see(health: Peer['health'], boot: string, stranger = false): void {
  const report = { claims: new Map([[web, { state: 'running', stranger }]]) }
  hardware.look(new Map([[beta, { node: beta, health, boot, report } as unknown as Peer]]))
}
const known = () => hardware.of(beta, 'eth0')

describe('the hardware addresses of a peer', () => {
  test('are learnt as soon as it is up, all of them', () => {
    expect(known()).toBeUndefined()
    see('up', 'a')
    expect(probes.all.map(({ name }) => name)).toEqual(['link 10.0.0.2 eth0'])
    probes.all[0]!.answer(first, second)
    expect(known()).toEqual([first, second])
    expect(hardware.of(beta, 'eth1')).toBeUndefined()
  })

  test('are known after a restart of the manager, while the peer is silent', () => {
    see('up', 'a')
    replies(probes.all[0]!, first)
    open()
    see('dead', '')
    expect(known()).toEqual([first])
    see('up', 'a')
    expect(known()).toEqual([first])
  })

  test('are learnt again after a restart of the peer', () => {
    see('up', 'a')
    replies(probes.all[0]!, first)
    see('up', 'b')
    expect(known()).toBeUndefined()
    replies(probes.all.at(-1)!, second)
    expect(known()).toEqual([second])
  })

  test('are asked again soon if it has not answered, and rarely if it has', async () => {
    see('up', 'a')
    await clock.advance(1_000)
    expect(probes.all).toHaveLength(2)
    probes.all[1]!.answer(first)
    await clock.advance(10_000)
    expect(probes.all).toHaveLength(3) // the one that was due already
  })
})

describe('from answers for a service address', () => {
  /** Asked for itself, it has answered; what answers for the service address comes next. */
  function answerFor(...service: readonly string[]): void {
    see('up', 'a')
    replies(probes.all[0]!, first)
    replies(probes.of('10.0.0.9')[0]!, ...service)
  }

  test('another network card of the peer is learnt if the peer is still alive afterwards', () => {
    answerFor(second)
    replies(probes.all.at(-1)!, second)
    expect(known()).toEqual([first])
    replies(probes.all.at(-1)!, first)
    expect(known()).toEqual([first, second])
  })
  test('an answer after the death of the peer is from another host', () => {
    answerFor(other)
    replies(probes.all.at(-1)!, other)
    probes.all.at(-1)!.end()
    expect(known()).toEqual([first])
  })
  test('an answer is not learnt if the peer has meanwhile found another host with that address', () => {
    answerFor(other)
    see('up', 'a', true)
    replies(probes.all.at(-1)!, other)
    if (probes.all.at(-1)!.name.includes('10.0.0.2')) replies(probes.all.at(-1)!, first)
    expect(known()).toEqual([first])
  })
  test('an additional answer is from another host', () => {
    answerFor(other, first)
    expect([known(), probes.all.length]).toEqual([[first], 2])
  })
  test('the peer is learnt even if no address of its own is known', () => {
    own = []
    see('up', 'a')
    replies(probes.all[0]!, second)
    replies(probes.all[1]!, second)
    expect(known()).toEqual([second])
  })
  test('proxy ARP is not learnt: it does not answer a request without a source address', () => {
    answerFor(other)
    expect(probes.all.at(-1)!.name).toBe('link 10.0.0.9 eth0')
    probes.all.at(-1)!.end()
    expect([known(), probes.all.length]).toEqual([[first], 3])
  })
})

test('a router is never the peer, even if it answers for it', () => {
  see('up', 'a')
  replies(probes.all[0]!, router)
  expect(known()).toBeUndefined()
})

test('an unknown hardware address belongs to the peer if it also answers for the peer itself', () => {
  see('up', 'a')
  replies(probes.all[0]!, first)
  for (const [answer, then] of [
    [other, [first]],
    [second, [first, second]],
  ] as const) {
    hardware.check(beta, 'eth0', second)
    replies(probes.all.at(-1)!, answer)
    expect(known()).toEqual(then)
  }
})
