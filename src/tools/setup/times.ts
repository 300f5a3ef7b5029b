/** The times that `tandem setup` can write into ha.cf. */
import { hasShortTimes } from '../../common/lease.ts'
import type { Timing } from '../../common/types.ts'

/**
 * addresses: only addresses and checks, with a ping node and the exact lease. withoutData: services that the operator has declared
 * free of data; the deadtime is just long enough for the lease by address lifetime. witnessed: data that the record of a witness
 * protects, on real servers with the exact lease. steady: all other groups. usual: hosts or networks that pause for seconds.
 */
export type Pace = 'addresses' | 'withoutData' | 'witnessed' | 'steady' | 'usual'

export const timesOf: Readonly<Record<Pace, { keepaliveMs: number; warntimeMs: number; deadtimeMs: number }>> = {
  addresses: { keepaliveMs: 100, warntimeMs: 500, deadtimeMs: 1_000 },
  withoutData: { keepaliveMs: 250, warntimeMs: 1_000, deadtimeMs: 4_000 },
  witnessed: { keepaliveMs: 250, warntimeMs: 2_000, deadtimeMs: 3_000 },
  steady: { keepaliveMs: 500, warntimeMs: 2_000, deadtimeMs: 6_000 },
  usual: { keepaliveMs: 1_000, warntimeMs: 3_000, deadtimeMs: 10_000 },
}

/** These times as tandemd will use them. */
export const timingOf = (pace: Pace): Timing => ({
  ...timesOf[pace],
  initdeadMs: 0,
  ...(hasShortTimes(timesOf[pace]) && { exactLease: true }),
})
