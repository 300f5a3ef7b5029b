/** Takes snapshots of the network of this host for the rules of `hostNetwork.ts`. */
import { networkInterfaces } from 'node:os'
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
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
import type { Group } from '../../common/types.ts'
import { activeInterfaces } from '../../system/activeInterfaces.ts'
import type { Probe, StartProbe } from '../../system/probe.ts'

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
