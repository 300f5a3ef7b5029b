/**
 * `tandem add`: gives a running pair a further service, address, disk or database. Like setup, it saves the undo of each step first.
 * With data, that ends when the nodes have the new line, because the original data are then no longer the newest.
 */
import { exit } from '../../common/exitCodes.ts'
import { caught, Failure, failIf, failure, onFailure } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import type { Status } from '../../protocol/status.ts'
import { confirm } from '../../remote/questions.ts'
import { thisHost } from '../../remote/remote.ts'
import type { Terminal } from '../../system/terminal.ts'
import { groupIn } from '../replace/proof.ts'
import { collectAnswers } from '../setup/answers.ts'
import {
  failHandedOver,
  finish,
  type GuardedRun,
  giveUp,
  lastSteps,
  runRecorded,
  sayUndone,
  undoAll,
} from '../setup/carryOutPlan.ts'
import { type Answers, answersBeforeSetup } from '../setup/clients.ts'
import { guarded, installServiceHere, sayNotes } from '../setup/dialogue.ts'
import { placeCopiesStep } from '../setup/diskSteps.ts'
import { serveStep } from '../setup/firstSync.ts'
import { keptIn } from '../setup/keptFolders.ts'
import { inspect, type Machine, whyNotFree } from '../setup/machine.ts'
import type { Pair } from '../setup/networks.ts'
import { warnOn } from '../setup/outcome.ts'
import { renderPlan } from '../setup/planText.ts'
import { whileWriting } from '../setup/proofs.ts'
import { asker } from '../setup/questions.ts'
import { type Addition, claimHost, hasData, readRecord, type SetupRecord, saveRecord } from '../setup/record.ts'
import { newEnding } from '../setup/secondNode.ts'
import { barOn, type SetupFlags, type SetupSession, showStatus } from '../setup/session.ts'
import { changing, inSession, withoutErasedDisks } from '../setup/setup.ts'
import { askStatus, statusOn, untilStatus } from '../setup/start.ts'
import { patient, type Step, script } from '../setup/steps.ts'
import { forgetFailure, holderOf, outlineOf, runTrial, toProve } from '../setup/trial.ts'
import { asWitness } from '../setup/witnessHost.ts'
import { type AddPlan, endPause, planAddition } from './plan.ts'
import { pushEdits } from './push.ts'
import { addsSomething, meetPair } from './runningPair.ts'

type AddRecord = SetupRecord & { readonly addition: Addition }

export const add = (flags: SetupFlags, terminal: Terminal): Promise<number> =>
  inSession('add', flags, terminal, session => beginOrGoOn({ ...session, target: '' }))

async function beginOrGoOn(session: SetupSession): Promise<number> {
  const { flags, terminal } = session
  if (process.getuid?.() !== 0) throw failure`only root can change the cluster: run this with sudo`
  if (!addsSomething(flags) && !flags.prove && !flags.undo && (await readRecord(thisHost())) === undefined)
    throw new Failure('name what to add, as with --service, --address, --disk or --database', exit.usage)
  const here = await inspect(thisHost())
  const record = await readRecord(here.remote)
  if (!flags.dryRun) await claimHost(here.remote)
  if (record === undefined && flags.undo) throw failure`no "tandem add" was broken off on this host`
  if (record === undefined) return begin(here, session)
  if (record.addition === undefined) throw failure`an earlier "tandem setup" was broken off; type that command again`
  const code = await changing(goOn(here, record as AddRecord, session), terminal)
  return code ?? begin(await inspect(thisHost()), { ...session, flags: withoutErasedDisks(flags, terminal) })
}

async function begin(host: Machine, session: SetupSession): Promise<number> {
  const { terminal, logins, outcome } = session
  const running = await meetPair(host, session.flags, logins)
  const { pair, flags, present } = running
  const [here, there] = pair
  const hosts = [{ name: there.name, target: there.name }]
  if (!addsSomething(flags)) {
    terminal.out(`The group ${flags.name} has all that. Nothing was added.\n`)
    return flags.prove && !flags.dryRun ? changing(prove(pair, flags.name, session), terminal) : exit.done
  }
  const given = await collectAnswers(pair, flags, terminal, present)
  const isNewWitness = present.protection === undefined && given.data?.witness !== undefined
  const witness = isNewWitness ? asWitness(await logins.meet(given.data!.witness!)) : undefined
  // A witness that has got its files in a call that was broken off is not free, and `tandem node add` judges it.
  if (witness && !witness.nodes?.includes(here.name)) failIf(whyNotFree(witness))
  terminal.out(`\nChecking ${here.name} and ${there.name} ...\n`)
  const answers = given.data ? await installServiceHere(pair, given, given.data, session) : given
  const isTried = flags.prove ?? (answers.data !== undefined || answers.services.units.length > 0)
  const bar = barOn(terminal)
  const plan = await planAddition(running, answers, session, {
    ...{ witness, bar, warn: warnOn(terminal, outcome), ask: asker(terminal, flags.yes === true) },
    ...{ copyConfig: flags.copyConfig, isDryRun: flags.dryRun, trial: isTried ? 'ordered' : 'none' },
  })
  const { outline, mayUndo, addition } = plan
  const record: AddRecord = { version: 3, hosts, outline, isHandedOver: false, mayUndo, undo: [], addition }
  const later = [...handOverSteps(here, record, session), ...startSteps(pair, record), ...lastSteps(pair, outline, bar)]
  outcome.steps = [...plan.before, ...plan.stopped, ...later]
  terminal.out(renderPlan(pair, plan, later, flags.verbose === true))
  if (flags.dryRun) {
    terminal.out('Nothing was changed, because of --dry-run.\n')
    return exit.done
  }
  if (!(await confirm(terminal, 'Go on?', flags.yes)))
    throw failure`not confirmed; to go on without the question, add --yes`
  outcome.changed = true
  const before = isTried ? await answersBeforeSetup(here, outline) : undefined
  const work = guarded(record, session, run => carryOut(pair, plan, record, session, run))
  return changing(
    work.then(() => conclude(pair, record, session, before)),
    terminal,
  )
}

async function carryOut(pair: Pair, plan: AddPlan, record: AddRecord, session: SetupSession, run: GuardedRun) {
  const here = pair[0].remote
  let failed = await caught(runRecorded(here, plan.before, record, run))
  const stoppedMs = performance.now()
  failed ??= await caught(runRecorded(here, plan.stopped, record, run))
  if (failed) return giveUp(here, failed.message, plan.before, record, run)
  record.isHandedOver = true
  await saveRecord(here, record)
  return handOver(pair, record, session, run, plan.stopped.length === 0 ? undefined : stoppedMs)
}

/** They may be repeated. @param holder the node that has the group. */
function handOverSteps(holder: Machine, { outline: { disk }, addition }: AddRecord, session: SetupSession): Step[] {
  const names = listed(addition.edits.map(({ name }) => name))
  const push = {
    node: holder.name,
    says: `write ${names} on both nodes, and reload`,
    run: () => pushEdits(session, addition.edits),
  }
  return [
    ...(disk?.copies?.length ? [placeCopiesStep(holder.remote, disk.mount, disk.copies, newEnding())] : []),
    ...(names === '' ? [] : [push]),
  ]
}

const hasWords = (status: Status | undefined, { outline, addition }: AddRecord, how: 'some' | 'every'): boolean =>
  addition.words[how](word => groupIn(status ?? { groups: [] }, outline.group)?.line.includes(word))

function startSteps(pair: Pair, record: AddRecord): Step[] {
  const [{ remote, name }] = pair
  const { outline, addition } = record
  const resume: Step = {
    node: name,
    says: `end the maintenance of ${outline.group}`,
    async run() {
      // After a new line, Tandem checks the whole group, and starts the new storage first.
      const units = addition.words.length === 0 ? addition.paused : []
      await script(remote, endPause(outline.group, units, outline.disk?.mount), [], patient)
      await untilStatus(remote, status => (hasWords(status, record, 'every') ? 'done' : 'not yet'))
    },
  }
  return [...(addition.paused.length > 0 ? [resume] : []), serveStep(pair, outline)]
}

async function handOver(pair: Pair, record: AddRecord, session: SetupSession, run: GuardedRun, stoppedMs?: number) {
  const [here, there] = pair
  const holder = (await holderOf(here.remote, record.outline.group)) === there.name ? there : here
  // No interruption ends these steps: the service is stopped until they are done.
  const steady = { ...run, interrupt: new AbortController().signal }
  const failed = await caught(runRecorded(here.remote, handOverSteps(holder, record, session), record, steady))
  if (failed) {
    // A reload takes a line back only if no service has run on its new storage.
    const both = await Promise.all(pair.map(({ remote }) => askStatus(remote)))
    if (both.some(status => status === undefined || hasWords(status, record, 'some')))
      return failHandedOver(here.remote, record.outline)(failed)
    await beforeHandOver(here, record)
    return giveUp(here.remote, failed.message, [], record, run)
  }
  const tooLate = failHandedOver(here.remote, record.outline)
  const undo = onFailure(async ({ message }): Promise<never> => {
    await takeBack(here, record, session).catch(onFailure(more => tooLate(failure`${message}\n${more.message}`)))
    return giveUp(here.remote, message, [], record, run)
  })
  if (movesData(record))
    await saveRecord(here.remote, { ...record, undo: [], addition: { ...record.addition, edits: [] } })
  return finish(pair, record.outline, run, stoppedMs, startSteps(pair, record), movesData(record) ? tooLate : undo)
}

const movesData = ({ outline, addition }: AddRecord): boolean => hasData(outline) || keptIn(addition.words).length > 0

const beforeHandOver = ({ remote }: Machine, record: AddRecord): Promise<void> =>
  saveRecord(remote, Object.assign(record, { isHandedOver: false, mayUndo: undefined }))

/** Gives the nodes their former files. */
async function takeBack(here: Machine, record: AddRecord, session: SetupSession): Promise<void> {
  const edits = record.addition.edits.map(({ name, from, to }) => ({ name, from: to, to: from }))
  session.terminal.out(`${here.name}: undo: write ${listed(edits.map(({ name }) => name))} on both nodes, and reload\n`)
  const { group } = record.outline
  const line = groupIn(await statusOn(here.remote), group)?.line
  // A reload removes no group that runs.
  if (line?.every(word => record.addition.words.includes(word)))
    await script(here.remote, `tandem stop ${shellWord(group)}`, [], patient)
  await pushEdits(session, edits)
  await beforeHandOver(here, record)
}

/** Undoes or finishes a command that was broken off. Returns the exit code; undefined if a new one may begin. */
async function goOn(here: Machine, record: AddRecord, session: SetupSession): Promise<number | undefined> {
  const { flags, terminal, logins, outcome } = session
  const isPushed = record.isHandedOver && !record.isOnTrial
  if (isPushed && flags.undo && movesData(record))
    throw failure`the service may have written new data since the earlier "tandem add", so that cannot be undone; leave out --undo`
  const isFinished = isPushed && !flags.undo
  const next = isFinished ? 'finishes it first' : 'undoes its steps first'
  terminal.out(
    `An earlier "tandem add" has not come to ${record.isOnTrial ? 'the end of its test move' : 'its end'}. This command ${next}.\n`,
  )
  if (flags.dryRun) {
    terminal.out('Nothing was changed, because of --dry-run.\n')
    return exit.done
  }
  outcome.changed = true
  if (isPushed && !isFinished) await takeBack(here, record, session)
  if (!isFinished) await guarded(record, session, run => undoAll(here.remote, record, run))
  if (!isFinished && !record.isOnTrial)
    terminal.out(`Those steps are undone. ${await sayUndone(here.remote, record.outline)}\n`)
  if (!record.isHandedOver || flags.undo) return flags.undo ? exit.done : undefined
  const there = await logins.meet(record.hosts[0]!.target).catch(failHandedOver(here.remote, record.outline))
  const pair = [here, there] as const
  if (isFinished) await guarded(record, session, run => handOver(pair, record, session, run))
  const hasMore =
    addsSomething(flags) && addsSomething((await meetPair(await inspect(thisHost()), flags, logins)).flags)
  if (!hasMore) return conclude(pair, record, session)
  terminal.out(`${sayNotes(record.outline)}To try ${record.outline.group} later, type: ${toProve(record)}\n`)
  return undefined
}

async function conclude(pair: Pair, record: AddRecord, session: SetupSession, before?: Answers): Promise<number> {
  const { flags, terminal } = session
  const { outline } = record
  terminal.out(sayNotes(outline))
  const isWanted = flags.prove ?? (hasData(outline) || outline.units.length > 0)
  const question = `\nTry ${outline.group} on ${pair[1].name}? It moves there and back, so its clients are interrupted twice.`
  const isHere = (await holderOf(pair[0].remote, outline.group)) === pair[0].name
  if (isWanted && isHere && (await confirm(terminal, question, flags.yes || flags.prove, true)))
    return prove(pair, outline.group, session, before)
  terminal.out('\n')
  await showStatus(flags, terminal)
  terminal.out(
    `\nThe group is not tried on the other node. To try it, type on the node that has it:\n  ${toProve(record)}\n`,
  )
  return exit.done
}

/** Only the test move, because a proof of fencing would interrupt the other groups. */
async function prove(pair: Pair, group: string, session: SetupSession, before?: Answers): Promise<number> {
  const { flags, terminal } = session
  const [here, { name }] = pair
  const record: AddRecord = {
    ...{ version: 3, isHandedOver: true, isOnTrial: true, undo: [], hosts: [{ name, target: name }] },
    outline: await outlineOf(here, group, false),
    addition: { edits: [], words: [], paused: [] },
  }
  await forgetFailure(pair, group)
  await whileWriting({ pair, record, before, guarded: work => guarded(record, session, work) }, runTrial)
  terminal.out(`${group} has worked on both nodes.\n\n`)
  await showStatus(flags, terminal)
  return exit.done
}
