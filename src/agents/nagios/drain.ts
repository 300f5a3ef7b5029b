/**
 * Lets the daemon finish its notifications before a stop. The daemon records a notification as sent when it starts the command,
 * and a stop kills that command. So the drain switches the active checks off, and waits until the daemon runs no more jobs.
 *
 * The daemon saves these switches in its state file, and the next daemon would start without checks. So the drain first writes
 * the file STATE-FILE.drain, which says which checks were on. This file moves with the state, and `resumeChecks` uses it on any node.
 */

import { exactSpan } from '../../common/duration.ts'
import { explain, lastLine, type Ran } from '../../system/ran.ts'
import type { Host } from '../base/host.ts'
import { type PerlRequest, runPerl } from '../base/perl.ts'
import program from './drain.pl' with { type: 'text' }
import type { MainConfig } from './mainConfig.ts'

/** Time limit for the daemon to answer or to obey a command, in seconds. A save of 10 000 services takes a quarter of a second. */
const obeyWithinS = 5

function runStep(host: Host, request: PerlRequest, step: string, config: MainConfig, limitMs?: number): Promise<Ran> {
  const { stateFile = '', commandFile = '', querySockets } = config
  const args = [step, String(obeyWithinS), stateFile, commandFile, ...querySockets]
  return runPerl(host, { ...request, ...config.account }, program, args, limitMs)
}

const whyFailed = (ran: Ran, command: string): string =>
  (ran.end.by === 'exit' && lastLine(ran.output)) || explain({ ...ran, command })

/**
 * Switches the checks off and waits until the daemon is idle, for at most `notification_timeout` and `request.withinMs`. Never
 * fails, because the stop must follow in any case; it logs why a drain was incomplete.
 *
 * @returns whether checks may be off now. Then `resumeChecks` must follow the stop.
 */
export async function drain(host: Host, request: PerlRequest, config: MainConfig): Promise<boolean> {
  if (config.stateFile === undefined || config.commandFile === undefined) return false // `warnings.ts` reports both
  const ran = await runStep(host, request, 'drain', config, config.notificationTimeoutMs)
  if (ran.ok) return lastLine(ran.output) !== 'no daemon'
  const why = request.cancel?.aborted
    ? 'this node is cut off'
    : ran.end.by === 'timeout' && lastLine(ran.output) === 'waiting'
      ? `checks or notifications still run after ${exactSpan(ran.end.afterMs)}`
      : whyFailed(ran, 'the drain')
  host.note(`${request.resource}: the stop may cut off a notification that is being sent, because ${why}`)
  return true
}

/**
 * Switches on the checks that a drain has switched off, if any: by commands if the daemon runs, otherwise in its state file.
 *
 * @returns why that failed, or undefined.
 */
export async function resumeChecks(
  host: Host,
  request: PerlRequest,
  config: MainConfig,
  daemon: 'running' | 'stopped',
): Promise<string | undefined> {
  if (config.stateFile === undefined) return undefined
  const ran = await runStep(host, request, `resume-${daemon}`, config)
  if (!ran.ok) {
    const text = `the checks that a drain has switched off cannot be switched on: ${whyFailed(ran, 'perl')}`
    // That would be the same on each node, and the daemon would never run again.
    if (!ran.output.includes('Permission denied')) return text
    host.note(`${request.resource}: ${text}; give ${config.path} to root, or to the account of the daemon`)
  }
  if (request.action === 'start' && lastLine(ran.output) === 'resumed')
    host.note(`${request.resource}: switched the checks on again, because the last stop was interrupted`)
  return undefined
}
