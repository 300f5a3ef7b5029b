/** Takes snapshots of the network of this host for the rules of `hostNetwork.ts`, and watches the carrier of service interfaces. */
import { networkInterfaces } from 'node:os'
import { readEvent } from '../../agents/address/ipOutput.ts'
import { parseServiceAddress } from '../../agents/address/serviceAddress.ts'
import type { ServiceAddress } from '../../agents/base/addresses.ts'
import { isProblem } from '../../agents/base/results.ts'
import {
  fromActiveInterfaces,
  type HostNetwork,
  type Interface,
  type IsService,
  interfaceNamed,
  interfaceOf,
  readHostNetwork,
  subnetOf,
} from '../../common/hostNetwork.ts'
import type { Group, GroupName } from '../../common/types.ts'
import { type Clock, monotonicClock } from '../../system/clock.ts'
import { type Probe, realProbe, type StartProbe } from '../../system/probe.ts'

/** Interfaces that are up and have carrier and an address. Fast, because it starts no program. */
export function activeInterfaces(): readonly Interface[] {
  try {
    return fromActiveInterfaces(networkInterfaces())
  } catch {
    return []
  }
}

export const isRunning = (at: Interface | undefined): boolean => at?.up === true && at.carrier

export const noNetwork: HostNetwork = { interfaces: [], routes: [] }

/** Each route costs a process. Only a few addresses are probed, and further ones usually take the same route. */
const mostRoutes = 8

/**
 * All interfaces as `ip` shows them, and the routes to those `addresses` that are in no subnet: the whole table of a router can be
 * huge. No interfaces: `ip` has failed. Calls back once, unless the returned function is called before.
 */
export function listNetwork(
  startProbe: StartProbe,
  addresses: readonly string[],
  then: (network: HostNetwork) => void,
): () => void {
  const running = new Set<Probe>()
  let cancelled = false

  function show(args: readonly string[], ended: (shown: HostNetwork) => void): void {
    const probe = startProbe('ip', ['-j', ...args], {
      printed: () => {},
      ended(output) {
        running.delete(probe)
        if (!cancelled) ended(readHostNetwork(output))
      },
    })
    running.add(probe)
  }

  show(['addr', 'show'], first => {
    const all = new Set(addresses)
    const outside = [...all].filter(address => subnetOf({ address }, first, one => all.has(one)) === undefined)
    if (outside.length === 0 || first.interfaces.length === 0) return then(first)
    let { routes } = first
    for (const address of outside.slice(0, mostRoutes))
      show([address.includes(':') ? '-6' : '-4', 'route', 'show', 'table', 'all', 'to', 'match', address], more => {
        routes = [...routes, ...more.routes]
        if (running.size === 0) then({ ...first, routes })
      })
  })
  return () => {
    cancelled = true
    for (const probe of running) probe.kill()
  }
}

/** Brings an earlier list up to date without starting a program. An interface that is not active keeps its addresses. */
export function updated(listed: HostNetwork, active: readonly Interface[]): HostNetwork {
  const kept = listed.interfaces.map((at): Interface => {
    const now = interfaceNamed(at.device, active)
    if (now !== undefined) return { ...at, up: true, carrier: true, addresses: now.addresses }
    return at.addresses.length > 0 ? { ...at, carrier: false } : at
  })
  const added = active.filter(({ device }) => interfaceNamed(device, kept) === undefined)
  return { interfaces: [...kept, ...added], routes: listed.routes }
}

/** Like `updated` with the interfaces that are active now, but returns the same object while nothing changes. */
export function networkUpdater(
  read: typeof networkInterfaces = networkInterfaces,
): (listed: HostNetwork) => HostNetwork {
  let last: { readonly listed: HostNetwork; readonly text: string; readonly network: HostNetwork } | undefined
  return listed => {
    try {
      const active = read()
      const text = JSON.stringify(active)
      if (last?.listed !== listed || last.text !== text)
        last = { listed, text, network: updated(listed, fromActiveInterfaces(active)) }
      return last.network
    } catch {
      return updated(listed, [])
    }
  }
}

/** The service addresses of a group, as written in haresources. */
export function serviceAddresses({ resources }: Group): readonly ServiceAddress[] {
  return resources
    .filter(({ address }) => address)
    .map(({ args }) => parseServiceAddress(args.join('::')))
    .filter((one): one is ServiceAddress => !isProblem(one))
}

export function serviceTest(groups: readonly Group[]): IsService {
  const services = new Set(groups.flatMap(serviceAddresses).map(({ address }) => address))
  return address => services.has(address)
}

/** Returns a function that names the interface of this host for an address, by the interfaces that are active now. */
export function deviceFinder(): (address: string) => string | undefined {
  const network = updated(noNetwork, activeInterfaces())
  return address => interfaceOf({ address }, network)?.device
}

/** The source address for ARP requests on that interface; undefined: it has only service addresses, which may move away. */
export function sourceAddress(
  device: string,
  interfaces: readonly Interface[],
  isService: IsService,
): string | undefined {
  const at = interfaceNamed(device, interfaces)
  if (!isRunning(at) || at?.mac === undefined) return undefined
  return at.addresses.find(({ address, family }) => family === 4 && !isService(address))?.address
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
  /** Called with each new list of the interfaces. */
  readonly onListed?: (network: HostNetwork) => void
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
  const { groups, post, onListed, clock = monotonicClock, startProbe = realProbe } = options
  const services = groups.flatMap(group => serviceAddresses(group).map(service => ({ ...service, group: group.name })))
  /**
   * For each interface, the groups that have an address on it. If haresources names no interface for an address, the address counts
   * for every interface that has ever been chosen for it. The keys are the names as written, which may be alternative names.
   */
  const devices = new Map<string, Set<GroupName>>()
  for (const { device, group } of services) if (device !== undefined) place(device, group)
  const isService = serviceTest(groups)
  const unplaced = services.filter(({ device }) => device === undefined).map(({ address }) => address)
  let listed = noNetwork
  const realName = (device: string): string => interfaceNamed(device, listed.interfaces)?.device ?? device
  const down = new Set<string>()
  /** Interfaces that changed while `ip` was listing all of them. Its output may be outdated for these, and is ignored. */
  const changed = new Set<string>()
  let stopListing: (() => void) | undefined
  let cancelNext = (): void => {}
  let isDue = false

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
    isDue = false
    stopListing = listNetwork(startProbe, unplaced, network => {
      stopListing = undefined
      if (network.interfaces.length > 0) compare(network) // an empty list means that `ip` failed
    })
  }

  function compare(network: HostNetwork): void {
    listed = network
    for (const service of services) {
      const found = service.device === undefined ? interfaceOf(service, network, isService) : undefined
      if (found !== undefined) place(found.device, service.group)
    }
    for (const device of devices.keys())
      if (!changed.has(realName(device))) note(device, isRunning(interfaceNamed(device, network.interfaces)))
    onListed?.(network)
  }

  if (services.length > 0) list(listAgainMs)
  return {
    line(text) {
      if (text === undefined) return services.length > 0 ? list(listAgainMs) : undefined
      const event = readEvent(text)
      if (event?.type !== 'link') return
      const { device, carrier } = event
      changed.add(device)
      for (const written of devices.keys()) if (realName(written) === device) note(written, carrier)
      // A new interface may be the one for a service address, by an alternative name or by its subnet.
      if (
        services.length > 0 &&
        listed !== noNetwork &&
        interfaceNamed(device, listed.interfaces) === undefined &&
        !isDue
      ) {
        isDue = true
        cancelNext()
        cancelNext = clock.after(listAgainMs, () => list())
      }
    },
    close() {
      cancelNext()
      stopListing?.()
    },
  }
}
