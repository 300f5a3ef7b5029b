/**
 * The state that the files in this folder share: which service addresses this node has, and until when it may keep them. Where a
 * text stands for a service address, it is the `key` of `PlacedAddress`.
 */
import { fineSpan } from '../../common/duration.ts'
import {
  addressesOn,
  type Interface,
  type IsService,
  interfaceNamed,
  type ShownAddress,
} from '../../common/hostNetwork.ts'
import { type Clock, pause } from '../../system/clock.ts'
import type { LongLived, NoAnswer } from '../../system/longLived.ts'
import type { LongerHold, ServiceAddress } from '../base/addresses.ts'
import type { Announcer } from './announcer.ts'
import type { Footing } from './footing.ts'
import { changeAndShow, type Ip, replaceLine, type ShownInterfaces } from './ipBatch.ts'
import type { Lease } from './lease.ts'
import { type PatientIp, patientIp } from './patientIp.ts'
import type { ResetClients } from './resetClients.ts'
import { find, onDevice, type PlacedAddress } from './serviceAddress.ts'

export type AddressReport =
  /** taken-away: another program removed the address. lost: Tandem could not add it again. */
  | { readonly type: AddressChange; readonly address: string; readonly device: string; readonly text: string }
  /** `repair`: Tandem has undone what another program `does` to an address. */
  | {
      readonly type: 'note'
      readonly text: string
      readonly repair?: { readonly address: string; readonly does: string }
    }
export type AddressChange = 'expired' | 'taken-away' | 'restored' | 'lost'

export interface KeeperOptions {
  readonly clock: Clock
  /** The longest lifetime that an address gets in the kernel, in whole seconds; 0: addresses never expire. */
  readonly leaseSeconds: number
  /** Without it, nothing renews a lifetime. */
  readonly lease?: Lease | undefined
  /** The child process that executes commands: `ip -force -j -batch -`. */
  readonly ip: LongLived
  /** The child process that reports changes: `ip -o monitor address link route`. Its output goes to `monitorLine` in keeper.ts. */
  readonly monitor: LongLived
  announcer(locate: (address: string) => ShownAddress | undefined): Announcer
  readonly resetClients: ResetClients
  readonly sysctl: Sysctl
  /** How long a start, a stop and a check go on asking an `ip` that does not answer. */
  readonly timeouts: { readonly startMs: number; readonly stopMs: number; readonly monitorMs: number }
  /** Whether NetworkManager is in charge of the interface. */
  isManaged(link: Interface): boolean
  report(report: AddressReport): void
  /** Called when the result of `isHandicapped` may have changed for the address. */
  onHandicap(address: string): void
}

/** Kernel settings; paths are below /proc/sys/net. */
export interface Sysctl {
  /** The value of a setting; undefined if it cannot be read. */
  read(path: string): string | undefined
  write(path: string, value: string): void
}

export interface Held {
  readonly wanted: ServiceAddress
  readonly placed: PlacedAddress
  readonly footing: Footing
  /** See `hasLeaseLifetime`. */
  readonly hasLifetime: boolean
  /** The logged reason why the address is missing from its interface; undefined if it is not missing. */
  readonly gone: string | undefined
  /** It went missing at the end of its lease, and not because somebody removed it. */
  readonly hasExpired?: boolean | undefined
  /** Since when the address is missing. */
  readonly goneSinceMs?: number
  /** Why the address could not be added again, as last reported. */
  readonly lost?: string
}

/** Why another node would serve an address better. */
export interface Handicap {
  readonly why: string
  /** Otherwise at least the clients in its subnet reach it. */
  readonly isUnreachable: boolean
}

export const isHere = (one: Held | undefined): boolean => one !== undefined && one.gone === undefined

/** Whether the address expires, and has the tag by which the renewer knows it. Another program can take both away. */
export const hasLeaseLifetime = <T extends ShownAddress>(shown: T): shown is T & { readonly validSeconds: number } =>
  shown.tagged === true && shown.validSeconds !== undefined

export interface KeeperState
  extends Pick<KeeperOptions, 'clock' | 'leaseSeconds' | 'lease' | 'sysctl' | 'report' | 'isManaged' | 'onHandicap'> {
  readonly ip: PatientIp
  readonly resetClients: ResetClients
  readonly handicaps: Map<string, Handicap & { readonly of: Held }>
  /** For a service address, the host's own address that it was last added anew for. */
  readonly steppedBehind: Map<string, string>
  /** See sourcedRoutes.ts. */
  sourced: readonly SourcedRoute[]
  /** For a missing address, since when its interface has had carrier, but no address of the host. */
  readonly waitingSinceMs: Map<string, number>
  /** The addresses that each killed `ip` process was told to add. It may still do so, until it has ended. */
  readonly lateOrders: Set<readonly PlacedAddress[]>
  /** Called when such a process has ended so late that the lifetimes in its command would be too long by now. */
  afterLateOrder: (placed: readonly PlacedAddress[]) => void
  setHandicap(one: Held, handicap: Handicap | undefined): void
  /** Tells service addresses from the others on these interfaces. */
  isService(interfaces: readonly Interface[], coming?: ReadonlySet<string>): IsService
  isLeased(one: Held): boolean
  readonly held: Map<string, Held>
  readonly interfaces: Map<string, Interface>
  /** Addresses that Tandem has just removed, each with the time until which `ip monitor` events about that removal are ignored. */
  readonly ownRemovals: Map<string, number>
  readonly announcer: Announcer
  /** New addresses, while many are being added at once. Each is announced to the network as soon as `ip monitor` reports it. */
  readonly beingAdded: Map<string, PlacedAddress>
  /** New addresses that `ip` was told to add, but did not confirm. */
  readonly unannounced: Set<string>
  /** True if `ip` failed to answer, so that `held` might be wrong. The next renewal then first checks which addresses exist. */
  unconfirmed: boolean
  note(text: string): void
  /** Stores what `ip` has shown of these interfaces, and returns its argument. */
  remember(interfaces: readonly Interface[]): readonly Interface[]
  /**
   * Records in `held` that the address is on its interface. If it had been missing, reports that it is back.
   */
  hold(wanted: ServiceAddress, placed: PlacedAddress, shown: ShownAddress, footing: Footing): void
  /** Sets the time until which this node may keep its addresses. It may be earlier than the previous limit. */
  allowUntil(holdUntilMs: number, longer?: LongerHold): void
  /** Whether a missing address may be added again: not while its group is being stopped, or may run on another node. */
  mayRestore: (address: string, hasExpired?: boolean) => boolean
  /**
   * The longest lifetime, in whole seconds, that an address may be given now. Less than 1 means that the deadline from `allowUntil`
   * is too close or has passed. Undefined before the first call of `allowUntil`. `lateMs`: the command may take effect this much
   * later than usual.
   */
  leaseSecondsNow(address?: string, lateMs?: number): number | undefined
}

/** With less of an exact lease left, no address is added. */
const shortestExactMs = 140

export function newKeeperState(options: KeeperOptions): KeeperState {
  const { clock, leaseSeconds, lease, sysctl, report, isManaged, onHandicap } = options
  const handicaps: KeeperState['handicaps'] = new Map()
  const held = new Map<string, Held>()
  const interfaces = new Map<string, Interface>()
  const beingAdded = new Map<string, PlacedAddress>()
  let latestHoldMs: number | undefined
  let latestLonger: LongerHold | undefined
  const state: KeeperState = {
    clock,
    ip: patientIp(options.ip, clock),
    resetClients: options.resetClients,
    isManaged,
    onHandicap,
    handicaps,
    steppedBehind: new Map(),
    sourced: [],
    waitingSinceMs: new Map(),
    lateOrders: new Set(),
    afterLateOrder: () => {},
    setHandicap(of, handicap) {
      const { key: address } = of.placed
      const before = handicaps.get(address)
      if (handicap === undefined) handicaps.delete(address)
      else handicaps.set(address, { ...handicap, of })
      if (before?.why === handicap?.why) return
      state.note(
        handicap === undefined
          ? `this node can serve ${address} again`
          : `another node should serve ${address}: ${handicap.why}`,
      )
      onHandicap(address)
    },
    isService: (shown, coming) => address =>
      held.has(address) || coming?.has(address) === true || shown.some(one => addressesOn(one, address)[0]?.tagged),
    isLeased: ({ hasLifetime }) => leaseSeconds > 0 && (hasLifetime || latestHoldMs !== undefined),
    leaseSeconds,
    lease,
    sysctl,
    report,
    held,
    interfaces,
    ownRemovals: new Map(),
    unannounced: new Set(),
    unconfirmed: false,
    mayRestore: () => true,
    beingAdded,
    announcer: options.announcer(address => {
      if (lease?.hasEnded(address)) return undefined
      const coming = beingAdded.get(address)
      if (coming) return placeOf(coming, interfaces)
      const one = held.get(address)
      return one && isHere(one) ? whereItIs(one, interfaces.values()) : undefined
    }),
    note: text => report({ type: 'note', text }),
    remember(shown) {
      // After a rename, the former name may live on as an alternative one. Routes and events use only the real name.
      for (const { device, altNames } of shown.filter(one => one.altNames !== undefined))
        for (const [key, one] of held)
          if (altNames!.includes(one.placed.device)) held.set(key, { ...one, placed: onDevice(one.placed, device) })
      for (const one of shown) {
        const before = interfaces.get(one.device)
        interfaces.set(one.device, one)
        // Clients still send to the former hardware address. After a loss of carrier, the cable might lead to another switch.
        if (before === undefined || !one.carrier || (before.mac === one.mac && before.carrier)) continue
        const there = [...held.values()].filter(({ placed }) => placed.device === one.device)
        state.announcer.announce(there.filter(isHere).map(({ placed }) => placed.key))
      }
      return shown
    },
    hold(wanted, planned, shown, footing) {
      const { device } = shown
      const placed = onDevice(planned, device)
      const { key, address } = placed
      const sinceMs = held.get(key)?.goneSinceMs
      held.set(key, { wanted, placed, footing, hasLifetime: hasLeaseLifetime(shown), gone: undefined })
      if (sinceMs === undefined) return
      state.waitingSinceMs.delete(key)
      const text = `${address} is back on ${device}, after ${fineSpan(clock.nowMs() - sinceMs)}`
      report({ type: 'restored', address: key, device, text })
      onHandicap(key)
    },
    allowUntil(holdUntilMs, longer) {
      // Another node may have taken an address whose lease has ended. Only a renewal says whether it may return.
      if (latestHoldMs !== undefined && latestHoldMs <= clock.nowMs()) state.mayRestore = () => false
      latestHoldMs = holdUntilMs
      latestLonger = longer
      lease?.allow(holdUntilMs, longer)
    },
    leaseSecondsNow(address, lateMs = 0) {
      if (latestHoldMs === undefined) return undefined
      if (lease?.isExact) return latestHoldMs - clock.nowMs() > shortestExactMs ? leaseSeconds : 0
      const covered = address !== undefined && latestLonger?.covers(address) === true
      const untilMs = covered ? Math.max(latestHoldMs, latestLonger!.untilMs) : latestHoldMs
      return Math.min(leaseSeconds, Math.floor((untilMs - lateMs - clock.nowMs()) / 1_000))
    },
  }
  return state
}

function placeOf(
  { device, family, address, prefix }: PlacedAddress,
  interfaces: ReadonlyMap<string, Interface>,
): ShownAddress | undefined {
  const link = interfaces.get(device)
  if (!link) return undefined
  const { index, mac, up, carrier } = link
  return { device, index, mac, up, carrier, family, address, prefix, validSeconds: undefined, own: false }
}

/** Another program may have added a copy with another mask beside the address. */
export function whereItIs({ placed }: Pick<Held, 'placed'>, interfaces: Iterable<Interface>): ShownAddress | undefined {
  const all = find(placed, interfaces)
  return all.find(({ prefix }) => prefix === placed.prefix) ?? all[0]
}

/**
 * Sends commands that add these addresses or extend their lifetime. The lifetime must end at a fixed deadline, even if `ip` uses up
 * its time limit. So the limit is at most what that deadline can spare. An exact lease does not depend on `ip`.
 */
export function order<T extends object>(
  state: KeeperState,
  placed: readonly PlacedAddress[],
  leased: boolean,
  send: (ip: Ip, lateMs: number) => Promise<T | NoAnswer>,
): Promise<T | NoAnswer> {
  const seconds = Math.max(state.leaseSecondsNow() ?? 0, 1)
  const lateMs = Math.min(
    state.ip.lateMs(placed.length),
    leased && !state.lease?.isExact ? 1_000 * (seconds - 1) : Number.POSITIVE_INFINITY,
  )
  const allowed = (address: string, afterMs = 0): number => state.leaseSecondsNow(address, afterMs) ?? 0
  const given = placed.map(({ key }) => allowed(key, lateMs))
  return send(state.ip.lateBy(lateMs), lateMs).then(answer => {
    if (!('noAnswer' in answer) || answer.ended === undefined) return answer
    state.lateOrders.add(placed)
    void answer.ended.then(() => {
      state.lateOrders.delete(placed)
      if (leased && placed.some(({ key }, at) => given[at]! > allowed(key))) state.afterLateOrder(placed)
    })
    return answer
  })
}

/** Adds the addresses, or extends their lifetime if they exist. Returns `tooLate` if too little time is left for a lease. */
export async function write(
  state: KeeperState,
  placed: readonly PlacedAddress[],
  leased: boolean,
  lines = (seconds: number | undefined): string => placed.map(one => replaceLine(one, seconds)).join(''),
): Promise<ShownInterfaces | NoAnswer | { readonly tooLate: true }> {
  const { lease, interfaces } = state
  const leasable = leased ? placed.filter(({ lasts }) => !lasts) : []
  if (lease && leasable.length > 0) {
    if ((state.leaseSecondsNow() ?? 0) < 1) return { tooLate: true }
    const indexOf = (device: string): number => interfaceNamed(device, interfaces.values())?.index ?? 0
    const failure = await lease.keep(leasable.map(({ key, device }) => ({ key, index: indexOf(device) })))
    if (failure !== undefined) return failure
  }
  return order<ShownInterfaces | { readonly tooLate: true }>(state, placed, leased, async (ip, lateMs) => {
    const seconds = leased ? (state.leaseSecondsNow(undefined, lateMs) ?? 0) : undefined
    return seconds !== undefined && seconds < 1 ? { tooLate: true } : changeAndShow(ip, lines(seconds))
  })
}

/** Called for addresses that are on no interface. They need no lease, unless a killed `ip` may yet add them. */
export function unguard({ lease, lateOrders }: KeeperState, addresses: readonly string[]): void {
  const late = new Set([...lateOrders].flat().map(({ key }) => key))
  lease?.forget(addresses.filter(address => !late.has(address)))
}

/**
 * Sets promote_secondaries for the interface. Without it, the kernel removes all other addresses of a subnet together with the primary
 * one.
 */
export function keepSecondaries(
  { sysctl, note }: KeeperState,
  { family, prefix, device }: Pick<PlacedAddress, 'family' | 'prefix' | 'device'>,
): void {
  if (family === 6 || prefix === 32) return
  const own = `ipv4/conf/${device}/promote_secondaries`
  if ([own, 'ipv4/conf/all/promote_secondaries'].some(path => sysctl.read(path)?.trim() === '1')) return
  try {
    sysctl.write(own, '1')
    note(
      `Tandem has set net.ipv4.conf.${device}.promote_secondaries=1, so that other addresses stay when a service address is removed`,
    )
  } catch (error) {
    const why = (error as Error).message
    const setting = `net.ipv4.conf.${device}.promote_secondaries=1`
    note(`cannot set ${setting} (${why}): removing a service address might remove other addresses of ${device}`)
  }
}

/** How long to wait for error messages of `ip`: its standard error can arrive later than its standard output. */
const complaintMs = 20

export async function reasonOf({ clock }: KeeperState, complaints: readonly string[]): Promise<string> {
  await pause(clock, complaintMs)
  // Leave out the line "Command failed", in which `ip` only gives the number of the command.
  return complaints.filter(line => !line.startsWith('Command failed')).join(' ') || 'no reason given'
}

/** A route that the kernel would delete with a service address. */
export interface SourcedRoute {
  readonly source: string
  /** What follows `ip route add`, with another source. */
  readonly words: string
  /** The address is the last one of the route's interface. No other source saves the route; it must be added again. */
  readonly isOfInterface?: true
}
