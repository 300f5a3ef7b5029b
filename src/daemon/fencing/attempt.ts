/**
 * Switches off a dead node, and confirms that it is off (`startAttempt`). Also asks before deadtime whether a silent node is off
 * (`watchLateNodes`), and avoids switching off a node that is booting (`watchReboots`).
 */
import { ordersWithinMs } from '../../common/fenceTurn.ts'
import type { NodeId } from '../../common/types.ts'
import { askAfterMs } from '../../core/fencing.ts'
import type { Cluster } from '../../core/state.ts'
import type { Membership } from '../../membership/membership.ts'
import { type Clock, pause } from '../../system/clock.ts'
import type { PowerAnswer, PowerSwitch, ProvenFile } from './powerSwitch.ts'

export interface AttemptOptions {
  /** The `fence` lines of the node, in order. */
  readonly switches: readonly PowerSwitch[]
  /** The boot ID in the last heartbeat of the node; empty if no heartbeat has arrived. */
  readonly boot: string
  /** How long to wait before switching the node off. Infinity: never switch it off, only ask whether it is off. */
  readonly holdOffMs: number
  /**
   * Two nodes that have lost contact take turns to try to fence each other. The turn of the other node can begin up to this much
   * earlier than this node expects: one keepalive. Undefined: this attempt is not bound to a turn.
   */
  readonly skewMs?: number
  /** The length of the turn, if it is a short one (`fence_turn`). */
  readonly shortMs?: number | undefined
  /** The pause between two status queries to the power switches. Default: 5 s. */
  readonly askAgainMs?: number
  readonly clock: Clock
  /** Called when the node is off. `tookMs` is the time since the first "off" was sent; undefined: the node was off already. */
  readonly confirmed: (tookMs: number | undefined) => void
  /**
   * Called if the node was not off in time. The attempt goes on querying the state, because a slow device might still cut the
   * power.
   */
  readonly failed: (why: string) => void
}

export interface FenceAttempt {
  /** Ends the attempt and its fence programs. After this call, no further "off" is sent. */
  cancel(): void
}

/**
 * How long an attempt keeps sending "off" in a turn of 30 s. After a network split, two nodes take turns to try to fence each other.
 * If their attempts overlapped, both could lose power. So this time is shorter than a turn: the other node might begin its turn a
 * little early.
 */
export const ordersMs = 28_000
/**
 * `ordersMs` leaves room for the other node to begin its turn this much early. If `skewMs` is larger, the time for sending "off" is
 * shortened by the difference, but not below `leastOrdersMs`.
 */
const usualSkewMs = 1_000
const leastOrdersMs = 15_000
/** The least time to wait for the answer to a status query. A power switch that does not answer delays the "off" by this much. */
const leastAskMs = 10_000
/** The pause before "off" is sent again. Without it, a wrong password would soon make a management board lock the account. */
const orderAgainMs = 3_000

export function startAttempt(options: AttemptOptions): FenceAttempt {
  const { switches, boot, holdOffMs, skewMs = 0, shortMs, askAgainMs = 5_000, clock, confirmed, failed } = options
  const controller = new AbortController()
  const cancel = controller.signal
  const orderAtMs = clock.nowMs() + holdOffMs // rule: orders-wait-for-turn
  const earlierMs = Math.max(0, skewMs - usualSkewMs) // rule: turns-differ-by-a-keepalive
  const usualMs = Math.max(leastOrdersMs, ordersMs - earlierMs) // rule: orders-end-within-turn
  const endMs = orderAtMs + (shortMs === undefined ? usualMs : ordersWithinMs(shortMs, skewMs)) // rule: orders-end-within-short-turn
  let orderedAtMs: number | undefined

  /**
   * Queries all fence lines of the node at once. The first "on", or proven "off", decides, so a dead device does not delay the
   * result.
   */
  const isOff = (untilMs: number): Promise<boolean> =>
    new Promise(resolve => {
      const answers = switches.map(async one => {
        const { isProof, power } = await one.ask(boot, { untilMs, cancel })
        if (isProof || power === 'on') resolve(isProof)
      })
      void Promise.all(answers).then(() => resolve(false))
    })

  /** Queries the power switches repeatedly until `untilMs`, at least once. Returns true as soon as the node is proven to be off. */
  async function isOffBefore(untilMs: number): Promise<boolean> {
    while (!cancel.aborted) {
      if (await isOff(Math.max(untilMs, clock.nowMs() + leastAskMs))) return true
      const leftMs = untilMs - clock.nowMs()
      if (leftMs <= 0) return false
      await pause(clock, Math.min(askAgainMs, leftMs))
    }
    return false
  }

  /** Like `isOffBefore`, but a short turn has no time to lose: the last query is timed to end when the turn begins. */
  async function isOffBeforeShortTurn(): Promise<boolean> {
    for (let isLast = false; !cancel.aborted;) {
      const askedAtMs = clock.nowMs()
      if (await isOff((Math.max(askedAtMs, orderAtMs) + endMs) / 2)) return true
      const spareMs = orderAtMs - clock.nowMs() - (clock.nowMs() - askedAtMs)
      if (isLast || spareMs <= 0) break
      isLast = spareMs <= askAgainMs
      await pause(clock, Math.min(askAgainMs, spareMs))
    }
    await pause(clock, Math.max(0, orderAtMs - clock.nowMs()))
    return false
  }

  /**
   * Sends "off" to one fence line, and queries it until it confirms that. Returns the reason if it has not done so by `untilMs`.
   */
  async function switchOff(one: PowerSwitch, untilMs: number): Promise<string | undefined> {
    let accepted = false
    orderedAtMs ??= clock.nowMs()
    let why: string | undefined
    while (!cancel.aborted && clock.nowMs() < untilMs) {
      const refusal: string | undefined = accepted ? undefined : await one.switchOff({ untilMs, cancel })
      accepted ||= refusal === undefined
      const answer: PowerAnswer = await one.ask(boot, { untilMs, cancel })
      if (answer.isProof) return undefined // rule: order-is-no-proof
      // A try that ends at the deadline probably failed only for lack of time. Keep the error of the try before it: the real cause.
      if (why === undefined || untilMs - clock.nowMs() >= 1_000) why = refusal ?? answer.why
      await pause(clock, Math.min(orderAgainMs, Math.max(0, untilMs - clock.nowMs())))
    }
    return why ?? 'there was no time left'
  }

  async function run(): Promise<boolean> {
    const isOffAlready = shortMs === undefined ? isOffBefore(orderAtMs) : isOffBeforeShortTurn() // rule: orders-wait-for-short-turn
    if (await isOffAlready) return true
    const reasons: string[] = []
    for (const [nth, one] of switches.entries()) {
      const leftMs = endMs - clock.nowMs()
      const why = await switchOff(one, clock.nowMs() + leftMs / (switches.length - nth)) // rule: each-line-gets-time
      if (why === undefined) return true
      reasons.push(why)
    }
    if (!cancel.aborted) failed(reasons.join('; '))
    return isOffBefore(Number.POSITIVE_INFINITY)
  }

  void run().then(isConfirmed => {
    if (!isConfirmed || cancel.aborted) return
    controller.abort() // ends the remaining fence programs: a late "off" could cut the power after the node has restarted
    confirmed(orderedAtMs === undefined ? undefined : clock.nowMs() - orderedAtMs)
  })
  return { cancel: () => controller.abort() }
}

export interface FoundOff {
  readonly node: NodeId
  readonly boot: string
  readonly askedAtMs: number
}

/**
 * Asks the management board of a silent node whether the node is off, so that a takeover need not wait until deadtime. Calls `off`
 * if the board says so, but only once the node has been silent for warntime (health `late`).
 */
export function watchLateNodes(
  boardsOf: (node: NodeId) => readonly PowerSwitch[],
  clock: Clock,
  off: (found: FoundOff) => void,
): { look(members: Membership): void; cancel(): void } {
  const questions = new Map<NodeId, FoundOff & { readonly attempt: FenceAttempt; isOff?: true }>()
  let peers: Membership['peers'] = new Map()

  function report(node: NodeId): void {
    const question = questions.get(node)
    if (!question?.isOff || peers.get(node)?.health !== 'late') return
    questions.delete(node)
    off({ node, boot: question.boot, askedAtMs: question.askedAtMs })
  }

  function ask(node: NodeId, boot: string, switches: readonly PowerSwitch[]): void {
    const confirmed = (): void => {
      questions.get(node)!.isOff = true
      report(node)
    }
    const times = { holdOffMs: Number.POSITIVE_INFINITY, askAgainMs: 2_000 }
    const attempt = startAttempt({ switches, boot, ...times, clock, confirmed, failed() {} })
    questions.set(node, { node, boot, askedAtMs: clock.nowMs(), attempt })
  }

  return {
    look(members) {
      peers = members.peers
      for (const { node, boot, health } of peers.values()) {
        const silentMs = members.readMarkAtMs - members.traces.get(node)!.heardAtMs
        const isSilent = health === 'late' || (health === 'up' && silentMs >= askAfterMs(members.timing))
        const question = questions.get(node)
        if (!isSilent) {
          question?.attempt.cancel()
          questions.delete(node)
        } else if (question?.isOff)
          void Promise.resolve(node).then(report) // deferred, because the caller is still processing an event
        else if (question === undefined && boardsOf(node).length > 0) ask(node, boot, boardsOf(node))
      }
    },
    cancel() {
      for (const { attempt } of questions.values()) attempt.cancel()
      questions.clear()
    },
  }
}

export interface Reboots {
  look(c: Cluster): void
  /**
   * True if the node must not be switched off now: it was fenced earlier and might be booting, and no group waits for its fencing.
   */
  isSpared(node: NodeId): boolean
}

const bootMs = 600_000

/**
 * Protects a fenced node that an operator might have switched on again. After a restart or a pause, the manager no longer trusts
 * the earlier "off" and wants to fence the node again, which would interrupt its boot. So no "off" is sent to the node for
 * `bootMs`, unless a group cannot start until the node is fenced.
 */
export function watchReboots(proven: () => ProvenFile | undefined, clock: Clock): Reboots {
  const sparedAtMs = new Map<NodeId, number>()
  let state: Cluster | undefined
  const isWaitedFor = ({ config, groups }: Cluster, node: NodeId): boolean =>
    config.groups.some(({ name, resources }) => {
      const { assignment, run } = groups.get(name)!
      return assignment.owner === node || (assignment.owner === config.self && run.up < resources.length)
    })
  return {
    look(c) {
      state = c
      for (const { node, boot, fenced, health, isReportOld } of c.members.peers.values()) {
        if (fenced === undefined && (health !== 'up' || isReportOld)) continue
        proven()?.saveOff(node, fenced && boot)
        sparedAtMs.delete(node)
      }
    },
    isSpared(node) {
      const peer = state?.members.peers.get(node)
      if (peer === undefined || proven()?.offBootOf(node) !== peer.boot || isWaitedFor(state!, node)) return false
      if (!sparedAtMs.has(node)) sparedAtMs.set(node, clock.nowMs())
      return clock.nowMs() - sparedAtMs.get(node)! < bootMs
    },
  }
}
