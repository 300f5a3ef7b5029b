/** OCF resource agents: how haresources names them, how they are called, and what their exit codes mean. */

import { justType } from '../../common/advice.ts'
import { instanceMark } from '../../common/release05.ts'
import { shellWord } from '../../common/shellWord.ts'
import { usualOperations } from '../../config/operations.ts'
import { fileName } from '../../system/logs.ts'
import { ownProgram } from '../../system/program.ts'
import { explain, type Ran } from '../../system/ran.ts'
import { type BindContext, type Bound, scriptTimeouts, timeoutsFor } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import {
  cannot,
  cannotWith,
  done,
  failed,
  type Hindrance,
  might,
  type ResourceProblem,
  type Seen,
  startsAtBoot,
  thenCheck,
  turnedAway,
} from '../base/results.ts'
import { lastStopOf, limitOf, outcomeOf, runScript, type Script, type ScriptAction } from '../scripts/scripts.ts'
import { instanceName, lastingParameters } from './instance.ts'
import { logFolderOf, needsOf, type OcfAgent, packageUnitsOf, refusalOf, sentenceOf } from './needs.ts'
import { agentText, callsCloud } from './text.ts'

export const ocfRoot = '/usr/lib/ocf'

export const ocfPath = ({ provider, type }: Pick<OcfAgent, 'provider' | 'type'>): string =>
  `${ocfRoot}/resource.d/${provider}/${type}`

/** Reads `ocf::PROVIDER:TYPE::NAME=VALUE...`; the provider is `heartbeat` if left out. */
export function parseOcf([name = '', ...pairs]: readonly string[]): OcfAgent | ResourceProblem {
  const match = /^(?:([A-Za-z0-9_.-]+):)?([A-Za-z0-9_-][A-Za-z0-9_.-]*)$/.exec(name)
  if (!match)
    return {
      problem: `"${name}" is not the name of an OCF agent; write PROVIDER:TYPE, as in ocf::heartbeat:Filesystem::device=/dev/sdb1`,
    }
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
  const { resource } = context
  const timeouts = timeoutsFor(scriptTimeouts, context)
  const file = ocfPath(agent)
  const instance = instanceName(resource, agent.type)
  const parameters = { ...lastingParameters(agent.type, agent.parameters, resource), ...agent.parameters }
  const scriptWith = (intervalMs = 0): Script => ({
    resource,
    file,
    timeouts,
    args: action => [action],
    env: action =>
      ocfEnvironment({ ...agent, parameters }, context, {
        action,
        instance,
        intervalMs,
        limitMs: limitOf(timeouts, action),
      }),
  })
  const script = scriptWith()
  const probe = async (host: Host): Promise<Seen> => judgeOcf(await runScript(host, script, 'monitor'))
  function validateAll(host: Host, more: Readonly<Record<string, string>> = {}): Promise<Ran> {
    // The details of a complaint must come to Tandem, and not to a log.
    const env = { ...script.env('validate-all'), HA_LOGFACILITY: 'none', HA_LOGFILE: '', HA_DEBUGLOG: '', ...more }
    return runScript(host, { ...script, env: () => env }, 'validate-all')
  }
  const { monitorIntervalMs } = context.operations ?? usualOperations
  /** Why the agent cannot start this resource without Pacemaker, if so. */
  const refusal = (): string | undefined => refusalOf(agent, file)
  /** True if the last start failed with exit code 5: a program that the agent needs is not installed. */
  let refused = false
  /** True from a start, or from a check that found the resource running, to a stop. The checks in that time are no probes. */
  let shouldRun = false

  const check = async (host: Host): Promise<Seen> =>
    !shouldRun || monitorIntervalMs === 'off'
      ? probe(host)
      : judgeOcf(await runScript(host, scriptWith(monitorIntervalMs), 'monitor'))

  /** `tandem agent test` may have no run folder. */
  const mark = async (host: Partial<Host>): Promise<void> =>
    host.sinceBoot?.write(`${fileName(resource)}.${instanceMark}`, '')

  /** Counts starts and stops. A check that overlaps one says nothing about the time after it. */
  let changes = 0
  return {
    resource,
    kind: 'ocf',
    from: file,
    timeouts,
    lastStop: () => lastStopOf(script),
    async start(host) {
      const why = refusal()
      if (why !== undefined) return failed(why)
      changes += 1
      await mark(host)
      const ran = await runScript(host, script, 'start')
      refused = isRefusal(ran)
      shouldRun = ran.ok
      return endsWith(ran, wrongParameters)
        ? { ok: false, why: explainOcf(ran), isUnstarted: true }
        : outcomeOf(ran, explainOcf)
    },
    async validate(host) {
      if (callsCloud(agent.type, agentText(file))) return undefined
      const ran = await validateAll(host)
      return isRefusal(ran) || endsWith(ran, wrongParameters) ? explainOcf(ran) : refusal()
    },
    async stop(host) {
      changes += 1
      shouldRun = false
      // The stop of such an agent may wait for Pacemaker until its time is up.
      const isNeedless = refusal() !== undefined && (await probe(host)).status === 'stopped'
      const ran = isNeedless ? undefined : await runScript(host, script, 'stop')
      // If the start failed because a program is not installed, the stop may fail for the same reason. Treat that as a successful
      // stop. A failed stop would block the group on all nodes, even on those that have the program.
      if (ran?.ok === false && !(refused && isRefusal(ran))) return failed(explainOcf(ran))
      return done
    },
    async monitor(host, purpose) {
      if (purpose === 'probe') shouldRun = false
      const before = changes
      const seen = await check(host)
      if (seen.status === 'running' && !shouldRun) await mark(host)
      if (changes === before && seen.status !== 'unknown') shouldRun = seen.status === 'running'
      return seen
    },
    async ready(host) {
      const why = refusal()
      if (why !== undefined) return [cannot(why)]
      if (callsCloud(agent.type, agentText(file))) return []
      const ran = await validateAll(host, levelForReady(agent))
      const output = lineOfMissingProgram(ran, context)
      if (output !== undefined) return [cannot(explainOcf({ ...ran, output }))]
      return [
        ...ownComplaint(agent, ran, context),
        ...missingLogFolder(agent, host, context),
        ...unitsAtBoot(agent, host),
      ]
    },
    advice: async () => (refusal() === undefined ? needsOf(agent, file).map(need => might(sentenceOf(need))) : []),
  }
}

const endsWith = ({ end }: Ran, wanted: readonly number[]): boolean => end.by === 'exit' && wanted.includes(end.code)
const isRefusal = (ran: Ran): boolean => endsWith(ran, [5])
const wrongParameters = [2, 6]

/** pgsql looks for its programs only at level 10. With a `rep_mode`, it also changes files then. */
const levelForReady = ({ type, parameters }: OcfAgent): Readonly<Record<string, string>> =>
  type === 'pgsql' && (parameters['rep_mode'] ?? 'none') === 'none' ? { OCF_CHECK_LEVEL: '10' } : {}

const missingProgram =
  /couldn't find command|\b(binary|program|executable|command)\b.*\b(not found|not exist|missing|not installed)|not (installed|executable)/i

/**
 * On a waiting node, an agent also misses the addresses and the disks of its group, and says so with the same exit code. So only words
 * about a program count, and only about one that does not come with the group.
 */
function lineOfMissingProgram({ ok, end, output }: Ran, { movingFolders = [] }: BindContext): string | undefined {
  const lines = ok || end.by !== 'exit' ? [] : output.split('\n').filter(line => missingProgram.test(line))
  // A line without a path may be about one that another line has.
  return lines.find(line => !movingFolders.some(folder => (line.includes('/') ? line : output).includes(`${folder}/`)))
}

/** What else the agent finds wrong, such as the settings of its service, if that cannot come from a resource that is not here yet. */
function ownComplaint({ type }: OcfAgent, ran: Ran, context: BindContext): readonly Hindrance[] {
  const { line = [], movingFolders = [], resource } = context
  const place = line.findIndex(({ name }) => name === resource)
  const needsOthers =
    /^(Route|IPsrcaddr|SendArp)$/.test(type) ||
    line.some(({ address }, at) => at < place && !address) ||
    movingFolders.some(folder => ran.output.includes(folder)) ||
    /\b(bind|address)\b/i.test(ran.output)
  return needsOthers || !endsWith(ran, [1, 2, 5, 6]) ? [] : [might(explainOcf(ran))]
}

const unitsAtBoot = (agent: OcfAgent, host: Host): readonly Hindrance[] =>
  packageUnitsOf(agent)
    .filter(name => host.exists(`/etc/systemd/system/multi-user.target.wants/${name}.service`))
    .map(name =>
      startsAtBoot(
        `systemd starts ${name}.service at boot, but only Tandem may start the service of the agent ${agent.type}`,
        justType(`systemctl disable ${name}`),
      ),
    )

function missingLogFolder(agent: OcfAgent, host: Host, { movingFolders = [] }: BindContext): readonly Hindrance[] {
  const folder = logFolderOf(agent, ocfPath(agent))
  // Any other folder may come with the group.
  if (
    !folder?.startsWith('/var/log/') ||
    movingFolders.some(one => `${folder}/`.startsWith(`${one}/`)) ||
    host.exists(folder)
  )
    return []
  const make = `install -d -o ${shellWord(agent.parameters['user'] ?? 'mysql')} ${shellWord(folder)}`
  return [cannotWith(`the agent ${agent.type} writes its log into ${folder}, which is missing`, justType(make))]
}

/** Environment variables that some OCF agents need under Tandem, by agent type. Parameters in haresources override them. */
const needed: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  // By default, the agent Delay sleeps for 30 s in each status check, which exceeds Tandem's time limit for that check.
  Delay: { OCF_RESKEY_mondelay: '0' },
  // validate-all refuses the agent's own default for this URL, which no check at level 0 asks.
  nginx: { OCF_RESKEY_status10url: 'http://localhost/' },
  IPsrcaddr: {
    get IP2UTIL(): string {
      return `sh ${ownProgram('ip-for-srcaddr')}`
    },
  },
}

interface Call {
  readonly action: ScriptAction
  readonly instance: string
  readonly intervalMs: number
  readonly limitMs: number
}

/**
 * The environment variables for an OCF agent. Those that Pacemaker sets for clones and promotable resources are left out: they
 * would switch agents such as IPaddr2 to a mode in which the resource runs on several nodes at once.
 */
function ocfEnvironment(
  { provider, type, parameters }: OcfAgent,
  context: BindContext,
  { action, instance, intervalMs, limitMs }: Call,
): Readonly<Record<string, string>> {
  return {
    ...needed[type],
    ...Object.fromEntries(Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
    OCF_ROOT: ocfRoot,
    OCF_RA_VERSION_MAJOR: '1',
    OCF_RA_VERSION_MINOR: '1',
    OCF_RESOURCE_INSTANCE: instance,
    OCF_RESOURCE_PROVIDER: provider,
    OCF_RESOURCE_TYPE: type,
    OCF_CHECK_LEVEL: '0',
    // An interval of 0 tells the agent that a status check is a one-time "probe", for which a stopped resource is not an error.
    OCF_RESKEY_CRM_meta_interval: String(intervalMs),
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
  // Agents also end with 5 for a file that is missing or wrong.
  const isOtherLack = ran.end.code === 5 && reason !== undefined && !missingProgram.test(ran.output)
  const meaning = isOtherLack ? undefined : codes[ran.end.code]
  const code = `exit code ${ran.end.code}${meaning ? ` (${meaning})` : ''}`
  return reason ? `${ran.command}: ${code}: ${reason}` : meaning ? `${explain(ran)} (${meaning})` : explain(ran)
}

/** Returns the error message of an OCF agent: the text after `ocf-exit-reason:` on the last line that has this prefix. */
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
    case 4: // With this code, pgsql and postfix also report that the service cannot write its own files.
      return /not writable|can't (write|create)/i.test(ran.output)
        ? { status: 'unknown', why: explainOcf(ran) }
        : turnedAway(explainOcf(ran), thenCheck('give the agent the rights or the credentials that it lacks'))
    case 5: // If the program of a resource is not installed, the resource cannot be running.
      return { status: 'stopped', why: explainOcf(ran) }
    case 7:
      return { status: 'stopped' }
    default:
      return { status: 'unknown', why: explainOcf(ran) }
  }
}

type Parameters = Readonly<Record<string, string>>

/**
 * The resource scripts of Linux-HA Heartbeat were wrappers around OCF agents of the same name. This says how the arguments of such
 * a script become parameters of the OCF agent.
 */
interface HeartbeatScript {
  readonly usage: string
  /** The OCF parameters for the positional arguments. */
  readonly parameters: readonly string[]
  /** How many arguments must be written. */
  readonly required: number
  /**
   * Converts the arguments of the script to OCF parameters. Only for scripts whose arguments do not match `parameters` one to one.
   */
  translate?(args: readonly string[]): Parameters | undefined
}

/** The scripts in /etc/ha.d/resource.d of Heartbeat 3.0.6, except IPaddr, IPaddr2, IPv6addr and Filesystem: Tandem has its own. */
const scripts: Readonly<Record<string, HeartbeatScript>> = {
  AudibleAlarm: {
    usage: 'AudibleAlarm[::NODE...]',
    parameters: [],
    required: 0,
    translate: args => ({ nodelist: args.join(' ') }),
  },
  Delay: {
    usage: 'Delay[::SECONDS[::STOP-SECONDS]]',
    parameters: ['startdelay', 'stopdelay'],
    required: 0,
  },
  ICP: { usage: 'ICP::DRIVE-ID::DEVICE', parameters: ['driveid', 'device'], required: 2 },
  IPsrcaddr: { usage: 'IPsrcaddr::ADDRESS', parameters: ['ipaddress'], required: 1 },
  LVM: { usage: 'LVM::VOLUME-GROUP', parameters: ['volgrpname'], required: 1 },
  LinuxSCSI: { usage: 'LinuxSCSI::HOST:CHANNEL:TARGET[:LUN]', parameters: ['scsi'], required: 1 },
  MailTo: { usage: 'MailTo::EMAIL[::SUBJECT]', parameters: ['email', 'subject'], required: 1 },
  Raid1: { usage: 'Raid1::CONFIG-FILE::DEVICE', parameters: ['raidconf', 'raiddev'], required: 2 },
  SendArp: {
    usage: 'SendArp::ADDRESS/INTERFACE',
    parameters: ['ip'],
    required: 1,
    translate([place = '']) {
      const [ip = '', ...rest] = place.split('/')
      return { ip, nic: rest.join('/') }
    },
  },
  ServeRAID: {
    usage: 'ServeRAID::SERVERAID::MERGE-GROUP',
    parameters: ['serveraid', 'mergegroup'],
    required: 2,
  },
  WAS: {
    usage: 'WAS[::CONFIG-FILE-OR-PORT]',
    parameters: ['config'],
    required: 0,
    translate: ([word = '']) => (/^\d+$/.test(word) ? { port: word } : undefined),
  },
  WinPopup: {
    usage: 'WinPopup[::HOST-FILE]',
    parameters: ['hostfile'],
    required: 0,
    translate: args => (args.length > 0 ? undefined : { hostfile: 'hosts' }),
  },
  Xinetd: { usage: 'Xinetd::SERVICE', parameters: ['service'], required: 1 },
  apache: { usage: 'apache[::CONFIG-FILE]', parameters: ['configfile'], required: 0 },
  db2: { usage: 'db2::INSTANCE', parameters: ['instance'], required: 1 },
  ids: {
    usage: 'ids[::INFORMIXDIR::INFORMIXSERVER::ONCONFIG]',
    parameters: ['informixdir', 'informixserver', 'onconfig'],
    required: 0,
  },
  portblock: {
    usage: 'portblock::udp|tcp::PORT[,PORT]::block|unblock',
    parameters: ['protocol', 'portno', 'action'],
    required: 3,
  },
}

export const translatedNames: readonly string[] = Object.keys(scripts)

/** How the script is written in haresources; undefined if Heartbeat had no script of this name. */
export const usageOf = (name: string): string | undefined =>
  Object.hasOwn(scripts, name) ? scripts[name]!.usage : undefined

/** The OCF agent that replaces a script of Heartbeat; undefined if Heartbeat had no script of this name. */
export function translate(name: string, args: readonly string[]): OcfAgent | ResourceProblem | undefined {
  const known = Object.hasOwn(scripts, name) ? scripts[name] : undefined
  if (!known) return undefined
  const { parameters, required, usage } = known
  const most = name === 'AudibleAlarm' ? Number.POSITIVE_INFINITY : parameters.length
  const partOfAll = name === 'ids' && args.length !== 0 && args.length !== most
  if (args.length < required || args.length > most || partOfAll) {
    return { problem: `${[name, ...args].join('::')} has ${args.length} arguments; write ${usage}` }
  }
  const translated = known.translate?.(args) ?? Object.fromEntries(args.map((arg, i) => [parameters[i]!, arg]))
  return { provider: 'heartbeat', type: name, parameters: translated }
}
