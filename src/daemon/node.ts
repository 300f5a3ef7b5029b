/** Runs the core (`step.ts`, which makes all decisions of this node), and performs the effects that the core returns. */
import { join } from 'node:path'
import type { GroupName, NodeFlag, NodeId } from '../common/types.ts'
import { isCalm } from '../core/decide.ts'
import type { Effect, Order } from '../core/events.ts'
import type { Note } from '../core/note.ts'
import { textOf } from '../core/noteText.ts'
import { boot, type Cluster } from '../core/step.ts'
import { openDrills } from '../features/drill/drills.ts'
import type { Status } from '../protocol/status.ts'
import { clocks, monotonicClock, nowMs } from '../system/clock.ts'
import { textFiles } from '../system/durableFiles.ts'
import { openHolderQuestions } from './control/holderQuestions.ts'
import { Orders } from './control/orders.ts'
import { groupsArriving, orderWords, planOf, whenEpochReserved, whyNoData, whyNoStop } from './control/submitOrder.ts'
import { watchFailedStops } from './fencing/failedStops.ts'
import { openFencer } from './fencing/fencer.ts'
import { openOperatorFencing } from './fencing/operatorFencing.ts'
import { openHeartbeatClient } from './heartbeat/heartbeatClient.ts'
import { watchdogProblems } from './heartbeat/linkStatus.ts'
import { holdLimit, watchHeldGroups } from './host/held.ts'
import { switchWatchdog } from './host/service.ts'
import { openNetworkWatch } from './network/networkWatch.ts'
import type { Node, NodeOptions } from './nodeOptions.ts'
import { stopRemoved } from './reload/reload.ts'
import { peersLostBy } from './reload/trial.ts'
import { clusterView } from './resources/clusterView.ts'
import { openLocalResources } from './resources/localResources.ts'
import { startPeriodicChecks } from './resources/periodicChecks.ts'
import { type Loop, loopClock, startLoop, turnsLast } from './state/loop.ts'
import { storedOf } from './state/savedState.ts'
import { coreConfig } from './state/settingsFor.ts'
import { fenceFactsOf } from './status/fenceFacts.ts'
import { outlookOf, rehearsalFlags } from './status/outlook.ts'
import { statusOf } from './status/status.ts'

export type { Node } from './nodeOptions.ts'

export function startNode(options: NodeOptions): Node {
  const { settings, stateFile, journal, history, recorder, dirs } = options
  const orders = new Orders(nowMs)
  /** The error of the last failed write of the state file. */
  let diskWhy: string | undefined
  let leaving = false
  let exiting = false

  const resources = openLocalResources(
    settings,
    dirs,
    report => journal.say(report.type === 'note' ? 'info' : 'WARN', report.text),
    {
      onMonitor: line => network.monitorLine(line),
      onLapsed: (group, is) => loop.post({ type: 'lapsed', group, is }),
      // The other nodes treat this like a lost carrier. No interface has a name with a blank.
      onHandicapped: (group, is) => loop.post({ type: 'carrier', device: `of ${group}`, up: !is, groups: [group] }),
      onAddress: (group, change) => recorder.address(group, change, nowMs()),
      cluster: clusterView(() => loop.state()),
      livedUntilMs(node) {
        const trace = loop.state().members.traces.get(node as NodeId)
        return trace && trace.heartbeatAtMs + settings.timing.keepaliveMs
      },
    },
  )
  for (const { text, fix } of resources.missingAgents())
    journal.say('ERROR', fix === undefined ? text : `${text}; ${fix}`)
  options.onSystemdUnits?.(resources.systemdUnits())

  const heartbeat = openHeartbeatClient({
    settings,
    stateFile,
    journal,
    runDir: dirs.heartbeatDir,
    program: options.heartbeatProgram,
    post: turnsLast(event => {
      options.gaps.see(event, settings.timing, heartbeat.links)
      if (event.type === 'heard') fencer.heard(event.heard)
      loop.post(event)
    }),
    presentKeys: options.presentKeys,
    leasesFit: resources.shortenLeases(options.saved.known?.deadtimeMs),
    onNoKeys() {
      journal.say('CRIT', noKeysText)
      process.exitCode = 6
      loop.post({ type: 'leave' })
    },
    holdLimit: () => (settings.watchdog === undefined ? {} : holdLimit(loop.state())),
    onWatchdog(isOpen) {
      // Start or stop the systemd service tandem-watchdog as ha.cf demands. Without systemd (`heartbeatProgram` is set), that
      // service does not exist.
      const isWanted = settings.watchdog !== undefined
      if (options.heartbeatProgram === undefined && isOpen !== isWanted) switchWatchdog(isWanted)
    },
  })

  const network = openNetworkWatch({
    settings,
    runDir: dirs.runDir,
    post: event => loop.post(event),
    say: text => journal.say('WARN', text),
    sources: peer => heartbeat.refresh().then(() => heartbeat.sources(peer)),
    onVerdict() {
      options.overviews.changed()
      tellRehearsal(loop.state())
    },
  })

  const fencer = openFencer({
    fences: settings.fences,
    dirs,
    fenced: node => loop.post({ type: 'fenced', node }),
    off: found => loop.post({ type: 'off', ...found }),
    say: journal.say,
  })

  const fenceFacts = fenceFactsOf(fencer, textFiles(join(dirs.runDir, 'peers')))

  /** Each `flags` event replaces all flags, so those of the periodic checks and of the rehearsal are kept here. */
  const flags: Record<'measured' | 'rehearsed', readonly NodeFlag[]> = { measured: [], rehearsed: [] }
  function postFlags(change: Partial<typeof flags>): void {
    Object.assign(flags, change)
    loop.post({ type: 'flags', flags: [...flags.measured, ...flags.rehearsed] })
  }

  function tellRehearsal(state: Cluster): void {
    const rehearsed = rehearsalFlags(state, network.verdict(), fenceFacts)
    if (rehearsed.join() !== flags.rehearsed.join()) postFlags({ rehearsed })
  }

  const lacking = (group: GroupName): string | undefined => resources.copies.lacking(group) ?? checks.lacking(group)
  const busy = (): string | undefined => operatorFencing.underWay() ?? drills.underWay()
  const fencing = { fencer, noted, say: journal.say, clock: monotonicClock, clocks, node: () => node, busy }
  const operatorFencing = openOperatorFencing(fencing)
  const questions = openHolderQuestions({
    clock: monotonicClock,
    state: () => loop.state(),
    lookHere: resources.whyNoUmount,
    publish: heartbeat.publish,
    say: text => journal.say('WARN', text),
  })
  const { publish, whyHeld } = questions
  const drills = openDrills({ ...fencing, settings, dirs, publish, whyHeld, refresh: heartbeat.refresh })
  const fenceFailedStops = watchFailedStops({ ...fencing, lacking, underWay: operatorFencing.underWay })

  const tellHeldGroups = watchHeldGroups(
    { timing: settings.timing, lastStops: resources.lastStops },
    options.onHeldGroups,
  )

  function perform(effect: Effect): void {
    switch (effect.type) {
      case 'publish':
        return drills.publish(effect.report)
      case 'run':
        void resources.perform(effect.job).then(outcome => loop.post({ type: 'done', job: effect.job.id, outcome }))
        return
      case 'hold':
        return resources.renew(effect)
      case 'announce':
        return resources.announce(effect.group)
      case 'save':
        stateFile.save(storedOf(effect.saved, clocks())).then(
          () => loop.post({ type: 'saved', saved: effect.saved }),
          (error: Error) => notSaved(error.message),
        )
        return
      case 'ask':
        return network.ask(effect.node, effect.groups)
      case 'watch':
        return network.watch(effect.groups)
      case 'fence':
        return fencer.fence(effect.node, effect.holdOffMs)
      case 'answer':
        return orders.answered(effect.id, effect.answer)
      case 'note':
        return noted(effect.note)
      case 'exit':
        leaving = true // `settled` calls `exit` later, after the remaining effects (such as the last report to the peers)
        return
    }
  }

  function notSaved(why: string): void {
    diskWhy = why
    loop.post({ type: 'not-saved', why })
  }

  function settled(state: Cluster): void {
    resources.setCutOff(state.standing.isolated !== false)
    history.look(state, nowMs())
    recorder.look(state, nowMs())
    options.overviews.look(state)
    orders.look(state)
    questions.look()
    network.look(state.members)
    fencer.look(state)
    if (state.config.fencing) tellRehearsal(state)
    if (settings.fencesFailedStop) fenceFailedStops(state)
    heartbeat.calm(isCalm(state))
    options.onRound?.()
    tellHeldGroups(state, heartbeat.pid())
    if (leaving) exit()
  }

  function noted(note: Note): void {
    journal.write(textOf(note))
    options.overviews.changed()
    orders.noted(note)
    recorder.noted(note, loop.state(), nowMs())
  }

  function exit(): void {
    if (exiting) return
    exiting = true
    loop.stop()
    checks.end()
    questions.close()
    fencer.close()
    network.close()
    orders.abandon(
      `${settings.self} was shut down; to see the progress of the order, type on another node: tandem status`,
    )
    heartbeat.end(() => {
      resources.close()
      journal.say('info', `${settings.self} Heartbeat shutdown complete.`)
      options.onExit()
    })
  }

  const first = boot(coreConfig(settings, options.oldFiles), options.saved, nowMs())
  const loop: Loop = startLoop(first, loopClock, perform, settled)
  stateFile.watch(notSaved)
  tellRehearsal(first)
  loop.post({ type: 'tick' })

  const checks = startPeriodicChecks({
    settings,
    resources,
    heartbeat,
    state: () => loop.state(),
    post: event => (event.type === 'flags' ? postFlags({ measured: event.flags }) : loop.post(event)),
    say: text => journal.say('WARN', text),
  })

  /** Why the state of DRBD forbids a move of the group; undefined: DRBD allows the move, or the state of DRBD is unknown. */
  const lackingNow = (group: GroupName, to: NodeId): string | undefined =>
    resources.copies.of(group).length > 0 ? resources.copies.lacking(group, to) : undefined
  const refusal = (order: Order): string | undefined => whyNoData(loop.state(), order, lackingNow, nowMs())
  const whyInUse = (order: Order, tell: (line: object) => void): Promise<string | undefined> =>
    whyNoStop(loop.state(), order, groups => whyHeld(groups, note => tell({ note })), nowMs())
  const epochReserved = (): Promise<void> => new Promise(resolve => whenEpochReserved(loop.state, resolve))

  async function submit(id: number, order: Order, tell: (line: object) => void): Promise<void> {
    await checks.checkNow(groupsArriving(loop.state(), order))
    await epochReserved()
    const why = await whyInUse(order, tell)
    if (why === undefined) return whenEpochReserved(loop.state, () => loop.post({ type: 'order', id, order }))
    noted({ code: 'refused', words: orderWords(order), why })
    orders.answered(id, { ok: false, why })
  }

  const node: Node = {
    async status() {
      const [unwritable] = await Promise.all([stateFile.test(), heartbeat.refresh()])
      return statusNow(loop.state(), unwritable)
    },
    quickStatus: () => statusNow(loop.state(), undefined),
    order(order, wait, timeoutMs, tell) {
      const why = refusal(order)
      if (why !== undefined) {
        noted({ code: 'refused', words: orderWords(order), why })
        return Promise.resolve({ code: 4, text: why, moved: [] })
      }
      const { id, result } = orders.open(order, wait, timeoutMs, tell)
      void submit(id, order, tell)
      return result
    },
    plan(order) {
      const why = refusal(order)
      return why === undefined
        ? planOf(loop.state(), order, nowMs())
        : { code: 4, text: `would be refused: ${why}`, moved: [] }
    },
    async dryRun(order, tell) {
      const why = refusal(order) ?? (await whyInUse(order, tell))
      return why === undefined ? node.plan(order) : { code: 4, text: `would be refused: ${why}`, moved: [] }
    },
    test: (asked, tell) => (asked.verb === 'drill' ? drills.answer(asked, tell) : operatorFencing.answer(asked, tell)),
    fencingUnderWay: busy,
    fenceMs: fencer.tookMs,
    leave: () => loop.post({ type: 'leave' }),
    poke: () => loop.post({ type: 'tick' }),
    state: () => loop.state(),
    missingScripts: resources.missingScripts,
    peersLostBy: next => peersLostBy(next, heartbeat, loop.state),
    endTrial: heartbeat.restore,
    stopRemoved: next => stopRemoved(next, resources, loop, text => journal.say('info', text)),
    detach() {
      checks.end()
      questions.close()
      loop.stop()
      orders.abandon('tandemd was reloaded or restarted; to see the progress of the order, type: tandem status')
      heartbeat.close()
      fencer.close()
      network.close()
      resources.close()
    },
  }
  return node

  function statusNow(state: Cluster, unwritable: string | undefined): Status {
    const fileWarnings = options.fileWarnings.map(({ level, code, text, fix }) => ({ level, code, text, fix }))
    const status = statusOf(state, {
      version: options.version,
      clusterName: settings.clusterName,
      time: new Date(),
      nowMs: nowMs(),
      beat: heartbeat.status(),
      links: heartbeat.links,
      hearing: heartbeat.hearing(),
      closedLinks: heartbeat.closedLinks(),
      ears: heartbeat.listening(),
      troubles: heartbeat.troubles(),
      outside: network.troubles(),
      drbd: resources.copies.reports(),
      drbdProblems: [...resources.copies.problems(), ...resources.troubles()],
      lacking,
      outlook: (group, from, to) => outlookOf(state, group, from, to, fenceFacts),
      rehearsed: network.verdict(),
      shortNames: settings.logging.shortNames,
      noteOf: resources.copies.noteOf,
      leaseS: resources.leaseS,
      lowestLeaseS: resources.lowestLeaseS(),
      sinceMs: history.sinceMs,
      formerOwner: history.formerOwner,
      takeovers: history.takeovers,
      standing: [
        ...watchdogProblems(settings, heartbeat.status()),
        ...fencer.problems(),
        ...resources.missingAgents(),
        ...checks.problems(resources.copies.isTold),
        ...options.otherProblems(),
        ...fileWarnings,
      ],
      told: checks.reports(),
      diskWhy,
      unwritable,
      notInForce: options.notInForce(),
    })
    return drills.withDrills({ ...status, nodes: status.nodes.map(fencer.withTest) })
  }
}

const noKeysText =
  'authkeys has errors, and the heartbeat process has just started without keys. No heartbeats can be sent, so tandemd stops its groups and exits. Type "tandem check", correct what it shows, then type "systemctl start tandemd"'
