/**
 * Leases of service addresses: an address stops answering when its lease is over and this node has not renewed it. The functions
 * here compute how long a lease is, and until when this node may renew it.
 *
 * Where nftables works, it silences the address: the exact lease. Elsewhere the lease is the lifetime of the address. For L seconds,
 * the kernel removes the address up to 1.25 s + L/8 late, and no other node may take it before that.
 */
import { type Group, holdsNothing, type Timing } from './types.ts'

/** An estimate of how late the kernel removes an expired address. Used only to choose the length of a lease. */
const kernelLatenessMs = 1_600
/** Beyond this length, the timers of the kernel are coarser than `leaseMarginMs` allows for. */
const longestLeaseSeconds = 120

/** How late an exact lease may end: a tick of the kernel, and the time that it needs for the command. */
const exactMarginMs = 50

export type LeaseKind = 'lifetime' | 'exact' | 'none'
type Times = Pick<Timing, 'keepaliveMs' | 'deadtimeMs'>

/** The shortest deadtime for each kind of lease. With less, the lease would be so short that one lost heartbeat ends it. */
export const shortestDeadtimeMs = (kind: 'lifetime' | 'exact', keepaliveMs: number): number =>
  kind === 'exact' ? Math.max(1_000, 5 * keepaliveMs) : 4 * keepaliveMs + 1_000 + kernelLatenessMs

/** The lease that these times give on a host with or without working nftables. */
export function leaseFor({ keepaliveMs, deadtimeMs }: Times, hasNftables: boolean): LeaseKind {
  if (hasNftables && deadtimeMs >= shortestDeadtimeMs('exact', keepaliveMs)) return 'exact'
  return deadtimeMs >= shortestDeadtimeMs('lifetime', keepaliveMs) ? 'lifetime' : 'none'
}

/** Whether the deadtime is too short for a lease by lifetime. */
export const hasShortTimes = (times: Times): boolean => leaseFor(times, false) === 'none'

/** The lease that this node uses. */
export const leaseKind = (timing: Timing): LeaseKind => (timing.exactLease ? 'exact' : leaseFor(timing, false))

export const hasAddresses = ({ groups }: { readonly groups: readonly Group[] }): boolean =>
  groups.some(({ resources }) => resources.some(({ address }) => address))

/** Whether the times are chosen for speed, and this node has the exact lease that they need. */
export const hasShortLease = (timing: Timing): boolean => timing.exactLease === true && hasShortTimes(timing)

/** Whether nothing of the group is left when its short lease is over: it has only addresses, checks and hooks. */
export const endsWithLease = ({ resources }: Group, timing: Timing): boolean =>
  hasShortLease(timing) && resources.every(one => one.address || holdsNothing(one))

/** Whether a node serves nothing once its leases are over. With `isReset`, a silent node is switched off, which costs more than any wait. */
export const hasOnlyLeases = (groups: readonly Group[], timing: Timing, isReset: boolean): boolean =>
  !isReset && groups.every(group => endsWithLease(group, timing)) // rule: service-keeps-the-grace

export function withoutExactLease({ exactLease: _, ...timing }: Timing): Timing {
  return timing
}

/**
 * The shorter of the present times and the former ones. A shorter deadtime comes with its keepalive: the lease is the difference of
 * the two, and lasts only from one heartbeat to the next.
 */
export function shorterTimes(timing: Timing, former: FormerTimes): Timing {
  if (former.warntimeMs >= timing.warntimeMs && former.deadtimeMs >= timing.deadtimeMs) return timing
  return {
    ...timing,
    keepaliveMs: Math.min(timing.keepaliveMs, former.keepaliveMs ?? timing.keepaliveMs),
    warntimeMs: Math.min(timing.warntimeMs, former.warntimeMs),
    deadtimeMs: Math.min(timing.deadtimeMs, former.deadtimeMs),
  }
}

export interface FormerTimes extends Pick<Timing, 'warntimeMs' | 'deadtimeMs'> {
  /** Missing in a state of version 3 or earlier. */
  readonly keepaliveMs?: number | undefined
}

/** The longest lease: how long an address answers without renewal; 0: for ever. */
export const leaseMs = (timing: Timing): number =>
  timing.exactLease ? holdWhileAwake(timing, 0) : 1_000 * leaseSeconds(timing)

/**
 * The lease in whole seconds; 0: there is none. A peer may take the address when it has not heard this node for a deadtime. Without
 * an exact lease the address must be gone before that, even if the kernel removes it late.
 */
export function leaseSeconds(timing: Timing): number {
  const { keepaliveMs, deadtimeMs, exactLease } = timing
  if (exactLease) return Math.max(1, Math.ceil(leaseMs(timing) / 1_000))
  if (leaseFor(timing, false) === 'none') return 0
  const short = Math.floor((deadtimeMs - keepaliveMs - kernelLatenessMs) / 1_000)
  // Each second of a lease adds an eighth to its margin. This is the shortest length that `holdWhileAwake` never exceeds.
  const long = Math.floor((deadtimeMs - keepaliveMs - leaseMarginMs(0) + 125) / 1_125)
  return Math.min(short, Math.max(8, long), longestLeaseSeconds)
}

/** The lifetime that an address gets, in whole seconds; 0: for ever. Beside the exact lease it only tidies up, so it can be long. */
export const lifetimeSeconds = (timing: Timing): number =>
  Math.max(leaseSeconds(withoutExactLease(timing)), timing.exactLease ? 12 : 0)

/** If the firewall is flushed and all processes of Tandem die, an address answers at most this long after its exact lease. */
const unguardedMs = 15_000

/** By how much the lifetime of an address may outlast its lease. */
export const lifetimeSpareMs = (timing: Timing): number =>
  timing.exactLease ? unguardedMs - leaseMarginMs(lifetimeSeconds(timing)) : 0

/** How late the kernel may remove an address with a lease of that length, with a small reserve. */
export const leaseMarginMs = (seconds: number): number => 1_250 + (seconds * 1_000) / 8 + 100 // rule: lease-margin-covers-kernel-delay

/** How long an address may still answer when its lease is over. */
export const lateEndMs = (timing: Timing): number =>
  timing.exactLease ? exactMarginMs : leaseMarginMs(leaseSeconds(timing)) // rule: exact-lease-has-margin

/** What a stop allows for the end of a lease. It is the same on hosts with and without nftables, unless the times need it. */
export const stopMarginMs = (timing: Timing): number =>
  lateEndMs(hasShortTimes(timing) ? timing : withoutExactLease(timing))

/** The shortest lease with which an address is started. The kernel counts lifetimes in whole seconds. */
export const shortestLeaseMs = (timing: Timing): number => (timing.exactLease ? leaseMs(timing) / 3 : 1_000)

/**
 * How often the manager says what it allows: once per keepalive, but at most once a second and at least three times per lease. If these limits
 * conflict, three times per lease wins.
 */
export function renewEveryMs(timing: Timing): number {
  const thirdMs = leaseMs(timing) / 3
  return Math.max(Math.min(1_000, thirdMs), Math.min(timing.keepaliveMs, thirdMs))
}

/** The lease during a restart of the heartbeat process, and the deadtime that it announces for that. */
export const bridgeMs = 12_000
export const bridgeDeadtimeMs = ({ keepaliveMs }: Times): number => 15_000 + 4 * keepaliveMs

/** How long `bin/last-resort` waits for the daemons after an orderly restart, and how long its stop of services may take then. */
export const slowRestartMs = 10_000
export const lastStopsMs = 11_000

/** The last contact with the other node of a pair. */
export interface Contact {
  /**
   * When the last heartbeat of the peer arrived, even if its manager was down. A manager that starts there may take over at once,
   * because its heartbeat process tells it how long this node has been silent.
   */
  readonly heardAtMs: number
  /** The peer takes no group from this node before this time. */
  readonly safeUntilMs: number
}

/**
 * Until when this node may keep its service addresses, by the monotonic clock.
 *
 * While the peer is reachable, it acknowledges the heartbeats of this node, and takes nothing over until a deadtime after the last
 * acknowledged one. If the peer is silent, this node keeps its addresses as long as its own heartbeat process works and, if ping
 * nodes are configured, one of them answers. `pingedAtMs` is when the newest answered probe was sent.
 */
export function holdUntil(
  contacts: readonly Contact[],
  timing: Timing,
  beatAtMs: number,
  pingedAtMs: number | undefined,
): number {
  const { keepaliveMs, deadtimeMs } = timing
  const marginMs = lateEndMs(timing)
  const freshMs = deadtimeMs - keepaliveMs - marginMs // rule: lease-ends-before-deadtime
  const pingedUntilMs = pingedAtMs === undefined ? Number.POSITIVE_INFINITY : pingedAtMs + freshMs
  return contacts.reduce((untilMs, peer) => {
    const silent = beatAtMs - peer.heardAtMs >= silentAfterMs(timing)
    if (silent) return Math.min(untilMs, pingedUntilMs) // rule: silent-peer-requires-ping-node
    return Math.min(untilMs, peer.safeUntilMs - marginMs) // rule: lease-counts-from-echoed-send-time
  }, beatAtMs + freshMs) // rule: lease-needs-live-heartbeat-process
}

/**
 * Until when this node may keep its service addresses while operators have suspended all take-overs. It needs no contact with other
 * nodes then. But its heartbeat process must still work (`beatAtMs`), or this node would not notice when take-overs are allowed
 * again.
 */
export const holdWhileAwake = (timing: Timing, beatAtMs: number): number =>
  beatAtMs + timing.deadtimeMs - timing.keepaliveMs - lateEndMs(timing)

/** How many nodes must call another one dead. */
/** A quorum is more than half of the nodes. */
export const quorumOf = (nodes: number): number => Math.floor(nodes / 2) + 1 // rule: quorum-is-more-than-half

/**
 * When this node sent the newest heartbeat that enough peers have acknowledged: the others are too few for a quorum.
 * @param countedMs for each peer, when this node sent the newest heartbeat that the peer has acknowledged.
 */
export function supportOf(countedMs: readonly number[]): number {
  const sorted: number[] = []
  for (const atMs of countedMs) {
    // An insertion sort: this runs at each heartbeat, and `sort` is slow for a few numbers.
    let at = sorted.length
    for (; at > 0 && sorted[at - 1]! > atMs; at--) sorted[at] = sorted[at - 1]!
    sorted[at] = atMs
  }
  return sorted[quorumOf(countedMs.length + 1) - 1] ?? Number.POSITIVE_INFINITY // rule: support-needs-quorum
}

/**
 * Until when this node may keep its service addresses in a cluster of three nodes or more. No node takes them until a quorum has
 * missed the heartbeats of this node for a deadtime. `supportedAtMs`: when this node sent the newest heartbeat that enough peers
 * have acknowledged.
 */
export function holdWhileSupported(supportedAtMs: number, timing: Timing, beatAtMs: number): number {
  const { keepaliveMs, deadtimeMs } = timing
  const marginMs = lateEndMs(timing)
  return Math.min(beatAtMs + deadtimeMs - keepaliveMs, supportedAtMs + deadtimeMs) - marginMs
}

/**
 * How long the peer must be silent before this node renews its address leases without acknowledgements from the peer. Until then
 * the leases are not extended, so this time must end while they still have at least one second left; or, of an exact
 * lease, half of what the last acknowledgement allowed.
 */
export function silentAfterMs(timing: Timing): number {
  const { keepaliveMs, warntimeMs, deadtimeMs } = timing
  if (hasShortLease(timing)) return Math.min(warntimeMs, (leaseMs(timing) - keepaliveMs) / 2) // rule: survivor-renews-in-time
  const seconds = leaseSeconds(withoutExactLease(timing)) // the peer may lack nftables
  const leftMs = deadtimeMs - keepaliveMs - leaseMarginMs(seconds) - 1_000
  return Math.min(warntimeMs, deadtimeMs / 2, seconds === 0 ? deadtimeMs : leftMs)
}
