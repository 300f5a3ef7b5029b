/** What `tandem setup` offers when a pair with data runs: the trial, the proof of fencing, and a drill while a client writes. */
import { askAndShow } from '../../cli/frame/client.ts'
import { tenths } from '../../common/duration.ts'
import { exit } from '../../common/exitCodes.ts'
import { allInOrder, attempt, caught, failIf, failure, reworded } from '../../common/failure.ts'
import { servesUnheardMs, usualTurnMs } from '../../common/fenceTurn.ts'
import { usualFolders } from '../../common/folders.ts'
import { clean } from '../../common/untrustedText.ts'
import type { Settings } from '../../config/settings.ts'
import { type AdvisedTurn, advisedTurn, readMeasured } from '../../daemon/fencing/turnAdvice.ts'
import { drillCommand } from '../../features/drill/command.ts'
import { readPresent } from '../../files/configuration.ts'
import { confirm } from '../../remote/questions.ts'
import type { Remote } from '../../remote/remote.ts'
import type { Terminal } from '../../system/terminal.ts'
import { type GuardedRun, undoAll } from './carryOutPlan.ts'
import { semiSyncLine } from './database.ts'
import type { Pair } from './networks.ts'
import { recorded, type SetupRecord, saveRecord } from './record.ts'
import { dependentsOf, startAgain } from './services.ts'
import { waitStep } from './start.ts'
import { readTexts, runOrUndo, runSteps, type Step, script, writeStep } from './steps.ts'
import { forgetFailure, holderOf, runTrial, surveyForTrial, type TestMove } from './trial.ts'
import { clientSteps, keepWriting, newPassword } from './writers.ts'

export interface Offer {
  readonly pair: Pair
  /** For the steps of the test clients. */
  readonly record: SetupRecord
  /** Runs work that Ctrl-C must not cut short. */
  readonly guarded: <T>(work: (run: GuardedRun) => Promise<T>) => Promise<T>
  readonly terminal: Terminal
  readonly before?: TestMove['before']
  /** The option `--prove`: yes to all offers. `--yes` alone moves nothing, and switches no machine off. */
  readonly isWanted: boolean
  /** With `--yes`, nothing is asked. */
  readonly mayAsk: boolean
}

export interface Proven {
  readonly isTried: boolean
  /** The commands that are still to be typed for a proven fail-over. */
  readonly left: readonly string[]
}

/** Makes the offers. Returns what is proven. */
export async function offerProofs(offer: Offer): Promise<Proven> {
  const { pair, record, terminal, isWanted, mayAsk } = offer
  const [here, { name: other }] = pair
  const { hasSwitches, group } = record.outline
  const agrees = async (question: string, usual = false): Promise<boolean> =>
    isWanted || (mayAsk && confirm(terminal, `\n${question}`, false, usual))
  if (!(await agrees(`Try the service on ${other}? It moves there and back, so clients are interrupted twice.`, true)))
    return { isTried: false, left: [] }
  await forgetFailure(pair, group)
  await whileWriting(offer, runTrial)
  terminal.out(`The service has worked on both nodes. From now on, ${other} can take over.\n`)
  const notProven = reworded(why => `${why}\nThe pair is set up, but its fail-over is not proven.`)
  const onOther = hasSwitches ? [`tandem fence prove    # on ${other}; it switches ${here.name} off and on`] : []
  const drill = hasSwitches ? 'tandem drill node' : 'tandem drill'
  if (hasSwitches) {
    if (
      !(await agrees(
        `Prove that fencing works? That switches ${other} off and on again; writes may wait for about a minute.`,
      ))
    )
      return { isTried: true, left: ['tandem fence prove', drill, ...onOther] }
    await proveFencing(offer).catch(notProven)
    await offer.guarded(run => writeTurn(offer, run)).catch(notProven)
  }
  const how = hasSwitches
    ? `moves the service to ${other}, and cuts the power there`
    : `moves the service to ${other} and back`
  if (!(await agrees(`Run a drill while a test client writes? It ${how}, so clients are interrupted.`)))
    return { isTried: true, left: [drill, ...onOther] }
  await whileWriting(offer, runDrill).catch(notProven)
  await waitStep(here.remote, group).run().catch(notProven)
  return { isTried: true, left: onOther }
}

/** Lets the test clients write during the work, judges their writes, and removes all that they have needed. */
export function whileWriting(
  { pair: [here, known], record, guarded, before }: Pick<Offer, 'pair' | 'record' | 'guarded' | 'before'>,
  work: (trial: TestMove, run: GuardedRun) => Promise<void>,
): Promise<void> {
  const { address, group, units } = record.outline
  return guarded(async run => {
    const { terminal, interrupt, reach } = run
    const remote = await reach(known.name)
    await waitStep(here.remote, group).run(interrupt)
    const survey = await surveyForTrial(here, record.outline)
    const dependents = await dependentsOf(here.remote, units)
    const [nodes, password] = [[here.remote, remote], newPassword()]
    const clients = survey.clients.map(client => client(address))
    const steps = clients.flatMap(client => clientSteps(nodes, address, client, password))
    const unprepared = await caught(
      runSteps(
        recorded(steps, record, () => saveRecord(here.remote, record)),
        terminal,
        interrupt,
      ),
    )
    const writers = unprepared === undefined ? clients.map(client => keepWriting(nodes, address, client, password)) : []
    const trial: TestMove = { pair: [here, { ...known, remote }], record, survey, writers, before }
    // The writers must be ended, and their account removed, whatever has failed.
    const failures = [unprepared ?? (await caught(work(trial, run)))]
    const holder = await holderOf(here.remote, group)
    const judge =
      holder === undefined
        ? failure`${group} does not run`
        : holder === here.name
          ? here.remote
          : await attempt(reach(holder))
    for (const writer of writers)
      failures.push(await caught(writer.judge(judge).then(says => terminal.out(`${says}\n`))))
    if (holder === here.name) await startAgain(here.remote, dependents)
    failures.push(
      holder === undefined
        ? failure`The test data and their account are still there. When the service runs, type the same command again.`
        : await caught(undoAll(here.remote, record, run)),
    )
    failIf(failures.flatMap(failed => failed?.message ?? []).join('\n') || undefined)
  })
}

async function runDrill({ record: { outline }, writers }: TestMove, { terminal }: GuardedRun): Promise<void> {
  const nextWrites = () => allInOrder(writers.map(writer => writer.next()))
  const flags = { runDir: usualFolders.runDir, yes: true, dryRun: false, json: false }
  await nextWrites().catch(reworded(why => `no drill was run, because ${why}`))
  if ((await drillCommand(outline.hasSwitches ? 'node' : undefined, flags, terminal)) !== exit.done)
    throw failure`the drill has not passed; to see the state, type: tandem status`
  await nextWrites().catch(reworded(why => `since the drill, ${why}`))
}

async function proveFencing({ pair, record: { outline }, terminal }: Offer): Promise<void> {
  const [{ remote: here }, { name: other }] = pair
  const print = (text: string): void => terminal.out(`${clean(text)}\n`)
  const request = { verb: 'fence-prove', node: other } as const
  const show = ({ code = exit.failed, text = '' }: { readonly code?: number; readonly text?: string }): number => {
    if (text !== '') print(text)
    return code
  }
  const code = await askAndShow(usualFolders.runDir, request, terminal, show, { onNote: print })
  if (code !== exit.done)
    throw failure`fencing of ${other} is not proven; correct the cause, then type: tandem fence prove`
  return waitStep(here, outline.group).run()
}

/**
 * The turn that `tandem fence prove` advises for the other node. Undefined if the usual turn must stay. This command would not
 * outlive the proof for its own host. So the time of the other power switch counts for both, if they are of one kind;
 * `tandem status` warns if a later proof finds one too slow.
 */
export async function turnToWrite(
  settings: Settings,
  other: string,
  stateDir: string,
): Promise<AdvisedTurn | undefined> {
  const measured = (await readMeasured(settings, stateDir)).find(({ node }) => node === other)
  const advised = measured && advisedTurn(measured)
  const programs = new Set([...settings.fences.values()].flat(2).map(({ program }) => program))
  return advised?.turnMs === usualTurnMs || programs.size > 1 ? undefined : advised
}

async function writeTurn({ pair, terminal }: Offer, { reach }: GuardedRun): Promise<void> {
  const [{ remote: here }, { name: other }] = pair
  const { configDir, stateDir } = usualFolders
  const { settings } = readPresent(configDir, undefined)
  if (settings === undefined) throw failure`the files in ${configDir} have errors; to see them, type: tandem check`
  const paths = ['ha.cf', 'agents.ini'].map(name => `${configDir}/${name}`)
  const texts = await readTexts(here, paths)
  const [haCf = '', agentsIni] = texts
  const advised = await turnToWrite(settings, other, stateDir)
  if (advised === undefined || /^fence_turn/m.test(haCf)) return
  const { offMs, turnMs } = advised
  const line = `fence_turn ${turnMs / 1_000}`
  const newIni = agentsIni?.replace(
    /^semi_sync_timeout.*/m,
    semiSyncLine(servesUnheardMs(settings.timing.deadtimeMs, turnMs)),
  )
  const files = [
    {
      path: paths[0]!,
      text: `${haCf}${line.padEnd(27)} # the power switch of ${other} has needed ${tenths(offMs / 1_000)}\n`,
      mode: '644',
    },
    ...(newIni === agentsIni ? [] : [{ path: paths[1]!, text: newIni!, mode: '600' }]),
  ]
  const there = await reach(other)
  const reload = (remote: Remote): Step => ({
    node: remote.name,
    says: 'reload',
    run: () => script(remote, 'tandem reload', [], { timeoutMs: 300_000 }),
  })
  const nodes = [there, here]
  const before = new Map(paths.map((path, at) => [path, texts[at]]))
  return runOrUndo(
    [
      ...nodes.map(remote => writeStep(remote, `write "${line}" into ha.cf`, () => files, before)),
      ...nodes.map(reload),
    ],
    terminal,
  )
}
