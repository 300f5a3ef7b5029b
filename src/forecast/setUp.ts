/** Brings a simulated cluster into the state of the model: all is well, or the present state of the running cluster. */
import { isCheck, type Model, type PresentGroup, type PresentState } from '../common/model.ts'
import type { GroupName, NodeId } from '../common/types.ts'
import type { GroupFailures } from '../core/events.ts'
import { nothingSaved } from '../core/state.ts'
import { begin, instancesOf } from './hosts/machine.ts'
import { isDirectCable, partId } from './parts.ts'
import { order, perform } from './perform.ts'
import { ForecastWorld } from './world.ts'

/** After this time every node has noticed a broken part, and has acted on that. */
const settleMs = ({ timing, deadpingMs }: Model): number =>
  Math.max(timing.deadtimeMs, deadpingMs) + 4 * timing.keepaliveMs + 1_000

/** Returns the world at the time at which the forecast begins. */
export function setUp(model: Model): ForecastWorld {
  const world = new ForecastWorld(model)
  const { present, timing } = model
  world.wiring.connect()
  if (present !== undefined) fillDisks(world, present)
  for (const group of present?.groups ?? []) sicken(world, group)
  for (const host of world.hosts) host.powerOn()
  if (present !== undefined) {
    world.run(2 * timing.keepaliveMs + 500)
    giveOrders(world, present)
    world.run(world.nowMs + 2 * timing.keepaliveMs + 500)
    breakParts(world, present)
  }
  // All nodes send their heartbeats at multiples of keepalive. A real failure comes half an interval after one, on average.
  const beats = Math.ceil((present ? world.nowMs + settleMs(model) : 1_000) / timing.keepaliveMs) + 3
  world.run((beats + 0.5) * timing.keepaliveMs)
  world.services.isInstant = false
  return world
}

/** Lets each group run on its present node before the managers start. They adopt it there, and read the failures from disk. */
function fillDisks(world: ForecastWorld, { groups, standby }: PresentState): void {
  for (const host of world.hosts) {
    const failures = new Map<GroupName, GroupFailures>()
    for (const { name, owner, runs, failedOn, blockedOn, outdatedOn, unreadyOn } of groups) {
      const { resources } = world.model.groups.find(group => group.name === name)!
      const last = resources.findLast(one => !isCheck(one)) ?? resources[0]!
      const failed = failedOn.includes(host.node) ? 'it has failed there before' : undefined
      const blocked = blockedOn.includes(host.node) ? 'its stop has failed there' : undefined
      if (failed ?? blocked) failures.set(name as GroupName, { failed, blocked, givenUp: undefined, failures: [] })
      // The model does not say which resource would fail to start. Take DRBD, which refuses outdated data, or else the last one.
      if ((failed && !runs) || [...outdatedOn, ...unreadyOn].includes(host.node)) {
        world.services.addFaults(host, (resources.find(({ drbd }) => drbd) ?? last).name, ['start-fails'])
      }
      // Tandem repeats the stop. The forecast must not claim that it succeeds.
      if (blocked) world.services.addFaults(host, last.name, ['stop-fails'])
      if (runs && owner === host.node) for (const one of instancesOf(host.machine, world.groupOf(name))) begin(one, 0)
    }
    host.disk.saved = { ...nothingSaved, standby: standby.includes(host.node), failures }
  }
}

/** The model does not say which check fails. Take one that no group lists that is well on that node. */
function sicken(world: ForecastWorld, { name, sickOn = [] }: PresentGroup): void {
  const { groups, present } = world.model
  const checksOf = (group: string): readonly string[] =>
    groups.flatMap(one => (one.name === group ? one.resources.filter(isCheck).map(check => check.name) : []))
  for (const node of sickOn) {
    const passing = present!.groups.flatMap(group => (group.sickOn?.includes(node) ? [] : checksOf(group.name)))
    const [check] = [...checksOf(name).filter(one => !passing.includes(one)), ...checksOf(name)]
    if (check !== undefined) world.host(node).agents.sick.add(check)
  }
}

function giveOrders(world: ForecastWorld, { groups, disarmedMs }: PresentState): void {
  const { model } = world
  const leadMs = settleMs(model)
  const typist = world.hosts.filter(({ node }) => node !== model.witness).slice(0, 1)
  for (const { name, owner, byOperator, halted, maintenanceMs } of groups) {
    const group = name as GroupName
    if (byOperator) order([world.host(owner)], { verb: 'move', group, to: owner as NodeId })
    if (halted) order(typist, { verb: 'stop', group })
    if (maintenanceMs)
      world.after(250, () => order(typist, { verb: 'maintenance-on', group, forMs: maintenanceMs + leadMs }))
  }
  if (disarmedMs) order(typist, { verb: 'disarm', forMs: disarmedMs + leadMs })
}

function breakParts(world: ForecastWorld, present: PresentState): void {
  const { model, wiring } = world
  for (const node of present.shutDown) perform(world, { verb: 'shutdown', node })
  for (const node of present.dead) perform(world, { verb: 'off', node })
  if (present.heartbeatsBlocked) perform(world, { verb: 'cut-heartbeats' })
  for (const ping of present.deadPings) perform(world, { verb: 'ping-off', ping })
  for (const { name, noCarrierOn } of present.groups) {
    const network = model.groups.find(group => group.name === name)?.resources.find(one => one.network)?.network
    for (const node of network === undefined ? [] : noCarrierOn) wiring.setBroken(partId.network(network!, node), true)
  }
  for (const { node, network } of present.silentLinks) {
    const one = model.networks.find(({ name }) => name === network)
    const isExplained = wiring.broken.has(partId.network(network, present.seenBy))
    if (one && !isExplained) wiring.setBroken(partId.network(network, isDirectCable(one) ? undefined : node), true)
  }
  // The device of a dead node breaks only after the fencing of that node, if its groups have moved.
  const hasMoved = present.groups.every(({ owner }) => !present.dead.includes(owner))
  for (const node of present.brokenFences)
    if (!hasMoved || !present.dead.includes(node)) perform(world, { verb: 'break-fence', node })
  const fencingMs = Math.max(0, ...model.fences.map(({ ask }) => ask.ms))
  if (present.dead.length > 0) world.run(world.nowMs + fencingMs + model.timing.deadtimeMs)
}
