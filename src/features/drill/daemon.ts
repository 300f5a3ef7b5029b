/**
 * Answers `tandem drill`. The drill runs in tandemd and not in the command, because the operator may be logged in through a service
 * address, and then loses the terminal.
 */

import { advise, toType } from '../../common/advice.ts'
import { exit } from '../../common/exitCodes.ts'
import type { Report } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { otherNodes } from '../../core/rightNode.ts'
import { type Cluster, ownerOf } from '../../core/state.ts'
import { flagsOf } from '../../core/takeover.ts'
import type { Daemon, Feature, NodeTools } from '../../daemon/feature.ts'
import { openProofs, type TellLine } from '../../daemon/fencing/proofs.ts'
import { type DrillAnswer, type DrillRecord, drillStatus } from '../../protocol/drill.ts'
import type { DrillRequest } from '../../protocol/requests.ts'
import type { Finding, Status } from '../../protocol/status.ts'
import { resultOf } from '../../views/drillTexts.ts'
import { openDrillFile, type Unfinished } from './drillFile.ts'
import { planDrill, planText } from './plan.ts'
import { type DrillTools, runDrill, undoDrill } from './run.ts'
import { whyNoSilence } from './silence.ts'

/** After a restart of tandemd, the groups of an older drill are not moved back: an operator may have moved them since. */
const resumeMs = 3_600_000
const underWayText = 'a drill is running; try again when it has ended'

/** Each node has its own drills, so a reload reads their file again. */
export function drillFeature({ dirs }: Daemon): Feature {
  let drills: ReturnType<typeof openDrills>
  return {
    answers: { drill: (request, tell) => drills.answer(request, note => tell({ note })) },
    join: node => (drills = openDrills(node, dirs.stateDir)),
  }
}

function openDrills(options: NodeTools, stateDir: string) {
  const { settings, node, noted, say } = options
  const file = openDrillFile(stateDir, text => say('ERROR', text))
  const deadtimeS = settings.timing.deadtimeMs / 1000
  let running: AbortController | undefined
  let isWithholding = false
  let withheld: Report | undefined

  const tools: DrillTools = {
    node,
    settings,
    fencer: options.fencer,
    proofs: openProofs(options),
    ports: settings.links.map(({ port }) => port),
    withholdReports(is) {
      isWithholding = is
      const report = withheld
      if (report !== undefined && !withholds(report)) options.publish(report)
    },
  }

  function withholds(report: Report): boolean {
    withheld = isWithholding && !report.leaving ? report : undefined
    return withheld !== undefined
  }

  async function finish(
    { time, kind }: Unfinished,
    outcome: Pick<DrillRecord, 'result' | 'isUnproven' | 'why' | 'left' | 'groups'>,
  ) {
    const record = { time, kind, node: settings.self, deadtimeS, ...outcome }
    const unsaved = await file.end(record)
    const text = [`drill ${kind}: ${resultOf(record)}`, record.why, record.left, unsaved].filter(Boolean).join('; ')
    say(record.result === 'failed' ? 'ERROR' : 'info', text) // the operator might have lost the terminal
    return { code: record.result === 'passed' ? exit.done : exit.failed, text: unsaved ?? '', drills: [record] }
  }

  async function alone<T>(work: (abort: AbortSignal) => Promise<T>): Promise<T> {
    running = new AbortController()
    return work(running.signal).finally(() => {
      running = undefined
    })
  }

  const logged = (line: string): void => say('info', `drill: ${line}`)

  const resumed = file.loaded.then(undo => {
    if (undo === undefined) return
    const isOld = Math.abs(Date.now() - Date.parse(undo.time)) > resumeMs
    void alone(async () => {
      // A new tandemd knows where the groups are only when it has heard the other nodes.
      const isHeard = () => [...node().state().members.peers.values()].every(({ health }) => health !== 'unseen')
      if (undo.kind !== 'node') await tools.proofs.until(settings.timing.deadtimeMs, isHeard)
      const left = await undoDrill(tools, isOld ? { ...undo, owners: [] } : undo, logged)
      await finish(undo, { result: 'interrupted', why: 'tandemd was restarted', left, groups: [] })
    })
  })

  async function answer(request: DrillRequest, tell: TellLine): Promise<DrillAnswer> {
    await resumed
    if (request.step === 'list') return { code: exit.done, text: '', drills: file.drills() }
    if (request.step === 'abort') {
      running?.abort()
      const text = running
        ? 'the drill is being undone; to follow that, type: tandem status --watch'
        : `no drill runs on this node; to end one that was begun on ${otherNodes(node().state()) || 'another node'}, type there: tandem drill abort`
      return { code: exit.done, text }
    }
    const whyNoRules = (request.kind ?? 'network') === 'network' ? await whyNoSilence(tools.ports) : undefined
    await tools.proofs.until(settleMs, () => !isSettling(node().state()))
    await options.heartbeat.refresh() // just after `tandem fence prove`, the last figures still show the links as dead
    const plan = options.busy() ?? planDrill(node(), request, whyNoRules)
    if (typeof plan === 'string') return { code: exit.refused, text: plan }
    const { kind, target } = plan
    const stops = kind !== 'node' || plan.movesFirst
    // Another drill may have begun during the wait.
    const against = (stops ? await options.whyHeld(plan.groups) : undefined) ?? options.busy()
    if (against !== undefined) return { code: exit.refused, text: against }
    if (request.step === 'plan') return { code: exit.done, text: planText(node(), plan), kind }
    return alone(async abort => {
      const c = node().state()
      // The target also loses the groups that an operator has stopped.
      const moved = c.config.groups.filter(group => plan.groups.includes(group) || ownerOf(c, group) === target)
      const owners = moved.map(group => ({ group: group.name, owner: ownerOf(c, group) }))
      const undo = { time: new Date().toISOString(), kind, target, owners }
      const unsaved = await file.begin(undo)
      if (unsaved !== undefined) return { code: exit.refused, text: `${unsaved}; repair that first` }
      noted({
        code: 'ordered',
        user: request.user,
        words: `drill ${kind} (${listed(plan.groups.map(({ name }) => name))})`,
        groups: [],
        moves: [],
      })
      const both = (line: string): void => {
        logged(line)
        tell(line)
      }
      options.notices.post('drill', target === undefined ? [] : [target])
      const outcome = await runDrill(tools, plan, undo, {
        port: request.port,
        onlyPings: request.onlyPings,
        tell: both,
        abort,
      }).finally(() => options.notices.post('drill', []))
      return finish(undo, outcome)
    })
  }

  return {
    answer,
    withholds,
    busy: (): string | undefined => running && underWayText,
    status(status: Status): Status {
      const drills = drillStatus(file.drills(), deadtimeS)
      const problems = running ? [runningProblem, ...status.problems] : status.problems
      return { ...status, problems, ...(drills && { drills }) }
    },
  }
}

const settleMs = 20_000

/** A node that has just booted, as after `tandem fence prove`, needs some seconds to check its resources and to rehearse. */
const isSettling = (c: Cluster): boolean =>
  c.config.nodes.some(name => {
    const peer = c.members.peers.get(name)
    const isChecking = [...(peer?.report?.claims.values() ?? [])].some(({ state }) => state === 'unknown')
    return (peer === undefined || peer.health === 'up') && (flagsOf(c, name).rehearsing || isChecking)
  })

const runningProblem: Finding = {
  level: 'warning',
  code: 'DRILL',
  text: 'a drill is running on this node, and undoes itself',
  ...advise(toType('to end it early', 'tandem drill abort')),
}
