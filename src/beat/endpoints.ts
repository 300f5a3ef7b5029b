/** The local and remote address of each link, derived from the addresses that the interfaces have now. */
import { isIPv6 } from 'node:net'
import type { NetworkInterfaceInfo } from 'node:os'
import { ipv4Number, ipv4Text } from '../common/addresses.ts'
import { fromActiveInterfaces, isLinkLocal, isMine, subnetContains } from '../common/hostNetwork.ts'
import type { Link } from '../config/settings.ts'

export type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>

export interface Endpoint {
  readonly kind: Link['kind']
  readonly family: 'udp4' | 'udp6'
  /** The address of this node to send from. A link-local address includes its interface, as in `fe80::1%eth0`. */
  readonly local: string
  /** For `ucast`: the addresses of this node to listen on, because the peer might send to any of them. `local` is the first. */
  readonly locals: readonly string[]
  /** The broadcast address, the peer or the multicast group. */
  readonly target: string
  readonly port: number
  /** For multicast: the interface in the form that `addMembership` takes. */
  readonly via: string
  /** Whether other sockets may listen on the same address and port (SO_REUSEADDR). Linux then allows that to any local user. */
  readonly isShared: boolean
  /**
   * A text made of the network card, the addresses and the target. If it changes, the sockets must be opened again. For a
   * link-local address it also contains the index of the interface: the sockets are bound to that index, which changes if the
   * interface is created anew.
   */
  readonly signature: string
}

/**
 * The addresses of a link, or why it has none. `own`: the `ucast` line names this node itself, which is normal in a shared ha.cf.
 */
export type EndpointOrReason = Endpoint | { readonly missing: string } | { readonly own: true }

export interface AddressPreferences {
  /** Service addresses. Links must not use them, because they move between nodes. */
  readonly avoid: ReadonlySet<string>
  /** All addresses in `ucast` lines. If one belongs to this node, the peers send to it. */
  readonly named: readonly string[]
  /** The local address that the link uses now. It is preferred to other addresses of the interface. */
  readonly current?: string | undefined
}

export function endpointOf(link: Link, interfaces: Interfaces, preferences: AddressPreferences): EndpointOrReason {
  if (link.own || hasOwnAddress(link, interfaces)) return { own: true }
  const infos = addressesOf(link.device, interfaces)
  if (infos.length === 0) return { missing: `interface ${link.device} does not exist, is down or has no carrier` }
  switch (link.kind) {
    case 'bcast':
      return broadcast(link, infos, preferences)
    case 'ucast':
      return unicast(link, infos, preferences)
    case 'mcast':
      return multicast(link, infos, preferences)
  }
}

/** Only interfaces with carrier show here. For the others, tandemd sets `own` in the link. */
function hasOwnAddress(link: Link, interfaces: Interfaces): boolean {
  if (link.kind !== 'ucast') return false
  const [peer] = link.peer.split('%')
  // The quick test comes first, because this runs once per keepalive.
  const isListed = Object.values(interfaces).some(infos => infos?.some(({ address }) => address === peer))
  return isListed && isMine(link.peer, fromActiveInterfaces(interfaces), link.device)
}

/** Node.js lists an address with a label, such as `eth0:1`, under that label. These come last. */
const addressesOf = (device: string, interfaces: Interfaces): readonly NetworkInterfaceInfo[] => [
  ...(interfaces[device] ?? []),
  ...Object.entries(interfaces).flatMap(([label, infos = []]) => (label.startsWith(`${device}:`) ? infos : [])),
]

function broadcast(
  link: Link,
  infos: readonly NetworkInterfaceInfo[],
  preferences: AddressPreferences,
): EndpointOrReason {
  const own = choose(
    infos.filter(info => info.family === 'IPv4' && prefix(info) < 31),
    preferences,
  )
  if (own === undefined)
    return { missing: `bcast needs an IPv4 address with a prefix of /30 or shorter, and ${link.device} has none` }
  const bits = (ipv4Number(own.address) | ~ipv4Number(own.netmask)) >>> 0
  return endpoint(link, own, ipv4Text(bits))
}

function unicast(
  link: Link & { kind: 'ucast' },
  infos: readonly NetworkInterfaceInfo[],
  preferences: AddressPreferences,
): EndpointOrReason {
  const [peer = ''] = link.peer.split('%')
  const family = isIPv6(peer) ? 'IPv6' : 'IPv4'
  const sameKind = infos.filter(
    info => info.family === family && isFree(info, preferences) && isLinkLocal(info.address) === isLinkLocal(peer),
  )
  const sameSubnet = sameKind.filter(info => inSubnet(info, peer))
  const usable = sameSubnet.length > 0 ? sameSubnet : sameKind
  const own = choose(usable, preferences)
  if (own === undefined) return { missing: `${link.device} has no ${family} address to reach ${link.peer} from` }
  const others = preferences.named.includes(own.address) ? [] : usable.filter(info => info !== own)
  return endpoint(link, own, isLinkLocal(peer) ? `${peer}%${link.device}` : peer, others.slice(0, mostOthers))
}

function multicast(
  link: Link & { kind: 'mcast' },
  infos: readonly NetworkInterfaceInfo[],
  preferences: AddressPreferences,
): EndpointOrReason {
  const six = isIPv6(link.group)
  const family = six ? 'IPv6' : 'IPv4'
  const own = choose(
    infos.filter(info => info.family === family && isLinkLocal(info.address) === six),
    preferences,
  )
  if (own === undefined) return { missing: `${link.device} has no ${six ? 'link-local IPv6' : 'IPv4'} address` }
  return endpoint(link, own, six ? `${link.group}%${link.device}` : link.group)
}

/**
 * Chooses the local address of a link. Prefers the address that the peers send to, then the one in use, then any that does not look
 * like a service address.
 */
function choose(
  infos: readonly NetworkInterfaceInfo[],
  preferences: AddressPreferences,
): NetworkInterfaceInfo | undefined {
  const free = infos.filter(info => isFree(info, preferences))
  return (
    free.find(info => preferences.named.includes(info.address)) ??
    free.find(info => info.address === preferences.current) ??
    free.find(hasSubnet) ??
    free[0]
  )
}

const isFree = (info: NetworkInterfaceInfo, { avoid }: AddressPreferences): boolean => !avoid.has(info.address)
/** False for the masks /32 and /128, which most service addresses have. */
const hasSubnet = (info: NetworkInterfaceInfo): boolean => prefix(info) < (info.family === 'IPv4' ? 32 : 128)
const mostOthers = 3

function endpoint(
  link: Link,
  own: NetworkInterfaceInfo,
  target: string,
  others: readonly NetworkInterfaceInfo[] = [],
): Endpoint {
  const six = own.family === 'IPv6'
  const withScope = ({ address }: NetworkInterfaceInfo) =>
    six && isLinkLocal(address) ? `${address}%${link.device}` : address
  const locals = [own, ...others.filter(hasSubnet)].map(withScope)
  return {
    kind: link.kind,
    family: six ? 'udp6' : 'udp4',
    local: withScope(own),
    locals,
    target,
    port: link.port,
    via: six ? `::%${link.device}` : own.address,
    isShared: link.kind === 'mcast',
    signature: [link.device, own.scopeid, own.mac, own.netmask, target, link.port, ...locals].join(' '),
  }
}

/**
 * Sets `isShared` on the links that must listen on the same address and port as another link. That happens with two `ucast` peers
 * behind one interface, or with two interfaces in one subnet.
 */
export function withShared(found: readonly EndpointOrReason[]): readonly EndpointOrReason[] {
  const all = found.flatMap(one => ('signature' in one ? listenAddresses(one) : []))
  const twice = new Set(all.filter((address, index) => all.indexOf(address) !== index))
  return found.map(one =>
    'signature' in one && !one.isShared && listenAddresses(one).some(address => twice.has(address))
      ? { ...one, isShared: true, signature: `${one.signature} shared` }
      : one,
  )
}

const listenAddresses = ({ kind, locals, target, port }: Endpoint): readonly string[] =>
  (kind === 'ucast' ? locals : [target]).map(address => `${address} ${port}`)

/**
 * Whether a datagram with this source address can have arrived on the interface. If two `mcast` links have the same group and
 * port, the kernel gives the datagrams of both to each socket.
 */
export function canArriveOn(device: string, interfaces: Interfaces, source: string): boolean {
  const [address = '', scope] = source.split('%')
  if (scope !== undefined) return scope === device
  return addressesOf(device, interfaces).some(info => inSubnet(info, address))
}

const prefix = (info: NetworkInterfaceInfo): number => Number(info.cidr?.split('/')[1] ?? 0)

const inSubnet = (info: NetworkInterfaceInfo, address: string): boolean =>
  info.cidr !== null && subnetContains(info.address, prefix(info), address)
