/** The ping nodes beside a made-up router, at the times of a proxy pair. */
import { beforeEach, describe, expect, test } from 'vitest'
import { holdUntil, shortestLeaseMs } from '../../../src/common/lease.ts'
import { pingLimitMs } from '../../../src/common/pingRule.ts'
import type { Timing } from '../../../src/common/types.ts'
import { openPingNodes, type PingNodes } from '../../../src/daemon/network/pingNodes.ts'
import type { Prober } from '../../../src/daemon/network/prober.ts'
import { timingOf } from '../../../src/tools/setup/times.ts'
import { type FakeClock, fakeClock } from '../../agents/fakes.ts'
import { seeded } from '../../seed.ts'

const fast = timingOf('addresses')
const address = '10.0.0.254'
const usual = {
  tripMs: 1,
  /** The least time between two echoes. */
  limitMs: 0,
  loss: 0,
  ttl: 64,
  isOnLink: true,
  passesIp: true,
  /** False: the steady pings get no echo, but further ones get an echo. */
  answersPing: true,
  answersUnicast: true,
  mayFill: true,
  hearsPeer: true,
  isMine: false,
}

let clock: FakeClock
let world: typeof usual
let notes: Map<string, string>
let heardAtMs: number
/** When the newest probe was sent that the router has answered, and what the core was told. */
let truthMs: number
let toldMs: number
let probes: number
/** The echoes that the router has sent for the prober. */
let echoes: number
let verdicts: number
let nodes: PingNodes

beforeEach(() => {
  clock = fakeClock()
  world = { ...usual }
  notes = new Map()
  heardAtMs = truthMs = toldMs = Number.NEGATIVE_INFINITY
  probes = echoes = verdicts = 0
})

function open(changes: Partial<typeof usual> = {}, timing: Timing = fast): void {
  Object.assign(world, changes)
  const random = seeded('lost packets')
  let echoedMs = Number.NEGATIVE_INFINITY
  function reply(isEcho: boolean, then: (sentAtMs: number) => void): void {
    const sentAtMs = clock.nowMs()
    if (random() < world.loss || (isEcho && (!world.passesIp || sentAtMs - echoedMs < world.limitMs))) return
    if (isEcho) echoedMs = sentAtMs
    if (random() < world.loss) return
    clock.after(world.tripMs, () => {
      truthMs = Math.max(truthMs, sentAtMs)
      then(sentAtMs)
    })
  }
  const linksMs: number[] = []
  /** The prober reads an answer when it arrives, even if this process stands still. */
  const lastLinkMs = (sentAtMs: number): number => linksMs.findLast(atMs => atMs <= sentAtMs + world.tripMs)!
  const echoOf = (sentAtMs: number, tookMs: number) => ({
    sentAtMs,
    tookMs,
    ttl: world.ttl,
    hardware: '',
    isByOther: false,
  })
  const prober: Prober = {
    once(probe, { answered }) {
      probes += 1
      const [before, { tripMs }] = [echoedMs, world]
      if (probe.how === 'echo') reply(true, sentAtMs => answered(echoOf(sentAtMs, tripMs)))
      else linksMs.push(clock.nowMs())
      if (echoedMs !== before) echoes += 1
      if (probe.how === 'link' && (probe.to === undefined || world.answersUnicast))
        reply(false, atMs => answered({ ...echoOf(lastLinkMs(atMs), 0), hardware: '02:00:00:00:00:fe' }))
    },
    repeat(_, { everyMs }, { answered }) {
      let cancel = (): void => {}
      const ping = (): void => {
        cancel = clock.after(everyMs + 4, ping)
        const { tripMs } = world
        if (world.answersPing) reply(true, sentAtMs => answered(echoOf(sentAtMs, tripMs)))
      }
      cancel = clock.after(5, ping)
      return () => cancel()
    },
    close() {},
  }
  nodes = openPingNodes({
    pings: [{ name: 'gw', addresses: [address] }],
    timing,
    prober,
    clock,
    post({ atMs }) {
      expect(atMs).toBeLessThanOrEqual(truthMs)
      toldMs = Math.max(toldMs, atMs)
    },
    notes: { read: name => notes.get(name), write: async (name, text) => void notes.set(name, text) },
    trouble: text => void (/have gaps/.test(text) && verdicts++),
    onVerdict() {},
    isMine: () => world.isMine,
    linkTo: () => (world.isOnLink ? { device: 'eth0', from: '10.0.0.1' } : undefined),
    mayFill: () => world.mayFill,
    heardAtMs: () => heardAtMs,
  })
}

/** Lets the time pass, and returns the greatest age that the newest answer had for the core. */
async function pass(ms: number): Promise<number> {
  let oldestMs = 0
  for (let passedMs = 0; passedMs < ms; passedMs += 20) {
    if (world.hearsPeer && passedMs % 100 === 0) heardAtMs = clock.nowMs()
    await clock.advance(20)
    oldestMs = Math.max(oldestMs, clock.nowMs() - toldMs)
  }
  return oldestMs
}

test.each(['addresses', 'withoutData', 'usual'] as const)('times "%s": within the limit, a lease can be had', pace => {
  const timing = timingOf(pace)
  const silent = [{ heardAtMs: Number.NEGATIVE_INFINITY, safeUntilMs: 0 }]
  expect(pingLimitMs(timing)).toBeLessThanOrEqual(timing.warntimeMs)
  expect(holdUntil(silent, timing, 0, -pingLimitMs(timing))).toBeGreaterThanOrEqual(shortestLeaseMs(timing))
})

test.each(['addresses', 'withoutData', 'usual'] as const)('times "%s": a good router gets only pings', async pace => {
  open({}, timingOf(pace))
  await pass(30_000)
  expect(probes).toBe(0)
})

test.each([
  ['limited', { limitMs: 1_000 }, 8],
  ['lossy', { loss: 0.1 }, 8],
  ['lossy and behind a router', { loss: 0.1, isOnLink: false }, 8],
  ['slow', { tripMs: 300 }, 15],
])('a router that is %s leaves no gap, also when the peer falls silent', async (_, changes, perSecond) => {
  open(changes)
  await pass(3_000)
  expect(await pass(30_000)).toBeLessThan(500)
  expect(probes / 33).toBeLessThan(perSecond)
  world.hearsPeer = false
  expect(await pass(30_000)).toBeLessThan(500)
  expect(verdicts).toBe(0)
})

test.each([
  ['good', {}],
  ['limited', { limitMs: 1_000 }],
  ['limited, and answers only further pings,', { limitMs: 1_000, answersPing: false }],
  ['slow', { tripMs: 300 }],
])('a router that is %s is neither poor nor lost after this process has stood still', async (_, changes) => {
  open(changes)
  await pass(3_000)
  for (const stallMs of [700, 3_000, 13_000, 700, 3_000, 13_000]) {
    // The worst moment: an answer is on its way.
    for (let ms = 0, before = echoes; ms < 3_000 && echoes === before; ms += 1) {
      heardAtMs = clock.nowMs()
      await clock.advance(1)
    }
    clock.stall(stallMs)
    heardAtMs = clock.nowMs()
    await pass(1_500)
    expect(await pass(3_000)).toBeLessThan(500)
  }
  expect(verdicts).toBe(0)
})

test('a survivor goes on when the router ends its echoes', async () => {
  open({ hearsPeer: false })
  await pass(3_000)
  world.passesIp = false
  expect(await pass(60_000)).toBeLessThan(500)
})

test('after a reload, a limited router leaves no gap', async () => {
  open({ limitMs: 1_000 })
  await pass(3_000)
  nodes.close()
  open({ hearsPeer: false, passesIp: false })
  heardAtMs = clock.nowMs()
  expect(await pass(1_500)).toBeLessThan(500)
})

describe('a node that gets no more IP packets', () => {
  test.each([
    ['a good router: at once', {}, 0],
    ['a limited router: after 4 s', { limitMs: 1_000 }, 4_000],
    ['a limited router, if the peer would not find the node: at once', { limitMs: 1_000, mayFill: false }, 0],
  ])('loses %s', async (_, changes, afterMs) => {
    open(changes)
    await pass(5_000)
    const cutMs = clock.nowMs()
    Object.assign(world, { passesIp: false, hearsPeer: false })
    await pass(60_000)
    expect(toldMs).toBeLessThanOrEqual(cutMs + afterMs)
  })

  test('loses the router also if heartbeats come over another cable', async () => {
    open()
    await pass(5_000)
    world.passesIp = false
    expect(await pass(6_000)).toBeGreaterThan(1_900)
  })
})

test.each([
  ['is behind a router', { isOnLink: false }],
  ['is behind proxy ARP', { ttl: 63 }],
  ['answers only from the cache of a switch', { answersUnicast: false }],
])('a limited ping node that %s is too poor, steadily and over a reload, until it is better', async (_, changes) => {
  open({ limitMs: 1_000, ...changes })
  await pass(5_000)
  expect(nodes.whyTooPoor()).toMatch(/ping node gw have gaps of 1\.[01] s, and these times allow 0\.5 s/)
  await pass(60_000)
  expect(verdicts).toBe(1)
  expect(probes / 65).toBeLessThan(27)
  nodes.close()
  open()
  expect(nodes.whyTooPoor()).toBeDefined()
  world.limitMs = 0
  await pass(15_000)
  expect(nodes.whyTooPoor()).toBeUndefined()
})

test.each([
  [{}, false],
  [{ limitMs: 1_000 }, false],
  [{ limitMs: 1_000, isOnLink: false }, true],
])('the trial of %j after a second, and after a reload', async (changes, isOnTrial) => {
  open(changes)
  await pass(200)
  expect(nodes.isOnTrial()).toBe(true)
  await pass(1_000)
  expect(nodes.isOnTrial()).toBe(isOnTrial)
  nodes.close()
  open()
  await pass(200)
  expect(nodes.isOnTrial()).toBe(isOnTrial)
})

test('a limited ping node is not too poor because the way to it was unknown for a moment, as without carrier', async () => {
  open({ limitMs: 1_000, isOnLink: false })
  await pass(600)
  world.isOnLink = true
  await pass(8_000)
  expect([nodes.whyTooPoor(), verdicts]).toEqual([undefined, 0])
})

test('the gaps before the first answer to ARP do not count against a limited ping node', async () => {
  open({ limitMs: 1_000, isOnLink: false })
  await pass(3_500)
  world.isOnLink = true
  await pass(2_000)
  expect([nodes.whyTooPoor(), nodes.gapMs() < 500]).toEqual([undefined, true])
})

test('a router that restarts is not too poor, and gets few probes meanwhile', async () => {
  open()
  await pass(3_000)
  world.loss = 1
  await pass(60_000)
  expect(probes / 60).toBeLessThan(4)
  world.loss = 0
  await pass(3_000)
  expect([verdicts, nodes.gapMs() < 500]).toEqual([0, true])
})

test('an address of this host is not probed', async () => {
  open({ isMine: true })
  await pass(3_000)
  expect([probes, toldMs]).toEqual([0, Number.NEGATIVE_INFINITY])
})

test('answers that were held up by one outage, and then come together, are one gap', async () => {
  open({ isOnLink: false })
  await pass(5_000)
  const endMs = clock.nowMs() + 3_000
  while (clock.nowMs() < endMs) {
    world.tripMs = Math.round(0.9 * (endMs - clock.nowMs()))
    await pass(100)
  }
  world.tripMs = 1
  await pass(1_000)
  expect([nodes.whyTooPoor(), verdicts]).toEqual([undefined, 0])
})
