import { describe, expect, test } from 'vitest'
import { echoesAfter, hearing, type PeerHearing } from '../../src/membership/beatStats.ts'
import { newWorld, timing, type World } from './beat-world.ts'

const pair = (): World => {
  const world = newWorld()
  world.start('alice')
  world.start('bob')
  return world
}
const words = (world: World, place: string): readonly PeerHearing[] =>
  hearing(world.machine(place).state, world.nowMs).words

describe('the list of nodes that a peer hears', () => {
  test('contains the age of each last heartbeat', () => {
    const world = pair()
    world.run(5500)
    const [word] = words(world, 'alice')
    expect(word).toMatchObject({ node: 'bob', proven: true, ageMs: 499, hears: [{ node: 'alice' }] })
    expect(word!.hears![0]!.ageMs).toBe(1000 - world.delayMs) // both nodes send at the same instant
    expect(word!.forMs).toBeGreaterThan(4900)
  })

  test('is known even if the peer does not hear this node', () => {
    const world = pair()
    world.run(5500)
    world.passes = from => from !== 'alice'
    world.run(20_000)
    expect(words(world, 'alice')[0]!.hears).toEqual([{ node: 'alice', ageMs: 19_999 }])
    expect(words(world, 'bob')[0]!.ageMs).toBe(20_499)
  })

  test('is marked as unproven if the peer has never heard this start', () => {
    const world = pair()
    world.run(5500)
    world.passes = from => from !== 'alice'
    world.start('alice')
    world.run(5000)
    expect(words(world, 'alice')).toMatchObject([{ node: 'bob', proven: false, hears: [] }])
    world.passes = () => true
    world.run(2000)
    expect(words(world, 'alice')).toMatchObject([{ node: 'bob', proven: true, hears: [{ node: 'alice' }] }])
  })

  test('is not replaced by a recording while it is recent', () => {
    const world = pair()
    world.run(2500)
    const recorded = world.machine('bob').sent[0]!.datagram
    const before = world.machine('alice').state.peers[0]!.lastEchoes!
    const afterMs = (ms: number) => echoesAfter(before, recorded, false, timing.warntimeMs, before.atMs + ms)
    expect(afterMs(2999)).toBe(before)
    expect(afterMs(3000)).toMatchObject({ proven: false, atMs: before.atMs + 3000, sinceMs: before.atMs + 3000 })
  })

  test('counts from the beginning after a new start or a gap', () => {
    const world = pair()
    world.run(5500)
    world.kill('bob')
    world.run(1000)
    world.start('bob', { gen: 2 })
    world.run(1500)
    expect(words(world, 'alice')[0]!.forMs).toBeLessThan(1500)
    world.machine('bob').pausedUntilMs = world.nowMs + 4000
    world.run(6000)
    expect(words(world, 'alice')[0]!.forMs).toBeLessThan(2000)
  })
})
