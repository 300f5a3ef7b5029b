/**
 * `tandem fence prove` tests fencing: it switches another node off and on again. Automatic fail-over is suspended meanwhile, in
 * case the power switches of the two nodes are swapped. Then the test switches off this node by mistake, and the other node, trying
 * to fence this one, would switch itself off too.
 */

import { tenths } from '../../common/duration.ts'
import { exit } from '../../common/exitCodes.ts'
import { shellWord } from '../../common/shellWord.ts'
import { disarmOf } from '../../common/suspension.ts'
import type { GroupName, NodeId } from '../../common/types.ts'
import type { Order } from '../../core/events.ts'
import type { Cluster } from '../../core/state.ts'
import { deadtimeOf } from '../../membership/membership.ts'
import type { Ending } from '../../protocol/requests.ts'
import type { Status } from '../../protocol/status.ts'
import { type Clock, type Clocks, pause } from '../../system/clock.ts'
import { isServing, isWell } from '../../views/groupStates.ts'
import type { OrderResult } from '../control/orders.ts'
import type { Fencer } from './fencer.ts'
import { nextOff, type Proof, type ProofProgress } from './powerSwitch.ts'

/** The methods of the running daemon that the fence commands need: to read the cluster state, and to give or try out orders. */
export interface OrderTarget {
  state(): Cluster
  quickStatus(): Status
  order(order: Order, wait: boolean, timeoutMs: number, tell: (line: object) => void): Promise<OrderResult>
  plan(order: Order): OrderResult
}

export type TellLine = (line: string) => void

interface SwitchedOff {
  /** The time from sending "off" until the power switch confirmed it. Undefined: the node was off already. */
  readonly tookMs?: number | undefined
  /** Why it is not certain that the node is off. */
  readonly why?: string
  /** Set if the power switch in the fence line of the node turned out to control another machine. */
  readonly isWrong?: true
}

export interface ProofOptions {
  readonly fencer: Fencer
  readonly node: () => OrderTarget
  readonly clock: Clock
  readonly clocks: () => Pick<Clocks, 'boot' | 'wallMs'>
}

const pollMs = 500
const marginMs = 10_000
/** A slow power switch might still cut the power this long after it has reported a failure. */
const lateMs = 30_000
const orderMs = 30_000
/** Groups with a database can take minutes to stop or start. */
export const moveMs = 600_000
/** How long to wait until a restarted node can take a group back. Its copy of the data might have to catch up first. */
const readyMs = 300_000
/** Large servers need 10 minutes to boot. */
const returnMs = 15 * 60_000
const switchOnAgainMs = 15_000
/** An interrupted `tandem fence prove` is resumed only within this time. Later, a person may be working on the node that is off. */
const resumeMs = 3_600_000

export type Proofs = ReturnType<typeof openProofs>

export function openProofs({ fencer, node, clock, clocks }: ProofOptions) {
  const healthOf = (name: NodeId) => node().state().members.peers.get(name)?.health
  const groupsOn = (name: NodeId): GroupName[] =>
    [...node().state().groups].flatMap(([group, { assignment }]) => (assignment.owner === name ? [group] : []))
  /** Saves the state of the test in fencing.json. Waits at most `marginMs`, so that a hanging disk does not block the test. */
  const save = (name: NodeId, change: Proof): Promise<void> =>
    Promise.race([fencer.saveProof(name, { ...fencer.proofOf(name), ...change }), pause(clock, marginMs)])

  /** Waits until the condition is true. Resolves with false if it is still false after `limitMs`. */
  async function until(limitMs: number, isInContact: () => boolean): Promise<boolean> {
    const endMs = clock.nowMs() + limitMs
    while (!isInContact()) {
      if (clock.nowMs() >= endMs) return false
      await pause(clock, pollMs)
    }
    return true
  }

  /** Gives an order to the cluster, and waits for its result. Returns the reason if the order was refused or has failed. */
  async function obey(order: Order, limitMs = orderMs): Promise<string | undefined> {
    const { code, text } = await node().order(order, true, limitMs, () => undefined)
    return code === 0 ? undefined : text
  }

  /** Switches off the node `name`. Then checks that its heartbeats stop, and that those of all other nodes go on. */
  async function switchOff(name: NodeId, tell: TellLine): Promise<SwitchedOff> {
    const { members } = node().state()
    const others = [...members.peers.values()].flatMap(peer =>
      peer.node !== name && peer.health === 'up' ? [peer.node] : [],
    )
    const done = await fencer.switchOff(name)
    if ('why' in done) return { why: `${name} could not be switched off: ${done.why}` }
    const { tookMs } = done
    tell(`${name}: its power switch says off${tookMs === undefined ? '' : ` after ${tenths(tookMs / 1000)}`}`)
    const silentMs = deadtimeOf(members, members.peers.get(name)!) + marginMs
    await until(silentMs, () => [name, ...others].some(one => healthOf(one) === 'dead'))
    const silent = others.filter(one => healthOf(one) !== 'up')
    const isSilent = healthOf(name) === 'dead'
    if (isSilent && silent.length === 0) {
      tell(`${name}: it sends no heartbeats any more${others.length > 0 ? ', and the other nodes still do' : ''}`)
      return { tookMs }
    }
    const what = silent.length > 0 ? `it switches off ${silent.join(' and ')}` : `it says off, but ${name} is running`
    return { why: `the power switch in the fence line of ${name} is the wrong one: ${what}`, isWrong: true }
  }

  /** Moves all groups of the node to others. */
  async function moveAway(name: NodeId, tell: TellLine): Promise<string | undefined> {
    const { config, groups } = node().state()
    for (const { name: group, homes } of config.groups) {
      if (groups.get(group)!.assignment.owner !== name) continue
      const orders = homes.filter(to => to !== name).map(to => ({ verb: 'move', group, to }) as const)
      const plans = orders.map(order => node().plan(order))
      const order = orders.find((_, at) => plans[at]!.code === 0)
      if (order === undefined) return plans[0]?.text ?? `${group} can run only on ${name}`
      const why = await obey(order, moveMs)
      if (why !== undefined) return why
      tell(`${group}: moved to ${order.to}`)
    }
    return undefined
  }

  /** The order checks the node anew, so it can be refused although the plan agrees: a former primary is not a replica at once. */
  async function obeyWhenReady(order: Order): Promise<string | undefined> {
    for (const endMs = clock.nowMs() + readyMs; ; await pause(clock, pollMs)) {
      if (!(await until(endMs - clock.nowMs(), () => node().plan(order).code === 0))) return node().plan(order).text
      const { code, text } = await node().order(order, true, moveMs, () => undefined)
      if (code === exit.done) return undefined
      if (code !== exit.refused || clock.nowMs() >= endMs) return text
    }
  }

  async function moveBack(name: NodeId, moved: readonly GroupName[], tell: TellLine): Promise<string[]> {
    const failures: string[] = []
    for (const group of moved) {
      if (groupsOn(name).includes(group)) continue
      const why = await obeyWhenReady({ verb: 'move', group, to: name })
      if (why === undefined) tell(`${group}: moved back to ${name}`)
      else failures.push(`${stayText(group, name)} (${why})`)
    }
    return failures
  }

  /** Switches the power of the node on again, and waits until all nodes are up. Returns what has failed. */
  async function switchOn(name: NodeId, tell: TellLine): Promise<string | undefined> {
    const startMs = clock.nowMs()
    const missing = (): readonly string[] =>
      node()
        .quickStatus()
        .nodes.flatMap(({ name: one, state }) => (state === 'up' ? [] : [one]))
    const wasMissing = missing()
    let againMs = startMs
    let why: string | undefined
    do {
      if (clock.nowMs() >= againMs) {
        why = await fencer.switchOn(name)
        againMs = why === undefined ? Number.POSITIVE_INFINITY : clock.nowMs() + switchOnAgainMs
        if (why === undefined) tell(`${name}: switched on${wasMissing.length > 0 ? '; waiting until it is back' : ''}`)
      }
      if (missing().length === 0) {
        if (wasMissing.length > 0)
          tell(`${wasMissing.join(' and ')}: back after ${tenths((clock.nowMs() - startMs) / 1000)}`)
        return undefined
      }
      await pause(clock, pollMs)
    } while (clock.nowMs() < startMs + returnMs)
    const order = why === undefined ? '' : ` (${why})`
    return `${missing().join(' and ')} did not come back within 15 min${order}: switch it on, and look at its console`
  }

  /**
   * Undoes the steps of the test so far: switches the node on, resumes fail-over, and moves the groups back. Returns what has
   * failed.
   */
  async function restore(name: NodeId, { step, groups }: ProofProgress, tell: TellLine): Promise<string | undefined> {
    const missing = step === 'move' ? undefined : await switchOn(name, tell)
    const isOtherMissing = [...node().state().members.peers.keys()].some(one => one !== name && healthOf(one) !== 'up')
    const left = [
      missing,
      isOtherMissing && step !== 'move' ? stillDisarmedText : await obey({ verb: 'arm' }),
      ...(missing === undefined ? await moveBack(name, groups, tell) : groups.map(group => stayText(group, name))),
    ]
    await save(name, { unfinished: undefined })
    return sentence(...left) || undefined
  }

  async function prove(name: NodeId, tell: TellLine): Promise<Ending> {
    const notOff = (why: string): Ending => ({ code: 1, text: `${name} was not switched off: ${why}` })
    if ((await fencer.test(name, tell)).code !== 0) return notOff('its power switch failed the test; repair it first')
    const unhealthy = whyUnhealthy(node().quickStatus())
    if (unhealthy !== undefined) return notOff(unhealthy)
    // The order `disarm` below suspends fail-over. It also serves as a cluster-wide lock against two tests at once: if two nodes
    // order it at the same time, only one order wins, and the other node gives up its test.
    const { config, suspension } = node().state()
    const hasLostLock = (): boolean => {
      const [was, now] = [suspension?.epoch.counter ?? 0, node().state().suspension]
      if (now === undefined || now.epoch.counter <= was) return false
      const lock = disarmOf(now)?.epoch
      return lock?.minter !== config.self || lock.counter !== was + 1
    }
    const refusal = await obey({ verb: 'disarm', forMs: 86_400_000, reason: `tandem fence prove ${name}` })
    if (hasLostLock()) return notOff(otherOrderText)

    const groups = groupsOn(name)
    const at = (step: ProofProgress['step']): ProofProgress => ({ step, groups, ...clocks() })
    await save(name, { unfinished: at('move') })
    const obstacle =
      refusal ??
      (await moveAway(name, tell)) ??
      whyUnhealthy(node().quickStatus(), true) ??
      (hasLostLock() || groupsOn(name).length > 0 ? 'another order has changed the cluster meanwhile' : undefined)
    if (obstacle !== undefined) return notOff(sentence(obstacle, await restore(name, at('move'), tell)))

    await save(name, { why: unfinishedText(name), unfinished: at('off') })
    tell(`${name}: switching it off`)
    tell(swappedText(config.self))
    const { why, isWrong, tookMs } = await switchOff(name, tell)
    await (why === undefined ? confirm(name) : until(isWrong ? 0 : lateMs, () => healthOf(name) === 'dead'))
    const isProven = why === undefined && tookMs !== undefined
    const proven = isProven && { off: nextOff(fencer.proofOf(name), clocks().wallMs, tookMs) }
    await save(name, { why, unfinished: at('on'), ...proven })
    const left = await restore(name, at('on'), tell)
    const advice = isProven ? fencer.adviceOn(name) : undefined
    if (advice !== undefined) tell(advice)
    const result = why ?? `fencing of ${name} is proven: off after ${tenths((tookMs ?? 0) / 1000)}`
    return { code: why === undefined && left === undefined ? 0 : 1, text: sentence(result, left) }
  }

  /** Marks the node as fenced, like `tandem fence confirm`. DRBD blocks all I/O until its lost peer is fenced or back. */
  const confirm = (name: NodeId) => obey({ verb: 'fence-confirm', node: name, reason: 'tandem fence prove' })

  /** Cleans up after a `tandem fence prove` that a restart of tandemd has interrupted. */
  async function resume(name: NodeId, progress: ProofProgress, tell: TellLine): Promise<Ending> {
    const { boot, wallMs } = clocks()
    const text = `"tandem fence prove ${name}" was interrupted by a restart`
    const isOld = Math.abs(wallMs - progress.wallMs) > resumeMs
    // If this host has rebooted since it sent "off", it might have cut its own power because the power switches are swapped. Then,
    // and if the test is too old to resume, leave fail-over suspended for the operator.
    if (isOld || (progress.step === 'off' && boot !== progress.boot)) {
      const failure = isOld ? undefined : await fencer.switchOn(name)
      await save(name, { unfinished: undefined })
      return { code: 1, text: sentence(text, failure, 'to see what is left to do, type: tandem status') }
    }
    if (progress.step === 'move') await until(orderMs, () => whyUnhealthy(node().quickStatus(), true) === undefined)
    if (progress.step === 'off') {
      const isDead = await until(lateMs + node().state().config.timing.deadtimeMs, () => healthOf(name) === 'dead')
      if (isDead && 'tookMs' in (await fencer.switchOff(name))) await confirm(name)
      await save(name, { why: `${text}, and has proven nothing`, unfinished: { ...progress, step: 'on' } })
    }
    const left = await restore(name, progress, tell)
    return { code: left === undefined ? 0 : 1, text: sentence(text, left ?? 'the cluster is as before') }
  }

  return { until, obey, switchOff, switchOn, moveBack, prove, resume }
}

const sentence = (...parts: readonly (string | undefined)[]): string =>
  parts.filter(part => part !== undefined).join('; ')

const unfinishedText = (node: NodeId): string =>
  `"tandem fence prove ${node}" has begun to switch off ${node}, and has not ended: if another node lost its power instead, the power switches are swapped; switch ${node} on, then type: tandem arm`
const swappedText = (self: NodeId): string =>
  `if ${self} loses its power now, the power switches are swapped; then type on the other nodes: tandem fence confirm ${self} --reason "swapped power switches"`
const otherOrderText =
  'another node has suspended fail-over at the same moment, perhaps for its own proof; to see its state, type: tandem status'
const stillDisarmedText =
  'automatic fail-over stays suspended, because it could use the wrong power switch; after the repair, type: tandem arm'
const stayText = (group: GroupName, node: NodeId): string =>
  `${group} stays where it is until you type: tandem move ${shellWord(group)} --to ${node}`

/**
 * Returns the reason if the cluster is not healthy enough for `tandem fence prove`. A known fault of a power switch does not count,
 * because the operator runs this test to see whether the repair has worked.
 */
export function whyUnhealthy({ nodes, groups, problems, suspended }: Status, isOwnDisarm = false): string | undefined {
  const node = nodes.find(({ state, standby, leaving }) => state !== 'up' || standby || leaving)
  if (node !== undefined) return `${node.name} is ${node.state === 'up' ? 'in standby or shutting down' : node.state}`
  if (suspended?.maintenance || (suspended?.disarmed && !isOwnDisarm)) return 'an operator has suspended fail-over'
  const isGood = isOwnDisarm ? isServing : isWell // while fail-over is suspended, no group counts as healthy
  const group = groups.find(one => !isGood(one) && one.state !== 'halted')
  if (group !== undefined) return `${group.name} is ${group.state}${group.why ? ` (${group.why})` : ''}`
  return problems.find(({ level, code }) => level === 'error' && code !== 'FENCE' && code !== 'DISARMED')?.text
}
