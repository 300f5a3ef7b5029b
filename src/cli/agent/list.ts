/** `tandem agent list`: the agents that haresources can use on this host, and where they come from. */

import type { Kind } from '../../agents/base/agent.ts'
import type { Host } from '../../agents/base/host.ts'
import { builtins } from '../../agents/builtins.ts'
import { ocfPath, ocfRoot, translatedNames } from '../../agents/ocf/ocf.ts'
import { runsSystemd, unitFolders } from '../../agents/systemd/lookup.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { jsonText } from '../../common/jsonText.ts'
import { clean } from '../../common/untrustedText.ts'
import { namesIn } from '../../system/optionalFiles.ts'
import { filesHere } from '../../system/program.ts'
import { table } from '../../system/table.ts'
import { type Colors, createColors, type Layout, layoutOf, type Terminal, wrap } from '../../system/terminal.ts'

/** The options that all `tandem agent` commands have. */
export interface AgentOptions {
  readonly configDir: string
  readonly color: boolean
  readonly json: boolean
}

export interface AgentListOptions extends AgentOptions {
  /** Only agents with this text in their name; upper and lower case are the same. */
  readonly filter: string | undefined
}

/** Runs `tandem agent list`. Exit code 1 if the name of no agent matches the filter. */
export function agentList({ configDir, filter = '', color, json }: AgentListOptions, terminal: Terminal): ExitCode {
  const matches = (name: string): boolean => name.toLowerCase().includes(filter.toLowerCase())
  const all = catalog(configDir, { ...filesHere, names: namesIn })
  const sources = all
    .map(source => ({ ...source, names: source.names.filter(matches) }))
    .filter(({ names }) => names.length > 0)
  if (json) terminal.out(jsonText({ schema: 'tandem/agents/v1', agents: sources.flatMap(asJson) }))
  else if (sources.length > 0) terminal.out(renderSources(sources, filter !== '', layoutOf(terminal, color)))
  else
    terminal.err(
      `tandem: no agent on this host has "${filter}" in its name; to list all agents, type: tandem agent list\n`,
    )
  return sources.length > 0 ? exit.done : exit.failed
}

const asJson = ({ kind, from, written, names }: AgentSource): object[] =>
  names.map(name => ({
    name,
    kind,
    ...(from === undefined ? {} : { from }),
    written: written.replace('NAME', name),
  }))

const titles: Readonly<Partial<Record<Kind | 'built in', string>>> = {
  'resource.d': 'resource scripts',
  lsb: 'init scripts',
  systemd: 'systemd units',
  ocf: 'OCF agents',
}

/** Units that belong to systemd itself. No cluster runs them, so they are listed only if a filter matches them. */
const ofSystemd = /^(systemd-|initrd-|dbus-org\.)/

function renderSources(sources: readonly AgentSource[], filtered: boolean, { width, color }: Layout): string {
  const c = createColors(color)
  const blocks = sources.map(source => {
    if (source.kind === 'built in') return renderOurs(source, width, c)
    const title = source.translated ? "OCF agents under Heartbeat's names" : titles[source.kind]
    const from = source.from === 'systemd' ? '' : ` in ${source.from}`
    const how = source.written === 'NAME' ? '' : `, used as ${source.written}`
    const shown = filtered ? source.names : source.names.filter(name => !ofSystemd.test(name))
    const hidden = source.names.length - shown.length
    const more = hidden > 0 ? ` and ${hidden} internal units of systemd` : ''
    const names = wrap(`${shown.map(clean).join(', ')}${more}`, width - 2).map(line => `  ${line}`)
    return [`${c.bold(`${title}`)}${c.dim(`${from}${how}`)}`, ...names]
  })
  const last = [c.dim('for details of an agent, type: tandem agent describe NAME')]
  return `${[...blocks, last].map(lines => lines.join('\n')).join('\n\n')}\n`
}

function renderOurs({ names }: AgentSource, width: number, c: Colors): string[] {
  const rows = builtins
    .filter(({ meta }) => [meta.name, ...(meta.aliases ?? [])].some(name => names.includes(name)))
    .map(({ meta }) => [`  ${meta.name}`, `${meta.summary}${meta.aliases ? ` (also ${meta.aliases.join(', ')})` : ''}`])
  return [c.bold('built in'), ...table(rows, { width })]
}

/** Access to the file system, as far as the search for agents needs it. */
export interface AgentFiles extends Pick<Host, 'isExecutable' | 'exists'> {
  /** Names in a folder, sorted; none if it cannot be read. */
  names(folder: string): readonly string[]
}

/** The agents from one place, for example all init scripts. */
export interface AgentSource {
  readonly kind: Kind | 'built in'
  /** True for the OCF agents that replace Heartbeat's own scripts. */
  readonly translated?: true
  /** The folder; undefined for built-in agents. */
  readonly from: string | undefined
  /** How these agents are written in haresources, such as `systemd::NAME`. NAME stands for one of `names`. */
  readonly written: string
  readonly names: readonly string[]
}

/**
 * Lists all agents on this host, grouped by source (built in, resource.d, systemd, ...), in the order in which the daemon searches
 * the sources. A name that several sources have is listed only in the first. Agents that need a prefix, such as `ocf::`, come last.
 */
export function catalog(configDir: string, disk: AgentFiles): readonly AgentSource[] {
  const folders = [...new Set([`${configDir}/resource.d`, '/etc/ha.d/resource.d'])]
  const isScript = (name: string): boolean => folders.some(folder => disk.isExecutable(`${folder}/${name}`))
  const own = builtins.filter(({ meta }) => !(meta.yieldsToScript && isScript(meta.name)))
  const taken = new Set<string>(own.flatMap(({ meta }) => [meta.name, ...(meta.aliases ?? [])]))
  const free = (names: readonly string[]): readonly string[] => {
    const left = names.filter(name => /^[A-Za-z0-9_@+][A-Za-z0-9_.@:+-]*$/.test(name) && !taken.has(name))
    for (const name of left) taken.add(name)
    return left
  }
  const scripts = (folder: string): readonly string[] =>
    disk.names(folder).filter(name => !isCopy(name) && disk.isExecutable(`${folder}/${name}`))
  const ours: AgentSource = { kind: 'built in', from: undefined, written: 'NAME::ARGUMENTS', names: [...taken] }
  const resourceD = folders.map(
    (from): AgentSource => ({ kind: 'resource.d', from, written: 'NAME[::ARGUMENT...]', names: free(scripts(from)) }),
  )
  const known = translatedNames.filter(type => disk.isExecutable(ocfPath({ provider: 'heartbeat', type })))
  const translated: AgentSource = {
    kind: 'ocf',
    translated: true,
    from: `${ocfRoot}/resource.d/heartbeat`,
    written: 'NAME[::ARGUMENT...]',
    names: free(known),
  }
  const initScripts = (): AgentSource => ({
    kind: 'lsb',
    from: '/etc/init.d',
    written: 'NAME',
    names: free(scripts('/etc/init.d')),
  })
  const found = [...new Set(unitFolders.flatMap(disk.names))].filter(name => name.endsWith('.service')).sort()
  const services = found.map(name => name.slice(0, -'.service'.length))
  const units = (): AgentSource => ({ kind: 'systemd', from: 'systemd', written: 'NAME', names: free(services) })
  // The order matters: each source lists only names that no earlier source has.
  const [first, second] = runsSystemd(disk) ? [units(), initScripts()] : [initScripts(), units()]
  const plain = first.kind === 'systemd' ? first : second
  const hidden = services.filter(name => !plain.names.includes(name))
  const prefixed: AgentSource = { kind: 'systemd', from: 'systemd', written: 'systemd::NAME', names: hidden }
  const all = [ours, ...resourceD, translated, first, second, prefixed, ...ocfSources(disk)]
  return all.filter(({ names }) => names.length > 0)
}

/** Whether an editor, an administrator or a package manager has left the file beside a script. */
const isCopy = (name: string): boolean =>
  /(~|\.(bak|backup|old|orig|rej|save|swp|tmp|disabled|distrib|(dpkg|ucf)-\w+|rpm(new|save|orig))([._-]?\d[\d._-]*)?)$/i.test(
    name,
  )

function ocfSources(disk: AgentFiles): AgentSource[] {
  const root = `${ocfRoot}/resource.d`
  return disk.names(root).map((provider): AgentSource => {
    const isAgent = (name: string): boolean => !/^\.|\.(sh|metadata)$/.test(name) && !isCopy(name)
    const names = disk.names(`${root}/${provider}`).filter(name => isAgent(name))
    return {
      kind: 'ocf',
      from: `${root}/${provider}`,
      written: `ocf::${provider}:NAME[::KEY=VALUE...]`,
      names: names.filter(type => disk.isExecutable(ocfPath({ provider, type }))),
    }
  })
}
