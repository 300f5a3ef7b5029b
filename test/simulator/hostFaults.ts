/** Faults that a schedule does to the resources, the processes, the disk and the cables of one simulated host. */

import { type Group, type GroupName, isHealthCheck, type NodeId } from '../../src/common/types.ts'
import { staysUnbroken } from '../../src/core/counters.ts'
import { whyRefused } from '../../src/core/newFiles.ts'
import { afterBoot, shifted } from '../../src/forecast/hosts/disk.ts'
import type { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { end, instancesOf, isHeld, isLive } from '../../src/forecast/hosts/machine.ts'
import { between, chance } from '../../src/forecast/hosts/random.ts'
import type { ServiceNetwork } from '../../src/forecast/hosts/serviceNetwork.ts'
import type { SimHost, World } from '../../src/forecast/hosts/types.ts'

/** Removes the pid files of the services of that group. Returns false if none of them runs. */
export function losePidFiles({ machine, world }: SimHost, group: Group): boolean {
  const running = instancesOf(machine, group).filter(
    (one, at) => !group.resources[at]!.address && !isHealthCheck(group.resources[at]!) && isHeld(one, world.nowMs),
  )
  for (const instance of running) instance.lostPid = true
  return running.length > 0
}

export function repairPidFiles({ machine }: SimHost): void {
  for (const instance of machine.instances.values()) instance.lostPid = false
}

/** The longest time between two checks of the same resource. */
const longestCheckMs = 10_000

/** Makes a running resource fail. With `forGood` also after each restart on this host. Returns false if it had no effect. */
export function failResource(host: SimHost, name: GroupName, at: number, forGood: boolean): boolean {
  if (forGood) host.agents.failing.add(`${name}/${at}`)
  const was = endIfHeld(host, name, at)
  if (was || forGood) checkLater(host, name, at)
  return was || forGood
}

function endIfHeld(host: SimHost, name: GroupName, at: number): boolean {
  const instance = instancesOf(host.machine, host.groupOf(name))[at]
  if (instance === undefined || !isHeld(instance, host.world.nowMs)) return false
  end(instance)
  return true
}

/** Simulates the status checks of a failed resource. Repeats until the manager has noticed and the resource stops failing. */
function checkLater(host: SimHost, group: GroupName, at: number): void {
  const { agents, machine, random, world } = host
  world.after(between(random, 50, longestCheckMs), () => {
    if (!host.powered) return
    const isFailing = agents.failing.has(`${group}/${at}`)
    if (isFailing && chance(random, 0.7)) endIfHeld(host, group, at)
    const { manager } = host
    const run = manager?.cluster.groups.get(group)?.run
    const instance = instancesOf(machine, host.groupOf(group))[at]
    const isDown = instance === undefined || !isLive(instance, world.nowMs)
    const isUnnoticed = run !== undefined && run.up > at && host.groupOf(group).resources.length > at && isDown
    if (isUnnoticed && run.job === undefined && manager?.paused === false)
      host.feed({ type: 'resource-failed', group, at, why: 'it does not run' })
    if (isFailing || isUnnoticed) checkLater(host, group, at)
  })
}

/**
 * Performs `state NODE HOW`. Returns false if it has no effect.
 *
 * - `ok`, `full`, `hangs`: the condition of the disk.
 * - `backup` makes a backup. `restored` puts it back, and `copied OTHER` takes the folder of another node; the node must be off.
 * - `lost` deletes the folder. So does `gone`, even if the folder holds pledges.
 */
export function changeDisk(host: SimHost, how: string, other: SimHost | undefined): boolean {
  const { disk } = host
  if (how === 'ok' || how === 'full' || how === 'hangs') setCondition(host, how)
  else if (how === 'backup') disk.backup = afterBoot(disk)
  else {
    const contents = how === 'restored' ? disk.backup : other?.disk
    if ((how !== 'gone' && hasPledges(host)) || (contents !== undefined && host.powered)) return false
    Object.assign(disk, afterBoot(contents ?? { saved: undefined, gen: 0 }))
    host.world.rules.diskLost?.(host)
  }
  return true
}

/** `old-clock NODE SECONDS`: the node is off, and will boot with a wall clock that is behind. So its orders seem to last longer. */
export function setClockBack({ disk, powered }: SimHost, byMs: number, isOlder: boolean): boolean {
  if (powered || disk.saved?.suspension === undefined) return false
  // Without details, a peer cannot tell that the ends are a guess.
  disk.saved = shifted({ ...disk.saved, suspension: { ...disk.saved.suspension, isGuess: !isOlder } }, byMs)
  return true
}

/**
 * True if the node has saved a pledge to its peers not to take over their groups. If it forgot that pledge, a group could run on
 * two nodes.
 */
function hasPledges({ disk: { saved }, world }: SimHost): boolean {
  const { disarmedEndMs = 0, maintainedEndMs = 0, boundEndMs = 0 } = saved?.suspension ?? {}
  return Boolean(saved?.pledgedTo?.length) || Math.max(disarmedEndMs, maintainedEndMs, boundEndMs) > world.nowMs
}

interface Networks extends Pick<World, 'network' | 'hosts'> {
  readonly serviceNetwork: ServiceNetwork
}

/** Cuts a node from heartbeat links, service network and ping nodes, or restores all of them. */
export function unplug(world: Networks, node: NodeId, on: boolean): void {
  for (const other of world.serviceNetwork.othersOf(node)) world.network.cut(node, other, undefined, on)
  blockIncoming(world, node, on)
}

/** Blocks or unblocks all traffic to a node. The other nodes still receive its heartbeats. */
export function blockIncoming({ network, serviceNetwork }: Networks, node: NodeId, on: boolean): void {
  const others = serviceNetwork.othersOf(node)
  for (const other of others) network.cut(other, node, undefined, on)
  for (const name of [...others, ...serviceNetwork.pingNodes]) serviceNetwork.cut(node, name, on)
}

export function killBeat(host: SimulatedHost): void {
  if (host.beat === undefined) return
  host.beat = undefined
  host.world.rules.beatListens?.(host, false)
  host.restartSoon(() => host.connect())
}

/** Simulates `tandem reload`: a new manager adopts the running resources. Returns the reason if the reload is refused. */
export function reload(host: SimulatedHost): string | undefined {
  const { filesOnDisk, machine, manager, node, world } = host
  if (manager === undefined || manager.paused || manager.busy) return 'no manager answers'
  if (!filesOnDisk.nodes.includes(node)) return 'this node is not in ha.cf'
  const why = whyRefused(manager.cluster, { self: node, ...filesOnDisk }, host.localMs)
  if (why !== undefined) return why
  world.rules.managerEnded(host)
  host.manager = undefined
  for (const instance of machine.instances.values()) instance.renewed = false
  host.startManager({
    wasUnbroken: staysUnbroken(manager.cluster, { witness: manager.cluster.config.witness, ...filesOnDisk }),
  })
  return undefined
}

export function setTools({ serviceNetwork }: Networks, node: NodeId, how: string | undefined): void {
  if (how === 'missing' || how === 'slow' || how === 'hang') serviceNetwork.faultyTools.set(node, how)
  else serviceNetwork.faultyTools.delete(node)
}

/** Ends all faults of the networks. */
export function heal({ network, serviceNetwork, hosts }: Networks): void {
  for (const faults of [network.cuts, serviceNetwork.cuts, serviceNetwork.faultyTools, serviceNetwork.foreign])
    faults.clear()
  for (const host of hosts) serviceNetwork.setCarrier(host, true)
}

/** Makes the disk healthy, full or hanging. A disk that recovers completes its pending write, but the manager is not told. */
export function setCondition({ disk, world }: SimHost, condition: 'ok' | 'full' | 'hangs'): void {
  if (condition === 'ok') disk.lateWrite?.()
  disk.lateWrite = undefined
  disk.writable = condition === 'ok'
  disk.hangs = condition === 'hangs'
  disk.unwritableSinceMs = world.nowMs
}
