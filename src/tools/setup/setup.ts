/** `tandem setup NODE`: makes a pair of this host and another machine. */
import { statusCommand } from '../../cli/status/statusCommand.ts'
import { exit } from '../../common/exitCodes.ts'
import { usualFolders } from '../../common/folders.ts'
import { withoutKeys } from '../../common/untrustedText.ts'
import { connect } from '../../remote/connect.ts'
import type { RemoteFlags } from '../../remote/options.ts'
import { confirm } from '../../remote/questions.ts'
import { thisHost } from '../../remote/remote.ts'
import { failOn, type Terminal, wrap } from '../../system/terminal.ts'
import { type AnswerFlags, type Answers, collectAnswers } from './answers.ts'
import { inspect, type Machine, whyNotFree } from './machine.ts'
import { type Pair, sayNoNetwork, sharedNetworks } from './networks.ts'
import { makePlan, type Plan, type PlanFlags } from './plan.ts'
import { whyUnfit } from './prepare.ts'
import { carryOut, type Problem, readTexts, renderSteps } from './steps.ts'

export interface SetupFlags extends RemoteFlags, AnswerFlags, PlanFlags {
  readonly color: boolean
}

const refuseOn = (terminal: Terminal) => (why: string) => failOn(terminal)(exit.refused, `${why}\nNothing was changed.`)

/** Runs the command for `[USER@]HOST`, and returns its exit code. */
export async function setup(target: string, flags: SetupFlags, terminal: Terminal): Promise<number> {
  const refuse = refuseOn(terminal)
  if (process.getuid?.() !== 0) return refuse('only root can set up a cluster: run this with sudo')
  const [, user = flags.user, host = ''] = /^(?:(.+)@)?(.*)$/.exec(target) ?? []
  const here = await inspect(thisHost())
  if (typeof here === 'string') return refuse(here)
  if (host.toLowerCase() === here.name) return refuse(`${host} is this host; name the other machine`)
  // A small machine can be slow while it installs packages, and after a lost connection nothing can be undone there.
  const remote = await connect(host, { ...flags, user, terminal, silenceMs: 45_000 })
  if (typeof remote === 'string') return refuse(remote)
  try {
    const there = await inspect(remote)
    if (typeof there === 'string') return refuse(there)
    const pair = [here, there] as const
    if (here.nodes?.includes(there.name) && here.nodes.includes(here.name)) return await again(pair, flags, terminal)
    if (here.nodes !== undefined && here.managers.includes('tandemd'))
      return refuse(
        `${here.name} is already in a cluster; to add ${there.name} to it, type: tandem node add ${there.name}`,
      )
    const problem = whyNotFree(here) ?? whyUnfit(here, there, flags)
    if (problem !== undefined) return refuse(problem)
    return sharedNetworks(pair).length === 0 ? refuse(sayNoNetwork(pair)) : await makePair(pair, flags, terminal)
  } finally {
    remote.close()
  }
}

async function makePair(pair: Pair, flags: SetupFlags, terminal: Terminal): Promise<number> {
  const refuse = refuseOn(terminal)
  const answers = await collectAnswers(pair, flags, terminal)
  if (typeof answers === 'string') return refuse(answers)
  terminal.out(`\nChecking ${pair[0].name} and ${pair[1].name} ...\n`)
  const warn = (text: string): void => terminal.out(`  ${wrap(`warning: ${text}`, 94).join('\n    ')}\n`)
  const plan = await makePlan(pair, answers, flags, warn)
  if (typeof plan === 'string') return refuse(plan)
  terminal.out(renderPlan(plan, answers))
  if (flags.dryRun) {
    terminal.out('Nothing was changed, because of --dry-run.\n')
    return exit.done
  }
  if (!(await confirm(terminal, 'Go on?', flags.yes)))
    return refuse('not confirmed; to go on without the question, add --yes')
  const problem = await carryOut(plan.steps, terminal)
  if (problem !== undefined) return failOn(terminal)(exit.failed, problem)
  const next = answers.fencing.devices.length > 0 ? 'tandem fence prove\n  tandem drill node' : 'tandem drill'
  terminal.out(`\nThe pair runs. To see that a fail-over works, type:\n  ${next}\n\n`)
  await showStatus(flags, terminal)
  return exit.done
}

function renderPlan({ files, steps, aboutTimes }: Plan, { fencing }: Answers): string {
  const shown = files.filter(({ mode }) => mode === '644')
  const texts = shown.map(({ path, text }) => `${path}\n${withoutKeys(text).replace(/^(?=.)/gm, '    ')}`)
  const risk =
    fencing.devices.length > 0 ? '' : 'Without fencing, do not add a shared disk or a database to this pair.\n\n'
  return `\n${texts.join('')}\n${wrap(aboutTimes, 96).join('\n')}\n\n${renderSteps(steps)}\n${risk}`
}

const showStatus = ({ color }: SetupFlags, terminal: Terminal): Promise<number> =>
  statusCommand({ runDir: usualFolders.runDir, json: false, links: false, watch: false, color }, terminal)

/** This host is in a cluster with the other machine already. Nothing is changed; the command only says what to type. */
async function again(pair: Pair, flags: SetupFlags, terminal: Terminal): Promise<number> {
  const [here, there] = pair
  const refuse = refuseOn(terminal)
  const already = `${here.name} and ${there.name} are already a cluster`
  if (there.nodes === undefined)
    return refuse(
      `${already}, but ${there.name} has no ha.cf\nIf it is a new machine, type: tandem node replace ${there.name}`,
    )
  if (here.managers.includes('heartbeat') || !there.nodes.includes(here.name))
    return refuse(whyNotFree(here.managers.includes('heartbeat') ? here : there) ?? already)
  if (here.configuration !== there.configuration)
    return refuse(`${already}, but their files differ\nOn the node with the right files, type: tandem push`)
  const present = here.configuration.replace(/#.*/g, '').split(/[\s/=]+/)
  const given = [flags.address, flags.ping, flags.name, ...flags.service, ...flags.interface, ...flags.fence]
  const other =
    given.flatMap(text => text?.split(/[\s,/=]+/) ?? []).find(word => word !== 'none' && !present.includes(word)) ??
    (await missingWish(here, flags))
  if (other !== undefined)
    return refuse(
      `${already}, and their files do not have "${other}"\nEdit the files in ${usualFolders.configDir}, then type: tandem push`,
    )
  const idle = pair.find(({ managers }) => !managers.includes('tandemd'))
  if (idle)
    return refuse(`${already}, but tandemd does not run on ${idle.name}\nType there: systemctl enable --now tandemd`)
  terminal.out(`${already}, with equal files. Nothing was changed.\n\n`)
  return showStatus(flags, terminal)
}

/** What `--check` or `--data` asks for, if the files lack it. */
async function missingWish({ remote, configuration }: Machine, { check = 'none', data }: SetupFlags): Promise<Problem> {
  // With the shortest times, the word is not written.
  const isDeclared = /\sdata=none\s/.test(configuration) || /^deadtime 1\s/m.test(configuration)
  if (data !== undefined && /^n/i.test(data) && !isDeclared) return 'data=none'
  if (check === 'none') return undefined
  const [agentsIni] = await readTexts(remote, [`${usualFolders.configDir}/agents.ini`])
  return agentsIni?.includes(check) ? undefined : `check = ${check}`
}
