/** Reads what `ip` prints about interfaces, addresses and routes. */
import { longestLeaseSeconds } from '../../lease.ts'

/** One address on one interface. */
export interface ShownAddress {
  readonly device: string
  readonly index: number
  /** The MAC address of the interface; undefined if it is not an Ethernet interface. */
  readonly mac: string | undefined
  readonly up: boolean
  readonly carrier: boolean
  readonly family: 4 | 6
  readonly address: string
  readonly prefix: number
  /** How many seconds the kernel will still keep the address; undefined = for ever. */
  readonly validSeconds: number | undefined
  /** True for an address of the host itself: never treat it as a service address, even if haresources names it. */
  readonly own: boolean
}

/** One interface, with or without addresses. */
export interface Interface {
  readonly device: string
  readonly index: number
  readonly mac: string | undefined
  readonly up: boolean
  readonly carrier: boolean
  readonly addresses: readonly ShownAddress[]
}

export interface Route {
  readonly device: string
  /** True when no gateway is needed. */
  readonly direct: boolean
  readonly prefix: number
  readonly source: string | undefined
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
  readonly ifindex?: number
  readonly flags?: readonly string[]
  readonly link_type?: string
  readonly address?: string
  readonly addr_info?: readonly RawAddress[]
}

interface RawRoute {
  readonly dst?: string
  readonly dev?: string
  readonly gateway?: string
  readonly prefsrc?: string
}

const forEver = 0xffffffff

/** The interfaces of one line of `ip -j addr show`. */
export function readInterfaces(line: string): readonly Interface[] {
  return (readJson(line) as readonly RawLink[]).filter(isInterface).map(link => {
    const device = String(link.ifname)
    const index = Number(link.ifindex)
    const mac = link.link_type === 'ether' ? link.address : undefined
    const up = link.flags?.includes('UP') ?? false
    const carrier = link.flags?.includes('LOWER_UP') ?? false
    const found = (link.addr_info ?? []).flatMap(readAddress)
    const addresses = found.map(one => {
      const { family, address, prefix, validSeconds } = one
      return { device, index, mac, up, carrier, family, address, prefix, validSeconds, own: isOwn(one, found) }
    })
    return { device, index, mac, up, carrier, addresses }
  })
}

function readAddress(raw: RawAddress): readonly (AddressTraits & { readonly address: string })[] {
  const { family: name, local: address, prefixlen: prefix, valid_life_time: valid, scope, label } = raw
  if ((name !== 'inet' && name !== 'inet6') || address === undefined || prefix === undefined) return []
  const family = name === 'inet' ? 4 : 6
  const validSeconds = valid === undefined || valid === forEver ? undefined : valid
  return [
    {
      address,
      family,
      prefix,
      validSeconds,
      scope,
      label,
      secondary: raw.secondary === true,
      deprecated: raw.deprecated === true,
    },
  ]
}

const isInterface = (link: RawLink): boolean => typeof link.ifname === 'string'

/** The routes of one line of `ip -j route show` (or `route get`) that lead to the address, the narrowest first. */
export function readRoutes(
  line: string,
  leadsThere: (network: string, prefix: number) => boolean = () => true,
): readonly Route[] {
  return (readJson(line) as readonly RawRoute[])
    .flatMap(({ dst, dev, gateway, prefsrc }) => {
      if (dst === undefined || dev === undefined) return []
      const written = dst.split('/')[1]
      const prefix = dst === 'default' ? 0 : written === undefined ? (dst.includes(':') ? 128 : 32) : Number(written)
      if (prefix > 0 && !leadsThere(dst.split('/')[0]!, prefix)) return []
      return [{ device: dev, direct: gateway === undefined, prefix, source: prefsrc }]
    })
    .sort((a, b) => b.prefix - a.prefix)
}

function readJson(line: string): readonly unknown[] {
  try {
    const value: unknown = JSON.parse(line)
    return Array.isArray(value) ? value : []
  } catch {
    return []
  }
}

/** The properties from which `isOwn` decides whether an address belongs to the host itself. */
interface AddressTraits {
  readonly family: 4 | 6
  readonly prefix: number
  /** `link` for the link-local IPv6 address that every interface has. */
  readonly scope: string | undefined
  /** How many seconds the kernel will still keep the address; undefined if it has no time limit. */
  readonly validSeconds: number | undefined
  /** An alias such as `eth0:0`; without an alias, the name of the interface. */
  readonly label: string | undefined
  readonly secondary: boolean
  readonly deprecated: boolean
}

/**
 * Whether an address belongs to the host itself. The kernel does not record which program has configured an address, so this
 * function looks for the settings that are typical of cluster managers.
 *
 * @param all the addresses of its interface.
 */
function isOwn(one: AddressTraits, all: readonly AddressTraits[]): boolean {
  const { family, validSeconds, label, secondary, deprecated } = one
  // Tandem's addresses are marked as deprecated or expire within seconds. The host's own, even from DHCP, last minutes at least.
  if (deprecated) return false
  if (validSeconds !== undefined) return validSeconds > longestLeaseSeconds
  // Heartbeat added its service addresses with a label such as `eth0:0`, or as secondary addresses of a subnet.
  if (secondary || label?.includes(':')) return false
  // keepalived adds service addresses with the mask /32. But some providers give a host its only address with that mask. So a /32
  // address counts as a service address only if the interface also has an address of the host with a real subnet.
  return !isSingle(one) || !all.some(other => other.family === family && hasSubnet(other) && isOwn(other, all))
}

const hasSubnet = (one: AddressTraits): boolean => !isSingle(one) && one.scope !== 'link'
const isSingle = ({ family, prefix }: AddressTraits): boolean => prefix === (family === 4 ? 32 : 128)

/** The events of `ip -o monitor address link` that Tandem needs: an address was deleted, or an interface has changed. */
export type AddressEvent =
  | { readonly type: 'deleted'; readonly device: string; readonly address: string }
  | { readonly type: 'link'; readonly index: number; readonly device: string; readonly carrier: boolean }

/** Parses a line of `ip monitor`. Returns undefined for other events, such as the frequent renewals of address lifetimes. */
export function readEvent(line: string): AddressEvent | undefined {
  if (!line.startsWith('Deleted') && !line.includes('<')) return undefined
  const deleted = /^Deleted \d+: (\S+)\s+inet6? ([0-9a-fA-F.:]+)/.exec(line)
  if (deleted) return { type: 'deleted', device: deleted[1]!, address: deleted[2]! }
  const link = /^(\d+): ([^\s:@]+)(?:@[^\s:]+)?: <([^>]*)>/.exec(line)
  if (link)
    return { type: 'link', index: Number(link[1]), device: link[2]!, carrier: link[3]!.split(',').includes('LOWER_UP') }
  return undefined
}

/** Parses a line of `ip monitor` that reports an added or renewed address. Returns undefined for any other line. */
export function readAdded(line: string): { readonly device: string; readonly address: string } | undefined {
  const added = /^\d+: (\S+)\s+inet6? ([0-9a-fA-F.:]+)/.exec(line)
  return added ? { device: added[1]!, address: added[2]! } : undefined
}
