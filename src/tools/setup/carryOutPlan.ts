/**
 * Runs the steps of a plan, and goes on after a setup that was broken off. A failure undoes all steps, with one exception: once tandemd
 * has started on a pair with data, the original data are no longer the newest. Then the command can only go on.
 */
import { span } from '../../common/duration.ts'
import { attempt, caught, Failure, failIf, failure, onFailure, reworded } from '../../common/failure.ts'
import { setupRecordPath } from '../../common/folders.ts'
import { listed } from '../../common/words.ts'
import type { Remote } from '../../remote/remote.ts'
import type { ProgressBar } from '../../system/progress.ts'
import type { Terminal } from '../../system/terminal.ts'
import { isServing } from '../../views/groupStates.ts'
import { firstSyncSteps, serveStep } from './firstSync.ts'
import { isWithin } from './folders.ts'
import type { Pair } from './networks.ts'
import type { Plan } from './plan.ts'
import { recipesOf, surveyServices } from './recipes.ts'
import { hasData, type Outline, recorded, removeRecord, type SetupRecord, saveRecord, undoOn } from './record.ts'
import { endGuard, guardFiles, startAgain } from './services.ts'
import { shell } from './shell.ts'
import { askStatus, fenceTestStep, startStep, waitStep } from './start.ts'
import { isTrue, patient, printedLines, runSteps, type Step, script } from './steps.ts'

export interface GuardedRun {
  readonly terminal: Terminal
  readonly bar: ProgressBar
  /** Ctrl-C, or the loss of the terminal. */
  readonly interrupt: AbortSignal
  /** Logs in to one of the `hosts` of the record. */
  readonly reach: (name: string) => Promise<Remote>
}

const again = 'type the same command again'

/** A failure says what has gone wrong, where the service runs now, and what to type. */
export async function carryOutPlan(pair: Pair, plan: Plan, record: SetupRecord, run: GuardedRun): Promise<void> {
  const here = pair[0].remote
  const runAll = (steps: readonly Step[]) => caught(runRecorded(here, steps, record, run))
  let failed = await runAll(plan.before)
  const stoppedMs = performance.now()
  failed ??= await runAll(plan.stopped)
  if (!failed && !hasData(plan.outline)) return removeRecord(here)
  // Without the other node, tandemd would not start the service. The undo does.
  failed ??= await caught(script(pair[1].remote, ':'))
  failed ??= await caught(saveRecord(here, { ...record, isHandedOver: true, undo: [] }))
  if (!failed) return finish(pair, plan.outline, run, stoppedMs)
  return giveUp(here, failed.message, plan.before, record, run)
}

export const runRecorded = (
  here: Remote,
  steps: readonly Step[],
  record: SetupRecord,
  run: GuardedRun,
): Promise<void> =>
  runSteps(
    recorded(steps, record, () => saveRecord(here, record)),
    run.terminal,
    run.interrupt,
  )

/** Undoes all steps, and throws the failure with what is left. */
export async function giveUp(
  here: Remote,
  why: string,
  steps: readonly Step[],
  record: SetupRecord,
  run: GuardedRun,
): Promise<never> {
  const { outline } = record
  const hasErased = steps.some(
    step => step.erases && record.undo.some(({ node, says }) => node === step.node && says === step.says),
  )
  await undoAll(here, record, run).catch(reworded(left => `${why}\n${left}`))
  if (!hasData(outline)) throw failure`${why}\nAll changes were undone.`
  const erased = hasErased ? ', and what was erased is gone' : ''
  throw failure`${why}\nAll changes were undone; only new packages, accounts, locales and empty folders stay${erased}. ${await sayUndone(here, outline)}`
}

/** Whether the service runs, after the steps of this host are undone. */
export async function sayUndone(here: Remote, outline: Outline): Promise<string> {
  if (!hasData(outline)) return `${here.name} is as before.`
  const { units, database } = outline
  const all = [...units, ...(database?.unit === undefined ? [] : [database.unit])]
  const stopped = await attempt(
    printedLines(here, 'for unit; do systemctl -q is-active "$unit" || echo "$unit"; done', all),
  )
  const inPlace = `The newest data are in their old place on ${here.name}`
  if (stopped instanceof Failure || all.length === 0) return `${inPlace}.`
  return stopped.length === 0
    ? `The service runs on ${here.name} as before, on its newest data.`
    : `${inPlace}, but the service does not run; to start it, type "systemctl start ${stopped.join(' ')}".`
}

/**
 * The steps of this host need no other host, and bring its service back. So only the newer steps of the other node come before them.
 * A failure says what is left, and what to type.
 */
export async function undoAll(here: Remote, record: SetupRecord, { terminal, reach }: GuardedRun): Promise<void> {
  const isChangedHere = record.undo.some(({ node }) => node === here.name)
  const harm = isChangedHere && record.mayUndo !== undefined ? await attempt(printedLines(here, record.mayUndo)) : []
  if (harm instanceof Failure)
    throw failure`Nothing was undone, because the check whether the new disk has been used has failed: ${harm.message}\nThe service may be stopped, but no data are lost. Correct that cause, then ${again}.`
  if (harm.length > 0)
    throw failure`Nothing was undone: ${harm.join(' ')}.\nFinish the pair by hand, with the commands "systemctl unmask tandemd" and "systemctl enable --now tandemd" on both nodes. Then remove ${setupRecordPath}, and on both nodes ${guardFiles}.`
  const newer = record.undo.findLastIndex(({ node }) => node === here.name) + 1
  const others = record.hosts.filter(host => record.undo.some(({ node }) => node === host.name))
  const undoThere = async (name: string, from?: number) => undoOn(await reach(name), here, record, terminal, from)
  // Their failure shows again below. With data they are harmless, and the login may take long.
  if (!hasData(record.outline) && newer < record.undo.length) await caught(undoThere(record.undo[newer]!.node, newer))
  const advice = record.isOnTrial
    ? `Correct that cause, then ${again}.`
    : `The service may be stopped, but no data are lost. Correct that cause, then ${again}: it undoes the rest first.`
  await undoOn(here, here, record, terminal).catch(reworded(why => `${why}\n${advice}`))
  for (const { name } of others) {
    const failed = await caught(undoThere(name))
    if (failed)
      throw failure`${failed.message}\n${record.isOnTrial ? '' : `${await sayUndone(here, record.outline)} `}Steps on ${name} are still to be undone: when ${name} works again, ${again}.`
  }
  return removeRecord(here)
}

/** The steps that start the service again. No interruption ends them. The node with the data comes first. */
export const startSteps = (pair: Pair, outline: Outline): Step[] => [
  ...pair.map(({ remote }): Step => {
    const start = startStep(remote)
    return {
      ...start,
      async run() {
        await script(remote, 'systemctl -q unmask tandemd')
        await start.run()
        await script(remote, 'sync')
      },
    }
  }),
  serveStep(pair, outline),
]

const onDiskStep = ([here, there]: Pair, mount: string, isNew: boolean): Step => ({
  node: here.name,
  says: `see that all programs in ${mount} use the ${isNew ? 'new ' : ''}disk`,
  async run() {
    await script(here.remote, shell('no-users-below'), [mount], patient)
    for (const { remote } of [here, there]) await endGuard(remote)
  },
})

/** The files have said the same before the hand-over. But only the running service knows. */
const readBackStep = ([here]: Pair, { units, group, address }: Outline, mount: string): Step => ({
  node: here.name,
  says: 'ask the service where its data are, and whether it has its new settings',
  async run() {
    // After a crash during the setup, the other node may have the disk.
    if (!(await isTrue(here.remote, 'mountpoint -q "$1"', [mount]))) return
    const survey = await surveyServices(here, units, group, [address])
    const real = await printedLines(here.remote, 'for path; do realpath -m -- "$path"; done', survey.data)
    const outside = real.find(path => !isWithin(path, mount))
    if (outside !== undefined) throw failure`the service keeps data in ${outside}, which is not on the replicated disk`
    failIf(survey.lacks[0])
  },
})

const canBeAsked = ({ units }: Outline): boolean => recipesOf(units).some(({ ownData }) => ownData !== undefined)

export const lastSteps = (pair: Pair, outline: Outline, bar: ProgressBar): Step[] => [
  ...(outline.disk ? [onDiskStep(pair, outline.disk.mount, outline.disk.copies === undefined)] : []),
  ...(outline.disk && canBeAsked(outline) ? [readBackStep(pair, outline, outline.disk.mount)] : []),
  ...(outline.hasSwitches ? pair.map(({ remote }) => fenceTestStep(remote)) : []),
  ...firstSyncSteps(pair, outline, bar),
  waitStep(pair[0].remote, outline.group),
]

/** Each of these steps may be repeated. @param stoppedMs when this command stopped the service. */
export async function finish(
  pair: Pair,
  outline: Outline,
  run: GuardedRun,
  stoppedMs?: number,
  starting = startSteps(pair, outline),
  tooLate = failHandedOver(pair[0].remote, outline),
): Promise<void> {
  const { terminal, interrupt, bar } = run
  const [here, there] = pair
  await runSteps(starting, terminal).catch(tooLate)
  const pause = stoppedMs === undefined ? '' : `, after a pause of ${span((performance.now() - stoppedMs) / 1_000)}`
  terminal.out(`The service runs under Tandem${pause}. Clients reach it at ${outline.address}.\n`)
  if (outline.dependents) await startAgain(here.remote, outline.dependents)
  if (interrupt.aborted) return tooLate(failure`interrupted`)
  await runSteps(lastSteps(pair, outline, bar), terminal, interrupt).catch(tooLate)
  if (hasData(outline)) terminal.out(`${there.name} has a full copy of the data.\n`)
  return removeRecord(here.remote)
}

/** For `catch`: adds where the service is, to a failure that came too late for an undo. */
export const failHandedOver = (here: Remote, { group }: Outline) =>
  onFailure(async ({ message }): Promise<never> => {
    const status = await askStatus(here)
    const serving = status?.groups.find(one => one.name === group && isServing(one))
    const where =
      status === undefined
        ? `No data are lost, but tandemd on ${here.name} has not said whether the service runs. Type "tandem status" to see that.`
        : serving
          ? `The service runs on ${listed(serving.on)} under Tandem, on its newest data, but a take-over may not be possible yet.`
          : 'The service does not run yet, but no data are lost. "tandem status" says what it waits for.'
    throw failure`${message}\n${where}\nNothing is undone any more, because that could lose new data. To finish the pair, ${again}.`
  })
