/** The dialogue of `tandem setup`: before its plan, around its steps, and after a call that was broken off. */

import { existsSync } from 'node:fs'
import { exit } from '../../common/exitCodes.ts'
import { failure, orElse } from '../../common/failure.ts'
import { listed } from '../../common/words.ts'
import type { Status } from '../../protocol/status.ts'
import { confirm } from '../../remote/questions.ts'
import { holdSignals } from '../../system/holdSignals.ts'
import { wrap } from '../../system/terminal.ts'
import type { SetupAnswers } from './answers.ts'
import { carryOutPlan, failHandedOver, finish, type GuardedRun, sayUndone, undoAll } from './carryOutPlan.ts'
import { type Answers, answersBeforeSetup } from './clients.ts'
import type { DataAnswers } from './dataAnswers.ts'
import { serverUnit, usualServer } from './database.ts'
import { chooseDisks } from './disks.ts'
import { installSteps } from './install.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import type { Plan } from './plan.ts'
import { offerProofs } from './proofs.ts'
import { recipesOf } from './recipes.ts'
import { hasData, type Outline, removeRecord, type SetupRecord } from './record.ts'
import { endGuard } from './services.ts'
import { barOn, refuseOn, type SetupSession, showStatus } from './session.ts'
import { askStatus, forAWhile, isSettled } from './start.ts'
import { renderSteps, runSteps } from './steps.ts'
import { holderOf, toProve } from './trial.ts'

/**
 * The plan needs the folders, owners and settings of the service, so a service that this host lacks is installed before it. Returns
 * the same answers if nothing was installed, and new ones otherwise.
 */
export async function installServiceHere(
  pair: Pair,
  answers: SetupAnswers,
  { disk, hasDatabase, erased }: DataAnswers,
  { flags, terminal, outcome }: SetupSession,
): Promise<SetupAnswers> {
  const [here] = pair
  const [lacking = [], ofOther = []] = answers.services.packages
  const others = [...lacking, ...(hasDatabase && (await serverUnit(here)) === undefined ? [usualServer.package] : [])]
  if (others.length === 0) return answers
  if (disk) await chooseDisks(pair, disk.devices, erased)
  const steps = await installSteps(here, { own: undefined, others }, flags.dryRun === true)
  terminal.out(renderSteps(steps))
  if (flags.dryRun) throw failure`the other steps can be shown when ${here.name} has ${listed(others)}`
  if (!(await confirm(terminal, 'Install?', flags.yes)))
    throw failure`not confirmed; to go on without the question, add --yes`
  outcome.changed = true
  await runSteps(steps, terminal)
  return { ...answers, services: { ...answers.services, packages: [[], ofOther] } }
}

/** Logs in to a host of the record. Another machine at that address must not get its steps. */
const reachIn =
  ({ hosts }: SetupRecord, { logins }: SetupSession) =>
  async (name: string): Promise<Machine> => {
    const { target } = hosts.find(host => host.name === name)!
    const machine = await logins.meet(target)
    if (machine.name === name) return machine
    throw failure`${target} is now called ${machine.name}, not ${name}`
  }

/** While `work` runs, Ctrl-C and a lost terminal only ask it to end. */
export async function guarded<T>(
  record: SetupRecord,
  session: SetupSession,
  work: (run: GuardedRun) => Promise<T>,
): Promise<T> {
  const { terminal } = session
  const interrupt = new AbortController()
  const release = holdSignals(() => {
    interrupt.abort()
    terminal.err('\ntandem: please wait; the command ends as soon as the service is safe\n')
  })
  const reach = async (name: string) => (await reachIn(record, session)(name)).remote
  return work({ terminal, bar: barOn(terminal), interrupt: interrupt.signal, reach }).finally(release)
}

export async function runPlan(
  pair: Pair,
  plan: Plan,
  hosts: SetupRecord['hosts'],
  session: SetupSession,
): Promise<number> {
  const { outline, mayUndo } = plan
  const record: SetupRecord = { version: 2, hosts, outline, isHandedOver: false, mayUndo, undo: [] }
  const mayTry = hasData(outline) && (session.flags.prove || !session.flags.yes)
  const before = mayTry ? await answersBeforeSetup(pair[0], outline) : undefined
  await guarded(record, session, run => carryOutPlan(pair, plan, record, run))
  return hasData(outline) ? conclude(pair, record, session, before) : concludeWithoutData(record, session)
}

async function concludeWithoutData({ outline }: SetupRecord, { flags, terminal }: SetupSession): Promise<number> {
  const next = outline.hasSwitches ? 'tandem fence prove\n  tandem drill node' : 'tandem drill'
  terminal.out(`\nThe pair runs. To see that a fail-over works, type:\n  ${next}\n\n`)
  await showStatus(flags, terminal)
  return exit.done
}

/** Undoes or finishes a setup that was broken off. Returns the exit code; undefined if a new setup may begin. */
export async function goOn(here: Machine, record: SetupRecord, session: SetupSession): Promise<number | undefined> {
  const { flags, terminal } = session
  if (record.addition) throw failure`an earlier "tandem add" was broken off; type that command again`
  session.outcome.changed ||= !flags.dryRun
  const undo = () => guarded(record, session, run => undoAll(here.remote, record, run))
  const earlier = `An earlier "tandem setup" with ${record.hosts[0]!.name} was broken off`
  // A pair without data may have become whole meanwhile, and serve clients.
  const status = record.isHandedOver || hasData(record.outline) || flags.undo ? undefined : await askStatus(here.remote)
  const isWhole = status && isSettled(status)
  const next = record.isOnTrial
    ? 'during its test move. This command removes the test data and their account first.'
    : record.isHandedOver || isWhole
      ? 'after Tandem had got the service. This command finishes it, with its former options.'
      : 'before Tandem got the service. This command undoes its steps first.'
  terminal.out(`${wrap(`${earlier} ${next}`, 96).join('\n')}\n`)
  if (flags.dryRun) {
    terminal.out('Nothing was changed, because of --dry-run.\n')
    return exit.done
  }
  if (isWhole) {
    await removeRecord(here.remote)
    return concludeWithoutData(record, session)
  }
  if (!record.isHandedOver) {
    await undo()
    terminal.out(`That setup is undone. ${await sayUndone(here.remote, record.outline)}\n`)
  } else if (here.nodes === undefined) {
    terminal.out(`${here.name} has no ha.cf any more, so that setup is forgotten.\n`)
    await endGuard(here.remote)
    await removeRecord(here.remote)
  } else if (record.isOnTrial) {
    if ((await holderOf(here.remote, record.outline.group)) === undefined)
      throw failure`${record.outline.group} does not run; to see why, type: tandem status\nWhen it runs, type the same command again.`
    await undo()
  } else return finishEarlier(here, record, session)
  return flags.undo ? exit.done : undefined
}

async function finishEarlier(here: Machine, record: SetupRecord, session: SetupSession): Promise<number> {
  if (session.flags.undo)
    return refuseOn(session.terminal)(
      'the service may have written new data since, so that setup cannot be undone; leave out --undo',
    )
  const there = await reachIn(record, session)(record.hosts[0]!.name).catch(failHandedOver(here.remote, record.outline))
  await guarded(record, session, run => finish([here, there], record.outline, run))
  return conclude([here, there], record, session)
}

async function conclude(pair: Pair, record: SetupRecord, session: SetupSession, before?: Answers): Promise<number> {
  session.terminal.out(`\nThe pair runs.\n${sayNotes(record.outline)}`)
  return prove(pair, record, session, before)
}

export function sayNotes(outline: Outline): string {
  const kept = outline.disk?.kept.filter(path => existsSync(path)) ?? []
  const notes = [
    ...(kept.length === 0
      ? []
      : [`The original data stay in ${listed(kept)}. Nothing uses them; remove them when you trust the pair.`]),
    ...(outline.disk ? recipesOf(outline.units).flatMap(({ note }) => note ?? []) : []),
    ...(outline.database
      ? [`Clients of the database must use ${outline.address}: only that address leads to the primary after a move.`]
      : []),
  ]
  return notes.map(note => `${wrap(note, 96).join('\n')}\n`).join('')
}

/** For some seconds after a node has returned, the other one may still go on alone, and no take-over is promised. */
const isPastWitnessVote = ({ nodes = [], groups }: Status): boolean =>
  !nodes.some(({ witness }) => witness) || groups.every(({ takeover }) => takeover?.promised !== false)

/** Offers the trial and the proofs for a pair with data that runs, and shows its status. */
export async function prove(
  pair: Pair,
  { hosts, outline }: Pick<SetupRecord, 'hosts' | 'outline'>,
  session: SetupSession,
  before?: Answers,
): Promise<number> {
  const { flags, terminal } = session
  const [here, there] = pair
  const record: SetupRecord = {
    version: 2,
    hosts: hosts.slice(0, 1),
    outline,
    isHandedOver: true,
    isOnTrial: true,
    undo: [],
  }
  const { isTried, left } = await offerProofs({
    pair,
    record,
    guarded: work => guarded(record, session, work),
    terminal,
    before,
    isWanted: flags.prove === true,
    mayAsk: !flags.yes,
  })
  const intro =
    left.length > 1 || !outline.hasSwitches
      ? 'To see that a fail-over works'
      : `To prove the power switch of ${here.name} too`
  terminal.out(left.length === 0 ? '\n' : `\n${intro}, type:\n${left.map(command => `  ${command}\n`).join('')}\n`)
  await forAWhile(pair, isPastWitnessVote, 10_000).catch(orElse(undefined))
  await showStatus(flags, terminal)
  if (!isTried) terminal.out(`\nThe service is not tried on ${there.name}. To try it, type:\n  ${toProve(record)}\n`)
  return exit.done
}
