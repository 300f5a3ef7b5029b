/** The main program of tandemd: reads the configuration files, runs this node, and answers the `tandem` command. */
import '../system/noDebugger.ts'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { withGroupName } from '../config/groupNames.ts'
import type { ConfigFiles } from '../config/inputs.ts'
import type { ConfigProblem } from '../config/problem.ts'
import { renderProblems } from '../config/render.ts'
import type { Settings } from '../config/settings.ts'
import { openControl } from '../daemon/control/sockets.ts'
import { heartbeatProgram } from '../daemon/heartbeat/heartbeatProcess.ts'
import { attempt, fail } from '../daemon/host/fatal.ts'
import { holdsResources, keepHeldFile } from '../daemon/host/held.ts'
import { openJournal } from '../daemon/host/journal.ts'
import { readOptions, version } from '../daemon/host/options.ts'
import { keepRespawning } from '../daemon/host/respawn.ts'
import { dropInFolder, markPatience, openService, orderAtShutdown } from '../daemon/host/service.ts'
import { deviceFinder } from '../daemon/network/interfaces.ts'
import { type Node, startNode } from '../daemon/node.ts'
import { type FileWarnings, newFileWarnings } from '../daemon/reload/fileWarnings.ts'
import { answerAsReader, isReader, readInChild } from '../daemon/reload/reader.ts'
import {
  savedForNext,
  untilLeasesAreWhole,
  untilSaved,
  untilSettled,
  whyNotNow,
  whyTooLarge,
} from '../daemon/reload/reload.ts'
import { watchChanges } from '../daemon/reload/watchChanges.ts'
import { newJobTimes } from '../daemon/resources/jobTimes.ts'
import { newStopTimes } from '../daemon/resources/stopTimes.ts'
import { savedOf } from '../daemon/state/savedState.ts'
import { parameterOf } from '../daemon/state/settingsFor.ts'
import { openStateFile } from '../daemon/state/stateFile.ts'
import { newGroupHistory } from '../daemon/status/groupHistory.ts'
import { withHiddenPasswords } from '../daemon/status/hiddenPasswords.ts'
import { openAlerts } from '../features/alerts/alerts.ts'
import { openHistory } from '../features/history/openHistory.ts'
import { newRecentHistory } from '../features/history/recentHistory.ts'
import { newRecorder, newStamp } from '../features/history/recorder.ts'
import { keepMetricsFile } from '../features/metrics/metricsFile.ts'
import { newOverviews } from '../features/page/overview.ts'
import { presentModel } from '../features/simulate/presentModel.ts'
import { timingReport } from '../features/timing/advice.ts'
import { openGapMeter } from '../features/timing/gapMeter.ts'
import {
  changedFilesProblem,
  filesCopy,
  lineOf,
  notCopiedText,
  oldFilesProblem,
  problemLine,
  readPresent,
  settingsAtStart,
} from '../files/configuration.ts'
import type { Status } from '../protocol/status.ts'
import { clocks, monotonicClock, nowMs, ownTurn } from '../system/clock.ts'
import { runner } from '../system/runner.ts'
import { keepOutputWhole, limitWaitForReader } from '../system/wholeOutput.ts'

/** How old the last check of the warnings about the files may be: for an operator's question, and for regular readers. */
const warningsAgeMs = { asked: 5_000, regular: 60_000 }

async function main(): Promise<void> {
  keepOutputWhole()
  // Ignore write errors. Otherwise tandemd would crash if its terminal is closed.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined)
  const options = readOptions()
  if (process.getuid?.() !== 0) return fail('must be run as root: it configures addresses and starts services', 1)
  const runDir = options['run-dir']
  const service = openService(process.env['TANDEM_NOTIFY_FD'], undefined, is => markPatience(runDir, is))
  const heartbeatDir = options['beat-dir'] ?? runDir
  const dirs = { configDir: options['config-dir'], stateDir: options['state-dir'], runDir, heartbeatDir }
  const read = (isStrict: boolean, texts?: ConfigFiles) =>
    readInChild({ configDir: dirs.configDir, node: options.node, isStrict, ...(texts && { texts }) })
  const first = readPresent(dirs.configDir, options.node)
  if (first.problems.length > 0)
    process.stderr.write(renderProblems(first.problems, first.files, { format: 'text', color: false }))
  const copy = filesCopy(dirs.stateDir)
  const stateFile = await openStateFile(dirs.stateDir)
  const initial = settingsAtStart(first, copy, options.node, holdsResources(runDir), savedOf(stateFile.kept, clocks()))
  if (initial === undefined) return fail('not started: the files above have errors', 6)
  limitWaitForReader()

  const { presentKeys } = initial
  let { settings } = initial
  const program = options['beat-dir'] === undefined ? attempt(heartbeatProgram) : undefined
  attempt(() => mkdirSync(dirs.runDir, { recursive: true, mode: 0o755 }))
  const journal = openJournal(
    settings.self,
    process.pid,
    () => new Date(),
    text => process.stdout.write(text),
    flush => setImmediate(flush),
  )
  process.on('exit', () => journal.flush()) // also after a crash: the last log lines show its cause
  journal.use(settings.logging)
  /** Why tandemd does not use the present configuration files; undefined: it uses them. */
  let notInForce = {
    new: () => undefined,
    old: () => oldFilesProblem(first.problems),
    changed: () => changedFilesProblem(),
  }[initial.from]()
  if (initial.from !== 'old') journal.say('info', `Configuration validated. Starting tandem ${version}`)
  if (notInForce !== undefined) journal.say(...lineOf(notInForce))
  if (stateFile.refused !== undefined) return fail(`not started: ${stateFile.refused}`, 6)
  if (stateFile.trouble !== undefined) journal.say('ERROR', stateFile.trouble)
  const history = newGroupHistory()
  const stopTimes = newStopTimes()
  const jobTimes = newJobTimes()
  const gaps = openGapMeter(dirs.stateDir, nowMs, Date.now, text => journal.say('WARN', text))
  const alerts = openAlerts({ ...dirs, say: text => journal.say('WARN', text) })
  const recent = newRecentHistory()
  let fileWarnings: FileWarnings
  /** The status that is being built. All who ask meanwhile share it, so that many questions do not add up to a long delay. */
  let coming: { readonly of: Node; readonly status: Promise<Status> } | undefined
  function nodeStatus(): Promise<Status> {
    void fileWarnings.refresh(warningsAgeMs.regular)
    const of = node!
    if (coming?.of !== of) coming = { of, status: of.status().finally(() => (coming = undefined)) }
    return coming.status
  }
  const status = async () => recent.withFailover(await nodeStatus())
  const overviews = newOverviews({ status, state: () => node!.state(), recent, curves: gaps.curves })
  const records = await openHistory(dirs.stateDir, journal.say, {
    ofAll: [stopTimes, jobTimes, recent],
    ofNew: [alerts],
  })
  const stamp = newStamp(settings.self, bootId(), () => new Date())
  const recordManager = (code: string, text: string): void => records.add(stamp({ code, level: 'info', text }, nowMs()))
  recordManager('manager-started', `tandemd started on ${settings.self} (version ${version})`)
  if (initial.from === 'old') recordManager('old-files', notInForce!.text)

  let node: Node | undefined
  const sockets = await openControl(dirs.runDir, async (request, tell) => {
    if (node === undefined) throw new Error('tandemd is still starting; try again')
    await ownTurn()
    switch (request.verb) {
      case 'status':
        await fileWarnings.refresh(warningsAgeMs.asked)
        return { status: withHiddenPasswords(await status(), settings.groups) }
      case 'overview':
        return { overview: withHiddenPasswords(await overviews.answer(request.after), settings.groups) }
      case 'model': {
        const measured = { jobMs: jobTimes.usualMs, fenceMs: node.fenceMs, deviceOf: deviceFinder() }
        await nodeStatus() // fetches new figures of the links; a reload may replace `node` and `settings` meanwhile
        await ownTurn()
        return { model: presentModel(settings, node.state(), node.quickStatus(), measured) }
      }
      case 'parameter':
        return { value: parameterOf(settings, request.name) }
      case 'order': {
        const order = withGroupName(request.order, settings.groups)
        return request.dryRun ? node.dryRun(order, tell) : node.order(order, request.wait, request.timeoutMs, tell)
      }
      case 'reload':
        return reload(note => tell({ note }), !request.isLenient)
      case 'records':
        return records.list(withGroupName(request.query, settings.groups))
      case 'timing':
        return { timing: timingReport(settings, gaps.days(request.days, settings.timing.keepaliveMs), stopTimes.of) }
      case 'alert-test':
        return alerts.test()
      default:
        return node.test(request, note => tell({ note }))
    }
  }).catch((error: Error) => fail(error.message, 1))

  const heldFile = keepHeldFile(dirs.runDir)
  const shutdownOrder = {
    folder: dropInFolder,
    run: runner(join(dirs.runDir, 'agents'), monotonicClock),
    say: (text: string) => journal.say('WARN', text),
  }
  const respawned = keepRespawning(dirs.runDir, journal)
  const metrics = keepMetricsFile(
    () => node && nodeStatus().then(now => withHiddenPasswords(now, settings.groups)),
    journal.say,
  )
  const changes = watchChanges({
    ...dirs,
    settings: () => settings,
    state: () => node?.state(),
    reload: () => reload(text => journal.say('info', text)),
    say: journal.say,
  })

  /** Copies the configuration files that are in use now. If the files have errors at a later start, tandemd uses this copy. */
  const keepCopy = (files: ConfigFiles): void => {
    changes.noteReload()
    copy.save(files, settings).catch((error: Error) => journal.say('WARN', notCopiedText(copy.folder, error)))
  }

  /** @param files the texts that have these problems; undefined: the settings are from an older copy. */
  function start(
    problems: readonly ConfigProblem[],
    files: ConfigFiles | undefined,
    was: Settings,
    oldFiles = false,
  ): void {
    fileWarnings = newFileWarnings(problems, async () => {
      const found = files && (await read(false, files))
      return found && 'problems' in found ? found.problems : undefined
    })
    respawned.use(settings.respawn)
    sockets.letRead(settings.statusGroup).catch((error: Error) => {
      journal.say('WARN', `only root can read the status: ${error.message}; correct status_group in ha.cf`)
    })
    const recorder = newRecorder(stamp, records.add)
    node = startNode({
      settings,
      get fileWarnings() {
        return fileWarnings.list()
      },
      oldFiles,
      presentKeys,
      notInForce: () => notInForce,
      otherProblems: () => [
        ...stopTimes.problems(settings),
        ...[metrics, alerts, changes].flatMap(one => one.problems()),
      ],
      stateFile,
      saved: savedForNext(savedOf(stateFile.kept, clocks()), was, settings),
      journal,
      history,
      recorder,
      gaps,
      overviews,
      dirs,
      heartbeatProgram: program,
      version,
      onRound: service.alive,
      onHeldGroups: heldFile.tell,
      // Only as a systemd unit (`program` is undefined) can tandemd tell systemd to stop it before the units of its resources.
      ...(program === undefined && { onSystemdUnits: units => void orderAtShutdown(units, shutdownOrder) }),
      onExit: exit,
    })
    metrics.use(settings.metricsFile)
    alerts.use(settings, node)
    service.watch(settings.timing.deadtimeMs, () => node?.poke())
  }

  let isEnding = false
  function exit(): void {
    isEnding = true
    respawned.stop()
    alerts.close()
    heldFile.close()
    sockets.close()
    journal.close()
    void Promise.race([Promise.all([records.flushed(), gaps.save()]), sleep(1_000)]).then(() => process.exit())
  }

  function refusal(code: number, text: string, problems: readonly ConfigProblem[] = []) {
    journal.say('ERROR', `reload refused: ${text}`)
    for (const problem of problems.filter(({ level }) => level === 'error')) journal.say('ERROR', problemLine(problem))
    return { code, text, problems }
  }
  const underWay = () => refusal(4, 'another reload is under way; when it is over, type "tandem reload" again')

  let reloading = false
  /** The reloads read the files one after the other, so that the last one has the newest files. */
  let reading: Promise<unknown> = Promise.resolve()
  /** Undefined: the previous reload is still under way. Most reloads end at once after their reading. */
  async function readForReload(isStrict: boolean) {
    for (let waits = 0; reloading && waits < 20; waits++) await sleep(50)
    if (reloading) return undefined
    const found = await read(isStrict)
    if (!('failure' in found) && found.settings !== undefined) await untilLeasesAreWhole(node!)
    return found
  }

  /**
   * Applies changed configuration files, or refuses them and keeps the old settings. On success a new `Node` object replaces the old one.
   * The new object first checks which resources are running, so that it does not start them again.
   *
   * @param isStrict refuse doubtful lines. Only an operator's reload does: files that start tandemd must also take effect.
   */
  async function reload(tell: (text: string) => void, isStrict = false) {
    if (reloading) return underWay()
    const mine = reading.then(() => readForReload(isStrict))
    reading = mine
    const found = await mine
    if (found === undefined || reloading) return underWay()
    const old = node!
    const problems = 'failure' in found ? [] : found.problems
    const refuse = (code: number, why: string) => refusal(code, `${why}; the old settings stay`, problems)
    if (isEnding) return refusal(4, 'tandemd is ending; its next start reads the files')
    if ('failure' in found) return refuse(1, found.failure)
    const { settings: next, files } = found
    if (next === undefined) {
      if (old.state().config.oldFiles) notInForce = oldFilesProblem(problems)
      return refuse(1, 'the files have errors')
    }
    reloading = true
    try {
      const why = whyTooLarge(settings, next) ?? (await whyNotNow(old, stateFile, settings, next, tell))
      if (why !== undefined) return refuse(4, why)
      const trouble = await old.stopRemoved(next)
      if (trouble !== undefined) return refuse(1, trouble)
    } finally {
      reloading = false
    }
    service.watch(next.timing.deadtimeMs, () => node?.poke()) // gives the following work more time
    old.detach()
    const was = settings
    settings = next
    notInForce = undefined
    journal.use(settings.logging)
    journal.say('info', 'configuration reloaded')
    recordManager('reloaded', 'the configuration was reloaded')
    start(problems, files, was)
    keepCopy(files)
    return { code: 0, text: 'reloaded', problems }
  }

  /**
   * Applies configuration files that were changed while tandemd was not running. tandemd has started with its copy of the old
   * files, and now reloads. So an operator cannot bypass the safety checks of a reload by restarting tandemd.
   */
  async function applyChanged(started: Node): Promise<void> {
    await untilSettled(started)
    while (reloading) await sleep(100)
    if (node !== started) return // `tandem reload` has applied the files already
    const { code, text } = await reload(note => journal.say('info', note))
    if (code !== 0) notInForce = changedFilesProblem(text)
  }

  start(initial.problems, initial.from === 'new' ? first.files : undefined, settings, initial.from === 'old')
  if (initial.from === 'changed') void applyChanged(node!)
  else if (first.settings !== undefined) keepCopy(first.files)
  for (const signal of ['SIGTERM', 'SIGINT'] as const)
    process.on(signal, () => {
      service.stopping()
      node?.leave()
    })
  // `systemctl restart` sends SIGUSR2, also during an upgrade. The resources keep running, and the next tandemd manages them.
  process.on('SIGUSR2', async () => {
    if (node !== undefined) await untilSaved(node)
    journal.say('info', 'tandemd ends for a restart; all resources keep running')
    node?.detach()
    exit()
  })
  process.on('SIGHUP', () => {
    if (node !== undefined) void reload(text => journal.say('info', text), true)
  })
  service.ready()
}

/** Identifies the present boot of this host. History records carry it, because the monotonic clock restarts at each boot. */
const bootId = (): string => attempt(() => clocks().boot).slice(0, 8)

if (isReader()) answerAsReader()
else main().catch((error: Error) => fail(error.stack ?? error.message, 1))
