/** Finds the agent for a resource in haresources: a built-in agent, a script, an OCF agent or a systemd unit. */
import { servesUnheardMs } from '../common/fenceTurn.ts'
import { shellWord } from '../common/shellWord.ts'
import { type Group, type GroupName, holdsNothing, type NodeId, type Resource } from '../common/types.ts'
import type { ScriptFault } from '../config/inputs.ts'
import { isUnfenced, type Settings } from '../config/settings.ts'
import { installOcf, installService, knowsService } from '../system/installAdvice.ts'
import { beginningOf, isExecutable } from '../system/program.ts'
import { programFault, sayFault } from '../system/programFault.ts'
import type { Agent, BindContext, Bound } from './base/agent.ts'
import type { Host } from './base/host.ts'
import { isProblem, type ResourceProblem } from './base/results.ts'
import { builtin } from './builtins.ts'
import { ocf, ocfPath, parseOcf, translate } from './ocf/ocf.ts'
import { argumentFault } from './scripts/addressArgument.ts'
import { lacksStatus, lsb, resourceD } from './scripts/scripts.ts'
import { hasOwnDefinition, runsSystemd, unitExists, unitName } from './systemd/lookup.ts'
import { systemd } from './systemd/systemd.ts'

type Files = Pick<Host, 'isExecutable' | 'exists'>

/** The agent that starts a resource on this host: the first of `agentsFor`. A script that cannot run is a problem. */
export function resolve(resource: Resource, context: BindContext, files: Files): Bound | ResourceProblem {
  const [first] = agentsFor(resource, context, files)
  if (first !== undefined) {
    const fault = faultOfScript(first)
    return fault?.isFatal ? { problem: sayFault(fault) } : first
  }
  const { agent } = resource
  const link = deadLink([...scriptPlaces(agent, context), `/etc/init.d/${agent}`])
  if (link) return { problem: sayFault(link) }
  return { problem: notFound(agent, translate(agent, resource.args) !== undefined, context, files) }
}

/** The built-in agent of a resource, unless a script or unit had taken its place when the files were read. */
export const builtinFor = ({ agent, facts }: Resource): Agent | undefined =>
  facts?.isReplaced ? undefined : builtin(agent)

/** Whether a script that appears later replaces the built-in agent. The core must know what holds nothing, so that waits for a reload. */
export const mayYield = (resource: Resource, { meta }: Agent): boolean =>
  meta.yieldsToScript === true && !holdsNothing(resource)

/** Whether a resource named `healthy` or `notify` means a script or unit of this host, and not the built-in agent. */
export function isReplaced(resource: Resource, configDir: string, files: Files): boolean {
  if (!holdsNothing(resource)) return false
  const { agent, args } = resource
  // Also a script that has lost its permission to run: it may have started something.
  if ([...scriptPlaces(agent, { configDir }), `/etc/init.d/${agent}`].some(path => files.exists(path))) return true
  return args.length === 0 && unitExists(`${agent}.service`, files.exists)
}

const faultOfScript = (found: Bound | ResourceProblem): ScriptFault | undefined =>
  !isProblem(found) && found.from?.startsWith('/') ? programFault(found.from) : undefined

const deadLink = (paths: readonly string[]): ScriptFault | undefined =>
  paths
    .filter(path => !isExecutable(path))
    .map(programFault)
    .find(fault => fault !== undefined)

/** What is wrong with the script of a resource. That includes a dead link in resource.d for which another agent steps in. */
export function scriptFault(resource: Resource, context: BindContext, files: Files): ScriptFault | undefined {
  const { agent, args } = resource
  const ours = builtinFor(resource)
  if ((ours && !mayYield(resource, ours)) || agent === 'systemd') return undefined
  const [first] = agentsFor(resource, context, files)
  if (first !== undefined && !isProblem(first)) {
    const text = first.kind === 'resource.d' && first.from !== undefined ? beginningOf(first.from) : ''
    return faultOfScript(first) ?? argumentFault(resource, text) ?? skippedLink(agent, first, context)
  }
  if (agent !== 'ocf') return first ? undefined : deadLink([...scriptPlaces(agent, context), `/etc/init.d/${agent}`])
  const written = parseOcf(args)
  return isProblem(written) ? undefined : programFault(ocfPath(written))
}

function skippedLink(agent: string, { kind, from }: Bound, context: BindContext): ScriptFault | undefined {
  const link = kind === 'resource.d' ? undefined : deadLink(scriptPlaces(agent, context))
  return link && { ...link, text: `${link.text}, so ${from ?? 'the built-in agent'} is used`, isFatal: false }
}

/**
 * Lists all agents on this host that match a resource in haresources; yields a problem if the arguments are wrong. The first agent
 * is the one that Tandem uses. The order is:
 * 1. most built-in agents, and names that begin with `ocf::` or `systemd::`
 * 2. a script in resource.d
 * 3. the built-in agents that give way to such a script (`yieldsToScript`)
 * 4. the OCF agent that replaces a script of Heartbeat
 * 5. a systemd unit, but not one that systemd has generated from an init script
 * 6. an init script
 *
 * A unit comes before an init script of the same name, because the unit is what systemctl shows and what the package maintains.
 */
export function* agentsFor(resource: Resource, context: BindContext, files: Files): Generator<Bound | ResourceProblem> {
  const { agent, args } = resource
  const ours = builtinFor(resource)
  if (ours && !mayYield(resource, ours)) return yield ours.bind(args, context)
  if (agent === 'ocf') return yield resolveOcf(parseOcf(args), context, files)
  if (agent === 'systemd') return yield resolveUnit(args, context, files)
  if (!/^[A-Za-z0-9_@+][A-Za-z0-9_.@:+\\-]*$/.test(agent))
    return yield { problem: `"${agent}" is not the name of a resource script` }
  for (const script of scriptsOf(agent, context, files)) yield resourceD(script, args, context)
  if (ours) return yield ours.bind(args, context)
  const translated = translate(agent, args)
  if (translated && (isProblem(translated) || files.isExecutable(ocfPath(translated)))) {
    yield resolveOcf(translated, context, files)
  }
  const init = `/etc/init.d/${agent}`
  const unit = unitName(agent)
  const hasUnit = !isProblem(unit) && unitExists(unit, files.exists)
  // A unit needs a running systemd, and takes no arguments; an init script may take some.
  const unitFirst = hasUnit && hasOwnDefinition(unit, files.exists) && args.length === 0 && runsSystemd(files)
  if (unitFirst) yield systemd(unit, context)
  if (files.isExecutable(init)) yield lsb(init, args, context)
  if (hasUnit && !unitFirst) yield resolveUnit([agent, ...args], context, files)
}

/** Returns the path of the init script with this name, if there is one, so that a message can say that a unit is used instead. */
export function unusedScript(agent: string, files: Files): string | undefined {
  const init = `/etc/init.d/${agent}`
  return files.isExecutable(init) ? init : undefined
}

/**
 * Returns a hint for the operator about the agent that was chosen for a resource. There are two cases; otherwise undefined:
 * - a script in resource.d does not know the argument `status`
 * - an init script is used on a host that runs systemd
 */
export function meaningOf(resource: Resource, context: BindContext, files: Files): string | undefined {
  const found = resolve(resource, context, files)
  if (isProblem(found)) return undefined
  const { agent } = resource
  if (found.kind === 'resource.d' && found.from && lacksStatus(beginningOf(found.from)))
    return `${found.from} does not know the argument "status", so Tandem cannot check whether ${agent} runs; add that argument to the script`
  if (found.kind !== 'lsb' || !runsSystemd(files)) return undefined
  const unit = `write a unit /etc/systemd/system/${agent}.service in its place`
  return `${agent} is the init script ${found.from}; Tandem runs it, but systemd 260 and later ignore init scripts: ${unit}`
}

const scriptPlaces = (agent: string, { configDir }: Pick<BindContext, 'configDir'>): readonly string[] =>
  [...new Set([configDir, '/etc/ha.d'])].map(folder => `${folder}/resource.d/${agent}`)

const scriptsOf = (agent: string, context: BindContext, files: Files): readonly string[] =>
  scriptPlaces(agent, context).filter(path => files.isExecutable(path))

function resolveOcf(agent: ReturnType<typeof parseOcf>, context: BindContext, files: Files): Bound | ResourceProblem {
  if (isProblem(agent)) return agent
  if (files.isExecutable(ocfPath(agent))) return ocf(agent, context)
  const link = deadLink([ocfPath(agent)])
  if (link) return { problem: sayFault(link) }
  return {
    problem: `${ocfPath(agent)} is missing or not executable; correct its name, or ${installOcf(agent.provider)}`,
  }
}

function resolveUnit(
  [word = '', ...more]: readonly string[],
  context: BindContext,
  files: Files,
): Bound | ResourceProblem {
  if (more.length > 0)
    return { problem: `a systemd unit takes no arguments, but ${context.resource} has ${more.join('::')}` }
  const unit = unitName(word)
  if (isProblem(unit)) return unit
  if (!unitExists(unit, files.exists))
    return { problem: `there is no systemd unit ${unit}; correct its name, or ${installService(unit)}` }
  return systemd(unit, context)
}

function notFound(agent: string, isHeartbeats: boolean, { configDir }: BindContext, files: Files): string {
  const places = [`${configDir}/resource.d/${agent}`, `/etc/init.d/${agent}`]
  const unusable = places.find(files.exists)
  if (unusable) return `${unusable} is not executable; type: chmod +x ${shellWord(unusable)}`
  const install = isHeartbeats ? installOcf('heartbeat') : knowsService(agent) ? installService(agent) : undefined
  const hint = install === undefined ? '' : `; type: ${install}`
  return `no resource script ${agent}: not in ${places.join(', not in ')}, and no systemd unit of that name${hint}`
}

/** `nginx` and `systemd::nginx.service` are one service. */
export const serviceOf = (word: string): string => word.replace(/^systemd::|\.service$/g, '')

export const isNamedTwice = (word: string, groups: readonly Group[]): boolean =>
  groups.flatMap(({ resources }) => resources.filter(({ name }) => serviceOf(name) === serviceOf(word))).length > 1

/** What the agent of a resource gets to know about the resource, its group and the cluster. */
export const bindContext = (
  { name, address }: Resource,
  group: Group,
  { self, nodes, directives, operations, ...rest }: Settings,
  configDir: string,
): BindContext => ({
  resource: name,
  group: group.name,
  node: self,
  homes: group.homes,
  line: group.resources,
  ofOtherGroups: () =>
    new Map(
      rest.groups.flatMap(other =>
        other.name === group.name ? [] : other.resources.map(one => [one.name, other.name] as const),
      ),
    ),
  isShared: !address && isNamedTwice(name, rest.groups),
  configDir,
  directives,
  operations: operations.get(name),
  isUnfenced: isUnfenced({ nodes, ...rest }),
  hasClusterQuorum: nodes.length > 2,
  hasWitness: rest.witness !== undefined,
  personDecides: rest.unfencedTakeover === false && rest.fences.size === 0,
  deadtimeMs: rest.timing.deadtimeMs,
  servesUnheardMs:
    nodes.length === 2 && rest.fences.size > 0 ? servesUnheardMs(rest.timing.deadtimeMs, rest.fenceTurnMs) : undefined,
  ...factsOf(group),
})

type GroupFacts = Pick<BindContext, 'hasSource' | 'movingFolders'>
/** Computed once for a group, which may have thousands of addresses. */
const groupFacts = new WeakMap<Group, GroupFacts>()

function factsOf(group: Group): GroupFacts {
  const facts = groupFacts.get(group) ?? {
    hasSource: group.resources.some(({ agent, args }) =>
      /(^|:)IPsrcaddr$/.test(agent === 'ocf' ? (args[0] ?? '') : agent),
    ),
    movingFolders: group.resources.flatMap(resource => movingFolder(resource) ?? []),
  }
  groupFacts.set(group, facts)
  return facts
}

function movingFolder({ agent, args }: Resource): string | undefined {
  if (agent !== 'ocf') return builtin(agent)?.movingFolder?.(args)
  const isOcfMount = args[0]?.endsWith(':Filesystem')
  return isOcfMount ? args.find(arg => arg.startsWith('directory='))?.replace('directory=', '') : undefined
}

/** A `BindContext` for use while haresources is being read. The group, ha.cf and agents.ini are not known yet and left empty. */
export const earlyContext = ({ name }: Resource, node: NodeId, configDir: string): BindContext => ({
  resource: name,
  group: '' as GroupName,
  node,
  configDir,
  directives: new Map(),
})
