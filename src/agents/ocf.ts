/** OCF resource agents: how haresources names them, how they are called, and what their exit codes mean. */
import { type BindContext, type Bound, scriptTimeouts, timeoutsFor } from './agent.ts'
import { done, explain, type Ran, type ResourceProblem, type Seen } from './results.ts'
import { type Action, lastStopOf, limitOf, outcomeOf, runScript, type Script } from './scripts.ts'

export const ocfRoot = '/usr/lib/ocf'

export interface OcfAgent {
  readonly provider: string
  readonly type: string
  readonly parameters: Readonly<Record<string, string>>
}

export const ocfPath = ({ provider, type }: Pick<OcfAgent, 'provider' | 'type'>): string =>
  `${ocfRoot}/resource.d/${provider}/${type}`

/** Reads `ocf::PROVIDER:TYPE::NAME=VALUE...`; the provider is `heartbeat` if left out. */
export function parseOcf([name = '', ...pairs]: readonly string[]): OcfAgent | ResourceProblem {
  const match = /^(?:([A-Za-z0-9_.-]+):)?([A-Za-z0-9_-][A-Za-z0-9_.-]*)$/.exec(name)
  if (!match) return { problem: `"${name}" is not PROVIDER:TYPE, as in ocf::heartbeat:Filesystem::device=/dev/sdb1` }
  const parameters: Record<string, string> = {}
  for (const pair of pairs) {
    const at = pair.indexOf('=')
    const key = pair.slice(0, at)
    if (at < 1 || !/^[A-Za-z_][A-Za-z0-9_]*$/.test(key)) return { problem: `"${pair}" is not NAME=VALUE` }
    parameters[key] = pair.slice(at + 1)
  }
  return { provider: match[1] ?? 'heartbeat', type: match[2]!, parameters }
}

/** An OCF resource agent, API 1.0 or 1.1. */
export function ocf(agent: OcfAgent, context: BindContext): Bound {
  const timeouts = timeoutsFor(scriptTimeouts, context)
  const script: Script = {
    resource: context.resource,
    file: ocfPath(agent),
    timeouts,
    args: action => [action],
    env: action => ocfEnvironment(agent, context, action, limitOf(timeouts, action)),
  }
  /** The last start was refused, because something that the agent needs is not installed. */
  let refused = false
  return {
    resource: context.resource,
    kind: 'ocf',
    from: script.file,
    timeouts,
    lastStop: () => lastStopOf(script),
    async start(host) {
      const ran = await runScript(host, script, 'start')
      refused = isRefusal(ran)
      return outcomeOf(ran, explainOcf)
    },
    async stop(host) {
      const ran = await runScript(host, script, 'stop')
      // An agent that refused the start, because a program is missing, may refuse the stop too. That counts as stopped: a failed
      // stop would keep the group from starting on the other nodes, which may have the program.
      return refused && isRefusal(ran) ? done : outcomeOf(ran, explainOcf)
    },
    async monitor(host) {
      return judgeOcf(await runScript(host, script, 'monitor'))
    },
  }
}

const isRefusal = ({ end }: Ran): boolean => end.by === 'exit' && end.code === 5

/** Variables that some agents need to work with Tandem, by agent type. Parameters in haresources replace them. */
const needed: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  // By default, the monitor of Delay waits 30 s, which is longer than the time limit of a monitor.
  Delay: { OCF_RESKEY_mondelay: '0' },
  // The stop of IPsrcaddr expects only one primary address on the interface: that of the host. Service addresses have the mask
  // /32, which makes them primary too. So this command runs `ip` and hides them. Its Perl code has no blanks, because the agent
  // splits the text at blanks.
  IPsrcaddr: {
    IP2UTIL: 'perl -e print(grep{$ARGV[-1]ne"primary"||!/deprecated|lft\\s\\dsec/}`ip\\x20@ARGV`);exit($?>>8) --',
  },
}

/**
 * The environment of an OCF agent. Pacemaker's variables for clones and promotable resources stay unset: with them, agents such
 * as IPaddr2 do something else.
 */
function ocfEnvironment(
  { provider, type, parameters }: OcfAgent,
  context: BindContext,
  action: Action,
  limitMs: number,
) {
  return {
    ...needed[type],
    ...Object.fromEntries(Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
    OCF_ROOT: ocfRoot,
    OCF_RA_VERSION_MAJOR: '1',
    OCF_RA_VERSION_MINOR: '1',
    // Agents use this name in file names.
    OCF_RESOURCE_INSTANCE: context.resource.replace(/[^A-Za-z0-9_.-]+/g, '_'),
    OCF_RESOURCE_PROVIDER: provider,
    OCF_RESOURCE_TYPE: type,
    OCF_CHECK_LEVEL: '0',
    // 0 = a probe: the agent does not assume that the resource runs.
    OCF_RESKEY_CRM_meta_interval: '0',
    OCF_RESKEY_CRM_meta_timeout: String(limitMs),
    OCF_RESKEY_CRM_meta_name: action,
    HA_LOGFACILITY: context.directives.get('logfacility') ?? 'none',
    HA_LOGFILE: context.directives.get('logfile') ?? '',
    HA_DEBUGLOG: context.directives.get('debugfile') ?? '',
  }
}

const codes: Readonly<Record<number, string>> = {
  1: 'failed',
  2: 'invalid arguments',
  3: 'not implemented',
  4: 'insufficient rights',
  5: 'a program that the agent needs is not installed on this node',
  6: 'the parameters of the resource are wrong',
  7: 'not running',
  8: 'running as promoted',
  9: 'failed as promoted',
}

export function explainOcf(ran: Ran): string {
  if (ran.end.by !== 'exit') return explain(ran)
  const reason = exitReason(ran.output)
  const meaning = codes[ran.end.code]
  const code = `exit code ${ran.end.code}${meaning ? ` (${meaning})` : ''}`
  return reason ? `${ran.command}: ${code}: ${reason}` : meaning ? `${explain(ran)} (${meaning})` : explain(ran)
}

/** The last line with `ocf-exit-reason:` is the reason for the operator. */
export function exitReason(output: string): string | undefined {
  return output
    .split('\n')
    .findLast(line => line.includes('ocf-exit-reason:'))
    ?.split('ocf-exit-reason:')[1]
    ?.trim()
}

export function judgeOcf(ran: Ran): Seen {
  if (ran.end.by !== 'exit') return { status: 'unknown', why: explain(ran) }
  switch (ran.end.code) {
    case 0:
    case 8:
      return { status: 'running' }
    case 190:
    case 191:
      return { status: 'running', why: `degraded: ${exitReason(ran.output) ?? 'no reason given'}` }
    case 5: // If the program of a resource is not installed, the resource cannot be running.
      return { status: 'stopped', why: explainOcf(ran) }
    case 7:
      return { status: 'stopped' }
    default:
      return { status: 'unknown', why: explainOcf(ran) }
  }
}
