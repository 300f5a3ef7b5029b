/**
 * The power switches of a forecast. They take the times of the model, and are used in the same steps as in
 * `src/daemon/fencing/attempt.ts`: ask whether the node is off, wait for the turn of this node, send "off".
 */
import { ordersWithinMs, usualTurnMs } from '../common/fenceTurn.ts'
import type { Model, ModelFence } from '../common/model.ts'
import type { NodeId } from '../common/types.ts'
import { failedStopWords, nodeToFence } from '../core/failedStops.ts'
import { askAfterMs, mayFence } from '../core/fencing.ts'
import type { Manager, SimHost, World } from './hosts/types.ts'
import type { FencingFrame } from './types.ts'
import type { Wiring } from './wiring.ts'

interface FencedWorld extends World {
  readonly model: Model
  readonly booting: Map<string, number>
  host(node: NodeId): SimHost & { powerOff(): void }
}

interface Attempt {
  readonly by: SimHost
  readonly manager: Manager
  readonly node: NodeId
  /** When the turn of `by` begins. Infinity: it only asks. */
  orderAtMs: number
  /** The length of that turn, if it is a short one. */
  readonly shortMs: number | undefined
  /** Set for `failed_stop fence`: the node is switched off although it sends heartbeats. */
  readonly isOrdered?: true
  state: FencingFrame['state']
  untilMs: number
}

/** The pause between two questions to a device: during an attempt, and while the node is only late. */
const askAgainMs = 5_000
const askLateAgainMs = 2_000

export class FenceDevices {
  private readonly attempts = new Map<string, Attempt>()
  /** The open questions to the management boards of late nodes, and the planned switch-offs after a failed stop. */
  private readonly questions = new Map<string, { readonly askedAtMs: number; isOff?: true }>()
  private readonly plans = new Map<NodeId, { readonly node: NodeId; readonly dueMs: number }>()
  private readonly world: FencedWorld
  private readonly wiring: Wiring
  private readonly changed: () => void

  constructor(world: FencedWorld, wiring: Wiring, changed: () => void) {
    this.world = world
    this.wiring = wiring
    this.changed = changed
  }

  /** The attempts that go on. `untilMs` is a time of the world. */
  get frames(): readonly FencingFrame[] {
    return [...this.attempts.values()]
      .filter(attempt => this.goesOn(attempt))
      .map(({ by, node, state, untilMs }) => ({
        by: by.node,
        node,
        state,
        ...(Number.isFinite(untilMs) && { untilMs }),
      }))
  }

  /** True while an attempt will end by itself. */
  get isBusy(): boolean {
    const willEnd = (one: Attempt): boolean => this.goesOn(one) && this.works(one) && Number.isFinite(one.orderAtMs)
    return [...this.attempts.values()].some(willEnd)
  }

  /** The core repeats this call in each turn, until the node is off. */
  fence(by: SimHost, node: NodeId, holdOffMs: number, shortMs?: number, isOrdered?: true): void {
    const orderAtMs = this.world.nowMs + holdOffMs
    const before = this.attempts.get(`${by.node} ${node}`)
    if (before !== undefined && this.goesOn(before) && before.shortMs === shortMs) {
      before.orderAtMs = orderAtMs
      return
    }
    const attempt: Attempt = {
      by,
      manager: by.manager!,
      node,
      orderAtMs,
      shortMs,
      state: 'asking',
      untilMs: 0,
      ...(isOrdered && { isOrdered }),
    }
    this.attempts.set(`${by.node} ${node}`, attempt)
    this.show(attempt, 'asking', this.world.nowMs + this.deviceOf(node).ask.ms)
    this.ask(attempt)
  }

  /** Called after each step of a manager. */
  look(by: SimHost): void {
    const { fences, fencesFailedStop } = this.world.model
    if (fences.length === 2) for (const { node, isBoard } of fences) if (isBoard) this.watchLate(by, node as NodeId)
    if (fencesFailedStop && by.manager!.cluster.config.fencing) this.watchFailedStop(by)
  }

  private deviceOf(node: NodeId): ModelFence {
    return this.world.model.fences.find(fence => fence.node === node)!
  }

  private works({ by, node }: Pick<Attempt, 'by' | 'node'>): boolean {
    return this.wiring.reachesFence(by.node, node)
  }

  private isOff(node: NodeId): boolean {
    return !this.world.host(node).powered && !this.world.booting.has(node)
  }

  private goesOn(attempt: Attempt): boolean {
    const { by, manager, node, isOrdered } = attempt
    if (by.manager !== manager || this.attempts.get(`${by.node} ${node}`) !== attempt) return false
    return isOrdered || mayFence(manager.cluster, manager.cluster.members.peers.get(node)!)
  }

  private show(attempt: Attempt, state: Attempt['state'], untilMs = Number.POSITIVE_INFINITY): void {
    Object.assign(attempt, { state, untilMs })
    this.changed()
  }

  /** Runs `then` after that time, unless the attempt has ended. */
  private later(attempt: Attempt, delayMs: number, then: () => void): void {
    this.world.after(delayMs, () => {
      if (this.goesOn(attempt)) then()
      else if (this.attempts.get(`${attempt.by.node} ${attempt.node}`) === attempt) this.end(attempt)
    })
  }

  private end({ by, node }: Attempt): void {
    this.attempts.delete(`${by.node} ${node}`)
    this.changed()
  }

  private ask(attempt: Attempt): void {
    const { ask, off } = this.deviceOf(attempt.node)
    this.later(attempt, ask.ms, () => {
      const { nowMs } = this.world
      const waitMs = attempt.orderAtMs - nowMs
      const works = this.works(attempt)
      if (works && this.isOff(attempt.node)) return this.confirm(attempt)
      const { shortMs } = attempt
      // An order that does not fit into a short turn is ended before it takes effect.
      const lastMs =
        shortMs === undefined ? usualTurnMs : ordersWithinMs(shortMs, this.world.model.timing.keepaliveMs) - off.ms
      if (works && waitMs <= 0 && -waitMs < lastMs) {
        this.show(attempt, 'switching', nowMs + off.ms)
        return this.later(attempt, off.ms, () => this.cutPower(attempt))
      }
      if (works) this.show(attempt, 'waiting', waitMs > 0 ? attempt.orderAtMs : undefined)
      else this.show(attempt, 'failing')
      // Before a short turn, the last question ends when the turn begins.
      const pauseMs = Math.max(0, waitMs - (shortMs === undefined ? 0 : ask.ms))
      this.later(attempt, waitMs > 0 ? Math.min(pauseMs, askAgainMs) : askAgainMs, () => this.ask(attempt))
    })
  }

  private cutPower(attempt: Attempt): void {
    if (!this.works(attempt)) return this.ask(attempt)
    this.world.booting.delete(attempt.node)
    this.world.host(attempt.node).powerOff()
    this.confirm(attempt)
  }

  private confirm(attempt: Attempt): void {
    this.end(attempt)
    attempt.by.feed({ type: 'fenced', node: attempt.node })
  }

  /** Asks the management board of a silent node before deadtime. If it says "off", the take-over begins at warntime. */
  private watchLate(by: SimHost, node: NodeId): void {
    const { members } = by.manager!.cluster
    const peer = members.peers.get(node)
    if (peer === undefined || by.node === this.world.model.witness) return
    const key = `${by.node} ${node}`
    const silentMs = members.readMarkAtMs - members.traces.get(node)!.heardAtMs
    if (peer.health !== 'late' && (peer.health !== 'up' || silentMs < askAfterMs(members.timing)))
      return void this.questions.delete(key)
    const known = this.questions.get(key)
    const question = known ?? { askedAtMs: by.localMs }
    const report = (): void => {
      if (!question.isOff || by.manager?.cluster.members.peers.get(node)?.health !== 'late') return
      this.questions.delete(key)
      by.feed({ type: 'off', node, boot: peer.boot, askedAtMs: question.askedAtMs })
    }
    const ask = (): void =>
      this.world.after(this.deviceOf(node).ask.ms, () => {
        if (this.questions.get(key) !== question || by.manager === undefined) return
        if (!this.works({ by, node }) || !this.isOff(node)) return this.world.after(askLateAgainMs, ask)
        question.isOff = true
        report()
      })
    if (known !== undefined) return report()
    this.questions.set(key, question)
    ask()
  }

  /** `failed_stop fence`: switches a node off when its stop has been failed for a deadtime. */
  private watchFailedStop(by: SimHost): void {
    const { model, nowMs } = this.world
    const node = nodeToFence(by.manager!.cluster, () => undefined, by.localMs)
    if (node === undefined) return void this.plans.delete(by.node)
    const plan = this.plans.get(by.node)
    if (plan?.node !== node) return void this.plans.set(by.node, { node, dueMs: nowMs + model.timing.deadtimeMs })
    if (nowMs < plan.dueMs || !model.fences.every(one => this.wiring.reachesFence(by.node, one.node))) return
    this.plans.set(by.node, { node, dueMs: Number.POSITIVE_INFINITY })
    const note = { code: 'ordered', words: failedStopWords(node), groups: [], moves: [] } as const
    this.world.request(by, { type: 'note', note })
    this.fence(by, node, 0, undefined, true)
  }
}
