/** `tandem check`: the problems of the configuration files, and the settings that Tandem has read from them. */

import { isProblem } from '../../agents/base/results.ts'
import { builtin } from '../../agents/builtins.ts'
import { fenceMetaData } from '../../agents/ocf/metaData.ts'
import { needsOf } from '../../agents/ocf/needs.ts'
import { ocfPath, parseOcf } from '../../agents/ocf/ocf.ts'
import { parameterJudge } from '../../agents/ocf/parameters.ts'
import { earlyContext, meaningOf, resolve } from '../../agents/resolve.ts'
import { exactSpan as say } from '../../common/duration.ts'
import { isWitnessKey, keyNumberOf } from '../../common/keyIds.ts'
import type { Group, NodeId, Resource, SplitPolicy } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { sayAlert } from '../../config/alerts.ts'
import { hiderFor } from '../../config/hider.ts'
import type { HostFacts } from '../../config/inputs.ts'
import { sayOperations, usualOperations } from '../../config/operations.ts'
import { unprotectedNames } from '../../config/protection.ts'
import { checkSettings, readSettings } from '../../config/readSettings.ts'
import { exitCodeOf, renderProblems } from '../../config/render.ts'
import { isUnsafe } from '../../config/rootPrograms.ts'
import { type FenceDevice, isUnfenced, type Settings } from '../../config/settings.ts'
import { loneWaitMs } from '../../core/loneStart.ts'
import { hostFacts, readFiles } from '../../files/readFiles.ts'
import { hasData } from '../../resources/safetyClass.ts'
import { filesHere } from '../../system/program.ts'

export interface CheckOptions {
  readonly configDir: string
  /** The node for which to check the files; undefined: this host. */
  readonly node?: string
  readonly format: 'text' | 'json' | 'gcc'
  readonly color: boolean
  /** Doubtful lines are only warnings, as for a start of tandemd. */
  readonly isLenient?: boolean
  /** The files are to start a new cluster, so each unsafe line is an error. */
  readonly isNew?: boolean
}

export interface CheckResult {
  readonly output: string
  /** 0: no problems; 1: errors; 6: only warnings. */
  readonly exitCode: 0 | 1 | 6
  /** The settings that were read; undefined if the files have errors. */
  readonly settings: Settings | undefined
}

export async function runCheck({
  configDir,
  node,
  format,
  color,
  isLenient,
  isNew,
}: CheckOptions): Promise<CheckResult> {
  const files = readFiles(configDir)
  const read = (isLenient ? readSettings : checkSettings)(files, factsFor(configDir, node))
  const problems = read.problems.map(one => (isNew && isUnsafe(one) ? ({ ...one, level: 'error' } as const) : one))
  const { notes } = read
  const settings = problems.some(({ level }) => level === 'error') ? undefined : read.settings
  const rendered = renderProblems(problems, files, { format, color, notes })
  const exitCode = exitCodeOf(problems)
  if (format !== 'text') return { output: rendered, exitCode, settings }
  const verdict = { 0: 'no problems', 1: 'not usable', 6: 'usable' }[exitCode]
  const summary = `${configDir}: ${verdict}\n${settings ? describeSettings(settings) : ''}`
  return { output: rendered === '' ? summary : `${rendered}\n${summary}`, exitCode, settings }
}

/**
 * What the check of the configuration needs to know about this host, such as which agents exist. It finds them as the daemon does.
 */
function factsFor(configDir: string, node: string | undefined): HostFacts {
  const facts = hostFacts(configDir, name => (builtin(name) ? true : undefined), node)
  const contextOf = (resource: Resource) => earlyContext(resource, facts.nodeName as NodeId, configDir)
  return {
    ...facts,
    fenceMetaData,
    parameterFaults: parameterJudge(),
    hindrance(resource) {
      const found = resolve(resource, contextOf(resource), filesHere)
      return isProblem(found) ? found.problem : undefined
    },
    meaning: resource => meaningOf(resource, contextOf(resource), filesHere),
    needs({ agent, args }) {
      const written = agent === 'ocf' ? parseOcf(args) : undefined
      return written === undefined || isProblem(written) ? [] : needsOf(written, ocfPath(written))
    },
  }
}

/** Summarises the settings in a few lines, so that an operator can compare them with what was intended. */
export function describeSettings(settings: Settings): string {
  const { links, timing, groups, pings, spares, failbackDelayMs } = settings
  const hide = hiderFor(settings)
  const rows: readonly (readonly [string, string])[] = [
    ['nodes', describeNodes(settings)],
    ['links', links.map(link => (link.kind === 'mcast' ? link.name : `${link.name} port ${link.port}`)).join(', ')],
    [
      'heartbeat',
      `every ${say(timing.keepaliveMs)}, late after ${say(timing.warntimeMs)}, dead after ${say(timing.deadtimeMs)}`,
    ],
    ['at start', `a node that sends no heartbeat is dead after ${say(timing.initdeadMs)}${loneStartText(settings)}`],
    [
      'failback',
      settings.autoFailback
        ? `on: a group returns to its home node${failbackDelayMs ? `, once that has been up and healthy for ${say(failbackDelayMs)}` : ''}`
        : 'off: a group stays where it is after a fail-over',
    ],
    ...(pings.length > 0 ? [['ping', describePings(settings)] as const] : []),
    ...(settings.nodes.length > 1 ? [['cut network', describeCut(settings)] as const] : []),
    ...(settings.fences.size > 0 ? [['fencing', describeFences(settings)] as const] : []),
    ...(settings.fences.size === 0 && settings.fencesItself
      ? [['fencing', 'by witness and hardware watchdog: this node is reset before the other one takes over'] as const]
      : []),
    ...(settings.fenceTurnMs === undefined
      ? []
      : [['fence turn', `${say(settings.fenceTurnMs)}, once both nodes have confirmed it`] as const]),
    ...(settings.fencesFailedStop
      ? [['failed stop', 'a node that cannot stop a group is switched off, and another node takes over'] as const]
      : []),
    ...describeUnfenced(settings),
    ...(spares.length > 0 && settings.nodes.length > 2
      ? [['spare', `${spares.join(', then ')}: takes over groups of other nodes`] as const]
      : []),
    ['keys', describeKeys(settings.keys)],
    ...settings.alerts.map((way, at) => [at === 0 ? 'messages' : '', sayAlert(way)] as const),
    ...groups.flatMap(group => describeGroup(group, settings)),
  ]
  return rows.map(([title, text]) => `  ${title.padEnd(12)} ${hide(text)}\n`).join('')
}

function describeNodes({ self, nodes, witness, groups }: Settings): string {
  const notesOn = (node: NodeId): string[] => [
    ...(node === self ? ['this one'] : []),
    ...(node === witness ? ['witness: votes, runs no groups'] : []),
    ...(node !== witness && groups.length > 0 && groups.every(({ homes }) => !homes.includes(node))
      ? ['votes, runs no groups']
      : []),
  ]
  return nodes.map(node => [node, ...notesOn(node).map(text => `(${text})`)].join(' ')).join(', ')
}

function describePings({ pings, deadpingMs }: Settings): string {
  const each = pings.map(({ name, addresses }) =>
    addresses.length === 1 && addresses[0] === name ? name : `${name} (${addresses.join(' or ')})`,
  )
  return `${each.join(', ')}; dead after ${say(deadpingMs)}`
}

const cuts: Readonly<Record<SplitPolicy, string>> = {
  take: 'each node takes over the groups of the other one (split_policy take)',
  ask: 'a node that reaches a ping node takes over, a node that reaches none stops its groups (split_policy ask)',
  wait: 'a node takes over only if an operator orders it (split_policy wait)',
}

/** Lists for each node the fence programs that can switch it off, with the address and outlet of each power switch. */
function describeFences({ fences }: Settings): string {
  const sayDevice = ({ program, parameters }: FenceDevice): string =>
    [program, ...placeParameters.flatMap(name => parameters.get(name) ?? [])].join(' ')
  const each = [...fences].map(
    ([node, ways]) => `${node} by ${ways.map(way => way.map(sayDevice).join(' + ')).join(', or else ')}`,
  )
  return each.join('; ')
}

const placeParameters = ['ip', 'ipaddr', 'plug', 'port', 'systems_uri']

function describeCut({ nodes, witness, splitPolicy, fences }: Settings): string {
  if (witness !== undefined)
    return `a node that hears neither the other one nor the witness ${witness} stops its groups, and the other one takes over`
  if (nodes.length === 2 && fences.size > 0) return 'one node switches off the other one, and takes over its groups'
  if (nodes.length === 2) return cuts[splitPolicy]
  return `at least ${Math.floor(nodes.length / 2) + 1} of ${nodes.length} nodes must hear each other; a node that hears fewer stops its groups`
}

/** Whether groups with storage are taken from a silent node that is not fenced. */
function describeUnfenced(settings: Settings): [string, string][] {
  const { fences, unfencedTakeover, groups } = settings
  if (fences.size > 0) return []
  if (unfencedTakeover === false)
    return [['data', 'only an operator moves groups with data from a silent node (unfenced_takeover no)']]
  const moving = groups.filter(group => group.homes.length > 1 && hasData(group))
  if (unfencedTakeover && moving.length > 0 && isUnfenced({ ...settings, unfencedTakeover: undefined }))
    return [['data', 'groups with data are taken from a silent node, even if it still writes (unfenced_takeover yes)']]
  const open = unprotectedNames(groups)
  if (open.length === 0) return []
  return [['data', `only an operator moves ${listed(open)} from a silent node, because no fencing protects the data`]]
}

function describeKeys({ send, secrets }: Settings['keys']): string {
  const others = [...secrets.keys()].filter(id => id !== send).map(keyNumberOf)
  return `number ${keyNumberOf(send)} signs heartbeats${isWitnessKey(send) ? ' for the witness only' : ''}${others.length > 0 ? `, ${others.join(', ')} accepted too` : ''}`
}

function describeGroup({ name, homes, resources }: Group, { operations }: Settings): [string, string][] {
  const [home, ...others] = homes
  const places = others.length > 0 ? `${home}, then ${others.join(', ')}` : `${home} only`
  return [
    ['group', name === resources[0]!.name ? places : `${name}: ${places}`],
    ['', resources.map(resource => resource.name).join(' -> ')],
    ...resources.flatMap(({ name, agent }): [string, string][] => {
      const changed = sayOperations(operations.get(name) ?? usualOperations, builtin(agent)?.meta.keys ?? [])
      return changed.length > 0 ? [['', `${name}: ${changed.join(', ')}`]] : []
    }),
  ]
}

function loneStartText(settings: Settings): string {
  if (!settings.loneStart) return ''
  const waitMs = loneWaitMs({
    ...settings,
    fencing: settings.fences.size > 0,
    pings: settings.pings.map(({ name }) => name),
  })
  return waitMs === undefined
    ? '; lone_start has no effect: it needs two nodes, a ping node, split_policy ask or fence lines, and no data'
    : `, or once a ping node has answered for ${say(waitMs)}`
}
