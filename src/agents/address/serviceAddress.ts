/** Service addresses: how haresources writes them, and on which interface and with which mask they are configured. */
import { canonicalIpv6, ipv4Number, ipv6Words, isIpv4, prefixLength } from '../../config/addresses.ts'
import { isProblem, type ResourceProblem } from '../results.ts'
import type { Interface, Route, ShownAddress } from './ipOutput.ts'

/** A service address as written in haresources. A start finds the missing parts in the routing table. */
export interface ServiceAddress {
  readonly family: 4 | 6
  /** IPv6 in its canonical form. */
  readonly address: string
  readonly prefix?: number
  readonly device?: string
  /** An alias of the interface, such as `eth0:1`. */
  readonly label?: string
  readonly broadcast?: string
  /**
   * True if the address must never expire, because the agent IPsrcaddr might have made it the source address of routes, even of the
   * default route. When an address expires, the kernel deletes such routes, and they do not come back with the address.
   */
  readonly lasts?: boolean
}

/**
 * Parses an address from haresources, such as `10.0.0.9`, `10.0.0.9/24/eth0`, `10.0.0.9/24/eth0:1/10.0.0.255`,
 * `10.0.0.9/24/10.0.0.255` or `[2001:db8::10]/64/eth0`. As in Heartbeat, a netmask such as 255.255.255.0 may replace the 24.
 */
export function parseServiceAddress(text: string): ServiceAddress | ResourceProblem {
  const bracket = /^\[([^\]]*)\](?:\/(.*))?$/.exec(text)
  const [address = '', mask, ...rest] = bracket
    ? [bracket[1] ?? '', ...(bracket[2] === undefined ? [] : bracket[2].split('/'))]
    : text.split('/')
  const family = bracket || address.includes(':') ? 6 : 4
  const canonical = family === 6 ? canonicalIpv6(address) : isIpv4(address) ? address : undefined
  if (!canonical) return { problem: `"${address}" in ${text} is not an ${family === 6 ? 'IPv6' : 'IPv4'} address` }
  const prefix = mask ? prefixLength(mask, family) : undefined
  if (mask && prefix === undefined) {
    return { problem: `"${mask}" in ${text} is not a mask; write ${canonical}/${family === 6 ? '64' : '24'}` }
  }
  const place = readPlace(text, family, rest)
  if (isProblem(place)) return place
  return { family, address: canonical, ...(prefix === undefined ? {} : { prefix }), ...place }
}

type Place = Pick<ServiceAddress, 'device' | 'label' | 'broadcast'>

/** Parses the parts after the mask: an interface (`eth0` or `eth0:1`), a broadcast address, or both. */
function readPlace(
  text: string,
  family: 4 | 6,
  [first = '', second = '', ...more]: readonly string[],
): Place | ResourceProblem {
  if (more.length > 0) return { problem: `${text} has too many parts; write ADDRESS/MASK/INTERFACE/BROADCAST` }
  const [interfaceName, broadcast] = /^\d/.test(first) && second === '' ? ['', first] : [first, second]
  if (broadcast && (family === 6 || !isIpv4(broadcast))) {
    return { problem: `"${broadcast}" in ${text} is not a broadcast address` }
  }
  if (interfaceName && !/^[^\s:/]{1,15}(:[^\s:/]*)?$/.test(interfaceName)) {
    return { problem: `"${interfaceName}" in ${text} is not an interface` }
  }
  if (interfaceName.length > 15)
    return {
      problem: `${interfaceName} in ${text} is too long; an interface name, including its label, can have at most 15 characters`,
    }
  const device = interfaceName.split(':')[0]
  return {
    ...(device ? { device } : {}),
    ...(family === 4 && interfaceName.includes(':') ? { label: interfaceName } : {}),
    ...(broadcast ? { broadcast } : {}),
  }
}

/** What the output of `ip` says about this host. */
export interface HostNetwork {
  readonly interfaces: readonly Interface[]
  /** The routes to the service address, the narrowest subnet first. */
  readonly routes: readonly Route[]
  /** True for a service address. It can leave the host at any time, so its subnet is ignored when another address is placed. */
  isService(address: string): boolean
}

/** A service address with everything that is needed to configure it. */
export interface PlacedAddress {
  readonly family: 4 | 6
  readonly address: string
  /** The length of the mask, as configured in the kernel. */
  readonly prefix: number
  readonly device: string
  readonly label?: string
  readonly broadcast?: string
  /** The mask from haresources or, if none is written, that of the subnet. Determines the broadcast address; shown to operators. */
  readonly writtenPrefix: number
  /** Set if the host has an address of its own in this subnet with the same mask, and thus with the same broadcast address. */
  readonly beside?: true
  /** True if the address must never expire, because routes might use it as their source address. See `ServiceAddress`. */
  readonly lasts?: boolean
}

/**
 * Chooses the interface and the mask for a service address. If the host has its own address in the subnet, the service address gets
 * the mask /32 (/128). With the subnet's mask it could become the primary address of the subnet, and removing it would then remove
 * the other addresses too. If the host has no address in the subnet, the mask from haresources is used.
 */
export function place(wanted: ServiceAddress, around: HostNetwork): PlacedAddress | ResourceProblem {
  const present = find(wanted, around.interfaces)[0]
  const next = directSubnet(wanted, around)
  const device = wanted.device ?? present?.device ?? next?.device ?? interfaceOfRoute(wanted, around)
  if (!device) {
    const example = wanted.family === 4 ? `${wanted.address}/24/eth0` : `[${wanted.address}]/64/eth0`
    return { problem: `no interface of this host is in the subnet of ${wanted.address}; write ${example}` }
  }
  if (!around.interfaces.some(one => one.device === device))
    return { problem: `there is no interface ${device} on this node` }
  const writtenPrefix = wanted.prefix ?? next?.prefix ?? present?.prefix
  if (writtenPrefix === undefined) {
    return {
      problem: `the mask of ${wanted.address} is not in haresources, and no route shows it; write ${wanted.address}/${wanted.family === 4 ? '24' : '64'}/${device}`,
    }
  }
  const full = wanted.family === 4 ? 32 : 128
  const { family, address, label, broadcast, lasts } = wanted
  return {
    family,
    address,
    device,
    prefix: present?.prefix ?? (next ? full : writtenPrefix),
    writtenPrefix,
    ...(family === 4 && next?.prefix === writtenPrefix ? { beside: true } : {}),
    ...(label === undefined ? {} : { label }),
    ...(broadcast === undefined ? {} : { broadcast }),
    ...(lasts ? { lasts } : {}),
  }
}

/**
 * Finds the address on the interface that haresources names, or on any interface if it names none. The loopback interface is
 * searched only if haresources names it: a server behind a load balancer has the service address there even if it is not active.
 */
export function find(
  { address, device }: Pick<ServiceAddress, 'address' | 'device'>,
  interfaces: Iterable<Interface>,
): readonly ShownAddress[] {
  const found: ShownAddress[] = [] // a plain loop, for speed: a take-over can call this function thousands of times
  for (const one of interfaces) {
    if (device === undefined ? one.device === 'lo' : one.device !== device) continue
    const here = byAddress(one).get(address)
    if (here) found.push(...here)
  }
  return found
}

/** Finds the address on any interface, because the interface that haresources names may have been renamed. */
export const findAnywhere = (wanted: Pick<ServiceAddress, 'address' | 'device'>, interfaces: Iterable<Interface>) =>
  find(wanted.device === 'lo' ? wanted : { address: wanted.address }, interfaces)

export const ownAddressText = ({ address, prefix, device }: ShownAddress): string =>
  `${address} is an address of this host itself: write another one in haresources; or, if another program left it here, type: ip addr del ${address}/${prefix} dev ${device}`

export const otherInterfaceText = (address: string, device: string, written: string | undefined): string =>
  `${address} is on ${device} instead of ${written}`

/** A lookup table of the addresses of each interface. A linear search is too slow for a take-over of a thousand addresses. */
const indexes = new WeakMap<readonly ShownAddress[], ReadonlyMap<string, readonly ShownAddress[]>>()

function byAddress({ addresses }: Interface): ReadonlyMap<string, readonly ShownAddress[]> {
  const known = indexes.get(addresses)
  if (known) return known
  const index = new Map<string, ShownAddress[]>()
  for (const one of addresses) {
    const same = index.get(one.address)
    if (same) same.push(one)
    else index.set(one.address, [one])
  }
  indexes.set(addresses, index)
  return index
}

/** The narrowest subnet that contains the address and depends neither on a gateway nor on a service address. */
function directSubnet(wanted: ServiceAddress, around: HostNetwork): { device: string; prefix: number } | undefined {
  const onDevice = (device: string): boolean => wanted.device === undefined || wanted.device === device
  if (wanted.family === 4) {
    return around.routes.find(
      ({ device, direct, prefix, source }) =>
        direct && prefix > 0 && prefix < 32 && onDevice(device) && !(source && around.isService(source)),
    )
  }
  return around.interfaces
    .filter(one => onDevice(one.device))
    .flatMap(one => one.addresses)
    .filter(one => one.family === 6 && one.prefix < 128 && !around.isService(one.address))
    .filter(one => subnetContains(one.address, one.prefix, wanted.address))
    .sort((a, b) => b.prefix - a.prefix)[0]
}

/**
 * The fallback for an address that is in no subnet of this host: the interface of the best route to it, even the default route, as
 * in Heartbeat. Undefined if haresources gives no mask.
 */
function interfaceOfRoute(wanted: ServiceAddress, { routes }: HostNetwork): string | undefined {
  return wanted.prefix === undefined ? undefined : routes[0]?.device
}

/** True when both addresses have the same first `prefix` bits. */
export function subnetContains(network: string, prefix: number, address: string): boolean {
  if (!address.includes(':')) return prefix === 0 || (ipv4Number(network) ^ ipv4Number(address)) >>> (32 - prefix) === 0
  const bits = (text: string): string =>
    (ipv6Words(text) ?? []).map(word => word.toString(2).padStart(16, '0')).join('')
  return bits(network).slice(0, prefix) === bits(address).slice(0, prefix)
}
