/** The trial of a pair with data: the service moves to the other node and back, and a client writes to it on both. */

import { setTimeout as sleep } from 'node:timers/promises'
import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { mountOf } from '../../agents/filesystem/line.ts'
import { allInOrder, attempt, caught, Failure, failure, reworded } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { withoutSecrets } from '../../common/secretText.ts'
import { shellWord } from '../../common/shellWord.ts'
import { clean } from '../../common/untrustedText.ts'
import { listed } from '../../common/words.ts'
import { readPresent } from '../../files/configuration.ts'
import type { Status } from '../../protocol/status.ts'
import { failureOf, type Remote } from '../../remote/remote.ts'
import type { Terminal } from '../../system/terminal.ts'
import { isServing } from '../../views/groupStates.ts'
import type { GuardedRun } from './carryOutPlan.ts'
import { type Answers, clientOf, publicPorts } from './clients.ts'
import { isDatabase, serverUnit, usualServer } from './database.ts'
import { handlerTrialSteps } from './handlerTrial.ts'
import type { Machine } from './machine.ts'
import { askServer } from './mariadb.ts'
import type { Pair } from './networks.ts'
import { surveyServices, surveySites } from './recipes.ts'
import type { Outline, SetupRecord } from './record.ts'
import { findInstalled, unitOfWord } from './services.ts'
import { shell } from './shell.ts'
import { askStatus, statusOn, untilStatus, waitStep } from './start.ts'
import { isTrue, patient, printedLines, runSteps, type Step } from './steps.ts'
import { accountsOf, joinSurveys, type Survey } from './survey.ts'
import { fileClient, type Writer } from './writers.ts'

export const toProve = ({ hosts, addition, outline }: Pick<SetupRecord, 'hosts' | 'outline' | 'addition'>): string =>
  addition
    ? `tandem add --name ${shellWord(outline.group)} --prove`
    : `tandem setup ${shellWord(hosts[0]!.target)} --prove`

const groupIn = (status: Status | undefined, name: string) => status?.groups.find(group => group.name === name)

/** The node that serves the group; undefined if none does. */
export async function holderOf(here: Remote, group: string): Promise<string | undefined> {
  const found = groupIn(await askStatus(here), group)
  return found && isServing(found) ? found.on[0] : undefined
}

/** For a pair that exists: the outline of the group with that name, or of its first with a disk or a database. */
export async function outlineOf(here: Machine, name: string | undefined, needsData = true): Promise<Outline> {
  const { configDir } = usualFolders
  const { settings } = readPresent(configDir, undefined)
  if (settings === undefined) throw failure`the files in ${configDir} have errors\nTo see them, type: tandem check`
  const group = settings.groups.find(
    one =>
      (name ?? one.name) === one.name &&
      (!needsData || one.resources.some(resource => mountOf(resource) || isDatabase(resource))),
  )
  const [address] = group ? serviceAddresses(group) : []
  if (group === undefined || address === undefined)
    throw failure`--prove needs a group with an address, and with a disk or a database\nTo see that a fail-over works, type: tandem drill`
  const holder = await holderOf(here.remote, group.name)
  if (holder === undefined) throw failure`${group.name} does not run\nTo see why, type: tandem status`
  if (holder !== here.name)
    throw failure`${group.name} runs on ${holder}\nType there: tandem setup ${here.name} --prove`
  const installed = await findInstalled(here)
  const [mount] = group.resources.flatMap(resource => mountOf(resource)?.directory ?? [])
  const units = group.resources.flatMap(one => (one.address ? [] : (unitOfWord(one.name, installed, here) ?? [])))
  return {
    group: group.name,
    address: address.address,
    units,
    hasSwitches: settings.fences.size > 0,
    // The trial needs no more of these.
    ...(mount !== undefined && { disk: { resource: '', mount, bytes: 0, kept: [] } }),
    ...(group.resources.some(isDatabase) && { database: { port: 0, unit: await serverUnit(here) } }),
  }
}

/** What the services say now that they run under Tandem, with a client for each kind of data. */
export async function surveyForTrial(here: Machine, { units, group, disk, database }: Outline): Promise<Survey> {
  const moved = disk ? await surveyServices(here, units, group) : await surveySites(here, units)
  const server = database && (await askServer(here, database.unit ?? usualServer.unit))
  const ofFiles = disk && moved.clients.length === 0 ? { clients: [() => fileClient(disk.mount)] } : {}
  return joinSurveys([moved, ofFiles, server?.survey ?? {}])
}

async function checkPorts(from: Remote, address: string, survey: Survey): Promise<void> {
  // A service may open its port a moment after its start.
  const connect = `for _ in $(seq 30); do timeout 3 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2" 2>/dev/null && exit; sleep 1; done; exit 1`
  for (const port of publicPorts(survey))
    if (!(await isTrue(from, connect, [address, `${port}`], patient)))
      throw failure`${from.name} does not reach TCP port ${port} of ${address}; the service listens on another address, or a firewall is in the way`
}

/** For units that have just been started. Another program may answer on the port of one that has ended, and Tandem notices that only later. */
export async function checkUnits({ remote, name }: Machine, units: readonly string[]): Promise<void> {
  const ended = `for unit; do ! systemctl show -p ActiveState,SubState,NRestarts -- "$unit" 2>/dev/null |
  grep -qE '^(ActiveState=failed|SubState=auto-restart|NRestarts=[1-9])' || echo "$unit"; done`
  const failed = units.length === 0 ? [] : await printedLines(remote, ended, units)
  if (failed.length > 0) throw failure`${listed(failed)} has ended on ${name}, soon after its start`
}

export async function move(here: Remote, group: string, to: string): Promise<void> {
  const moved = await here.run(['tandem', 'move', group, '--to', to], patient)
  // The command gives up before a slow start has ended.
  await untilStatus(here, status => {
    const { state, on = [], owner, failedOn = [] } = groupIn(status, group) ?? {}
    if (on.join() === to && (state === 'running' || state === 'alone')) return 'done'
    if (owner !== to || failedOn.includes(to) || state === 'blocked') return 'failed'
    return state === 'starting' || state === 'stopping' ? 'goes on' : 'not yet'
  }).catch(reworded(why => (moved.code === 0 ? why : moved.stderr.trim().replace(/^tandem: /, '') || failureOf(moved))))
}

/** Whatever has failed, the service must run here again. Returns a sentence on where it runs. */
export async function bringBack(
  [here]: Pair,
  { group, database }: Pick<Outline, 'group' | 'database'>,
  terminal: Terminal,
): Promise<string> {
  const { remote, name } = here
  terminal.out(`${name}: bring ${group} back\n`)
  let failed: Failure | undefined
  // The order is refused until the other node has let go of all.
  for (const endMs = performance.now() + 150_000; performance.now() < endMs; await sleep(1_000)) {
    failed = (await holderOf(remote, group)) === name ? undefined : await caught(move(remote, group, name))
    if (!failed) break
  }
  // A privileged account may have written to the read-only server.
  const data = database ? 'Each database may have rows that the other lacks.' : 'No data are lost.'
  return failed === undefined
    ? `The service runs on ${name} again, with all its data.`
    : `The service has not returned to ${name}: ${failed.message}\n${data} To see what to do, type: tandem status`
}

export interface TestMove {
  readonly pair: Pair
  readonly record: SetupRecord
  readonly survey: Survey
  readonly writers: readonly Writer[]
  /** What clients got before the setup, if this call of the command has made it. */
  readonly before?: Answers | undefined
}

/** Before the moves, so that `tandem status` goes on saying "not tried" after a failure. */
async function tryHandlers(
  pair: Pair,
  record: SetupRecord,
  { terminal, interrupt }: Pick<GuardedRun, 'terminal' | 'interrupt'>,
): Promise<void> {
  const { drbd = [] } = await statusOn(pair[0].remote)
  const resources = drbd.flatMap(({ group, resource }) => (group === record.outline.group ? resource : []))
  const warn = (text: string): void => terminal.out(`  warning: ${text}\n`)
  const steps = await allInOrder(pair.map(machine => handlerTrialSteps(machine, resources, warn)))
  await runSteps(steps.flat(), terminal, interrupt).catch(
    reworded(
      why =>
        `${why}\nThe service was not moved. Do not count on the pair yet; to try it again, type: ${toProve(record)}`,
    ),
  )
}

/** A failure says what has gone wrong, where the service runs now, and what to type. */
export async function runTrial(
  { pair, record, survey, writers, before }: TestMove,
  { terminal, interrupt }: GuardedRun,
): Promise<void> {
  const [here, there] = pair
  const { outline } = record
  const { group, address, units, database } = outline
  await tryHandlers(pair, record, { terminal, interrupt })
  const [since = '0'] = await printedLines(there.remote, 'date +%s')
  const asksAsClient = clientOf(pair, outline, before)
  const writes = (from: Machine, to: Machine, started = units): Step => ({
    node: from.name,
    says: `use the service on ${to.name}, through ${address}`,
    async run() {
      await checkPorts(from.remote, address, survey)
      await asksAsClient(to.name)
      await allInOrder(writers.map(writer => writer.next(from.name)))
      await checkUnits(to, started)
    },
  })
  const moves = (to: Machine): Step => ({
    node: to.name,
    says: `take ${group} over`,
    async run() {
      await waitStep(here.remote, group).run(interrupt)
      if (!interrupt.aborted) await move(here.remote, group, to.name)
    },
  })
  const steps = [writes(there, here, []), moves(there), writes(here, there), moves(here), writes(there, here)]
  const failed = await caught(runSteps(steps, terminal, interrupt))
  if (!failed) return
  const all = [...units, ...(database?.unit ? [database.unit] : [])].join(' ')
  const lines = [
    failed.message,
    ...(interrupt.aborted ? [] : await lastWords(there, [since, all, accountsOf(survey).join(' '), ...survey.logs])),
    await bringBack(pair, outline, terminal),
    `Do not count on ${there.name} yet. ${interrupt.aborted ? 'To try it' : 'Correct the cause; to try it again'}, type: ${toProve(record)}`,
  ]
  throw new Failure(lines.join('\n'))
}

export async function lastWords({ remote, name }: Machine, args: readonly string[]): Promise<string[]> {
  const words = await attempt(printedLines(remote, shell('last-words'), args))
  if (words instanceof Failure) return [`The logs on ${name} cannot be read: ${words.message}`]
  return words.length === 0
    ? []
    : [`The service has said on ${name}:`, ...words.map(line => `  ${withoutSecrets(clean(line))}`)]
}

/** The administrator has corrected what an earlier trial has found. */
export async function forgetFailure([here, there]: Pair, group: string): Promise<void> {
  if (groupIn(await askStatus(here.remote), group)?.failedOn.includes(there.name))
    await there.remote.run(['tandem', 'clear', group], patient)
}
