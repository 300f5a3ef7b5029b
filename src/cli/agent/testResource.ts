/** `tandem agent test`: starts and stops one resource for real, and reports where its agent breaks the rules for agents. */
import { join } from 'node:path'
import {
  type Breach,
  type ContractResult,
  type ContractStep,
  type StepResult,
  stepsFor,
  tryContract,
} from '../../agents/contract.ts'
import { createHost } from '../../agents/host.ts'
import { fineSpan, span } from '../../common/duration.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { jsonText } from '../../common/jsonText.ts'
import { isHealthCheck, isHook } from '../../common/types.ts'
import { clean } from '../../common/untrustedText.ts'
import { checkForms } from '../../config/check.ts'
import { type Hide, hiddenIn, hiderOf, withoutNumber } from '../../config/hider.ts'
import { secretParts, shownName } from '../../config/secretParts.ts'
import { fileName, logName } from '../../system/logs.ts'
import { programFault, sayFault } from '../../system/programFault.ts'
import { lastLine } from '../../system/ran.ts'
import { runner } from '../../system/runner.ts'
import { createColors, failOn, type Layout, layoutOf, type Terminal, wrap } from '../../system/terminal.ts'
import { readStatus } from '../status/statusCommand.ts'
import { kindText } from './describe.ts'
import type { AgentOptions } from './list.ts'
import { controlsSame, readTyped, type TypedResource } from './typedResource.ts'

export interface AgentTestOptions extends AgentOptions {
  readonly runDir: string
  readonly dryRun: boolean
  /** The operator has checked that no other node runs the resource. Required for a resource that is in haresources. */
  readonly acceptTwoHolders: boolean
  /** The test may stop the resource if it already runs on this host. */
  readonly acceptOutage: boolean
}

/**
 * Runs `tandem agent test`. Exit code 0: the agent follows the rules for agents; 1: it breaks one; 2: no such resource; 4: not
 * tested, and the reason is printed.
 */
export async function agentTest(text: string, options: AgentTestOptions, terminal: Terminal): Promise<ExitCode> {
  const typed = readTyped(text, options.configDir)
  const hide = hiderOf({ others: [text.trim()] })
  const fail = (code: ExitCode, why: string): ExitCode => failOn(terminal)(code, hide(why))
  if ('problem' in typed) return fail(exit.usage, typed.problem)
  if (isHook(typed.resource)) {
    const fix = 'run its commands by hand, or type: tandem drill'
    return fail(exit.refused, `${typed.resource.name} starts and stops nothing, so there is no agent to test; ${fix}`)
  }
  const isOnlyCheck = isHealthCheck(typed.resource)
  if (isOnlyCheck && typed.operations.check === undefined) {
    const fix = `write one in agents.ini under [${typed.resource.name}]: ${checkForms}`
    return fail(exit.usage, `${typed.resource.name} has no ${typed.faultyIni ? 'valid ' : ''}check; ${fix}`)
  }
  if (typed.faultyIni)
    terminal.err('tandem: agents.ini has errors; the lines with errors are ignored; to see them, type: tandem check\n')
  const fault = typed.bound.from?.startsWith('/') ? programFault(typed.bound.from) : undefined
  if (fault) terminal.err(`tandem: ${sayFault(fault)}\n`)
  const layout = layoutOf(terminal, options.color)
  const output = join(options.runDir, 'agents', logPattern(typed.resource.name))
  if (!options.json) terminal.out(renderPlan(typed, output, layout))
  const obstacle = isOnlyCheck ? undefined : await obstacleFor(typed, options)
  if (obstacle !== undefined) return fail(exit.refused, obstacle)
  if (options.dryRun) {
    terminal.out(options.json ? asJson(typed, output, undefined) : renderDryRun(typed, layout))
    return exit.done
  }
  if (process.getuid?.() !== 0) return fail(exit.refused, 'only root can start and stop resources: run this with sudo')
  if (!options.json) terminal.out(headingOf(layout))
  const verdict = hiddenIn(await runTest(typed, options, layout, terminal, hide), hide)
  terminal.out(options.json ? asJson(typed, output, verdict) : renderVerdict(verdict, output, layout))
  if (verdict.endedBy === 'runs-already')
    return fail(
      exit.refused,
      `${typed.resource.name} runs here, according to its monitor, and the test would stop it: stop it yourself first, or use --accept-outage. If the resource is in fact stopped, the monitor of its agent is faulty: test with --accept-outage to see what to correct`,
    )
  if (verdict.breaches.length > 0) return exit.failed
  return verdict.endedBy === 'interrupted' ? exit.refused : exit.done
}

/** The files with the output of the agent, for a shell. Their names have the secrets of the resource. */
function logPattern(resource: string): string {
  const [first] = secretParts(resource)
  return first === undefined ? logName(resource, '*') : `${fileName(resource.slice(0, first.from))}*.log`
}

/** Why the resource must not be tested now, and what to type instead. */
async function obstacleFor({ resource, group }: TypedResource, options: AgentTestOptions): Promise<string | undefined> {
  const name = shownName(resource.name) // as in the status
  const read = await readStatus(options.runDir)
  if (!read.ok && read.code !== exit.notRunning) return `cannot ask the daemon whether it controls ${name}: ${read.why}`
  const held = read.ok
    ? read.status.groups.find(({ line }) => line.some(one => controlsSame(withoutNumber(one), name)))
    : undefined
  const alone =
    'stop tandemd on all nodes (systemctl stop tandemd), check that the resource runs on none of them, test it with --accept-two-holders, and start tandemd again on all nodes'
  if (held) {
    const place = held.name === name ? '' : ` in group ${held.name}`
    return `the running daemon controls ${name}${place}; to test it anyway, ${alone}`
  }
  if (group && !options.acceptTwoHolders)
    return `${name} is in haresources, and another node might run it now; to test it anyway, ${alone}`
  return undefined
}

async function runTest(
  typed: TypedResource,
  options: AgentTestOptions,
  layout: Layout,
  terminal: Terminal,
  hide: Hide,
): Promise<ContractResult> {
  const interruption = new AbortController()
  terminal.whenInterrupted(() => {
    interruption.abort()
    terminal.err('tandem: interrupted; please wait until the resource is stopped\n')
  })
  const notes: string[] = []
  // A tested IP address gets a lifetime of 8 s at a time. So the kernel removes it if this process is killed during the test.
  const host = createHost({ runDir: options.runDir, leaseSeconds: 8, report: ({ text }) => void notes.push(text) })
  const begin = (step: ContractStep): void => {
    if (terminal.isTty && !options.json) terminal.out(beginningOf(step, layout))
  }
  const end = (trial: StepResult): void => {
    if (!options.json)
      terminal.out(`${terminal.isTty ? '\r\u001b[K' : ''}${renderTrial(hiddenIn(trial, hide), layout)}`)
  }
  try {
    // The daemon may run the check of a `healthy::` resource at the same time.
    const run = isHealthCheck(typed.resource) ? runner(join(options.runDir, 'agents'), host.clock, true) : host.run
    return await tryContract(
      typed.bound,
      { ...host, run },
      {
        operations: typed.operations,
        unwanted: interruption.signal,
        acceptOutage: options.acceptOutage,
        interrupted: () => interruption.signal.aborted,
        onBegin: begin,
        onEnd: end,
      },
    )
  } finally {
    host.close()
    for (const note of notes) terminal.err(`tandem: ${hide(note)}\n`)
  }
}

function asJson(
  { resource, bound, operations }: TypedResource,
  output: string,
  verdict: ContractResult | undefined,
): string {
  const { startMs, stopMs, monitorMs } = bound.timeouts
  const about = {
    schema: 'tandem/agent-test/v1',
    resource: shownName(resource.name),
    kind: bound.kind,
    ...(bound.from === undefined ? {} : { from: bound.from }),
    limits: { startS: startMs / 1_000, stopS: stopMs / 1_000, monitorS: monitorMs / 1_000 },
    output,
  }
  const planned = { planned: stepsFor(bound, operations).map(({ action, rule, must }) => ({ action, rule, must })) }
  const tried = verdict && {
    keeps: verdict.endedBy === undefined && verdict.breaches.length === 0,
    ...(verdict.endedBy === undefined ? {} : { endedBy: verdict.endedBy }),
    left: verdict.left,
    steps: verdict.trials.map(({ step, tookMs, result, breach }) => ({
      ...step,
      tookMs: Math.round(tookMs * 10) / 10,
      result,
      ...(breach === undefined ? {} : { breach }),
    })),
  }
  return jsonText({ ...about, ...(tried ?? planned) })
}

const lead = 11
const columns = { step: 8, must: 23, took: 8 }

function renderPlan({ resource, bound, operations }: TypedResource, output: string, { width, color }: Layout): string {
  const c = createColors(color)
  const { startMs, stopMs, monitorMs } = bound.timeouts
  const limits = `start ${span(startMs / 1_000)}, stop ${span(stopMs / 1_000)}, monitor ${span(monitorMs / 1_000)}`
  const rows: readonly (readonly [string, string])[] = [
    ['resource', shownName(resource.name)],
    ['agent', kindText(bound.kind, bound.from)],
    ...(operations.check ? ([['check', operations.check.target.shown]] as const) : []),
    [
      'plan',
      `${stepsFor(bound, operations)
        .map(({ action }) => action)
        .join(', ')}; for real, on this host`,
    ],
    ...(bound.kind === 'address' || isHealthCheck(resource)
      ? []
      : ([
          ['limits', limits],
          ['output', output],
        ] as const)),
  ]
  const lines = rows.flatMap(([title, text]) =>
    wrap(text, width - lead).map((line, i) => `${c.dim((i === 0 ? title : '').padEnd(lead))}${line}`),
  )
  return `${lines.join('\n')}\n`
}

function headingOf({ color }: Layout): string {
  const heading = `${'step'.padEnd(columns.step)} ${'must'.padEnd(columns.must)} ${'took'.padStart(columns.took)}`
  return `\n${createColors(color).dim(heading)}\n`
}

/** The output of `--dry-run`: the steps that the test would run. */
function renderDryRun({ bound, operations }: TypedResource, { color }: Layout): string {
  const steps = stepsFor(bound, operations)
  const c = createColors(color)
  const heading = `${'step'.padEnd(columns.step)} must`
  return `${['', c.dim(heading), ...steps.map(step => opening(step).trimEnd()), '', 'nothing was done'].join('\n')}\n`
}

const opening = ({ action, must }: ContractStep): string =>
  `${action.padEnd(columns.step)} ${must.padEnd(columns.must)}`

/** The line of a step that is still running. */
const beginningOf = (step: ContractStep, { color }: Layout): string =>
  `${opening(step)} ${createColors(color).dim('...')}`

function renderTrial(trial: StepResult, { width, color }: Layout): string {
  const c = createColors(color)
  const word = trial.breach ? c.red('BREAKS') : c.green('ok')
  const room = width - opening(trial.step).length - columns.took - 10
  const said = clean(answerOf(trial))
  const rest = said.length <= room ? said : room < 12 ? '' : `${said.slice(0, room - 3)}...`
  const took = fineSpan(trial.tookMs).padStart(columns.took)
  const end = rest === '' ? '' : `${trial.breach ? ' ' : '     '}${c.dim(rest)}`
  return `${opening(trial.step)} ${took}  ${word}${end}\n`
}

/** What the agent answered: status, exit code, last line of output. */
function answerOf({ result, notCalled, ran }: StepResult): string {
  if (notCalled) return 'not called: already running'
  const last = ran.at(-1)
  const how = last?.end.by === 'exit' && last.end.code !== 0 ? `exit code ${last.end.code}` : ''
  const words =
    last && !/^(Result|SubState|ActiveState|LoadState)=/.test(lastLine(last.output)) ? lastLine(last.output) : ''
  const detail = [how, words && words !== result && `"${words}"`].filter(Boolean).join(', ')
  const status = result === 'done' || result === 'failed' ? '' : result
  return [status, detail].filter(Boolean).join(': ')
}

function renderVerdict({ breaches, endedBy, left, trials }: ContractResult, output: string, layout: Layout): string {
  const c = createColors(layout.color)
  if (endedBy === 'runs-already') return '\n'
  const told = trials.flatMap(({ step, breach }) => (breach ? ['', ...breachLines(step, breach, layout)] : []))
  const see =
    breaches.length > 0 && trials.some(({ ran }) => ran.length > 0) ? ['', c.dim(`complete output: ${output}`)] : []
  const still =
    left === 'stopped'
      ? []
      : [
          '',
          c.red(
            `the resource ${left === 'running' ? 'is still running' : 'might still be running'}: check it, and stop it by hand`,
          ),
        ]
  if (trials.every(({ step }) => step.action === 'check')) {
    const [text, paint] = breaches.length > 0 ? ['fails', c.red] : ['passes', c.green]
    return `${['', paint(`the check ${text} on this host`), ...told].join('\n')}\n`
  }
  const sentence =
    endedBy === 'cannot-tell'
      ? c.red('the agent breaks a rule: the first monitor gave no clear answer, so nothing was started')
      : breaches.length > 0
        ? c.red(`the agent breaks the rules in ${breaches.length} of ${trials.length} steps`)
        : endedBy === 'interrupted'
          ? c.yellow('interrupted: the resource is stopped, and the test is incomplete')
          : c.green('the agent follows the rules: start and stop can be repeated, and monitor reports the true state')
  const alarms = endedBy === 'cannot-tell' ? [] : still
  return `${['', sentence, ...told, ...see, ...alarms].join('\n')}\n`
}

function breachLines({ action, must }: ContractStep, { rule, why, fix }: Breach, { width, color }: Layout): string[] {
  const c = createColors(color)
  const indented = (title: string, text: string): string[] =>
    wrap(text, width - 8).map((line, i) => `  ${(i === 0 ? title : '').padEnd(5)} ${line}`)
  return [
    `${c.bold(rule)}${c.dim(`: ${action} must ${rule === 'in-time' ? 'end within its limit' : must}`)}`,
    ...indented('', why),
    ...indented('fix:', fix).map((line, i) => (i === 0 ? line.replace('fix:', c.green('fix:')) : line)),
  ]
}
