/** Finds and reads the main configuration file (nagios.cfg) of the daemon that a resource names. */
import { type Host, runPerl } from '../agent.ts'
import { explain, isProblem, type ResourceProblem } from '../results.ts'
import { unitExists } from '../systemd.ts'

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
  return candidates.find(one => unitExists(one, host.exists)) ?? candidates[0]!
}

export const baseOf = (args: Arguments, host: Host): string => unitOf(args, host).replace(/\.service$/, '')

const findProgram = String.raw`
for (@ARGV) { if (-e $_) { print "found $_\n"; exit } }
print "none\n";
`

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

export async function findConfig(args: Arguments, resource: string, host: Host): Promise<string | ResourceProblem> {
  if (args.config !== undefined) return args.config
  const base = baseOf(args, host)
  const paths = Object.hasOwn(defaultConfigs, base) ? defaultConfigs[base]! : []
  const advice = `write ${args.name}::${base}::/path/to/nagios.cfg in haresources`
  if (paths.length === 0) return { problem: `the main configuration file of ${base} is unknown; ${advice}` }
  const { found, failure } = await findFile(paths, resource, host)
  if (found !== undefined) return found
  if (failure !== undefined)
    return { problem: `the search for the main configuration file of ${base} failed: ${failure}` }
  return { problem: `the main configuration file of ${base} is missing (${paths.join(' or ')}); ${advice}` }
}

/** Runs `grep` instead of reading the file, because the file may be on a shared disk that hangs. */
export async function loadMainConfig(
  args: Arguments,
  resource: string,
  host: Host,
): Promise<MainConfig | ResourceProblem> {
  const path = await findConfig(args, resource, host)
  if (isProblem(path)) return path
  const words = [
    '-E',
    '^\\s*(status_file|status_update_interval|query_socket|command_file|check_external_commands)\\s*=',
    path,
  ]
  const ran = await host.run({ resource, action: 'monitor', file: 'grep', args: words, timeoutMs: 5_000 })
  const config = ran.ok ? readMainConfig(ran.output) : undefined
  return (
    config ?? { problem: `cannot find a line with status_file in ${path}: ${explain({ ...ran, command: 'grep' })}` }
  )
}

/** The settings of nagios.cfg that are needed to check whether the daemon works. */
export interface MainConfig {
  readonly statusFile: string
  /** How often the daemon writes the status file. */
  readonly statusEveryMs: number
  /** Possible paths of the query socket, on which the daemon answers requests. Icinga 1 has none. */
  readonly querySockets: readonly string[]
  /** The pipe for external commands; undefined: the daemon accepts none. */
  readonly commandFile: string | undefined
}

const defaultStatusEveryS = 10

/** Parses nagios.cfg; undefined if status_file is missing. If a setting occurs twice, the last line counts, as in Nagios. */
export function readMainConfig(text: string): MainConfig | undefined {
  const values = new Map<string, string>()
  for (const line of text.split('\n')) {
    const found = /^\s*([a-z_]+)\s*=\s*(.*?)\s*$/.exec(line)
    if (found !== null) values.set(found[1]!, found[2]!)
  }
  const statusFile = values.get('status_file')
  if (statusFile === undefined || statusFile === '') return undefined
  const commandFile = values.get('command_file')
  const socket = values.get('query_socket')
  const everyS = Number(values.get('status_update_interval') ?? defaultStatusEveryS)
  return {
    statusFile,
    statusEveryMs: (everyS > 0 ? everyS : defaultStatusEveryS) * 1_000,
    querySockets: socket === undefined ? defaultSockets(commandFile) : [socket],
    commandFile: values.get('check_external_commands') === '0' ? undefined : commandFile,
  }
}

/** The default paths of the query socket, which is in the same folder as the command file. */
const defaultSockets = (commandFile = ''): readonly string[] =>
  commandFile === '' ? [] : ['nagios.qh', 'naemon.qh'].map(name => commandFile.replace(/[^/]*$/, name))
