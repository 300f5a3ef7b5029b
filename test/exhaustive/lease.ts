/** Leases of addresses, as the kernel grants them. */
import { leaseSeconds } from '../../src/common/lease.ts'
import { check } from './law.ts'
import type { Setting } from './setting.ts'
import type { Instance, Side } from './world.ts'

/** A lease like that of `ip addr replace ... valid_lft`: whole seconds, with the longest possible delay of the kernel. */
export function granted(setting: Setting, side: Side, index: number, nowMs: number): Instance | undefined {
  const longest = leaseSeconds(setting.timing)
  if (!setting.group.resources[index]!.address || longest === 0)
    return { untilMs: Number.POSITIVE_INFINITY, renewed: false, peerUnheard: side.allowedUnheard }
  const seconds = Math.min(longest, Math.floor((side.allowedMs - nowMs) / 1_000))
  if (seconds < 1) return undefined
  check(seconds <= 8, 'lease', () => `${seconds} s is longer than any lease`)
  return {
    untilMs: nowMs + seconds * 1_000 + 1_250 + (seconds * 1_000) / 8,
    renewed: true,
    peerUnheard: side.allowedUnheard,
  }
}
