/** The shell commands that build a generated network, for each of its namespaces. Pure. */
import { mannerRules } from '../hosts/router.ts'
import { type Cable, hasCable, isIpv6, type Network, type NodeName, nodeNames, peerOf } from './generate.ts'

export type PlaceName = NodeName | 'switch' | 'router' | 'client'

const numberOf = (node: NodeName): number => nodeNames.indexOf(node) + 1

/** The addresses of a node. Each exists only in the networks that need it. */
export function addressesOf(
  node: NodeName,
): Record<'lan' | 'lan6' | 'cable' | 'cable6' | 'wan' | 'lo' | 'public', string> {
  const n = numberOf(node)
  return {
    lan: `10.0.0.${n}`,
    lan6: `fd00::${n}`,
    cable: `10.1.0.${n}`,
    cable6: `fd00:1::${n}`,
    wan: `198.18.0.${n}`,
    lo: `10.255.0.${n}`,
    public: `203.0.113.${n}`,
  }
}

export const presentAddresses = ({ renumbered }: Network, node: NodeName): ReturnType<typeof addressesOf> => ({
  ...addressesOf(node),
  ...(renumbered.includes(node) && { lan: `10.0.0.3${numberOf(node)}`, lan6: `fd00::3${numberOf(node)}` }),
})

export const routerAddress = {
  ipv4: '10.0.0.254',
  ipv6: 'fd00::fe',
  wan: '198.18.0.254',
  far: '203.0.113.254',
} as const
export const altnames = { lan: 'uplink', cable: 'crosslink' } as const
export const heartbeatPort = 694

const sysctl = (path: string, value: number): string => `echo ${value} >/proc/sys/net/${path}`
const only = (condition: boolean, ...commands: readonly string[]): readonly string[] => (condition ? commands : [])
const hasKind = ({ groups }: Network, kind: string): boolean =>
  groups.some(({ addresses }) => addresses.some(one => one.kind === kind))

/** A table of its own that drops these packets when they arrive. */
const dropping = (family: string, table: string, ...packets: readonly string[]): string =>
  `nft 'table ${family} ${table} { chain in { type filter hook input priority 0; ${packets.map(one => `${one} drop; `).join('')}}; }'`

/** As for blocking by country. No two of the networks touch, so nftables cannot merge them. */
const largeRuleSet = `awk 'BEGIN {
  print "table inet countries { set blocked { type ipv4_addr; flags interval; elements = {"
  for (i = 0; i < 20000; i++) printf "%d.%d.%d.0/24,\\n", 44 + int(i / 16384), int(i / 128) % 128, i % 128 * 2
  print "}; }; chain in { type filter hook input priority 0; ip saddr @blocked drop; }; }"
}' | nft -f -`

/** A new namespace inherits these from the machine. */
const defaults: readonly string[] = ['all', 'default'].flatMap(where => [
  sysctl(`ipv4/conf/${where}/rp_filter`, 0),
  sysctl(`ipv4/conf/${where}/send_redirects`, 0),
])

/** Run once, in this order. The variables $n1, $n2, $router and $client name a process in each namespace. */
export function wiringOf(network: Network): readonly (readonly [PlaceName, readonly string[]])[] {
  return [
    ['switch', switchCommands(network)],
    ['router', routerCommands(network)],
    ['client', clientCommands(network)],
    ...nodeNames.map(node => [node, nodeCommands(network, node)] as const),
  ]
}

function portCommands({ interfaces, stack, router }: Network, node: NodeName): readonly string[] {
  const port = stack === 'vlan' ? `v-${node}` : `p-${node}`
  return [
    `ip link add p-${node} up type veth peer name ${interfaces[node].card} netns $${node}`,
    ...only(stack === 'vlan', `ip link add link p-${node} name ${port} type vlan id 7`),
    `ip link set ${port} master br0 up`,
    ...only(router === 'isolating', `ip link set ${port} type bridge_slave isolated on`),
  ]
}

function switchCommands(network: Network): readonly string[] {
  const { interfaces, client } = network
  const ports = nodeNames.flatMap(node => portCommands(network, node))
  return [
    'ip link add br0 up type bridge stp_state 0 forward_delay 0 mcast_snooping 0',
    ...ports,
    'ip link add p-router up master br0 type veth peer name lan netns $router',
    client === 'lan'
      ? 'ip link add p-client up master br0 type veth peer name eth0 netns $client'
      : 'ip link add wan netns $router type veth peer name eth0 netns $client',
    ...only(
      network.hasTwoSides,
      'ip link add br1 up type bridge stp_state 0 forward_delay 0 mcast_snooping 0',
      'ip link add w-router up master br1 type veth peer name outer netns $router',
      ...nodeNames.map(
        node => `ip link add w-${node} up master br1 type veth peer name ${interfaces[node].wan} netns $${node}`,
      ),
    ),
    ...only(
      hasCable(network),
      `ip link add ${interfaces.n1.cable} netns $n1 type veth peer name ${interfaces.n2.cable} netns $n2`,
    ),
  ]
}

/** For a host at the switch that must reach all service addresses. */
const onLan = (network: Network, device: string, ipv4: string, ipv6: string): readonly string[] => [
  `ip link set ${device} up`,
  `ip addr add ${ipv4}/24 dev ${device}`,
  `ip addr add ${ipv6}/64 dev ${device} nodad`,
  ...['192.0.2.0/24', '198.51.100.0/24', 'fd00:99::/64'].map(subnet => `ip route add ${subnet} dev ${device}`),
  // Nothing announces an address on lo. Where people hold one there, a routing daemon finds it; here, a short memory for ARP does.
  ...only(
    hasKind(network, 'lo'),
    `ip ntable change name arp_cache dev ${device} base_reachable 200 delay_probe 100 retrans 100 ucast_probes 1`,
  ),
]

function routerCommands(network: Network): readonly string[] {
  const { router, client, hosts } = network
  const own = nodeNames.map(addressesOf)
  return [
    ...defaults,
    sysctl('ipv4/conf/lan/send_redirects', 0),
    sysctl('ipv4/ip_forward', 1),
    sysctl('ipv6/conf/all/forwarding', 1),
    sysctl('ipv6/conf/lan/accept_dad', 0),
    ...onLan(network, 'lan', routerAddress.ipv4, routerAddress.ipv6),
    ...only(network.hasTwoSides, 'ip link set outer up', `ip addr add ${routerAddress.wan}/24 dev outer`),
    ...only(network.pingSides.includes('far'), `ip addr add ${routerAddress.far}/32 dev lo`),
    ...only(network.manner !== 'good', `nft -f - <<END\n${mannerRules(network.manner)}END`),
    ...only(network.hasSlowNameServer, dropping('inet', 'names', 'meta l4proto { tcp, udp } th dport 53')),
    ...only(hosts === 'lo', ...own.map(({ lo, lan }) => `ip route add ${lo} via ${lan}`)),
    ...only(
      client === 'behind router',
      'ip link set wan up',
      'ip addr add 172.16.0.1/24 dev wan',
      'ip addr add fd00:16::1/64 dev wan nodad',
    ),
    ...only(
      router === 'proxy-arp' || router === 'isolating',
      sysctl('ipv4/conf/lan/proxy_arp_pvlan', 1),
      sysctl('ipv4/neigh/lan/proxy_delay', 0),
    ),
    ...only(
      router === 'nat',
      'nft add table ip nat',
      "nft add chain ip nat before '{ type nat hook prerouting priority -100; }'",
      "nft add chain ip nat after '{ type nat hook postrouting priority 100; }'",
      ...own.map(one => `nft add rule ip nat before ip daddr ${one.public} dnat to ${one.lan}`),
      ...own.map(one => `nft add rule ip nat after ip saddr ${one.lan} snat to ${one.public}`),
    ),
  ]
}

function clientCommands(network: Network): readonly string[] {
  const toWan = only(network.hasTwoSides, `ip route add 198.18.0.0/24 via ${routerAddress.ipv4}`)
  if (network.client === 'lan') return [...defaults, ...onLan(network, 'eth0', '10.0.0.250', 'fd00::fa'), ...toWan]
  return [
    'ip link set eth0 up',
    'ip addr add 172.16.0.2/24 dev eth0',
    'ip addr add fd00:16::2/64 dev eth0 nodad',
    'ip route add default via 172.16.0.1',
    'ip route add default via fd00:16::1',
  ]
}

/** Makes the interface with the addresses, on the card. */
function stackCommands(network: Network, node: NodeName): readonly string[] {
  const { card, lan } = network.interfaces[node]
  const stacks: Record<Network['stack'], readonly string[]> = {
    plain: [],
    bridge: [`ip link add ${lan} type bridge stp_state 0 forward_delay 0`, `ip link set ${card} master ${lan}`],
    vlan: [`ip link add link ${card} name ${lan} type vlan id 7`],
    // Otherwise the card answers ARP for the addresses of the macvlan too, with its own hardware address.
    macvlan: [`ip link add link ${card} name ${lan} type macvlan mode bridge`, `ip link set ${card} arp off`],
  }
  return [
    ...stacks[network.stack],
    ...only(network.usesAltnames, `ip link property add dev ${lan} altname ${altnames.lan}`),
  ]
}

function nodeCommands(network: Network, node: NodeName): readonly string[] {
  const { cable } = network.interfaces[node]
  return [
    ...defaults,
    ...stackCommands(network, node),
    ...only(network.hasLargeRuleSet, largeRuleSet),
    ...only(network.usesAltnames && hasCable(network), `ip link property add dev ${cable} altname ${altnames.cable}`),
    ...only(
      hasKind(network, 'balanced'),
      sysctl('ipv4/conf/all/arp_ignore', 1),
      sysctl('ipv4/conf/all/arp_announce', 2),
    ),
  ]
}

function devicesOf(network: Network, node: NodeName): readonly string[] {
  const { card, lan, cable, wan } = network.interfaces[node]
  return [...new Set([card, ...only(hasCable(network), cable), ...only(network.hasTwoSides, wan), lan, 'lo'])]
}

/** What the node does with its network at each boot. */
export function bootCommands(network: Network, node: NodeName): readonly string[] {
  const { families, own, hosts, hasDefaultRoute, groups } = network
  const { lan, cable, wan } = network.interfaces[node]
  const mine = presentAddresses(network, node)
  const peer = addressesOf(peerOf(node))
  const balanced = groups.flatMap(({ addresses }) => addresses).filter(({ kind }) => kind === 'balanced')
  const ipv4 = [
    own === 'single'
      ? `ip addr add ${mine.lan}/32 dev ${lan}`
      : `ip addr add ${mine.lan}/24 brd + dev ${lan}${own === 'label' ? ` label ${lan}:0` : ''}`,
    ...only(own === 'second', `ip addr add 10.0.0.${20 + numberOf(node)}/24 brd + dev ${lan}`),
    ...only(own === 'single', `ip route add ${routerAddress.ipv4} dev ${lan}`),
    ...only(hasDefaultRoute, `ip route add default via ${routerAddress.ipv4}`),
    ...only(hasCable(network), `ip addr add ${mine.cable}/24 brd + dev ${cable}`),
    ...only(network.hasTwoSides, `ip addr add ${mine.wan}/24 brd + dev ${wan}`),
    ...only(hosts === 'lo', `ip addr add ${mine.lo}/32 dev lo`),
    ...only(hosts === 'lo' && own !== 'single', `ip route add ${peer.lo} via ${peer.lan}`),
    ...balanced.map(({ address }) => `ip addr add ${address}/32 dev lo`),
  ]
  const ipv6 = [
    `ip addr add ${mine.lan6}/64 dev ${lan} nodad`,
    ...only(hasDefaultRoute, `ip route add default via ${routerAddress.ipv6}`),
    ...only(hasCable(network), `ip addr add ${mine.cable6}/64 dev ${cable} nodad`),
  ]
  return [
    ...devicesOf(network, node).map(device => `ip link set ${device} up`),
    ...only(families !== 'ipv6', ...ipv4),
    ...only(families !== 'ipv4', ...ipv6),
  ]
}

export type Commands = readonly (readonly [PlaceName, readonly string[]])[]

/** Returns the commands of the change, and the network after it. The files stay as they are, so a name that they use stays valid. */
export function changeOf(network: Network, node: NodeName): readonly [Commands, Network] {
  const names = network.interfaces[node]
  const { card, lan } = names
  const withNames = (now: Partial<typeof names>): Network => ({
    ...network,
    interfaces: { ...network.interfaces, [node]: { ...names, ...now } },
  })
  /** The boot commands for that interface. What has outlived the change is no error. */
  const configure = (next: Network): readonly string[] => {
    const { card, lan } = next.interfaces[node]
    const isOfLan = (line: string): boolean =>
      line.includes(' route ') || line.split(' ').some(word => word === card || word === lan)
    return bootCommands(next, node)
      .filter(isOfLan)
      .map(line => line.replace(/(addr|route) add/, '$1 replace'))
  }
  const isNamed =
    !network.usesAltnames &&
    (network.links.some(({ over }) => over === 'lan') ||
      network.groups.some(({ addresses }) =>
        addresses.some(one => one.names !== 'nothing' && !['lo', 'wan'].includes(one.kind)),
      ))
  switch (network.change!.act) {
    case 'rename': {
      const next = withNames({ lan: 'new0', card: card === lan ? 'new0' : card })
      const rename = [`ip link set ${lan} down`, `ip link set ${lan} name new0`]
      const alias = only(isNamed, `ip link property add dev new0 altname ${lan}`)
      return [[[node, [...rename, ...alias, ...configure(next)]]], next]
    }
    case 'bridge': {
      const next = { ...withNames(isNamed ? { card: 'port0' } : { lan: 'br9' }), stack: 'bridge' as const }
      const free = [
        ...only(network.usesAltnames, `ip link property del dev ${lan} altname ${altnames.lan}`),
        `ip addr flush dev ${lan}`,
        ...only(isNamed, `ip link set ${lan} down`, `ip link set ${lan} name port0`),
      ]
      return [[[node, [...free, ...stackCommands(next, node), ...configure(next)]]], next]
    }
    case 'anew':
      return [
        [
          [node, [...new Set([lan, card])].map(device => `ip link del ${device}`)],
          ['switch', portCommands(network, node)],
          [node, [...stackCommands(network, node), ...configure(network)]],
        ],
        network,
      ]
    case 'renumber': {
      const next = { ...network, renumbered: [...network.renumbered, node] }
      const own = addressesOf(node)
      const removals = [own.lan, own.lan6].map(address => `ip addr flush dev ${lan} to ${address}`)
      return [[[node, [...removals, ...configure(next)]]], next]
    }
  }
}

/** Run once, after the nodes have their addresses and before their daemons start. */
export function flawCommands(network: Network): Commands {
  const { kind, address, on } = network.flaw!
  const family = isIpv6(address) ? 'ip6' : 'ip'
  if (kind === 'unheard') return on.map(node => [node, silenceCommands(address, 'all')])
  if (kind === 'dropped') {
    const rules = on.map(node => `iifname { p-${node}, v-${node} } ${family} saddr ${address} drop; `).join('')
    return [['switch', [`nft 'table bridge cloud { chain in { type filter hook prerouting priority 0; ${rules}}; }'`]]]
  }
  if (kind === 'port')
    return on.map(node => {
      const { lan } = network.interfaces[node]
      const names = { ...network.interfaces, [node]: { ...network.interfaces[node], lan: 'br9' } }
      const bridged = { ...network, interfaces: names, stack: 'bridge', usesAltnames: false } as const
      const addresses = bootCommands(bridged, node).filter(line => / br9| route /.test(line))
      return [
        node,
        [
          `ip addr flush dev ${lan}`,
          ...stackCommands(bridged, node),
          ...addresses.map(line => line.replace('route add', 'route replace')),
        ],
      ]
    })
  // The switch plays the stranger.
  return [
    [
      'switch',
      ['ip addr add 10.0.0.66/24 dev br0', `ip addr add ${address} dev br0${isIpv6(address) ? ' nodad' : ''}`],
    ],
  ]
}

/** The other end of the cable loses its carrier. */
export const powerLossCommands = (network: Network, node: NodeName): readonly string[] => [
  ...devicesOf(network, node).map(device => `ip link set ${device} down`),
  ...devicesOf(network, node).map(device => `ip addr flush dev ${device}`),
]

/** On each node. Drops the heartbeats of all links when they arrive, so the sender gets no error. */
export const cutCommands: readonly string[] = [dropping('inet', 'cut', `udp dport ${heartbeatPort}`)]
export const healCommands: readonly string[] = ['nft delete table inet cut']

/** Pulls the cable, or puts it back. Both ends lose their carrier. */
export function cableCommands(
  network: Network,
  { node, over }: Cable,
  state: 'down' | 'up',
): readonly [PlaceName, readonly string[]] {
  if (over !== 'cable') return ['switch', [`ip link set ${over === 'lan' ? 'p' : 'w'}-${node} ${state}`]]
  const { cable } = network.interfaces[node]
  const ipv6 = `ip addr replace ${addressesOf(node).cable6}/64 dev ${cable} nodad`
  return [node, [`ip link set ${cable} ${state}`, ...only(state === 'up' && network.families !== 'ipv4', ipv6)]]
}

/** On the owner of the address. Heartbeats go on. */
export function silenceCommands(address: string, what: 'arp' | 'all'): readonly string[] {
  const packets = only(what === 'all', `${isIpv6(address) ? 'ip6' : 'ip'} daddr ${address}`)
  const solicited = `ff02::1:ff00:${address.split(':').at(-1)}`
  const solicitations = only(isIpv6(address), `icmpv6 type nd-neighbor-solicit ip6 daddr { ${address}, ${solicited} }`)
  return [
    dropping('inet', 'silence', ...packets, ...solicitations),
    dropping('arp', 'silence', ...only(!isIpv6(address), `arp daddr ip ${address}`)),
  ]
}
export const unsilenceCommands: readonly string[] = ['inet', 'arp'].map(family => `nft delete table ${family} silence`)
/** On the client and the router, which would otherwise use their caches for half a minute. */
export const forgetCommands = (address: string): readonly string[] => [`ip neigh flush to ${address}`]

/** The address as haresources and URLs write it. */
export const bracketed = (address: string): string => (isIpv6(address) ? `[${address}]` : address)
