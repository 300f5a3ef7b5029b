/**
 * Checks that the cluster recovers. After the end of all faults, every group must run on exactly one node without any order,
 * unless `outages.ts` lets it wait for a person; then it must run after commands such as `tandem clear`. After that,
 * no node may start or stop anything.
 */

import type { Group, NodeId } from '../../src/common/types.ts'
import { hasChecks } from '../../src/core/health.ts'
import { awaitsReturn, longStayMs } from '../../src/core/moveHistory.ts'
import { longestPauseMs } from '../../src/core/retries.ts'
import { obstacles } from '../../src/core/starting.ts'
import type { Cluster } from '../../src/core/state.ts'
import type { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { instancesOf, isLive } from '../../src/forecast/hosts/machine.ts'
import { normalConditions } from '../../src/forecast/hosts/network.ts'
import { filesFor } from '../../src/forecast/hosts/setting.ts'
import type { Run } from '../../src/resources/run.ts'
import { act } from './faults.ts'
import { heal, repairPidFiles, setCondition } from './hostFaults.ts'
import { isUnderWay, obliged, suspendedUntilMs, withUnknownData } from './outages.ts'
import { checkFollowsHealth } from './sickness.ts'
import type { SimulatedWorld } from './world.ts'

/** Ends all faults and starts all nodes. */
export function endAllFaults(world: SimulatedWorld): void {
  world.onNote = undefined
  world.network.conditions = normalConditions
  heal(world)
  world.powerSwitches.repair()
  for (const host of world.machines) if (host.label !== host.node) host.powerOff()
  for (const host of world.hosts) {
    repairPidFiles(host)
    host.agents.behaviour = 'well'
    host.agents.failing.clear()
    for (const name of flagged(host, 'outdated'))
      if (hasChecks(world.groupOf(name))) act(world, `outdated ${host.node} ${name} no`)
    if (host.agents.sick.size > 0) act(world, `healthy ${host.node}`)
    setCondition(host, 'ok')
    host.configDiffers = false
    // The agents of simulated data report that themselves.
    for (const name of world.data.length > 0 ? [] : flagged(host, 'unready'))
      act(world, `unready ${host.node} ${name} no`)
    host.resume('beat')
    host.resume('manager')
    if (world.members.includes(host)) finishChange(world, host)
    else host.powerOff()
    if (world.members.includes(host)) host.powerOn()
  }
}

/** Gives a host the newest files, because an edit may have reached only some of the nodes. */
function finishChange(world: SimulatedWorld, host: SimulatedHost): void {
  const files = filesFor(world.files, host.node)
  const same = JSON.stringify(host.files) === JSON.stringify(files)
  host.filesOnDisk = same ? host.files : files
  if (!same) act(world, `kill manager ${host.node}`)
}

/** Runs until all groups run and nothing has happened for a while, at most for `limitMs`. */
function runUntilQuiet(world: SimulatedWorld, limitMs: number): void {
  let endMs = world.nowMs + limitMs
  const quietMs = world.files.timing.deadtimeMs + 5_000
  let jobs = world.rules.tally.jobs
  let sinceMs = world.nowMs
  while (world.nowMs < endMs && world.nowMs - sinceMs < quietMs) {
    world.run(Math.min(endMs, world.nowMs + 1_000))
    const waitedMs = awaitReturns(world)
    endMs += waitedMs
    if (waitedMs === 0 && world.rules.tally.jobs === jobs && isSettled(world)) continue
    jobs = world.rules.tally.jobs
    sinceMs = world.nowMs
  }
}

/** Runs until no group waits to return to its home, and returns how long that took. Rule L11: that wait is bounded. */
function awaitReturns(world: SimulatedWorld): number {
  const beganMs = world.nowMs
  while (world.members.some(({ manager }) => manager && awaitsReturn(manager.cluster))) {
    if (world.nowMs - beganMs > longStayMs + 2 * world.longestDeadtimeMs)
      world.rules.violated('L11', 'a group waits without end to return home')
    world.run(world.nowMs + 1_000)
  }
  return world.nowMs - beganMs
}

/** Nothing fails any more, so a group needs at most three pauses: before its stop, and before two starts. */
function awaitAttempts(world: SimulatedWorld, quietWithinMs: number): void {
  const endMs = world.nowMs + 3 * longestPauseMs + quietWithinMs
  const isWaiting = (): boolean => world.nowMs < endMs && world.files.groups.some(({ name }) => isUnderWay(world, name))
  const runs = (): readonly Run[] =>
    world.members.flatMap(host => [...(clusterOf(host)?.groups.values() ?? [])].map(({ run }) => run))
  const attempts = (): number => runs().reduce((sum, { retry }) => sum + retry.attempts, 0)
  // An attempt that begins while the cluster settles gets its own time.
  for (let settled = 0; world.nowMs < endMs && (isWaiting() || attempts() > settled);) {
    while (isWaiting()) world.run(world.nowMs + 1_000)
    settled = attempts()
    runUntilQuiet(world, quietWithinMs)
  }
}

const isSettled = (world: SimulatedWorld): boolean =>
  world.members.every(host => {
    const peers = clusterOf(host)?.members.peers
    return peers !== undefined && [...peers.values()].every(peer => peer.health === 'up')
  }) && world.files.groups.every(group => runsOnOne(world, group))

export function checkRecovery(world: SimulatedWorld): void {
  const { rules } = world
  endAllFaults(world)
  const { timing } = world.files
  const settleMs = Math.max(timing.initdeadMs, timing.deadtimeMs) + timing.deadtimeMs
  world.run(world.nowMs + 25_000)
  world.run(Math.max(world.nowMs, ...world.hosts.map(suspendedUntilMs))) // wait until `disarm` and `maintenance` have ended
  for (const host of world.members) host.powerOn() // restart hosts that have finished a shutdown meanwhile
  const quietWithinMs = 10_000 + settleMs + (world.resourcesFailed ? 10_000 + 8 * world.setting.slowestAgentMs : 0)
  runUntilQuiet(world, quietWithinMs)
  awaitAttempts(world, quietWithinMs)
  checkOneHolder(world)
  for (const group of world.files.groups) {
    if (isHaltedAnywhere(world, group)) {
      checkHalted(world, group)
      continue
    }
    const able = obliged(world, group.name, 'person').map(({ node }) => node)
    if (able.length > 0 && !runsOnOne(world, group))
      rules.violated(
        'L1',
        `${group.name} runs on ${holdersOf(world, group).join(' and ') || 'no node'}, although ${able.join(', ')} could run it: ${views(world, group)}`,
      )
  }
  clearByOrders(world)
  runUntilQuiet(world, 5_000 + settleMs + 8 * world.setting.slowestAgentMs)
  const jobs = rules.tally.jobs
  world.run(world.nowMs + 5_000 + timing.deadtimeMs)
  if (rules.tally.jobs > jobs) rules.violated('L4', `${rules.tally.jobs - jobs} jobs although nothing has changed`)
  checkOneHolder(world)
  for (const group of world.files.groups) {
    if (!runsOnOne(world, group))
      rules.violated(
        'L5',
        `${group.name} runs on ${holdersOf(world, group).join(' and ') || 'no node'} after all orders that could start it: ${views(world, group)}`,
      )
  }
  checkAgreement(world)
  if (world.setting.seed % 4 === 0) checkHandOver(world) // this check is slow: it takes a quarter of the time of a schedule
  checkFollowsHealth(world)
}

/**
 * Rule L7: if a node loses its ping nodes or its carrier, each of its affected groups moves away exactly once. When the fault is
 * over, only groups that prefer this node may move back.
 */
function checkHandOver(world: SimulatedWorld): void {
  const { rules, setting } = world
  const { timing, groups } = world.files
  const owner = world.members.find(
    ({ node }) => clusterOf(world.host(node))?.groups.get(groups[0]!.name)?.assignment.owner === node,
  )
  const { pings } = world.files
  const byPing = setting.ipfail && pings.length > 0 && setting.seed % 8 === 0
  if (owner === undefined) return
  const setConnectivity = (how: readonly [string, string]): void => {
    if (byPing) for (const name of pings) act(world, `ping ${owner.node} ${name} ${how[0]}`)
    else act(world, `carrier ${owner.node} ${how[1]}`)
  }
  const concerned = groups.filter(({ resources }) => byPing || resources.some(({ address }) => address))
  const moveMs = 2 * setting.deadpingMs + 8_000 + timing.deadtimeMs + 10 * setting.slowestAgentMs
  const moves = rules.tally.moves
  setConnectivity(['lost', 'out'])
  world.run(world.nowMs + 2 * moveMs)
  const held = concerned.find(group => !runsOnOne(world, group) || holdersOf(world, group)[0] === owner.node)
  const why = byPing ? 'reaches no ping node' : 'has no carrier'
  if (held !== undefined)
    rules.violated('L7', `${held.name} was not moved away from ${owner.node}, which ${why}: ${views(world, held)}`)
  if (rules.tally.moves > moves + concerned.length)
    rules.violated('L7', `${rules.tally.moves - moves} moves because ${owner.node} ${why}`)
  setConnectivity(['back', 'in'])
  world.run(world.nowMs + moveMs + timing.deadtimeMs)
  const home = setting.autoFailback ? concerned.filter(({ homes }) => homes[0] === owner.node).length : 0
  const most = moves + concerned.length + home
  if (rules.tally.moves > most)
    rules.violated(
      'L7',
      `${rules.tally.moves - moves} moves because ${owner.node} had worse connectivity for some time`,
    )
  checkOneHolder(world)
  if (awaitReturns(world) > 0) runUntilQuiet(world, moveMs)
}

/** Gives the orders with which an operator would start all groups: `unstandby`, `clear` and `start` on every node, and a choice of the data. */
function clearByOrders(world: SimulatedWorld): void {
  for (const host of world.members) {
    if (host.manager?.cluster.standby) act(world, `order ${host.node} unstandby`)
    act(world, `order ${host.node} clear`)
    for (const { name } of world.files.groups) {
      act(world, `order ${host.node} clear ${name}`)
      if (isHaltedAnywhere(world, world.groupOf(name))) act(world, `order ${host.node} start ${name}`)
    }
  }
  for (const group of world.files.groups.filter(one => !runsOnOne(world, one)))
    for (const { node, manager } of withUnknownData(world, group.name))
      if (manager!.cluster.groups.get(group.name)!.assignment.owner === node)
        act(world, `order ${node} move ${group.name} ${node} stale-disk`)
}

const isHaltedAnywhere = (world: SimulatedWorld, { name }: Group): boolean =>
  world.members.some(host => (clusterOf(host)?.groups.get(name)?.operatorStop.count ?? 0) % 2 === 1)

/** Rule L8: all connected nodes know that an operator stopped the group, and none of them runs it. */
function checkHalted(world: SimulatedWorld, group: Group): void {
  const counts = new Set(
    world.members.flatMap(host => clusterOf(host)?.groups.get(group.name)?.operatorStop.count ?? []),
  )
  const holders = holdersOf(world, group)
  if (counts.size > 1 || holders.length > 0)
    world.rules.violated(
      'L8',
      `${group.name} was stopped by an operator (number of orders: ${[...counts].join(', ')}), and is live on ${holders.join(' and ') || 'no node'}: ${views(world, group)}`,
    )
}

const clusterOf = (host: SimulatedHost): Cluster | undefined => host.manager?.cluster

const liveThere = (world: SimulatedWorld, host: SimulatedHost, group: Group): number =>
  instancesOf(host.machine, group).filter(instance => isLive(instance, world.nowMs)).length

const isMisreported = (host: SimulatedHost, group: Group): boolean =>
  instancesOf(host.machine, group).some(instance => instance.misreported)

const holdersOf = (world: SimulatedWorld, group: Group): readonly NodeId[] =>
  world.members.filter(host => liveThere(world, host, group) > 0 && !isMisreported(host, group)).map(host => host.node)

function runsOnOne(world: SimulatedWorld, group: Group): boolean {
  const holders = world.members.filter(host => liveThere(world, host, group) > 0 && !isMisreported(host, group))
  const all = holders.length === 1 && liveThere(world, holders[0]!, group) === group.resources.length
  return all && holders[0]!.manager?.cluster.groups.get(group.name)?.assignment.owner === holders[0]!.node
}

function checkOneHolder(world: SimulatedWorld): void {
  for (const group of world.files.groups) {
    const holders = holdersOf(world, group)
    if (holders.length > 1)
      world.rules.violated(
        'S1',
        `${group.name} is live on ${holders.join(' and ')} long after the end of all faults: ${views(world, group)}`,
      )
  }
}

/** Rule L6: all nodes hear each other, and agree on which node should run each group. */
function checkAgreement(world: SimulatedWorld): void {
  for (const host of world.members) {
    const c = clusterOf(host)
    if (c === undefined) return world.rules.violated('L6', `${host.node} has no manager`)
    const [pledgedTo] = c.pledges.keys()
    if (pledgedTo !== undefined) world.rules.violated('L6', `${host.node} still pledges not to call ${pledgedTo} dead`)
    for (const peer of c.members.peers.values()) {
      if (peer.health !== 'up') world.rules.violated('L6', `${host.node} sees ${peer.node} as ${peer.health}`)
    }
  }
  for (const group of world.files.groups) {
    const owners = new Set(
      world.members
        .filter(({ files }) => files.groups.length > 0)
        .map(host => {
          const { owner, epoch } = clusterOf(host)!.groups.get(group.name)!.assignment
          return `${owner} ${epoch.counter}/${epoch.minter}`
        }),
    )
    if (owners.size > 1)
      world.rules.violated('L6', `the nodes disagree on the owner of ${group.name}: ${[...owners].join(' and ')}`)
  }
}

/** The state of the group on each node, for the message of a violation. */
export function views(world: SimulatedWorld, group: Group): string {
  return world.hosts
    .map(host => {
      const c = clusterOf(host)
      const state = c?.groups.get(group.name)
      if (c === undefined || state === undefined) return `${host.node}: no manager`
      const {
        assignment: { owner, epoch },
        run,
      } = state
      const peers = [...c.members.peers.values()].map(
        peer => `${peer.node} ${peer.health}${peer.left ? ' left' : ''}${peer.unresponsive ? ' sick' : ''}`,
      )
      const flags = [
        c.standby && 'standby',
        run.failed && 'failed',
        run.blocked && 'blocked',
        !run.known && 'unknown',
        run.job?.op,
      ]
      const actual = instancesOf(host.machine, group)
        .map(instance => (instance.misreported ? 'misreported' : isLive(instance, world.nowMs) ? 'live' : '-'))
        .join(' ')
      const against = obstacles(c, group).map(({ code, node }) => `${code} ${node}`)
      return `${host.node} (${actual}) [${against.join(', ')}]: ${owner} ${epoch.counter}/${epoch.minter}, up ${run.up} live ${run.live} ${flags.filter(Boolean).join(' ')} [${peers.join(', ')}]`
    })
    .join('; ')
}

const flagged = (host: SimulatedHost, flag: 'outdated' | 'unready') =>
  [...(clusterOf(host)?.groups ?? [])].flatMap(([name, state]) => (state[flag] ? name : []))
