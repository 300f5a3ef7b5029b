/** `tandem agent describe`: what an agent does, its usage in haresources, and its keys for agents.ini. */

import { existsSync } from 'node:fs'
import { type Bound, type Kind, scriptTimeouts, type Timeouts } from '../../agents/base/agent.ts'
import { builtin } from '../../agents/builtins.ts'
import { ocfMetaData } from '../../agents/ocf/metaData.ts'
import { usageOf } from '../../agents/ocf/ocf.ts'
import { builtinFor, unusedScript } from '../../agents/resolve.ts'
import { unitTimeouts } from '../../agents/systemd/limits.ts'
import { unitFolders } from '../../agents/systemd/lookup.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { jsonText } from '../../common/jsonText.ts'
import { type GroupName, isHealthCheck, isHook, type Resource } from '../../common/types.ts'
import type { Parameter } from '../../config/inputs.ts'
import { type AgentKey, checkKeys, healthIntervalMs, operationKeys } from '../../config/operations.ts'
import { closestWord } from '../../config/problem.ts'
import { type SafetyClass, safetyClass } from '../../resources/safetyClass.ts'
import { namesIn, readText } from '../../system/optionalFiles.ts'
import { filesHere } from '../../system/program.ts'
import { table } from '../../system/table.ts'
import { type Colors, createColors, failOn, type Layout, layoutOf, type Terminal, wrap } from '../../system/terminal.ts'
import { type AgentOptions, type AgentSource, catalog } from './list.ts'
import { readTyped } from './typedResource.ts'

/** The output of `tandem agent describe --json`. */
export interface Description {
  readonly schema: 'tandem/agent/v1'
  readonly name: string
  readonly kind: Kind | 'built in'
  /** Path of the script or unit; missing for built-in agents. */
  readonly from?: string
  /** Path of an init script that Tandem ignores, because a systemd unit of the same name takes precedence. */
  readonly unusedScript?: string
  readonly summary: string
  /** Other names of the agent. */
  readonly aliases: readonly string[]
  /** How to write the agent and its arguments in haresources. */
  readonly usage: string
  readonly safety: SafetyClass
  /** The parameters of an OCF agent. */
  readonly parameters: readonly Parameter[]
  /** The keys for agents.ini with their defaults. `own`: only this agent has the key. */
  readonly keys: readonly {
    readonly name: string
    readonly default: string
    readonly summary: string
    readonly own: boolean
  }[]
  /** The name of the section in agents.ini whose settings apply to all resources with this agent. */
  readonly section: string
}

/**
 * Runs `tandem agent describe`.
 * @param name an agent, or a resource as written in haresources. Exit code 2 if there is no such agent.
 */
export async function agentDescribe(name: string, options: AgentOptions, terminal: Terminal): Promise<ExitCode> {
  const found = describe(name, options.configDir)
  if ('problem' in found) return failOn(terminal)(exit.usage, found.problem)
  terminal.out(options.json ? jsonText(found) : renderDescription(found, layoutOf(terminal, options.color)))
  return exit.done
}

function describe(words: string, configDir: string): Description | { readonly problem: string } {
  const sources = catalog(configDir, { ...filesHere, names: namesIn })
  const listed = sources.find(source => nameIn(source, words) !== undefined)
  if (listed) return describeAgent(nameIn(listed, words)!, listed)
  const typed = readTyped(words, configDir)
  if (!('problem' in typed)) return describeBound(typed.resource, typed.bound, sources)
  const names = sources.flatMap(source => source.names)
  const meant = closestWord(words, names)
  return {
    problem: meant
      ? `${typed.problem}; did you mean "${meant}"?`
      : `${typed.problem}; to list all agents, type: tandem agent list`,
  }
}

/**
 * Finds the agent that the operator typed, such as `ocf::heartbeat:Filesystem`, in one source of agents, and returns its bare name.
 */
function nameIn({ written, names }: AgentSource, words: string): string | undefined {
  return names.find(name => words === name || words === written.replace('NAME', name).replace(/\[.*/, ''))
}

/** Describes the agent of a resource that the operator typed. */
function describeBound(
  resource: Resource,
  bound: Bound,
  sources: readonly AgentSource[],
): Description | { problem: string } {
  const { agent } = resource
  const source = sources.find(({ kind, names, from }) =>
    bound.kind === 'ocf'
      ? from !== undefined && bound.from?.startsWith(`${from}/`)
      : kind === bound.kind && names.includes(agent),
  )
  const name = bound.kind === 'ocf' || bound.kind === 'systemd' ? baseName(bound.from ?? agent) : agent
  const ours = bound.kind !== 'resource.d' && builtinFor(resource) && sources.find(({ kind }) => kind === 'built in')
  const found = (ours || source) ?? sources.find(({ kind, names }) => kind === bound.kind && names.includes(name))
  return found ? describeAgent(name, found) : { problem: `no description of ${bound.from ?? agent}` }
}

const baseName = (path: string): string => path.slice(path.lastIndexOf('/') + 1).replace(/\.service$/, '')

function describeAgent(name: string, source: AgentSource): Description {
  const ours = source.kind === 'built in' ? builtin(name) : undefined
  const usual: Timeouts = ours?.meta.timeouts ?? (source.kind === 'systemd' ? unitTimeouts : scriptTimeouts)
  const path = source.kind === 'systemd' ? unitPath(name) : source.from && `${source.from}/${name}`
  const unused = source.kind === 'systemd' && source.written === 'NAME' ? unusedScript(name, filesHere) : undefined
  const meta = source.kind === 'ocf' ? ocfMetaData(path!) : undefined
  const written = source.written.replace('NAME', name)
  const resource = resourceOf(name, source)
  const bare = ours || source.translated || !written.includes('::') || source.kind === 'resource.d'
  return {
    schema: 'tandem/agent/v1',
    name: ours?.meta.name ?? name,
    kind: source.kind,
    ...(path === undefined ? {} : { from: path }),
    ...(unused === undefined ? {} : { unusedScript: unused }),
    summary: ours?.meta.summary ?? meta?.summary ?? summaryIn(path),
    aliases: ours?.meta.aliases ?? [],
    usage: ours?.meta.usage ?? (source.translated ? usageOf(name) : undefined) ?? written,
    safety: safetyClass({ name: '' as GroupName, homes: [], resources: [resource] }),
    parameters: meta?.parameters ?? [],
    keys: [
      ...commonKeys(resource).map(key => keyRow(key, usual, false)),
      ...(ours?.meta.keys ?? []).map(key => keyRow(key, usual, true)),
    ],
    section: bare ? (ours?.meta.name ?? name) : written.replace(/\[.*/, ''),
  }
}

/** Those of the keys for all resources that have an effect on this one. */
function commonKeys(resource: Resource): readonly AgentKey[] {
  if (isHook(resource)) return []
  if (!isHealthCheck(resource))
    return [...operationKeys.filter(({ name }) => !resource.address || !limits[name]), ...checkKeys]
  const [interval] = operationKeys
  return [...checkKeys, { ...interval, default: timeText(healthIntervalMs), summary: 'time between two checks' }]
}

function resourceOf(name: string, { kind, written }: AgentSource): Resource {
  const [agent = name, ...args] = written.replace('NAME', name).replace(/\[.*/, '').split('::')
  const address = kind === 'built in' && builtin(name)?.meta.name === 'IPaddr2'
  return { name, agent, args, address, ...(kind !== 'built in' && { facts: { isReplaced: true } }) }
}

const limits: Readonly<Record<string, (usual: Timeouts) => number>> = {
  start_timeout: ({ startMs }) => startMs,
  stop_timeout: ({ stopMs }) => stopMs,
  monitor_timeout: ({ monitorMs }) => monitorMs,
}

function keyRow(key: AgentKey, usual: Timeouts, own: boolean): Description['keys'][number] {
  const limit = limits[key.name]
  const otherwise = limit ? timeText(limit(usual)) : key.name === 'check_timeout' ? '1s-5s' : 'none'
  return { name: key.name, default: key.default ?? otherwise, summary: key.summary, own }
}

const timeText = (ms: number): string => (ms % 60_000 === 0 ? `${ms / 60_000}m` : `${ms / 1_000}s`)

const unitPath = (name: string): string | undefined =>
  unitFolders.map(folder => `${folder}/${name}.service`).find(existsSync)

/** The description in the header of an init script, or in a systemd unit. */
function summaryIn(path: string | undefined): string {
  if (path === undefined) return ''
  const head = readText(path).slice(0, 16_384)
  return /^(?:#\s*Short-Description:|Description=)\s*(.*)$/m.exec(head)?.[1]?.trim() ?? ''
}

const kinds: Readonly<Partial<Record<Kind, string>>> = {
  'resource.d': 'resource script',
  lsb: 'init script',
  systemd: 'systemd unit',
  ocf: 'OCF agent',
}
/** The kind of an agent and its path, as in `resource script /etc/ha.d/resource.d/web`, or `built in`. */
export const kindText = (kind: Kind, from: string | undefined): string =>
  [kinds[kind] ?? 'built in', ...(from === undefined ? [] : [from])].join(' ')

const safetyTexts: Readonly<Record<Description['safety'], string>> = {
  'at-least-one': 'at-least-one: running on two nodes at once disturbs clients, but destroys no data',
  'at-most-one': 'at-most-one: running on two nodes at once could destroy data',
}
const lead = 10
const checkNames = checkKeys.map(({ name }) => name)

function renderDescription(agent: Description, { width, color }: Layout): string {
  const c = createColors(color)
  const kind = agent.kind === 'built in' ? 'built in' : kindText(agent.kind, agent.from)
  const rows: readonly (readonly [string, string])[] = [
    ['agent', kind],
    ...(agent.unusedScript === undefined
      ? []
      : ([['not used', `${agent.unusedScript}: the systemd unit is used instead`]] as const)),
    ['usage', agent.usage],
    ...(agent.aliases.length > 0 ? ([['aliases', agent.aliases.join(', ')]] as const) : []),
    ['safety', safetyTexts[agent.safety]],
  ]
  const isOnlyCheck = agent.kind === 'built in' && isHealthCheck({ agent: agent.name })
  const isListed = ({ name }: Description['keys'][number]): boolean => isOnlyCheck || !checkNames.includes(name)
  const lines = [
    ...wrap(`${agent.name}${agent.summary ? `: ${agent.summary}` : ''}`, width).map((line, i) =>
      i === 0 ? c.bold(line) : line,
    ),
    '',
    ...rows.flatMap(([title, text]) =>
      wrap(text, width - lead).map((line, i) => `${c.dim((i === 0 ? title : '').padEnd(lead))}${line}`),
    ),
    ...parameterLines(agent, width, c),
    '',
    ...dimly(`keys for agents.ini, section [${agent.section}], with their defaults`, width, c),
    ...keyLines(agent.keys.filter(isListed), width),
    ...(isOnlyCheck || agent.keys.every(isListed)
      ? []
      : dimly(`for a check by TCP, HTTP or a command, see man agents.ini: ${checkNames.join(', ')}`, width, c)),
  ]
  return `${lines.join('\n')}\n`
}

function parameterLines({ parameters, usage }: Description, width: number, c: Colors): string[] {
  if (parameters.length === 0) return []
  const how = usage.startsWith('ocf::')
    ? 'parameters, written as NAME=VALUE'
    : 'parameters of the OCF agent, set from the arguments above'
  const widest = Math.min(24, Math.max(...parameters.map(({ name }) => name.length)) + 1)
  const rows = parameters.flatMap(({ name, required, default: usual, summary }) => {
    const text = `${summary || '(not described)'}${usual === undefined ? '' : ` (${usual})`}`
    return row(`${name}${required ? '*' : ''}`, widest, text, width)
  })
  return ['', ...dimly(`${how}; * marks required ones; defaults are in parentheses`, width, c), ...rows]
}

const dimly = (text: string, width: number, c: Colors): string[] => wrap(text, width).map(line => c.dim(line))

const keyLines = (keys: Description['keys'], width: number): string[] =>
  table(
    keys.map(key => [`  ${key.name}`, key.default, key.summary]),
    { width },
  )

function row(title: string, size: number, text: string, width: number): string[] {
  const indent = size + 4
  const fits = title.length <= size
  const lines = wrap(text, width - indent)
  const head = `  ${title.padEnd(size)}  `
  const rest = (fits ? lines.slice(1) : lines).map(line => `${' '.repeat(indent)}${line}`)
  return [(fits ? `${head}${lines[0] ?? ''}` : head).trimEnd(), ...rest]
}
