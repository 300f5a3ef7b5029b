/** The exact lease against a model of nft that can be late, hang or lose its tables. */
import { fc, test as property } from '@fast-check/vitest'
import { expect, test } from 'vitest'
import { openGate } from '../../../src/agents/address/gate.ts'
import { readTable } from '../../../src/agents/address/gateRules.ts'
import { renewEveryMs } from '../../../src/common/lease.ts'
import { longLived } from '../../../src/system/longLived.ts'
import { fakeChildren, fakeClock } from '../fakes.ts'

const timing = { keepaliveMs: 100, warntimeMs: 500, deadtimeMs: 1_000, initdeadMs: 9_000, exactLease: true } as const
const nine = '10.9.0.9'

function fakeGate() {
  const clock = fakeClock()
  const kernel = { map: undefined as string | undefined, leaseEndMs: 0, tickets: new Map<string, number>() }
  /** Returns false if the transaction fails. */
  function carryOut(text: string): boolean {
    if (text.includes('delete table')) kernel.map = undefined
    else if (text.includes('add map')) kernel.map = text
    else if (kernel.map === undefined) return false
    const [, used] = /delete element inet tandem tickets \{ (\d+)/.exec(text) ?? []
    if (used !== undefined && (kernel.tickets.get(used) ?? 0) <= clock.nowMs()) return false
    const [, id, lastsMs] = /tickets \{ (\d+) timeout (\d+)ms/.exec(text) ?? []
    if (id !== undefined) kernel.tickets.set(id, clock.nowMs() + Number(lastsMs))
    if (text.startsWith('flush set'))
      kernel.leaseEndMs = clock.nowMs() + Number(/ 2 timeout (\d+)ms/.exec(text)?.[1] ?? 0)
    return true
  }
  /** How late the next commands are carried out, even by a child that was killed meanwhile. */
  const delaysMs: number[] = []
  const nft = fakeChildren((text, events) => {
    const answer = () => {
      if (!carryOut(text)) events.line('Error: Could not process rule: No such file or directory')
      events.line('payload expression, datatype integer (integer), 4 bits')
    }
    const delayMs = delaysMs.shift()
    if (delayMs === undefined) answer()
    else clock.after(delayMs, answer)
  })
  const notes: string[] = []
  const child = longLived({ file: 'nft', args: [], clock, spawnChild: nft.spawn })
  const gate = openGate({ clock, timing, nft: child, note: text => void notes.push(text) })
  const allow = () => gate.allow(clock.nowMs() + 800)
  allow()
  gate.open([nine])
  return {
    clock,
    kernel,
    delaysMs,
    nft,
    notes,
    gate,
    answers: () => kernel.map?.includes(`${nine} : goto leased`) === true && kernel.leaseEndMs > clock.nowMs(),
    /** Renews the lease, and waits until the next renewal is due. */
    async round() {
      allow()
      void gate.sync()
      await clock.advance(renewEveryMs(timing))
    },
  }
}

test('a punctual renewal is one command, and leaves at least 400 ms until the next is due', async () => {
  const { round, nft, kernel, clock } = fakeGate()
  await round()
  const before = nft.written.length
  for (let n = 0; n < 10; n++) {
    await round()
    expect(kernel.leaseEndMs - clock.nowMs()).toBeGreaterThanOrEqual(400)
  }
  expect(nft.written.length - before).toBe(10)
})

property.prop([fc.array(fc.nat(900), { maxLength: 8 }), fc.integer({ min: 1, max: 4 })], { numRuns: 30 })(
  'however late nft is, the lease ends when the core has said',
  async (delays, rounds) => {
    const { round, delaysMs, kernel, clock, gate } = fakeGate()
    await round()
    delaysMs.push(...delays)
    for (let n = 0; n < rounds; n++) await round()
    const allowedMs = clock.nowMs() - renewEveryMs(timing) + 800
    gate.close()
    for (let n = 0; n < 10; n++) {
      await clock.advance(100)
      expect(kernel.leaseEndMs).toBeLessThanOrEqual(allowedMs)
    }
  },
)

test('a frozen nft is replaced before the lease ends', async () => {
  const { round, delaysMs, nft, answers } = fakeGate()
  await round()
  delaysMs.push(60_000)
  for (let n = 0; n < 4; n++) {
    await round()
    expect(answers()).toBe(true)
  }
  expect(nft.starts).toBe(2)
})

test('tables that were flushed are made again at the next renewal, and the log says so', async () => {
  const { round, kernel, answers, notes } = fakeGate()
  await round()
  kernel.map = undefined
  await round()
  expect(answers()).toBe(true)
  expect(notes).toEqual([expect.stringContaining('has removed the nftables tables')])
})

test('an address whose lease has ended stays closed under a new lease, until it is opened', async () => {
  const { round, clock, gate, answers } = fakeGate()
  await round()
  await clock.advance(800)
  await round()
  gate.open(['10.9.0.10'])
  await round()
  expect([gate.isClosed(nine), answers()]).toEqual([true, false])
  gate.open([nine])
  await round()
  expect(answers()).toBe(true)
})

test('an address whose lease ends while nft is being asked is not renewed with the others', async () => {
  const { round, clock, gate, delaysMs, answers } = fakeGate()
  await round()
  await clock.advance(500)
  delaysMs.push(40) // the ticket
  void gate.sync()
  await clock.advance(30)
  gate.allow(clock.nowMs() + 800)
  gate.open(['10.9.0.10'])
  for (let n = 0; n < 20; n++) {
    delaysMs.push(5)
    await clock.advance(5)
    expect(answers()).toBe(false)
  }
})

test('an earlier deadline does not cut a running lease', async () => {
  const { round, clock, gate, answers } = fakeGate()
  await round()
  gate.allow(Number.NEGATIVE_INFINITY)
  await gate.sync()
  await clock.advance(300)
  expect(answers()).toBe(true)
})

test('nft counts as broken after it has failed for 3 s, and not after one success', async () => {
  const { round, delaysMs, gate, notes } = fakeGate()
  await round()
  delaysMs.push(...Array(50).fill(600_000))
  for (let n = 0; n < 8; n++) await round()
  expect(gate.whyBroken()).toBeUndefined()
  for (let n = 0; n < 20; n++) await round()
  expect(gate.whyBroken()).toContain('nft did not answer')
  expect(notes).toHaveLength(1)
  delaysMs.length = 0
  for (let n = 0; n < 15; n++) await round()
  expect(gate.whyBroken()).toBeUndefined()
})

test('nft does not count as broken after one failure that nothing follows, or because it is slow', async () => {
  const { round, delaysMs, gate, clock } = fakeGate()
  await round()
  delaysMs.push(600_000)
  void gate.adopt([])
  await clock.advance(5_000)
  expect(gate.whyBroken()).toBeUndefined()
  delaysMs.push(...Array(200).fill(600))
  gate.allow(clock.nowMs() + 800)
  for (let n = 0; n < 40; n++) {
    gate.open([nine])
    await round()
    expect(gate.whyBroken()).toBeUndefined()
  }
})

test('readTable reads what nft lists', () => {
  const table = readTable(`table inet tandem {
	set timers {
		type mark
		flags timeout
		elements = { 0x00000001 timeout 1m3s expires 1m2s40ms,
			     0x00000002 timeout 780ms expires 312ms }
	}
	map addresses6 {
		type ipv6_addr : verdict
		elements = { fd09::9 : goto leased,
			     fd09::a : goto closed }
	}
	set tickets {
		elements = { 0x00000004 timeout 350ms expires 90ms }
	}
}`)
  expect([...table.classes]).toEqual([
    ['fd09::9', 'leased'],
    ['fd09::a', 'closed'],
  ])
  expect([table.leftMs('guard'), table.leftMs('lease'), table.leftMs('longer')]).toEqual([62_040, 312, 0])
})
