/**
 * Rule L9: if a healthy node can run a group and nothing forbids it, the group runs within a time limit (`limitMs`).
 *
 * The check runs twice a second, once that time has passed since the last fault or operator command. Faults may still be in effect
 * then: other nodes may be off or cut off. `outages.ts` lists what forbids a start.
 */

import type { Group, GroupName } from '../../src/common/types.ts'
import { obstacles } from '../../src/core/starting.ts'
import type { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { instancesOf, isLive } from '../../src/forecast/hosts/machine.ts'
import { isUnderWay, obliged } from './outages.ts'
import { faultsEndMs } from './schedule.ts'
import { watchSickHolders } from './sickness.ts'
import type { SimulatedWorld } from './world.ts'

const checkEveryMs = 500

export function watchServing(world: SimulatedWorld): void {
  const ranAtMs = new Map<GroupName, number>()
  const checkSickHolders = watchSickHolders(world)
  const checkAll = (): void => {
    if (world.nowMs >= faultsEndMs) return
    for (const { name } of world.files.groups)
      if (world.hosts.some(host => runs(host, name, world.nowMs)) || isUnderWay(world, name))
        ranAtMs.set(name, world.nowMs)
    if (world.nowMs - world.lastActionMs >= limitMs(world)) checkServing(world, ranAtMs)
    checkSickHolders()
    world.after(checkEveryMs, checkAll)
  }
  world.after(checkEveryMs, checkAll)
}

/**
 * The longest time for which a group may run nowhere. It covers detecting a dead node, checking whether its host is still alive,
 * stopping the group on one node and starting it on another, with one hanging agent.
 */
function limitMs({ hosts, setting }: SimulatedWorld): number {
  const deadtimeMs = Math.max(...hosts.map(({ files }) => files.timing.deadtimeMs))
  const initdeadMs = Math.max(...hosts.map(({ files }) => files.timing.initdeadMs))
  return initdeadMs + 2 * deadtimeMs + 12_000 + 8 * setting.slowestAgentMs
}

function checkServing(world: SimulatedWorld, ranAtMs: ReadonlyMap<GroupName, number>): void {
  for (const group of world.files.groups) {
    if (world.nowMs - (ranAtMs.get(group.name) ?? 0) < limitMs(world)) continue // the group may be moving now
    const able = obliged(world, group.name)
    if (able.length === 0) continue
    const why = able.map(
      host =>
        `${host.node}: ${
          obstacles(host.manager!.cluster, host.groupOf(group.name))
            .map(({ code, node }) => `${code} ${node}`)
            .join(', ') || 'no obstacle'
        }${host.manager!.cluster.standing.isolated ? ', isolated' : ''}, owner ${host.manager!.cluster.groups.get(group.name)?.assignment.owner}`,
    )
    world.rules.violated(
      'L9',
      `${group.name} runs on no node, but ${able.map(({ node }) => node).join(' and ')} could run it: ${why.join('; ')}`,
    )
  }
}

function runs(host: SimulatedHost, name: Group['name'], nowMs: number): boolean {
  const group = host.files.groups.find(one => one.name === name)
  return (
    host.powered &&
    group !== undefined &&
    instancesOf(host.machine, group).every(instance => isLive(instance, nowMs) && !instance.misreported)
  )
}
