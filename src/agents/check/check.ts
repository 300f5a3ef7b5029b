/** Runs the check that agents.ini has for a resource: once, or after a start until the resource works. */

import { exactSpan, seconds } from '../../common/duration.ts'
import { withoutSecrets } from '../../common/secretText.ts'
import type { Outcome } from '../../common/types.ts'
import { clean } from '../../common/untrustedText.ts'
import type { Check, CheckCommand } from '../../config/check.ts'
import { withoutArguments } from '../../config/hider.ts'
import type { Operations } from '../../config/operations.ts'
import type { Finding, Wording } from '../../protocol/status.ts'
import { type Clock, ownMs, ownTime } from '../../system/clock.ts'
import { pathOf } from '../../system/program.ts'
import { explain, type Ran } from '../../system/ran.ts'
import type { Bound } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { done, failed, refusalLine, thenCheck } from '../base/results.ts'
import { type AtEnd, type CheckFailure, inTime } from './inTime.ts'
import { askPort } from './network.ts'
import { askPage, letInAdvice, notLetIn } from './page.ts'

/** What a check has found that no restart would cure. */
export type Remark = Pick<Finding, 'level' | 'text'>

/**
 * Returns why the check fails, in one line that begins with the check; undefined if it passes. Never rejects. A server that turns the
 * check away gives a `Wording`. That is no failure: its clients may be served, and a restart would not cure it.
 * @param onRemarks gets the lines `tandem-warning: TEXT` and `tandem-error: TEXT` of a command that has passed, or undefined.
 */
export async function tryCheck(
  check: Check,
  resource: string,
  host: Host,
  cancel?: AbortSignal,
  onRemarks?: (remarks: readonly Remark[] | undefined) => void,
): Promise<string | Wording | undefined> {
  const answer = await ask(check, resource, host, cancel)
  onRemarks?.('remarks' in answer ? (answer.remarks as Remark[]) : undefined)
  if (!('failure' in answer)) return undefined
  const why = withoutSecrets(clean(`${check.target.shown}: ${answer.failure}`))
  if (!('isRefusal' in answer)) return why
  const ofCommand = thenCheck('let the check in at the service, or correct the check')
  return { text: why, ...(check.target.by === 'command' ? ofCommand : letInAdvice('agents.ini')) }
}

/** For an operator who tries the check: a refusal counts as a failure. */
export async function runCheck(...args: Parameters<typeof tryCheck>): Promise<string | undefined> {
  const found = await tryCheck(...args)
  return typeof found === 'object' ? found.text : found
}

const mostRemarks = 10

/** `inTime` sets the limit of a command. This one is never reached. */
const noLimitMs = 2 ** 31 - 1

async function ask(check: Check, resource: string, host: Host, cancel?: AbortSignal): Promise<object | CheckFailure> {
  const { target, timeoutMs, certificate, status, text, user } = check
  if (target.by === 'tcp') return askPort(target.host, target.port, { timeoutMs, cancel })
  if (target.by === 'http') {
    const request = { url: new URL(target.url), timeoutMs, cancel, certificate, certificateKey: 'check_certificate' }
    // Not 429: some servers answer their health checks with it while they do not serve.
    return (
      (await askPage(host, { ...request, name: check.host }, { status, below: 400, text, refusals: notLetIn })) ?? {}
    )
  }
  const run = async (atEnd: AtEnd): Promise<object> => {
    const ended = new AbortController()
    atEnd(() => ended.abort())
    const ran = await host.run({
      resource: `${resource}.check`, // the monitor of the agent may run at the same time, and has an output of its own
      action: 'monitor',
      file: pathOf(target.program),
      args: target.args,
      timeoutMs: noLimitMs,
      graceMs: 0,
      cancel: ended.signal,
      leavesNothing: true,
      isParsed: true, // its own arguments are hidden first, and whole
      user,
    })
    if (!ran.ok) return { failure: whyFailed(target, ran, resource) }
    const refusal = refusalLine.exec(ran.output)?.[1]
    if (refusal !== undefined) return { failure: withoutArguments(refusal, target.args, resource), isRefusal: true }
    const lines = [...withoutArguments(ran.output, target.args, resource).matchAll(/^tandem-(warning|error): (.+)$/gm)]
    return {
      remarks: lines
        .slice(0, mostRemarks)
        .map(([, level, text = '']) => ({ level, text: withoutSecrets(clean(text)) })),
    }
  }
  return inTime(run, timeoutMs, `no end within ${exactSpan(timeoutMs)}`, cancel)
}

/** What a command of agents.ini has done for a resource or group, without its arguments and the passwords among them. */
export function whyFailed({ program, args, shown }: CheckCommand, ran: Ran, about: string): string {
  const output = withoutArguments(ran.output, args, about)
  const why = explain({ ...ran, command: '', output }).slice(': '.length)
  return why.replaceAll(program, () => shown)
}

/** While a start waits for its check, the agent is asked this often whether the resource has stopped. */
const agentEveryMs = 3_000

export interface Waiting {
  /** When the start began, in `ownTime`. */
  readonly beganMs: number
  /** Aborted when the resource is to stop anyway. The wait then ends without a failure. */
  readonly unwanted?: AbortSignal | undefined
}

/** After the agent has started a resource: waits until its check has passed `rise` times in a row, within the time limit of the start. */
export async function untilWorks(
  bound: Bound,
  { check, monitorIntervalMs }: Operations,
  host: Host,
  { beganMs, unwanted }: Waiting,
): Promise<Outcome> {
  if (check === undefined) return done
  const { clock } = host
  const limitMs = bound.timeouts.startMs
  const everyMs = monitorIntervalMs === 'off' ? 1_000 : monitorIntervalMs
  let askedAtMs = ownMs(clock)
  for (let passes = 0; ;) {
    const why = await tryCheck(check, bound.resource, host, unwanted)
    if (typeof why === 'object') return done // the server answers; the regular checks show the refusal
    passes = why === undefined ? passes + 1 : 0
    if (passes >= check.rise || unwanted?.aborted) return done
    const tookMs = ownMs(clock) - beganMs
    if (tookMs >= limitMs) {
      const state = why ?? `it has passed ${passes} of ${check.rise} times`
      return failed(`its check has not passed within the time limit of the start (${seconds(limitMs)}): ${state}`)
    }
    if (why !== undefined && !bound.address && ownMs(clock) - askedAtMs >= agentEveryMs) {
      const { status, blind } = await bound.monitor(host)
      if (status === 'stopped' && !blind) return failed(`it stopped before its check had passed: ${why}`)
      askedAtMs = ownMs(clock)
    }
    // Clients wait, and most services answer soon after their start. So a failed attempt is repeated quickly.
    const waitMs = why === undefined ? everyMs : Math.min(everyMs, 1_000, Math.max(100, tookMs / 10))
    await rest(clock, Math.min(waitMs, limitMs - tookMs), unwanted)
    if (unwanted?.aborted) return done
  }
}

const rest = (clock: Clock, ms: number, unwanted: AbortSignal | undefined): Promise<void> =>
  new Promise(resolve => {
    function end(): void {
      cancel()
      unwanted?.removeEventListener('abort', end)
      resolve()
    }
    const cancel = ownTime(clock).after(unwanted?.aborted ? 0 : ms, end)
    unwanted?.addEventListener('abort', end)
  })
