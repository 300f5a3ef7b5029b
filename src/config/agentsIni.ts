/** Reads agents.ini: how each resource is monitored, started and stopped. The file is optional. */
import { isHealthCheck, type Resource } from '../common/types.ts'
import { type IniKey, isDefault, meantSection, type Pieces, piecesOf, readIni } from './agentsIniSections.ts'
import { doubtAbout, oddCharacterOf } from './agentsIniValues.ts'
import { oddCharacterIn, perhapsMeant, sayOdd } from './characters.ts'
import { checkForms } from './check.ts'
import {
  type ClusterFacts,
  type Covered,
  type ProgramFacts,
  reportAims,
  reportIdleKeys,
  reportIntervals,
  reportMisreading,
  reportPrograms,
  reportUnfitKeys,
} from './checkUse.ts'
import { reportHookKeys } from './hookUse.ts'
import type { HostFacts, SourceFile } from './inputs.ts'
import type { Word } from './lines.ts'
import {
  type AgentKey,
  checkKeys,
  compareKey,
  healthIntervalMs,
  isKey,
  type KeyValue,
  nameKey,
  type Operations,
  operationKeys,
  operationsWith,
  readKeyValue,
} from './operations.ts'
import { checkSecretFile } from './permissions.ts'
import { closestWord, type Diagnostics, type ProblemText, wholeFile } from './problem.ts'
import { shownName } from './secretParts.ts'

export interface AgentsIniContext {
  /** The resources of all groups. */
  readonly resources: readonly Resource[]
  /** False if haresources is missing or has errors, so that `resources` may be incomplete. */
  readonly complete: boolean
  readonly agentKeys: NonNullable<HostFacts['agentKeys']>
  /** If the agent cannot work with these settings, returns a message of the form "PROBLEM; WHAT TO DO". */
  settingsProblem?(resource: Resource, operations: Operations): string | undefined
  /** The doubtful lines in the option file of a resource. Undefined if this node does not read that file. */
  doubtsAbout?(resource: Resource, operations: Operations): readonly ProblemText[] | undefined
  /** For the programs of checks: the facts of this host, and whether it may run a resource. */
  readonly programs?: ProgramFacts & { mayRun(resource: Resource): boolean }
  readonly cluster?: ClusterFacts | undefined
}

interface Section {
  readonly name: Word
  readonly values: ReadonlyMap<string, KeyValue>
}

/** The resources form a tree by their `Pieces`, in which a section is found without a search. The root is [default]. */
interface Branch {
  readonly below: Map<string, Branch>
  /** The first resource with these pieces. */
  readonly first?: Resource
  /** The first section with these pieces, and the values of all such sections. */
  section?: Word
  readonly values: Map<string, KeyValue>
  readonly lines: IniKey[]
}

/** Returns the settings of each resource by its name in haresources. */
export function readAgentsIni(
  file: SourceFile | undefined,
  context: AgentsIniContext,
  diagnostics: Diagnostics,
): ReadonlyMap<string, Operations> {
  const read = file?.text === undefined ? [] : readIni(file.text, diagnostics)
  const named = read.map(({ name, keys }) => ({ name, keys, pieces: isDefault(name.text) ? [] : piecesOf(name.text) }))
  if (file && named.some(({ pieces, keys }) => keys.some(line => isSecret(line, pieces, context))))
    checkSecretFile(file, diagnostics)
  reportDuplicates(named, diagnostics)
  const root: Branch = { below: new Map(), values: new Map(), lines: [] }
  const paths = new Map(context.resources.map(resource => [resource, place(resource, root)]))
  let suggestions = mostSuggestions
  const sections = named.map(({ name, pieces, keys }): Section => {
    const branch = pieces.reduce<Branch | undefined>((above, piece) => above?.below.get(piece), root)
    if (branch === undefined) reportNoResource(name, suggestions-- > 0, context, diagnostics)
    else if (branch.first?.address) noteUnusedTimeouts(keys, diagnostics)
    const values = readValues(keys, pieces, context, diagnostics)
    if (branch !== undefined && branch !== root) branch.section ??= name
    for (const [key, value] of values) branch?.values.set(key, value)
    for (const line of keys) branch?.lines.push(line)
    return { name, values }
  })
  const settled = new Map([...paths].map(([resource, path]) => [resource.name, settle(resource, path, context)]))
  reportSharedNames(settled, sections, diagnostics)
  const covered = [...paths].map(
    ([resource, path]): Covered => ({
      resource,
      operations: settled.get(resource.name)!,
      lines: path.flatMap(({ lines }) => lines),
    }),
  )
  if (context.complete) reportIdleKeys(covered, diagnostics)
  if (context.complete) reportUnfitKeys(covered, diagnostics)
  reportIntervals(covered, diagnostics)
  const { programs } = context
  const here = covered.filter(({ resource }) => programs?.mayRun(resource))
  reportPrograms(here, programs ?? {}, diagnostics)
  if (context.cluster) reportAims(here, context.cluster, diagnostics)
  if (context.cluster) reportHookKeys(here, { ...programs, ...context.cluster }, diagnostics)
  const optionFiles = new Set<KeyValue | undefined>()
  for (const [resource, path] of paths) {
    const operations = settled.get(resource.name)!
    // Problems with the settings of a resource point to its most specific section.
    const at = path.findLast(({ section }) => section !== undefined)?.section ?? wholeFile
    const text = context.settingsProblem?.(resource, operations)
    if (text !== undefined) {
      const [, what = text, fix = `see man agents.ini for the keys of [${resource.name}]`] =
        /^(.*); (.*)$/.exec(text) ?? []
      const why = `${resource.name} cannot run with its present settings`
      diagnostics.error('HA414', at, { text: what, why, fix })
      continue
    }
    const optionFile = operations.own.get('credentials')
    const doubts = optionFiles.has(optionFile) ? undefined : context.doubtsAbout?.(resource, operations)
    if (doubts !== undefined) optionFiles.add(optionFile)
    for (const doubt of doubts ?? []) diagnostics.doubt('HA418', at, doubt)
  }
  return settled
}

/** To find the most similar resource takes a comparison with each. */
const mostSuggestions = 10

/** Adds a resource to the tree. Returns the branches that cover it, from [default] to the most specific one. */
function place(resource: Resource, root: Branch): readonly Branch[] {
  const path = [root]
  for (const piece of piecesOf(resource.name)) {
    const { below } = path.at(-1)!
    const branch = below.get(piece) ?? { below: new Map(), values: new Map(), lines: [], first: resource }
    below.set(piece, branch)
    path.push(branch)
  }
  return path
}

/** A short name must stand for one resource. */
function reportSharedNames(
  settled: ReadonlyMap<string, Operations>,
  sections: readonly Section[],
  diagnostics: Diagnostics,
): void {
  const written = new Map(sections.map(section => [section.values.get(nameKey.name), section.name]))
  const byName = new Map<KeyValue | undefined, string[]>([...written.keys()].map(name => [name, []]))
  for (const [resource, { shortName }] of settled) byName.get(shortName ?? resource)?.push(resource)
  for (const [name, at] of written) {
    const bearers = byName.get(name)!
    if (bearers.length < 2) continue
    diagnostics.error('HA415', at, {
      text: `${bearers.length} resources have the name "${name}"`,
      why: `it would stand for ${bearers.map(shownName).join(' and ')}`,
      fix: 'give each resource a name of its own, in a section that matches only that resource',
    })
  }
}

/** Whether the line `name = VALUE` is right. Reports it if not. */
function checkShortName(
  { key, value }: Pick<IniKey, 'key' | 'value'>,
  pieces: Pieces,
  diagnostics: Diagnostics,
): boolean {
  if (pieces.length === 0)
    diagnostics.error('HA415', key, {
      text: 'a name in [default]',
      why: 'a name belongs to one resource',
      fix: 'write it in the section of that resource',
    })
  else if (!/^[a-z\d][\w.-]{0,31}$/i.test(value.text))
    diagnostics.error('HA415', value.text === '' ? key : value, {
      text: 'not a valid name of a resource',
      why: 'a name has up to 32 letters, digits, dots, dashes and underscores',
      fix: 'write a short name, such as name = db',
    })
  else return true
  return false
}

/** Merges all sections that apply to the resource. The more specific section wins, whatever the order in the file. */
function settle(resource: Resource, path: readonly Branch[], { agentKeys }: AgentsIniContext): Operations {
  const values = new Map(path.flatMap(branch => [...branch.values]))
  if (isHealthCheck(resource) && !values.has('monitor_interval')) values.set('monitor_interval', healthIntervalMs)
  return operationsWith(values, agentKeys(piecesOf(resource.name)[0]!))
}

const keysFor = (pieces: Pieces, { agentKeys }: AgentsIniContext): readonly AgentKey[] => [
  ...operationKeys,
  ...checkKeys,
  compareKey,
  ...(pieces[0] === undefined ? [] : agentKeys(pieces[0])),
]

/**
 * Whether the value of this key is a password. An unknown key counts if it looks like a misspelt password key, such as `passwrd`.
 */
function isSecret({ key, value }: IniKey, pieces: Pieces, context: AgentsIniContext): boolean {
  if (key.text === 'check') return /^https?:\/\/[^/@:]*:[^/@]+@/i.test(value.text)
  const known = keysFor(pieces, context).find(({ name }) => name === key.text)
  return known ? known.kind === 'secret' : /pass|secret|token/i.test(key.text)
}

function readValues(keys: readonly IniKey[], pieces: Pieces, context: AgentsIniContext, diagnostics: Diagnostics) {
  const known = keysFor(pieces, context)
  const values = new Map<string, KeyValue>()
  for (const line of keys) {
    const { key, value, written } = line
    const rule = known.find(one => isKey(one, key.text))
    const isPassword = rule?.kind === 'secret'
    const isCheck = rule?.name === 'check'
    if (rule || key.text === nameKey.name) {
      const holder = isPassword ? 'the password' : `the value of ${key.text}`
      const doubt = doubtAbout(
        written,
        holder,
        isPassword,
        isPassword || rule?.kind === 'text' || rule?.kind === 'command',
      )
      const odd = doubt ? undefined : oddCharacterOf(written.text, holder, isPassword, written.quote !== '')
      // A message that points to a value shows it.
      if (doubt && value.text !== '') diagnostics.doubt(doubt.code, isPassword ? key : value, doubt)
      if (odd) diagnostics.warning('HA417', isPassword ? key : value, perhapsMeant(odd))
    }
    if (!rule && key.text === nameKey.name) {
      if (checkShortName({ key, value }, pieces, diagnostics)) values.set(nameKey.name, value.text)
      continue
    }
    if (!rule) {
      reportUnknownKey(key, pieces, context, diagnostics)
      continue
    }
    if (value.text === '' && isPassword && written.quote === '' && written.comment !== '') {
      const text = `"${rule.name}" without a value, because "${written.comment[0]}" starts a comment`
      diagnostics.error('HA405', key, { text, why: 'the value is missing', fix: 'write the password in quotes' })
      continue
    }
    if (value.text === '') {
      const example = isCheck ? checkForms : `${rule.name} = ${rule.default ?? examples[rule.kind]}`
      const fix = `write ${example}, or remove the line`
      diagnostics.error('HA405', key, {
        text: `"${rule.name}" without a value`,
        why: 'the value is missing',
        fix,
      })
      continue
    }
    const read = readKeyValue(rule, value.text)
    if (isCheck || rule.kind === 'command') reportMisreading(line, diagnostics)
    if (isCheck && pieces.length === 0) diagnostics.error('HA419', key, checkForAll)
    else if ('value' in read) values.set(key.text, read.value)
    else if (isCheck) diagnostics.error('HA419', value, read.bad)
    else if (rule.kind === 'command') diagnostics.error('HA423', value, read.bad)
    else diagnostics.error('HA409', value, { ...read.bad, ...gluedComment(value.text) })
  }
  return values
}

const checkForAll: ProblemText = {
  text: 'a check in [default]',
  why: 'the start of the first resource would wait for the service of a later one',
  fix: 'write it in the section of the resource that it checks',
}

function gluedComment(value: string): Partial<ProblemText> {
  const [sign] = /[#;]/.exec(value) ?? []
  if (sign === undefined) return {}
  return { why: `"${sign}" starts a comment only after a blank`, fix: `write a blank before "${sign}", or remove it` }
}

const examples: Readonly<Record<AgentKey['kind'], string>> = {
  time: '60s',
  'time or off': '60s',
  count: '3',
  switch: 'on',
  text: 'TEXT',
  secret: 'TEXT',
  command: 'command PROGRAM ARGUMENTS',
}

function reportUnknownKey(key: Word, pieces: Pieces, context: AgentsIniContext, diagnostics: Diagnostics): void {
  const known = keysFor(pieces, context).map(({ name }) => name)
  const agents = new Set(context.resources.map(({ name }) => piecesOf(name)[0]!))
  const owner = [...agents].find(agent => context.agentKeys(agent).some(({ name }) => name === key.text))
  const meant = closestWord(key.text.replaceAll('-', '_'), [...known, nameKey.name])
  const why = owner
    ? `only ${owner} has this key`
    : pieces[0]
      ? `${pieces[0]} has no such key`
      : '[default] allows only keys that all resources have'
  const fix = owner
    ? `write it under [${owner}]`
    : meant
      ? `did you mean "${meant}"?`
      : `write one of ${known.join(', ')}, or remove the line`
  diagnostics.error('HA404', key, { text: `unknown key "${key.text}"`, why, fix })
}

function reportNoResource(
  name: Word,
  suggests: boolean,
  { resources, complete }: AgentsIniContext,
  diagnostics: Diagnostics,
): void {
  if (!complete) return
  const odd = oddCharacterIn(name.text)
  if (odd) return diagnostics.doubt('HA417', name, sayOdd(odd, 'the name of the section'))
  const names = [...new Set((suggests ? resources : resources.slice(0, 5)).map(resource => resource.name))]
  const meant = suggests ? meantSection(name.text, names) : undefined
  const byCase = meant?.toLowerCase() === name.text.toLowerCase() ? ': upper and lower case differ in such names' : ''
  const listed = names.length > 4 ? [...names.slice(0, 4), '...'] : names
  const there = listed.length > 0 ? `haresources has ${listed.join(', ')}` : 'haresources has no resources'
  const fix = meant ? `did you mean [${meant}]?` : `${there}: write the name of one of them, or remove the section`
  diagnostics.warning('HA408', name, {
    text: `section [${name.text}] matches no resource of haresources`,
    why: `the section has no effect${byCase}`,
    fix,
  })
}

function reportDuplicates(
  sections: readonly { readonly name: Word; readonly pieces: Pieces; readonly keys: readonly IniKey[] }[],
  diagnostics: Diagnostics,
): void {
  const first = new Map<string, Word>()
  const latest = new Map<string, Word>()
  for (const { name, pieces, keys } of sections) {
    const id = JSON.stringify(pieces)
    const earlier = first.get(id)
    if (earlier) {
      const why = `line ${earlier.line} has the same section`
      diagnostics.warning('HA407', name, {
        text: `section [${name.text}] is written twice`,
        why,
        fix: 'write all its keys in one section',
      })
    }
    first.set(id, earlier ?? name)
    for (const { key } of keys) {
      const before = latest.get(`${id} ${key.text}`)
      if (before) {
        const text = `${key.text} is set again in line ${key.line}`
        diagnostics.warning('HA406', before, {
          text,
          why: 'the last line takes effect',
          fix: 'remove one of the lines',
        })
      }
      latest.set(`${id} ${key.text}`, key)
    }
  }
}

function noteUnusedTimeouts(keys: readonly IniKey[], diagnostics: Diagnostics): void {
  const unused = keys.some(({ key }) => key.text === 'check') ? /^stop_timeout$/ : /^(start|stop|monitor)_timeout$/
  for (const { key } of keys.filter(one => unused.test(one.key.text)))
    diagnostics.note('HA413', key, `${key.text}: not used for addresses, which the kernel adds and removes immediately`)
}
