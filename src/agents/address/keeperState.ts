/**
 * The state that the files in this folder share: which service addresses this node has, and until when it may keep them. Where a
 * text stands for a service address, it is the `key` of `PlacedAddress`.
 */
import { spanText } from '../../common/duration.ts'
import { addressesOn, type Interface, type IsService, type ShownAddress } from '../../common/hostNetwork.ts'
import { type Clock, pause } from '../../system/clock.ts'
import type { LongLived, NoAnswer } from '../../system/longLived.ts'
import type { LongerHold, ServiceAddress } from '../base/addresses.ts'
import type { Announcer } from './announcer.ts'
import type { Footing } from './footing.ts'
import type { Gate } from './gate.ts'
import { changeAndShow, type Ip, interfaceReader, replaceLine, type ShownInterfaces } from './ipBatch.ts'
import { type PatientIp, patientIp } from './patientIp.ts'
import { find, type PlacedAddress } from './serviceAddress.ts'

export type AddressReport =
  /** taken-away: another program removed the address. lost: Tandem could not add it again. */
  | { readonly type: AddressChange; readonly address: string; readonly device: string; readonly text: string }
  | { readonly type: 'note'; readonly text: string }
export type AddressChange = 'expired' | 'taken-away' | 'restored' | 'lost'

export interface KeeperOptions {
  readonly clock: Clock
  /** The longest lifetime that an address gets in the kernel, in whole seconds; 0: addresses never expire. */
  readonly leaseSeconds: number
  /** Set if the addresses have an exact lease. */
  readonly gate?: Gate | undefined
  /** The child process that executes commands: `ip -force -j -batch -`. */
  readonly ip: LongLived
  /** The child process that reports changes: `ip -o monitor address link route`. Its output goes to `monitorLine` in keeper.ts. */
  readonly monitor: LongLived
  announcer(locate: (address: string) => ShownAddress | undefined): Announcer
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
  /** When the kernel removes the address, according to the last output of `ip`; undefined = never. */
  readonly validUntilMs: number | undefined
  /** The logged reason why the address is missing from its interface; undefined if it is not missing. */
  readonly gone: string | undefined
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

export interface KeeperState
  extends Pick<KeeperOptions, 'clock' | 'leaseSeconds' | 'gate' | 'sysctl' | 'report' | 'isManaged' | 'onHandicap'> {
  readonly ip: PatientIp
  readonly readRenewed: ReturnType<typeof interfaceReader>
  readonly handicaps: Map<string, Handicap & { readonly of: Held }>
  /** For a service address, the host's own address that it was last added anew for. */
  readonly steppedBehind: Map<string, string>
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
  /** The addresses have got a longer lifetime for the next manager, which a renewal would cut. */
  isBridged: boolean
  /** When a renewal last gave all addresses a new lifetime. */
  renewedAtMs: number
  /** Addresses that have a longer lifetime in place of their exact lease. */
  readonly longLeased: Set<string>
  note(text: string): void
  /** Stores what `ip` has shown of these interfaces, and returns its argument. */
  remember(interfaces: readonly Interface[]): readonly Interface[]
  /**
   * Records in `held` that the address is on its interface, and when it expires. If it had been missing, reports that it is back.
   */
  hold(wanted: ServiceAddress, placed: PlacedAddress, shown: ShownAddress, footing: Footing): void
  /** Sets the time until which this node may keep its addresses. It may be earlier than the previous limit. */
  allowUntil(holdUntilMs: number, longer?: LongerHold): void
  /** Whether a missing address may be added again: not while its group is being stopped, or may run on another node. */
  mayRestore: (address: string) => boolean
  /**
   * The longest lifetime, in whole seconds, that an address may be given now. Less than 1 means that the deadline from `allowUntil`
   * is too close or has passed. Undefined before the first call of `allowUntil`. `lateMs`: the command may take effect this much
   * later than usual.
   */
  leaseSecondsNow(address?: string, lateMs?: number): number | undefined
}

export function newKeeperState(options: KeeperOptions): KeeperState {
  const { clock, leaseSeconds, gate, sysctl, report, isManaged, onHandicap } = options
  const handicaps: KeeperState['handicaps'] = new Map()
  const held = new Map<string, Held>()
  const interfaces = new Map<string, Interface>()
  const beingAdded = new Map<string, PlacedAddress>()
  let latestHoldMs: number | undefined
  let latestLonger: LongerHold | undefined
  const state: KeeperState = {
    clock,
    ip: patientIp(options.ip, clock),
    readRenewed: interfaceReader(),
    isManaged,
    onHandicap,
    handicaps,
    steppedBehind: new Map(),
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
      held.has(address) || coming?.has(address) === true || shown.some(one => addressesOn(one, address)[0]?.marked),
    isLeased: ({ validUntilMs }) => leaseSeconds > 0 && (validUntilMs !== undefined || latestHoldMs !== undefined),
    leaseSeconds,
    gate,
    isBridged: false,
    renewedAtMs: Number.NEGATIVE_INFINITY,
    longLeased: new Set(),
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
      const coming = beingAdded.get(address)
      if (coming) return placeOf(coming, interfaces)
      const one = held.get(address)
      const isSilent = gate?.knows(address) && gate.answersUntilMs(address) <= clock.nowMs()
      return one && isHere(one) && !isSilent ? whereItIs(one, interfaces.values()) : undefined
    }),
    note: text => report({ type: 'note', text }),
    remember(shown) {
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
    hold(wanted, placed, { validSeconds }, footing) {
      const validUntilMs = validSeconds === undefined ? undefined : state.ip.askedAtMs() + validSeconds * 1_000
      const { key, address, device } = placed
      const sinceMs = held.get(key)?.goneSinceMs
      held.set(key, { wanted, placed, footing, validUntilMs, gone: undefined })
      if (sinceMs === undefined) return
      state.waitingSinceMs.delete(key)
      const text = `${address} is back on ${device}, after ${spanText(clock.nowMs() - sinceMs)}`
      report({ type: 'restored', address: key, device, text })
      onHandicap(key)
    },
    allowUntil(holdUntilMs, longer) {
      // Another node may have taken an address whose lease has ended. Only a renewal says whether it may return.
      if (latestHoldMs !== undefined && latestHoldMs <= clock.nowMs()) state.mayRestore = () => false
      latestHoldMs = holdUntilMs
      latestLonger = longer
      gate?.allow(holdUntilMs, longer)
    },
    leaseSecondsNow(address, lateMs = 0) {
      if (latestHoldMs === undefined) return undefined
      if (gate) {
        const isGuarded = address !== undefined && gate.knows(address)
        return (isGuarded ? gate.answersUntilMs(address) > clock.nowMs() : gate.mayOpen()) ? leaseSeconds : 0
      }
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

export function whereItIs({ placed }: Pick<Held, 'placed'>, interfaces: Iterable<Interface>): ShownAddress | undefined {
  return find(placed, interfaces)[0]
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
  const lateMs = Math.min(state.ip.lateMs(), leased && !state.gate ? 1_000 * (seconds - 1) : Number.POSITIVE_INFINITY)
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
  const { gate } = state
  if (leased && gate?.mayOpen()) {
    const addresses = placed.flatMap(({ key, lasts }) => (lasts ? [] : key))
    for (const address of addresses.filter(gate.isClosed)) state.unannounced.add(address)
    gate.open(addresses)
    const failure = await syncQueued(state, gate)
    if (failure !== undefined) return failure
  } else if (leased && gate) return { tooLate: true }
  return order<ShownInterfaces | { readonly tooLate: true }>(state, placed, leased, async (ip, lateMs) => {
    const seconds = leased ? (state.leaseSecondsNow(undefined, lateMs) ?? 0) : undefined
    return seconds !== undefined && seconds < 1 ? { tooLate: true } : changeAndShow(ip, lines(seconds))
  })
}

/** Waits for `gate.sync`. The caller is first in the queue of `ip`, so it must extend the lifetimes of the other addresses if `nft` is slow. */
export async function syncQueued(state: KeeperState, gate: Gate): Promise<NoAnswer | undefined> {
  const { clock, held, leaseSeconds } = state
  const done = gate.sync()
  for (;;) {
    const outcome = await new Promise<NoAnswer | undefined | 'slow'>(resolve => {
      const cancel = clock.after(100 * leaseSeconds, () => resolve('slow'))
      void done.then(resolve).then(cancel)
    })
    if (outcome !== 'slow') return outcome
    const answers = ({ placed, validUntilMs = 0 }: Held): boolean =>
      Math.min(validUntilMs, gate.answersUntilMs(placed.key)) > clock.nowMs()
    const open = [...held.values()].filter(one => isHere(one) && answers(one))
    if (open.length === 0) continue
    // Look first: the command would add an address again that another program has removed.
    const before = await changeAndShow(state.ip, '')
    const there = 'noAnswer' in before ? [] : open.filter(one => whereItIs(one, before.interfaces))
    const placed = there.map(one => one.placed)
    const lines = placed.map(one => replaceLine(one, leaseSeconds)).join('')
    const after = await order(state, placed, true, ip => changeAndShow(ip, lines))
    for (const one of there) {
      const shown = 'noAnswer' in after ? undefined : whereItIs(one, after.interfaces)
      if (shown) state.hold(one.wanted, one.placed, shown, one.footing)
    }
  }
}

/** Called for addresses that are on no interface. They need no rules of the exact lease, unless a killed `ip` may yet add them. */
export function unguard({ gate, lateOrders, longLeased }: KeeperState, addresses: readonly string[]): void {
  if (gate === undefined) return
  for (const address of addresses) longLeased.delete(address)
  const late = new Set([...lateOrders].flat().map(({ key }) => key))
  const gone = addresses.filter(address => gate.knows(address) && !late.has(address))
  gate.forget(gone)
  if (gone.length > 0) void gate.sync()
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
