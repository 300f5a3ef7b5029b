/** The exact lease against a model of the kernel, whose two programs can be late, and whose tables can be lost. */
import { fc, test as property } from '@fast-check/vitest'
import { expect, test } from 'vitest'
import { readRenewal } from '../../../src/agents/address/gateFrames.ts'
import { buildLine, readTable } from '../../../src/agents/address/gateRules.ts'
import {
  answersUntilMs,
  type GateClass,
  type GateEffect,
  type GateEvent,
  gateStep,
  lengthsMs,
  newGateState,
  timers,
  whyBroken,
} from '../../../src/common/exactLease.ts'
import { leaseMs, renewEveryMs } from '../../../src/common/lease.ts'
import { runs } from '../../size.ts'

const timing = { keepaliveMs: 100, warntimeMs: 500, deadtimeMs: 1_000, initdeadMs: 9_000, exactLease: true } as const
const [nine, ten] = ['10.9.0.9', '10.9.0.10']

function model() {
  let state = newGateState(timing, 7)
  let queue: { atMs: number; call(): void }[] = []
  const world = {
    nowMs: 1_000_000,
    rules: undefined as { classes: ReadonlyMap<string, GateClass>; versions: readonly number[] } | undefined,
    endsMs: new Map<number, number>(),
    generation: 1,
    /** How late the next builds and frames reach the kernel. */
    delaysMs: { build: [] as number[], send: [] as number[] },
    isNftBroken: false,
    effects: [] as GateEffect[],
  }
  const isRunning = (timer: number): boolean => (world.endsMs.get(timer) ?? 0) > world.nowMs

  function carryOut(effect: Extract<GateEffect, { type: 'build' | 'send' }>): GateEvent {
    if (effect.type === 'build') {
      if (world.isNftBroken) return { type: 'failed', work: 'build', why: 'nft is broken' }
      world.generation += 1
      world.rules = effect.classes.size > 0 ? effect : undefined
      if (!world.rules) world.endsMs.clear()
      return { type: 'built' }
    }
    for (const { timer, ms } of world.rules?.versions.includes(effect.version) ? effect.settings : [])
      if (timer > timers.longer || isRunning(effect.ticket)) world.endsMs.set(timer, world.nowMs + ms)
    const left = [...world.endsMs].flatMap(([timer, ms]) =>
      isRunning(timer) ? [[timer, ms - world.nowMs] as const] : [],
    )
    return { type: 'read', reading: { tables: world.rules && [new Map(left)], generation: world.generation } }
  }

  function feed(event: GateEvent): void {
    const [next, effects] = gateStep(state, event, world.nowMs)
    state = next
    world.effects.push(...effects)
    for (const effect of effects) {
      if (effect.type !== 'build' && effect.type !== 'send') continue
      const delayMs = (effect.type === 'send' ? effect.afterMs : 0) + (world.delaysMs[effect.type].shift() ?? 1)
      queue.push({ atMs: world.nowMs + delayMs, call: () => feed(carryOut(effect)) })
    }
  }

  /** Calls `each` after every event. */
  function pass(ms: number, each = (): void => {}): void {
    const untilMs = world.nowMs + ms
    for (;;) {
      const [first, ...rest] = queue.toSorted((a, b) => a.atMs - b.atMs)
      if (!first || first.atMs > untilMs) break
      queue = rest
      world.nowMs = first.atMs
      first.call()
      each()
    }
    world.nowMs = untilMs
    each()
  }

  const allow = (): void => feed({ type: 'allow', untilMs: world.nowMs + 800 })
  const open = (address: string): void => feed({ type: 'open', addresses: [address] })
  /** Renews the lease, and waits until the next renewal is due. */
  function round(each?: () => void): void {
    allow()
    feed({ type: 'sync' })
    pass(renewEveryMs(timing), each)
  }
  function answers(address = nine): boolean {
    const its = world.rules?.classes.get(address)
    if (its === undefined || !isRunning(timers.guard)) return true
    return its !== 'closed' && (isRunning(timers.lease) || (its === 'maintained' && isRunning(timers.longer)))
  }
  allow()
  open(nine)
  round()
  world.effects.length = 0
  const count = (type: GateEffect['type']): number => world.effects.filter(one => one.type === type).length
  return { world, feed, pass, open, round, answers, count, state: () => state }
}

const times = (n: number, work: () => void): void => Array.from({ length: n }).forEach(work)

test('punctual renewals need no transaction, and leave at least 400 ms until the next is due', () => {
  const { round, world, count, state } = model()
  times(100, () => {
    round()
    expect(world.endsMs.get(timers.lease)! - world.nowMs).toBeGreaterThanOrEqual(400)
    expect(answersUntilMs(state(), nine)).toBeLessThanOrEqual(world.endsMs.get(timers.lease)!)
  })
  expect([count('build'), count('send'), count('silent')]).toEqual([0, 200, 0])
})

const delays = fc.array(fc.oneof(fc.nat(80), fc.nat(900)), { maxLength: 12 })

property.prop([delays, delays, fc.integer({ min: 1, max: 4 })], { numRuns: runs(1_000) })(
  'however late the frames and nft are, the lease ends when the core has said',
  (frames, builds, rounds) => {
    const { round, world, pass, open } = model()
    world.delaysMs = { send: [...frames], build: [...builds] }
    open(ten)
    times(rounds, () => round())
    const allowedMs = world.nowMs - renewEveryMs(timing) + 800
    pass(10_000, () => expect(world.endsMs.get(timers.lease)).toBeLessThanOrEqual(allowedMs))
  },
)

property.prop([delays, delays, fc.nat(300)], { numRuns: runs(1_000) })(
  'an address whose lease has ended stays silent under a new lease, until it is opened',
  (frames, builds, beforeMs) => {
    const { round, world, pass, feed, open, answers } = model()
    world.delaysMs = { send: [...frames], build: [...builds] }
    pass(520 - beforeMs)
    feed({ type: 'sync' })
    pass(beforeMs)
    feed({ type: 'allow', untilMs: world.nowMs + 800 })
    open(ten)
    times(6, () => round(() => expect(answers()).toBe(false)))
    world.delaysMs = { send: [], build: [] }
    times(4, () => round())
    open(nine)
    round()
    expect(answers()).toBe(true)
  },
)

test('renewals go on while nft needs seconds for another address, and when it is broken', () => {
  const { round, world, open, answers, count, state } = model()
  world.delaysMs.build.push(2_500)
  open(ten)
  times(10, () => round(() => expect(answers()).toBe(true)))
  expect([world.rules?.classes.size, whyBroken(state())]).toEqual([2, undefined])
  world.isNftBroken = true
  open('10.9.0.11')
  times(10, () => round(() => expect(answers()).toBe(true)))
  expect(whyBroken(state())).toBeUndefined()
  times(3, () => round(() => expect(answers()).toBe(true)))
  expect([whyBroken(state()), count('note')]).toEqual(['nft is broken', 1])
  world.isNftBroken = false
  round()
  expect(whyBroken(state())).toBeUndefined()
})

test('tables that were flushed are made again at the next renewal, and the log says so', () => {
  const { round, world, answers } = model()
  world.rules = undefined
  world.endsMs.clear()
  round(() => expect(answers()).toBe(true))
  expect([...world.endsMs.keys()]).toEqual(expect.arrayContaining([timers.lease, timers.guard]))
  expect(world.effects.filter(({ type }) => type === 'note')).toEqual([
    { type: 'note', text: expect.stringContaining('has removed the nftables tables') },
  ])
})

test('tables from an earlier saved ruleset are replaced at the next renewal', () => {
  const { round, world, open } = model()
  const saved = world.rules
  open(ten)
  round()
  Object.assign(world, { rules: saved, generation: 99 })
  round()
  expect(world.rules?.classes.get(ten)).toBe('leased')
})

test('after a transaction of another program, the rules are written once more', () => {
  const { round, world, count } = model()
  world.generation += 1
  times(200, () => round())
  expect(count('build')).toBe(1)
})

test('an earlier deadline does not cut a running lease', () => {
  const { feed, world, pass } = model()
  const before = world.endsMs.get(timers.lease)!
  feed({ type: 'allow', untilMs: Number.NEGATIVE_INFINITY })
  feed({ type: 'sync' })
  pass(100)
  expect(world.endsMs.get(timers.lease)).toBeGreaterThanOrEqual(before)
})

test('a lease that ends in the kernel just before its renewal counts once, although the core has allowed more', () => {
  const { round, world, pass, answers } = model()
  const sinceMs = world.endsMs.get(timers.lease)!
  pass(sinceMs + 10 - world.nowMs)
  expect(answers()).toBe(false)
  times(3, () => round())
  expect(answers()).toBe(true)
  expect(world.effects.filter(({ type }) => type === 'silent')).toEqual([
    { type: 'silent', addresses: [nine], sinceMs: expect.closeTo(sinceMs, -1) },
  ])
})

test('a slow host gets longer tickets; renewals that are always too late count as broken', () => {
  const { round, world, answers, state, count } = model()
  world.delaysMs.send = Array(60).fill(60)
  times(10, () => round())
  expect([answers(), whyBroken(state())]).toEqual([true, undefined])
  world.delaysMs.send = Array(100).fill(600)
  times(30, () => round())
  expect([whyBroken(state()), count('build')]).toEqual(['its renewals reach the kernel too late', 0])
})

test('a pause between two late renewals does not count as broken', () => {
  const { round, world, pass, state } = model()
  world.delaysMs.send = [1, 200, 1, 1, 1, 4_000]
  round()
  pass(5_000, () => expect(whyBroken(state())).toBeUndefined())
})

test('the last address is free of the tables before nft has deleted them', () => {
  const { feed, world, pass, answers } = model()
  world.delaysMs.build.push(2_000)
  feed({ type: 'forget', addresses: [nine] })
  feed({ type: 'sync' })
  times(300, () => pass(10, () => expect(answers()).toBe(true)))
  expect(world.rules).toBeUndefined()
})

test('no timer is shorter than two ticks, and no command makes nft read the sets of other tables', () => {
  for (const [keepaliveMs, deadtimeMs] of [
    [200, 1_000],
    [10, 1_000],
    [2_500, 12_500],
  ] as const) {
    const its = { ...timing, keepaliveMs, deadtimeMs }
    const classes = new Map([[nine, 'leased' as const]])
    const line = buildLine({ classes, versions: [1], lengthsMs: lengthsMs(its), hasFormerTimers: true })
    const lengths = [...line.matchAll(/timeout (\d+)ms/g)].map(([, ms]) => Number(ms))
    expect(Math.min(...lengths)).toBeGreaterThanOrEqual(20)
    expect(Math.max(...lengths)).toBeLessThan(60_000)
    expect(lengths).toContain(leaseMs(its))
    expect(line).not.toMatch(/(add|delete) element/)
  }
})

test('a complaint of the renewer is the reason of its failure', () => {
  const why = 'cannot send on lo: Network is down'
  expect(readRenewal([`! ${why}`, '', '', '.'])).toEqual({ why })
})

test.each([
  ['leases', '0x00010100', '0x00020200', false],
  ['timers', '0x00000001', '0x00000002', true],
])('readTable reads what nft lists, with the set %s', (set, guard, lease, hasFormerTimers) => {
  const table = readTable(`table inet tandem {
	set ${set} {
		type mark
		flags timeout
		elements = { ${guard} timeout 1m3s expires 1m2s40ms,
			     ${lease} timeout 780ms expires 312ms }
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
  expect(table.hasFormerTimers).toBe(hasFormerTimers)
})
