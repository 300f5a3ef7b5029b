/** What a ping node must do for a node whose peer is silent. `tandem status`, `timing` and `setup` judge it by this one rule. */
import { holdWhileAwake, leaseSeconds, shortestLeaseMs } from './lease.ts'
import type { Timing } from './types.ts'

/**
 * The gap of a ping node lasts from the sending of one answered probe until the next answer arrives. It must stay below this limit.
 * After a warntime the node takes nothing over and stops its groups (`reachesNoPing`, `cutOff`), and before the lease from that
 * probe gets too short to be used (`holdUntil`), it needs a newer one.
 */
export function pingLimitMs(timing: Timing): number {
  if (leaseSeconds(timing) === 0) return timing.warntimeMs
  return Math.min(timing.warntimeMs, holdWhileAwake(timing, 0) - shortestLeaseMs(timing))
}

/** New times leave room for gaps that are longer by half. */
export const warntimeForPingGap = (gapMs: number): number => 1.5 * gapMs
export const suitsPingGap = (timing: Timing, gapMs: number): boolean => pingLimitMs(timing) >= warntimeForPingGap(gapMs)

/** The interval of the steady pings: a keepalive, but at most five a second, because routers limit their echoes. */
export const pingEveryMs = (keepaliveMs: number): number => Math.max(keepaliveMs, 200)

/** How soon a probe is repeated whose answer is overdue. */
export const pingRetryMs = (timing: Timing): number => Math.min(250, Math.max(25, pingLimitMs(timing) / 12))

/** Hosts send with one of these hop limits, and each router on the way takes one off. */
export const hasPassedNoRouter = (ttl: number): boolean => [32, 64, 128, 255].includes(ttl)
