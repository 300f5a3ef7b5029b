/** The parts of tandemd that outlive a reload, and the order of their work at the start, at a reload and at the end. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { withoutExactLease } from '../common/lease.ts'
import type { ConfigFiles } from '../config/inputs.ts'
import { isUnsafe } from '../config/rootPrograms.ts'
import type { Settings } from '../config/settings.ts'
import { staysUnbroken } from '../core/counters.ts'
import { resumedTrials } from '../core/newLines.ts'
import { type BesideFiles, lineOf, notCopiedText, takenBackProblem } from '../files/configuration.ts'
import { stillHeld } from '../files/openTrial.ts'
import type { Finding } from '../protocol/status.ts'
import { clocks, monotonicClock } from '../system/clock.ts'
import { runner } from '../system/runner.ts'
import { ownAnswers, responder } from './answers.ts'
import type { Handover } from './change.ts'
import { openControl } from './control/sockets.ts'
import type { Daemon, Feature } from './feature.ts'
import { fail } from './host/fatal.ts'
import { heldGroups, keepHeldFile } from './host/held.ts'
import { type LostLease, leaseLine, memoryTeller, raisePriority, whyNoExactLease } from './host/leaseInUse.ts'
import { version } from './host/options.ts'
import { keepRespawning } from './host/respawn.ts'
import { dropInFolder, hangLimitMs, orderAtShutdown, type ServiceNotifier } from './host/service.ts'
import { startNode } from './node.ts'
import type { NodeOptions } from './nodeParts.ts'
import { daemonOf, type Present } from './present.ts'
import { warningsOf } from './reload/fileWarnings.ts'
import { savedForNext, untilBeatCanBridge, untilSaved } from './reload/reload.ts'
import { watchChanges } from './reload/watchChanges.ts'
import { newReloader } from './reloader.ts'
import type { Startup } from './startup.ts'
import { savedOf } from './state/savedState.ts'
import { newGroupHistory } from './status/groupHistory.ts'

/** How long the end of tandemd waits for a slow disk. */
const copyLimitMs = 2_000

export interface RunningManager {
  start(): void
  reload(): void
  /** Stops the groups of this node, tells the peers, and exits. */
  shutDown(): void
  /** Exits. The resources keep running, and the next tandemd manages them. */
  endForRestart(): Promise<void>
}

export async function openManager(
  startup: Startup,
  service: ServiceNotifier,
  openFeatures: (daemon: Daemon) => Promise<readonly Feature[]>,
): Promise<RunningManager> {
  const { dirs, journal, secrets, stateFile, first, initial, copy } = startup
  const present: Present = { settings: initial.settings, notInForce: startup.notInForce }
  const inform = (text: string): void => journal.say('info', text)
  const daemon = daemonOf(startup, present)
  const features = await openFeatures(daemon)
  const milestone: NonNullable<Feature['milestone']> = (code, text) => {
    for (const feature of features) feature.milestone?.(code, text)
  }
  milestone('manager-started', `tandemd started on ${initial.settings.self} (version ${version})`)
  if (initial.from === 'old') milestone('old-files', present.notInForce!.text)

  const reloader = newReloader(startup, present, {
    replace: replaceNode,
    endTrial: () => present.files && keepCopy(present.files),
  })
  const { reload, applyChanged, isReloading } = reloader
  let isTakenBack = initial.takenBack !== undefined
  present.files = initial.from === 'new' ? first.files : copy.read()?.files
  const respond = responder(present, ownAnswers(present, daemon, reloader), features, secrets.hide)
  const sockets = await openControl(dirs.runDir, respond).catch((error: Error) => fail(error.message, 1))
  const heldFile = keepHeldFile(dirs.runDir, text => secrets.hide()(text))
  const onSystemdUnits = shutdownOrderOf(startup)
  const respawned = keepRespawning(dirs.runDir, journal)
  const state = () => present.node?.state()
  const changes = watchChanges({
    ...dirs,
    settings: daemon.settings,
    state,
    reload: () => reload(inform),
    isTakenBack: () => isTakenBack,
    say: journal.say,
  })
  const groupHistory = newGroupHistory()
  service.watch(() => present.node?.poke())
  const showAlive = (): void => present.node && service.alive(hangLimitMs(present.node.state().config.timing))
  const tellMemory = memoryTeller(journal.say)
  let lostLease: Finding | undefined
  let copying: Promise<void> | undefined
  let changesLease: Present['node']

  function runNode(
    was: Pick<Settings, 'groups'>,
    next: Pick<Handover, 'fileWarnings' | 'hasOldFiles'> & Partial<Handover>,
  ): void {
    const { settings } = present
    const { fileWarnings, hasOldFiles, onTrial, formerStops } = next
    if (settings.timing.exactLease) raisePriority()
    const aboutLease = leaseLine(settings, fileWarnings.list())
    if (aboutLease !== undefined) journal.say(...aboutLease)
    present.fileWarnings = fileWarnings
    respawned.use(settings.respawn)
    sockets.letRead(settings.statusGroup).catch((error: Error) => {
      journal.say('WARN', `only root can read the status: ${error.message}; correct status_group in ha.cf`)
    })
    present.node = startNode(startup, {
      settings,
      oldFiles: hasOldFiles,
      onTrial,
      wasUnbroken: present.node && staysUnbroken(present.node.state(), settings),
      saved: savedForNext(
        savedOf(stateFile.kept, clocks()),
        was,
        formerStops ? { ...settings, formerStops } : settings,
      ),
      features,
      groupHistory,
      notInForce: () => present.notInForce,
      otherProblems: () => [
        ...[...features, changes].flatMap(one => one.problems?.() ?? []),
        ...present.fileWarnings!.list().map(({ level, code, text, fix }) => ({
          level: isUnsafe({ code }) ? 'error' : level,
          code,
          text,
          fix,
        })),
        ...(lostLease === undefined ? [] : [lostLease]),
      ],
      onRound() {
        showAlive()
        reloader.followPeers()
        tellMemory(present.node?.lockedMemory())
        const lost = present.node && whyNoExactLease(present.node)
        if (lost !== undefined) void useExactLease(lost)
      },
      onHeldGroups: heldFile.tell,
      onSystemdUnits,
      onExit: () => exit(Promise.all(features.map(feature => feature.left?.()))),
    })
    for (const feature of features) feature.started?.()
    showAlive()
  }

  /** An address with a lesser lease, or without one, is better than none. Clients notice neither change. A reload takes the lease up again too. */
  async function useExactLease(whyNot: LostLease | undefined): Promise<void> {
    const [node, was] = [present.node!, present.settings]
    const isOver = (): boolean =>
      present.node !== node || present.isEnding === true || node.state().leaving !== undefined
    const isNews = whyNot === undefined ? lostLease !== undefined : was.timing.exactLease
    if (!isNews || changesLease === node) return
    changesLease = node
    await untilSaved(node)
    while (isReloading()) await sleep(20)
    if (isOver()) return
    lostLease = whyNot?.problem
    if (whyNot?.againAfterMs !== undefined)
      void sleep(whyNot.againAfterMs, undefined, { ref: false }).then(() =>
        lostLease === whyNot.problem ? useExactLease(undefined) : undefined,
      )
    if (lostLease !== undefined) journal.say(...lineOf(lostLease))
    node.detach()
    present.settings = {
      ...was,
      timing: lostLease ? withoutExactLease(was.timing) : { ...was.timing, exactLease: true },
    }
    runNode(was, { fileWarnings: present.fileWarnings!, hasOldFiles: node.state().config.oldFiles === true })
  }

  function replaceNode(next: Handover): void {
    const { settings: was, files: formerFiles } = present
    const { settings, files, takenBack, trial, user } = next
    lostLease = undefined
    present.node!.detach()
    Object.assign(present, {
      settings,
      files,
      notInForce: takenBack === undefined ? undefined : takenBackProblem(takenBack),
    })
    isTakenBack = takenBack !== undefined
    journal.use(settings.logging)
    secrets.use(settings)
    if (takenBack === undefined) inform('configuration reloaded')
    milestone(
      takenBack ? 'old-files' : 'reloaded',
      present.notInForce?.text ?? `the configuration was reloaded${user ? `, by the user ${user}` : ''}`,
    )
    runNode(was, next)
    if (takenBack === undefined) changes.noteReload()
    if (files !== undefined)
      keepCopy(files, takenBack === undefined ? { trial } : { takenBack: { files: formerFiles!, why: takenBack } })
  }

  /** If the files have errors at a later start, tandemd uses this copy of those that are in use now. */
  function keepCopy(files: ConfigFiles, beside?: BesideFiles): void {
    present.files = files
    copying = copy
      .save(files, present.settings, beside)
      .catch((error: Error) => journal.say('WARN', notCopiedText(copy.folder, error)))
  }

  function exit(lastWork?: Promise<unknown>): void {
    present.isEnding = true
    respawned.stop()
    const closed = Promise.all(features.map(feature => feature.close?.()))
    heldFile.close()
    sockets.close()
    // Without the copy, the next start would not know that a change has been taken back.
    void Promise.all([lastWork, Promise.race([copying, sleep(copyLimitMs)])])
      .then(() => {
        journal.close()
        return Promise.race([closed, sleep(1_000)])
      })
      .then(() => process.exit())
  }

  return {
    start() {
      const fileWarnings = warningsOf(startup, initial.problems, initial.from === 'new' ? first.files : undefined)
      const { settings, formerGroups: groups } = initial
      const trial = initial.trial && stillHeld(initial.trial, heldGroups(dirs.runDir))
      const onTrial = trial && resumedTrials(trial.lines)
      runNode(groups ? { groups } : settings, {
        fileWarnings,
        hasOldFiles: initial.from === 'old',
        ...(onTrial && { onTrial }),
      })
      if (trial !== undefined) void reloader.resume(trial)
      if (initial.from === 'changed' && initial.takenBack === undefined) void applyChanged()
      if (initial.from === 'changed' || first.settings === undefined) return
      changes.noteReload()
      keepCopy(first.files, { trial })
    },
    reload: () => void reload(inform, true),
    shutDown() {
      service.stopping()
      present.node!.leave()
    },
    async endForRestart() {
      if (present.isEnding) return
      present.isEnding = true
      await untilBeatCanBridge(present.node!)
      await untilSaved(present.node!)
      inform('tandemd ends for a restart; all resources keep running')
      present.node!.detach()
      exit()
    },
  }
}

/** Only as a systemd unit can tandemd tell systemd to stop it before the units of its resources. */
function shutdownOrderOf({ dirs, journal, beatProgram }: Startup): NodeOptions['onSystemdUnits'] {
  const tools = {
    folder: dropInFolder,
    run: runner(join(dirs.runDir, 'agents'), monotonicClock),
    say: (text: string) => journal.say('WARN', text),
  }
  return beatProgram === undefined ? units => void orderAtShutdown(units, tools) : undefined
}
