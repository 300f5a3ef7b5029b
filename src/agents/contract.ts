/**
 * Tests an agent with a real resource. A second start of a running resource must succeed, and a second stop of a stopped one too.
 * After each step monitor must report the right status.
 * Each step runs exactly as tandemd would run it, with the same time limit.
 */

import { seconds } from '../common/duration.ts'
import type { Outcome } from '../common/types.ts'
import type { Operations } from '../config/operations.ts'
import { ownMs } from '../system/clock.ts'
import { explain, lastLine, type Ran } from '../system/ran.ts'
import type { RunRequest } from '../system/runner.ts'
import type { Bound, Kind } from './base/agent.ts'
import type { Host } from './base/host.ts'
import { failed, type Seen } from './base/results.ts'
import { runCheck, untilWorks } from './check/check.ts'
import { statusForms } from './scripts/scriptStatus.ts'
import { limitOf } from './scripts/scripts.ts'

/**
 * The rules that an agent must follow to pass the test. `in-time` applies to every step of the test, `status-form` to every status
 * check, and each other rule to one entry of `steps`. `stopped-at-first` is never reported as broken, because it is not the agent's
 * fault if the resource was running before the test.
 */
export type ContractRule =
  | 'stopped-at-first'
  | 'start'
  | 'check-passes'
  | 'start-twice'
  | 'running-after-start'
  | 'stop'
  | 'stop-twice'
  | 'stopped-after-stop'
  | 'in-time'
  | 'status-form'

type AgentRule = Exclude<ContractRule, 'check-passes'>

export interface ContractStep {
  readonly action: 'start' | 'stop' | 'monitor' | 'check'
  readonly rule: Exclude<ContractRule, 'in-time' | 'status-form'>
  /** The expected result, as the end of a sentence: "succeed" gives "start must succeed". */
  readonly must: string
}

interface AgentStep extends ContractStep {
  readonly action: 'start' | 'stop' | 'monitor'
  readonly rule: Exclude<ContractStep['rule'], 'check-passes'>
}

export const steps: readonly AgentStep[] = [
  { action: 'monitor', rule: 'stopped-at-first', must: 'say that it is stopped' },
  { action: 'start', rule: 'start', must: 'succeed' },
  { action: 'start', rule: 'start-twice', must: 'succeed once more' },
  { action: 'monitor', rule: 'running-after-start', must: 'say that it is running' },
  { action: 'stop', rule: 'stop', must: 'succeed' },
  { action: 'stop', rule: 'stop-twice', must: 'succeed once more' },
  { action: 'monitor', rule: 'stopped-after-stop', must: 'say that it is stopped' },
]

const checkStep: ContractStep = { action: 'check', rule: 'check-passes', must: 'pass' }
const isForAgent = (step: ContractStep): step is AgentStep => step !== checkStep

/** The steps for a resource with these settings of agents.ini. `healthy::` has nothing to start or stop. */
export function stepsFor({ kind }: Pick<Bound, 'kind'>, operations: Operations | undefined): readonly ContractStep[] {
  if (operations?.check === undefined) return steps
  return kind === 'healthy' ? [checkStep] : steps.flatMap(step => (step.rule === 'start' ? [step, checkStep] : step))
}

/** A broken rule: what happened, and what to change in the agent. */
export interface Breach {
  readonly rule: ContractRule
  readonly why: string
  readonly fix: string
}

export interface StepResult {
  readonly step: ContractStep
  readonly tookMs: number
  /** The result of the step, as tandemd would interpret it. */
  readonly result: 'done' | 'failed' | Seen['status']
  /** The programs that ran in this step, oldest first; none for an address. */
  readonly ran: readonly Ran[]
  /** True if Tandem skipped the call of the script with `start`, because the resource was already running. */
  readonly notCalled: boolean
  readonly breach: Breach | undefined
}

export interface ContractResult {
  readonly trials: readonly StepResult[]
  readonly breaches: readonly Breach[]
  /** Why the test ended early; undefined if it is complete. With `runs-already` and `cannot-tell`, nothing was started. */
  readonly endedBy: 'runs-already' | 'cannot-tell' | 'interrupted' | undefined
  /** The status after the last step. */
  readonly left: Seen['status']
}

export interface TryOptions {
  /** Test the resource even if it runs now: it will be stopped. */
  readonly acceptOutage?: boolean
  /** The settings of agents.ini, for the check that they may have. */
  readonly operations?: Operations
  /** Ends the wait for that check. */
  readonly unwanted?: AbortSignal
  onBegin?(step: ContractStep): void
  onEnd?(trial: StepResult): void
  /** Returns true if the operator has interrupted the test. The test then only stops the resource, if it has started it. */
  interrupted?(): boolean
}

/** The lifetime of a service address that the test adds. If the test is killed, the kernel removes the address after this time. */
const holdMs = 8_000

/**
 * Runs the steps of the test; the last ones stop the resource. If the resource is running before the test, changes nothing unless
 * `acceptOutage` is set. Never throws.
 */
export async function tryContract(bound: Bound, host: Host, options: TryOptions = {}): Promise<ContractResult> {
  const trials: StepResult[] = []
  const perform = async (step: ContractStep): Promise<StepResult> => {
    options.onBegin?.(step)
    const trial = await (isForAgent(step) ? tryStep(step, bound, host) : tryCheck(bound, host, options, trials))
    trials.push(trial)
    options.onEnd?.(trial)
    return trial
  }
  const verdict = (endedBy?: ContractResult['endedBy']): ContractResult => ({
    trials,
    breaches: trials.flatMap(({ breach }) => breach ?? []),
    endedBy,
    left: bound.kind === 'healthy' ? 'stopped' : lookOf(trials.findLast(({ step }) => step.action === 'monitor')),
  })
  const [look, ...rest] = stepsFor(bound, options.operations) as [ContractStep, ...ContractStep[]]
  const first = await perform(look)
  if (first.result === 'unknown') return verdict('cannot-tell')
  if (first.result === 'running' && !options.acceptOutage) return verdict('runs-already')
  if (options.interrupted?.()) return verdict('interrupted')
  let fails = false
  let skipped = false
  for (const step of rest) {
    const running = step === checkStep || step.rule === 'start-twice' || step.rule === 'running-after-start'
    if (running && fails) continue // after a failed start, only test stop
    if (running && options.interrupted?.()) {
      skipped = true
      continue
    }
    const trial = await perform(step)
    if (step === checkStep && options.interrupted?.()) skipped = true
    if (step.rule === 'start') fails = trial.result === 'failed'
  }
  return verdict(skipped ? 'interrupted' : undefined)
}

const lookOf = (trial: StepResult | undefined): Seen['status'] =>
  trial?.result === 'running' || trial?.result === 'stopped' ? trial.result : 'unknown'

/** After a start, waits for the check as tandemd would. Without one, runs it once. */
async function tryCheck(
  bound: Bound,
  host: Host,
  { operations, unwanted }: TryOptions,
  earlier: readonly StepResult[],
): Promise<StepResult> {
  const fromMs = host.clock.nowMs()
  const start = earlier.find(({ step }) => step.rule === 'start')
  const outcome =
    start && (await untilWorks(bound, operations!, host, { beganMs: ownMs(host.clock) - start.tookMs, unwanted }))
  const why = outcome
    ? outcome.ok
      ? undefined
      : outcome.why
    : await runCheck(operations!.check!, bound.resource, host)
  const fix = `repair the service, or correct the line "check" for ${bound.resource} in agents.ini`
  return {
    step: checkStep,
    tookMs: host.clock.nowMs() - fromMs,
    result: why === undefined ? 'done' : 'failed',
    ran: [],
    notCalled: false,
    breach: why === undefined ? undefined : { rule: 'check-passes', why, fix },
  }
}

async function tryStep(step: AgentStep, bound: Bound, host: Host): Promise<StepResult> {
  const ran: { readonly request: RunRequest; readonly ended: Ran }[] = []
  const watched: Host = {
    ...host,
    async run(request) {
      const ended = await host.run(request)
      ran.push({ request, ended })
      return ended
    },
  }
  const beganMs = host.clock.nowMs()
  const got = await host.alone(bound.resource, () => operate(step, bound, watched))
  const tookMs = host.clock.nowMs() - beganMs
  const result = 'status' in got ? got.status : got.ok ? 'done' : 'failed'
  const programs = ran.map(({ ended }) => ended)
  const late = ran.find(({ ended }) => ended.end.by === 'timeout')
  const told = 'status' in got || !got.ok ? got.why : undefined
  const action = late?.request.action ?? step.action
  const slow = programs.length === 0 && tookMs > limitOf(bound.timeouts, step.action)
  const rule = late || slow ? 'in-time' : brokenBy(step, result)
  const why = late ? explain(late.ended) : slow ? `${step.action} took ${seconds(tookMs)}` : told
  return {
    step,
    tookMs,
    result,
    ran: programs,
    notCalled:
      step.rule === 'start-twice' && programs.length > 0 && ran.every(({ request }) => request.action !== 'start'),
    breach: rule && { rule, ...adviceFor(rule, { action, result, why, bound, ran: programs }) },
  }
}

async function operate({ action }: ContractStep, bound: Bound, host: Host): Promise<Outcome | Seen> {
  try {
    if (action === 'monitor') return await bound.monitor(host)
    if (action === 'stop') return await bound.stop(host)
    return await bound.start(host, { holdUntilMs: host.clock.nowMs() + holdMs })
  } catch (error) {
    const why = (error as Error).message
    return action === 'monitor' ? { status: 'unknown', why } : failed(why)
  }
}

/** Returns the rule that the result of a step breaks, if any. The first status check may report running or stopped. */
function brokenBy({ action, rule }: AgentStep, result: StepResult['result']): AgentRule | undefined {
  if (action !== 'monitor') return result === 'done' ? undefined : rule
  if (result === 'unknown') return 'status-form'
  const right = rule === 'running-after-start' ? 'running' : 'stopped'
  return result === right || rule === 'stopped-at-first' ? undefined : rule
}

/** Advice for the operator: what the status check of a built-in agent must report for a running and for a stopped resource. */
const builtinForm = {
  running: 'monitor must report that it is running',
  stopped: 'monitor must report that it is stopped',
}

/**
 * Advice for the operator: how a script, an OCF agent or a systemd unit must report a running and a stopped resource. The code that
 * interprets these reports is in scripts.ts, ocf.ts and systemd.ts.
 */
const forms: Readonly<Partial<Record<Kind, typeof builtinForm>>> = {
  ...statusForms,
  ocf: {
    running: 'monitor must end with exit code 0 (8 when promoted)',
    stopped: 'monitor must end with exit code 7',
  },
  systemd: {
    running: 'ActiveState must be active when systemctl start returns; check Type= of the unit',
    stopped: 'ActiveState must be inactive or failed when systemctl stop returns',
  },
}

const correct = 'remove the reported cause, or correct the arguments of the resource, and test again'

interface BrokenStep {
  /** The operation that broke the rule. In a start step this may be `monitor`: an agent may check the status first. */
  readonly action: string
  readonly result: StepResult['result']
  /** The reason that the agent gave. */
  readonly why: string | undefined
  readonly bound: Bound
  readonly ran: readonly Ran[]
}

function adviceFor(rule: AgentRule, broken: BrokenStep): { readonly why: string; readonly fix: string } {
  const { action, result, bound, why } = broken
  const form = forms[bound.kind] ?? builtinForm
  const said = why ?? monitorSaid(broken)
  const programs = broken.ran.length > 0
  switch (rule) {
    case 'in-time':
      return { why: said, fix: `find out why ${action} hangs, or set a longer ${action}_timeout in agents.ini` }
    case 'status-form':
      return {
        why: `${said}; that is neither running nor stopped`,
        fix: `while the resource runs, ${form.running}; otherwise ${form.stopped}`,
      }
    case 'stopped-at-first':
    case 'stopped-after-stop':
      return {
        why: `${said}; that counts as ${result}`,
        fix: `${form.stopped}; if the resource still runs, stop must wait until it has ended`,
      }
    case 'running-after-start':
      return {
        why: `${said}; that counts as ${result}`,
        fix: `${form.running}; if the resource does not run yet, start must wait until it does`,
      }
    case 'start':
      if (!programs) return { why: said, fix: correct }
      return { why: said, fix: 'start must end with exit code 0 as soon as the service works' }
    case 'start-twice':
      return { why: said, fix: 'if the resource already runs, start must change nothing and succeed (exit code 0)' }
    case 'stop':
      if (!programs) return { why: said, fix: correct }
      return { why: said, fix: 'stop must end with exit code 0 as soon as all processes of the service have ended' }
    case 'stop-twice':
      return { why: said, fix: 'if the resource is already stopped, stop must succeed (exit code 0)' }
  }
}

function monitorSaid({ ran, action, result }: BrokenStep): string {
  const last = ran.at(-1)
  if (!last) return `${action} reported ${result}`
  return last.end.by === 'exit' && lastLine(last.output) === '' ? `${explain(last)}, it printed nothing` : explain(last)
}
