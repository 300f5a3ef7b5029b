/**
 * Chooses the probes ("questions": ARP, ping or a TCP connection) that show whether a silent node is alive, or whether another host
 * has the addresses of a group. Pure.
 */
import type { ServiceAddress } from '../../agents/base/addresses.ts'
import {
  addressesOn,
  fullPrefix,
  type HostNetwork,
  type Interface,
  type IsService,
  interfaceOf,
  isLinkLocal,
  isMine,
  routesTo,
  scoped,
  subnetOf,
} from '../../common/hostNetwork.ts'
import { isRunning } from './interfaces.ts'

export interface ArpQuestion {
  readonly how: 'arp'
  readonly of: AddressOwner
  readonly address: string
  readonly device: string
  /** Only an answer from these hardware addresses counts; undefined: every answer counts. */
  readonly peer?: PeerHardware | undefined
  /** Answers from these hardware addresses never count. */
  readonly routers?: readonly string[]
}

export interface PingQuestion {
  readonly how: 'ping'
  readonly of: AddressOwner
  readonly address: string
  readonly device: string | undefined
  /** The routing table chooses the way; `device` only says where it leads. */
  readonly isRouted?: true
  /** Routers do not pass the request on. */
  readonly isForNeighbour?: true
}

export type PeerQuestion =
  | ArpQuestion
  | PingQuestion
  /** A TCP connection to the port of ssh. A host that refuses it is alive as well. */
  | { readonly how: 'connect'; readonly of: AddressOwner; readonly address: string }
  /** No probe can be sent to this address, for the reason in `why`. */
  | { readonly how: 'not'; readonly of: AddressOwner; readonly address: string; readonly why: string }

/** Whether an address belongs to the silent node itself, or to a group. */
export type AddressOwner = 'node' | 'service'

export interface PeerHardware {
  /** The hardware addresses with which the peer answers ARP on that interface. */
  readonly hardware: readonly string[]
  /** The source IP address for the ARP request. */
  readonly from: string
}

/**
 * Selects the probes that must stay unanswered before the node counts as dead. These are the probes of service addresses; if there
 * are none, the ARP requests for the node's own addresses. Pings to the node come last, because a firewall might drop them.
 */
export function decisive(questions: readonly PeerQuestion[]): readonly PeerQuestion[] {
  const asked = questions.filter(({ how }) => how !== 'connect')
  const service = asked.filter(({ of }) => of === 'service')
  const direct = asked.filter(({ how }) => how === 'arp')
  return [service, direct].find(({ length }) => length > 0) ?? asked
}

/**
 * At most this many service addresses, and addresses of the silent node itself, are probed. One answer is enough.
 */
const mostService = 4
const mostNode = 2

/** What the choice of probes depends on, besides the addresses. */
export interface ProbeContext {
  readonly network: HostNetwork
  readonly isService?: IsService
  /** The interfaces that lead to the clients or to a ping node. They keep their carrier when the peer loses power. */
  readonly shared?: readonly string[]
  /** Whether the peer answers ARP for this address on a shared interface, although it has the address in another subnet. */
  readonly answersAcross?: (address: string) => boolean
}

/**
 * Chooses the probes for a silent node.
 * @param services addresses of the groups, the most important ones first.
 * @param addresses the known addresses of the node itself.
 */
export function questionsFor(
  services: readonly ServiceAddress[],
  addresses: readonly string[],
  around: ProbeContext,
): readonly PeerQuestion[] {
  const { network, shared = [] } = around
  const isForeign = (address: string): boolean => !isLoopback(address) && !isMine(address, network.interfaces)
  const isShared = (one: PeerQuestion): boolean => shared.includes(deviceOf(one) ?? '')
  const rank = ([first]: readonly PeerQuestion[]): number => (isShared(first!) ? 0 : 2) + (first!.how === 'arp' ? 0 : 1)
  const all = addresses.filter(isForeign).map(address => aboutNode(address, around))
  const chosen = all.toSorted((a, b) => rank(a) - rank(b)).slice(0, mostNode)
  const node = chosen.flat()
  const across = node.some(one => one.how === 'arp' && isShared(one)) ? [] : askedAcross(all.flat(), around)
  const asked = spread(services.flatMap(wanted => aboutService(wanted, around))).slice(0, mostService)
  return [
    ...asked,
    ...node,
    ...across,
    ...asked.filter(one => one.how !== 'not' && isForeign(one.address)).map(one => connect('service', one.address)),
    ...chosen.map(([first]) => connect('node', first!.address)),
  ]
}

/**
 * Those addresses of one group whose interface has carrier here; all if there is none. A node serves all addresses of a group or
 * none, so these tell about the others, and a node that has lost one cable can still serve its other networks.
 */
export function withCarrier(
  group: readonly ServiceAddress[],
  { network, isService }: ProbeContext,
): readonly ServiceAddress[] {
  const connected = group.filter(one => one.device !== 'lo' && isRunning(interfaceOf(one, network, isService)))
  const isUnplugged = (one: ServiceAddress): boolean => interfaceOf(one, network, isService)?.carrier === false
  return connected.length === 0 ? group : group.filter(one => !isUnplugged(one))
}

const connect = (of: AddressOwner, address: string): PeerQuestion => ({ how: 'connect', of, address })

export const deviceOf = (question: PeerQuestion): string | undefined =>
  'device' in question ? question.device : undefined

/** The first shared interface on which ARP works. */
const sharedEthernet = ({ network, shared = [] }: ProbeContext): Interface | undefined =>
  shared.flatMap(name => network.interfaces.filter(at => at.device === name && at.mac !== undefined))[0]

/**
 * Chooses the probe for a service address. ARP is best, because every host answers it, whatever its firewall does. IPv6 has no ARP,
 * so ping is used. An address that this host serves is not probed. A link-local one is asked with its scope: `fe80::1%eth0`.
 */
function aboutService(wanted: ServiceAddress, around: ProbeContext): readonly PeerQuestion[] {
  const { address, family, device } = wanted
  const { network, isService } = around
  const places = isLinkLocal(address) ? [interfaceOf(wanted, network, isService) ?? []].flat() : network.interfaces
  const holders = places.filter(at => addressesOn(at, address).length > 0)
  // Servers behind a load balancer always have the address on `lo`. ARP still shows whether the peer has it on its interface.
  if (holders.some(at => at.device !== 'lo' || device === 'lo')) return []
  const at =
    device === 'lo'
      ? (interfaceOf({ address, prefix: fullPrefix(address) }, network, isService) ?? sharedEthernet(around))
      : interfaceOf(wanted, network, isService)
  const not = (why: string): PeerQuestion[] => [{ how: 'not', of: 'service', address, why: `${address}: ${why}` }]
  if (at === undefined) {
    if (device === 'lo') return []
    return not(
      device === undefined
        ? 'no interface is in its subnet; write its interface in haresources'
        : `this host has no interface ${device}`,
    )
  }
  if (!isRunning(at)) return not(`${at.device} is down or has no carrier`)
  if (family === 4 && at.mac !== undefined) return [{ how: 'arp', of: 'service', address, device: at.device }]
  return holders.length > 0 ? [] : [{ how: 'ping', of: 'service', address: askedAs(wanted, around), device: at.device }]
}

/** A service address as its probes name it. haresources may call its interface by another name. */
export const askedAs = (wanted: ServiceAddress, { network, isService }: ProbeContext): string =>
  scoped({ address: wanted.address, device: interfaceOf(wanted, network, isService)?.device })

/** The interface that leads to another host, and whether that host is reached without a router. */
export function wayTo(
  written: string,
  { network, isService }: ProbeContext,
): { readonly at: Interface | undefined; readonly isDirect: boolean } {
  const [address = '', device] = written.split('%')
  const at = interfaceOf({ address, device, prefix: fullPrefix(address) }, network, isService)
  const isInSubnet = device !== undefined || subnetOf({ address }, network, isService) !== undefined
  return { at, isDirect: isInSubnet || routesTo(address, network.routes)[0]?.direct === true }
}

/** Chooses the probes for the node's own address: ARP and ping, or only ping where ARP cannot work (IPv6, behind a router). */
function aboutNode(address: string, around: ProbeContext): readonly PeerQuestion[] {
  const { at, isDirect } = wayTo(address, around)
  const not = `${address}: ${at?.device} is down or has no carrier`
  if (at !== undefined && !isRunning(at)) return [{ how: 'not', of: 'node', address, why: not }]
  const ping = { how: 'ping', of: 'node', address, device: at?.device } as const
  if (at === undefined || !isDirect) return [{ ...ping, isRouted: true }]
  if (at.mac === undefined || address.includes(':')) return [ping]
  return [{ how: 'arp', of: 'node', address, device: at.device }, ping]
}

/**
 * By default, Linux answers ARP for each of its addresses on every interface. So a node that is known only by its address on a direct
 * cable can be probed on the network of the clients, where the carrier does not depend on it.
 */
function askedAcross(node: readonly PeerQuestion[], around: ProbeContext): readonly PeerQuestion[] {
  const at = sharedEthernet(around)
  const address = node.find(one => !one.address.includes(':') && around.answersAcross?.(one.address))?.address
  return address !== undefined && isRunning(at) ? [{ how: 'arp', of: 'node', address, device: at!.device }] : []
}

/**
 * Reorders the probes so that the first ones cover all interfaces. Only the first few probes are sent, and perhaps only one of the
 * interfaces connects the two nodes.
 */
function spread(questions: readonly PeerQuestion[]): readonly PeerQuestion[] {
  const seen = new Set<string>()
  const isFirst = (one: PeerQuestion): boolean => {
    const key = deviceOf(one) ?? one.address
    return !seen.has(key) && seen.add(key) !== undefined
  }
  const firsts = questions.filter(isFirst)
  return [...firsts, ...questions.filter(one => !firsts.includes(one))]
}

export const isLoopback = (address: string): boolean => address.startsWith('127.') || address === '::1'

export type ProbeResult =
  | {
      readonly is: 'answered'
      /** The answer, as a short sentence. */
      readonly by: string
      /** With ARP: the hardware address that has answered. */
      readonly hardware?: string
    }
  /** A combined result: no service address answered, but the node's own address did, or could not be probed. */
  | { readonly is: 'alive'; readonly by: string }
  /** The probe was sent, and the silent node did not answer. */
  | {
      readonly is: 'silent'
      readonly by: string
      /** The hardware address of another host that has answered instead. */
      readonly foreignHost?: string
    }
  /** The probe could not be sent. `noRoute`: because this host has no route to the address. */
  | { readonly is: 'unable'; readonly why: string; readonly noRoute?: true }

export type Asked = ArpQuestion | PingQuestion

/**
 * Called after an ARP request for a service address that the peer has not answered. `hardware`: the hardware address of another
 * host that has answered; undefined: no host has answered.
 */
export type OnForeignHost = (address: string, device: string, hardware: string | undefined) => void
