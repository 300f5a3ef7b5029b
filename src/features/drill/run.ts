/**
 * Runs one drill and undoes it.
 *
 * A drill of the kind `network` cannot make a group run on two nodes, because this node goes silent only after it has stopped all
 * its groups and saved the order `standby` to disk. Until then its heartbeats repeat the old report, so the other nodes believe
 * that the groups run here. They decide as in a real failure; only their log says that it is a drill.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { seconds } from '../../common/duration.ts'
import { scoped } from '../../common/hostNetwork.ts'
import type { Group, GroupName, NodeId } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import { claimOf } from '../../core/claims.ts'
import type { Order } from '../../core/events.ts'
import { ownerOf } from '../../core/state.ts'
import type { Fencer } from '../../daemon/fencing/fencer.ts'
import { moveMs, type OrderTarget, type Proofs, type TellLine } from '../../daemon/fencing/proofs.ts'
import type { DrillRecord } from '../../protocol/drill.ts'
import { holds } from '../../resources/run.ts'
import { nowMs } from '../../system/clock.ts'
import { type ClientProbe, longestGapMs, questionsFor, startClientProbe, startServiceProbe } from './clientProbe.ts'
import type { Unfinished } from './drillFile.ts'
import { type DrillPlan, destinationOf } from './plan.ts'
import { beginSilence, endSilence } from './silence.ts'
import { answeredMs, inSeconds, resultOf, type Stopwatch, watched } from './stopwatch.ts'

export interface DrillTools {
  readonly node: () => OrderTarget
  readonly proofs: Proofs
  readonly settings: Pick<Settings, 'operations'>
  readonly fencer: Pick<Fencer, 'switchOff'>
  /** The UDP ports of the heartbeats. */
  readonly ports: readonly number[]
  /** True: from now on the heartbeats repeat the last report. False: they tell the present state again. */
  readonly withholdReports: (is: boolean) => void
}

export interface DrillOptions {
  readonly port: number | undefined
  readonly onlyPings?: boolean | undefined
  readonly tell: TellLine
  readonly abort: AbortSignal
}

type Outcome = Pick<DrillRecord, 'result' | 'isUnproven' | 'why' | 'left' | 'groups'>

const pollMs = 10
/** How long a probe may need for an answer from a group that runs: before the drill, and after each move. */
const answerMs = { before: 2_000, after: 15_000 }
/** Each probe is a process, and many would slow down the fail-over that they measure. */
const mostProbes = 8
/** The rules of the silence expire this long after the limit of the drill, in case tandemd has not removed them. */
const silenceReserveMs = 5_000
const abortedText = 'an operator has ended it'

export async function runDrill(
  tools: DrillTools,
  plan: DrillPlan,
  undo: Unfinished,
  options: DrillOptions,
): Promise<Outcome> {
  const { node, proofs } = tools
  const { kind, target, groups, maxMs } = plan
  const { port, tell, abort } = options
  const probes = new Map<GroupName, ClientProbe>()
  const probeOf = ({ group }: Stopwatch) => probes.get(group.name)
  let watches: readonly Stopwatch[] = []
  /** Why the drill cannot tell what clients get. */
  let blindness: string | undefined

  /** Why the drill must end at once: the cluster has a real problem, or an operator wants it. */
  function trouble(): string | undefined {
    const c = node().state()
    if (abort.aborted) return abortedText
    if (c.leaving !== undefined) return `${c.config.self} is shutting down`
    const lost = [...c.members.peers.values()].find(peer => peer.node !== target && peer.health !== 'up')
    if (lost !== undefined) return `the heartbeats of ${lost.node} stopped`
    for (const group of c.config.groups)
      for (const home of group.homes) {
        const claim = claimOf(c, group, home)
        if (claim?.state === 'blocked') return `${group.name} could not be stopped on ${home}`
        if (claim?.failed && groups.includes(group)) return `${group.name} failed to start on ${home}`
      }
    return undefined
  }

  /** Waits for the condition, and keeps the stopwatches up to date. Returns the trouble, or `late` after `limitMs`. */
  async function until(limitMs: number, late: string, isDone: () => boolean): Promise<string | undefined> {
    for (const endMs = nowMs() + limitMs; ; await sleep(pollMs)) {
      watches = watches.map(watch => watched(watch, kind, node().state(), nowMs()))
      const why = trouble()
      if (why !== undefined || isDone()) return why
      if (nowMs() >= endMs) return late
    }
  }

  async function give(order: Order): Promise<string | undefined> {
    const { code, text } = await node().order(order, false, 0, () => undefined)
    return code === 0 ? undefined : text
  }

  const noteGone = (): void => {
    watches = watches.map(watch => ({ ...watch, goneMs: nowMs() }))
  }

  async function moveFirst(): Promise<string | undefined> {
    for (const { name } of plan.movesFirst ? groups : []) {
      const why = await proofs.obey({ verb: 'move', group: name, to: target! }, moveMs)
      if (why !== undefined) return why
      tell(`${name}: moved to ${target}`)
    }
    return undefined
  }

  async function startProbes(): Promise<string | undefined> {
    for (const group of groups) {
      const [first] = serviceAddresses(group)
      if (first === undefined || probes.size >= mostProbes) continue
      const address = scoped(first)
      const questions = options.onlyPings ? [] : questionsFor(group, tools.settings, address)
      probes.set(
        group.name,
        port === undefined ? await startServiceProbe(address, questions) : startClientProbe(address, port),
      )
    }
    await until(answerMs.before, '', () => [...probes.values()].every(({ answersMs }) => answersMs.length > 0))
    for (const [name, probe] of probes) {
      if (probe.answersMs.length > 0) continue
      tell(`${name}: no answer to the probe (${probe.what}), so the drill measures only when the group runs`)
      blindness ??= `the probe of ${name} (${probe.what}) had no good answer before the drill; repair the service, or name its port with --port`
      probe.close()
      probes.delete(name)
    }
    if (probes.size === 0) blindness ??= 'no group has a service address, so no probe could ask it'
    watches = groups.map(group => ({ group, from: ownerOf(node().state(), group), beganMs: nowMs() }))
    return trouble()
  }

  async function goSilent(): Promise<string | undefined> {
    const isStopped = (): boolean => {
      const { disk, groups: all } = node().state()
      return disk.saved.standby && [...all.values()].every(({ run }) => run.job === undefined && !holds(run))
    }
    tell(`${target}: stopping its groups`)
    tools.withholdReports(true)
    const why =
      (await give({ verb: 'standby' })) ??
      (await until(moveMs, `${target} has not stopped its groups`, isStopped)) ??
      (await beginSilence(tools.ports, maxMs + silenceReserveMs))
    if (why !== undefined) return why
    noteGone()
    tell(`${target}: silent`)
    return undefined
  }

  async function switchOff(): Promise<string | undefined> {
    tell(`${target}: switching it off`)
    const done = await tools.fencer.switchOff(target!)
    if ('why' in done) return `${target} could not be switched off: ${done.why}`
    noteGone()
    return undefined
  }

  async function moveAll(): Promise<string | undefined> {
    const move = async (group: Group): Promise<string | undefined> => {
      const to = destinationOf(node(), group)
      return to === undefined ? `no node can take ${group.name}` : give({ verb: 'move', group: group.name, to })
    }
    return (await Promise.all(groups.map(move))).find(why => why !== undefined)
  }

  async function awaitTakeover(): Promise<string | undefined> {
    const limitMs = kind === 'move' ? moveMs : maxMs
    const where = kind === 'network' ? ' on the other node' : ''
    const none = `no node took over within ${seconds(limitMs)}; to see why, type${where}: tandem history`
    const unbegun = await until(limitMs, none, () => watches.every(({ startingMs }) => startingMs !== undefined))
    // A slow start outlasts the silence. The old report would then halt it.
    if (unbegun === undefined && kind === 'network') tools.withholdReports(false)
    const why =
      unbegun ??
      (await until(moveMs, 'the start did not end', () => watches.every(({ runningMs }) => runningMs !== undefined)))
    if (why !== undefined) return why
    for (const { group, to } of watches) tell(`${group.name}: runs on ${to}`)
    const silent =
      'the groups run, but the probe has no answer from their new node; check the service there, its network and its firewall'
    return until(answerMs.after, silent, () => watches.every(one => !probeOf(one) || answeredMs(one, probeOf(one))))
  }

  try {
    const fault = { network: goSilent, node: switchOff, move: moveAll }[kind]
    const failure = (await moveFirst()) ?? (await startProbes()) ?? (await fault()) ?? (await awaitTakeover())
    const results = watches.map(watch => resultOf(watch, kind, probeOf(watch)))
    const backMs = nowMs()
    const left = await undoDrill(tools, undo, tell)
    const endMs = nowMs()
    const isAnswered = ({ answersMs }: ClientProbe): boolean => answersMs.at(-1)! >= endMs
    const answers =
      failure !== undefined || (await proofs.until(answerMs.after, () => [...probes.values()].every(isAnswered)))
    const why = failure ?? (answers ? undefined : 'the probe has no answer since the groups moved back')
    const outageBackS = (name: string): number | undefined =>
      inSeconds(longestGapMs(why ? [] : (probes.get(name as GroupName)?.answersMs ?? []), backMs, endMs))
    const hasWorked = why === undefined && left === undefined
    return {
      result: why === abortedText ? 'interrupted' : hasWorked && blindness === undefined ? 'passed' : 'failed',
      ...(hasWorked && blindness !== undefined && { isUnproven: true }),
      why: hasWorked ? blindness : why,
      left,
      groups: results.map(result => ({ ...result, outageBackS: outageBackS(result.group) })),
    }
  } finally {
    for (const probe of probes.values()) probe.close()
  }
}

/** Ends the failure, and moves the groups back to where they were. Returns what is left to do. Each step may be repeated. */
export async function undoDrill(tools: DrillTools, undo: Unfinished, tell: TellLine): Promise<string | undefined> {
  const { node, proofs } = tools
  const target = undo.target as NodeId
  const left: (string | undefined)[] = []
  if (undo.kind === 'network') {
    tools.withholdReports(false) // before the silence ends, or the others would hear that the groups still run here
    const stays = await endSilence()
    left.push(stays && `${target} stays silent until the time limit of the drill, because ${stays}`)
    const refused = await proofs.obey({ verb: 'unstandby' })
    left.push(refused && `${target} is still in standby (${refused}); to end that, type: tandem unstandby`)
    if (stays === undefined) tell(`${target}: takes part again`)
  }
  if (undo.kind === 'node') left.push(await proofs.switchOn(target, tell))
  for (const group of node().state().config.groups) {
    const owner = group.homes.find(home => undo.owners.some(was => was.group === group.name && was.owner === home))
    if (owner === undefined) continue
    // `moveBack` waits until the move is possible. After a failed stop or start, that needs an operator.
    const claimOn = (home: NodeId) => claimOf(node().state(), group, home)
    const needsClear = claimOn(owner)?.failed || group.homes.some(home => claimOn(home)?.state === 'blocked')
    if (needsClear) left.push(`${group.name} cannot move back to ${owner}; to see what to do, type: tandem status`)
    else left.push(...(await proofs.moveBack(owner, [group.name], tell)))
  }
  return left.filter(text => text !== undefined).join('; ') || undefined
}
