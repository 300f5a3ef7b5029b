import { fc, test as property } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import {
  bridgeDeadtimeMs,
  bridgeMs,
  hasShortTimes,
  holdUntil,
  holdWhileAwake,
  lateEndMs,
  leaseFor,
  leaseMarginMs,
  leaseMs,
  leaseSeconds,
  lifetimeSeconds,
  lifetimeSpareMs,
  silentAfterMs,
  stopMarginMs,
} from '../../src/common/lease.ts'

const timing = (keepaliveMs: number, deadtimeMs: number) => ({
  keepaliveMs,
  deadtimeMs,
  warntimeMs: deadtimeMs / 2,
  initdeadMs: 2 * deadtimeMs,
})

describe('leaseSeconds', () => {
  test.each([
    [1_000, 10_000, 7],
    [1_000, 12_000, 8],
    [1_000, 30_000, 24],
    [1_000, 80_000, 69],
    [1_000, 600_000, 120],
    [500, 5_000, 2],
    [200, 2_000, 0],
    [100, 500, 0],
    [100, 3_000, 1],
    [100, 2_999, 0],
    [1_000, 6_600, 4],
    [1_000, 6_599, 0],
  ])('keepalive %i, deadtime %i: %i s', (keepaliveMs, deadtimeMs, seconds) => {
    expect(leaseSeconds(timing(keepaliveMs, deadtimeMs))).toBe(seconds)
  })

  property.prop([fc.integer({ min: 10, max: 5_000 }), fc.integer({ min: 100, max: 120_000 })])(
    'a lease given at the last heartbeat heard is over before the deadtime, however late the kernel is',
    (keepaliveMs, deadtimeMs) => {
      const seconds = leaseSeconds(timing(keepaliveMs, deadtimeMs))
      expect(Number.isInteger(seconds) && seconds >= 0).toBe(true)
      if (seconds > 0) expect(keepaliveMs + seconds * 1_000 + 1_600).toBeLessThanOrEqual(deadtimeMs)
    },
  )

  property.prop([fc.integer({ min: 10, max: 5_000 }), fc.integer({ min: 100, max: 130_000 })])(
    'the margin is computed for the longest lease that the deadline allows',
    (keepaliveMs, deadtimeMs) => {
      const times = timing(keepaliveMs, deadtimeMs)
      fc.pre(leaseSeconds(times) > 1)
      expect(Math.floor(holdWhileAwake(times, 0) / 1_000)).toBeLessThanOrEqual(leaseSeconds(times))
    },
  )
})

describe('the exact lease', () => {
  const exact = (keepaliveMs: number, deadtimeMs: number) =>
    ({ ...timing(keepaliveMs, deadtimeMs), exactLease: true }) as const
  const anyExact = fc
    .tuple(fc.integer({ min: 10, max: 2_600 }), fc.integer({ min: 0, max: 2_000 }))
    .map(([keepaliveMs, moreMs]) => exact(keepaliveMs, Math.max(1_000, 5 * keepaliveMs) + moreMs))

  test.each([
    [100, 999, 'none', 'none'],
    [100, 1_000, 'exact', 'none'],
    [100, 2_999, 'exact', 'none'],
    [100, 3_000, 'exact', 'lifetime'],
    [1_000, 4_999, 'none', 'none'],
    [2_000, 10_000, 'exact', 'none'],
  ])('keepalive %i, deadtime %i: %s with nftables, %s without', (keepaliveMs, deadtimeMs, withIt, without) => {
    expect([true, false].map(has => leaseFor({ keepaliveMs, deadtimeMs }, has))).toEqual([withIt, without])
  })

  test('lasts 850 ms at the short times, and the address gets a lifetime of 12 s', () => {
    expect([leaseMs(exact(100, 1_000)), lifetimeSeconds(exact(100, 1_000))]).toEqual([850, 12])
  })

  property.prop([anyExact])('is over before a peer that heard the last heartbeat takes over', times => {
    expect(times.keepaliveMs + leaseMs(times) + lateEndMs(times)).toBeLessThanOrEqual(times.deadtimeMs)
    expect(1_000 * leaseSeconds(times)).toBeGreaterThanOrEqual(leaseMs(times))
  })

  property.prop([anyExact.filter(hasShortTimes)])(
    'has 250 ms left when the survivor goes on without its dead peer',
    times => {
      const { keepaliveMs, deadtimeMs } = times
      // The last heartbeat of the peer came at 0, and acknowledged one that was a keepalive old.
      const peer = { heardAtMs: 0, safeUntilMs: deadtimeMs - keepaliveMs }
      const lastMs = holdUntil([peer], times, 0, undefined)
      const noticedMs = silentAfterMs(times) + keepaliveMs
      expect(lastMs - noticedMs).toBeGreaterThanOrEqual(250)
      expect(holdUntil([peer], times, noticedMs, undefined)).toBe(noticedMs + leaseMs(times))
    },
  )

  property.prop([anyExact, fc.integer({ min: 0, max: 600_000 })])(
    'after a flush and the death of all processes, the lifetime ends at most 15 s after it',
    (short, moreMs) => {
      const times = { ...short, deadtimeMs: short.deadtimeMs + moreMs }
      const seconds = lifetimeSeconds(times)
      expect(lifetimeSpareMs(times) + 1_250 + 125 * seconds).toBeLessThanOrEqual(15_000)
    },
  )

  property.prop([anyExact])('a bridge ends before the deadtime that is announced for it', times => {
    expect(times.keepaliveMs + bridgeMs + leaseMarginMs(bridgeMs / 1_000)).toBeLessThanOrEqual(bridgeDeadtimeMs(times))
  })

  test('at long times, a silent peer is probed and a stop begins as early as on a host without nftables', () => {
    const both = [exact(250, 4_000), timing(250, 4_000)]
    expect(both.map(times => [silentAfterMs(times), stopMarginMs(times)])).toEqual(both.map(() => [1_150, 1_600]))
  })
})
