/** Leases of addresses, as the kernel grants them. */
import { leaseSeconds } from '../../src/common/lease.ts'
import { grantedLease } from '../../src/forecast/hosts/machine.ts'
import { check } from './law.ts'
import type { Setting } from './setting.ts'
import type { Instance, Side } from './world.ts'

/** A lease with the longest possible delay of the kernel. */
export function granted(setting: Setting, side: Side, index: number, nowMs: number): Instance | undefined {
  const longest = leaseSeconds(setting.timing)
  if (!setting.group.resources[index]!.address || longest === 0)
    return { untilMs: Number.POSITIVE_INFINITY, renewed: false, peerUnheard: side.allowedUnheard }
  const lease = grantedLease(setting.timing, side.allowedMs - nowMs)
  if (lease === undefined) return undefined
  check(lease.lastsMs <= 8_000, 'lease', () => `${lease.lastsMs} ms is longer than any lease`)
  return {
    untilMs: nowMs + lease.lastsMs + lease.maxDelayMs,
    renewed: true,
    peerUnheard: side.allowedUnheard,
  }
}
