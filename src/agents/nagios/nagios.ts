/**
 * The agent for Nagios, Naemon and Icinga 1, which run as systemd units. It checks their configuration before a start, and
 * whether the running daemon answers.
 */
import type { Agent, BindContext, Bound, Host } from '../agent.ts'
import { type PerlRequest, runPerl } from '../agent.ts'
import {
  done,
  explain,
  failed,
  type Hindrance,
  isProblem,
  might,
  type Ran,
  type ResourceProblem,
  type Seen,
} from '../results.ts'
import { systemd, unitExists, unitName, unitTimeouts } from '../systemd.ts'

const usage = 'nagios[::UNIT[::MAIN-CONFIG-FILE]]'

/** Default paths of the main configuration file, by unit name. The program that checks the file has the same name as the unit. */
const defaultConfigs: Readonly<Record<string, readonly string[]>> = {
  nagios4: ['/etc/nagios4/nagios.cfg'],
  nagios: ['/etc/nagios/nagios.cfg', '/usr/local/nagios/etc/nagios.cfg'],
  naemon: ['/etc/naemon/naemon.cfg'],
  icinga: ['/etc/icinga/icinga.cfg'],
}

export const nagios: Agent = {
  meta: {
    name: 'nagios',
    summary:
      'Nagios 4, Naemon or Icinga 1: Tandem checks the configuration before a start, and then regularly whether the daemon answers',
    usage,
    timeouts: unitTimeouts,
    aliases: ['naemon', 'icinga'],
    yieldsToScript: true,
  },
  bind(args, context) {
    const [word, config, ...more] = args
    if (more.length > 0) return { problem: `${context.resource} has ${args.length} arguments; write ${usage}` }
    const unit = word === undefined ? undefined : unitName(word)
    if (isProblem(unit)) return unit
    return bound({ unit, config, name: context.resource.split('::')[0]! }, context)
  },
}

interface Arguments {
  readonly unit: string | undefined
  readonly config: string | undefined
  /** The name of the agent as written in haresources. */
  readonly name: string
}

function bound(args: Arguments, context: BindContext): Bound {
  const { resource } = context
  const service = (host: Host): Bound => systemd(unitOf(args, host), context)
  const plain = systemd(`${args.name}.service`, context)
  return {
    ...plain,
    lastStop: host => ({ by: 'unit', unit: unitOf(args, host), limitMs: plain.timeouts.stopMs }),
    async start(host, options) {
      const before = await service(host).monitor(host)
      if (before.status === 'running') return done
      const failure = await prepareStart(args, resource, host)
      return failure === undefined ? service(host).start(host, options) : failed(failure)
    },
    stop: host => service(host).stop(host),
    ready: host => readiness(service(host), args, resource, host),
    async monitor(host) {
      const seen = await service(host).monitor(host)
      if (seen.status !== 'running') return seen
      const config = await loadMainConfig(args, resource, host)
      return isProblem(config)
        ? { status: 'unknown', why: config.problem }
        : checkHealth(host, { resource, action: 'monitor' }, config)
    },
  }
}

/**
 * Checks whether the daemon could start here. A missing configuration file is only a warning, because the file might be on a shared
 * disk that is now mounted on the other node.
 */
async function readiness(unit: Bound, args: Arguments, resource: string, host: Host): Promise<readonly Hindrance[]> {
  const path = await findConfig(args, resource, host)
  const isMissing = isProblem(path) || (await findFile([path], resource, host)).found === undefined
  const text = isProblem(path)
    ? path.problem
    : `${path} is missing; ignore this if the file is on a disk that is mounted only on the active node`
  return [...((await unit.ready?.(host)) ?? []), ...(isMissing ? [might(text)] : [])]
}

/** The systemd unit of the daemon. For `nagios` in haresources, also tries `nagios4`, which is the current name in Debian. */
function unitOf({ unit, name }: Arguments, host: Pick<Host, 'exists'>): string {
  if (unit !== undefined) return unit
  const candidates = name === 'nagios' ? ['nagios.service', 'nagios4.service'] : [`${name}.service`]
  return candidates.find(one => unitExists(one, host.exists)) ?? candidates[0]!
}

const baseOf = (args: Arguments, host: Host): string => unitOf(args, host).replace(/\.service$/, '')

const findProgram = String.raw`
for (@ARGV) { if (-e $_) { print "found $_\n"; exit } }
print "none\n";
`

/** Finds the first path that exists. Runs a separate program for this, because access to a shared disk may hang. */
async function findFile(
  paths: readonly string[],
  resource: string,
  host: Host,
): Promise<{ readonly found: string | undefined; readonly failure: string | undefined }> {
  const ran = await runPerl(host, { resource, action: 'monitor' }, findProgram, paths, 5_000)
  const found = /^found (.*)$/m.exec(ran.output)?.[1]
  const hasEnded = found !== undefined || /^none$/m.test(ran.output)
  return { found, failure: hasEnded ? undefined : explain({ ...ran, command: `looking for ${paths.join(', ')}` }) }
}

async function findConfig(args: Arguments, resource: string, host: Host): Promise<string | ResourceProblem> {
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
async function loadMainConfig(args: Arguments, resource: string, host: Host): Promise<MainConfig | ResourceProblem> {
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

const removeProgram = String.raw`
my ($command) = @ARGV;
if (lstat $command and -f _) { unlink $command or die "$command: $!\n"; print "removed\n" } else { print "fine\n" }
`

/**
 * Checks the configuration of the daemon before a start. Returns why the daemon cannot start, or undefined.
 *
 * Also removes the daemon's command file if it is a plain file instead of a named pipe. A program that writes a command while the
 * daemon is stopped creates such a plain file, and the daemon would never receive commands through it.
 */
async function prepareStart(args: Arguments, resource: string, host: Host): Promise<string | undefined> {
  const path = await findConfig(args, resource, host)
  if (isProblem(path)) return path.problem
  const failure = await checkConfig(host, resource, baseOf(args, host), path)
  if (failure !== undefined) return failure
  const config = await loadMainConfig(args, resource, host)
  if (isProblem(config) || config.commandFile === undefined) return undefined
  const removed = await runPerl(host, { resource, action: 'start' }, removeProgram, [config.commandFile])
  if (/^removed$/m.test(removed.output))
    host.note(`${resource}: removed ${config.commandFile}, which was a plain file and not a pipe`)
  return undefined
}

async function checkConfig(host: Host, resource: string, base: string, path: string): Promise<string | undefined> {
  const programs = [`/usr/sbin/${base}`, `/usr/bin/${base}`, `/usr/local/${base}/bin/${base}`]
  const file = programs.find(host.isExecutable)
  if (file === undefined) return undefined // Skip the check. If the configuration has errors, the start of the unit fails.
  const ran = await host.run({ resource, action: 'start', file, args: ['-v', path], timeoutMs: 60_000 })
  return ran.ok
    ? undefined
    : `${base} was not started, because its configuration has errors: ${firstError(ran)}; to see all, type: ${base} -v ${path}`
}

const firstError = (ran: Ran): string => /^\s*Error:?\s*(.*)$/m.exec(ran.output)?.[1]?.trim() ?? explain(ran)

/** The settings of nagios.cfg that are needed to check whether the daemon works. */
interface MainConfig {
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

/** Time limit for an answer on the query socket, in seconds. A daemon that works answers at once. */
const echoWithinS = 2
/** The daemon counts as hanging if its status file is older than this many of its own update intervals. */
const mostIntervals = 3

/**
 * Perl program that checks the status file, the command file and the query socket. The socket comes last, because the program
 * ends if the daemon does not answer there.
 */
const program = String.raw`
use strict; use Fcntl; use Socket; $| = 1;
my ($status, $command, $within, @sockets) = @ARGV;
my ($socket) = grep { -S $_ } @sockets;
my @file = stat $status;
print @file ? 'status ' . (time - $file[9]) . "\n" : "status $!\n";
if ($command ne '') {
  if (!lstat $command) { print "command missing\n" }
  elsif (!-p _) { print "command file\n" }
  elsif (sysopen my $pipe, $command, O_WRONLY | O_NONBLOCK) { print "command read\n" }
  else { print "command unread\n" }
}
if (defined $socket) {
  print "socket $socket\n";
  local $SIG{ALRM} = sub { print "echo silent\n"; exit };
  alarm $within;
  socket my $query, AF_UNIX, SOCK_STREAM, 0 or die "socket: $!\n";
  if (!connect $query, pack_sockaddr_un($socket)) { print "echo $!\n"; exit }
  syswrite $query, "\@echo tandem\0";
  sysread $query, my $answer, 64;
  print $answer =~ /^tandem/ ? "echo heard\n" : "echo cut\n";
}
`

export async function checkHealth(host: Host, request: PerlRequest, config: MainConfig): Promise<Seen> {
  const { statusFile, commandFile = '', querySockets } = config
  const args = [statusFile, commandFile, String(echoWithinS), ...querySockets]
  return judgeHealth(await runPerl(host, request, program, args), config)
}

/**
 * Turns the output of the Perl health check into a status. A daemon that runs but does not work gets `unknown`, not `stopped`. The
 * manager treats the second `unknown` in a row as a failure of the resource.
 */
export function judgeHealth(ran: Ran, { statusFile, statusEveryMs, commandFile = '' }: MainConfig): Seen {
  const value = (name: string): string | undefined => new RegExp(`^${name} (.*)$`, 'm').exec(ran.output)?.[1]
  const bad = (why: string): Seen => ({ status: 'unknown', why })
  const [age, echo, command, socket] = ['status', 'echo', 'command', 'socket'].map(value)
  if (!ran.ok || age === undefined) return bad(explain(ran))
  if (echo === 'silent') return bad(`the daemon does not answer on ${socket} within ${echoWithinS} s: it hangs`)
  if (echo === 'cut')
    return bad(`the daemon closes connections to ${socket} without an answer: its main process has ended`)
  if (echo !== undefined && echo !== 'heard') return bad(`the daemon does not accept connections to ${socket}: ${echo}`)
  if (!/^-?\d+$/.test(age)) return bad(`the status file ${statusFile} cannot be read: ${age}`)
  if (Number(age) > (mostIntervals * statusEveryMs) / 1_000)
    return bad(`the daemon has not written ${statusFile} for ${age} s: it hangs`)
  const problem = commandProblem(command, commandFile)
  return problem === undefined ? { status: 'running' } : bad(problem)
}

function commandProblem(found: string | undefined, file: string): string | undefined {
  const effect = 'the daemon receives no commands until it is restarted'
  switch (found) {
    case 'file':
      return `${file} is not a pipe, so ${effect}`
    case 'missing':
      return `${file} is missing, so ${effect}`
    case 'unread':
      return `nothing reads ${file}, so ${effect}`
    default:
      return undefined
  }
}
