import { leaseSeconds } from '../../../src/common/lease.ts'
import type { Timing } from '../../../src/common/types.ts'

/** The shortest times that give a lease by lifetime of that length; 0: none. */
export function timesWithLifetime(seconds: number): Timing {
  for (let deadtimeMs = 1_000; ; deadtimeMs += 100) {
    const timing = { keepaliveMs: 100, warntimeMs: 500, deadtimeMs, initdeadMs: 120_000 }
    if (leaseSeconds(timing) >= seconds) return timing
  }
}
