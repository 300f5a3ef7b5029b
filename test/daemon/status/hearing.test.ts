import { describe, expect, test } from 'vitest'
import type { LinkName, NodeId } from '../../../src/common/types.ts'
import { type Cluster, nothingSaved } from '../../../src/core/state.ts'
import { boot, step } from '../../../src/core/step.ts'
import { hearingOf, noPeerHeard } from '../../../src/daemon/status/hearing.ts'
import { hearing } from '../../../src/membership/beatStats.ts'
import type { HearingStatus } from '../../../src/protocol/status.ts'
import { beta, pair } from '../../core/config.ts'
import { newWorld, quiet, timing, type World } from '../../membership/beat-world.ts'

const names = ['alice', 'bob', 'carol', 'dave'] as NodeId[]

/** That many beats that have heard each other for long. */
function cluster(size: number): World {
  const world = newWorld()
  for (const place of names.slice(0, size)) world.start(place, { nodes: names.slice(0, size) })
  world.run(20_500)
  return world
}

function seenBy(world: World, self: string, warntimeMs = timing.warntimeMs): HearingStatus {
  const { state } = world.machine(self)
  const heard = JSON.parse(JSON.stringify(hearing(state, world.nowMs)))
  const nodes = state.config!.nodes
  return hearingOf({
    self: self as NodeId,
    nodes,
    timing: { ...timing, warntimeMs },
    forMs: world.nowMs,
    hearing: heard,
    ears: { device: 'eth0', port: 694 },
  })
}
/** One line a row: `alice: bob hears, carol deaf`, or `dave: ?`. */
const told = ({ rows }: HearingStatus): string[] =>
  rows.map(
    ({ listener, known, hears }) =>
      `${listener}: ${known ? hears.map(({ node, state }) => `${node} ${state}`).join(', ') : '?'}`,
  )
const cuts = ({ cuts }: HearingStatus): string[] =>
  cuts.map(({ kind, deaf, unheard }) => `${kind} ${deaf.join('+')} < ${unheard.join('+')}`)

/** Cuts one direction. */
const cut = (world: World, ...ways: readonly string[]): void => {
  world.passes = (from, to) => !ways.includes(`${from}>${to}`)
}

describe('which node hears which', () => {
  test('all nodes hear each other', () => {
    const seen = seenBy(cluster(3), 'alice')
    expect(told(seen)).toEqual([
      'alice: bob hears, carol hears',
      'bob: alice hears, carol hears',
      'carol: alice hears, bob hears',
    ])
    expect(seen.cuts).toEqual([])
    expect(seen.rows[0]!.hears[0]!.lastS).toBeCloseTo(0.5, 1)
  })

  test('heartbeats in one direction only: the listener is late first, and deaf after deadtime', () => {
    const world = cluster(2)
    cut(world, 'alice>bob')
    world.run(5000)
    expect(told(seenBy(world, 'alice'))).toEqual(['alice: bob hears', 'bob: alice late'])
    expect(seenBy(world, 'alice').cuts).toEqual([])
    world.run(7000)
    const seen = seenBy(world, 'alice')
    expect(told(seen)).toEqual(['alice: bob hears', 'bob: alice deaf'])
    expect(seen.cuts).toMatchObject([
      { kind: 'one-way', text: 'bob does not hear alice, but alice hears bob: heartbeats pass in one direction only' },
    ])
    expect(seen.cuts[0]!.fix).toMatch(/what leaves alice .*what arrives at bob .*tcpdump -ni eth0 udp port 694/)
    // Nothing of alice arrives there: for bob it may as well be dead.
    expect(told(seenBy(world, 'bob'))).toEqual(['alice: ?', 'bob: alice silent'])
    expect(seenBy(world, 'bob').cuts).toEqual([])
  })

  test('a third node shows the deaf node that the other one is alive', () => {
    const world = cluster(3)
    cut(world, 'alice>bob')
    world.run(12_000)
    expect(cuts(seenBy(world, 'alice'))).toEqual(['one-way bob < alice'])
    expect(cuts(seenBy(world, 'carol'))).toEqual(['one-way bob < alice'])
    const seen = seenBy(world, 'bob')
    expect(told(seen)).toEqual(['alice: ?', 'bob: alice deaf, carol hears', 'carol: alice hears, bob hears'])
    expect(seen.cuts).toMatchObject([
      { kind: 'untold', text: expect.stringMatching(/^bob does not hear alice, but alice is alive: carol hears it$/) },
    ])
  })

  test('two nodes do not hear each other, but a third one hears both', () => {
    const world = cluster(3)
    cut(world, 'alice>bob', 'bob>alice')
    world.run(12_000)
    expect(cuts(seenBy(world, 'carol'))).toEqual(['both-ways alice < bob'])
    expect(seenBy(world, 'carol').cuts[0]!.text).toBe(
      'alice and bob do not hear each other, but both are alive: no heartbeats pass between them',
    )
    expect(cuts(seenBy(world, 'alice'))).toEqual(['untold alice < bob'])
  })

  test('a node that no other hears, and one that hears no other, is named once', () => {
    const unheard = cluster(4)
    cut(unheard, 'alice>bob', 'alice>carol', 'alice>dave')
    unheard.run(12_000)
    const [heardByNone] = seenBy(unheard, 'alice').cuts
    expect(cuts(seenBy(unheard, 'alice'))).toEqual(['one-way bob+carol+dave < alice'])
    expect(heardByNone!.text).toBe(
      'bob, carol and dave do not hear alice, but alice hears them: heartbeats pass in one direction only',
    )
    expect(heardByNone!.fix).toMatch(/^check what leaves alice/)
    const deaf = cluster(4)
    cut(deaf, 'bob>alice', 'carol>alice', 'dave>alice')
    deaf.run(12_000)
    const [hearsNone] = seenBy(deaf, 'bob').cuts
    expect(hearsNone!.text).toBe(
      'alice does not hear bob, carol and dave, but they hear alice: heartbeats pass in one direction only',
    )
    expect(hearsNone!.fix).toMatch(/^check what arrives at alice/)
  })

  test('a node that has never heard this one, because of a firewall for example', () => {
    const world = newWorld()
    cut(world, 'alice>bob')
    for (const place of ['alice', 'bob']) world.start(place)
    world.run(9_000)
    expect(cuts(seenBy(world, 'alice'))).toEqual([])
    world.run(3_000)
    expect(cuts(seenBy(world, 'alice'))).toEqual(['one-way bob < alice'])
  })
})

describe('no cut is reported', () => {
  test('for a death, at any time and whichever datagram was the last', () => {
    for (const lastTo of ['alice', 'bob', 'nobody']) {
      const world = cluster(4)
      world.passes = (from, to) => from !== 'dave' || to === lastTo
      world.run(1900)
      world.kill('dave')
      for (let ms = 0; ms < 20_000; ms += 100) {
        world.run(100)
        for (const self of ['alice', 'bob', 'carol']) {
          expect(seenBy(world, self).cuts).toEqual([])
          expect(seenBy(world, self, 9_900).cuts).toEqual([])
        }
      }
      expect(told(seenBy(world, 'alice'))[0]).toBe('alice: bob hears, carol hears, dave silent')
    }
  })

  test('for a start, a restart and a pause', () => {
    const world = cluster(3)
    const look = (ms: number, ...from: readonly string[]): void => {
      for (let at = 0; at < ms; at += 100) {
        world.run(100)
        for (const self of from) expect(seenBy(world, self).cuts).toEqual([])
      }
    }
    world.kill('carol')
    look(15_000, 'alice', 'bob')
    world.start('carol', { nodes: names.slice(0, 3), gen: 2 })
    look(3_000, 'alice', 'bob', 'carol')
    world.machine('bob').pausedUntilMs = world.nowMs + 15_000
    look(15_000, 'alice', 'carol')
    look(15_000, 'alice', 'bob', 'carol')
  })
})

const ears = { listening: ['bcast eth0 (10.0.0.255:694)'], refused: { 'wrong-key': 4 }, device: 'eth0', port: 694 }
const fresh = (): Cluster => boot(pair, nothingSaved, 0)

describe('a node that hears no peer', () => {
  test('reports after three keepalives where it listens, what it has received, and what to type', () => {
    expect(noPeerHeard(fresh(), 3_000, ears)).toBeUndefined()
    const { text, fix } = noPeerHeard(fresh(), 3_001, ears)!
    expect(text).toBe(
      'no heartbeat from beta has arrived since tandemd started; this node listens on bcast eth0 (10.0.0.255:694); refused datagrams: 4 wrong-key',
    )
    expect(fix).toContain('tcpdump -ni eth0 udp port 694')
  })

  test('reports nothing once it has heard a peer, even if that is dead now', () => {
    const heard = {
      from: beta,
      gen: 1,
      boot: 'b',
      seq: 1,
      atMs: 10,
      link: 'bcast eth0' as LinkName,
      echoedSentAtMs: 5,
      managerAgeMs: 0,
      saidAtMs: 10,
      deadtimeMs: 0,
      keepaliveMs: 1_000,
      realtime: false,
      report: quiet,
    }
    const [core] = step(fresh(), { type: 'heard', heard }, 10)
    expect(noPeerHeard(core, 60_000, ears)).toBeUndefined()
  })

  test('reports if no datagram has arrived, and if no link is open', () => {
    expect(noPeerHeard(fresh(), 9_000, { ...ears, refused: {} })!.text).toContain('no datagram has arrived')
    expect(noPeerHeard(fresh(), 9_000, { ...ears, listening: [] })!.text).toContain('no link is open')
  })
})

test('authkeys is not blamed while heartbeats may wait unread', () => {
  expect(noPeerHeard(fresh(), 9_000, ears)).toBeDefined()
  expect(noPeerHeard(fresh(), 9_000, { ...ears, isBehind: true })).toBeUndefined()
})
