/** The parts around the core of one node, and how they are connected. A reload replaces them all. */
import { join } from 'node:path'
import { hasAddresses } from '../common/lease.ts'
import type { GroupName, NodeFlag, NodeId } from '../common/types.ts'
import { hiddenIn } from '../config/hider.ts'
import type { Settings } from '../config/settings.ts'
import { skipUntilMs } from '../core/batching.ts'
import type { ClusterConfig, Event, Saved } from '../core/events.ts'
import type { Note } from '../core/note.ts'
import { type Cluster, routineSaveMs } from '../core/state.ts'
import { isInMaintenance } from '../core/suspension.ts'
import type { Finding } from '../protocol/status.ts'
import { clocks, monotonicClock, nowMs } from '../system/clock.ts'
import { textFiles } from '../system/durableFiles.ts'
import { openHolderQuestions } from './control/holderQuestions.ts'
import { agentNotices, type Notices } from './control/notices.ts'
import { Orders } from './control/orders.ts'
import type { Feature, NodeHooks } from './feature.ts'
import { watchFailedStops } from './fencing/failedStops.ts'
import { openFencer } from './fencing/fencer.ts'
import { type OperatorFencing, openOperatorFencing } from './fencing/operatorFencing.ts'
import type { OrderTarget } from './fencing/proofs.ts'
import { type HeartbeatClient, openHeartbeatClient } from './heartbeat/heartbeatClient.ts'
import { type HeldGroups, holdLimit } from './host/held.ts'
import { switchWatchdog } from './host/service.ts'
import { type NetworkWatch, openNetworkWatch } from './network/networkWatch.ts'
import { withCheckedStarts } from './resources/checkedStarts.ts'
import { clusterView, ownCopies, ownRecords } from './resources/clusterView.ts'
import { leadAtMs } from './resources/leads.ts'
import { type LocalResources, openLocalResources } from './resources/localResources.ts'
import type { Startup } from './startup.ts'
import { type Loop, readMarksLast } from './state/loop.ts'
import { storedOf } from './state/savedState.ts'
import type { StateFile } from './state/stateFile.ts'
import { fenceFactsOf } from './status/fenceFacts.ts'
import type { GroupHistory } from './status/groupHistory.ts'
import { rehearsalFlags } from './status/outlook.ts'

export interface NodeOptions {
  readonly settings: Settings
  /** True: the present configuration files have errors, so `settings` comes from an older copy of them. */
  readonly oldFiles: boolean
  /** See `ClusterConfig`. */
  readonly onTrial?: ClusterConfig['onTrial']
  readonly wasUnbroken?: boolean | undefined
  /** The saved state from the disk, with which the core starts. */
  readonly saved: Saved
  readonly features: readonly Feature[]
  readonly groupHistory: GroupHistory
  readonly notInForce: () => Finding | undefined
  /** The problems of the features and of the configuration files. */
  readonly otherProblems: () => readonly Finding[]
  /** Called each time the core has processed all waiting events. */
  readonly onRound: () => void
  /** Called when the set of groups that run (or might still run) on this node may have changed. */
  readonly onHeldGroups: (held: HeldGroups) => void
  /** Called once with the systemd units that are resources of this node. */
  readonly onSystemdUnits: ((units: readonly string[]) => void) | undefined
  /** Called at the end of a shutdown, when this node has stopped its groups and told its peers. tandemd can then exit. */
  readonly onExit: () => void
}

/** What the parts need of the node. They must not call it while they are being opened. */
export interface Core extends Pick<Loop, 'state' | 'post'> {
  readonly node: () => OrderTarget
  readonly noted: (note: Note) => void
  /** Why no other node could start the group with current data. */
  readonly lacking: (group: GroupName) => string | undefined
}

export type NodeParts = ReturnType<typeof openParts>

export function openParts(startup: Startup, options: NodeOptions, core: Core) {
  const { dirs, journal } = startup
  const { settings } = options
  const { state, post, node, noted, lacking } = core
  const warn = (text: string): void => journal.say('WARN', text)

  const resources = openResources(startup, options, core, (): Notices => notices, {
    onMonitor: line => network.monitorLine(line),
    onAddress(group, change) {
      for (const one of hooks) one.address?.(group, change)
    },
  })
  const heartbeat: HeartbeatClient = openHeartbeat(startup, options, core, event => {
    for (const one of hooks) one.fromBeat?.(event)
    if (event.type === 'heard') fencer.heard(event.heard)
    post(event)
  })
  const network: NetworkWatch = openNetworkWatch({
    settings,
    runDir: dirs.runDir,
    lasting: resources.host.lasting,
    post,
    say: warn,
    state,
    announce: resources.announce,
    onInterfaces: heartbeat.placeLinks,
    sources: peer => heartbeat.refresh().then(() => heartbeat.sources(peer)),
    onVerdict() {
      for (const one of hooks) one.rehearsed?.()
      flags.rehearse(state())
    },
  })
  const fencer = openFencer({
    fences: settings.fences,
    dirs,
    fenced: node => post({ type: 'fenced', node }),
    off: found => post({ type: 'off', ...found }),
    say: journal.say,
  })
  const fenceFacts = fenceFactsOf(fencer, textFiles(join(dirs.runDir, 'peers')))
  const flags = newFlags(post, c => rehearsalFlags(c, network.verdict(), fenceFacts))

  const busy = (): string | undefined => hooks.reduce((why, one) => why ?? one.busy?.(), operatorFencing.underWay())
  const fencing = { fencer, noted, say: journal.say, clock: monotonicClock, clocks, node, busy }
  const operatorFencing: OperatorFencing = openOperatorFencing(fencing)
  const questions = openHolderQuestions({
    clock: monotonicClock,
    keys: settings.keys,
    state,
    // The answer travels in the heartbeats.
    lookHere: async groups => hiddenIn(await resources.whyNoUmount(groups), startup.secrets.hide()),
    expectHere: resources.expect,
    publish: heartbeat.publish,
    say: warn,
  })
  const { publish, whyHeld, facts, causes, notices } = questions
  const { serviceInterfaces } = network
  const tools = {
    ...fencing,
    settings,
    heartbeat,
    host: resources.host,
    publish,
    whyHeld,
    facts,
    causes,
    notices,
    serviceInterfaces,
  }
  const hooks: readonly NodeHooks[] = options.features.flatMap(feature => feature.join?.(tools) ?? [])
  const fenceFailedStops = watchFailedStops({ ...fencing, lacking, underWay: operatorFencing.underWay })

  return {
    core,
    orders: new Orders(nowMs),
    resources,
    heartbeat,
    network,
    fencer,
    fenceFacts,
    operatorFencing,
    fenceFailedStops,
    flags,
    questions,
    hooks,
    busy,
    disk: newDisk(startup.stateFile, post),
  }
}

function openResources(
  { dirs, journal, beatProgram }: Startup,
  { settings, onSystemdUnits }: NodeOptions,
  { state, post }: Core,
  notices: () => Notices,
  listeners: Pick<Parameters<typeof openLocalResources>[3] & object, 'onMonitor' | 'onAddress'>,
): LocalResources {
  const resources: LocalResources = openLocalResources(
    settings,
    dirs,
    report => journal.say(report.type === 'note' ? 'info' : 'WARN', report.text),
    {
      ...listeners,
      renewer: hasAddresses(settings) ? { beatDir: dirs.heartbeatDir, isUnit: beatProgram === undefined } : undefined,
      onLapsed: (group, is, isExpired) => post({ type: 'lapsed', group, is, isExpired }),
      // The other nodes treat this like a lost carrier. No interface has a name with a blank.
      onHandicapped: (group, is) => post({ type: 'carrier', device: `of ${group}`, up: !is, groups: [group] }),
      cluster: {
        ...clusterView(state),
        leadAtMs: group => leadAtMs(state(), group),
        recordOf: ownRecords(state, post, nowMs),
        copyOf: ownCopies(state, post),
        notices: agentNotices(notices),
      },
      onCopy(group, address) {
        if (isInMaintenance(state(), group)) return
        if (state().groups.get(group)!.assignment.owner !== settings.self)
          resources.repairs.count(group, `adds ${address}`)
        post({ type: 'stray-copy', group })
      },
      onRepairs: (group, is) => post({ type: 'found', group, flag: 'repairs', is }),
      livedUntilMs(node) {
        const trace = state().members.traces.get(node as NodeId)
        return trace && trace.heartbeatAtMs + settings.timing.keepaliveMs
      },
    },
  )
  for (const { text, fix } of resources.missingAgents())
    journal.say('ERROR', fix === undefined ? text : `${text}; ${fix}`)
  onSystemdUnits?.(resources.systemdUnits())
  return { ...resources, perform: withCheckedStarts(resources, settings, state) }
}

function openHeartbeat(
  { dirs, journal, stateFile, beatProgram, initial }: Startup,
  { settings, saved }: NodeOptions,
  { state, post }: Core,
  take: (event: Event) => void,
): HeartbeatClient {
  return openHeartbeatClient({
    settings,
    stateFile,
    journal,
    runDir: dirs.heartbeatDir,
    program: beatProgram,
    post: readMarksLast(take),
    presentKeys: initial.presentKeys,
    knownDeadtimeMs: saved.known?.deadtimeMs,
    onNoKeys() {
      journal.say('CRIT', noKeysText)
      process.exitCode = 6
      post({ type: 'leave' })
    },
    holdLimit: () => (settings.watchdog === undefined ? {} : holdLimit(state())),
    skipUntilMs: () => skipUntilMs(state()),
    onWatchdog(isOpen) {
      // Start or stop the service tandem-watchdog as ha.cf demands. Without systemd, that service does not exist.
      const isWanted = settings.watchdog !== undefined
      if (beatProgram === undefined && isOpen !== isWanted) switchWatchdog(isWanted)
    },
  })
}

const noKeysText =
  'authkeys has errors, and the heartbeat process has just started without keys. No heartbeats can be sent, so tandemd stops its groups and exits. Type "tandem check", correct what it shows, then type "systemctl start tandemd"'

/** Each `flags` event replaces all flags, so those of the periodic checks and of the rehearsal are kept here. */
function newFlags(post: Core['post'], rehearsalOf: (state: Cluster) => readonly NodeFlag[]) {
  const flags: Record<'measured' | 'rehearsed', readonly NodeFlag[]> = { measured: [], rehearsed: [] }
  function change(some: Partial<typeof flags>): void {
    Object.assign(flags, some)
    post({ type: 'flags', flags: [...flags.measured, ...flags.rehearsed] })
  }
  return {
    measure: (measured: readonly NodeFlag[]): void => change({ measured }),
    rehearse(state: Cluster): void {
      const rehearsed = rehearsalOf(state)
      if (rehearsed.join() !== flags.rehearsed.join()) change({ rehearsed })
    },
  }
}

/** Saves the state of the core, and tells it the result. */
function newDisk(stateFile: StateFile, post: Core['post']) {
  let lastError: string | undefined
  function notSaved(why: string): void {
    lastError = why
    post({ type: 'not-saved', why })
  }
  return {
    notSaved,
    lastError: (): string | undefined => lastError,
    save(saved: Saved, isRoutine = false): void {
      stateFile.save(storedOf(saved, clocks()), isRoutine ? routineSaveMs : undefined).then(
        () => post({ type: 'saved', saved, wallMs: Date.now() }),
        (error: Error) => notSaved(error.message),
      )
    },
  }
}
