/** Cuts the links of a simulated node for a moment, which its address must outlast. */
import { isLive } from '../../src/forecast/hosts/machine.ts'
import { act } from '../simulator/faults.ts'
import { readSetting } from '../simulator/story.ts'
import { SimulatedWorld } from '../simulator/world.ts'

/** Whether the address of alpha expires while its links are cut for that long. */
function expires(words: string, seed: number, cutMs: number): boolean {
  const world = new SimulatedWorld(readSetting(`world seed=${seed} ${words} groups=web:10.0.0.9`))
  const cuts = world.files.nodes.slice(1).map(peer => `cut alpha ${peer}`)
  act(world, 'start all')
  world.run(10_000 + 17 * seed) // each seed begins at another point between two renewals
  for (const cut of cuts) act(world, cut)
  world.after(cutMs, () => act(world, 'heal'))
  for (const endMs = world.nowMs + 4_000; world.nowMs < endMs; world.run(world.nowMs + 10))
    if (!isLive(world.hosts[0]!.machine.instances.get('10.0.0.9')!, world.nowMs)) return true
  return false
}

/** Those of the first seeds in which it expires. */
export const seedsThatExpire = (count: number): number[] =>
  Array.from({ length: count }, (_, at) => at + 1).filter(seed =>
    expires('nodes=3 keepalive=0.2 warntime=1.5 deadtime=4', seed, 1_100),
  )
