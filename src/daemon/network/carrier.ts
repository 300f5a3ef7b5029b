/** Watches whether the interfaces of the service addresses can carry them. Which interfaces those are is found anew after each change. */
import { readEvent } from '../../agents/address/ipOutput.ts'
import { find, serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { type HostNetwork, type Interface, interfaceNamed, interfaceOf, portText } from '../../common/hostNetwork.ts'
import type { Group, GroupName } from '../../common/types.ts'
import type { Event } from '../../core/events.ts'
import { type Clock, monotonicClock } from '../../system/clock.ts'
import { realProbe, type StartProbe } from '../../system/probe.ts'
import { isRunning, listNetwork, noNetwork, serviceTest } from './interfaces.ts'

/** Posted when the carrier of an interface changes. Before the first event the interface counts as up. */
export type CarrierEvent = Extract<Event, { type: 'carrier' }>

interface CarrierOptions {
  readonly groups: readonly Group[]
  readonly post: (event: CarrierEvent) => void
  readonly say?: (text: string) => void
  /** Called with each new list of the interfaces. */
  readonly onListed?: (network: HostNetwork) => void
  readonly clock?: Clock
  readonly startProbe?: StartProbe
}

export interface CarrierWatch {
  /** Takes a line of `ip -o monitor address link`; undefined: the program has ended, and lines may be missing. */
  line(text: string | undefined): void
  /** The watched interfaces, as last listed. */
  interfaces(): readonly Interface[]
  /** A sentence for each interface that cannot carry its addresses. */
  troubles(): readonly string[]
  close(): void
}

/** How often all interfaces are listed. `ip monitor` is not enough, because the kernel drops events if too many come at once. */
const listEveryMs = 30_000
/** After a restart, `ip monitor` needs this long before it reports events. A host with containers has changes all the time. */
const listAgainMs = 2_000
/** After a change of a watched interface. Its successor must be found before the group moves. */
const listSoonMs = 100

export function watchCarrier(options: CarrierOptions): CarrierWatch {
  const { groups, post, say, onListed, clock = monotonicClock, startProbe = realProbe } = options
  /** The device is the name as written, which may be an alternative name; otherwise the one that was last chosen. */
  const places = groups.flatMap(group =>
    serviceAddresses(group).map(wanted => ({ wanted, group: group.name, device: wanted.device })),
  )
  const isService = serviceTest(groups)
  const unplaced = places.filter(({ device }) => device === undefined).map(({ wanted }) => wanted.address)
  let listed = noNetwork
  let listedAtMs = Number.NEGATIVE_INFINITY
  let devices = groupsByDevice()
  const down = new Map<string, { readonly text: string; readonly groups: readonly GroupName[] }>()
  /** Interfaces that changed while `ip` was listing all of them. Its output may be outdated for these, and is ignored. */
  const changed = new Set<string>()
  let stopListing: (() => void) | undefined
  let next = { atMs: Number.POSITIVE_INFINITY, cancel(): void {} }

  const realName = (device: string): string => interfaceNamed(device, listed.interfaces)?.device ?? device

  /** DHCP and router advertisements renew the addresses of the host again and again. */
  const isRenewal = (added: { readonly address: string; readonly device: string }): boolean =>
    down.size === 0 && find(added, listed.interfaces).length > 0

  function groupsByDevice(): ReadonlyMap<string, readonly GroupName[]> {
    const found = new Map<string, Set<GroupName>>()
    for (const { device, group } of places)
      if (device !== undefined) found.set(device, (found.get(device) ?? new Set<GroupName>()).add(group))
    return new Map([...found].map(([device, names]) => [device, [...names]]))
  }

  function whyUnfit(device: string, hasCarrier: boolean): string | undefined {
    const at = interfaceNamed(device, listed.interfaces)
    if (at === undefined && listed !== noNetwork && !hasCarrier)
      return `this host has no interface ${device} for its service addresses: create it, or write another one in haresources`
    if (at?.portOf !== undefined) return portText(at)
    if (hasCarrier) return undefined
    return `${device} has no carrier, so clients cannot reach the service addresses on it: check its cable and its switch port`
  }

  function note(device: string, text: string | undefined): void {
    const [was, groups = []] = [down.get(device), devices.get(device)]
    if (text === undefined) down.delete(device)
    else down.set(device, { text, groups })
    if (text === undefined ? was !== undefined : was?.groups.join() !== groups.join())
      post({ type: 'carrier', device, up: text === undefined, groups })
    if (text === was?.text) return
    say?.(
      text ?? (devices.has(device) ? `${device} has carrier again` : `the service addresses no longer need ${device}`),
    )
  }

  function listIn(delayMs: number): void {
    const atMs = clock.nowMs() + delayMs
    if (atMs >= next.atMs) return
    next.cancel()
    next = { atMs, cancel: clock.after(delayMs, () => list()) }
  }

  function list(againInMs = listEveryMs): void {
    next.cancel()
    next = { ...next, atMs: Number.POSITIVE_INFINITY }
    // On a busy host, a list that is begun again at each change would never end.
    if (stopListing !== undefined && clock.nowMs() - listedAtMs < listEveryMs) return listIn(listSoonMs)
    listIn(againInMs)
    stopListing?.()
    changed.clear()
    listedAtMs = clock.nowMs()
    stopListing = listNetwork(startProbe, unplaced, network => {
      stopListing = undefined
      if (network.interfaces.length > 0) compare(network) // an empty list means that `ip` failed
    })
  }

  function compare(network: HostNetwork): void {
    listed = network
    const usable = { ...network, interfaces: network.interfaces.filter(({ portOf }) => portOf === undefined) }
    // An interface that is down may have lost its addresses and routes, and is still the right one.
    for (const one of places)
      one.device = one.wanted.device ?? interfaceOf(one.wanted, usable, isService)?.device ?? one.device
    devices = groupsByDevice()
    for (const device of devices.keys())
      if (!changed.has(realName(device)))
        note(device, whyUnfit(device, isRunning(interfaceNamed(device, network.interfaces))))
    for (const device of [...down.keys()]) if (!devices.has(device)) note(device, undefined)
    onListed?.(network)
  }

  if (places.length > 0) list(listAgainMs)
  return {
    line(text) {
      if (places.length === 0) return
      if (text === undefined) return list(listAgainMs)
      const event = readEvent(text)
      if (event === undefined || event.type === 'route') return
      const written = [...devices.keys()].filter(one => realName(one) === event.device)
      if (event.type === 'link') {
        changed.add(event.device)
        for (const one of written) note(one, whyUnfit(one, event.carrier))
      } else if (isService(event.address) || (event.type === 'added' && isRenewal(event))) return
      listIn(written.length > 0 || down.size > 0 ? listSoonMs : listAgainMs)
    },
    interfaces: () => [...new Set([...devices.keys()].flatMap(one => interfaceNamed(one, listed.interfaces) ?? []))],
    troubles: () => [...down.values()].map(({ text }) => text),
    close() {
      next.cancel()
      stopListing?.()
    },
  }
}
