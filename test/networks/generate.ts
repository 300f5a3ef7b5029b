/** Makes the description of a network with two nodes from a number, the seed. Pure. */
import { chance, pick, type Random, randomFor } from '../../src/forecast/hosts/random.ts'
import type { Manner } from '../hosts/router.ts'
import { shuffled } from '../simulator/shuffled.ts'

export type NodeName = 'n1' | 'n2'
export const nodeNames: readonly NodeName[] = ['n1', 'n2']
export const peerOf = (node: NodeName): NodeName => (node === 'n1' ? 'n2' : 'n1')

export interface Interfaces {
  /** The network card at the switch. */
  readonly card: string
  /** The interface with the addresses: the card, or the bridge, VLAN or macvlan on it. */
  readonly lan: string
  readonly cable: string
  readonly wan: string
}

export interface Link {
  readonly over: 'lan' | 'cable' | 'wan'
  readonly kind: 'ucast' | 'bcast' | 'mcast' | 'ucast6' | 'mcast6'
}

export interface ServiceAddress {
  /**
   * subnet: in the subnet of the nodes. outside: a single address in none of their subnets. foreign: in a subnet in which the nodes
   * have no address. lo: held on `lo`. balanced: in the subnet, and always on `lo` of both nodes too, as behind a load balancer.
   * wan: on the second side of a pair of routers.
   */
  readonly kind: 'subnet' | 'outside' | 'foreign' | 'lo' | 'balanced' | 'wan'
  readonly address: string
  /** What haresources says besides the address. */
  readonly mask: number | undefined
  readonly names: 'nothing' | 'interface' | 'label'
}

export interface Group {
  readonly name: string
  readonly home: NodeName
  readonly addresses: readonly ServiceAddress[]
  readonly hasScript: boolean
}

export interface Network {
  readonly seed: number
  readonly families: 'ipv4' | 'ipv6' | 'both'
  readonly stack: 'plain' | 'bridge' | 'vlan' | 'macvlan'
  readonly interfaces: Readonly<Record<NodeName, Interfaces>>
  /** The files call the interfaces by alternative names, which are the same on both nodes. */
  readonly usesAltnames: boolean
  /** The own IPv4 address of a node. label: it has one. second: there is another one. single: its mask is /32. */
  readonly own: 'plain' | 'label' | 'second' | 'single'
  /** proxy-arp: it answers ARP for every host. isolating: the same, and the switch passes nothing between the nodes. */
  readonly router: 'plain' | 'proxy-arp' | 'isolating' | 'nat'
  readonly hasDefaultRoute: boolean
  readonly client: 'lan' | 'behind router'
  readonly links: readonly Link[]
  /** Whether ha.cf of a node also has the `ucast` lines with its own addresses. */
  readonly ucastLines: 'both' | 'peer'
  /** Determines the order of the lines. */
  readonly lineOrder: number
  readonly hasPing: boolean
  /** The addresses that /etc/hosts has for the nodes. lo: a routed address on `lo` of each. public: those of the NAT. */
  readonly hosts: 'none' | 'lan' | 'cable' | 'lo' | 'public'
  /** /etc/hosts gives the node itself the address 127.0.1.1, as Debian's installer does. */
  readonly isOwnNameLocal: boolean
  readonly groups: readonly Group[]
  readonly firstVictim: NodeName
  /** The number of power losses before the heartbeats are cut. */
  readonly cutAfter: 0 | 1
  /** `deadtime 1`; otherwise 6. */
  readonly isFast: boolean
  /** The nodes are routers: they have a second side, `wan`, with a switch and a service address of its own. */
  readonly hasTwoSides: boolean
  /** Where the ping nodes are. far: behind the router. */
  readonly pingSides: readonly ('lan' | 'wan' | 'far')[]
  /** How the router answers for itself. */
  readonly manner: Extract<Manner, 'good' | 'limited' | 'lossy'>
  /** Both nodes have a firewall with 20 000 blocked networks. */
  readonly hasLargeRuleSet: boolean
  /** The name server of the nodes never answers. Otherwise they have none. */
  readonly hasSlowNameServer: boolean
  /** The cables that are pulled, one after the other. */
  readonly lostCables: readonly Cable[]
  /** What a firewall rule drops on the owner of an address: ARP and neighbour discovery for it, or those and all its packets. */
  readonly silence: 'arp' | 'all' | undefined
  readonly pause: { readonly of: 'manager' | 'both daemons'; readonly deadtimes: number }
  /** What an administrator does to the interface at the switch before the first fault. */
  readonly change: Change | undefined
  /** What has been wrong with an address since before the start. Such a network gets no other faults. */
  readonly flaw: Flaw | undefined
  /** The nodes whose own addresses at the switch have been changed. */
  readonly renumbered: readonly NodeName[]
}

export interface Change {
  readonly act: 'rename' | 'bridge' | 'anew' | 'renumber'
  readonly on: readonly ('active' | 'waiting')[]
}

export interface Flaw {
  /** dropped: the switch drops its packets. unheard: a firewall drops all for it. port: the interface is the port of a bridge. */
  readonly kind: 'dropped' | 'unheard' | 'stranger' | 'port'
  readonly address: string
  readonly on: readonly NodeName[]
}

/** The direct cable is pulled at n1. */
export interface Cable {
  readonly node: NodeName
  readonly over: Link['over']
}

export const hasCable = ({ links }: Pick<Network, 'links'>): boolean => links.some(({ over }) => over === 'cable')
/** The address that the firewall rule of `silence` is for. */
export const silenced = ({ groups }: Pick<Network, 'groups'>): ServiceAddress => groups[0]!.addresses.at(-1)!
export const isIpv6 = (address: string): boolean => address.includes(':')

/** Without proxy ARP and NAT, a probe can tell whether the peer lives. So `status` must promise the take-over. */
export const isOrdinary = ({ router }: Pick<Network, 'router'>): boolean => router === 'plain'

/** At `deadtime 1`, one echo a second is enough only where ARP or neighbour discovery may fill the gaps. */
export function hasPoorPing({ isFast, hasPing, manner, pingSides, families, groups }: Network): boolean {
  const hasOnlyIpv6 = ({ addresses, hasScript }: Group): boolean =>
    !hasScript && addresses.every(({ address }) => isIpv6(address))
  return (
    isFast &&
    hasPing &&
    manner === 'limited' &&
    (pingSides.includes('far') || (families === 'both' && groups.some(hasOnlyIpv6)))
  )
}

/** `hasVlans`: whether the kernel has them. If not, a macvlan takes their place, and the rest of the network stays the same. */
export function generate(seed: number, hasVlans = true): Network {
  const one = <T>(use: string, ...from: readonly T[]): T => pick(randomFor(seed, use), from)
  const often = (use: string, probability: number): boolean => chance(randomFor(seed, use), probability)

  const router = often('ordinary', 0.76) ? 'plain' : one('router', 'proxy-arp', 'isolating', 'isolating', 'nat', 'nat')
  const families = often('ipv4', 0.6) ? 'ipv4' : router === 'plain' && often('ipv6', 0.35) ? 'ipv6' : 'both'
  const stack = one('stack', 'plain', 'plain', 'plain', 'bridge', 'vlan', 'macvlan')
  const own = families === 'ipv6' ? 'plain' : one('own', 'plain', 'plain', 'plain', 'label', 'second', 'single')
  const interfaces = interfacesOf(randomFor(seed, 'interfaces'), stack)
  const hasOneName = interfaces.n1.lan === interfaces.n2.lan
  const usesAltnames = often('altnames', hasOneName ? 0.1 : 0.3)
  // haresources is the same on both nodes, so it can name an interface only by a name that both have.
  const naming: AddressFacts['naming'] = usesAltnames
    ? ['interface']
    : hasOneName
      ? ['interface', 'interface', 'label']
      : ['nothing']
  const hasTwoSides = router === 'plain' && families !== 'ipv6' && often('two sides', 0.3)
  const links: readonly Link[] = [
    ...linksOf(randomFor(seed, 'links'), { router, families, own }),
    ...(hasTwoSides && often('wan link', 0.3) ? [{ over: 'wan', kind: 'bcast' } as const] : []),
  ]
  const wan: ServiceAddress = { kind: 'wan', address: '198.18.0.100', mask: 24, names: 'interface' }
  const groups = groupsOf(randomFor(seed, 'groups'), { families, own, naming }).map((group, at) =>
    hasTwoSides && at === 0 ? { ...group, addresses: [...group.addresses, wan] } : group,
  )
  const isFast = seed % 2 === 1
  const pingSides: Network['pingSides'] = hasTwoSides
    ? one<Network['pingSides']>('ping sides', ['wan'], ['wan'], ['lan'], ['lan', 'wan'])
    : [router === 'plain' && families !== 'ipv6' && often('far ping', 0.2) ? 'far' : 'lan']
  const cables: readonly Cable[] = [
    ...nodeNames.flatMap(node =>
      (hasTwoSides ? (['lan', 'wan'] as const) : (['lan'] as const)).map(over => ({ node, over })),
    ),
    ...(hasCable({ links }) ? [{ node: 'n1', over: 'cable' } as const] : []),
  ]
  const client = one('client', 'lan', 'behind router')
  const needsRoute =
    pingSides.includes('far') ||
    groups
      .flatMap(({ addresses }) => addresses)
      .some(({ kind, names }) => kind === 'outside' || (kind === 'foreign' && names === 'nothing'))
  const unchanged: Omit<Network, 'change' | 'flaw'> = {
    renumbered: [],
    seed,
    families,
    stack: stack === 'vlan' && !hasVlans ? 'macvlan' : stack,
    interfaces,
    usesAltnames,
    own,
    router,
    hasDefaultRoute: needsRoute || client !== 'lan' || router === 'nat' || own === 'single' || often('route', 0.5),
    client,
    links,
    ucastLines: one('ucast lines', 'both', 'both', 'both', 'peer'),
    lineOrder: Math.floor(randomFor(seed, 'order')() * 1e6),
    hasPing: often('ping', 0.75),
    hosts: hostsOf(randomFor(seed, 'hosts'), { router, families, links, groups }),
    isOwnNameLocal: often('own name', 0.3),
    groups,
    firstVictim: one('victim', ...nodeNames),
    cutAfter: one('cut', 0, 1),
    isFast,
    hasTwoSides,
    pingSides,
    manner: router === 'plain' ? one('manner', 'good', 'limited', 'lossy') : 'good',
    hasLargeRuleSet: often('rule set', 0.15),
    hasSlowNameServer: often('name server', 0.25),
    // At the longer times, each cable takes too long.
    lostCables: shuffled(randomFor(seed, 'cables'), cables).slice(0, isFast ? undefined : 1),
    // The waiting node cannot ask for an address between isolated ports, or for one on `lo`.
    silence:
      router === 'isolating' || ['lo', 'balanced'].includes(silenced({ groups }).kind)
        ? undefined
        : one('silence', 'arp', 'all'),
    pause: { of: one('paused', 'manager', 'both daemons'), deadtimes: one('pause', 0.5, 0.8, 1.1, isFast ? 3 : 1.5) },
  }
  // Of four seeds in a row, two are changed and one is flawed. The pattern shifts, so that each comes with both times.
  const part = (seed + Math.floor(seed / 4)) % 4
  const change = part < 2 ? changeOf(randomFor(seed, 'change'), unchanged, stack) : undefined
  return { ...unchanged, change, flaw: part === 2 ? flawOf(randomFor(seed, 'flaw'), unchanged, stack) : undefined }
}

type Unchanged = Omit<Network, 'change' | 'flaw'>

function changeOf(random: Random, network: Unchanged, stack: Network['stack']): Change {
  const { links, hosts, router, isFast } = network
  const isOwnAddressWritten =
    links.some(({ over, kind }) => over === 'lan' && kind.startsWith('ucast')) || hosts === 'lo' || router === 'nat'
  const acts: Change['act'][] = ['rename', 'anew']
  if (stack === 'plain') acts.push('bridge', 'bridge')
  if (!isOwnAddressWritten) acts.push('renumber', 'renumber', 'renumber')
  // At `deadtime 1` a group rightly leaves an interface that is away for half a second, as it may be on a busy machine.
  const on = isFast
    ? ['waiting' as const]
    : pick<Change['on']>(random, [['active'], ['waiting'], ['waiting', 'active']])
  return { act: pick(random, acts), on }
}

function flawOf(random: Random, { groups, links }: Unchanged, stack: Network['stack']): Flaw | undefined {
  // No node can ask for an address that it has on `lo`.
  const addresses = groups
    .flatMap(group => group.addresses)
    .filter(({ kind }) => !['lo', 'balanced', 'wan'].includes(kind))
  if (addresses.length === 0) return undefined
  const { address, names } = pick(random, addresses)
  const mayBePort = stack === 'plain' && names !== 'nothing' && links.some(({ over }) => over !== 'lan')
  const kind = mayBePort ? 'port' : pick<Flaw['kind']>(random, ['dropped', 'dropped', 'unheard', 'stranger'])
  return { kind, address, on: pick<Flaw['on']>(random, [['n1'], ['n2'], nodeNames]) }
}

function interfacesOf(random: Random, stack: Network['stack']): Network['interfaces'] {
  const cards = [
    ['eth0', 'eth1'],
    ['eth1', 'eth0'],
    ['ens18', 'ens19'],
    ['enp3s0', 'enx02aabbccdd01'],
    ['lan-a', 'sync_0'],
  ] as const
  const [first = cards[0], other = cards[1]] = shuffled(random, cards)
  const second = chance(random, 0.4) ? other : first
  const named = ([card, cable]: readonly [string, string], bridge: string): Interfaces => {
    const lan = { plain: card, bridge, vlan: `${card}.7`, macvlan: `mv-${card}` }[stack]
    return { card, lan, cable, wan: 'wan0' }
  }
  return { n1: named(first, 'br0'), n2: named(second, second === first ? 'br0' : 'vmbr0') }
}

/** Only links that the network can carry. */
function linksOf(random: Random, { router, families, own }: Pick<Network, 'router' | 'families' | 'own'>): Link[] {
  const all: readonly Link['kind'][] = [
    ...(families === 'ipv6' ? [] : (['ucast', 'ucast', 'ucast', 'bcast', 'mcast'] as const)),
    ...(families === 'ipv4' ? [] : (['ucast6', 'ucast6', 'mcast6'] as const)),
  ]
  const isRouted = router === 'nat' || router === 'isolating'
  const onLan = isRouted ? (['ucast'] as const) : all.filter(kind => own !== 'single' || kind !== 'bcast')
  const some = (over: Link['over'], kinds: readonly Link['kind'][]): Link[] => {
    const chosen = [pick(random, kinds), ...(chance(random, 0.25) ? [pick(random, kinds)] : [])]
    return [...new Set(chosen)].map(kind => ({ over, kind }))
  }
  const cable = chance(random, 0.45) ? some('cable', all) : []
  const isCableOnly = cable.length > 0 && router !== 'nat' && chance(random, 0.25)
  return [...(isCableOnly ? [] : some('lan', onLan)), ...cable]
}

type AddressFacts = Pick<Network, 'families' | 'own'> & { readonly naming: readonly ServiceAddress['names'][] }

function groupsOf(random: Random, facts: AddressFacts): Group[] {
  const names = chance(random, 0.3) ? ['web', 'mail'] : ['web']
  const groups = names.map((name, at): Group => {
    const numbers = chance(random, 0.2) ? [100 + 10 * at, 101 + 10 * at] : [100 + 10 * at]
    const addresses = numbers.map(number => addressOf(random, number, facts))
    return { name, home: pick(random, nodeNames), addresses, hasScript: chance(random, 0.6) }
  })
  // A node behind a load balancer answers no ARP for addresses on lo, so no client could reach one that is held there.
  const isBalanced = groups.some(({ addresses }) => addresses.some(({ kind }) => kind === 'balanced'))
  const isOnLo = groups.some(({ addresses }) => addresses.some(({ kind }) => kind === 'lo'))
  return isBalanced && isOnLo ? groupsOf(random, facts) : groups
}

function addressOf(random: Random, number: number, { families, own, naming }: AddressFacts): ServiceAddress {
  const named = pick(random, naming)
  if (families === 'ipv6' || (families === 'both' && chance(random, 0.5))) {
    const names = named === 'nothing' || chance(random, 0.5) ? 'nothing' : 'interface'
    return chance(random, 0.25)
      ? { kind: 'outside', address: `fd00:99::${number}`, mask: 128, names }
      : { kind: 'subnet', address: `fd00::${number}`, mask: pick(random, [undefined, 64, 64, 128]), names }
  }
  const kinds = ['subnet', 'subnet', 'subnet', 'subnet', 'outside', 'outside', 'foreign', 'lo', 'balanced'] as const
  const kind = pick(random, kinds)
  const names = chance(random, 0.5) ? named : 'nothing'
  if (kind === 'lo') return { kind, address: `192.0.2.${number}`, mask: 32, names: 'interface' }
  if (kind === 'outside') return { kind, address: `192.0.2.${number}`, mask: 32, names }
  if (kind === 'foreign') return { kind, address: `198.51.100.${number}`, mask: 24, names: named }
  const mask = own === 'single' ? 32 : pick(random, [undefined, 24, 24, 32])
  return { kind, address: `10.0.0.${number}`, mask, names: kind === 'balanced' ? named : names }
}

function hostsOf(random: Random, facts: Pick<Network, 'router' | 'families' | 'links' | 'groups'>): Network['hosts'] {
  // If only the cable has heartbeats, nothing but /etc/hosts tells a node where to look for a peer that may still run a script.
  const isCableOnly = facts.links.every(({ over }) => over === 'cable')
  if (isOrdinary(facts) && isCableOnly && facts.groups.some(({ hasScript }) => hasScript)) return 'lan'
  return pick<Network['hosts']>(random, [
    ...(['none', 'none', 'lan', 'lan', 'lan'] as const),
    ...(hasCable(facts) ? (['cable'] as const) : []),
    ...(facts.families === 'ipv6' ? [] : (['lo'] as const)),
    ...(facts.router === 'nat' ? (['public', 'public'] as const) : []),
  ])
}

/** One line that tells networks apart. */
export function summaryOf(network: Network): string {
  const { interfaces, links, groups } = network
  const groupText = ({ addresses, hasScript }: Group): string =>
    [...addresses.map(({ kind, address }) => `${kind}${isIpv6(address) ? '6' : ''}`), hasScript && 'script']
      .filter(Boolean)
      .join('+')
  const parts = [
    network.isFast && 'deadtime 1',
    network.families !== 'ipv4' && (network.families === 'both' ? 'dual stack' : 'IPv6 only'),
    network.stack !== 'plain' && network.stack,
    [...new Set([interfaces.n1.lan, interfaces.n2.lan])].join('/'),
    network.usesAltnames && 'altnames',
    network.own !== 'plain' && `own address ${network.own}`,
    !isOrdinary(network) && network.router,
    links.map(({ over, kind }) => `${kind} ${over}`).join(' + '),
    network.hasTwoSides && 'two sides',
    network.hasPing ? `ping ${network.pingSides.join(' + ')}` : 'no ping',
    network.manner !== 'good' && network.manner,
    network.hasLargeRuleSet && 'large rule set',
    network.hasSlowNameServer && 'slow name server',
    `hosts ${network.hosts}`,
    `groups ${groups.map(groupText).join(' and ')}`,
    network.change && `change: ${network.change.act} on ${network.change.on.join(' and ')}`,
    network.flaw && `flaw: ${network.flaw.kind} on ${network.flaw.on.join(' and ')}`,
  ]
  return parts.filter(Boolean).join(', ')
}
