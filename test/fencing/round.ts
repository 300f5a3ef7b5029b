/** One round: a healthy cluster gets faulty devices, a node that holds groups fails, and the service must come back. */

import { hasShortTimes } from '../../src/common/lease.ts'
import type { Group } from '../../src/common/types.ts'
import { obstacles } from '../../src/core/starting.ts'
import type { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { instancesOf, isLive } from '../../src/forecast/hosts/machine.ts'
import { between, chance, pick, type Random } from '../../src/forecast/hosts/random.ts'
import { act } from '../simulator/faults.ts'
import { type DeviceFault, failures } from './devices.ts'
import type { FencedWorld } from './world.ts'

export const incidents = [
  'power loss',
  'cut',
  'sends nothing',
  'hears nothing',
  'frozen host',
  'frozen manager',
] as const
/** What else happens while the node is being fenced. */
export const twists = [
  'manager restarts',
  'manager freezes',
  'node comes back',
  'other node reboots',
  'devices recover',
] as const

export interface Result {
  readonly outcome: 'fail-over' | 'no fail-over' | 'refused' | 'both off'
  readonly incident: (typeof incidents)[number]
  readonly twist: (typeof twists)[number] | undefined
  /** The faults that fencers have met since the incident, in the devices of the nodes that are off now. */
  readonly faults: readonly DeviceFault[]
}

const turnMs = 30_000
/** All good devices of a node answer within this time. */
const testMs = 4_000

export class Round {
  private readonly world: FencedWorld
  private readonly random: Random
  /** All but the witness. */
  private readonly hosts: readonly SimulatedHost[]

  constructor(world: FencedWorld, random: Random) {
    this.world = world
    this.random = random
    this.hosts = world.hosts.filter(({ node }) => node !== world.setting.witness)
  }

  /** @param forced the fault that all devices get. */
  async play(forced?: DeviceFault): Promise<Result> {
    const { hosts, random, world } = this
    const { devices, setting } = world
    const victim = pick(random, hosts)
    const others = hosts.filter(host => host !== victim)
    // Sometimes the node fails before its devices have said "on".
    const isTested = chance(random, 0.95)
    await this.prepare(victim, isTested)
    const before = setting.groups.map(group => this.holderOf(group)!)
    // No test has seen the old answer of these devices, because they were silent since the boot.
    const silent = devices.all.filter(({ fault }) => fault === 'unreachable')
    for (const device of silent) devices.spoil(device, 'old off')
    for (const device of devices.all)
      if (device.fault === undefined && (forced || chance(random, device.host === victim ? 0.55 : 0.25)))
        devices.spoil(device, forced ?? pick(random, [...failures, 'late', 'fails but did it'] as const))
    devices.met.clear()

    const incident = pick(random, [...incidents, 'power loss', 'power loss', 'frozen host'] as const)
    const isReboot = silent.length > 0 && chance(random, 0.5)
    const twist = isReboot ? 'other node reboots' : chance(random, 0.25) ? pick(random, twists) : undefined
    const { gen } = victim.disk
    this.fail(victim, incident)
    if (twist !== undefined) await this.disturb(victim, pick(random, others), twist)
    // An order that was on its way has switched the node off again just after its boot, before its devices could say "on".
    const isOffAtBoot = twist === 'node comes back' && victim.disk.gen !== gen && !victim.powered

    const isBack = twist === 'node comes back'
    const hasHandedOver = () => setting.groups.every(group => this.holderOf(group) !== victim)
    const isOver = () =>
      devices.areBothOff ||
      (this.isServed() && (hasHandedOver() || hosts.some(host => !host.powered) || (isBack && this.isWhole())))
    // A node that has just booted does not fence a node that it has never heard.
    const works = (host: SimulatedHost) =>
      incident === 'hears nothing' ? devices.works(victim, host) : devices.works(host, victim)
    const mustEnd = isTested && !isOffAtBoot && twist !== 'other node reboots' && others.every(works)
    const turns = mustEnd ? (twist === undefined ? 2 : 6) : pick(random, [1, 2, 2, 2, 2, 2, 2, 5])
    const limitMs = 2 * setting.timing.deadtimeMs + turns * turnMs + 10_000
    const hasEnded = await world.until(limitMs, isOver)
    // If the failed node has won the race, the devices of the loser count. Of three nodes, two that are out leave no quorum.
    const canEnd = others.every(host => host.powered || (hosts.length === 2 && devices.works(victim, host)))
    if (!hasEnded && mustEnd && canEnd)
      world.rules.violated('no service', `not back after ${limitMs / 1000} s, although a fence line works`)
    if (!hasEnded) await this.confirm(victim)

    const hasMoved = setting.groups.some((group, at) => !before[at]!.powered && this.holderOf(group) !== undefined)
    const outcome = devices.areBothOff ? 'both off' : !hasEnded ? 'refused' : hasMoved ? 'fail-over' : 'no fail-over'
    const faults = [...devices.met].flatMap(([{ host }, fault]) => (host.powered ? [] : [fault]))
    world.log(`end of the round: ${outcome}`)
    return { outcome, incident, twist, faults: [...new Set(faults)] }
  }

  /** Repairs everything, lets some devices lie, and gives the victim a group. */
  private async prepare(victim: SimulatedHost, isTested: boolean): Promise<void> {
    const { hosts, random, world } = this
    const { devices, setting } = world
    const repaired = hosts.filter(host => host.powered && devices.all.some(one => one.host === host && one.fault))
    devices.repair()
    for (const device of devices.all)
      if (!device.host.powered && chance(random, isTested ? 0.1 : 0.6))
        devices.spoil(device, pick(random, ['wrong plug', 'old off', 'unreachable']))
    act(world, 'heal')
    for (const host of hosts) await this.thaw(host)
    await this.expect('after the repair', () => {
      devices.switchAllOn() // again and again: a node may still be fenced before its new boot is heard
      return this.isWhole() && this.isServed()
    })
    for (const host of repaired) this.typeTest(host)
    if (isTested) await world.pass(testMs)
    // For some keepalives after the return of a node, the witness still pledges not to call the other one dead.
    if (isTested)
      await this.expect('with all votes', () => world.hosts.every(host => host.manager!.cluster.pledges.size === 0))
    if (isTested && chance(random, 0.05)) await this.beginToLie(victim)
    const group = pick(random, setting.groups)
    await this.expect(`on ${victim.node}`, () => {
      if (this.isServed() && this.holderOf(group) !== victim)
        act(world, `order ${victim.node} move ${group.name} ${victim.node}`)
      return this.isServed() && this.holderOf(group) === victim
    })
    await world.pass(between(random, 0, setting.timing.keepaliveMs))
  }

  /** A device that has said "on" now says "off". `tandem fence test` stands for the hourly test that finds this. */
  private async beginToLie(victim: SimulatedHost): Promise<void> {
    const { hosts, random, world } = this
    const device = pick(random, world.devices.lines.get(victim.node)!.flat())
    world.devices.spoil(device, 'begins to say off')
    this.typeTest(victim)
    await world.pass(testMs + 2 * world.setting.timing.keepaliveMs)
    // The test also waits for the other devices of the node, and one of them may not answer.
    const isSlow = world.devices.all.some(one => one.host === victim && one.fault === 'unreachable')
    for (const host of hosts.filter(one => one !== victim)) {
      const problems = () => world.powerSwitches.of(host).problems()
      const isNamed = () => problems().some(({ text }) => text.includes(`${device.name} says off`))
      if (!isNamed() && !(isSlow && (await world.until(turnMs, isNamed))))
        world.rules.violated('no alarm', `the status of ${host.node} does not name ${device.name}`)
    }
  }

  private typeTest(target: SimulatedHost): void {
    this.world.log(`fence test ${target.node}`)
    for (const host of this.hosts)
      if (host !== target) void this.world.powerSwitches.of(host).test(target.node, () => undefined)
  }

  private fail({ node }: SimulatedHost, incident: Result['incident']): void {
    const peers = this.world.setting.nodes.filter(peer => peer !== node)
    const cut = peers.map(peer => `cut ${node} ${peer}`)
    const actions = {
      'power loss': [`crash ${node}`],
      cut,
      'sends nothing': peers.map(peer => `cut ${node} > ${peer}`),
      'hears nothing': peers.map(peer => `cut ${peer} > ${node}`),
      'frozen host': [`pause node ${node}`],
      // If deadtime is too short for leases, a node with a frozen manager counts as alive as long as its heartbeats arrive.
      'frozen manager': [`pause manager ${node}`, ...(hasShortTimes(this.world.setting.timing) ? cut : [])],
    }
    for (const words of actions[incident]) act(this.world, words)
  }

  private async disturb(victim: SimulatedHost, other: SimulatedHost, twist: (typeof twists)[number]): Promise<void> {
    const { random, world } = this
    const { devices } = world
    await world.pass(between(random, 0, world.setting.timing.deadtimeMs + pick(random, [3_000, 3_000, 35_000])))
    const host = victim.manager?.paused === false ? pick(random, [victim, other]) : other
    switch (twist) {
      case 'manager restarts':
        act(world, `kill manager ${host.node}`)
        return world.pass(1_000)
      case 'manager freezes':
        act(world, `pause manager ${host.node}`)
        await world.pass(between(random, 0, pick(random, [3_000, 40_000])))
        return this.thaw(host)
      case 'node comes back':
        act(world, 'heal')
        await this.thaw(victim)
        if (devices.hasSupply(victim)) act(world, `start ${victim.node}`)
        return world.pass(testMs)
      case 'other node reboots':
        act(world, `crash ${other.node}`)
        if (devices.hasSupply(other)) act(world, `start ${other.node}`)
        return
      case 'devices recover':
        world.log('the silent devices answer again')
        for (const device of devices.all)
          if (device.fault === 'unreachable' || device.fault === 'hangs') device.fault = undefined
    }
  }

  private async thaw(host: SimulatedHost): Promise<void> {
    if (!host.manager?.paused) return
    this.world.powerSwitches.thaw(host)
    await this.world.pass(0)
    act(this.world, `resume node ${host.node}`)
  }

  /** The operator pulls the plugs of the failed node, and types `tandem fence confirm` on the others. */
  private async confirm(victim: SimulatedHost): Promise<void> {
    const { hosts, world } = this
    if (hosts.every(host => host.powered)) act(world, `crash ${victim.node}`)
    else {
      act(world, 'heal')
      await this.thaw(victim)
    }
    await this.expect('after fence confirm', () => {
      const off = hosts.filter(host => !host.powered)
      for (const { node } of off)
        for (const host of hosts) if (host.powered) act(world, `order ${host.node} fence-confirm ${node}`)
      // A node that has booted does not know who has the newest data, and status names this order.
      for (const { node, manager } of hosts) {
        const c = manager?.cluster
        const isStale = (group: Group) => obstacles(c!, group).some(({ code }) => code === 'stale')
        if (off.some(one => c?.members.peers.get(one.node)?.fenced) && c!.config.groups.some(isStale))
          act(world, `order ${node} takeover all stale-disk`)
      }
      return off.length > 1 || this.isServed()
    })
  }

  private async expect(when: string, isInContact: () => boolean): Promise<void> {
    const limitMs = 3 * this.world.setting.timing.deadtimeMs + 10_000
    if (!(await this.world.until(limitMs, isInContact)))
      this.world.rules.violated('no service', `not back ${when} within ${limitMs / 1000} s`)
  }

  private holderOf(group: Group): SimulatedHost | undefined {
    return this.hosts.find(
      ({ machine, manager }) =>
        manager?.paused === false && instancesOf(machine, group).every(one => isLive(one, this.world.nowMs)),
    )
  }

  private isServed(): boolean {
    return this.world.setting.groups.every(group => this.holderOf(group) !== undefined)
  }

  private isWhole(): boolean {
    return this.world.hosts.every(
      ({ manager }) =>
        manager &&
        [...manager.cluster.members.peers.values()].every(
          ({ boot, health, node }) => health === 'up' && boot === this.world.host(node).beat?.state.boot,
        ),
    )
  }
}
