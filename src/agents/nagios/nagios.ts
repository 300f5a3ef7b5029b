/**
 * The agent for Nagios, Naemon and Icinga 1, which run as systemd units. It checks their configuration before a start and
 * whether the running daemon answers, and lets the daemon finish its notifications before a stop.
 */

import { basename } from 'node:path'
import type { Outcome } from '../../common/types.ts'
import { printable } from '../../common/untrustedText.ts'
import { usualOperations } from '../../config/operations.ts'
import type { Finding } from '../../protocol/status.ts'
import { ownMs } from '../../system/clock.ts'
import { explain, type Ran } from '../../system/ran.ts'
import { type Agent, type BindContext, type Bound, timeoutsFor } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { runPerl } from '../base/perl.ts'
import { done, failed, type Hindrance, isDenied, isProblem, might, thenCheck, turnedAway } from '../base/results.ts'
import { unitTimeouts } from '../systemd/limits.ts'
import { unitName } from '../systemd/lookup.ts'
import { systemd } from '../systemd/systemd.ts'
import { drain, resumeChecks } from './drain.ts'
import { checkHealth } from './health.ts'
import {
  type Arguments,
  baseOf,
  configPaths,
  findConfig,
  findFile,
  followLinks,
  isInside,
  loadMainConfig,
  type MainConfig,
  unitOf,
} from './mainConfig.ts'
import { lackingPrograms, neededPrograms } from './programs.ts'
import removeProgram from './remove.pl' with { type: 'text' }
import { findWarnings } from './warnings.ts'

const usage = 'nagios[::UNIT[::MAIN-CONFIG-FILE]]'

/** The part of the time limit of a stop that the drain may use. */
const drainShare = 1 / 4
/** After the longest drain, the stop of the unit still has as much time as that of any other unit. */
const usualTimeouts = { ...unitTimeouts, stopMs: 140_000 }

export const nagios: Agent = {
  meta: {
    name: 'nagios',
    summary:
      'Nagios 4, Naemon or Icinga 1: Tandem checks the configuration before a start and whether the daemon answers, and waits for its notifications before a stop',
    usage,
    timeouts: usualTimeouts,
    holdsData: false,
    aliases: ['naemon', 'icinga'],
    yieldsToScript: true,
  },
  compared: {
    accounts: ['nagios', 'naemon', 'icinga', 'shinken', 'opsview', 'mon', 'nagcmd'],
    packages: [
      'nagios4-core',
      'naemon-core',
      'icinga-core',
      'mon',
      'opsview',
      'monitoring-plugins',
      'monitoring-plugins-basic',
    ],
    rpmPackages: ['nagios', 'nagios-plugins'],
  },
  service: {
    usual: { nagios4: 'nagios', nagios: 'nagios', naemon: 'naemon' },
    unitOf(agent, [unit], installer, has) {
      if (unit !== undefined) return unit.replace(/\.service$/, '')
      return agent === 'nagios' && !has('nagios') && installer !== 'dnf' ? 'nagios4' : agent
    },
  },
  inPacemaker: ({ agent, args: [unit, config] }, { files }) => ({
    parts: [{ unit: unitOf({ name: agent, unit, config }, files) }],
    note: 'Pacemaker checks only the unit. It does not notice a hanging core, and does not wait for notifications before a stop.',
  }),
  bind(args, context) {
    const [word, config, ...more] = args
    if (more.length > 0) return { problem: `${context.resource} has ${args.length} arguments; write ${usage}` }
    const unit = word === undefined ? undefined : unitName(word)
    if (isProblem(unit)) return unit
    return bound({ unit, config, name: context.resource.split('::')[0]! }, context)
  },
}

function bound(args: Arguments, context: BindContext): Bound {
  const { resource } = context
  const timeouts = timeoutsFor(usualTimeouts, context)
  const services = new Map<string, Bound>()
  /** Kept, because it counts the restarts of the unit. */
  function service(host: Host): Bound {
    const unit = unitOf(args, host)
    if (!services.has(unit)) services.set(unit, systemd(unit, context))
    return services.get(unit)!
  }
  const programs = async (host: Host) => {
    const path = await findConfig(args, resource, host)
    return isProblem(path) ? [] : neededPrograms(host, context, path)
  }
  const warningsOf = (host: Host, config: MainConfig, objects: 'loaded' | 'written') => {
    const isNaemon = /^naemon|\/naemon\.cfg$/.test(`${baseOf(args, host)} ${config.path}`)
    return findWarnings(host, context, config, { isNaemon, objects })
  }
  let troubles: readonly Finding[] = []
  return {
    ...systemd(`${args.name}.service`, context),
    timeouts,
    lastStop: host => ({ by: 'unit', unit: unitOf(args, host), limitMs: timeouts.stopMs }),
    // The last manager may have died between a drain and its stop.
    prepare: async host =>
      (await service(host).monitor(host)).status === 'running' ? resumeRunning(args, resource, host) : done,
    async start(host, options) {
      const before = await service(host).monitor(host)
      if (before.status === 'running') return resumeRunning(args, resource, host)
      const failure = await prepareStart(args, resource, host)
      return failure === undefined ? service(host).start(host, options) : failed(failure)
    },
    async stop(host) {
      const outcome = await drainAndStop(args, context, timeouts.stopMs, host)
      troubles = []
      return outcome
    },
    ready: async host => [
      ...(await readiness(service(host), args, context, host)),
      ...lackingPrograms(await programs(host)),
    ],
    programs,
    async monitor(host) {
      const seen = await service(host).monitor(host)
      if (seen.status === 'stopped') troubles = []
      if (seen.status !== 'running') return seen
      const config = await loadMainConfig(args, resource, host)
      if (isProblem(config))
        return isDenied(config.problem)
          ? turnedAway(
              config.problem,
              thenCheck('give that file and its folders to root, or let their owner read it'),
              'running',
            )
          : { status: 'unknown', why: config.problem }
      const health = await checkHealth(host, { resource, action: 'monitor' }, config)
      if (health.status !== 'running') return health
      const found = await warningsOf(host, config, 'loaded')
      troubles = found.map(({ text, ...advice }) => ({
        level: 'warning',
        code: 'NAGIOS',
        text: `${resource}: ${text}`,
        ...advice,
      }))
      return health
    },
    troubles: () => troubles,
    async advice(host) {
      const config = await loadMainConfig(args, resource, host)
      if (isProblem(config)) return [] // `ready` and `monitor` report that
      return (await warningsOf(host, config, 'written')).map(({ text, fix }) => might(`${text}; ${fix}`))
    },
  }
}

/** Drains the daemon and stops its unit, both together within `limitMs`. A node that is cut off does not drain. */
async function drainAndStop(args: Arguments, context: BindContext, limitMs: number, host: Host): Promise<Outcome> {
  const { resource, operations = usualOperations } = context
  const beganMs = ownMs(host.clock)
  const cancel = host.cutOff()
  // Icinga 1 needs no drain: its main process waits for each notification.
  const config =
    cancel.aborted || baseOf(args, host) === 'icinga' ? undefined : await loadMainConfig(args, resource, host)
  const request = { resource, action: 'stop' } as const
  const isPaused =
    config !== undefined &&
    !isProblem(config) &&
    (await drain(host, { ...request, withinMs: limitMs * drainShare, cancel }, config))
  const drainMs = Math.round(ownMs(host.clock) - beganMs)
  const stopTimeoutMs = Math.max(limitMs - drainMs, limitMs * drainShare)
  const unit = systemd(unitOf(args, host), { ...context, operations: { ...operations, stopTimeoutMs } })
  const outcome = await unit.stop(host)
  if (!isPaused) return outcome
  // Only now: a check between the drain and the stop could cause another notification.
  const failure = await resumeChecks(host, request, config, outcome.ok ? 'stopped' : 'running')
  if (failure !== undefined) host.note(`${resource}: ${failure}; the next start tries again`)
  return outcome.ok ? { ok: true, drainMs } : outcome
}

/** Switches the checks of the running daemon on, if a drain has left them off. */
async function resumeRunning(args: Arguments, resource: string, host: Host): Promise<Outcome> {
  const config = await loadMainConfig(args, resource, host)
  if (isProblem(config)) return done // `monitor` reports that
  const failure = await resumeChecks(host, { resource, action: 'start' }, config, 'running')
  return failure === undefined ? done : failed(failure)
}

/**
 * Checks whether the daemon could start here. A missing configuration file is only a warning, because the file might be on a shared
 * disk that is now mounted on the other node. It is no problem at all if that disk belongs to the group.
 */
async function readiness(
  unit: Bound,
  args: Arguments,
  context: BindContext,
  host: Host,
): Promise<readonly Hindrance[]> {
  const { resource } = context
  const path = await findConfig(args, resource, host)
  const isMissing = isProblem(path) || (await findFile([path], resource, host)).found === undefined
  const text = isProblem(path)
    ? path.problem
    : `${path} is missing; ignore this if the file is on a disk that is mounted only on the active node`
  const warns = isMissing && !(await movesWithGroup(configPaths(args, host), context, host))
  return [...((await unit.ready?.(host)) ?? []), ...(warns ? [might(text)] : [])]
}

/** Whether one of the paths leads into a folder that moves with the group. */
async function movesWithGroup(paths: readonly string[], context: BindContext, host: Host): Promise<boolean> {
  const { resource, movingFolders = [] } = context
  if (movingFolders.length === 0) return false
  const real = (await followLinks([...paths, ...movingFolders], resource, host)) ?? []
  return real.slice(0, paths.length).some(path => isInside(path, real.slice(paths.length)))
}

/**
 * Checks the configuration of the daemon before a start. Returns why the daemon cannot start, or undefined.
 *
 * Also removes the daemon's command file if it is a plain file instead of a named pipe. A program that writes a command while the
 * daemon is stopped creates such a plain file, and the daemon would never receive commands through it. And switches
 * the checks on in the state file, if a drain has left them off.
 */
async function prepareStart(args: Arguments, resource: string, host: Host): Promise<string | undefined> {
  const path = await findConfig(args, resource, host)
  if (isProblem(path)) return path.problem
  const failure = await checkConfig(host, resource, baseOf(args, host), path)
  if (failure !== undefined) return failure
  // Without a module, the unit starts and the daemon ends a moment later. Failing now names the cause, and moves the group sooner.
  const [module] = lackingPrograms(await neededPrograms(host, { resource }, path, 'modules'))
  if (module !== undefined) return module.text
  const config = await loadMainConfig(args, resource, host)
  if (isProblem(config) || config.commandFile === undefined) return undefined
  const removed = await runPerl(host, { resource, action: 'start', ...config.account }, removeProgram, [
    config.commandFile,
  ])
  if (/^removed$/m.test(removed.output))
    host.note(`${resource}: removed ${config.commandFile}, which was a plain file and not a pipe`)
  return resumeChecks(host, { resource, action: 'start' }, config, 'stopped')
}

/** The check may have run as another account than the daemon will, so it is skipped. */
const lacksRights = /^there is no user |Permission denied|Cannot open resource file|Unable to write to/m

async function checkConfig(host: Host, resource: string, base: string, path: string): Promise<string | undefined> {
  // The program of a unit such as nagios@north is nagios, which Debian calls nagios4.
  const names = base.startsWith('nagios@') ? ['nagios', 'nagios4'] : [base.replace(/@.*/, '')]
  const programs = names.flatMap(name => [`/usr/sbin/${name}`, `/usr/bin/${name}`, `/usr/local/${name}/bin/${name}`])
  const file = programs.find(host.isExecutable)
  if (file === undefined) return undefined // Skip the check. If the configuration has errors, the start of the unit fails.
  const name = basename(file)
  // Naemon refuses to run as root. A build from source gives the program and its files to the user of the daemon.
  const account = name === 'naemon' ? { user: 'naemon' } : { ownerOf: [file, path] }
  const ran = await host.run({ resource, action: 'start', file, args: ['-v', path], timeoutMs: 60_000, ...account })
  if (ran.ok || ran.end.by === 'refused' || lacksRights.test(ran.output)) return undefined
  const command = [...(name === 'naemon' ? ['runuser', '-u', 'naemon', '--'] : []), name, '-v', path].join(' ')
  return `${base} was not started, because its configuration has errors: ${firstError(ran)}; to see all, type: ${command}`
}

const firstError = (ran: Ran): string => printable(/^[ \t]*Error:?(.*)$/m.exec(ran.output)?.[1]?.trim() ?? explain(ran))
