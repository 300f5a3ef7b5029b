/** Finds and reads the main configuration file (nagios.cfg) of the daemon that a resource names. */

import { dirname, join, resolve } from 'node:path'
import { printable } from '../../common/untrustedText.ts'
import { explain } from '../../system/ran.ts'
import type { Host } from '../base/host.ts'
import { type PerlRequest, runPerl } from '../base/perl.ts'
import { isProblem, type ResourceProblem } from '../base/results.ts'
import { unitExists } from '../systemd/lookup.ts'
import findProgram from './findConfig.pl' with { type: 'text' }
import followProgram from './followPaths.pl' with { type: 'text' }
import includes from './includes.pl' with { type: 'text' }
import settingsProgram from './settings.pl' with { type: 'text' }

/** Default paths of the main configuration file, by unit name. The program that checks the file has the same name as the unit. */
const defaultConfigs: Readonly<Record<string, readonly string[]>> = {
  nagios4: ['/etc/nagios4/nagios.cfg'],
  nagios: ['/etc/nagios/nagios.cfg', '/usr/local/nagios/etc/nagios.cfg'],
  naemon: ['/etc/naemon/naemon.cfg'],
  icinga: ['/etc/icinga/icinga.cfg'],
}

/** The arguments of the resource. */
export interface Arguments {
  readonly unit: string | undefined
  readonly config: string | undefined
  /** The name of the agent as written in haresources. */
  readonly name: string
}

/** The systemd unit of the daemon. For `nagios` in haresources, also tries `nagios4`, which is the current name in Debian. */
export function unitOf({ unit, name }: Arguments, host: Pick<Host, 'exists'>): string {
  if (unit !== undefined) return unit
  const candidates = name === 'nagios' ? ['nagios.service', 'nagios4.service'] : [`${name}.service`]
  // The other one may have been installed since its start.
  const running = candidates.find(one => host.exists(`/sys/fs/cgroup/system.slice/${one}`))
  return running ?? candidates.find(one => unitExists(one, host.exists)) ?? candidates[0]!
}

export const baseOf = (args: Arguments, host: Host): string => unitOf(args, host).replace(/\.service$/, '')

/** Finds the first path that exists. Runs a separate program for this, because access to a shared disk may hang. */
export async function findFile(
  paths: readonly string[],
  resource: string,
  host: Host,
): Promise<{ readonly found: string | undefined; readonly failure: string | undefined }> {
  const ran = await runPerl(host, { resource, action: 'monitor' }, findProgram, paths, 5_000)
  const found = /^found (.*)$/m.exec(ran.output)?.[1]
  const hasEnded = found !== undefined || /^none$/m.test(ran.output)
  return { found, failure: hasEnded ? undefined : explain({ ...ran, command: `looking for ${paths.join(', ')}` }) }
}

type Account = Pick<PerlRequest, 'user' | 'ownerOf'>

/** Returns the paths with their symbolic links resolved; undefined if the disk does not answer. */
export async function followLinks(
  paths: readonly string[],
  resource: string,
  host: Host,
  account?: Account,
): Promise<readonly string[] | undefined> {
  const ran = await runPerl(host, { resource, action: 'monitor', ...account }, followProgram, paths, 5_000)
  const found = ran.output.match(/(?<=^leads ).*$/gm)
  return found?.length === paths.length ? found : undefined
}

export const isInside = (path: string, folders: readonly string[]): boolean =>
  folders.some(folder => `${path}/`.startsWith(`${folder}/`))

/** The paths at which the main configuration file may be. */
export function configPaths(args: Arguments, host: Host): readonly string[] {
  if (args.config !== undefined) return [args.config]
  const base = baseOf(args, host)
  return Object.hasOwn(defaultConfigs, base) ? defaultConfigs[base]! : []
}

export async function findConfig(args: Arguments, resource: string, host: Host): Promise<string | ResourceProblem> {
  if (args.config !== undefined) return args.config
  const base = baseOf(args, host)
  const paths = configPaths(args, host)
  const advice = `write ${args.name}::${base}::/path/to/nagios.cfg in haresources`
  if (paths.length === 0) return { problem: `the main configuration file of ${base} is unknown; ${advice}` }
  const { found, failure } = await findFile(paths, resource, host)
  if (found !== undefined) return found
  if (failure !== undefined)
    return { problem: `the search for the main configuration file of ${base} failed: ${failure}` }
  return { problem: `the main configuration file of ${base} is missing (${paths.join(' or ')}); ${advice}` }
}

/** Where the packages of Naemon keep the files that naemon.cfg does not name. */
const packagedNaemon = `status_file=/var/lib/naemon/status.dat
command_file=/var/lib/naemon/naemon.cmd
state_retention_file=/var/lib/naemon/retention.dat
object_cache_file=/var/lib/naemon/objects.cache
`
const packagedSocket = '/var/lib/naemon/naemon.qh'

/** Runs programs instead of reading the file, because the file may be on a shared disk that hangs. */
export async function loadMainConfig(
  args: Arguments,
  resource: string,
  host: Host,
): Promise<MainConfig | ResourceProblem> {
  const path = await findConfig(args, resource, host)
  if (isProblem(path)) return path
  const all = await runPerl(
    host,
    { resource, action: 'monitor' },
    settingsProgram + includes,
    [path, ...settingNames],
    5_000,
  )
  if (!all.ok)
    return { problem: `cannot find a line with status_file in ${path}: ${explain({ ...all, command: 'perl' })}` }
  const isPackaged = path === defaultConfigs['naemon']![0]
  // In any other build the default place of the status file is unknown, so that file is not judged.
  const config = readMainConfig(`${isPackaged ? packagedNaemon : `status_file=${noFile}\n`}${all.output}`, path)
  if (config === undefined) return { problem: `status_file has no value in ${path}; write status_file=PATH` }
  const hasDefaultSocket = isPackaged && !/^query_socket/m.test(all.output)
  return hasDefaultSocket ? { ...config, querySockets: [packagedSocket, ...config.querySockets] } : config
}

const noFile = '/dev/null'

/** The settings that `readMainConfig` reads. */
const settingNames = [
  'check_external_commands',
  'command_file',
  'notification_timeout',
  'object_cache_file',
  'query_socket',
  'retain_state_information',
  'retained_scheduling_randomize_window',
  'retention_update_interval',
  'state_retention_file',
  'status_file',
  'status_update_interval',
  'temp_file',
] as const

/** The settings of nagios.cfg that the agent needs. All paths are absolute. */
export interface MainConfig {
  /** The main configuration file itself. */
  readonly path: string
  /** Who does all work on the paths below: the owner of the files with these settings, or else of the files of the daemon. */
  readonly account: Account
  readonly statusFile: string
  /** How often the daemon writes the status file; undefined: never. */
  readonly statusEveryMs: number | undefined
  /** Possible paths of the query socket, on which the daemon answers requests. Icinga 1 has none. */
  readonly querySockets: readonly string[]
  /** The pipe for external commands; undefined: the daemon accepts none. */
  readonly commandFile: string | undefined
  /** The file in which the daemon saves its state (retention.dat); undefined: it saves none. */
  readonly stateFile: string | undefined
  /** How often it saves its state, in minutes; 0: only when it stops. */
  readonly saveEveryMin: number
  /** Nagios writes a new state to a file beside this one, and then renames it. Naemon writes it beside the state file. */
  readonly tempFile: string
  /** The file in which the running daemon lists the objects that it has loaded. */
  readonly objectCache: string | undefined
  /** The daemon kills a notification command after this time. */
  readonly notificationTimeoutMs: number
  /** Naemon spreads the checks that are overdue at its start over this time. */
  readonly randomizeWindowS: number
}

/**
 * Parses nagios.cfg; undefined if status_file is missing. As in Nagios, the last line of a setting counts, and a relative path
 * begins at the folder of the file. The defaults are those of Nagios 4 and Naemon.
 */
export function readMainConfig(text: string, path: string): MainConfig | undefined {
  const values = new Map<string, string>()
  const read = new Set([path])
  for (const line of text.split('\n')) {
    const at = line.indexOf('=')
    if (line.startsWith('read /')) read.add(line.slice('read '.length))
    else if (at > 0) values.set(line.slice(0, at).trim(), printable(line.slice(at + 1).trim()))
  }
  type Name = (typeof settingNames)[number]
  const file = (name: Name): string | undefined =>
    values.get(name) ? resolve(dirname(path), values.get(name)!) : undefined
  const number = (name: Name, usual: number): number => {
    const value = Number.parseInt(values.get(name) ?? '', 10)
    return value >= 0 ? value : usual
  }
  const [statusFile, commandFile, socket] = [file('status_file'), file('command_file'), file('query_socket')]
  if (statusFile === undefined) return undefined
  const statusEveryS = statusFile === noFile ? 0 : number('status_update_interval', 60)
  const stateFile = number('retain_state_information', 0) > 0 ? file('state_retention_file') : undefined
  const ofDaemon = [stateFile, statusFile, commandFile, socket, stateFile && `${stateFile}.drain`]
  const user = /^account (\w+)$/m.exec(text)?.[1]
  return {
    path,
    account: user === undefined ? { ownerOf: [...read, ...ofDaemon.flatMap(one => one ?? [])] } : { user },
    statusFile,
    statusEveryMs: statusEveryS === 0 ? undefined : statusEveryS * 1_000,
    querySockets: socket === undefined ? defaultSockets(commandFile) : [socket],
    commandFile: number('check_external_commands', 1) > 0 ? commandFile : undefined,
    stateFile,
    saveEveryMin: number('retention_update_interval', 60),
    tempFile: file('temp_file') ?? '/tmp/nagios.tmp',
    objectCache: file('object_cache_file'),
    notificationTimeoutMs: (number('notification_timeout', 0) || 30) * 1_000,
    randomizeWindowS: number('retained_scheduling_randomize_window', 60),
  }
}

/** The default paths of the query socket, which is in the same folder as the command file. */
const defaultSockets = (commandFile = ''): readonly string[] =>
  commandFile === '' ? [] : ['nagios.qh', 'naemon.qh'].map(name => join(dirname(commandFile), name))
