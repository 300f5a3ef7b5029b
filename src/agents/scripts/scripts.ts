/** Resources that a script starts: a script in resource.d, as for Heartbeat, or an init script (LSB). */

import { basename } from 'node:path'
import { justType } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Outcome } from '../../common/types.ts'
import { clean } from '../../common/untrustedText.ts'
import { beginningOf } from '../../system/program.ts'
import { explain, type Ran } from '../../system/ran.ts'
import { whyNotAsRoot } from '../../system/rootPrograms.ts'
import {
  type BindContext,
  type Bound,
  type LastStop,
  neverStops,
  scriptTimeouts,
  type Timeouts,
  timeoutsFor,
} from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { done, type Hindrance, refusalLine, type Seen, startsAtBoot, thenCheck } from '../base/results.ts'

export type ScriptAction = 'start' | 'stop' | 'monitor' | 'validate-all'

export interface Script {
  readonly resource: string
  readonly file: string
  readonly timeouts: Timeouts
  args(action: ScriptAction): readonly string[]
  env(action: ScriptAction): Readonly<Record<string, string>>
}

/** Heartbeat called its scripts like this: first the arguments, then `start`, `stop` or `status`. */
function heartbeatScript(
  file: string,
  args: readonly string[],
  context: BindContext,
  more: Readonly<Record<string, string>> = {},
): Script {
  const environment = { ...heartbeatEnvironment(context), ...more }
  return {
    resource: context.resource,
    file,
    timeouts: timeoutsFor(scriptTimeouts, context),
    args: action => [...args, action === 'monitor' ? 'status' : action],
    env: () => environment,
  }
}

/** Asks for the status first, as Heartbeat did: many scripts fail to start a service that runs already. */
async function startUnlessRunning(
  host: Host,
  script: Script,
  judge: (ran: Ran) => Seen,
  why?: (ran: Ran) => string,
): Promise<Outcome> {
  const before = await askStatus(host, script, judge)
  return before.status === 'running' ? done : outcomeOf(await runScript(host, script, 'start'), why)
}

/** Calls the script with `status`. Skips the call if its text shows that it does not know `status`: it might start the service. */
async function askStatus(host: Host, script: Script, judge: (ran: Ran) => Seen): Promise<Seen> {
  const noStatus: Seen = { status: 'unknown', why: `${script.file} does not know the argument "status"`, blind: true }
  if (lacksStatus(beginningOf(script.file))) return noStatus
  const ran = await runScript(host, script, 'monitor')
  return ran.end.by === 'exit' && showsUsage(ran.output) ? noStatus : judge(ran)
}

export const showsUsage = (output: string): boolean => follows(output, /^[^\w\n\r]*usage\b/im, /\bstart\b/i)

/** One pattern with `.*` between the two would search the rest again after each match of the first. */
function follows(text: string, first: RegExp, second: RegExp): boolean {
  const found = first.exec(text)
  return found !== null && second.test(text.slice(found.index + found[0].length))
}

/**
 * Whether the text of a shell script proves that the script does not know the argument `status`: the text does not contain the
 * word, and the script passes its arguments to no other program or file. False if that is not certain.
 */
export function lacksStatus(text: string): boolean {
  const [shebang = '', ...lines] = text.split('\n')
  if (!/^#!.*\b(ba|da|k)?sh\b/.test(shebang)) return false
  const code = lines.filter(line => !/^\s*#/.test(line)).join('\n')
  // To see whether the script passes arguments on, ignore code that only tests or prints them, such as `case "$1" in` or `echo $1`.
  const rest = code.replace(/\bcase\s+\S+\s+in\b|\[\s[^\]\n]*\]|\b(echo|printf|logger)\b[^;&|\n]*/g, '')
  const includesFiles = /^[ \t]*(\.|source)\s/m.test(code)
  return !/status/i.test(code) && !/\$\{?[@*1-9]/.test(rest) && !(includesFiles && !/\bcase\b|\[\s/.test(code))
}

/** Whether a script may also hold a disk, of which its `status` might say nothing. */
export const mayHoldStorage = (file: string): boolean =>
  /mount|secondary|[vl][gv]change|zpool|\bzfs\b|mdadm|cryptsetup|iscsi|losetup/i.test(
    beginningOf(file).replace(/^\s*#.*$/gm, ''),
  )

export function runScript(host: Host, script: Script, action: ScriptAction): Promise<Ran> {
  return host.run({
    resource: script.resource,
    action,
    file: script.file,
    args: script.args(action),
    env: script.env(action),
    timeoutMs: limitOf(script.timeouts, action),
    mayStay: action === 'start',
    ...(action === 'start' && { hasStartGroup: true }),
  })
}

/** How the program bin/last-resort runs the script to stop the resource after the manager has died. */
export function lastStopOf({ file, timeouts, args, env }: Script, script = file): LastStop {
  const unsafe = whyNotAsRoot(script)
  if (unsafe !== undefined) return neverStops(unsafe)
  return { by: 'program', file, args: args('stop'), env: env('stop'), limitMs: timeouts.stopMs }
}

export const limitOf = ({ startMs, stopMs, monitorMs }: Timeouts, action: ScriptAction): number =>
  ({ start: startMs, stop: stopMs, monitor: monitorMs, 'validate-all': monitorMs })[action]

export function outcomeOf(ran: Ran, why: (ran: Ran) => string = explain): Outcome {
  return ran.ok ? done : { ok: false, why: why(ran), ...(ran.end.by === 'exit' && { hasExited: true }) }
}

/** The environment that Heartbeat 3.0.6 gave to its scripts, without the variables that described its network messages. */
function heartbeatEnvironment({ node, configDir, directives }: BindContext): Record<string, string> {
  const env: Record<string, string> = {}
  for (const [name, value] of directives) {
    if (/^[A-Za-z_][A-Za-z0-9_]*$/.test(name)) env[`HA_${name}`] = value
  }
  const binaries = '/usr/libexec/heartbeat'
  return {
    ...env,
    HA_CURHOST: node,
    HA_DIR: configDir,
    HA_RCDIR: `${configDir}/rc.d`,
    HA_RESOURCEDIR: `${configDir}/resource.d`,
    HA_FUNCS: `${configDir}/shellfuncs`,
    HA_BIN: binaries,
    HA_FIFO: '/var/lib/heartbeat/fifo',
    HA_LOGFILE: directives.get('logfile') ?? '',
    HA_DEBUGLOG: directives.get('debugfile') ?? '',
    HA_LOGFACILITY: directives.get('logfacility') ?? '',
    HA_LOGD: directives.get('use_logd') ?? 'no',
    HA_DATEFMT: '%Y/%m/%d_%T ',
    HA_DOCDIR: '/usr/share/doc/heartbeat',
    OCF_ROOT: '/usr/lib/ocf',
    OCF_AGENTS: '/usr/lib/ocf/resource.d/',
    PATH: `${binaries}:/usr/share/heartbeat:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
  }
}

/** An init script (LSB core specification, "Init Script Actions"). Arguments, if any, come first, as with Heartbeat. */
export function lsb(file: string, args: readonly string[], context: BindContext): Bound {
  // Without this variable, Debian's init scripts hand the start over to systemd, which might later kill the service on its own.
  const script = heartbeatScript(file, args, context, { SYSTEMCTL_SKIP_REDIRECT: '1' })
  return {
    resource: context.resource,
    kind: 'lsb',
    from: file,
    timeouts: script.timeouts,
    lastStop: () => lastStopOf(script),
    start: host => startUnlessRunning(host, script, judgeByCode, explainLsb),
    async stop(host) {
      const ran = await runScript(host, script, 'stop')
      // Exit code 7 means "not running". Some scripts return it from `stop` if the service was already stopped, which is a success.
      if (ran.end.by === 'exit' && ran.end.code === 7) return { ok: true }
      return outcomeOf(ran, explainLsb)
    },
    monitor: host => askStatus(host, script, judgeByCode),
    ready: host => notAtBoot(host, context.resource, basename(file)),
  }
}

/** Warns if a link in a run level starts the service at boot. Systemd uses the links of run level 5. */
async function notAtBoot(host: Host, resource: string, name: string): Promise<readonly Hindrance[]> {
  const args = ['/etc/rc2.d', '/etc/rc3.d', '/etc/rc5.d', '-name', `S[0-9][0-9]${name}`]
  const { output } = await host.run({ resource, action: 'ready', file: 'find', args, timeoutMs: 5_000 })
  const link = output.split('\n').find(line => line.startsWith('/etc/rc') && line.endsWith(name))
  return link === undefined
    ? []
    : [
        startsAtBoot(
          `${link} starts ${name} at boot, but only Tandem may start it`,
          justType(`update-rc.d ${shellWord(name)} disable`),
        ),
      ]
}

/** The meaning of an init script's exit codes for `status`. Any other code means that the status is unknown. */
const statusCodes: Readonly<Record<number, Seen>> = {
  0: { status: 'running' },
  1: { status: 'stopped', why: 'not running, but its pid file still exists' },
  2: { status: 'stopped', why: 'not running, but its lock file still exists' },
  3: { status: 'stopped', plain: true },
}

export function judgeByCode(ran: Ran): Seen {
  const known = ran.end.by === 'exit' ? statusCodes[ran.end.code] : undefined
  return known ?? { status: 'unknown', why: explainLsb(ran) }
}

/** The meaning of an init script's exit codes for `start` and `stop`. */
const actionCodes: Readonly<Record<number, string>> = {
  2: 'invalid arguments',
  3: 'not implemented',
  4: 'insufficient rights',
  5: 'program is not installed',
  6: 'program is not configured',
  7: 'program is not running',
}

function explainLsb(ran: Ran): string {
  const meaning = ran.end.by === 'exit' ? actionCodes[ran.end.code] : undefined
  return meaning ? `${explain(ran)} (${meaning})` : explain(ran)
}

/** A script of Heartbeat's resource.d. */
export function resourceD(file: string, args: readonly string[], context: BindContext): Bound {
  const script = heartbeatScript(file, args, context)
  // A shell names the script in its error messages, and that path may contain "OK" or "running".
  const judge = (ran: Ran): Seen => judgeByText({ ...ran, output: ran.output.replaceAll(`${file}:`, '') })
  return {
    resource: context.resource,
    kind: 'resource.d',
    from: file,
    timeouts: script.timeouts,
    lastStop: () => lastStopOf(script),
    start: host => startUnlessRunning(host, script, judge),
    async stop(host) {
      return outcomeOf(await runScript(host, script, 'stop'))
    },
    monitor: host => askStatus(host, script, judge),
  }
}

/** Reads the status from the printed text and ignores the exit code, as ResourceManager of Heartbeat 3.0.6 did. */
export function judgeByText(ran: Ran): Seen {
  if (ran.end.by !== 'exit') return { status: 'unknown', why: explain(ran) }
  const output = ran.output.replace(refusalLine, '')
  const why = refusalLine.exec(ran.output)?.[1]
  if (follows(output, /not /i, /[Rr]unning/)) return { status: 'stopped', plain: true }
  if (/[Rr]unning/.test(output) || output.includes('OK'))
    return { status: 'running', ...(why && { why: clean(why), advice: thenCheck('correct that on each node') }) }
  return { status: 'stopped', ...(/\b(stopped|inactive|down|dead)\b/i.test(output) && { plain: true }) }
}
