import { beforeEach, describe, expect, test } from 'vitest'
import type { Link } from '../../../src/config/settings.ts'
import type { LocalInterface } from '../../../src/daemon/network/interfaces.ts'
import { type AskedEvent, openPeerCheck, type PeerCheck } from '../../../src/daemon/network/silentPeer.ts'
import type { Group, GroupName, LinkName, NodeId } from '../../../src/types.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'
import { answerByArp, answerByPing, type FakeProbes, fakeProbes, lastWords } from './fakeProbes.ts'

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
const ucast = (peer: string): Link => ({ kind: 'ucast', name: peer as LinkName, device: 'eth1', peer, port: 694 })

let clock: FakeClock
let probes: FakeProbes
let posted: AskedEvent[]
let nearby: LocalInterface[]
let strangers: unknown[]
let knocks: { address: string; answered: (what: string) => void; over: boolean }[]

beforeEach(() => {
  clock = fakeClock()
  probes = fakeProbes()
  posted = []
  strangers = []
  knocks = []
  nearby = [
    { device: 'eth0', running: true, arp: true, addresses: [{ address: '10.0.0.1', prefix: 24 }] },
    { device: 'eth1', running: true, arp: true, addresses: [{ address: '10.1.0.1', prefix: 24 }] },
  ]
})

interface Around {
  readonly nodes?: readonly NodeId[]
  readonly links?: readonly Link[]
  readonly keepaliveMs?: number
  /** What beta answers ARP with; left out: it is not known. */
  readonly hardware?: readonly string[]
}

/** The name of beta is 10.0.0.2, unless the test says it is not known. */
async function open(
  { nodes = [alpha, beta], links = [], keepaliveMs = 1_000, hardware }: Around,
  known = true,
): Promise<PeerCheck> {
  const timing = { keepaliveMs, warntimeMs: 3_000, deadtimeMs: 10_000, initdeadMs: 20_000 }
  const asking = openPeerCheck({
    settings: { self: alpha, nodes, links, groups, timing },
    post: event => void posted.push(event),
    hardwareOf: () => hardware,
    onForeignHost: (...words) => strangers.push(words),
    tools: {
      clock,
      startProbe: probes.start,
      activeInterfaces: () => nearby.filter(({ running, addresses }) => running && addresses.length > 0),
      tryConnect(address, answered) {
        const one = { address, answered, over: false }
        knocks.push(one)
        return () => {
          one.over = true
        }
      },
    },
  })
  probes.of('getent')[0]?.end(known ? '10.0.0.2        STREAM beta\n10.0.0.2        DGRAM\n' : '')
  await clock.advance(0)
  return asking
}

const shownByIp = (flag: string): string => {
  const addresses = [{ family: 'inet', local: '10.0.0.1', prefixlen: 24 }]
  const eth0 = {
    ifname: 'eth0',
    ifindex: 2,
    flags: ['UP', flag],
    link_type: 'ether',
    address: 'x',
    addr_info: addresses,
  }
  return JSON.stringify([eth0])
}
const outcomes = (): string[] => posted.map(({ outcome }) => outcome)

describe('silence', () => {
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
    knocks.at(-1)!.answered('refused')
    await clock.advance(1_000)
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
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'arping 10.0.0.2 did not end in time' }])
  })

  test('of the host does not hide that an address could not be asked', async () => {
    const asking = await open({})
    asking.ask(beta, [web])
    probes.of('ping -n')[0]!.events.printed(answerByPing)
    probes.of('arping')[0]!.events.ended('arping: Operation not permitted\n', false)
    await clock.advance(1_000)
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
    ['arping is missing', 'arping', '', true, 'arping is not installed; type: apt-get install iputils-arping'],
    [
      'arping fails',
      'arping',
      'arping: Operation not permitted\n',
      false,
      'arping 10.0.0.100: Operation not permitted',
    ],
  ])('when %s, even if the ping got no answer', async (_, words, output, missing, by) => {
    const asking = await open({})
    asking.ask(beta, [web])
    probes.of(words)[0]!.events.ended(output, missing)
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by }])
  })

  test('when one of two groups cannot be asked', async () => {
    const asking = await open({})
    asking.ask(beta, [web, mail])
    probes.of('10.1.0.100')[0]!.end('arping: Device eth1 not available.\n')
    await clock.advance(1_000)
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
    probes.of('ip -j')[0]?.end(shownByIp('LOWER_UP'))
    probes.of(`${program} -`)[0]!.events.ended('', true)
    await clock.advance(1_000)
    const by = `${program} is not installed; type: apt-get install iputils-${program}`
    expect(posted).toMatchObject([{ outcome: 'unable', by }])
  })

  test('when a program does not end', async () => {
    probes = fakeProbes(command => (command.startsWith('arping') ? undefined : lastWords(command)))
    const asking = await open({})
    asking.ask(beta, [web])
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'arping 10.0.0.100 did not end in time' }])
    expect(probes.of('arping')[0]!.killed).toBe(true)
  })

  test('when no address is known, neither of the node nor of its group', async () => {
    const asking = await open({}, false)
    asking.ask(beta, [disk])
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'no address of the node is known: add it to /etc/hosts' }])
  })

  test('when the interface has no carrier, from the start or later', async () => {
    const asking = await open({})
    nearby = nearby.map(one => (one.device === 'eth0' ? { ...one, running: false } : one))
    asking.ask(beta, [web])
    probes.of('ip -j')[0]!.end(shownByIp('NO-CARRIER'))
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: '10.0.0.100: eth0 is down or has no carrier' }])

    nearby = nearby.map(one => ({ ...one, running: true }))
    asking.ask(beta, [web])
    await clock.advance(500)
    nearby = nearby.map(one => ({ ...one, running: false }))
    await clock.advance(450)
    probes.of('ip -j')[1]!.end(shownByIp('NO-CARRIER'))
    await clock.advance(50)
    expect(posted[1]).toMatchObject({ outcome: 'unable', by: 'eth0 might have lost its carrier during the check' })
  })

  test('when ip does not list the interfaces', async () => {
    const asking = await open({})
    nearby = []
    asking.ask(beta, [web])
    await clock.advance(1_000)
    expect(posted).toMatchObject([{ outcome: 'unable', by: 'ip addr show did not end in time' }])
    probes.of('ip -j')[0]!.end('') // its end comes too late
    await clock.advance(2_000)
    expect(posted).toHaveLength(1)
  })
})

test('an interface without an address is used too, and its carrier is checked at the end', async () => {
  const asking = await open({})
  nearby = nearby.filter(({ device }) => device !== 'eth0')
  const bare = JSON.stringify([
    { ifname: 'eth0', ifindex: 2, flags: ['UP', 'LOWER_UP'], link_type: 'ether', address: '02:00:00:00:00:01' },
  ])
  asking.ask(beta, [web])
  probes.of('ip -j')[0]!.end(bare)
  expect(probes.of('arping')).toHaveLength(2)
  await clock.advance(950)
  expect(posted).toEqual([])
  probes.of('ip -j')[1]!.end(bare)
  expect(outcomes()).toEqual(['silent'])
})

test('there is one check per node at a time', async () => {
  const asking = await open({ nodes: [alpha, beta, gamma] })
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
  test('come from its name and, with only one peer, from ucast lines', async () => {
    const asking = await open({ links: [ucast('10.1.0.2'), ucast('10.1.0.1')] })
    asking.ask(beta, [web])
    expect(probes.of('ping -n').map(({ command }) => command.split(' ').at(-1))).toEqual(['10.0.0.2', '10.1.0.2'])
  })

  test('come only from its name if there are more peers', async () => {
    const asking = await open({ nodes: [alpha, beta, gamma], links: [ucast('10.1.0.2')] })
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

  test('an unknown name is reported until an address is known', async () => {
    const asking = await open({}, false)
    expect(asking.troubles()).toEqual([
      expect.stringMatching(/^this node does not know the address of beta: .* does not take over web/),
    ])
    await clock.advance(61_000)
    probes.of('getent')[1]!.end('10.0.0.7 STREAM beta\n')
    await clock.advance(0)
    expect(asking.troubles()).toEqual([])
    expect((await open({ links: [ucast('10.0.0.7')] }, false)).troubles()).toEqual([])
  })

  test('are not enough if all are on an interface without service addresses: it may lose its carrier with the peer', async () => {
    nearby = [...nearby, { device: 'eth2', running: true, arp: true, addresses: [{ address: '10.2.0.1', prefix: 24 }] }]
    const cable = { links: [ucast('10.2.0.2'), ucast('10.2.0.1')] }
    const asking = await open(cable, false)
    expect(asking.troubles()).toEqual([
      expect.stringMatching(/^this node knows beta only by its address on eth2 .* does not take over web/),
    ])
    expect(asking.lacking(web)).toBeUndefined() // a switch keeps the carrier
    probes = fakeProbes()
    expect((await open(cable)).troubles()).toEqual([])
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
