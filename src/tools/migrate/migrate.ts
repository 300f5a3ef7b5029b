/** `tandem migrate`: checks both nodes of a Heartbeat pair, shows the plan, and carries it out. fromKeepalived.ts does that for keepalived. */
import { existsSync } from 'node:fs'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { attempt, Failure } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { connect } from '../../remote/connect.ts'
import { confirm } from '../../remote/questions.ts'
import { failureOf, type Remote } from '../../remote/remote.ts'
import { failOn, layoutOf, type Terminal } from '../../system/terminal.ts'
import { changeOver } from './changeOver.ts'
import { fromKeepalived, isAboutKeepalived } from './fromKeepalived.ts'
import { type NodeReport, reportNode } from './nodeReport.ts'
import { type Node, type Plan, planFor } from './plan.ts'
import { installAdvice, type MigrateFlags, refuse, type Session, surviveTerminal, withHelpers } from './session.ts'
import { doneText, failedText, planText } from './texts.ts'

export async function migrate(flags: MigrateFlags, terminal: Terminal): Promise<ExitCode> {
  const fail = failOn(terminal)
  if (process.getuid?.() !== 0) return fail(exit.refused, 'this command needs root; type: sudo tandem migrate')
  if (flags.back || isAboutKeepalived()) return fromKeepalived(flags, terminal)
  if (!existsSync(`${usualFolders.configDir}/ha.cf`))
    return fail(
      exit.refused,
      'this command replaces Heartbeat or keepalived, but this host has no /etc/ha.d/ha.cf, and keepalived does not run; to move a group, type: tandem move GROUP --to NODE',
    )
  const { width } = layoutOf(terminal, false)
  const here = await reportNode()
  if (!isUsable(here)) return refuseFiles(here, 'this node', terminal, width)
  const { self, nodes } = here.files
  if (nodes.length !== 2)
    return refuse(
      [
        `ha.cf names ${nodes.length} nodes, and this command changes only a pair; "Coming from Heartbeat" in the documentation has the steps by hand`,
      ],
      terminal,
      width,
    )
  const peer = nodes.find(node => node !== self)!
  const remote = await attempt(connect(peer, { ...flags, terminal, host: flags.peer }))
  if (remote instanceof Failure) return fail(exit.failed, remote.message)
  try {
    return await checkAndChange(here, remote, { terminal, flags, width, peer, host: flags.peer })
  } finally {
    remote.close()
  }
}

const isUsable = (report: NodeReport): report is Node => report.files !== undefined

function refuseFiles({ usesPacemaker, checked }: NodeReport, name: string, terminal: Terminal, width: number) {
  if (!usesPacemaker) terminal.err(`${checked}\n`)
  const why = usesPacemaker
    ? `Heartbeat on ${name} runs with "crm" (Pacemaker), and Tandem cannot read that configuration; stay with Pacemaker`
    : `the files of ${name} have the errors above; correct them on both nodes`
  return refuse([why], terminal, width)
}

/** The report of the other node, or why there is none. */
async function reportOf(remote: Remote, version: string): Promise<NodeReport | string> {
  const result = await remote.run(['tandem', 'migrate-node', 'report'], { timeoutMs: 120_000 })
  const line = result.stdout.match(/^\{"version":.*\}$/m)?.[0]
  const report = line === undefined ? undefined : (JSON.parse(line) as NodeReport)
  const install = installAdvice(version, remote.name)
  if (result.code === 127) return `Tandem is not installed on ${remote.name}; ${install}`
  if (result.code === exit.usage || (report !== undefined && report.version !== version))
    return `${remote.name} has another version of Tandem; ${install}`
  return report ?? `${remote.name} cannot be checked: ${failureOf(result)}`
}

async function checkAndChange(here: Node, remote: Remote, session: Session, confirmed?: string): Promise<ExitCode> {
  const { terminal, flags, width, peer } = session
  const there = await reportOf(remote, here.version)
  if (typeof there === 'string') return refuse([there], terminal, width)
  if (!isUsable(there)) return refuseFiles(there, peer, terminal, width)
  if (there.files.self !== peer)
    return refuse([`ssh to ${peer} leads to the node ${there.files.self}; correct /etc/hosts`], terminal, width)
  const nodes = [here, there]
  if (nodes.every(({ manager }) => manager === 'Tandem')) {
    terminal.out(`Tandem already runs on ${here.files.self} and ${peer}. Nothing was changed.\n`)
    return exit.done
  }
  const plan = planFor(here, there)
  if ('refusals' in plan) return refuse(plan.refusals, terminal, width)
  const text = planText(plan, nodes, width)
  if (text === confirmed) return change(plan, nodes, remote, session)
  if (confirmed !== undefined) terminal.out('\nThe pair has changed meanwhile.\n')
  terminal.out(`${text}\n`)
  if (flags.yes === true && !flags.dryRun) return change(plan, nodes, remote, session)
  if (flags.dryRun || !(await confirm(terminal, 'Replace Heartbeat now?'))) {
    const command = terminal.question === undefined ? 'tandem migrate --yes' : 'tandem migrate'
    terminal.out(`Nothing was changed. To carry out this plan, type: ${command}\n`)
    return flags.dryRun ? exit.done : exit.refused
  }
  // The answer may have taken minutes, and Heartbeat may have moved a group since.
  const now = await reportNode()
  return isUsable(now) ? checkAndChange(now, remote, session, text) : refuseFiles(now, 'this node', terminal, width)
}

async function change(plan: Plan, nodes: readonly Node[], remote: Remote, session: Session): Promise<ExitCode> {
  const { terminal, width } = session
  const roles = [
    [plan.first, { isFirst: true, graceMs: plan.graceMs }],
    [plan.second, { isFirst: false }],
  ] as const
  const outcome = await withHelpers(roles, remote, session, surviveTerminal(terminal), changeOver)
  if (outcome.failure !== undefined) {
    terminal.err(failedText(outcome, nodes[0]!.files.nodes, width))
    return exit.failed
  }
  terminal.out(doneText(plan, nodes, width))
  return exit.done
}
