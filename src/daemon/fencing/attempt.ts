/** Switches off one dead node, and confirms it. Also asks early whether a silent node is off, and leaves a booting node alone. */
import type { Clock } from '../../agents/clock.ts'
import type { Cluster } from '../../cluster.ts'
import type { Membership } from '../../membership/membership.ts'
import type { NodeId, Timing } from '../../types.ts'
import type { PowerAnswer, PowerSwitch, ProvenFile } from './powerSwitch.ts'

export interface AttemptOptions {
  /** The `fence` lines of the node, in order. */
  readonly switches: readonly PowerSwitch[]
  /** The boot ID in the last heartbeat of the node; empty if no heartbeat has arrived. */
  readonly boot: string
  /** How long to wait before switching the node off. Infinity: never switch it off, only ask whether it is off. */
  readonly holdOffMs: number
  /** The other node may count the turns up to this much earlier: one keepalive. Missing: the nodes take no turns. */
  readonly skewMs?: number
  /** The pause between two questions. Default: 5 s. */
  readonly askAgainMs?: number
  readonly clock: Clock
  /** The node is off. `tookMs` counts from the first order; undefined: no order was necessary. */
  readonly confirmed: (tookMs: number | undefined) => void
  /** The node could not be switched off. The attempt goes on asking, because a slow device may do it later. */
  readonly failed: (why: string) => void
}

export interface Attempt {
  /** Ends the attempt and its programs. An `off` that has not begun then never begins. */
  cancel(): void
}

/**
 * All orders of an attempt end within this time. It is shorter than the 30 s for which the other node holds off: if both nodes
 * fence each other, their orders must not overlap, and the other node may have noticed the silence a little earlier.
 */
export const ordersMs = 28_000
/** `ordersMs` allows for this skew. A larger one shortens the orders, but not to less than `leastOrdersMs`. */
const usualSkewMs = 1_000
const leastOrdersMs = 15_000
/** The least time to wait for the answer to a status query. A power switch that does not answer delays the "off" by this much. */
const leastAskMs = 10_000
/** The pause before "off" is sent again. Without it, a wrong password would soon make a management board lock the account. */
const orderAgainMs = 3_000

export function startAttempt(options: AttemptOptions): Attempt {
  const { switches, boot, holdOffMs, skewMs = 0, askAgainMs = 5_000, clock, confirmed, failed } = options
  const controller = new AbortController()
  const cancel = controller.signal
  const orderAtMs = clock.nowMs() + holdOffMs // rule: orders-wait-for-turn
  const earlierMs = Math.max(0, skewMs - usualSkewMs) // rule: turns-differ-by-a-keepalive
  const endMs = orderAtMs + Math.max(leastOrdersMs, ordersMs - earlierMs) // rule: orders-end-within-turn
  let orderedAtMs: number | undefined
  const pause = (ms: number) => new Promise<void>(resolve => void clock.after(ms, resolve))

  /** Asks all lines at once. The first one that says "on", or proves that the node is off, decides: others may be silent. */
  const isOff = (untilMs: number): Promise<boolean> =>
    new Promise(resolve => {
      const answers = switches.map(async one => {
        const { isProof, power } = await one.ask(boot, { untilMs, cancel })
        if (isProof || power === 'on') resolve(isProof)
      })
      void Promise.all(answers).then(() => resolve(false))
    })

  /** Asks until `untilMs`, at least once. */
  async function isOffBefore(untilMs: number): Promise<boolean> {
    while (!cancel.aborted) {
      if (await isOff(Math.max(untilMs, clock.nowMs() + leastAskMs))) return true
      const leftMs = untilMs - clock.nowMs()
      if (leftMs <= 0) return false
      await pause(Math.min(askAgainMs, leftMs))
    }
    return false
  }

  /** Returns the reason if the node is not off at `untilMs`. */
  async function switchOff(one: PowerSwitch, untilMs: number): Promise<string | undefined> {
    let accepted = false
    orderedAtMs ??= clock.nowMs()
    let why: string | undefined
    while (!cancel.aborted && clock.nowMs() < untilMs) {
      const refusal: string | undefined = accepted ? undefined : await one.switchOff({ untilMs, cancel })
      accepted ||= refusal === undefined
      const answer: PowerAnswer = await one.ask(boot, { untilMs, cancel })
      if (answer.isProof) return undefined // rule: order-is-no-proof
      // The last try may have been cut short by the time limit. Then report the error of the try before it, which is the real
      // cause.
      if (why === undefined || untilMs - clock.nowMs() >= 1_000) why = refusal ?? answer.why
      await pause(Math.min(orderAgainMs, Math.max(0, untilMs - clock.nowMs())))
    }
    return why ?? 'there was no time left'
  }

  async function run(): Promise<boolean> {
    if (await isOffBefore(orderAtMs)) return true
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
    controller.abort() // ends the programs that still run: a late "off" would hit the node after its next start
    confirmed(orderedAtMs === undefined ? undefined : clock.nowMs() - orderedAtMs)
  })
  return { cancel: () => controller.abort() }
}

export interface FoundOff {
  readonly node: NodeId
  readonly boot: string
  readonly askedAtMs: number
}

/** When to ask the board of a silent node: 2 s before warntime, as its program is that slow, but only after a missed heartbeat. */
const askAfterMs = ({ keepaliveMs, warntimeMs }: Timing): number =>
  Math.max(1_000, 1.5 * keepaliveMs, warntimeMs - 2_000)

/** Asks the management boards of silent nodes, so that this node need not wait until deadtime. Calls `off` only for a late node. */
export function watchLateNodes(
  boardsOf: (node: NodeId) => readonly PowerSwitch[],
  clock: Clock,
  off: (found: FoundOff) => void,
): { look(members: Membership): void; cancel(): void } {
  const questions = new Map<NodeId, FoundOff & { readonly attempt: Attempt; isOff?: true }>()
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
        const silentMs = members.turnAtMs - members.traces.get(node)!.heardAtMs
        const isSilent = health === 'late' || (health === 'up' && silentMs >= askAfterMs(members.timing))
        const question = questions.get(node)
        if (!isSilent) {
          question?.attempt.cancel()
          questions.delete(node)
        } else if (question?.isOff)
          void Promise.resolve(node).then(report) // the core has not finished its step yet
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
  /** True if that node was fenced earlier and may be booting now, and no group needs it to be off. */
  isSpared(node: NodeId): boolean
}

const bootMs = 600_000

/**
 * After a restart or a pause of the manager, the core no longer trusts an earlier "off", and asks for fencing again. If an operator has
 * switched the node on meanwhile, an order would end its boot. So it gets `bootMs` without orders, unless a group waits for it.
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
      for (const { node, boot, fenced, health, doubtful } of c.members.peers.values()) {
        if (fenced === undefined && (health !== 'up' || doubtful)) continue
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
