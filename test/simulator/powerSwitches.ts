/** The power switches of the hosts, and how managers fence dead nodes with them. */

import { usualTurnMs } from '../../src/common/fenceTurn.ts'
import type { NodeId } from '../../src/common/types.ts'
import { mayFence } from '../../src/core/fencing.ts'
import { isLagging } from '../../src/core/state.ts'
import { type Random, randomFor } from '../../src/forecast/hosts/random.ts'
import type { Manager, SimHost, World } from '../../src/forecast/hosts/types.ts'

interface SwitchedWorld extends World {
  readonly rules: World['rules'] & { violated(rule: string, text: string): void }
  host(node: NodeId): SimHost & { powerOn(): void; powerOff(): void }
}

/** How the power switches behave. */
interface Behaviour {
  /** Fractions of the calls that fail, and that never return. */
  readonly fails: number
  readonly hangs: number
  /** The switch reports success but does not switch the node off. The daemons cannot detect this; the rule checks must. */
  readonly lies: boolean
}

const well: Behaviour = { fails: 0, hangs: 0, lies: false }

/** An attempt of one manager to fence one node. */
interface Attempt {
  readonly by: SimHost
  readonly manager: Manager
  readonly target: NodeId
  /** When the manager first asked to fence the target. The value is the same for all attempts during one outage of the target. */
  readonly firstAskedAtMs: number
  /** The earliest time at which this attempt may switch the target off. */
  readonly orderAtMs: number
}

/** A snapshot of the host that sent a switch-off command, taken when it sent the command. */
type Sender = Pick<SimHost, 'node' | 'manager' | 'clockZeroMs'>

/** A repeated fencing request starts no new attempt if its planned switch-off time differs from the old one by less than this. */
const sameMs = 5_000
const ordersMs = usualTurnMs - 5_000
const callLimitMs = 10_000

export class PowerSwitches {
  private readonly world: SwitchedWorld
  private readonly random: Random
  /** A separate random sequence for the calls that ask a power switch whether a peer with late heartbeats is off. */
  private readonly otherRandom: Random
  private behaviour = well
  /** Nodes from which no power switch can be reached. */
  private readonly cutOff = new Set<string>()
  private readonly attempts = new Map<string, Attempt>()
  private readonly questions = new Map<string, { readonly askedAtMs: number }>()
  /** For each fenced node: which node last switched it off, and when. */
  private readonly shots = new Map<NodeId, { readonly by: NodeId; readonly atMs: number }>()

  constructor(world: SwitchedWorld) {
    this.world = world
    this.random = randomFor(world.setting.seed, 'power switches')
    this.otherRandom = randomFor(world.setting.seed, 'late nodes')
  }

  /**
   * Performs the fault `fence WORDS`. `FAILS HANGS [lies]`, such as `0.5 0`, sets the fields of `Behaviour`. `lost alpha` makes the
   * power switches unreachable from alpha, and `back alpha` makes them reachable again.
   */
  set([how = '', what = '', lies]: readonly string[]): void {
    if (how === 'lost') this.cutOff.add(what)
    else if (how === 'back') this.cutOff.delete(what)
    else if (how === '0' && what === '0' && lies === undefined) this.behaviour = well
    else this.behaviour = { fails: Number(how), hangs: Number(what), lies: lies === 'lies' }
  }

  /** True if that node can reach the power switches, and they work without faults. */
  answer(node: NodeId): boolean {
    return this.behaviour === well && !this.cutOff.has(node)
  }

  /** Asks the power switch of each peer with late heartbeats whether the peer is off. */
  look(by: SimHost): void {
    const manager = by.manager!
    const { config, members } = manager.cluster
    if (!config.fencing || config.nodes.length > 2) return
    for (const { node, boot, health } of members.peers.values()) {
      const key = `${by.node} ${node}`
      if (health !== 'late') this.questions.delete(key)
      else if (!this.questions.has(key)) this.askLate(manager, by, node, boot)
    }
  }

  private askLate(manager: Manager, by: SimHost, node: NodeId, boot: string): void {
    const key = `${by.node} ${node}`
    const question = { askedAtMs: by.localMs }
    this.questions.set(key, question)
    const ask = (): void =>
      this.call(by, [50, 1_500], this.otherRandom, works => {
        if (by.manager !== manager || this.questions.get(key) !== question) return
        if (!works || this.world.host(node).powered) return this.world.after(5_000, ask)
        this.questions.delete(key)
        by.feed({ type: 'off', node, boot, ...question })
      })
    ask()
  }

  repair(): void {
    this.behaviour = well
    this.cutOff.clear()
  }

  fence(by: SimHost, target: NodeId, holdOffMs: number, shortMs?: number): void {
    if (shortMs !== undefined) throw new Error('only the simulation in test/fencing plays short turns')
    const { nowMs } = this.world
    const manager = by.manager!
    const before = this.attempts.get(`${by.node} ${target}`)
    const orderAtMs = nowMs + holdOffMs
    const isSame = orderAtMs === before?.orderAtMs || Math.abs(orderAtMs - (before?.orderAtMs ?? 0)) < sameMs
    if (before !== undefined && this.goesOn(before) && isSame) return
    const { firstAskedAtMs } = manager.cluster.fencing.get(target)!
    const attempt = { by, manager, target, firstAskedAtMs, orderAtMs }
    this.attempts.set(`${by.node} ${target}`, attempt)
    this.ask(attempt)
  }

  private goesOn(attempt: Attempt): boolean {
    const { by, manager, target, firstAskedAtMs } = attempt
    const { fencing, members } = manager.cluster
    return (
      by.manager === manager &&
      this.attempts.get(`${by.node} ${target}`) === attempt &&
      fencing.get(target)?.firstAskedAtMs === firstAskedAtMs &&
      mayFence(manager.cluster, members.peers.get(target)!)
    )
  }

  /** Asks the power switch repeatedly whether the target is off. If it is still on at `orderAtMs`, switches it off. */
  private ask(attempt: Attempt): void {
    const { by, manager, target, orderAtMs } = attempt
    if (!this.goesOn(attempt)) return
    const host = this.world.host(target)
    this.call(by, [50, 1_500], this.random, works => {
      if (!this.goesOn(attempt)) return
      if (works && !host.powered) return this.confirm(attempt)
      const { nowMs } = this.world
      const waitMs = orderAtMs - nowMs
      if (waitMs > 0 || nowMs > orderAtMs + ordersMs)
        this.world.after(waitMs > 0 ? Math.min(waitMs, 5_000) : 5_000, () => this.ask(attempt))
      // The manager is behind with its input, which may contain a new heartbeat of the target. Wait until it has caught up.
      else if (manager.paused || isLagging(manager.cluster, by.localMs)) this.world.after(100, () => this.ask(attempt))
      else this.switchOff(attempt)
    })
  }

  private switchOff(attempt: Attempt): void {
    const { by, manager, target } = attempt
    const orderedBy = { node: by.node, manager, clockZeroMs: by.clockZeroMs } // the host may crash before the order takes effect
    this.call(by, [200, 2_200], this.random, works => {
      if (works && this.behaviour.lies) return this.confirm(attempt)
      if (works) this.cutPower(orderedBy, target)
      this.world.after(1_000, () => this.ask(attempt))
    })
  }

  private confirm({ by, manager, target }: Attempt): void {
    this.attempts.delete(`${by.node} ${target}`)
    if (by.manager === manager) by.feed({ type: 'fenced', node: target })
  }

  private cutPower(by: Sender, target: NodeId): void {
    const { world, shots } = this
    const host = world.host(target)
    if (!host.powered) return
    world.log(`${by.node} switches ${target} off`)
    const shot = shots.get(by.node)
    // Two nodes must not switch each other off. Exception: the daemons of the target were ended for good, so it ran no service.
    if (shot?.by === target && host.restarts && !hasHeardSince(by, target, shot.atMs))
      world.rules.violated('S19', `${by.node} and ${target} have switched each other off`)
    shots.set(target, { by: by.node, atMs: world.nowMs })
    host.powerOff()
    world.after(3_000 + this.random() * 15_000, () => host.powerOn()) // an operator switches it on again
  }

  /** Simulates a call from the host `by` to a power switch. `then` gets true if the call succeeded. */
  private call(
    by: SimHost,
    [leastMs, mostMs]: readonly [number, number],
    random: Random,
    then: (works: boolean) => void,
  ): void {
    const { behaviour, cutOff, world } = this
    const tookMs = leastMs + random() * (mostMs - leastMs)
    const luck = random()
    const hangs = luck < behaviour.hangs
    const fails = cutOff.has(by.node) || luck < behaviour.hangs + behaviour.fails
    world.after(hangs ? callLimitMs : tookMs, () => then(!hangs && !fails))
  }
}

/** True if the sender has heard `node` since `atMs`. Only then does rule S19 allow it to fence the node that fenced it. */
function hasHeardSince({ manager, clockZeroMs }: Sender, node: NodeId, atMs: number): boolean {
  const members = manager?.cluster.members
  const heardAtMs = members?.traces.get(node)?.heardAtMs ?? Number.NEGATIVE_INFINITY
  return members?.peers.get(node)?.gen !== 0 && heardAtMs + clockZeroMs > atMs
}
