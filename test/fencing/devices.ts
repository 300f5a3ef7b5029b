/** Simulated power switches and their programs, and the rules for orders. */

import type { NodeId } from '../../src/common/types.ts'
import type { FenceWay } from '../../src/config/settings.ts'
import type { CallDevice } from '../../src/daemon/fencing/fenceProgram.ts'
import type { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { between, pick, type Random, randomFor } from '../../src/forecast/hosts/random.ts'
import type { SimHost } from '../../src/forecast/hosts/types.ts'
import { act } from '../simulator/faults.ts'
import type { SimulatedWorld } from '../simulator/world.ts'

/** With these faults a device never says "off" for a node that runs. README.md describes all faults. */
export const failures = ['late', 'unreachable', 'hangs', 'one side only', 'fails but did it', 'does nothing'] as const
export const lies = ['wrong plug', 'old off', 'begins to say off'] as const
export type DeviceFault = (typeof failures)[number] | (typeof lies)[number] | 'pretends'

export interface Device {
  readonly name: string
  readonly host: SimulatedHost
  /** A board reports the power of its host. A socket reports its own relay, and the host runs while one of its sockets is on. */
  readonly isBoard: boolean
  isRelayOn: boolean
  fault: DeviceFault | undefined
  /** With `one side only`: the node that reaches the device. */
  side: NodeId | undefined
  /** Until then the device says "off" and ignores orders, as programs do with "Already OFF". */
  saysOffUntilMs: number
}

/** The process that starts fence programs. */
export interface Caller {
  readonly host: SimHost
  /** False after a loss of power, or when the next manager has ended the programs of this one. */
  hasPrograms(): boolean
  after(delayMs: number, call: () => void): void
}

const wirings = [
  [['board']],
  [['board']],
  [['socket']],
  [['left', 'right']],
  [['board'], ['socket']],
  [['board'], ['left', 'right']],
]
/** Real programs wait this long for "off", and then fail. */
const powerTimeoutMs = 21_000
/** A good device carries out an order within this time, even if the sender is off by then. */
const switchMs = 1_000
/** The longest time that a good device needs for an order and the question after it. */
export const slowestOffMs = 4_200

export class Devices {
  /** The `fence` lines of each node. */
  readonly lines = new Map<NodeId, readonly (readonly Device[])[]>()
  readonly all: readonly Device[]
  /** The faults that have changed the result of a call. */
  readonly met = new Map<Device, DeviceFault>()
  /** Since the last repair: two nodes have switched each other off, because a late order took effect after the turn of its sender. */
  areBothOff = false
  /** For each host that was switched off: the sender of the order. */
  private readonly shots = new Map<SimHost, { readonly by: SimHost; readonly isLate: boolean }>()
  /** The time limit of the last order of one node against another one, by `SENDER TARGET`. */
  private readonly orderEndMs = new Map<string, number>()
  private generation = 0
  private readonly world: SimulatedWorld
  private readonly random: Random

  constructor(world: SimulatedWorld) {
    this.world = world
    this.random = randomFor(world.setting.seed, 'devices')
    const wiring = pick(this.random, wirings)
    for (const host of world.hosts.filter(({ node }) => node !== world.setting.witness)) {
      const device = (kind: string): Device => ({
        name: `${host.node}-${kind}`,
        host,
        isBoard: kind === 'board',
        isRelayOn: true,
        fault: undefined,
        side: undefined,
        saysOffUntilMs: 0,
      })
      this.lines.set(
        host.node,
        wiring.map(line => line.map(device)),
      )
    }
    this.all = [...this.lines.values()].flat(2)
  }

  fences(): ReadonlyMap<NodeId, readonly FenceWay[]> {
    const setting = ({ isBoard, name }: Device) => ({
      program: isBoard ? 'fence_redfish' : 'fence_apc',
      parameters: new Map([['ip', name]]),
    })
    return new Map([...this.lines].map(([node, lines]) => [node, lines.map(line => line.map(setting))]))
  }

  spoil(device: Device, fault: DeviceFault): void {
    const { random, world } = this
    device.fault = fault
    device.side = fault === 'one side only' ? pick(random, [...this.lines.keys()]) : undefined
    if (fault === 'old off') device.saysOffUntilMs = world.nowMs + between(random, 5_000, 180_000)
    if (fault === 'wrong plug' || fault === 'begins to say off') device.saysOffUntilMs = Infinity
    world.log(`${device.name}: ${fault}${device.side ? ` (${device.side})` : ''}`)
  }

  repair(): void {
    for (const device of this.all) Object.assign(device, { fault: undefined, side: undefined, saysOffUntilMs: 0 })
    this.orderEndMs.clear()
    this.shots.clear()
    this.areBothOff = false
  }

  /** Switches all sockets and hosts on, and drops the orders that have not taken effect yet. */
  switchAllOn(): void {
    this.generation++
    for (const device of this.all) device.isRelayOn = true
    if (this.world.hosts.some(host => !host.powered)) act(this.world, 'start all')
  }

  /** Does a line of `target` obey `by` in time, and tell it the truth? */
  works(by: SimHost, target: SimHost): boolean {
    const obeys = ({ fault, side }: Device) => fault === undefined || fault === 'fails but did it' || side === by.node
    return this.lines.get(target.node)!.some(line => line.every(obeys))
  }

  hasSupply(host: SimHost): boolean {
    const sockets = this.all.filter(device => device.host === host && !device.isBoard)
    return sockets.length === 0 || sockets.some(({ isRelayOn }) => isRelayOn)
  }

  /** Stands for `openFencePrograms`. The request and the answer each take time, so an answer may be out of date when it is read. */
  programsOf(caller: Caller): CallDevice {
    const { random, world } = this
    return ({ parameters }, action, { timeoutMs, cancel }) =>
      new Promise(resolve => {
        const device = this.all.find(({ name }) => name === parameters.get('ip'))!
        const endMs = world.nowMs + timeoutMs
        let runs = true
        const end = (code?: number): void => {
          if (!runs) return
          runs = false
          cancel?.removeEventListener('abort', kill)
          const text = code === undefined ? 'killed' : `exit code ${code}`
          if (world.transcript) world.log(`${caller.host.node} calls ${device.name} ${action}: ${text}`)
          resolve({ code, text })
        }
        const kill = (): void => end()
        if (cancel?.aborted) return kill()
        cancel?.addEventListener('abort', kill)
        caller.after(timeoutMs, kill)
        world.after(between(random, 100, action === 'status' ? 700 : 1_500), () => {
          if (!runs || !caller.hasPrograms()) return
          if (action === 'off') this.checkOrder(caller.host, device.host, endMs)
          const [code, afterMs = 0] = this.answer(caller.host, device, action)
          if (code !== undefined) caller.after(afterMs + between(random, 20, 500), () => end(code))
        })
      })
  }

  /** Returns the exit code, if the program ever ends, and its delay. */
  private answer(by: SimHost, device: Device, action: string): readonly [code?: number, afterMs?: number] {
    const { random, generation, world } = this
    const { fault, host, side } = device
    const faulty = (...result: [code?: number, afterMs?: number]) => {
      this.met.set(device, fault!)
      return result
    }
    if (fault === 'hangs') return faulty()
    if (fault === 'unreachable' || (side !== undefined && side !== by.node)) return faulty(1, between(random, 0, 4_000))
    if (world.nowMs < device.saysOffUntilMs) return faulty(action === 'status' ? 2 : 0)
    if (action === 'status') return [(device.isBoard ? host.powered : device.isRelayOn) ? 0 : 2]
    const switchAfter = (ms: number) =>
      world.after(ms, () => generation === this.generation && this.switchOff(by, device, ms > switchMs))
    switch (fault) {
      case 'pretends':
        device.saysOffUntilMs = Infinity
        return faulty(0)
      case 'does nothing':
        return faulty(0)
      case 'late':
        switchAfter(between(random, powerTimeoutMs, 60_000))
        return faulty(1, powerTimeoutMs)
      default:
        switchAfter(between(random, 0, switchMs))
        return fault === 'fails but did it' ? faulty(1, switchMs) : [0, switchMs]
    }
  }

  private checkOrder({ manager, node }: SimHost, target: SimHost, endMs: number): void {
    if (manager === undefined || manager.paused) return // it cannot end its programs
    if (manager.cluster.members.peers.get(target.node)!.health !== 'dead')
      this.world.rules.violated('needless order', `${node} orders to switch off ${target.node}, which is not dead`)
    const { nowMs, rules } = this.world
    this.orderEndMs.set(`${node} ${target.node}`, endMs)
    if (nowMs - (this.orderEndMs.get(`${target.node} ${node}`) ?? -Infinity) < switchMs)
      rules.violated('race', `${node} gives an order while one of ${target.node} may still take effect`)
  }

  private switchOff(by: SimHost, device: Device, isLate: boolean): void {
    const { host } = device
    device.isRelayOn = false
    if (!host.powered || (!device.isBoard && this.hasSupply(host))) return
    this.world.log(`${by.node} switches ${host.node} off`)
    host.powerOff()
    this.shots.set(host, { by, isLate })
    const shot = this.shots.get(by)
    if (by.powered || shot?.by !== host) return
    if (isLate || shot.isLate) this.areBothOff = true
    else this.world.rules.violated('both off', `${by.node} and ${host.node} have switched each other off`)
  }
}
