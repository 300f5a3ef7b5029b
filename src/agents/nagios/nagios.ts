/**
 * The agent for Nagios, Naemon and Icinga 1, which run as systemd units. It checks their configuration before a start, and
 * whether the running daemon answers.
 */
import { type Agent, type BindContext, type Bound, type Host, runPerl } from '../agent.ts'
import { done, explain, failed, type Hindrance, isProblem, might, type Ran } from '../results.ts'
import { systemd, unitName, unitTimeouts } from '../systemd.ts'
import { checkHealth } from './health.ts'
import { type Arguments, baseOf, findConfig, findFile, loadMainConfig, unitOf } from './mainConfig.ts'

const usage = 'nagios[::UNIT[::MAIN-CONFIG-FILE]]'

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
