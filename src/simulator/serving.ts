/**
 * Rule L9: if a healthy node can run a group and nothing forbids it, the group runs within a time limit (`limitMs`).
 *
 * The check runs twice a second, once that time has passed since the last fault or operator command. Faults may still be in effect
 * then: other nodes may be off or cut off. The check uses the actual state of hosts and networks. It reads the state of a manager
 * only for facts that exist nowhere else, such as which peers the manager hears.
 */

import { listsOtherNodes } from '../cluster/silence.ts'
import { obstacles } from '../cluster/starting.ts'
import { fenceAgainMs } from '../cluster/state.ts'
import { majorityOf } from '../cluster/votes.ts'
import { hasData } from '../resources/safetyClass.ts'
import type { Group, GroupName } from '../types.ts'
import type { SimulatedHost } from './host.ts'
import { instancesOf, isLive } from './machine.ts'
import { normalConditions } from './network.ts'
import { isStuck } from './recovery.ts'
import { faultsEndMs } from './schedule.ts'
import type { SimulatedWorld } from './world.ts'

const checkEveryMs = 500

export function watchServing(world: SimulatedWorld): void {
  const ranAtMs = new Map<GroupName, number>()
  const checkAll = (): void => {
    if (world.nowMs >= faultsEndMs) return
    for (const { name } of world.files.groups)
      if (world.hosts.some(host => runs(host, name, world.nowMs) || isFencing(host))) ranAtMs.set(name, world.nowMs)
    if (world.nowMs - world.lastActionMs >= limitMs(world)) checkServing(world, ranAtMs)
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
  if (world.network.conditions !== normalConditions || world.hosts.some(isSuspended) || areUnproven(world)) return
  for (const group of world.files.groups) {
    if (world.nowMs - (ranAtMs.get(group.name) ?? 0) < limitMs(world)) continue // the group may be moving now
    const able = world.hosts.filter(host => mayRun(world, host, group))
    if (able.length === 0 || isStuck(world, group)) continue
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

/** True if this host wants to fence a peer and may still be waiting for its turn. Nodes take turns, and wait at most 105 s. */
const isFencing = ({ manager, localMs }: SimulatedHost): boolean =>
  [...(manager?.cluster.fencing.values() ?? [])].some(
    ({ firstAskedAtMs }) => localMs < firstAskedAtMs + 4 * fenceAgainMs,
  )

const isSuspended = ({ manager, clockZeroMs, world }: SimulatedHost): boolean => {
  const suspension = manager?.cluster.suspension
  return (
    suspension !== undefined &&
    Math.max(suspension.disarmedEndMs, suspension.maintainedEndMs, suspension.boundEndMs) + clockZeroMs >
      world.nowMs - 60_000
  )
}

/** True if some manager has never accepted a heartbeat from a node that is on, as when one of the two started during a cut. */
const areUnproven = ({ hosts }: SimulatedWorld): boolean =>
  hosts.some(({ manager }) =>
    hosts.some(other => other.powered && manager?.cluster.members.peers.get(other.node)?.gen === 0),
  )

const works = ({ powered, manager, beat }: SimulatedHost): boolean =>
  powered && manager !== undefined && !manager.paused && beat !== undefined && !beat.paused

/** True if this node could run the group, and no fault on another node forbids it. */
function mayRun(world: SimulatedWorld, host: SimulatedHost, { name }: Group): boolean {
  const group = host.files.groups.find(one => one.name === name)
  if (!works(host) || group === undefined || !isFit(world, host, group)) return false
  const others = world.hosts.filter(({ node }) => node !== host.node && host.files.nodes.includes(node))
  if (others.some(other => other.powered && !agrees(host, other, name))) return false
  if (others.some(other => other.manager?.cluster.groups.get(name)?.run.blocked !== undefined)) return false
  if ([host, ...others].some(knowsFormerList)) return false
  if (
    obstacles(host.manager!.cluster, group).some(
      ({ code }) => code === 'stale' || code === 'newest-data' || code === 'blocked' || code === 'exempt',
    )
  )
    return false
  // With `unfenced_takeover no`, a node starts a group with data only if it hears all other nodes. A majority is not enough.
  const keepsData = world.setting.unfencedTakeover === false && hasData(group)
  if (host.files.nodes.length > 2 && keepsData && !others.every(other => hears(host, other))) return false
  if (host.files.nodes.length > 2) return isInMajority(host, others) && !isOutvoted(host, others, group)
  const [other] = others
  const { newest, known } = host.manager!.cluster
  if (other === undefined) return true
  // The other node keeps its part of the group while it does not hear this node: it cannot know that the group is stopped here.
  const isHeld = (other.manager?.cluster.groups.get(name)?.run.live ?? 0) > 0 && !hears(other, host)
  const policies = [host.files, known, other.files].map(({ splitPolicy }) => splitPolicy)
  const seemsAlive = policies.includes('ask') && world.serviceNetwork.foreign.size > 0
  const waits = keepsData || seemsAlive || policies.includes('wait')
  if (!other.powered) return !waits
  // If only the other node hears this one, the other node is expected to run the group. That excludes a group whose newest data are
  // here: it must start here first, and this node cannot know whether the group is stopped on the node that it does not hear.
  return works(other) && !isHeld && (hears(host, other) || (hears(other, host) && !newest.has(name) && !waits))
}

function isFit(
  world: SimulatedWorld,
  { agents, disk, manager, files, node }: SimulatedHost,
  { name, homes }: Group,
): boolean {
  const { standby, leaving, unready, outdated, groups } = manager!.cluster
  const { run, halt } = groups.get(name)!
  const idle = run.failed !== undefined || run.blocked !== undefined || halt.count % 2 === 1
  const well =
    agents.behaviour === 'well' &&
    agents.failing.size === 0 &&
    disk.writable &&
    world.serviceNetwork.hasCarrier(node) &&
    world.powerSwitches.answer(node)
  const pinged = files.pings.length === 0 || files.pings.some(ping => !world.serviceNetwork.isCut(node, ping))
  return (
    well &&
    pinged &&
    !idle &&
    !standby &&
    leaving === undefined &&
    !unready.has(name) &&
    !outdated.has(name) &&
    homes.includes(node)
  )
}

/** True if both nodes have the same list of nodes in ha.cf, and the same line for this group in haresources. */
function agrees(a: SimulatedHost, b: SimulatedHost, name: Group['name']): boolean {
  const line = ({ files }: SimulatedHost): string =>
    JSON.stringify([files.nodes, files.groups.find(group => group.name === name)])
  return line(a) === line(b)
}

/**
 * True if the last heartbeat of a dead peer showed a different list of nodes than ha.cf on this host. The peer may still use that
 * list, which may allow it to keep its groups while it is cut off. So this host does not vote for taking them over.
 */
function knowsFormerList({ manager }: SimulatedHost): boolean {
  if (manager === undefined) return false
  const peers = [...manager.cluster.members.peers.values()]
  return peers.some(peer => peer.health === 'dead' && listsOtherNodes(manager.cluster, peer))
}

/** True if this host regards the other one as up: it accepts the heartbeats of that host, and none is late. */
const hears = ({ manager }: SimulatedHost, { node }: Pick<SimulatedHost, 'node'>): boolean =>
  manager?.cluster.members.peers.get(node)?.health === 'up'

/** True if this host does not hear a node that may run the group, but a third node does. The group may still be running there. */
const isOutvoted = (host: SimulatedHost, others: readonly SimulatedHost[], { homes }: Group): boolean =>
  others
    .filter(({ node }) => homes.includes(node) && !hears(host, { node }))
    .some(silent => others.some(third => works(third) && hears(third, silent)))

function isInMajority(host: SimulatedHost, others: readonly SimulatedHost[]): boolean {
  const connected = others.filter(other => works(other) && hears(host, other) && hears(other, host))
  const isBroken = others.some(other => other.powered && !works(other))
  return (
    !isBroken &&
    connected.length + 1 >= majorityOf(host.files.nodes.length) &&
    connected.every(a => connected.every(b => a === b || hears(a, b)))
  )
}
