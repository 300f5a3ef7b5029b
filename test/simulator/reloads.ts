/**
 * Simulates administrators who change the files back and forth, on one node after the other, while they move groups and programs
 * are killed. All safety rules must hold, and the service address must never be down for longer than a fail-over takes.
 */
import { isLive } from '../../src/forecast/hosts/machine.ts'
import { between, chance, pick, type Random, randomFor } from '../../src/forecast/hosts/random.ts'
import type { Setting } from '../../src/forecast/hosts/setting.ts'
import { act } from './faults.ts'
import { readSetting } from './story.ts'
import { SimulatedWorld } from './world.ts'

const address = '10.0.0.1'
const edits = ['', 'warntime=1.2 deadtime=3', 'keepalive=0.1', 'policy=ask pings=gateway', 'move=disk::db>web']
/** The longest deadtime in these files. */
const failOverMs = 3_000

const clusterOf = (seed: number, random: Random): Setting =>
  readSetting(
    `world seed=${seed} nodes=${pick(random, [2, 3])} failback=${pick(random, ['on', 'off'])} keepalive=0.2 warntime=0.8 ` +
      `deadtime=2 groups=web:${address},disk::a,disk::web;db@beta:10.0.0.2,disk::b,disk::db`,
  )

/** Changes the files of one node and reloads them. At about the same time, something happens on another node. */
function changeOneNode(world: SimulatedWorld, original: SimulatedWorld['files'], random: Random): void {
  const { node } = pick(random, world.hosts)
  const other = pick(
    random,
    original.nodes.filter(one => one !== node),
  )
  world.host(node).filesOnDisk = original
  const edit = chance(random, 0.25) ? edits.at(-1) : pick(random, edits)
  if (edit) act(world, `edit ${node} ${edit}`)
  const event = pick(random, [
    `order ${other} takeover all`,
    `order ${other} give-away all`,
    `order ${other} move web ${node}`,
    `kill manager ${other}`,
    `kill beat ${other}`,
    'clock',
  ])
  for (const words of [`reload ${node}`, event]) world.after(between(random, 0, 400), () => act(world, words))
  world.run(world.nowMs + between(random, 1_500, 2_000))
}

/** Plays 20 changes, and returns the longest time in which no node had the address. Throws if a safety rule is violated. */
function longestOutageMs(seed: number): number {
  const random = randomFor(seed, 'reloads')
  const world = new SimulatedWorld(clusterOf(seed, random))
  const original = world.files
  act(world, 'start all')
  world.run(8_000)
  let [heldAtMs, longestMs] = [world.nowMs, 0]
  const watch = (): void => {
    const instances = world.hosts.flatMap(({ machine }) => machine.instances.get(address) ?? [])
    if (instances.some(instance => isLive(instance, world.nowMs))) heldAtMs = world.nowMs
    longestMs = Math.max(longestMs, world.nowMs - heldAtMs)
    world.after(50, watch)
  }
  watch()
  for (let change = 0; change < 20; change++) changeOneNode(world, original, random)
  world.run(world.nowMs + 2 * failOverMs) // the files still differ: the address must come back without their repair
  return longestMs
}

/** Those of the first seeds that have a longer outage. */
export const seedsWithOutage = (count: number): number[] =>
  Array.from({ length: count }, (_, at) => at + 1).filter(seed => longestOutageMs(seed) > failOverMs)
