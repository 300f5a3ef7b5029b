/** Service addresses: how haresources writes them, and on which interface and with which mask they are configured. */

import { canonicalIpv6, isIpv4, prefixLength } from '../../common/addresses.ts'
import {
  addressesOn,
  type HostNetwork,
  type Interface,
  type IsService,
  interfaceNamed,
  interfaceOf,
  isLinkLocal,
  type ShownAddress,
  scoped,
  subnetOf,
} from '../../common/hostNetwork.ts'
import type { Group } from '../../common/types.ts'
import type { ServiceAddress } from '../base/addresses.ts'
import { isProblem, type ResourceProblem } from '../base/results.ts'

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
  // An alternative name can have 127 characters, but the kernel allows no label on one that is longer than a real name.
  if (interfaceName && !/^[^\s:/]{1,127}(:[^\s:/]*)?$/.test(interfaceName)) {
    return { problem: `"${interfaceName}" in ${text} is not an interface` }
  }
  if (interfaceName.includes(':') && interfaceName.length > 15)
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

/** A service address with everything that is needed to configure it. */
export interface PlacedAddress extends ServiceAddress {
  /** `scoped` of the address as it is written. The keeper, the announcer and the exact lease know it by this. */
  readonly key: string
  /** The length of the mask, as configured in the kernel. */
  readonly prefix: number
  readonly device: string
  /** The mask from haresources or, if none is written, that of the subnet. Determines the broadcast address; shown to operators. */
  readonly writtenPrefix: number
  /** Set if the host has an address of its own in this subnet with the same mask, and thus with the same broadcast address. */
  readonly beside?: true
}

/**
 * Chooses the interface and the mask for a service address. If the host has its own address in the subnet, the service address gets
 * the mask /32 (/128). With the subnet's mask it could become the primary address of the subnet, and removing it would then remove
 * the other addresses too. If the host has no address in the subnet, the mask from haresources is used.
 */
export function place(
  wanted: ServiceAddress,
  around: HostNetwork & { readonly isService: IsService },
): PlacedAddress | ResourceProblem {
  const device = interfaceOf(wanted, around, around.isService)?.device
  if (device === undefined) {
    if (wanted.device !== undefined) return { problem: `there is no interface ${wanted.device} on this node` }
    const example = wanted.family === 4 ? `${wanted.address}/24/eth0` : `[${wanted.address}]/64/eth0`
    return {
      problem: `no interface of this host is in the subnet of ${wanted.address}; unless that address is mistyped, write ${example}`,
    }
  }
  const present = find(wanted, around.interfaces)[0]
  const next = subnetOf({ ...wanted, device }, around, around.isService)
  const writtenPrefix = wanted.prefix ?? next?.prefix ?? present?.prefix
  if (writtenPrefix === undefined) {
    return {
      problem: `the mask of ${wanted.address} is not in haresources, and no route shows it; write ${wanted.address}/${wanted.family === 4 ? '24' : '64'}/${device}`,
    }
  }
  const full = wanted.family === 4 ? 32 : 128
  const { family, address, broadcast, lasts } = wanted
  const label = wanted.label && labelOn(device, wanted.label)
  return {
    key: scoped(wanted),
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

/** A label must begin with the real name of its interface. */
const labelOn = (device: string, label: string): string => label.replace(/^[^:]*/, () => device).slice(0, 15)

/** The same place under the present name of its interface. */
export const onDevice = (placed: PlacedAddress, device: string): PlacedAddress =>
  placed.device === device
    ? placed
    : { ...placed, device, ...(placed.label && { label: labelOn(device, placed.label) }) }

/**
 * Finds the address on the interface that haresources names, or on any interface if it names none. The loopback interface is
 * searched only if haresources names it: a server behind a load balancer has the service address there even if it is not active.
 */
export function find(
  { address, device }: Pick<ServiceAddress, 'address' | 'device'>,
  interfaces: Iterable<Interface>,
): readonly ShownAddress[] {
  if (device === undefined)
    return [...interfaces].flatMap(one => (one.device === 'lo' ? [] : addressesOn(one, address)))
  const named = interfaceNamed(device, interfaces)
  return named ? addressesOn(named, address) : []
}

/**
 * Finds the address on any interface, because the interface that haresources names may have been renamed. A link-local address on
 * another interface is another address.
 */
export const findAnywhere = (wanted: Pick<ServiceAddress, 'address' | 'device'>, interfaces: Iterable<Interface>) =>
  find(wanted.device === 'lo' || isLinkLocal(wanted.address) ? wanted : { address: wanted.address }, interfaces)

export const ownAddressText = ({ address, prefix, device }: ShownAddress): string =>
  `${address} is an address of this host itself: write another one in haresources; or, if another program left it here, type: ip addr del ${address}/${prefix} dev ${device}`

export const otherInterfaceText = (address: string, device: string, written: string | undefined): string =>
  `${address} is on ${device} instead of ${written}`

/** The service addresses of a group, as written in haresources. */
export function serviceAddresses({ resources }: Pick<Group, 'resources'>): readonly ServiceAddress[] {
  return resources
    .filter(({ address }) => address)
    .map(({ args }) => parseServiceAddress(args.join('::')))
    .filter((one): one is ServiceAddress => !isProblem(one))
}
