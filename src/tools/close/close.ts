/**
 * `tandem close`: lets the databases of a pair listen, and lets Tandem's accounts in, only where the pair needs that. The plan rests on
 * what the nodes have now, so the same command goes on after a break. Each undo is saved before its step runs.
 */

import { isIP } from 'node:net'
import * as v from 'valibot'
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { mountOf } from '../../agents/filesystem/line.ts'
import { exit } from '../../common/exitCodes.ts'
import { allInOrder, caught, Failure, failure, reworded } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { isMine } from '../../common/hostNetwork.ts'
import { jsonText } from '../../common/jsonText.ts'
import type { Group } from '../../common/types.ts'
import { usualOperations } from '../../config/operations.ts'
import { confirm } from '../../remote/questions.ts'
import { thisHost } from '../../remote/remote.ts'
import { holdSignals } from '../../system/holdSignals.ts'
import { parseJson } from '../../system/storedFile.ts'
import { wrap } from '../../system/terminal.ts'
import { isWell } from '../../views/groupStates.ts'
import { notConfirmed, wrongHost } from '../change/member.ts'
import type { ChangeSession } from '../change/session.ts'
import { isDatabase } from '../setup/database.ts'
import { inspect, type Machine } from '../setup/machine.ts'
import { recipesOf } from '../setup/recipes.ts'
import { claimHost, recorded, runUndo, Undos } from '../setup/record.ts'
import { findInstalled, unitOfWord } from '../setup/services.ts'
import { untilStatus } from '../setup/start.ts'
import { patient, readTexts, runSteps, type Step, script, writeFiles } from '../setup/steps.ts'
import { holderOf } from '../setup/trial.ts'
import { planDatabase } from './database.ts'
import { planDisk } from './disk.ts'
import type { ClosePlan } from './site.ts'

export interface CloseFlags {
  readonly listen: readonly string[]
  readonly undo?: boolean
}

const recordPath = `${usualFolders.stateDir}/close.json`

/** It stays after the end, for `--undo`. The next plan then begins a new one. */
const CloseRecord = v.object({ version: v.literal(1), isFinished: v.boolean(), undo: Undos })
type CloseRecord = v.InferOutput<typeof CloseRecord>

interface Run {
  readonly session: ChangeSession
  readonly record: CloseRecord
  save(): Promise<void>
  meet(name: string): Promise<Machine>
}

export async function close({ listen, undo }: CloseFlags, session: ChangeSession): Promise<void> {
  const wrong = listen.find(word => !isIP(word) || /^(0\.0\.0\.0|::)$|%/.test(word))
  if (wrong !== undefined)
    throw new Failure(
      `--listen ${wrong}: write one address of a node, or a new service address, such as 10.1.0.1`,
      exit.usage,
    )
  const here = thisHost(session.settings.self)
  if (!session.flags.dryRun) await claimHost(here)
  const [text] = await readTexts(here, [recordPath])
  const saved = text === undefined ? undefined : parseJson(CloseRecord, text)
  if (text !== undefined && !saved)
    throw failure`${recordPath} is damaged, or from a later release; to go on without its undo, remove it`
  const record = saved && (undo || !saved.isFinished) ? saved : { version: 1 as const, isFinished: false, undo: [] }
  const machines = new Map<string, Promise<Machine>>()
  const meet = (name: string): Promise<Machine> =>
    machines.getOrInsertComputed(name, async () => {
      const machine = await inspect(name === here.name ? here : await session.logIn(name))
      if (name !== here.name && machine.name.split('.')[0] !== name.split('.')[0]) throw wrongHost(name, machine.name)
      // An earlier call may have left a restart running.
      await script(machine.remote, 'while systemctl -q is-active tandem-close; do sleep 1; done', [], patient)
      return { ...machine, name, remote: { ...machine.remote, name } }
    })
  const save = (): Promise<void> => writeFiles(here, [{ path: recordPath, text: jsonText(record), mode: '600' }])
  const run = { session, record, save, meet }
  return undo ? undoByOrder(run) : planAndRun(run, listen)
}

/** False after a dry run. */
async function agreed({ terminal, flags }: ChangeSession, plan: string): Promise<boolean> {
  terminal.out(plan)
  if (flags.dryRun) terminal.out('Nothing was changed, because of --dry-run.\n')
  else if (!(await confirm(terminal, 'Go on?', flags.yes))) throw notConfirmed(terminal)
  return !flags.dryRun
}

async function planGroup(
  { session: { settings }, meet }: Run,
  group: Group,
  listen: readonly string[],
): Promise<ClosePlan[]> {
  const database = group.resources.find(isDatabase)
  if (!database && !group.resources.some(mountOf)) return []
  const machines = await allInOrder(group.homes.map(meet))
  const installed = await findInstalled(machines[0]!)
  const units = group.resources.flatMap(one =>
    one.address ? [] : (unitOfWord(one.name, installed, machines[0]!) ?? []),
  )
  const servers = units.filter(unit => recipesOf([unit]).some(({ ownData }) => ownData))
  if (!database && servers.length === 0) return []
  if (
    machines.length !== 2 ||
    (database && servers.length > 0) ||
    settings.groups.flatMap(one => one.resources).filter(isDatabase).length > 1
  )
    throw failure`${group.name} is not a pair with one kind of database, as "tandem setup" makes it; close it by hand`
  const idle = machines.find(({ managers }) => !managers.includes('tandemd'))
  if (idle) throw failure`tandemd does not run on ${idle.name}; first type there: systemctl start tandemd`
  const { remote } = machines[0]!
  await untilStatus(remote, async () => ((await holderOf(remote, group.name)) ? 'done' : 'not yet')).catch(
    reworded(why => `nothing was changed, because ${group.name} does not run: ${why}`),
  )
  const holder = await holderOf(remote, group.name)
  const pair =
    machines[1]!.name === holder ? ([machines[1]!, machines[0]!] as const) : ([machines[0]!, machines[1]!] as const)
  const site = { pair, group, needed: [...serviceAddresses(group).map(({ address }) => address), ...listen] }
  const plan = database
    ? await planDatabase(site, database, settings.operations.get(database.name) ?? usualOperations)
    : await planDisk(site, servers)
  const wait: Step = {
    node: pair[0].name,
    says: `wait until both nodes can run ${group.name}`,
    run: interrupt =>
      untilStatus(
        remote,
        status => (status.groups.some(one => one.name === group.name && isWell(one)) ? 'done' : 'not yet'),
        interrupt,
      ),
  }
  const strange = listen
    .filter(address => !pair.some(({ interfaces }) => isMine(address, interfaces)))
    .map(address => `No node has ${address}. Unless it is to become a service address, it is probably mistyped.`)
  return plan.steps.length === 0 ? [] : [{ steps: [...plan.steps, wait], about: [...plan.about, ...strange] }]
}

async function planAndRun(run: Run, listen: readonly string[]): Promise<void> {
  const { session, record, save } = run
  const { terminal, settings } = session
  const plans: ClosePlan[] = []
  for (const group of settings.groups) plans.push(...(await planGroup(run, group, listen)))
  const steps = plans.flatMap(plan => plan.steps)
  const finish = (): Promise<void> => {
    record.isFinished = true
    return save()
  }
  if (steps.length === 0) {
    if (record.undo.length > 0 && !session.flags.dryRun) await finish()
    return terminal.out('Nothing to do: no database is more open than the pair needs, or than its own settings say.\n')
  }
  const about = plans.flatMap(plan => plan.about).flatMap(text => wrap(text, 96))
  const inOrder = steps.map(({ node, says }) => `  ${wrap(`${node}: ${says}`, 92).join('\n      ')}\n`)
  if (!(await agreed(session, `${inOrder.join('')}\n${about.join('\n')}\n\n`))) return
  const interrupt = new AbortController()
  const release = holdSignals(() => {
    interrupt.abort()
    terminal.err('\ntandem: please wait until this step has ended; then all steps are undone\n')
  })
  try {
    const failed = await caught(runSteps(recorded(steps, record, save), terminal, interrupt.signal))
    if (failed) {
      const left = await caught(undoAll(run))
      const end = left
        ? `${left.message}\nNo data are lost. To finish, type the same command again; to go back, type: tandem close --undo`
        : 'All changes were undone.'
      throw new Failure(`${failed.message}\n${end}`, exit.failed)
    }
    await finish()
  } finally {
    release()
  }
  terminal.out('The pair is closed. To go back, type here: tandem close --undo\n')
}

/** Over all nodes the newest first, because each state in between is one that the steps have passed. */
async function undoAll({ session, record, save, meet }: Run): Promise<void> {
  record.isFinished = false
  for (const step of record.undo.toReversed()) {
    await runUndo((await meet(step.node)).remote, step, session.terminal)
    record.undo.pop()
    await save()
  }
}

async function undoByOrder(run: Run): Promise<void> {
  const { session, record } = run
  if (record.undo.length === 0) throw failure`"tandem close" on this node has left nothing to undo`
  const plan = record.undo.toReversed().map(({ node, says }) => `  ${node}: undo: ${says}\n`)
  if (
    !(await agreed(
      session,
      `${plan.join('')}\nThe former files come back, without your later changes to them. Clients may notice a move.\n\n`,
    ))
  )
    return
  await undoAll(run).catch(
    reworded(why => `${why}\nNo data are lost. Correct that cause, then type the same command again.`, exit.failed),
  )
  session.terminal.out('All changes were undone.\n')
}
