/**
 * Leases of service addresses: an address stops answering when its lease is over and this node has not renewed it. The functions
 * here compute how long a lease is, and until when this node may renew it.
 *
 * The usual lease is the lifetime of the address. For L seconds, the kernel removes the address up to 1.25 s + L/8 late, and no
 * other node may take it before that. If deadtime is too short for this, nftables silences the address: the exact lease.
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
  if (deadtimeMs >= shortestDeadtimeMs('lifetime', keepaliveMs)) return 'lifetime'
  return hasNftables && deadtimeMs >= shortestDeadtimeMs('exact', keepaliveMs) ? 'exact' : 'none'
}

/** The lease that this node uses. */
export const leaseKind = (timing: Timing): LeaseKind => (timing.exactLease ? 'exact' : leaseFor(timing, false))

/** Whether nothing of the group is left when its lease is over: it has only addresses with an exact lease, checks and hooks. */
export const endsWithLease = ({ resources }: Group, { exactLease }: Timing): boolean =>
  exactLease === true && resources.every(one => one.address || holdsNothing(one))

/**
 * Whether the manager of a node is worth no wait once its leases are over. A service runs on without it. With `isReset`, a silent node
 * is switched off or reset, which costs more than any wait.
 */
export const hasOnlyLeases = (groups: readonly Group[], timing: Timing, isReset: boolean): boolean =>
  !isReset && groups.every(group => endsWithLease(group, timing)) // rule: service-keeps-the-grace

export function withoutExactLease({ exactLease: _, ...timing }: Timing): Timing {
  return timing
}

/** The longest lease: how long an address answers without renewal; 0: for ever. */
export const leaseMs = (timing: Timing): number =>
  timing.exactLease ? holdWhileAwake(timing, 0) : 1_000 * leaseSeconds(timing)

/**
 * How long the kernel keeps a service address without renewal, in whole seconds; 0: for ever. A peer may take the address when it
 * has not heard this node for a deadtime. Without an exact lease the address must be gone before that, even if the kernel removes
 * it late. With one, this is the shortest lifetime that does not cut it short.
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

/**
 * The most that a lease may have left when the other nodes learn these times, in whole seconds; undefined: addresses have no lease.
 * A lease from before a change of ha.cf might outlast the new deadtime, so a new manager cuts it first.
 */
export function leaseLeftAtMost(timing: Timing): number | undefined {
  if (leaseSeconds(timing) === 0) return undefined
  if (timing.exactLease) return leaseSeconds(timing)
  return Math.max(1, Math.floor(holdWhileAwake(timing, 0) / 1_000)) // rule: old-lease-is-cut-to-new-deadtime
}

/** How late the kernel may remove an address with a lease of that length, with a small reserve. */
export const leaseMarginMs = (seconds: number): number => 1_250 + (seconds * 1_000) / 8 + 100 // rule: lease-margin-covers-kernel-delay

/** How long an address may still answer when its lease is over. */
export const lateEndMs = (timing: Timing): number =>
  timing.exactLease ? exactMarginMs : leaseMarginMs(leaseSeconds(timing)) // rule: exact-lease-has-margin

/** The shortest lease with which an address is started. The kernel counts lifetimes in whole seconds. */
export const shortestLeaseMs = (timing: Timing): number => (timing.exactLease ? leaseMs(timing) / 3 : 1_000)

/**
 * How often to renew the leases: once per keepalive, but at most once a second and at least three times per lease. If these limits
 * conflict, three times per lease wins.
 */
export function renewEveryMs(timing: Timing): number {
  const thirdMs = leaseMs(timing) / 3
  return Math.max(Math.min(1_000, thirdMs), Math.min(timing.keepaliveMs, thirdMs))
}

/**
 * The times that a node with an exact lease announces before a restart or a reload of its manager. Its peers then wait longer, and
 * its addresses can do with a lifetime of about 12 s until the next manager renews them.
 */
export function bridgingTimes({ keepaliveMs, initdeadMs }: Timing): Timing {
  const deadtimeMs = 15_000 + 4 * keepaliveMs
  return { keepaliveMs, warntimeMs: deadtimeMs / 2, deadtimeMs, initdeadMs }
}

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

/**
 * Until when this node may keep its service addresses in a cluster of three nodes or more. No node takes them until a majority has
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
  if (timing.exactLease) return Math.min(warntimeMs, (leaseMs(timing) - keepaliveMs) / 2) // rule: survivor-renews-in-time
  const seconds = leaseSeconds(timing)
  const leftMs = deadtimeMs - keepaliveMs - leaseMarginMs(seconds) - 1_000
  return Math.min(warntimeMs, deadtimeMs / 2, seconds === 0 ? deadtimeMs : leftMs)
}
