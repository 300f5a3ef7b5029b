/**
 * What a service address needs from its host to be reachable: an interface with carrier, a route for the replies, and the host's own
 * address. The rules compare the network as it is with the network in which the address was started. They do no I/O.
 */
import {
  addressesOn,
  fullPrefix,
  type HostNetwork,
  type Interface,
  type IsService,
  interfaceNamed,
  isLinkLocal,
  networkOf,
  type Route,
  routesTo,
  type ShownAddress,
  subnetContains,
  subnetOf,
} from '../../common/hostNetwork.ts'
import type { ServiceAddress } from '../base/addresses.ts'
import { isProblem } from '../base/results.ts'
import { type PlacedAddress, place } from './serviceAddress.ts'

/** The network around a service address at its start. What was missing even then is how the host is meant to be. */
export interface Footing {
  /** The interface had an address of the host. */
  readonly isHosted: boolean
  /** The mask of the network from which clients reach the address without a router; undefined if there is none. */
  readonly subnet: number | undefined
  /** `direct`: a route without a gateway led to that network. `routed`: only another route led to the address. */
  readonly route: 'direct' | 'routed' | 'none'
}

export interface Surroundings extends HostNetwork {
  readonly isService: IsService
}

/** The addresses of an interface that no cluster manager has tagged. Cached, because each of a thousand service addresses asks. */
const untagged = new WeakMap<readonly ShownAddress[], readonly ShownAddress[]>()

/** The host's own addresses on the interface, in the order of the kernel. Labelled and secondary ones count too. */
export function hostAddresses({ addresses }: Interface, family: 4 | 6, isService: IsService): readonly ShownAddress[] {
  const all = untagged.get(addresses) ?? addresses.filter(one => !one.tagged && !isLinkLocal(one.address))
  untagged.set(addresses, all)
  return all.filter(
    one => one.family === family && (one.own || one.prefix < fullPrefix(one.address)) && !isService(one.address),
  )
}

const isDirect = ({ direct, prefix, device }: Route, placed: PlacedAddress): boolean =>
  direct && device === placed.device && prefix < fullPrefix(placed.address)

export function footingOf(placed: PlacedAddress, around: Surroundings): Footing {
  const { address, family, device, prefix, writtenPrefix } = placed
  const full = fullPrefix(address)
  const link = interfaceNamed(device, around.interfaces)
  const beside = subnetOf(placed, around, around.isService)
  const routes = routesTo(address, around.routes)
  // An address with a mask brings its route along. One that lacks its written mask was started beside an address of the host.
  const isOrphan = beside === undefined && prefix > writtenPrefix
  const expired = around.routes.filter(one => one.isExpired && subnetContains(one.network, one.prefix, address))
  const hasDirect = [...routes, ...expired].some(one => isDirect(one, placed)) || prefix < full || isOrphan
  return {
    isHosted: isOrphan || (link !== undefined && hostAddresses(link, family, around.isService).length > 0),
    subnet: device === 'lo' ? undefined : (beside?.prefix ?? (writtenPrefix < full ? writtenPrefix : undefined)),
    route: device === 'lo' ? 'none' : hasDirect ? 'direct' : routes.length > 0 ? 'routed' : 'none',
  }
}

/** Why the clients of the address are better served by another node, although its interface has carrier. Tandem cannot repair this. */
export function handicapOf(
  placed: PlacedAddress,
  { isHosted, subnet, route }: Footing,
  { interfaces, routes, isService }: Surroundings,
): { readonly why: string; readonly isUnreachable: boolean } | undefined {
  const { address, family, device } = placed
  const link = interfaceNamed(device, interfaces)
  if (!link?.carrier) return undefined
  const [best] = routes
    .filter(one => !one.table && one.prefix < fullPrefix(address) && subnetContains(one.network, one.prefix, address))
    .filter(one => one.unplugged !== 'skipped')
    .sort((a, b) => b.prefix - a.prefix)
  if (subnet !== undefined && best?.refuses && best.prefix >= subnet) {
    const network = `${best.network}/${best.prefix}`
    const why = `the ${best.refuses} route ${network} discards the replies of ${address}; type: ip route del ${best.refuses} ${network}`
    return { why, isUnreachable: true }
  }
  // A route by this interface in another table means that a rule chooses the way of the replies.
  const isSteered = routes.some(one => one.table !== undefined && one.device === device)
  if (family === 4 && route !== 'none' && best?.unplugged && best.device !== device && !isSteered) {
    const why = `the replies of ${address} leave by ${best.device}, which has no carrier; check its cable, or type: sysctl -w net.ipv4.conf.all.ignore_routes_with_linkdown=1`
    return { why, isUnreachable: true }
  }
  if (subnet === undefined && route !== 'none' && routesTo(address, routes).length === 0)
    return { why: `the route for the replies of ${address} is gone; add it again`, isUnreachable: true }
  // With its own address, the host has lost the routes through gateways too.
  if (isHosted && hostAddresses(link, family, isService).length === 0)
    return { why: `${device} has lost the IPv${family} address of this host`, isUnreachable: false }
  return undefined
}

/**
 * Where an address belongs now, if haresources names no interface and the host has taken its own address to another one, such as a
 * new bridge. A route alone counts only if it uses that bridge: while an interface is configured anew, routes may lead anywhere.
 */
export function newPlaceOf(
  {
    wanted,
    placed,
    footing,
  }: { readonly wanted: ServiceAddress; readonly placed: PlacedAddress; readonly footing: Footing },
  around: Surroundings,
): PlacedAddress | undefined {
  const link = wanted.device === undefined ? interfaceNamed(placed.device, around.interfaces) : undefined
  const isHosting = (at: Interface): boolean => hostAddresses(at, placed.family, around.isService).length > 0
  if (link === undefined || (link.portOf === undefined && (!footing.isHosted || isHosting(link)))) return undefined
  const others = {
    ...around,
    interfaces: around.interfaces.filter(one => one !== link),
    routes: around.routes.filter(one => one.device !== link.device),
  }
  const next = place(wanted, others)
  if (isProblem(next) || !interfaceNamed(next.device, others.interfaces)?.carrier) return undefined
  return next.device === link.portOf || subnetOf(wanted, others, around.isService) ? next : undefined
}

/** A route to the network of a service address. It vanishes with its source address. */
export type MissingRoute = Pick<Route, 'network' | 'device' | 'source'>

/** The route that the replies of the address need, if it is missing. Its source is the host's own address if there is one. */
export function missingRoute(
  placed: PlacedAddress,
  { subnet, route }: Footing,
  { interfaces, routes, isService }: Surroundings,
): MissingRoute | undefined {
  const { address, family, device } = placed
  const link = interfaceNamed(device, interfaces)
  if (subnet === undefined || !link?.carrier || addressesOn(link, address).length === 0) return undefined
  const leading = routesTo(address, routes)
  // Some providers send even the traffic of a subnet through their gateway. A direct route would break that.
  if (leading.some(one => route !== 'direct' || isDirect(one, placed))) return undefined
  const own = hostAddresses(link, family, isService).find(one => subnetContains(one.address, subnet, address))
  const source = family === 4 ? (own?.address ?? address) : undefined
  return { network: `${networkOf(address, subnet)}/${subnet}`, device, source }
}

/** The host's own IPv6 address for whose subnet the kernel has the same route as for this one. */
export const sharesRouteWith = (
  { address, prefix, family }: Pick<ShownAddress, 'address' | 'prefix' | 'family'>,
  link: Interface | undefined,
): ShownAddress | undefined =>
  family === 6 && prefix < 128
    ? link?.addresses.find(
        one =>
          one.own && one.address !== address && one.prefix === prefix && subnetContains(one.address, prefix, address),
      )
    : undefined

/**
 * The host's own address, if the kernel would choose the service address as source in its place. For IPv4 it takes the address that
 * owns the narrowest subnet, and of equal ones the first. For IPv6 it avoids service addresses, because they are deprecated; but
 * there a service address would give its lifetime to the route that it shares with the host's own.
 */
export function displaced(placed: PlacedAddress, around: Surroundings): ShownAddress | undefined {
  const link = interfaceNamed(placed.device, around.interfaces)
  const [mine] = link === undefined ? [] : addressesOn(link, placed.address)
  if (link === undefined || mine === undefined) return undefined
  if (placed.family === 6) return placed.lasts ? undefined : sharesRouteWith(mine, link)
  const own = hostAddresses(link, 4, around.isService)
  const isFirst = (other: ShownAddress): boolean => link.addresses.indexOf(mine) < link.addresses.indexOf(other)
  const beside = own.find(one => one.prefix < 32 && subnetContains(one.address, one.prefix, mine.address))
  if (beside && mine.prefix < 32) return mine.prefix > beside.prefix || isFirst(beside) ? beside : undefined
  // An address that IPsrcaddr uses is meant to be the source.
  return own[0] && isFirst(own[0]) && !placed.lasts ? own[0] : undefined
}
