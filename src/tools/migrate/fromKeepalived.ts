/** `tandem migrate` for a keepalived pair, and `tandem migrate --back`: checks both nodes, shows the plan, and carries it out. */

import { existsSync } from 'node:fs'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { allInOrder, attempt, caught, Failure, failure, onFailure, reworded } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { connect } from '../../remote/connect.ts'
import { askText, confirm } from '../../remote/questions.ts'
import { type Remote, thisHost } from '../../remote/remote.ts'
import { heartbeatPid, wayBackByHand } from '../../system/otherManagers.ts'
import { layoutOf, type Terminal } from '../../system/terminal.ts'
import type { Both, Imported, NodeInput } from '../import/model.ts'
import { renderFindings } from '../import/report.ts'
import { importKeepalived } from '../import/translate.ts'
import { hostsSteps } from '../setup/hosts.ts'
import { inspect, type Machine } from '../setup/machine.ts'
import { planInstall } from '../setup/prepare.ts'
import { programsOn } from '../setup/programs.ts'
import { configFile, filesStep, type NewFile, renderFiles, renderSteps, runOrUndo, type Step } from '../setup/steps.ts'
import { type Choices, choose, loginsFor, vrrpNetworks } from './keepalivedNetwork.ts'
import { type AskKeepalived, askHere, askOn, type KeepalivedReport, newAuthKeys, readerOf } from './keepalivedNode.ts'
import { toKeepalived, toTandem } from './keepalivedOrder.ts'
import {
  blockingIn,
  blockingTheWayBack,
  type KeepalivedPlan,
  obstaclesOf,
  planToKeepalived,
  planToTandem,
  refusalsOf,
  runsKeepalived,
  runsTandem,
  sayState,
  whyNotRunning,
} from './keepalivedPlan.ts'
import { usualFile, vrrpHere } from './keepalivedProcesses.ts'
import { hasRecord } from './keepalivedService.ts'
import { backDoneText, backText, forwardDoneText, forwardText, givenUpText } from './keepalivedTexts.ts'
import { installAdvice, type MigrateFlags, type Migration, Refused, surviveTerminal, withHelpers } from './session.ts'
import { item } from './texts.ts'

const { configDir } = usualFolders

export const isAboutKeepalived = (): boolean =>
  heartbeatPid() === undefined &&
  (vrrpHere() !== undefined || hasRecord() || (existsSync(usualFile) && !existsSync(`${configDir}/ha.cf`)))

interface Member {
  readonly machine: Machine
  readonly ask: AskKeepalived
}

interface Context extends Migration {
  /** This host first. */
  readonly machines: Both<Machine>
  /** By name, so that the files are the same wherever the command is typed. */
  readonly members: Both<Member>
  /** The network is tried only once. */
  choices?: Choices
}

/** What is shown, and what is done after a yes. `writes` come before the helpers start. */
interface Proposal {
  readonly text: string
  readonly plan: KeepalivedPlan
  readonly writes: readonly Step[]
}

const each = async <A, B>([a, b]: Both<A>, find: (one: A) => Promise<B>): Promise<Both<B>> =>
  Promise.all([find(a), find(b)])

const asRefusal = onFailure(({ message }) => {
  throw new Refused(message)
})

export async function fromKeepalived(flags: MigrateFlags, terminal: Terminal): Promise<ExitCode> {
  const { width } = layoutOf(terminal, false)
  if (vrrpHere() === undefined && !hasRecord() && !existsSync(usualFile))
    throw failure`--back returns to keepalived, but this host has no ${usualFile}`
  const [here, report] = await allInOrder([inspect(thisHost()).catch(asRefusal), askHere('report')])
  if (report.obstacles.length > 0) throw new Refused(...report.obstacles.map(text => `${here.name}: ${text}`))
  const logins = await loginsOf(here, report, flags, terminal)
  if (logins.length === 0)
    throw new Refused(
      `keepalived on ${here.name} does not know the other node, because only a MASTER sends; to name it, add: --peer HOST`,
    )
  const { remote, host } = await logIn(logins, flags, terminal)
  try {
    const there = await inspect(remote).catch(asRefusal)
    if (there.name === here.name)
      throw new Refused(
        `ssh to ${host} leads to a host that is called ${here.name} too; name the other node with --peer, or type there: hostnamectl set-hostname NAME`,
      )
    const members: Both<Member> = [
      { machine: here, ask: askHere },
      { machine: there, ask: askOn(there.remote) },
    ]
    const context: Context = {
      terminal,
      flags,
      width,
      peer: there.name,
      host,
      machines: [here, there],
      members: here.name < there.name ? members : [members[1], members[0]],
    }
    await installThere(context, report.version)
    return await checkAndChange(context)
  } finally {
    remote.close()
  }
}

const inputOf = ({ name, service, answers }: KeepalivedReport, ask: AskKeepalived): NodeInput => ({
  name,
  path: service.file,
  reader: readerOf(ask, answers),
})

async function loginsOf(
  here: Machine,
  report: KeepalivedReport,
  flags: MigrateFlags,
  terminal: Terminal,
): Promise<readonly string[]> {
  if (flags.peer !== undefined) return [flags.peer]
  const input = inputOf(report, askHere)
  const found = loginsFor(here, report, (await importKeepalived([input, input])).nodes[0])
  const typed = found.length > 0 || flags.yes ? undefined : await askText(terminal, 'Name or address of the other node')
  return typed ? [typed] : found
}

/** known_hosts may have only the name or only the address. At a terminal, the user is asked about an unknown key instead. */
async function logIn(
  hosts: readonly string[],
  flags: MigrateFlags,
  terminal: Terminal,
): Promise<{ remote: Remote; host: string }> {
  const problems: string[] = []
  for (const host of terminal.question === undefined ? hosts : hosts.slice(0, 1)) {
    const remote = await attempt(connect(host, { ...flags, terminal }))
    if (!(remote instanceof Failure)) return { remote, host }
    problems.push(remote.message)
  }
  const advice = flags.peer === undefined ? '\nIf the other node has another name or address, add: --peer HOST' : ''
  const byHand = flags.back ? `\nIf it is dead, go back on this node alone: ${wayBackByHand}` : ''
  throw new Failure(`${problems[0]}${advice}${byHand}`, exit.failed)
}

/** Only Tandem can check the other node, so its package goes there before the plan. */
async function installThere({ machines: [here, there], terminal, flags }: Context, version: string): Promise<void> {
  const has = async (program: string) => (await there.remote.run(['sh', '-c', `command -v ${program}`])).code === 0
  if (await has('tandem')) return
  const missing = `Tandem is not installed on ${there.name}`
  const byHand = new Refused(`${missing}; ${installAdvice(version, there.name)}`)
  if (flags.back || flags.dryRun || !here.isSupported || !there.isSupported) throw byHand
  if (!(await has('keepalived')))
    throw new Refused(`${there.name} has no keepalived; name the other node of the pair with: --peer HOST`)
  const steps = await attempt(planInstall(here, there, {}, await programsOn(here)))
  if (steps instanceof Failure) throw byHand
  terminal.out(`${missing}. The package starts nothing.\n${renderSteps(steps)}`)
  if (!(await confirm(terminal, 'Install it now?', flags.yes))) throw byHand
  await runOrUndo(steps, { ...terminal, whenInterrupted: () => {} }).catch(reworded(why => why, exit.failed))
}

async function checkAndChange(context: Context, confirmed?: string): Promise<ExitCode> {
  const { terminal, flags, peer } = context
  const proposal = await propose(context).catch(async (error: Error & { exitCode?: number }) => {
    if (error instanceof Failure) throw error
    const why = error.exitCode === exit.usage ? otherVersion(peer, (await askHere('report')).version) : error.message
    throw new Refused(why)
  })
  if (proposal === undefined) return exit.done
  if (proposal.text === confirmed) return change(proposal, context)
  if (confirmed !== undefined) terminal.out('\nThe pair has changed meanwhile.\n')
  terminal.out(`${proposal.text}\n`)
  if (flags.yes === true && !flags.dryRun) return change(proposal, context)
  if (
    flags.dryRun ||
    !(await confirm(terminal, flags.back ? 'Go back to keepalived now?' : 'Replace keepalived now?'))
  ) {
    const options = [
      flags.back && '--back',
      flags.peer && `--peer ${flags.peer}`,
      flags.ping && `--ping ${flags.ping}`,
      terminal.question === undefined && '--yes',
    ]
    terminal.out(
      `Nothing was changed. To carry out this plan, type: ${['tandem migrate', ...options.filter(Boolean)].join(' ')}\n`,
    )
    return flags.dryRun ? exit.done : exit.refused
  }
  // The answer may have taken minutes, and an address may have moved since.
  return checkAndChange(context, proposal.text)
}

const otherVersion = (node: string, version: string): string =>
  `${node} has another version of Tandem; ${installAdvice(version, node)}`

/** Undefined if there is nothing to do. */
async function propose(context: Context): Promise<Proposal | undefined> {
  const { terminal, flags, width, peer, members } = context
  const reports = await each(members, ({ ask }) => ask('report'))
  if (reports[0].version !== reports[1].version)
    throw new Refused(otherVersion(peer, reports.find(({ name }) => name !== peer)!.version))
  if (reports.every(one => (flags.back ? runsKeepalived(one) && !one.hasRecord : runsTandem(one)))) {
    terminal.out(
      `${flags.back ? 'keepalived' : 'Tandem'} already runs on ${context.machines[0].name} and ${peer}. Nothing was changed.\n`,
    )
    return undefined
  }
  const obstacles = obstaclesOf(reports)
  const refusals = obstacles.length > 0 || flags.back ? obstacles : whyNotRunning(reports)
  if (refusals.length > 0) throw new Refused(...refusals)
  const inputs = [inputOf(reports[0], members[0].ask), inputOf(reports[1], members[1].ask)] as const
  const machines = [members[0].machine, members[1].machine] as const
  const links = vrrpNetworks(machines, await importKeepalived(inputs))
  const imported = await importKeepalived(inputs, links.length > 0 ? { links } : {})
  const blocking = (flags.back ? blockingTheWayBack : blockingIn)(imported)
  if (blocking.length > 0) {
    terminal.err(renderFindings(blocking, width))
    throw new Refused(`first correct the lines above, on both nodes${flags.back ? '' : ', and reload keepalived'}`)
  }
  if (!flags.back) return proposeTandem(context, reports, inputs, imported)
  const plan = planToKeepalived(imported, reports)
  if ('refusals' in plan) throw new Refused(...plan.refusals)
  return { text: `${reports.map(sayState).join(', and ')}.\n${backText(plan, width)}`, plan, writes: [] }
}

async function proposeTandem(
  context: Context,
  reports: Both<KeepalivedReport>,
  inputs: Both<NodeInput>,
  first: Imported,
): Promise<Proposal> {
  const { flags, width, members, machines } = context
  const refusals = refusalsOf(first, reports)
  if (refusals.length > 0) throw new Refused(...refusals)
  const leases = reports.map(({ name, whyNoExactLease: why }) => why && `on ${name}, ${why}`)
  context.choices ??= await choose(
    [members[0].machine, members[1].machine],
    machines[0],
    first,
    flags.ping,
    leases.find(Boolean),
  ).catch(reworded(why => `${why}\nNothing was changed.`))
  const { links, ping, pace, aboutTimes } = context.choices
  const imported = await importKeepalived(inputs, {
    pace,
    ...(ping !== undefined && { ping }),
    ...(links.length > 0 && { links }),
  })
  const texts = imported.texts!
  const plan = planToTandem(imported, reports, await each(members, ({ ask }) => ask('tryFiles', texts)))
  if ('refusals' in plan) throw new Refused(...plan.refusals)
  const files: readonly NewFile[] = [
    configFile('ha.cf', texts.haCf),
    configFile('haresources', texts.haResources),
    configFile('agents.ini', texts.agentsIni, texts.hasSecrets ? 0o600 : 0o644),
    { path: `${configDir}/authkeys`, text: newAuthKeys(), mode: '600' },
  ]
  const writes: Step[] = []
  for (const [at, { machine }] of members.entries()) {
    const step = await filesStep(machine, () => files).catch(asRefusal)
    const other = links[0]?.[1 - at]
    writes.push(step, ...(other === undefined ? [] : hostsSteps(machine, members[1 - at]!.machine.name, other.address)))
  }
  const remarks = imported.findings.filter(({ level, kind }) => level !== 'idle' && kind !== 'virtual-server')
  const text = [
    `keepalived runs on ${reports[0].name} and ${reports[1].name}, as its files say.\n\n`,
    `${renderFindings(remarks, width)}\n`,
    // The arguments of a command from a closed file may all be secret.
    renderFiles(files.filter(({ path }) => !texts.hasSecrets || !path.endsWith('/agents.ini'))),
    `\n${item('', aboutTimes, width)}\n`,
    forwardText(
      plan,
      members.map(
        ({ machine: { name } }) =>
          `On ${name}: ${writes.flatMap(({ node, says }) => (node === name ? says : [])).join('; ')}.`,
      ),
      width,
    ),
  ].join('')
  return { text, plan, writes }
}

async function change({ plan, writes }: Proposal, context: Context): Promise<ExitCode> {
  const { terminal, flags, width, machines } = context
  const isInterrupted = surviveTerminal(terminal)
  await runOrUndo(writes, { ...terminal, out: () => {}, whenInterrupted: () => {} }).catch(
    reworded(
      why => `${why}\nkeepalived serves the addresses. Correct the cause, then type again: tandem migrate`,
      exit.failed,
    ),
  )
  const [first, second] = plan.order
  const roles = [
    [first.name, { isFirst: true, keepalived: first.part }],
    [second.name, { isFirst: false, keepalived: second.part }],
  ] as const
  const outcome = await withHelpers(
    roles,
    machines[1].remote,
    context,
    isInterrupted,
    flags.back ? toKeepalived : toTandem,
  )
  if (outcome.failure === undefined) {
    terminal.out((flags.back ? backDoneText : forwardDoneText)(outcome, [first.name, second.name], width))
    return exit.done
  }
  // If this fails, the files do no harm: tandemd does not start at boot.
  if (plan.order.every(({ name }) => outcome.managers.get(name) === 'keepalived'))
    for (const { undo } of writes.toReversed()) if (undo) await caught(undo())
  terminal.err(givenUpText(outcome, plan, width))
  return exit.failed
}
