/** The order of the manager to the renewer, and the tables that it keeps in step with that order. */
import { describe, expect, test } from 'vitest'
import { buildLine, lengthsMs, removalLine } from '../../../src/agents/address/gateRules.ts'
import { leaseMs, lifetimeSeconds, renewEveryMs } from '../../../src/common/lease.ts'
import { fakeClock } from '../fakes.ts'
import { fakeKernel } from './fakeKernel.ts'
import { exact, fakeLease } from './fakeLease.ts'
import { fakeRenewer } from './fakeRenewer.ts'

const [nine, ten] = [
  { key: '10.9.0.9', index: 2 },
  { key: '10.9.0.10', index: 2 },
]

function idle() {
  const clock = fakeClock()
  const renewer = fakeRenewer(clock, fakeKernel(clock))
  const notes: string[] = []
  const { lease, nft } = fakeLease(clock, renewer, exact, text => notes.push(text))
  const allow = (): void => lease.allow(clock.nowMs() + 800)
  /** Renews the lease, and waits until the next renewal is due. */
  async function rounds(count: number): Promise<void> {
    for (let round = 0; round < count; round++) {
      allow()
      void lease.renew()
      await clock.advance(renewEveryMs(exact))
    }
  }
  return { clock, renewer, lease, nft, notes, allow, rounds }
}

/** With a lease for `nine`. */
async function serving() {
  const all = idle()
  await all.lease.resume([])
  all.allow()
  expect(await all.lease.keep([nine])).toBeUndefined()
  await all.rounds(1)
  all.nft.asked.length = 0
  return all
}

describe('the tables', () => {
  test('punctual renewals need no transaction', async () => {
    const { rounds, nft, renewer } = await serving()
    await rounds(100)
    expect([nft.asked, [...renewer.kept]]).toEqual([[], [['10.9.0.9@2', 'leased']]])
  })

  test('nft has a second for a transaction before it is replaced', async () => {
    expect((await serving()).nft.limitMs).toBe(1_000)
  })

  test('renewals go on while nft needs seconds for another address, and when it is broken', async () => {
    const { rounds, nft, lease, notes } = await serving()
    nft.delayMs = 2_500
    const slow = lease.keep([ten])
    await rounds(10)
    expect([await slow, lease.whyBroken()]).toEqual([undefined, undefined])
    Object.assign(nft, { delayMs: 0, isBroken: true })
    expect(await lease.keep([{ key: '10.9.0.11', index: 2 }])).toEqual({ noAnswer: 'nft: it is broken' })
    await rounds(10)
    expect(lease.whyBroken()).toBeUndefined()
    await rounds(3)
    expect([lease.whyBroken(), notes.length, lease.knows(nine.key)]).toEqual(['nft: it is broken', 1, true])
    nft.isBroken = false
    await rounds(1)
    expect(lease.whyBroken()).toBeUndefined()
  })

  test('a late nft is the reason only while no other reason is known', async () => {
    const { rounds, nft, renewer, lease } = await serving()
    nft.isLate = true
    renewer.says = { gateTrouble: 'missing' }
    await rounds(13)
    expect(lease.whyBroken()).toBe('nft did not answer')
    Object.assign(nft, { isLate: false, isBroken: true })
    await rounds(1)
    nft.isLate = true
    await rounds(1)
    expect(lease.whyBroken()).toBe('nft: it is broken')
  })

  test('tables that were flushed are made again at the next renewal, and the log says so', async () => {
    const { rounds, nft, renewer, notes } = await serving()
    renewer.says = { gateTrouble: 'missing' }
    await rounds(1)
    expect(nft.asked).toEqual([expect.stringContaining('10.9.0.9 : goto leased')])
    expect(renewer.lines.slice(-3)).toContain('again')
    expect(notes).toEqual([expect.stringContaining('has removed the nftables tables')])
  })

  test('after a transaction of another program, such as a saved ruleset, they are written once more', async () => {
    const { rounds, nft, renewer } = await serving()
    renewer.says = { ...renewer.says, generation: 99 }
    await rounds(40)
    expect(nft.asked).toHaveLength(1)
    await rounds(160)
    expect(nft.asked).toHaveLength(1)
  })

  test('a transaction of another program is noticed even before the first regular renewal', async () => {
    const { rounds, nft, renewer, lease, allow } = idle()
    await lease.resume([])
    allow()
    await lease.keep([nine])
    renewer.says = { ...renewer.says, generation: 99 }
    await rounds(200)
    expect(nft.asked).toHaveLength(2)
  })

  test('renewals that are always too late count as broken, and need no transaction', async () => {
    const { rounds, nft, renewer, lease } = await serving()
    renewer.says = { ...renewer.says, gateTrouble: 'its renewals reach the kernel too late' }
    await rounds(30)
    expect([lease.whyBroken(), nft.asked]).toEqual(['its renewals reach the kernel too late', []])
  })

  test('a pause between two late renewals does not count as broken', async () => {
    const { rounds, renewer, lease, clock } = await serving()
    renewer.until.leased += 60_000
    renewer.says = { ...renewer.says, gateTrouble: 'its renewals reach the kernel too late' }
    await rounds(1)
    await clock.advance(4_000)
    await rounds(1)
    expect(lease.whyBroken()).toBeUndefined()
  })

  test('the renewer lets the last address go before nft has deleted the tables', async () => {
    const { nft, renewer, lease, clock } = await serving()
    nft.delayMs = 2_000
    lease.forget([nine.key])
    await clock.advance(0)
    expect([renewer.kept.size, nft.asked]).toEqual([0, [expect.stringContaining(removalLine)]])
  })

  test.each([
    [200, 1_000],
    [10, 1_000],
    [2_500, 12_500],
  ])(
    'no timer is shorter than two ticks, and nft reads no sets of other tables; %i, %i ms',
    (keepaliveMs, deadtimeMs) => {
      const timing = { ...exact, keepaliveMs, deadtimeMs }
      const line = buildLine(new Map([[nine.key, 'leased']]), lengthsMs(timing))
      const lengths = [...line.matchAll(/timeout (\d+)ms/g)].map(([, ms]) => Number(ms))
      expect(Math.min(...lengths)).toBeGreaterThanOrEqual(20)
      expect(Math.max(...lengths)).toBeGreaterThan(1_000 * lifetimeSeconds(timing)) // the guard
      expect(Math.max(...lengths)).toBeLessThan(60_000)
      expect(lengths).toContain(leaseMs(timing))
      expect(line).not.toMatch(/(add|delete) element/)
    },
  )
})

describe('the tables that are written ahead of a planned move', () => {
  test('are removed if the address does not come', async () => {
    const { clock, nft, lease } = idle()
    await lease.resume([])
    await lease.prepare([nine.key])
    await clock.advance(60_000)
    expect(nft.asked).toEqual([expect.stringContaining('10.9.0.9 : goto leased'), expect.stringContaining(removalLine)])
  })

  test('are not called removed if the renewer has looked before nft had made them', async () => {
    const { clock, renewer, lease, notes } = idle()
    await lease.resume([])
    await lease.prepare([nine.key])
    renewer.says = { ...renewer.says, gateTrouble: 'missing' }
    lease.allow(clock.nowMs() + 800)
    expect([await lease.keep([nine]), notes]).toEqual([undefined, []])
  })

  test('are written once more after the move, because no renewal has watched them until then', async () => {
    const { rounds, nft, lease, allow } = idle()
    await lease.resume([])
    await lease.prepare([nine.key])
    allow()
    await lease.keep([nine])
    await rounds(10)
    expect(nft.asked).toHaveLength(1)
    await rounds(190)
    expect(nft.asked).toHaveLength(2)
  })

  test('are replaced if another address comes', async () => {
    const { clock, nft, lease } = idle()
    await lease.resume([])
    await lease.prepare([nine.key])
    lease.allow(clock.nowMs() + 100_000)
    await lease.keep([ten])
    await clock.advance(60_000)
    expect(nft.asked.map(text => text.includes('10.9.0.9 '))).toEqual([true, false])
  })

  test('open no address whose lease has ended', async () => {
    const { clock, nft, lease } = await serving()
    await clock.advance(1_000)
    await lease.look()
    expect(lease.hasEnded(nine.key)).toBe(true)
    await lease.prepare([nine.key])
    expect(nft.asked).toEqual([])
    await lease.prepare([ten.key])
    expect(nft.asked).toEqual([expect.stringContaining('10.9.0.9 : goto leased')])
  })
})

describe('the order', () => {
  test('an address whose lease has ended is left out under a new lease, until it is kept again', async () => {
    const { clock, lease, renewer, allow, rounds } = await serving()
    await clock.advance(1_000)
    allow()
    await lease.keep([ten])
    await rounds(6)
    expect([...renewer.kept.keys()]).toEqual(['10.9.0.10@2'])
    expect(await lease.keep([nine])).toBeUndefined()
    expect(renewer.kept.size).toBe(2)
  })

  test('no address may be added while the renewer removes one', async () => {
    const { clock, lease, renewer } = await serving()
    renewer.says = { ...renewer.says, isRemoving: true }
    const [failure] = await Promise.all([lease.keep([ten]), clock.advance(3_100)])
    expect(failure).toEqual({ noAnswer: 'tandem-lease waits for the kernel to change an address' })
  })

  test('a timer that has run out before its renewal is reported once', async () => {
    const { lease, renewer, rounds } = await serving()
    const silences: unknown[] = []
    lease.serve({ ended() {}, silent: (...told) => silences.push(told), inKernel: key => key })
    const { says } = renewer
    renewer.says = { ...says, silentAtMs: 5, reopenedAtMs: 15, silentClasses: ['leased'] }
    await rounds(1)
    renewer.says = says
    await rounds(3)
    expect(silences).toEqual([[[nine.key], 5, 15]])
  })

  test('a new renewer gets the terms, the ping nodes and the addresses', async () => {
    const { lease, renewer, rounds } = await serving()
    lease.usePingNodes(['10.9.0.254'])
    await rounds(1)
    renewer.restart()
    renewer.lines.length = 0
    await rounds(1)
    expect([renewer.terms?.['gate'], [...renewer.kept.keys()]]).toEqual(['1', ['10.9.0.9@2']])
    expect(renewer.lines).toContain('pings 10.9.0.254')
  })

  test('a new renewer ends the addresses that the tables have silenced meanwhile', async () => {
    const { lease, renewer, rounds } = await serving()
    renewer.restart()
    renewer.says = { ...renewer.says, isGuarded: true }
    await rounds(1)
    expect([lease.hasEnded(nine.key), renewer.kept.size]).toEqual([true, 0])
  })

  test('a renewer that does not answer for seconds counts as broken', async () => {
    const { lease, renewer, rounds } = await serving()
    renewer.isDown = true
    await rounds(13)
    expect(lease.whyBroken()).toBe('tandem-lease has ended')
  })

  test('a lifetime that is found at a start gets only the margin of the kernel, although `ip` rounds it up', async () => {
    const { clock, lease, renewer } = idle()
    await lease.resume([{ ...nine, validSeconds: 3 }])
    expect(renewer.until.leased).toBe(clock.nowMs() + 2_000 + 1_300)
  })

  test('one that is over gets none, because the kernel may have used it up', async () => {
    const { clock, lease, renewer } = idle()
    await lease.resume([{ ...nine, validSeconds: 0 }])
    expect(renewer.until.leased).toBeLessThanOrEqual(clock.nowMs())
  })
})
