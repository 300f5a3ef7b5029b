/** The network interfaces of this host, which of them the service addresses use, and whether those have carrier. */
import { networkInterfaces } from 'node:os'
import { readInterfaces } from '../../agents/address/ipOutput.ts'
import { parseServiceAddress, type ServiceAddress, subnetContains } from '../../agents/address/serviceAddress.ts'
import { type Clock, monotonicClock } from '../../agents/clock.ts'
import { isProblem } from '../../agents/results.ts'
import type { Group, GroupName } from '../../types.ts'
import { realProbe, type StartProbe } from './probe.ts'

/** An interface of this host as the system shows it. */
export interface LocalInterface {
  readonly device: string
  /** It is up and has carrier. */
  readonly running: boolean
  /** It is an Ethernet interface, so ARP works on it. */
  readonly arp: boolean
  readonly addresses: readonly { readonly address: string; readonly prefix: number }[]
}

/** Interfaces that are up and have carrier and an address. Fast, because it starts no program. */
export function activeInterfaces(): readonly LocalInterface[] {
  try {
    return Object.entries(networkInterfaces()).map(([device, list = []]) => ({
      device,
      running: true,
      arp: list.some(({ mac, internal }) => !internal && mac !== '00:00:00:00:00:00'),
      addresses: list.flatMap(({ address, cidr }) => {
        return cidr === null ? [] : [{ address, prefix: Number(cidr.split('/')[1]) }]
      }),
    }))
  } catch {
    return []
  }
}

/** All interfaces as `ip` shows them; an empty list if it fails. Calls back once, unless the returned function is called before. */
export function listInterfaces(
  startProbe: StartProbe,
  then: (interfaces: readonly LocalInterface[]) => void,
): () => void {
  let cancelled = false
  const probe = startProbe('ip', ['-j', 'addr', 'show'], {
    printed: () => {},
    ended(output) {
      if (!cancelled) then(output.split('\n').flatMap(readInterfaces).map(interfaceOf))
    },
  })
  return () => {
    cancelled = true
    probe.kill()
  }
}

type Shown = ReturnType<typeof readInterfaces>[number]

const interfaceOf = ({ device, up, carrier, mac, addresses }: Shown): LocalInterface => ({
  device,
  running: up && carrier,
  arp: mac !== undefined,
  addresses,
})

/** The service addresses of a group, as written in haresources. */
export function serviceAddresses({ resources }: Group): readonly ServiceAddress[] {
  return resources
    .filter(({ address }) => address)
    .map(({ args }) => parseServiceAddress(args.join('::')))
    .filter((one): one is ServiceAddress => !isProblem(one))
}

/** The interface with the smallest subnet that contains the address. */
export function interfaceFor(address: string, interfaces: readonly LocalInterface[]): LocalInterface | undefined {
  const isIpv6 = address.includes(':')
  return interfaces
    .flatMap(at => at.addresses.map(own => ({ at, own })))
    .filter(({ own }) => own.address.includes(':') === isIpv6 && subnetContains(own.address, own.prefix, address))
    .sort((a, b) => b.own.prefix - a.own.prefix)[0]?.at
}

/** Returns a function that names the interface of this host for an address, by the interfaces that are active now. */
export function deviceFinder(): (address: string) => string | undefined {
  const interfaces = activeInterfaces()
  return address => interfaceFor(address, interfaces)?.device
}

/** The source address for ARP requests on that interface; undefined: it has only service addresses, which may move away. */
export function sourceAddress(
  device: string,
  interfaces: readonly LocalInterface[],
  groups: readonly Group[],
): string | undefined {
  const services = new Set(groups.flatMap(serviceAddresses).map(({ address }) => address))
  const at = interfaces.find(one => one.device === device && one.running && one.arp)
  return at?.addresses.find(({ address }) => !address.includes(':') && !services.has(address))?.address
}

/** Posted when the carrier of an interface changes. Before the first event the interface counts as up. */
export interface CarrierEvent {
  readonly type: 'carrier'
  readonly device: string
  readonly up: boolean
  /** The groups with an address on this interface. */
  readonly groups: readonly GroupName[]
}

interface CarrierOptions {
  readonly groups: readonly Group[]
  readonly post: (event: CarrierEvent) => void
  readonly clock?: Clock
  readonly startProbe?: StartProbe
}

export interface CarrierWatch {
  /** Takes a line of `ip -o monitor address link`; undefined: the program has ended, and lines may be missing. */
  line(text: string | undefined): void
  close(): void
}

/** How often all interfaces are listed. `ip monitor` is not enough, because the kernel drops events if too many come at once. */
const listEveryMs = 30_000
/** After a restart, `ip monitor` needs this long before it reports events. The interfaces are listed again then. */
const listAgainMs = 2_000

export function watchCarrier(options: CarrierOptions): CarrierWatch {
  const { groups, post, clock = monotonicClock, startProbe = realProbe } = options
  const services = groups.flatMap(group => serviceAddresses(group).map(service => ({ ...service, group: group.name })))
  /**
   * For each interface, the groups that have an address on it. If haresources names no interface for an address, the address counts
   * for every interface that has ever been chosen for it by its subnet.
   */
  const devices = new Map<string, Set<GroupName>>()
  for (const { device, group } of services) if (device !== undefined) place(device, group)
  const down = new Set<string>()
  /** Interfaces that changed while `ip` was listing all of them. Its output may be outdated for these, and is ignored. */
  const changed = new Set<string>()
  let stopListing: (() => void) | undefined
  let cancelNext = (): void => {}

  function note(device: string, up: boolean): void {
    if (!devices.has(device) || up !== down.has(device)) return
    if (up) down.delete(device)
    else down.add(device)
    post({ type: 'carrier', device, up, groups: [...devices.get(device)!] })
  }

  function place(device: string, group: GroupName): void {
    devices.set(device, new Set([...(devices.get(device) ?? []), group]))
  }

  function list(againInMs = listEveryMs): void {
    cancelNext()
    cancelNext = clock.after(againInMs, () => list())
    stopListing?.()
    changed.clear()
    stopListing = listInterfaces(startProbe, interfaces => {
      stopListing = undefined
      if (interfaces.length > 0) compare(interfaces) // an empty list means that `ip` failed
    })
  }

  function compare(interfaces: readonly LocalInterface[]): void {
    for (const { device, address, group } of services) {
      const found = device === undefined ? interfaceFor(address, interfaces) : undefined
      if (found !== undefined) place(found.device, group)
    }
    for (const device of devices.keys()) {
      if (!changed.has(device))
        note(
          device,
          interfaces.some(one => one.device === device && one.running),
        )
    }
  }

  if (services.length > 0) list(listAgainMs)
  return {
    line(text) {
      if (text === undefined) return services.length > 0 ? list(listAgainMs) : undefined
      const [, deleted, device, flags] = linkLine.exec(text) ?? []
      if (device === undefined || flags === undefined) return
      changed.add(device)
      note(device, deleted === undefined && flags.split(',').includes('LOWER_UP'))
    },
    close() {
      cancelNext()
      stopListing?.()
    },
  }
}

/** A line of `ip monitor` about an interface, such as `2: eth0@if3: <BROADCAST,MULTICAST,UP,LOWER_UP> mtu 1500`. */
const linkLine = /^(Deleted )?\d+: ([^\s:@]+)(?:@[^\s:]+)?: <([^>]*)>/
