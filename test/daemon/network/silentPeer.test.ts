import { beforeEach, describe, expect, test } from 'vitest'
import type { Interface } from '../../../src/common/hostNetwork.ts'
import type { Group, GroupName, LinkName, NodeId } from '../../../src/common/types.ts'
import type { Link } from '../../../src/config/settings.ts'
import { type AskedEvent, nothingKnown, openPeerCheck, type PeerCheck } from '../../../src/daemon/network/silentPeer.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'
import { ethernet, type FakeProber, type FakeProbes, fakeProber, fakeProbes, shownByIp } from './fakeProbes.ts'

const [alpha, beta, gamma] = ['alpha', 'beta', 'gamma'] as [string, string, string] as [NodeId, NodeId, NodeId]
const [web, disk, mail] = ['web', 'disk', 'mail'] as [string, string, string] as [GroupName, GroupName, GroupName]
const groups: readonly Group[] = [
  {
    name: web,
    homes: [alpha, beta],
    resources: [
      { name: 'web', agent: 'web', args: [], address: false },
      { name: '10.0.0.100/24/eth0', agent: 'IPaddr2', args: ['10.0.0.100/24/eth0'], address: true },
      { name: '10.0.0.101/24/eth0', agent: 'IPaddr2', args: ['10.0.0.101/24/eth0'], address: true },
    ],
  },
  {
    name: mail,
    homes: [beta, alpha],
    resources: [{ name: '10.1.0.100', agent: 'IPaddr2', args: ['10.1.0.100'], address: true }],
  },
  { name: disk, homes: [alpha, beta], resources: [{ name: 'disk', agent: 'disk', args: [], address: false }] },
]
const router = 'router' as GroupName
const linkLocal: Group = {
  name: router,
  homes: [beta, alpha],
  resources: [{ name: '[fe80::1]/64/eth0', agent: 'IPaddr2', args: ['[fe80::1]/64/eth0'], address: true }],
}
const ucast = (peer: string): Link => ({ kind: 'ucast', name: peer as LinkName, device: 'eth1', peer, port: 694 })

let clock: FakeClock
let probes: FakeProbes
let prober: FakeProber
let posted: AskedEvent[]
let nearby: Interface[]
/** False: `ip` hangs. */
let ipAnswers: boolean
let strangers: unknown[]
let knocks: { address: string; answered: (what: string) => void; over: boolean }[]

beforeEach(() => {
  clock = fakeClock()
  probes = fakeProbes()
  prober = fakeProber(clock)
  posted = []
  strangers = []
  knocks = []
  nearby = [ethernet('eth0', '10.0.0.1/24'), ethernet('eth1', '10.1.0.1/24')]
  ipAnswers = true
})

interface Around {
  readonly nodes?: readonly NodeId[]
  readonly links?: readonly Link[]
  readonly keepaliveMs?: number
  /** What beta answers ARP with; left out: it is not known. */
  readonly hardware?: readonly string[]
  readonly routers?: readonly string[]
  readonly more?: readonly Group[]
}

/** The name of beta is 10.0.0.2, unless the test says it is not known. */
async function open(
  { nodes = [alpha, beta], links = [], keepaliveMs = 1_000, hardware, routers = [], more = [] }: Around,
  known = true,
): Promise<PeerCheck> {
  const timing = { keepaliveMs, warntimeMs: 3_000, deadtimeMs: 10_000, initdeadMs: 20_000 }
  const asking = openPeerCheck({
    settings: { self: alpha, nodes, links, groups: [...groups, ...more], timing, pings: [] },
    knowledge: () => ({ ...nothingKnown, routers }),
    post: event => void posted.push(event),
    hardwareOf: () => hardware,
    onForeignHost: (...words) => strangers.push(words),
    tools: {
      clock,
      prober,
      startProbe(file, args, events) {
        const probe = probes.start(file, args, events)
        const { end } = probes.all.at(-1)!
        if (file === 'ip' && ipAnswers) queueMicrotask(() => end(args.includes('addr') ? shownByIp(nearby) : '[]'))
        return probe
      },
      activeInterfaces: () => nearby.filter(({ carrier, addresses }) => carrier && addresses.length > 0),
      tryConnect(address, answered) {
        const one = { address, answered, over: false }
        knocks.push(one)
        return () => {
          one.over = true
        }
      },
    },
  })
  void asking.refresh()
  probes.of('getent')[0]?.end(known ? '10.0.0.2        STREAM beta\n10.0.0.2        DGRAM\n' : '')
  await clock.advance(0)
  return asking
}

const outcomes = (): string[] => posted.map(({ outcome }) => outcome)

const card = 'ba:13:00:16:a2:a4'
const pinged = (): unknown[] => prober.of('echo').map(({ name }) => name.split(' ')[1])

/** Its requests cannot be sent. */
async function fail(words: string, why: string): Promise<void> {
  prober.of(words)[0]!.end(why)
  await clock.advance(1_000)
}

describe('silence', () => {
  test.each([1_000, 3_000, 13_000])('needs time for a connection, also after a stall of %i ms', async stallMs => {
    const asking = await open({})
    asking.ask(beta, [web])
    await clock.advance(10)
    for (const one of prober.all) one.end()
    clock.stall(stallMs)
    await clock.advance(300)
    for (const { answered } of knocks) answered('refused')
    await clock.advance(1_000)
    expect(outcomes()).toEqual([stallMs < 6_000 ? 'answered' : 'unable'])
  })

  test('is as old as the stall after its probes', async () => {
    const asking = await open({})
    const atMs = clock.nowMs()
    asking.ask(beta, [web])
    await clock.advance(10)
    clock.stall(3_000)
    await clock.advance(1_000)
    expect(outcomes()).toEqual(['silent'])
    expect(posted[0]!.endedAtMs).toBeLessThan(atMs + 1_000)
  })

  test('is reported within the limit if no question was answered', async () => {
    const asking = await open({})
    const atMs = clock.nowMs()
    asking.ask(beta, [web, disk])
    await clock.advance(740)
    expect(posted).toEqual([])
    await clock.advance(260)
    expect(posted).toEqual([
      {
        type: 'asked',
        node: beta,
        atMs,
        outcome: 'silent',
        by: 'nothing answered: ARP for 10.0.0.100 on eth0, ARP for 10.0.0.101 on eth0, ARP for 10.0.0.2 on eth0, ping 10.0.0.2',
      },
    ])
    expect(knocks.every(({ over }) => over)).toBe(true)
  })

  test.each([
    [100, 500],
    [750, 750],
    [5_000, 1_000],
  ])('with a keepalive of %i ms is reported after %i ms', async (keepaliveMs, limitMs) => {
    const asking = await open({ keepaliveMs })
    asking.ask(beta, [web])
    await clock.advance(limitMs)
    expect(outcomes()).toEqual(['silent'])
  })

  test('of the node itself decides if a group has no address', async () => {
    const asking = await open({})
    asking.ask(beta, [disk])
    await clock.advance(1_000)
    expect(posted[0]).toMatchObject({
      outcome: 'silent',
      by: 'nothing answered: ARP for 10.0.0.2 on eth0, ping 10.0.0.2',
    })
  })
})

describe('an answer', () => {
  test('to ARP is reported at once, and the other questions are cancelled', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    prober.of('link')[0]!.answer(card)
    expect(posted[0]).toMatchObject({
      outcome: 'answered',
      by: '10.0.0.100 answered ARP on eth0 (ba:13:00:16:a2:a4)',
    })
    expect(prober.all.every(({ isEnded }) => isEnded)).toBe(true)
    await clock.advance(5_000)
    expect(posted).toHaveLength(1)
  })

  test('of the host alone is reported at the end, if no address of its groups has answered', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    prober.of('echo')[0]!.answer()
    expect(posted).toEqual([])
    await clock.advance(1_000)
    asking.ask(beta, [web])
    await clock.advance(250)
    knocks.at(-1)!.answered('refused')
    await clock.advance(750)
    expect(posted.map(({ outcome, by }) => [outcome, by])).toEqual([
      ['alive', '10.0.0.2 answered ping'],
      ['alive', '10.0.0.2 refused a connection to port 22'],
    ])
  })

  test('is missing, but the host may be alive if it has no known address', async () => {
    const asking = await open({}, false)
    asking.ask(beta, [web])
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'alive', by: expect.stringContaining('/etc/hosts') }])
  })

  test('is missing, but nothing is known if the host could not be asked in time', async () => {
    prober.hangs = name => name.includes(' 10.0.0.2 ')
    const asking = await open({})
    asking.ask(beta, [web])
    await clock.advance(6_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'the probe of 10.0.0.2 did not end in time' }])
  })

  test('of the host does not hide that an address could not be asked', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    prober.of('echo')[0]!.answer()
    await fail('10.0.0.100', 'Operation not permitted')
    expect(posted).toMatchObject([{ outcome: 'answered', by: '10.0.0.2 answered ping' }])
  })
})

describe('an answer of another host', () => {
  const stranger = card
  /** That host answers ARP for these addresses. */
  function strangerAt(...addresses: readonly string[]): void {
    prober.onSent = ({ name, answer }) => addresses.some(one => name.startsWith(`link ${one} `)) && answer(stranger)
  }

  test('counts as silence, even if that host accepts connections, and is reported', async () => {
    strangerAt('10.0.0.100')
    const asking = await open({ hardware: ['02:00:00:00:00:02'] })
    asking.ask(beta, [web])
    await clock.advance(250)
    expect(knocks.map(({ address }) => address)).toContain('10.0.0.100')
    for (const one of knocks) if (one.address === '10.0.0.100') one.answered('refused')
    await clock.advance(1_000)
    expect(posted).toMatchObject([
      { outcome: 'silent', by: expect.stringContaining(`another host has it, ${stranger}`) },
    ])
    expect(strangers).toContainEqual(['10.0.0.100', 'eth0', stranger])
  })

  test('counts as one of the peer if that host also answers for the peer itself', async () => {
    strangerAt('10.0.0.100', '10.0.0.2')
    const asking = await open({ hardware: ['02:00:00:00:00:02'] })
    asking.ask(beta, [web])
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'answered' }])
  })

  test('counts as one of the peer if the hardware address of the peer is not known', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    prober.of('link')[0]!.answer(card)
    expect(outcomes()).toEqual(['answered'])
  })
})

describe('unable', () => {
  test('when ARP cannot be sent, even if the ping got no answer', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    await fail('10.0.0.100', 'Operation not permitted')
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'ARP for 10.0.0.100 on eth0: Operation not permitted' }])
  })

  test('when one of two groups cannot be asked', async () => {
    const asking = await open({})
    asking.ask(beta, [web, mail])
    await fail('10.1.0.100', 'No such device')
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'ARP for 10.1.0.100 on eth1: No such device' }])
  })

  test('is reported only at the end of the limit, so that the core does not ask without a pause', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    for (const one of prober.all) one.end('perl is not installed')
    await clock.advance(740)
    expect(posted).toEqual([])
    await clock.advance(260)
    expect(outcomes()).toEqual(['unable'])
  })

  test.each([
    ['10.0.0.2', 'link', 'ARP for 10.0.0.2 on eth0'],
    ['192.0.2.2', 'echo', 'ping 192.0.2.2'],
  ])('when no group has an address, and the probe of the node %s cannot be sent', async (address, how, name) => {
    const asking = await open({ links: [ucast(address)] }, false)
    asking.ask(beta, [disk])
    await fail(how, 'Operation not permitted')
    expect(posted).toMatchObject([{ outcome: 'unable', by: `${name}: Operation not permitted` }])
  })

  test('when a probe does not end', async () => {
    prober.hangs = name => name.startsWith('link')
    const asking = await open({})
    asking.ask(beta, [web])
    await clock.advance(6_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'the probe of 10.0.0.100 did not end in time' }])
    expect(prober.of('10.0.0.100').map(({ isEnded }) => isEnded)).toEqual([true])
  })

  test('when no address is known, neither of the node nor of its group', async () => {
    const asking = await open({}, false)
    asking.ask(beta, [disk])
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'no address of the node is known: add it to /etc/hosts' }])
  })

  test('when the interface has no carrier, from the start or later', async () => {
    const asking = await open({})
    nearby = nearby.map(one => (one.device === 'eth0' ? { ...one, carrier: false } : one))
    asking.ask(beta, [web])
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: '10.0.0.100: eth0 is down or has no carrier' }])

    nearby = nearby.map(one => ({ ...one, carrier: true }))
    asking.ask(beta, [web])
    await clock.advance(500)
    nearby = nearby.map(one => ({ ...one, carrier: false }))
    await clock.advance(500)
    expect(posted[1]).toMatchObject({ outcome: 'unable', by: 'eth0 might have lost its carrier during the check' })
  })

  test('when ip does not list the interfaces', async () => {
    const asking = await open({})
    nearby = []
    ipAnswers = false
    asking.ask(beta, [web])
    await clock.advance(6_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'ip addr show did not end in time' }])
    probes.of('ip -j').at(-1)!.end('') // its end comes too late
    await clock.advance(2_000)
    expect(posted).toHaveLength(1)
  })
})

test('an interface without an address is used too, and its carrier is checked at the end', async () => {
  nearby = [ethernet('eth0'), nearby[1]!]
  const asking = await open({})
  ipAnswers = false
  asking.ask(beta, [web])
  expect(prober.of('link')).toHaveLength(2)
  await clock.advance(950)
  expect(posted).toEqual([])
  probes.of('ip -j').at(-1)!.end(shownByIp(nearby))
  expect(outcomes()).toEqual(['silent'])
})

test('a round waits for a probe that a busy host sends late', async () => {
  prober.hangs = name => name.includes('10.0.0.100')
  const asking = await open({})
  asking.ask(beta, [web])
  await clock.advance(3_000)
  expect(posted).toEqual([])
  prober.of('10.0.0.100')[0]!.end()
  expect(outcomes()).toEqual(['silent'])
})

describe('an answer is not the peer’s', () => {
  test('if this host has got the address during the round', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    await clock.advance(250)
    nearby = [ethernet('eth0', '10.0.0.1/24', '10.0.0.100/32')]
    knocks[0]!.answered('refused')
    await clock.advance(750)
    expect([knocks[0]!.address, outcomes()]).toEqual(['10.0.0.100', ['silent']])
  })

  test('if this host had the address only for a moment', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    await clock.advance(250)
    asking.touched('10.0.0.100')
    knocks[0]!.answered('refused')
    await clock.advance(750)
    expect(outcomes()).toEqual(['silent'])
  })

  test.each([
    ['eth0', 'silent'],
    ['eth1', 'answered'],
  ])('for fe80::1 on eth0, with that address on %s of this host for a moment: %s', async (device, outcome) => {
    nearby = [ethernet('eth0', '10.0.0.1/24'), ethernet('eth1', 'fe80::1/64')]
    const asking = await open({ more: [linkLocal] })
    asking.ask(beta, [router])
    await clock.advance(250)
    asking.touched(`fe80::1%${device}`)
    knocks[0]!.answered('refused')
    await clock.advance(750)
    expect([knocks[0]!.address, outcomes()]).toEqual(['fe80::1%eth0', [outcome]])
  })

  test.each([
    [[card], 'silent'],
    [[card, '02:00:00:00:00:02'], 'answered'],
  ])('if it is from a router, which hides no other answer: %j is %s', async (answers, outcome) => {
    const asking = await open({ routers: [card] })
    asking.ask(beta, [web])
    prober.of('10.0.0.100')[0]!.answer(...answers)
    await clock.advance(1_000)
    expect([outcomes(), strangers]).toEqual([[outcome], []])
  })
})

describe('the port of ssh', () => {
  test('is not tried if ARP has answered', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    prober.of('link')[0]!.answer(card)
    await clock.advance(1_000)
    expect(knocks).toEqual([])
  })

  test('gets less than one connection a second if only it answers', async () => {
    const asking = await open({})
    for (let round = 0; round < 40; round += 1) {
      const { length } = knocks
      asking.ask(beta, [disk])
      await clock.advance(250)
      for (const one of knocks.slice(length)) one.answered('accepted')
      await clock.advance(750)
    }
    expect([knocks.length, new Set(outcomes()), posted.length]).toEqual([20, new Set(['alive']), 40])
  })

  test('that has answered does not keep a node alive two seconds later', async () => {
    const asking = await open({})
    asking.ask(beta, [disk])
    await clock.advance(250)
    for (const one of knocks) one.answered('accepted')
    await clock.advance(1_750)
    asking.ask(beta, [disk])
    await clock.advance(250)
    await clock.advance(6_000)
    expect(knocks.length).toBe(2)
    expect(outcomes().map(outcome => outcome === 'alive')).toEqual([true, false])
  })
})

test('there is one check per node at a time', async () => {
  const asking = await open({ nodes: [alpha, beta, gamma] })
  probes.of('getent')[1]!.end('')
  await clock.advance(0)
  asking.ask(beta, [web])
  const { length } = prober.all
  asking.ask(beta, [web])
  expect(prober.all).toHaveLength(length)
  asking.ask(gamma, [web])
  expect(prober.all.length).toBeGreaterThan(length)
  await clock.advance(1_000)
  expect(posted.map(({ node }) => node)).toEqual([beta, gamma])
  asking.ask(beta, [web])
  await clock.advance(1_000)
  expect(posted).toHaveLength(3)
})

describe('addresses of the node', () => {
  test('include the IPv4 sources of its heartbeats if the files name none, because only those answer ARP', async () => {
    const heard = { ...nothingKnown, sources: ['fd00::2', 'fe80::2%eth1', '10.1.0.2'] }
    expect((await open({ links: [ucast('fd00::2')] }, false)).addressesOf(beta, heard)).toEqual(['fd00::2', '10.1.0.2'])
    expect((await open({ links: [ucast('10.0.0.2')] }, false)).addressesOf(beta, heard)).toEqual(['10.0.0.2'])
  })

  test('come from its name and, with only one peer, from ucast lines', async () => {
    const asking = await open({ links: [ucast('10.1.0.2'), ucast('10.1.0.1')] })
    asking.ask(beta, [web])
    expect(pinged()).toEqual(['10.0.0.2', '10.1.0.2'])
  })

  test('come only from its name if there are more peers', async () => {
    const asking = await open({ nodes: [alpha, beta, gamma], links: [ucast('10.1.0.2')] })
    probes.of('getent')[1]!.end('')
    await clock.advance(0)
    asking.ask(beta, [web])
    expect(pinged()).toEqual(['10.0.0.2'])
  })

  test('are kept, and looked up again each minute while they are unknown', async () => {
    const asking = await open({}, false)
    await clock.advance(61_000)
    expect(probes.of('getent')).toHaveLength(2)
    probes.of('getent')[1]!.end('10.0.0.7 STREAM beta\nfe80::7 STREAM\n')
    await clock.advance(600_000)
    expect(probes.of('getent')).toHaveLength(2)
    asking.ask(beta, [disk])
    expect(pinged()).toEqual(['10.0.0.7'])
  })

  test('are looked up one after the other, and a name server that hangs is given up', async () => {
    await open({ nodes: [alpha, beta, gamma] }, true)
    expect(probes.of('getent').map(({ command }) => command)).toEqual([
      'getent ahosts -- beta',
      'getent ahosts -- gamma',
    ])
    await clock.advance(11_000)
    expect(probes.of('gamma')[0]!.killed).toBe(true)
  })
})

test('nothing is posted after close', async () => {
  const asking = await open({})
  asking.ask(beta, [web])
  asking.close()
  expect(prober.of('link')[0]!.isEnded).toBe(true)
  prober.of('link')[0]!.answer(card)
  asking.ask(beta, [web])
  await clock.advance(2_000)
  expect(posted).toEqual([])
})
