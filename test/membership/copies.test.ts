/** Machines with an earlier state of a node: a copy of its disk, or the node itself after it was reverted to a snapshot. */
import { describe, expect, test } from 'vitest'
import type { NodeId } from '../../src/common/types.ts'
import { newWorld, type World } from './beat-world.ts'

const bob = 'bob' as NodeId

function withCopy(nodes = ['alice', 'bob'], copyAfterMs = 5_000): World {
  const world = newWorld()
  for (const node of nodes) world.start(node, { gen: 4 })
  world.run(copyAfterMs)
  world.start('copy of bob', { self: bob, gen: 5 })
  return world
}

const saysSameName = (world: World, place: string): boolean =>
  world
    .lines(place, 'trouble')
    .some(({ code, text }) => code === 'same-name' && text.includes('another machine has the node name'))

/** A copy of the disk has the same node name and the next higher generation. */
describe('a copy of a running node', () => {
  test('is refused and reported by the peer', () => {
    const world = withCopy()
    world.run(20_000)
    expect(world.lines('alice', 'heard').every(({ heard }) => heard.gen === 4)).toBe(true)
    expect(world.lines('alice', 'trouble')).toMatchObject([{ code: 'same-name', peer: 'bob' }])
  })

  test('learns that it is a copy, even without a peer', () => {
    const world = withCopy(['bob'])
    world.run(2_100)
    expect(world.lines('copy of bob', 'twin').length).toBeGreaterThan(0)
    expect(world.lines('bob', 'twin')).toEqual([])
    expect(saysSameName(world, 'bob')).toBe(true)
    expect(saysSameName(world, 'copy of bob')).toBe(true)
  })

  test('is refused again when the original can be heard', () => {
    const world = newWorld()
    for (const node of ['alice', 'bob']) world.start(node, { gen: 4 })
    world.run(5_000)
    world.passes = from => from !== 'bob'
    world.start('copy of bob', { self: bob, gen: 5 })
    world.run(5_000)
    expect(world.lastHeard('alice')).toMatchObject({ gen: 5 })
    world.passes = () => true
    world.run(5_000)
    expect(world.lastHeard('alice')).toMatchObject({ gen: 4 })
    expect(world.lines('alice', 'trouble')).toMatchObject([{ code: 'same-name', peer: 'bob' }])
  })

  test('is not reported for a recording', () => {
    const world = newWorld()
    for (const node of ['alice', 'bob']) world.start(node, { gen: 4 })
    world.run(5_000)
    const recorded = world.machine('bob').sent.map(({ datagram }) => datagram)
    world.start('bob', { gen: 5 })
    for (const datagram of recorded) {
      world.run(500)
      world.post('bob', { type: 'datagram', datagram, link: 'bcast eth0' as never })
    }
    expect(world.lines('bob', 'twin')).toEqual([])
    expect(world.lines('bob', 'trouble')).toEqual([])
  })
})

describe('a virtual machine that was reverted to a snapshot with its memory', () => {
  function revert(afterMs: number): World {
    const world = newWorld()
    for (const node of ['alice', 'bob']) world.start(node)
    world.run(5_000)
    const snapshot = world.machine('bob').state
    world.run(afterMs)
    world.machine('bob').state = snapshot
    return world
  }

  test('is reported by the peer, which ignores its heartbeats, and is heard again after the restart that the message orders', () => {
    const world = revert(600_000)
    world.run(9_000)
    expect(world.lines('alice', 'trouble')).toEqual([])
    world.run(3_000)
    expect(world.lines('alice', 'trouble')).toMatchObject([
      { code: 'reverted', peer: 'bob', text: expect.stringContaining('type on bob: systemctl restart tandem-beat') },
    ])
    world.start('bob', { gen: 2 })
    world.run(3_000)
    expect(world.lastHeard('alice')).toMatchObject({ gen: 2 })
  })

  test('is not reported if its heartbeats soon count again', () => {
    const world = revert(4_000)
    world.run(60_000)
    expect(world.lines('alice', 'trouble')).toEqual([])
    expect(world.nowMs - world.lastHeard('alice')!.atMs).toBeLessThan(1_100)
  })
})
