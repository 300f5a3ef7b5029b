/**
 * The network of one host: which addresses it has, and which interface carries an address. Every part of Tandem that needs one of
 * these answers takes it from here, so that a probe looks where a start would put the address.
 *
 * The rules work on a snapshot. It comes from the output of `ip`, on this or another machine, or from `os.networkInterfaces()`.
 */
import ipaddr from 'ipaddr.js'
import { canonicalIpv6, ipv4Number, parseIpv6 } from './addresses.ts'
import { unlessThrows } from './unlessThrows.ts'

/** One address on one interface. */
export interface ShownAddress extends Pick<Interface, 'device' | 'index' | 'mac' | 'up' | 'carrier'> {
  readonly family: 4 | 6
  readonly address: string
  readonly prefix: number
  /** How many seconds the kernel will still keep the address; undefined = for ever. */
  readonly validSeconds: number | undefined
  /** True for an address of the host itself: never treat it as a service address, even if haresources names it. */
  readonly own: boolean
  /** Set if the address has the tag that Tandem gives its service addresses. */
  readonly tagged?: true
}

/** One interface, with or without addresses. */
export interface Interface {
  readonly device: string
  /** Its alternative names, such as `enp0s3` for `eth0`. */
  readonly altNames?: readonly string[]
  /** The bridge or bond whose port it is. That one gets all its packets, so a port can carry no address. */
  readonly portOf?: string
  /** The VRF to which it belongs. */
  readonly vrf?: string
  readonly index: number
  /** Undefined if it is not an Ethernet interface. */
  readonly mac: string | undefined
  readonly up: boolean
  readonly carrier: boolean
  readonly addresses: readonly ShownAddress[]
}

export interface Route {
  /** The destination, without its mask; `0.0.0.0` or `::` for a default route. */
  readonly network: string
  readonly prefix: number
  readonly device: string
  /** True when no gateway is needed. */
  readonly direct: boolean
  readonly source: string | undefined
  /** Set if the kernel made the route for the subnet of an address. */
  readonly ofAddress?: true
  /** The routing table; not set for the main one. */
  readonly table?: string
  /** The type of a route that discards packets, such as `blackhole`. Its device is `lo`. */
  readonly refuses?: string
  /** The kernel goes on listing an IPv6 route for a while after its end. */
  readonly isExpired?: true
  /** Its interface has no carrier. The kernel uses it all the same, unless `ignore_routes_with_linkdown` is set. */
  readonly unplugged?: 'used' | 'skipped'
}

export interface HostNetwork {
  readonly interfaces: readonly Interface[]
  /** All routes, or at least those to the addresses in question. Without routes, only subnets are found. */
  readonly routes: readonly Route[]
}

/** An address, with the mask and the interface that the configuration names for it. */
export interface WrittenAddress {
  readonly address: string
  readonly prefix?: number | undefined
  readonly device?: string | undefined
}

/** True for a service address. It can leave the host at any time, so its subnet does not show where other addresses belong. */
export type IsService = (address: string) => boolean

export const portText = ({ device, portOf }: Interface): string =>
  `${device} is a port of ${portOf}, and so can carry no address; in haresources, write ${portOf} or no interface`

/** The interface with this name, alternative name or label (`eth0:1`). */
export function interfaceNamed(name: string, interfaces: Iterable<Interface>): Interface | undefined {
  const bare = name.includes(':') ? name.slice(0, name.indexOf(':')) : name
  for (const one of interfaces) if (one.device === bare || one.altNames?.includes(bare)) return one
  return undefined
}

/**
 * Whether this host has the address, and so would answer for it itself: on any interface, also `lo`, up or down, with or without
 * carrier. Service addresses count too. Two hosts can have the same link-local address on different networks, so such an address
 * counts only on its interface, if `device` or a scope (`fe80::1%eth0`) names one.
 */
export function isMine(written: string, interfaces: readonly Interface[], device?: string): boolean {
  const [bare = '', scope = device] = written.split('%')
  const address = canonical(bare)
  if (address.startsWith('127.')) return true
  const places = isLinkLocal(address) && scope !== undefined ? [interfaceNamed(scope, interfaces)] : interfaces
  return places.some(place => place !== undefined && addressesOn(place, address).length > 0)
}

/**
 * The interface that carries the address, or would carry it after a start: the one that is written; else the one that has the
 * address; else the one in its subnet; else, if a mask is written, that of the best route to it, as in Heartbeat. Carrier plays no
 * part. `lo` is chosen only if it is written: a server behind a load balancer has the service address there even if it is not active.
 */
export function interfaceOf(
  wanted: WrittenAddress,
  network: HostNetwork,
  isService?: IsService,
): Interface | undefined {
  const { interfaces } = network
  if (wanted.device !== undefined) return interfaceNamed(wanted.device, interfaces)
  const address = canonical(wanted.address)
  const holder = interfaces.find(one => one.device !== 'lo' && addressesOn(one, address).length > 0)
  if (holder) return holder
  const device =
    subnetOf(wanted, network, isService)?.device ??
    (wanted.prefix === undefined ? undefined : routesTo(address, network.routes)[0]?.device)
  return device === undefined ? undefined : interfaceNamed(device, interfaces)
}

/**
 * The narrowest subnet of this host that contains the address, and depends neither on a gateway nor on a service address. An
 * interface that is down has lost its routes but keeps its IPv4 addresses: it counts if no other one is in the subnet.
 */
export function subnetOf(
  wanted: WrittenAddress,
  { interfaces, routes }: HostNetwork,
  isService: IsService = () => false,
): { readonly device: string; readonly prefix: number } | undefined {
  const { address } = wanted
  const named = wanted.device === undefined ? undefined : interfaceNamed(wanted.device, interfaces)?.device
  const fits = ({ device, prefix }: Route | ShownAddress): boolean =>
    prefix > 0 && prefix < fullPrefix(address) && (wanted.device === undefined ? device !== 'lo' : device === named)
  // An IPv6 route does not show which address it belongs to.
  const staysHere = ({ source, ofAddress }: Route): boolean => (source === undefined ? !ofAddress : !isService(source))
  const routed = routesTo(address, routes).filter(one => one.direct && !one.table && fits(one) && staysHere(one))
  const beside = interfaces
    .flatMap(one => withSubnet(one))
    .filter(one => fits(one) && !isService(one.address) && subnetContains(one.address, one.prefix, address))
  const [best] = [
    ...narrowestFirst([...routed, ...beside.filter(({ up }) => up)]),
    ...narrowestFirst(beside.filter(({ up }) => !up)),
  ]
  return best && { device: best.device, prefix: best.prefix }
}

/** The routes that lead to the address, the best first: those of the main table, and of these the narrowest. */
export function routesTo(address: string, routes: readonly Route[]): readonly Route[] {
  const leading = narrowestFirst(
    routes.filter(one => one.device !== 'lo' && !one.isExpired && subnetContains(one.network, one.prefix, address)),
  )
  return [...leading.filter(({ table }) => !table), ...leading.filter(({ table }) => table)]
}

const narrowestFirst = <T extends { readonly prefix: number }>(all: T[]): T[] => all.sort((a, b) => b.prefix - a.prefix)

/** True when both addresses are of one family and have the same first `prefix` bits. */
export function subnetContains(network: string, prefix: number, address: string): boolean {
  if (network.includes(':') !== address.includes(':')) return false
  if (!address.includes(':')) return prefix === 0 || (ipv4Number(network) ^ ipv4Number(address)) >>> (32 - prefix) === 0
  const [one, other] = [parseIpv6(network), parseIpv6(address)]
  return one !== undefined && other !== undefined && one.match(other, prefix)
}

/** The first address of the subnet. */
export const networkOf = (address: string, prefix: number): string =>
  `${(address.includes(':') ? ipaddr.IPv6 : ipaddr.IPv4).networkAddressFromCIDR(`${address}/${prefix}`)}`

export const fullPrefix = (address: string): number => (address.includes(':') ? 128 : 32)
export const isLinkLocal = (address: string): boolean => /^fe[89ab][0-9a-f]:/i.test(address)

/** What tells a service address from all others. A link-local address is one only together with its interface: `fe80::1%eth0`. */
export const scoped = ({ address, device }: Pick<WrittenAddress, 'address' | 'device'>): string =>
  device !== undefined && isLinkLocal(address) ? `${address}%${device}` : address
export const unscoped = (key: string): string => key.split('%')[0]!

/** The address in the kernel's notation. */
export const canonical = (address: string): string => (address.includes(':') && canonicalIpv6(address)) || address

interface AddressIndex {
  readonly byAddress: ReadonlyMap<string, readonly ShownAddress[]>
  readonly withSubnet: readonly ShownAddress[]
}

/** Lookup tables for the addresses of each interface. A linear search is too slow for a take-over of a thousand addresses. */
const indexes = new WeakMap<readonly ShownAddress[], AddressIndex>()

function indexOf({ addresses }: Interface): AddressIndex {
  const known = indexes.get(addresses)
  if (known) return known
  const byAddress = Map.groupBy(addresses, one => one.address)
  const index = { byAddress, withSubnet: addresses.filter(one => one.prefix < fullPrefix(one.address)) }
  indexes.set(addresses, index)
  return index
}

/** The entries of the interface for this address, which must be in the kernel's notation. There is one for each mask. */
export const addressesOn = (one: Interface, address: string): readonly ShownAddress[] =>
  indexOf(one).byAddress.get(address) ?? []

const withSubnet = (one: Interface): readonly ShownAddress[] => indexOf(one).withSubnet

/** Reads the output of `ip -j` for addresses and routes, in any order. Other lines are ignored. No interfaces: `ip` has failed. */
export function readHostNetwork(output: string): HostNetwork {
  const entries = output.split('\n').flatMap(readJson)
  return { interfaces: interfacesIn(entries), routes: routesIn(entries) }
}

/** The interfaces of one line of `ip -j addr show`. */
export const readInterfaces = (line: string): readonly Interface[] => interfacesIn(readJson(line))

/** The routes of one line of `ip -j route show`, except those to the host itself and to many receivers. */
export const readRoutes = (line: string): readonly Route[] => routesIn(readJson(line))

/** What `os.networkInterfaces()` says about one address. */
interface ActiveAddress {
  readonly address: string
  readonly cidr: string | null
  readonly mac: string
}

/**
 * The interfaces in the answer of `os.networkInterfaces()`, for a process that cannot wait for `ip` or may not start it. This view is
 * incomplete: it lacks interfaces without carrier, alternative names, indexes and lifetimes. So `isMine` can prove with it that an
 * address is this host's, but not that it is another's.
 */
export function fromActiveInterfaces(
  active: Readonly<Record<string, readonly ActiveAddress[] | undefined>>,
): readonly Interface[] {
  const byDevice = Map.groupBy(Object.entries(active), ([label]) => label.split(':')[0]!)
  return [...byDevice].map(([device, labels]) => {
    const all = labels.flatMap(([, addresses = []]) => addresses)
    const mac = all.find(one => one.mac !== '00:00:00:00:00:00')?.mac
    const link = { device, index: 0, mac, up: true, carrier: true }
    const addresses = all.map(({ address, cidr }): ShownAddress => {
      const prefix = Number(cidr?.split('/')[1] ?? fullPrefix(address))
      return { ...link, family: address.includes(':') ? 6 : 4, address, prefix, validSeconds: undefined, own: true }
    })
    return { ...link, addresses }
  })
}

interface RawAddress {
  readonly family?: string
  readonly local?: string
  readonly prefixlen?: number
  readonly valid_life_time?: number
  readonly scope?: string
  readonly label?: string
  readonly secondary?: boolean
  readonly deprecated?: boolean
}

interface RawLink {
  readonly ifname?: string
  readonly altnames?: readonly string[]
  readonly ifindex?: number
  readonly master?: string
  readonly flags?: readonly string[]
  readonly link_type?: string
  readonly address?: string
  readonly addr_info?: readonly RawAddress[]
}

interface RawHop {
  readonly dev?: string
  readonly gateway?: string
  /** A gateway of the other family. */
  readonly via?: unknown
}

interface RawRoute extends RawHop {
  readonly type?: string
  readonly dst?: string
  readonly table?: string
  readonly protocol?: string
  readonly prefsrc?: string
  /** Only IPv6 routes have it. */
  readonly pref?: string
  readonly expires?: number
  readonly flags?: readonly string[]
  readonly nexthops?: readonly RawHop[]
}

function readJson(line: string): readonly object[] {
  const value: unknown = unlessThrows(() => JSON.parse(line))
  return Array.isArray(value) ? value.filter(one => typeof one === 'object' && one !== null) : []
}

function interfacesIn(entries: readonly RawLink[]): readonly Interface[] {
  return entries
    .filter(link => typeof link.ifname === 'string')
    .map(link => {
      const device = String(link.ifname)
      const index = Number(link.ifindex)
      const mac = link.link_type === 'ether' ? link.address : undefined
      const up = link.flags?.includes('UP') ?? false
      const carrier = link.flags?.includes('LOWER_UP') ?? false
      const found = (link.addr_info ?? []).flatMap(readAddress)
      const addresses = found.map(one => {
        const { family, address, prefix, validSeconds } = one
        const shown = { device, index, mac, up, carrier, family, address, prefix, validSeconds, own: isOwn(one, found) }
        return one.deprecated ? { ...shown, tagged: true as const } : shown
      })
      // A VRF is a master too, but has no broadcasts.
      const master = link.master ? entries.find(one => one.ifname === link.master) : undefined
      const portOf = master?.flags?.includes('BROADCAST') && master.ifname
      const vrf = !portOf && master?.flags?.includes('MASTER') && master.ifname
      return {
        device,
        ...(link.altnames && { altNames: link.altnames }),
        ...(portOf && { portOf }),
        ...(vrf && { vrf }),
        index,
        mac,
        up,
        carrier,
        addresses,
      }
    })
}

function routesIn(entries: readonly RawRoute[]): readonly Route[] {
  return entries.flatMap(route => {
    const { type = 'unicast', dst, table, protocol, prefsrc, pref, expires = 0, flags = [] } = route
    const refuses = ['blackhole', 'unreachable', 'prohibit'].includes(type)
    const { dev = refuses ? 'lo' : undefined, gateway, via } = route.nexthops?.[0] ?? route
    if ((type !== 'unicast' && !refuses) || dst === undefined || dev === undefined) return []
    const everywhere = pref !== undefined || gateway?.includes(':') ? '::/0' : '0.0.0.0/0'
    const [network = '', prefix = fullPrefix(network)] = (dst === 'default' ? everywhere : dst).split('/')
    return {
      network,
      prefix: Number(prefix),
      device: dev,
      direct: gateway === undefined && via === undefined,
      source: prefsrc,
      ...(protocol === 'kernel' && { ofAddress: true as const }),
      ...(table !== undefined && table !== 'main' && { table }),
      ...(refuses && { refuses: type }),
      ...(expires < 0 && { isExpired: true as const }),
      ...(flags.includes('linkdown') && { unplugged: flags.includes('dead') ? 'skipped' : 'used' }),
    }
  })
}

/** The properties from which `isOwn` decides whether an address belongs to the host itself. */
interface AddressTraits extends Pick<ShownAddress, 'family' | 'address' | 'prefix' | 'validSeconds'> {
  /** `link` for the link-local IPv6 address that every interface has. */
  readonly scope: string | undefined
  /** An alias such as `eth0:0`; without an alias, the name of the interface. */
  readonly label: string | undefined
  readonly secondary: boolean
  readonly deprecated: boolean
}

const forEver = 0xffffffff

function readAddress(raw: RawAddress): readonly AddressTraits[] {
  const { family: name, local: address, prefixlen: prefix, valid_life_time: valid, scope, label } = raw
  if ((name !== 'inet' && name !== 'inet6') || address === undefined || prefix === undefined) return []
  const family = name === 'inet' ? 4 : 6
  const validSeconds = valid === undefined || valid === forEver ? undefined : valid
  const [secondary, deprecated] = [raw.secondary === true, raw.deprecated === true]
  return [{ address, family, prefix, validSeconds, scope, label, secondary, deprecated }]
}

/**
 * Whether an address belongs to the host itself. The kernel does not record which program has configured an address, so this
 * function looks for the settings that are typical of cluster managers.
 *
 * @param all the addresses of its interface.
 */
function isOwn(one: AddressTraits, all: readonly AddressTraits[]): boolean {
  const { family, validSeconds, label, secondary } = one
  if (one.deprecated) return false // the tag of Tandem
  if (validSeconds !== undefined) return true // from DHCP or a router advertisement
  // Heartbeat added its service addresses with a label such as `eth0:0`, or as secondary addresses of a subnet.
  if (secondary || label?.includes(':')) return false
  // keepalived adds service addresses with the mask /32. But some providers give a host its only address with that mask. So a /32
  // address counts as a service address only if the interface also has an address of the host with a real subnet.
  return !isSingle(one) || !all.some(other => other.family === family && hasSubnet(other) && isOwn(other, all))
}

const hasSubnet = (one: AddressTraits): boolean => !isSingle(one) && one.scope !== 'link'
const isSingle = ({ address, prefix }: AddressTraits): boolean => prefix === fullPrefix(address)
