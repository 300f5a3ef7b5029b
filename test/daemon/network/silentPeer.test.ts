import { beforeEach, describe, expect, test } from 'vitest'
import type { Interface } from '../../../src/common/hostNetwork.ts'
import type { Group, GroupName, LinkName, NodeId } from '../../../src/common/types.ts'
import type { Link } from '../../../src/config/settings.ts'
import { type AskedEvent, nothingKnown, openPeerCheck, type PeerCheck } from '../../../src/daemon/network/silentPeer.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'
import {
  answerByArp,
  answerByPing,
  ethernet,
  type FakeProbes,
  fakeProbes,
  lastWords,
  nothingByArp,
  shownByIp,
} from './fakeProbes.ts'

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
let posted: AskedEvent[]
let nearby: Interface[]
/** False: `ip` hangs. */
let ipAnswers: boolean
let strangers: unknown[]
let knocks: { address: string; answered: (what: string) => void; over: boolean }[]

beforeEach(() => {
  clock = fakeClock()
  probes = fakeProbes()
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

/** The program fails, and so does its repetition. */
async function failTwice(words: string, output: string, missing = false): Promise<void> {
  probes.of(words)[0]!.events.ended(output, missing)
  await clock.advance(750)
  probes.of(words)[1]?.events.ended(output, missing)
  await clock.advance(250)
}

describe('silence', () => {
  test.each([1_000, 3_000, 13_000])('needs time for a connection, also after a stall of %i ms', async stallMs => {
    const asking = await open({})
    asking.ask(beta, [web])
    await clock.advance(10)
    for (const probe of probes.of('ping')) probe.end(lastWords(probe.command)!)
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
    probes.of('arping')[0]!.events.printed(answerByArp)
    expect(posted[0]).toMatchObject({
      outcome: 'answered',
      by: '10.0.0.100 answered ARP on eth0 (ba:13:00:16:a2:a4)',
    })
    expect(probes.of('ping ').every(({ killed }) => killed)).toBe(true)
    await clock.advance(5_000)
    expect(posted).toHaveLength(1)
  })

  test('of the host alone is reported at the end, if no address of its groups has answered', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    probes.of('ping -n')[0]!.events.printed(answerByPing)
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
    probes = fakeProbes(command => (command.endsWith(' 10.0.0.2') ? undefined : lastWords(command)))
    const asking = await open({})
    asking.ask(beta, [web])
    await clock.advance(6_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'arping 10.0.0.2 did not end in time' }])
  })

  test('of the host does not hide that an address could not be asked', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    probes.of('ping -n')[0]!.events.printed(answerByPing)
    await failTwice('10.0.0.100', 'arping: Operation not permitted\n')
    expect(posted).toMatchObject([{ outcome: 'answered', by: '10.0.0.2 answered ping' }])
  })
})

describe('an answer of another host', () => {
  const stranger = 'ba:13:00:16:a2:a4' // as answerByArp has it
  const answers = `${answerByArp}Sent 1 probes (1 broadcast(s))\nReceived 1 response(s)\n`
  /** That host answers ARP for these addresses. */
  const strangerAt = (...addresses: readonly string[]) =>
    fakeProbes(command => {
      const isAsked = command.startsWith('arping') && addresses.some(address => command.endsWith(` ${address}`))
      return isAsked ? answers : lastWords(command)
    })

  test('counts as silence, even if that host accepts connections, and is reported', async () => {
    probes = strangerAt('10.0.0.100')
    const asking = await open({ hardware: ['02:00:00:00:00:02'] })
    asking.ask(beta, [web])
    probes.of('10.0.0.100')[0]!.events.printed(answerByArp)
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
    probes = strangerAt('10.0.0.100', '10.0.0.2')
    const asking = await open({ hardware: ['02:00:00:00:00:02'] })
    asking.ask(beta, [web])
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'answered' }])
  })

  test('counts as one of the peer if the hardware address of the peer is not known', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    probes.of('arping')[0]!.events.printed(answerByArp)
    expect(outcomes()).toEqual(['answered'])
  })
})

describe('unable', () => {
  test.each([
    ['arping is missing', '10.0.0.100', '', true, 'arping is not installed; type: apt-get install iputils-arping'],
    [
      'arping fails',
      '10.0.0.100',
      'arping: Operation not permitted\n',
      false,
      'arping 10.0.0.100: Operation not permitted',
    ],
  ])('when %s, even if the ping got no answer', async (_, words, output, missing, by) => {
    const asking = await open({})
    asking.ask(beta, [web])
    await failTwice(words, output, missing)
    expect(posted).toMatchObject([{ outcome: 'unable', by }])
  })

  test('when one of two groups cannot be asked', async () => {
    const asking = await open({})
    asking.ask(beta, [web, mail])
    await failTwice('10.1.0.100', 'arping: Device eth1 not available.\n')
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'arping 10.1.0.100: Device eth1 not available.' }])
  })

  test('is reported only at the end of the limit, so that the core does not ask without a pause', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    for (const one of probes.all) one.events.ended('', true)
    await clock.advance(740)
    expect(posted).toEqual([])
    await clock.advance(260)
    expect(outcomes()).toEqual(['unable'])
  })

  test.each([
    ['10.0.0.2', 'arping'],
    ['192.0.2.2', 'ping'],
  ])('when no group has an address and for the node, %s, %s is missing', async (address, program) => {
    const asking = await open({ links: [ucast(address)] }, false)
    asking.ask(beta, [disk])
    probes.of(`${program} -`)[0]!.events.ended('', true)
    await clock.advance(1_000)
    const by = `${program} is not installed; type: apt-get install iputils-${program}`
    expect(posted).toMatchObject([{ outcome: 'unable', by }])
  })

  test('when a program does not end', async () => {
    probes = fakeProbes(command => (command.startsWith('arping') ? undefined : lastWords(command)))
    const asking = await open({})
    asking.ask(beta, [web])
    await clock.advance(6_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'arping 10.0.0.100 did not end in time' }])
    expect(probes.of('10.0.0.100').map(({ killed }) => killed)).toEqual([true, true, true])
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
  expect(probes.of('arping')).toHaveLength(2)
  await clock.advance(950)
  expect(posted).toEqual([])
  probes.of('ip -j').at(-1)!.end(shownByIp(nearby))
  expect(outcomes()).toEqual(['silent'])
})

describe('a probe is repeated, and the round is complete,', () => {
  test.each([
    ['if its program hangs', undefined],
    ['if its program is interrupted before it has sent anything', ''],
  ])('%s', async (_, output) => {
    probes = fakeProbes(command => (command.endsWith(' 10.0.0.100') ? output : lastWords(command)))
    const asking = await open({})
    asking.ask(beta, [web])
    await clock.advance(3_000)
    const [, second] = probes.of('10.0.0.100')
    expect([posted, second?.command, second?.interrupted]).toEqual([
      [],
      'arping -D -c 5 -w 1 -I eth0 10.0.0.100',
      false,
    ])
    second!.end(nothingByArp)
    expect(outcomes()).toEqual(['silent'])
  })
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

  test('if it is from a router; then the peer is asked again, because arping has stopped at that answer', async () => {
    const asking = await open({ routers: ['ba:13:00:16:a2:a4'] })
    asking.ask(beta, [web])
    probes.of('10.0.0.100')[0]!.end(`${answerByArp}Sent 1 probes (1 broadcast(s))\n`)
    const [, second] = probes.of('10.0.0.100')
    expect(second!.command).toContain('arping -b -s 10.0.0.1 ')
    second!.end(`${answerByArp}Sent 1 probes (1 broadcast(s))\n`)
    await clock.advance(1_000)
    expect([outcomes(), strangers]).toEqual([['silent'], []])
  })
})

describe('the port of ssh', () => {
  test('is not tried if ARP has answered', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    probes.of('arping')[0]!.events.printed(answerByArp)
    await clock.advance(1_000)
    expect(knocks).toEqual([])
  })

  test('gets one connection in eight seconds if only it answers', async () => {
    const asking = await open({})
    for (let round = 0; round < 40; round += 1) {
      const { length } = knocks
      asking.ask(beta, [disk])
      await clock.advance(250)
      for (const one of knocks.slice(length)) one.answered('accepted')
      await clock.advance(750)
    }
    expect([knocks.length, new Set(outcomes()), posted.length]).toEqual([5, new Set(['alive']), 40])
  })
})

test('there is one check per node at a time', async () => {
  const asking = await open({ nodes: [alpha, beta, gamma] })
  probes.of('getent')[1]!.end('')
  await clock.advance(0)
  asking.ask(beta, [web])
  const { length } = probes.all
  asking.ask(beta, [web])
  expect(probes.all).toHaveLength(length)
  asking.ask(gamma, [web])
  expect(probes.all.length).toBeGreaterThan(length)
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
    expect(probes.of('ping -n').map(({ command }) => command.split(' ').at(-1))).toEqual(['10.0.0.2', '10.1.0.2'])
  })

  test('come only from its name if there are more peers', async () => {
    const asking = await open({ nodes: [alpha, beta, gamma], links: [ucast('10.1.0.2')] })
    probes.of('getent')[1]!.end('')
    await clock.advance(0)
    asking.ask(beta, [web])
    expect(probes.of('ping -n').map(({ command }) => command.split(' ').at(-1))).toEqual(['10.0.0.2'])
  })

  test('are kept, and looked up again each minute while they are unknown', async () => {
    const asking = await open({}, false)
    await clock.advance(61_000)
    expect(probes.of('getent')).toHaveLength(2)
    probes.of('getent')[1]!.end('10.0.0.7 STREAM beta\nfe80::7 STREAM\n')
    await clock.advance(600_000)
    expect(probes.of('getent')).toHaveLength(2)
    asking.ask(beta, [disk])
    expect(probes.of('ping -n').map(({ command }) => command.split(' ').at(-1))).toEqual(['10.0.0.7'])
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
  expect(probes.of('arping')[0]!.killed).toBe(true)
  probes.of('arping')[0]!.events.printed(answerByArp)
  asking.ask(beta, [web])
  await clock.advance(2_000)
  expect(posted).toEqual([])
})
