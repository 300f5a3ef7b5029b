/**
 * Runs the steps of a pair with data, and goes on after a setup that was broken off. The start of tandemd divides them. Before it,
 * the original data are the newest, and a failure undoes all steps. After it, nothing is undone, and the command can only go on.
 */
import { span } from '../../common/duration.ts'
import { setupRecordPath } from '../../common/folders.ts'
import { listed } from '../../common/words.ts'
import type { Remote } from '../../remote/remote.ts'
import type { ProgressBar } from '../../system/progress.ts'
import type { Terminal } from '../../system/terminal.ts'
import { whyUsedBelow } from './diskSteps.ts'
import { firstSyncSteps, serveStep, serves } from './firstSync.ts'
import type { Pair } from './networks.ts'
import { type Outline, removeRecord, type SetupRecord, saveRecord, undoOn } from './record.ts'
import { endGuard, guardFiles } from './services.ts'
import { askStatus, fenceTestStep, startStep, waitStep } from './start.ts'
import { type Problem, printedLines, runSteps, type Step, script } from './steps.ts'

export interface Run {
  readonly terminal: Terminal
  readonly bar: ProgressBar
  /** Ctrl-C, or the loss of the terminal. */
  readonly interrupt: AbortSignal
  /** Returns a login to one of the `hosts` of the record, or the problem. */
  readonly reach: (name: string) => Promise<Remote | string>
}

export interface DataSteps {
  /** While the service runs. */
  readonly before: readonly Step[]
  /** The first one stops the service. */
  readonly stopped: readonly Step[]
}

const again = 'type the same command again'

/** Returns what has gone wrong, where the service runs now, and what to type. */
export async function carryData(pair: Pair, steps: DataSteps, first: SetupRecord, run: Run): Promise<Problem> {
  const here = pair[0].remote
  let record = first
  let hasErased = false
  const note = async ({ node, says, undoScript, erases = false }: Step): Promise<Problem> => {
    hasErased ||= erases
    if (undoScript === undefined) return undefined
    record = { ...record, undo: [...record.undo, { node, says, script: undoScript }] }
    return saveRecord(here, record)
  }
  const early = await runSteps(steps.before, run.terminal, run.interrupt, note)
  const stoppedMs = performance.now()
  // Without the other node, tandemd would not start the service. The undo does.
  const handOver = async (): Promise<Problem> =>
    (await script(pair[1].remote, ':')) ?? saveRecord(here, { ...first, isHandedOver: true })
  const why = early ?? (await runSteps(steps.stopped, run.terminal, run.interrupt, note)) ?? (await handOver())
  if (why === undefined) return finish(pair, first.outline, run, stoppedMs)
  const erased = hasErased ? ', and what was erased is gone' : ''
  return `${why}\n${(await undoAll(here, record, run)) ?? `All changes were undone; only new packages and their accounts stay${erased}. ${await sayUndone(here, record.outline)}`}`
}

/** Whether the service runs, after the steps of this host are undone. */
export async function sayUndone(here: Remote, { units, database }: Outline): Promise<string> {
  const all = [...units, ...(database?.unit === undefined ? [] : [database.unit])]
  const stopped = await printedLines(here, 'for unit; do systemctl -q is-active "$unit" || echo "$unit"; done', all)
  const inPlace = `The newest data are in their old place on ${here.name}`
  if (typeof stopped === 'string' || all.length === 0) return `${inPlace}.`
  return stopped.length === 0
    ? `The service runs on ${here.name} as before, on its newest data.`
    : `${inPlace}, but the service does not run; to start it, type "systemctl start ${stopped.join(' ')}".`
}

/** This host comes first: its service needs no other host to run again. Returns what is left, and what to type. */
export async function undoAll(
  here: Remote,
  record: SetupRecord,
  { terminal, reach }: Pick<Run, 'terminal' | 'reach'>,
): Promise<Problem> {
  const isChangedHere = record.undo.some(({ node }) => node === here.name)
  const harm = isChangedHere && record.mayUndo !== undefined ? await printedLines(here, record.mayUndo) : []
  if (typeof harm === 'string')
    return `Nothing was undone, because the check whether the new disk has been used has failed: ${harm}\nThe service may be stopped, but no data are lost. Correct that cause, then ${again}.`
  if (harm.length > 0)
    return `Nothing was undone: ${harm.join(' ')}.\nFinish the pair by hand, with the commands "systemctl unmask tandemd" and "systemctl enable --now tandemd" on both nodes. Then remove ${setupRecordPath}, and on both nodes ${guardFiles}.`
  let [left, problem] = await undoOn(here, here, record, terminal)
  if (problem !== undefined)
    return `${problem}\nThe service may be stopped, but no data are lost. Correct that cause, then ${again}: it undoes the rest first.`
  for (const { name } of record.hosts.filter(host => record.undo.some(({ node }) => node === host.name))) {
    const remote = await reach(name)
    ;[left, problem] = typeof remote === 'string' ? [left, remote] : await undoOn(remote, here, left, terminal)
    if (problem !== undefined)
      return `${problem}\n${await sayUndone(here, record.outline)} Steps on ${name} are still to be undone: when ${name} works again, ${again}.`
  }
  return removeRecord(here)
}

/** The steps that start the service again. No interruption ends them. The node with the data comes first. */
export const startSteps = (pair: Pair, outline: Outline): Step[] => [
  ...pair.map(({ remote }): Step => {
    const start = startStep(remote)
    return {
      ...start,
      run: async () =>
        (await script(remote, 'systemctl -q unmask tandemd')) ?? (await start.run()) ?? script(remote, 'sync'),
    }
  }),
  serveStep(pair, outline),
]

const onDiskStep = ([here, there]: Pair, mount: string): Step => ({
  node: here.name,
  says: `see that all programs in ${mount} use the new disk`,
  run: async () => (await whyUsedBelow(here.remote, mount)) ?? (await endGuard(here.remote)) ?? endGuard(there.remote),
})

export const lastSteps = (pair: Pair, outline: Outline, bar: ProgressBar): Step[] => [
  ...(outline.disk ? [onDiskStep(pair, outline.disk.mount)] : []),
  ...(outline.hasSwitches ? pair.map(({ remote }) => fenceTestStep(remote)) : []),
  ...firstSyncSteps(pair, outline, bar),
  waitStep(pair[0].remote, outline.group),
]

/** Each of these steps may be repeated. @param stoppedMs when this command stopped the service. */
export async function finish(pair: Pair, outline: Outline, run: Run, stoppedMs?: number): Promise<Problem> {
  const { terminal, interrupt, bar } = run
  const [here, there] = pair
  let why = await runSteps(startSteps(pair, outline), terminal)
  if (why === undefined) {
    const pause = stoppedMs === undefined ? '' : `, after a pause of ${span((performance.now() - stoppedMs) / 1_000)}`
    terminal.out(`The service runs under Tandem${pause}. Clients reach it at ${outline.address}.\n`)
    why = interrupt.aborted ? 'interrupted' : await runSteps(lastSteps(pair, outline, bar), terminal, interrupt)
  }
  if (why !== undefined) return `${why}\n${await sayHandedOver(here.remote)}`
  terminal.out(`From now on, ${there.name} can take over.\n`)
  return removeRecord(here.remote)
}

/** Where the service is, after a failure that came too late for an undo. */
export async function sayHandedOver(here: Remote): Promise<string> {
  const status = await askStatus(here)
  const where =
    typeof status === 'string'
      ? `No data are lost, but tandemd on ${here.name} has not said whether the service runs. Type "tandem status" to see that.`
      : serves(status)
        ? `The service runs on ${listed(status.groups[0]!.on)} under Tandem, on its newest data, but a take-over may not be possible yet.`
        : 'The service does not run yet, but no data are lost. "tandem status" says what it waits for.'
  return `${where}\nNothing is undone any more, because that could lose new data. To finish the pair, ${again}.`
}
