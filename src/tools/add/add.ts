/**
 * `tandem add`: gives a running pair a further service, address, disk or database. Like setup, it saves the undo of each step first.
 * That ends when the nodes have the new line, because the original data are then no longer the newest.
 */
import { exit } from '../../common/exitCodes.ts'
import { caught, Failure, failIf, failure } from '../../common/failure.ts'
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
import { askStatus, untilStatus } from '../setup/start.ts'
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
  return handOver(pair, record, session, run, stoppedMs)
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
      await script(remote, endPause(outline.group), [], patient)
      await untilStatus(remote, status => (hasWords(status, record, 'every') ? 'done' : 'not yet'))
    },
  }
  return [...(addition.isPaused ? [resume] : []), serveStep(pair, outline)]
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
    Object.assign(record, { isHandedOver: false, mayUndo: undefined })
    await saveRecord(here.remote, record)
    return giveUp(here.remote, failed.message, [], record, run)
  }
  await saveRecord(here.remote, { ...record, undo: [], addition: { ...record.addition, edits: [] } })
  return finish(pair, record.outline, run, stoppedMs, startSteps(pair, record))
}

/** Undoes or finishes a command that was broken off. Returns the exit code; undefined if a new one may begin. */
async function goOn(here: Machine, record: AddRecord, session: SetupSession): Promise<number | undefined> {
  const { flags, terminal, logins, outcome } = session
  const isFinished = record.isHandedOver && !record.isOnTrial
  const next = isFinished ? 'finishes it, with its former options' : 'undoes its steps first'
  terminal.out(
    `An earlier "tandem add" was broken off${record.isOnTrial ? ' during its test move' : ''}. This command ${next}.\n`,
  )
  if (flags.dryRun) {
    terminal.out('Nothing was changed, because of --dry-run.\n')
    return exit.done
  }
  if (isFinished && flags.undo)
    throw failure`the service may have written new data since, so that cannot be undone; leave out --undo`
  outcome.changed = true
  if (!isFinished) await guarded(record, session, run => undoAll(here.remote, record, run))
  if (!isFinished && !record.isOnTrial)
    terminal.out(`Those steps are undone. ${await sayUndone(here.remote, record.outline)}\n`)
  if (!record.isHandedOver || flags.undo) return flags.undo ? exit.done : undefined
  const there = await logins.meet(record.hosts[0]!.target).catch(failHandedOver(here.remote, record.outline))
  const pair = [here, there] as const
  if (isFinished) await guarded(record, session, run => handOver(pair, record, session, run))
  return conclude(pair, record, session)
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
    addition: { edits: [], words: [], isPaused: false },
  }
  await forgetFailure(pair, group)
  await whileWriting({ pair, record, before, guarded: work => guarded(record, session, work) }, runTrial)
  terminal.out(`${group} has worked on both nodes.\n\n`)
  await showStatus(flags, terminal)
  return exit.done
}
