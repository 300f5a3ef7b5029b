/** The dialogue of `tandem setup` for a pair with data: before its plan, around its steps, and after a call that was broken off. */
import { existsSync } from 'node:fs'
import { exit } from '../../common/exitCodes.ts'
import { listed } from '../../common/words.ts'
import { confirm } from '../../remote/questions.ts'
import type { Remote } from '../../remote/remote.ts'
import { holdSignals } from '../../system/holdSignals.ts'
import { failOn, wrap } from '../../system/terminal.ts'
import type { SetupAnswers } from './answers.ts'
import { carryData, finish, type Run, sayHandedOver, sayUndone, undoAll } from './carryData.ts'
import type { DataAnswers } from './dataAnswers.ts'
import { serverUnit } from './database.ts'
import type { DataPlan } from './dataPlan.ts'
import { chooseDisks } from './disks.ts'
import { installSteps } from './install.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { offerProofs } from './proofs.ts'
import { recipesOf } from './recipes.ts'
import { removeRecord, type SetupRecord } from './record.ts'
import { endGuard } from './services.ts'
import { barOn, refuseOn, type Session, showStatus } from './session.ts'
import { type Problem, renderSteps, runSteps, type Step } from './steps.ts'

/**
 * The plan needs the folders, owners and settings of the service, so a service that this host lacks is installed before it. Returns
 * the same answers if nothing was installed, new ones otherwise, or the problem.
 */
export async function installServiceHere(
  pair: Pair,
  answers: SetupAnswers,
  { disk, hasDatabase, erased }: DataAnswers,
  { flags, terminal }: Session,
): Promise<SetupAnswers | string> {
  const [here] = pair
  const [lacking = [], ofOther = []] = answers.services.packages
  const others = [...lacking, ...(hasDatabase && (await serverUnit(here)) === undefined ? ['mariadb-server'] : [])]
  if (others.length === 0) return answers
  const disks = disk && (await chooseDisks(pair, disk.devices, erased))
  if (typeof disks === 'string') return disks
  const steps = await installSteps(here, { own: undefined, others }, flags.dryRun === true)
  if (typeof steps === 'string') return steps
  terminal.out(renderSteps(steps))
  if (flags.dryRun) return `the other steps can be shown when ${here.name} has ${listed(others)}`
  if (!(await confirm(terminal, 'Install?', flags.yes)))
    return 'not confirmed; to go on without the question, add --yes'
  return (await runSteps(steps, terminal)) ?? { ...answers, services: { ...answers.services, packages: [[], ofOther] } }
}

/** Logs in to a host of the record. Another machine at that address must not get its steps. */
const reachIn =
  ({ hosts }: SetupRecord, { logins }: Session) =>
  async (name: string): Promise<Machine | string> => {
    const { target } = hosts.find(host => host.name === name)!
    const machine = await logins.meet(target)
    return typeof machine === 'string' || machine.name === name
      ? machine
      : `${target} is now called ${machine.name}, not ${name}`
  }

const remoteOf = (machine: Machine | string): Remote | string =>
  typeof machine === 'string' ? machine : machine.remote

/** While `work` runs, Ctrl-C and a lost terminal only ask it to end. */
async function guarded(record: SetupRecord, session: Session, work: (run: Run) => Promise<Problem>): Promise<Problem> {
  const { terminal } = session
  const interrupt = new AbortController()
  const release = holdSignals(() => {
    interrupt.abort()
    terminal.err('\ntandem: please wait; the command ends as soon as the service is safe\n')
  })
  const reach = (name: string) => reachIn(record, session)(name).then(remoteOf)
  return work({ terminal, bar: barOn(terminal), interrupt: interrupt.signal, reach }).finally(release)
}

export async function runWithData(
  pair: Pair,
  before: readonly Step[],
  { stopped, outline, mayUndo }: DataPlan,
  hosts: SetupRecord['hosts'],
  session: Session,
): Promise<number> {
  const record: SetupRecord = { version: 1, hosts, outline, isHandedOver: false, mayUndo, undo: [] }
  const problem = await guarded(record, session, run => carryData(pair, { before, stopped }, record, run))
  return problem === undefined ? conclude(pair, record, session) : failOn(session.terminal)(exit.failed, problem)
}

/** Undoes or finishes a setup that was broken off. Returns the exit code; undefined if a new setup may begin. */
export async function goOn(here: Machine, record: SetupRecord, session: Session): Promise<number | undefined> {
  const { flags, terminal } = session
  const fail = (why: string): number => failOn(terminal)(exit.failed, why)
  const other = record.hosts[0]!.name
  const earlier = `An earlier "tandem setup" with ${other} was broken off`
  const next = record.isHandedOver
    ? 'after Tandem had got the service. This command finishes it, with its former options.'
    : 'before Tandem got the service. This command undoes its steps first.'
  terminal.out(`${wrap(`${earlier} ${next}`, 96).join('\n')}\n`)
  if (flags.dryRun) {
    terminal.out('Nothing was changed, because of --dry-run.\n')
    return exit.done
  }
  if (!record.isHandedOver) {
    const left = await guarded(record, session, run => undoAll(here.remote, record, run))
    if (left !== undefined) return fail(left)
    terminal.out(`That setup is undone. ${await sayUndone(here.remote, record.outline)}\n`)
    return flags.undo ? exit.done : undefined
  }
  if (here.nodes === undefined) {
    terminal.out(`${here.name} has no ha.cf any more, so that setup is forgotten.\n`)
    const problem = (await endGuard(here.remote)) ?? (await removeRecord(here.remote))
    return problem === undefined ? (flags.undo ? exit.done : undefined) : fail(problem)
  }
  if (flags.undo)
    return refuseOn(terminal)(
      'the service may have written new data since, so that setup cannot be undone; leave out --undo',
    )
  const there = await reachIn(record, session)(other)
  if (typeof there === 'string') return fail(`${there}\n${await sayHandedOver(here.remote)}`)
  const problem = await guarded(record, session, run => finish([here, there], record.outline, run))
  return problem === undefined ? conclude([here, there], record, session) : fail(problem)
}

async function conclude([here, there]: Pair, record: SetupRecord, session: Session): Promise<number> {
  const { flags, terminal } = session
  const { outline } = record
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
  terminal.out(`\nThe pair runs.\n${notes.map(note => `${wrap(note, 96).join('\n')}\n`).join('')}`)
  const left = await offerProofs({
    here: here.remote,
    other: there.name,
    reach: () => reachIn(record, session)(there.name).then(remoteOf),
    outline,
    terminal,
    isWanted: flags.prove === true,
    mayAsk: !flags.yes,
  })
  if (typeof left === 'string')
    return failOn(terminal)(exit.failed, `${left}\nThe pair is set up, but its fail-over is not proven.`)
  const intro =
    left.length > 1 || !outline.hasSwitches
      ? 'To see that a fail-over works'
      : `To prove the power switch of ${here.name} too`
  terminal.out(left.length === 0 ? '\n' : `\n${intro}, type:\n${left.map(command => `  ${command}\n`).join('')}\n`)
  await showStatus(flags, terminal)
  return exit.done
}
