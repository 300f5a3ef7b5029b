/** A healthy node keeps its address through short cuts, and through the death or pause of a peer, at whichever instant. */
import { expect, test } from 'vitest'
import { isLive } from '../../src/forecast/hosts/machine.ts'
import { act } from '../simulator/faults.ts'
import { readSetting } from '../simulator/story.ts'
import { SimulatedWorld } from '../simulator/world.ts'
import { isLong, runs } from '../size.ts'
import { seedsThatExpire } from './shortCuts.ts'

test('a renewal that gave a short lease or none is repeated soon, so an address outlasts a short cut', () => {
  expect(seedsThatExpire(runs(200))).toEqual([])
})

test.each(['pings=gateway policy=ask', 'policy=take', 'nodes=3'])(
  'an exact lease outlasts the death of a peer: %s',
  words => {
    const lost = Array.from({ length: 10 }, (_, at) => at + 1).filter(seed => {
      const times = 'keepalive=0.1 warntime=0.5 deadtime=1 lease=exact'
      const world = new SimulatedWorld(readSetting(`world seed=${seed} ${times} ${words} groups=web:10.0.0.9`))
      const { instances } = world.hosts[0]!.machine
      act(world, 'start all')
      world.run(2_000 + 31 * seed)
      act(world, 'crash beta')
      // The real lease is up to 100 ms shorter, for its ticket.
      for (const endMs = world.nowMs + 2_500; world.nowMs < endMs; world.run(world.nowMs + 10))
        if (!isLive(instances.get('10.0.0.9')!, world.nowMs + 200)) return true
      return false
    })
    expect(lost).toEqual([])
  },
)

test.each([
  ['keepalive=0.1 warntime=0.5 deadtime=1 lease=exact', 1_000],
  ['keepalive=0.25 warntime=2 deadtime=4', 4_000],
  ['keepalive=1 warntime=5 deadtime=10', 10_000],
])('an address outlasts a pause of the waiting node, whatever its length: %s', (times, deadtimeMs) => {
  const pausesMs = Array.from({ length: 60 }, (_, at) => ((at + 1) * deadtimeMs) / 50)
  const lost = pausesMs.filter((pauseMs, seed) => {
    if (!isLong && seed % 4 !== 0) return false
    const world = new SimulatedWorld(readSetting(`world seed=${seed} ${times} pings=gateway groups=web:10.0.0.9`))
    const { instances } = world.hosts[0]!.machine
    act(world, 'start alpha')
    world.run((seed * deadtimeMs) / 130) // each seed has another offset between the heartbeats of the two nodes
    act(world, 'start beta')
    world.run(3 * deadtimeMs + 37 * seed)
    act(world, 'pause node beta')
    world.after(pauseMs, () => act(world, 'resume node beta'))
    for (const endMs = world.nowMs + 3 * deadtimeMs; world.nowMs < endMs; world.run(world.nowMs + deadtimeMs / 100))
      if (!isLive(instances.get('10.0.0.9')!, world.nowMs)) return true
    return false
  })
  expect(lost).toEqual([])
})
