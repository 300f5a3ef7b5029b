/** Plays seeds of the fencing simulation, and counts the results. See README.md. */

import { advisedTurnMs, usualTurnMs } from '../../src/common/fenceTurn.ts'
import type { GroupName, NodeId } from '../../src/common/types.ts'
import { chance, pick, randomFor } from '../../src/forecast/hosts/random.ts'
import type { Setting } from '../../src/forecast/hosts/setting.ts'
import { Violation } from '../simulator/law.ts'
import { type DeviceFault, slowestOffMs } from './devices.ts'
import { type Result, Round } from './round.ts'
import { FencedWorld } from './world.ts'

const roundsPerSeed = 12

export interface Sum {
  /** Numbers of rounds by outcome. The key is `all`, `any faulty device`, or a kind of cluster, incident, twist or fault. */
  readonly rows: Record<string, Partial<Record<Result['outcome'], number>>>
  readonly violations: { readonly seed: number; readonly text: string }[]
}

export const nothing = (): Sum => ({ rows: {}, violations: [] })

export interface PlayOptions {
  readonly log?: (line: string) => void
  /** The fault that all devices get. */
  readonly forced?: DeviceFault
  /** Pairs get the `fence_turn` that `tandem fence prove` advises for good devices. */
  readonly isShort?: boolean
}

export async function playSeed(seed: number, sum: Sum, { log, forced, isShort }: PlayOptions = {}): Promise<void> {
  const setting = isShort ? withShortTurn(settingOf(seed)) : settingOf(seed)
  const world = new FencedWorld(setting)
  const cluster = setting.witness ? 'pair with witness' : setting.nodes.length > 2 ? 'three nodes' : 'pair'
  world.transcript = log
  world.log(`${cluster}, ${setting.pings.length} ping nodes, ${JSON.stringify(setting.timing)}`)
  try {
    for (let nth = 0; nth < roundsPerSeed; nth++) {
      const { outcome, incident, twist, faults } = await new Round(world, randomFor(seed, `round ${nth}`)).play(forced)
      const keys = ['all', `cluster: ${cluster}`, `incident: ${incident}`, ...faults.map(fault => `device: ${fault}`)]
      if (faults.length > 0) keys.push('any faulty device')
      if (twist !== undefined) keys.push(`meanwhile: ${twist}`)
      for (const key of keys) sum.rows[key] = { ...sum.rows[key], [outcome]: (sum.rows[key]?.[outcome] ?? 0) + 1 }
    }
  } catch (error) {
    if (!(error instanceof Violation)) throw error
    sum.violations.push({ seed, text: error.message })
  }
}

function withShortTurn(setting: Setting): Setting {
  const wiring = [...new FencedWorld(setting).devices.lines.values()][0]!
  const offMs = slowestOffMs * Math.max(...wiring.map(line => line.length))
  const fenceTurnMs = advisedTurnMs(offMs, wiring.length, setting.timing.keepaliveMs)
  return setting.nodes.length === 2 && fenceTurnMs < usualTurnMs ? { ...setting, fenceTurnMs } : setting
}

export function settingOf(seed: number): Setting {
  const random = randomFor(seed, 'fenced cluster')
  const nodes = ['alpha', 'beta', 'gamma'].slice(0, chance(random, 0.88) ? 2 : 3) as NodeId[]
  const witness = nodes.length > 2 && chance(random, 0.5) ? pick(random, nodes) : undefined
  const homes = nodes.filter(node => node !== witness)
  const [keepaliveMs, warntimeMs, deadtimeMs] = pick(random, [
    [1_000, 3_000, 10_000],
    [2_000, 5_000, 10_000],
    [2_000, 5_000, 15_000],
    [3_000, 6_000, 15_000],
    [5_000, 10_000, 30_000],
    [5_000, 10_000, 25_000],
  ] as const)
  const disk = (name: string) => ({ name: `disk::${name}`, agent: 'disk', args: [], address: false })
  const groups = [
    { name: 'db' as GroupName, homes, resources: [disk('r0')] },
    {
      name: 'web' as GroupName,
      homes: homes.toReversed(),
      resources: [disk('r1'), { name: '10.0.0.9', agent: 'IPaddr2', args: [], address: true }],
    },
  ]
  return {
    seed,
    nodes,
    ...(witness && { witness }),
    links: ['eth0'],
    timing: { keepaliveMs, warntimeMs, deadtimeMs, initdeadMs: 2 * deadtimeMs },
    groups: groups.slice(0, pick(random, [1, 2])),
    autoFailback: false,
    fencing: true,
    splitPolicy: 'take',
    pings: chance(random, 0.15) ? ['gateway'] : [],
    deadpingMs: deadtimeMs,
    ipfail: false,
    slowestAgentMs: 200,
  }
}
