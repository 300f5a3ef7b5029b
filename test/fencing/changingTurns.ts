/**
 * Changes `fence_turn` on one node or both, restarts parts of them, and cuts the links at the worst moments. No device obeys, so
 * both nodes send orders through all their turns, and the rule "race" of `devices.ts` finds each overlap.
 */
import type { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { between, chance, pick, type Random, randomFor } from '../../src/forecast/hosts/random.ts'
import { act } from '../simulator/faults.ts'
import { Violation } from '../simulator/law.ts'
import { type Sum, settingOf } from './main.ts'
import { FencedWorld } from './world.ts'

export { nothing } from './main.ts'

const roundsPerSeed = 6
const turnsMs = [undefined, undefined, 5_000, 9_000, 14_000, 20_000, 29_000]

export async function playSeed(seed: number, sum: Sum, { log }: { log?: (line: string) => void } = {}): Promise<void> {
  const setting = settingOf(seed)
  if (setting.nodes.length > 2) return
  const world = new FencedWorld(setting)
  world.transcript = log
  try {
    world.devices.switchAllOn()
    for (let nth = 0; nth < roundsPerSeed; nth++) await play(world, randomFor(seed, `turns ${nth}`))
  } catch (error) {
    if (!(error instanceof Violation)) throw error
    sum.violations.push({ seed, text: error.message })
  }
}

async function play(world: FencedWorld, random: Random): Promise<void> {
  const { devices, hosts, setting } = world
  const { keepaliveMs, deadtimeMs } = setting.timing
  const write = (host: SimulatedHost, fenceTurnMs: number | undefined): void => {
    world.log(`${host.node}: fence_turn ${fenceTurnMs ?? 'is removed'}`)
    host.filesOnDisk = { ...host.filesOnDisk, fenceTurnMs }
  }
  act(world, 'heal')
  devices.repair()
  for (const device of devices.all) devices.spoil(device, 'does nothing')
  await world.pass(deadtimeMs)
  const commonMs = pick(random, turnsMs)
  for (const host of hosts) {
    write(host, chance(random, 0.85) ? commonMs : pick(random, turnsMs))
    act(world, `reload ${host.node}`)
  }
  await world.pass(deadtimeMs)

  const [one, other] = chance(random, 0.5) ? hosts : hosts.toReversed()
  const change = (): void => {
    const host = pick(random, hosts)
    write(host, pick(random, [commonMs, ...turnsMs]))
    act(world, `${pick(random, ['reload', 'reload', 'kill manager'])} ${host.node}`)
  }
  const steps = [
    () => act(world, `cut ${one!.node} > ${other!.node}`),
    () => act(world, `cut ${one!.node} ${other!.node}`),
  ]
  for (let left = pick(random, [0, 1, 1, 2, 3]); left > 0; left--) steps.splice(pick(random, [0, 1, 1, 2]), 0, change)
  for (const step of steps) {
    step()
    await world.pass(between(random, 0, 1.5 * keepaliveMs))
  }
  await world.pass(deadtimeMs + 130_000)
}
