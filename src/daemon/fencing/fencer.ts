/** Switches off dead nodes with the power switches in the `fence` lines of ha.cf, and tests these power switches regularly. */

import { join } from 'node:path'
import { type Advised, advise } from '../../common/advice.ts'
import { confirmAdvice } from '../../common/reasons.ts'
import type { NodeId } from '../../common/types.ts'
import { isForBoard } from '../../config/fencePrograms.ts'
import type { Settings } from '../../config/settings.ts'
import { mayFence } from '../../core/fencing.ts'
import type { Cluster } from '../../core/state.ts'
import type { Heard } from '../../membership/membership.ts'
import type { FenceStatus, Finding, NodeStatus } from '../../protocol/status.ts'
import { monotonicClock } from '../../system/clock.ts'
import { type FenceAttempt, type FoundOff, startAttempt, watchLateNodes, watchReboots } from './attempt.ts'
import { boardProxies } from './boardProxy.ts'
import { openFencePrograms } from './fenceProgram.ts'
import {
  nextOff,
  openPowerSwitch,
  openProvenFile,
  type PowerSwitchTools,
  type Proof,
  type ProofProgress,
  type ProvenFile,
  proofKey,
  provenPath,
  sayLines,
} from './powerSwitch.ts'
import { startPowerTests } from './powerTests.ts'
import { type Measured, turnAdvice, turnNotShared, turnTooShort } from './turnAdvice.ts'

export interface Fencer {
  /**
   * Call this with each new cluster state. It cancels attempts that are no longer allowed, and starts due tests of power switches.
   */
  look(c: Cluster): void
  /**
   * Starts an attempt to switch off a dead node after `holdOffMs`. The call is repeated until the node is fenced. A repeated call
   * replaces the running attempt, unless both would send "off" at about the same time, or that attempt comes from `switchOff`.
   * @param shortMs the length of the turn, if it is a short one.
   */
  fence(node: NodeId, holdOffMs: number, shortMs?: number): void
  /**
   * Call this for each heartbeat. If the sender is off according to its power switch, the switch was wrong, and an error is
   * reported.
   */
  heard(heard: Heard): void
  /** Switches off a node at once, even if it still sends heartbeats. Resolves with how long that took, or with why it failed. */
  switchOff(
    node: NodeId,
    cancel?: AbortSignal,
  ): Promise<{ readonly tookMs: number | undefined } | { readonly why: string }>
  /** Switches the node on. Resolves with the error if one of its power switches reports a failure. */
  switchOn(node: NodeId): Promise<string | undefined>
  proofOf(node: NodeId): Proof
  /** How long the power switches of the node took to answer in their last test (`ask`), or to switch it off; undefined: not known. */
  tookMs(node: string, step: 'ask' | 'off'): number | undefined
  /** Which `fence_turn` suits the power switches of the node. Undefined: that is not known, or the nodes take no turns. */
  adviceOn(node: NodeId): string | undefined
  saveProof(node: NodeId, proof: Proof): Promise<void>
  /** The runs of `tandem fence prove` that have begun and not ended, each with the tested node and the step that it has reached. */
  unfinished(): Promise<readonly (readonly [NodeId, ProofProgress])[]>
  problems(): readonly Finding[]
  /** Adds to the status of a node what is known of its power switches. */
  withTest(node: NodeStatus): NodeStatus
  /** For `tandem fence test`: asks the power switches of one node, or of all nodes, for their state. Returns the exit code. */
  test(
    node: string | undefined,
    tell: (line: string) => void,
  ): Promise<{ readonly code: number; readonly text: string }>
  /** Cancels all attempts and tests, and ends the fence programs that still run. */
  close(): void
}

export interface FencerOptions {
  readonly fences: Settings['fences']
  readonly dirs: { readonly stateDir: string; readonly runDir: string }
  /** Called when a power switch has confirmed that the node is off. */
  readonly fenced: (node: NodeId) => void
  /** Called when a power switch reports "off" for a node whose heartbeats are late, but which does not count as dead yet. */
  readonly off: (found: FoundOff) => void
  readonly say: (level: 'ERROR' | 'WARN' | 'info', text: string) => void
  /** Lets tests replace the fence programs, the state file and the clock. */
  readonly tools?: PowerSwitchTools
}

/** A repeated call of `fence` keeps the running attempt if the two would send "off" less than this time apart. */
const sameMs = 5_000
const switchOnMs = 30_000

interface Target {
  readonly attempt: FenceAttempt
  /** Set if `switchOff` has started the attempt. Such an attempt goes on even if the node sends heartbeats. */
  readonly isOrdered?: true
  /** When the attempt begins to send "off" to the power switches. */
  readonly orderAtMs: number
  readonly shortMs?: number | undefined
  why?: string
}

export function openFencer(options: FencerOptions): Fencer {
  const { fences, fenced, off, say, tools = realTools(options) } = options
  const { clock } = tools
  const closing = new AbortController()
  const switches = new Map(
    [...fences].map(([node, ways]) => [node, ways.map(way => openPowerSwitch(node, way, tools))]),
  )
  const tests = startPowerTests({ switches, clock, say, cancel: closing.signal })
  const targets = new Map<NodeId, Target>()
  const boardsOf = (node: NodeId) =>
    (switches.get(node) ?? []).filter((_, at) => fences.get(node)![at]!.every(({ program }) => isForBoard(program)))
  const late = watchLateNodes(boardsOf, clock, off)
  /** The nodes that are off according to their power switch: since when, and whether they were heard after that. */
  const saidOff = new Map<NodeId, { readonly atMs: number; isHeard?: true }>()
  let peers: Cluster['members']['peers'] = new Map()
  let state: Cluster | undefined
  let proven: ProvenFile | undefined
  void tools.proven.then(file => {
    proven = file
  })
  const reboots = watchReboots(() => proven, clock)

  function end(node: NodeId): void {
    targets.get(node)?.attempt.cancel()
    targets.delete(node)
  }

  const linesOf = (node: NodeId): readonly string[] => sayLines(fences.get(node))
  const keyOf = (node: NodeId): string => proofKey(node, fences.get(node))
  const proofOf = (node: NodeId): Proof => proven?.proofOf(keyOf(node)) ?? {}
  const saveProof = async (node: NodeId, proof: Proof): Promise<void> => proven?.saveProof(keyOf(node), proof)
  const proved = (node: NodeId, tookMs: number): Promise<void> =>
    saveProof(node, { off: nextOff(proofOf(node), Date.now(), tookMs) })
  const measured = (node: NodeId, { config: { timing, fenceTurnMs } }: Cluster): Measured => ({
    node,
    proof: proofOf(node),
    lines: linesOf(node).length,
    keepaliveMs: timing.keepaliveMs,
    fenceTurnMs,
  })
  /** They are not among the problems of a node, which say that its power switch does not work. */
  const turnProblems = (c: Cluster): readonly Finding[] =>
    c.config.fenceTurnMs === undefined
      ? []
      : [...turnNotShared(c), ...[...fences.keys()].flatMap(node => turnTooShort(measured(node, c)))]

  function problemsOf(node: NodeId): readonly Finding[] {
    const problem = (text: string, advice?: Advised): Finding => ({
      level: 'error',
      code: 'FENCE',
      text,
      ...advice,
    })
    if (saidOff.get(node)?.isHeard) return [{ ...problem(liedText(node), advise(liedFix(node))), code: 'NOT_OFF' }]
    const failed = targets.get(node)?.why
    const { why } = proofOf(node)
    const advice = advise({
      text: `compare the fence line of ${node} in ha.cf with the cables, then type`,
      command: `tandem fence prove ${node}`,
    })
    return [
      // This problem does not advise `tandem fence confirm`, because `tandem status` prints that advice for the dead node anyway.
      ...(failed === undefined ? tests.problemsOf(node) : [problem(failedText(node, failed))]),
      ...(why === undefined ? [] : [problem(why, advice)]),
    ]
  }

  return {
    look(c) {
      if (fences.size === 0) return
      peers = c.members.peers
      for (const peer of peers.values())
        if (peer.fenced?.by !== 'switch') saidOff.delete(peer.node)
        else if (!saidOff.has(peer.node)) saidOff.set(peer.node, { atMs: clock.nowMs() })
      reboots.look(c)
      state = c
      for (const [node, { isOrdered }] of targets) {
        const peer = peers.get(node)
        if (!isOrdered && (peer === undefined || !mayFence(c, peer))) end(node) // rule: attempt-ends-with-its-reason
      }
      // Only in a pair, ask the power switch before deadtime. In a larger cluster the other nodes might not know yet that the node
      // is off.
      if (fences.size === 2) late.look(c.members)
      tests.look(c.members)
    },
    heard({ from, boot, echoedSentAtMs = 0 }) {
      const said = saidOff.get(from)
      // This heartbeat might have been sent before the power went off, and been delayed. It proves that its sender still runs only
      // if it acknowledges a heartbeat that we sent after the power switch said "off".
      if (said === undefined || said.isHeard || boot !== peers.get(from)?.boot || echoedSentAtMs <= said.atMs) return
      said.isHeard = true
      say('ERROR', `${liedText(from)}; ${liedFix(from)}`)
      void saveProof(from, { why: liedText(from) })
    },
    fence(node, turnInMs, turnMs) {
      const [holdOffMs, shortMs] = reboots.isSpared(node) ? [Number.POSITIVE_INFINITY] : [turnInMs, turnMs]
      const before = targets.get(node)
      if (before?.isOrdered) return
      const orderAtMs = clock.nowMs() + holdOffMs
      const isSame = orderAtMs === before?.orderAtMs // both can be Infinity
      const isNear = before !== undefined && Math.abs(orderAtMs - before.orderAtMs) < sameMs
      if ((isSame || isNear) && shortMs === before?.shortMs) return
      end(node)
      const ownKeepaliveMs = state?.config.timing.keepaliveMs ?? 0
      const attempt = startAttempt({
        switches: switches.get(node) ?? [],
        boot: peers.get(node)?.boot ?? '',
        holdOffMs,
        skewMs: Math.max(ownKeepaliveMs, peers.get(node)?.keepaliveMs ?? 0),
        shortMs,
        clock,
        confirmed(tookMs) {
          targets.delete(node)
          if (tookMs !== undefined) void proved(node, tookMs)
          fenced(node)
        },
        failed(why) {
          target.why = why
          if (why !== before?.why) say('ERROR', `${failedText(node, why)}; ${confirmAdvice(node).fix}`)
        },
      })
      const target: Target = { attempt, orderAtMs, shortMs, ...(before?.why !== undefined && { why: before.why }) }
      targets.set(node, target)
    },
    switchOff(node, cancel) {
      end(node)
      return new Promise(resolve => {
        const attempt = startAttempt({
          switches: switches.get(node) ?? [],
          boot: peers.get(node)?.boot ?? '',
          holdOffMs: 0,
          clock,
          confirmed(tookMs) {
            targets.delete(node)
            fenced(node)
            resolve({ tookMs })
          },
          failed(why) {
            end(node)
            resolve({ why })
          },
        })
        targets.set(node, { attempt, orderAtMs: clock.nowMs(), isOrdered: true })
        cancel?.addEventListener('abort', () => {
          if (targets.get(node)?.attempt === attempt) end(node)
          resolve({ why: 'it is no longer necessary' })
        })
      })
    },
    async switchOn(node) {
      const limits = { untilMs: clock.nowMs() + switchOnMs, cancel: closing.signal }
      const failures = await Promise.all((switches.get(node) ?? []).map(one => one.switchOn(limits)))
      return failures.find(why => why !== undefined)
    },
    proofOf,
    tookMs(node, step) {
      if (step === 'off') return proofOf(node as NodeId).off?.tookMs
      const answered = tests.lastTest(node as NodeId)?.answers.filter(({ power }) => power !== 'unknown') ?? []
      const times = answered.map(({ devices }) => devices.reduce((sum, { tookMs }) => sum + tookMs, 0))
      return times.length === 0 ? undefined : Math.min(...times)
    },
    adviceOn: node => (state?.config.nodes.length === 2 ? turnAdvice(measured(node, state)) : undefined),
    saveProof,
    async unfinished() {
      await tools.proven
      return [...fences.keys()].flatMap(node => {
        const { unfinished } = proofOf(node)
        return unfinished === undefined ? [] : [[node, unfinished] as const]
      })
    },
    problems: () => [...[...fences.keys()].flatMap(problemsOf), ...(state ? turnProblems(state) : [])],
    withTest(node) {
      const name = node.name as NodeId
      if (!fences.has(name)) return node
      const since = (atMs: number): number => Math.round((clock.nowMs() - atMs) / 1000)
      const testedAtMs = tests.testedAtMs(name)
      const last = tests.lastTest(name)
      const { off } = proofOf(name)
      const fence: FenceStatus = {
        switches: linesOf(name).map((line, at) => ({ line, ...(last && { says: last.answers[at]!.power }) })),
        ...(last && { askedS: since(last.atMs) }),
        ...(off && { proven: { time: new Date(off.atMs).toISOString(), tookS: Math.round(off.tookMs / 100) / 10 } }),
        problems: problemsOf(name),
      }
      return { ...node, ...(testedAtMs !== undefined && { fenceTestedS: since(testedAtMs) }), fence }
    },
    async test(node, tell) {
      if (fences.size === 0) return { code: 1, text: 'ha.cf has no fence line, so there is nothing to test' }
      const nodes = [...fences.keys()].filter(one => node === undefined || one === node)
      if (nodes.length === 0)
        return { code: 2, text: `there is no node ${node}; the nodes are ${[...fences.keys()].join(', ')}` }
      const good = await tests.testNow(nodes, tell)
      return { code: good ? 0 : 1, text: '' }
    },
    close() {
      closing.abort()
      for (const node of [...targets.keys()]) end(node)
      late.cancel()
    },
  }
}

const realTools = ({ dirs, say }: FencerOptions): PowerSwitchTools => ({
  call: openFencePrograms(
    join(dirs.runDir, 'fencing'),
    monotonicClock,
    boardProxies(dirs.stateDir, text => say('WARN', text)),
  ),
  proven: openProvenFile(provenPath(dirs.stateDir), text => say('WARN', text)),
  clock: monotonicClock,
})

const failedText = (node: NodeId, why: string): string => `${node} could not be switched off: ${why}`
const liedText = (node: NodeId): string =>
  `the power switch of ${node} said off, but ${node} went on sending heartbeats`
const liedFix = (node: NodeId): string =>
  `switch ${node} off by hand now, because its groups may run on two nodes; then check their data`
