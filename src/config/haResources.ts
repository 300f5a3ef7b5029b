/** Reads haresources. Each line is a group: `node name=web resource::argument::argument resource ...`, the name is optional. */
import { shellWord } from '../common/shellWord.ts'
import { type Group, type GroupName, mostGroups, type NodeId, type Resource } from '../common/types.ts'
import { checkConflicts, type GroupLine, type PlacedResource, type TakenAddresses } from './conflicts.ts'
import { checkCharacters, checkHash, checkLineSeparators } from './doubts.ts'
import { isGroupName, readGroupName, withNameJoined } from './groupNames.ts'
import type { HostFacts } from './inputs.ts'
import { part, type Word, wordsOf } from './lines.ts'
import { checkInterface } from './links.ts'
import { checkNoData, readNoData } from './noData.ts'
import { findNode, likeHostName, takeoverNodes } from './nodes.ts'
import { writableByOthers } from './permissions.ts'
import { closestWord, type Diagnostics } from './problem.ts'
import { addressAgents, bareAddress, type ResourceWord, readBareIpv6, readResourceWord } from './resourceWord.ts'
import { readServiceAddress } from './serviceAddress.ts'
import { checkSharedDevices } from './sharedDevices.ts'
import { linesOf } from './text.ts'

/** The resource scripts that came with Heartbeat. Used for the suggestion "did you mean ...?" if a name is misspelt. */
const heartbeatScripts = [
  ...addressAgents,
  'apache',
  'AudibleAlarm',
  'db2',
  'Delay',
  'drbddisk',
  'drbdupper',
  'Filesystem',
  'ICP',
  'ids',
  'IPsrcaddr',
  'ldirectord',
  'LinuxSCSI',
  'LVM',
  'LVSSyncDaemonSwap',
  'MailTo',
  'portblock',
  'Raid1',
  'SendArp',
  'ServeRAID',
  'WAS',
  'WinPopup',
  'Xinetd',
]

export interface HaResourcesContext {
  readonly nodes: readonly NodeId[]
  readonly spares: readonly NodeId[]
  readonly host: HostFacts
  /** This node. Undefined if ha.cf cannot be read: then all groups are checked on this host. */
  readonly self?: NodeId | undefined
  readonly taken: TakenAddresses
  /** Groups return to their home nodes automatically. */
  readonly autoFailback?: boolean
}

export function readHaResources(text: string, context: HaResourcesContext, diagnostics: Diagnostics): Group[] {
  const rows: GroupLine[] = []
  // Lines after the first group that is too many are only counted.
  let unread = 0
  let before: JoinedLine | undefined
  for (const line of joinedLines(text, context, diagnostics)) {
    const { words } = line
    if (rows.length > mostGroups) unread += words.length > 1 ? 1 : 0
    else if (continuesLine(words[0]!, context)) reportContinuation(words, before, context.nodes, diagnostics)
    else rows.push(...readRow(words, context, diagnostics))
    before = line
  }
  checkConflicts(rows, unread, context.taken, diagnostics)
  const sharers = checkSharedDevices(rows, diagnostics)
  const takeover = readTakeoverNodes(rows, context, diagnostics)
  const { self, host } = context
  const runsHere = ({ home }: GroupLine): boolean => self === undefined || home === self || takeover.includes(self)
  for (const { placed } of rows.filter(runsHere)) for (const one of placed) checkHere(one, host, diagnostics)
  return rows.map(row => {
    const { home, name, placed, noData } = row
    const sharesDevice = sharers.get(row)
    return {
      name: name.text as GroupName,
      homes: [home, ...takeover.filter(node => node !== home)],
      resources: placed.map(({ resource }) => resource),
      ...(noData && { noData }),
      ...(sharesDevice && { sharesDevice }),
    }
  })
}

function readTakeoverNodes(
  rows: readonly GroupLine[],
  { nodes, spares }: HaResourcesContext,
  diagnostics: Diagnostics,
): readonly NodeId[] {
  const preferred = takeoverNodes(nodes, new Set(rows.map(row => row.home)), spares)
  const confined = rows.find(({ home }) => preferred.every(node => node === home))
  if (nodes.length < 3 || !confined) return preferred
  const others = nodes.filter(node => !preferred.includes(node))
  diagnostics.warning('HA220', confined.node, {
    text: `all other nodes can take over the groups of ${confined.home}; the first choice is ${others[0]}`,
    why: 'ha.cf names no spare, and no other node is the home of a group',
    fix: `write spare ${others[0]} in ha.cf; then only ${confined.home} and ${others[0]} run groups, and the other nodes only count for the quorum`,
  })
  return [...preferred, ...others]
}

interface JoinedLine {
  /** Never empty. */
  readonly words: readonly Word[]
  /** Its last word is followed by a backslash, and then by an empty line or a comment. */
  readonly endsOpen: boolean
}

/** A backslash at the end of a line continues it on the next one. Reads only as far as the caller does. */
function* joinedLines(text: string, context: HaResourcesContext, diagnostics: Diagnostics): Generator<JoinedLine> {
  let open: Word[] = []
  for (const [index, line] of linesOf(text).entries()) {
    const words = wordsOf(line, index + 1, 'blank')
    checkLine(line, index + 1, words, diagnostics)
    const [first, last] = [words[0], words.at(-1)]
    if (first && open.length > 1) checkJoin(first, context, diagnostics)
    for (const word of words) open.push(word)
    if (last?.text.endsWith('\\')) {
      open.pop()
      if (last.text.length > 1) open.push(part(last, 0, last.text.length - 1))
    } else if (open.length > 0) {
      yield { words: open, endsOpen: last === undefined }
      open = []
    }
  }
  if (open.length > 0) yield { words: open, endsOpen: true }
}

function checkLine(line: string, number: number, words: readonly Word[], diagnostics: Diagnostics): void {
  checkLineSeparators(line, number, diagnostics)
  checkCharacters(line, words, diagnostics, hasPlainAgent)
  const last = words.at(-1)
  if (last && line.includes('#') && hasFreeArguments(last) && !last.text.endsWith('\\'))
    checkHash(line, last, diagnostics)
}

/** Whether the word is a resource with arguments, and no address. */
const hasFreeArguments = (word: Word): boolean =>
  word.text.includes('::') &&
  !addressAgents.includes(word.text.split('::')[0]!) &&
  !word.text.startsWith('[') &&
  !readBareIpv6(word)

const hasPlainAgent = (word: Word): boolean => hasFreeArguments(word) && /^[!-~]+$/.test(word.text.split('::')[0]!)

/** Reports a continued line that begins with a node, unless a resource has the same name. */
function checkJoin(first: Word, { nodes, host }: HaResourcesContext, diagnostics: Diagnostics): void {
  if (first.text.includes('::') || !findNode(first.text, nodes) || isInstalled(first.text, host)) return
  const line = first.line - 1
  diagnostics.doubt('HA228', first, {
    text: `the backslash at the end of line ${line} joins two groups`,
    why: `the node ${first.text} counts as a resource of the group above`,
    fix: `remove the backslash in line ${line}`,
  })
}

function isInstalled(name: string, host: HostFacts): boolean {
  const resource = { name, agent: name, args: [], address: false }
  return host.hindrance ? host.hindrance(resource) === undefined : host.hasScript(name) === true
}

/** Whether the line begins with a resource, not with a node. Then the line before probably lacks a backslash at its end. */
function continuesLine(first: Word, { nodes, host }: HaResourcesContext): boolean {
  const { text } = first
  if (nodes.length === 0 || findNode(text, nodes)) return false
  return /::|^\[/.test(text) || bareAddress.test(text) || isInstalled(text, host)
}

/**
 * Reports a line that begins with a resource. Tandem does not join it to the line before, because it may also be the rest of a
 * group that the operator has removed.
 */
function reportContinuation(
  words: readonly Word[],
  before: JoinedLine | undefined,
  nodes: readonly NodeId[],
  diagnostics: Diagnostics,
): void {
  const textOf = (line: readonly Word[]): string => line.map(({ text }) => text).join(' ')
  const last = before?.words.at(-1)?.line
  const lastLine = before?.words.filter(({ line }) => line === last) ?? []
  const message = before?.endsOpen
    ? {
        why: `a comment or an empty line after the backslash in line ${last} has ended the group`,
        fix: 'remove that line, or move it above the group',
      }
    : last
      ? {
          why: `if this line continues line ${last}, a backslash is missing there`,
          fix: `write in line ${last}: ${textOf(lastLine)} \\`,
        }
      : { why: 'the home node is missing', fix: `write the node first: ${nodes[0]} ${textOf(words)}` }
  diagnostics.error('HA225', words[0]!, { text: 'the line begins with a resource, not with a node', ...message })
}

function readRow(
  [node, ...written]: readonly Word[],
  context: HaResourcesContext,
  diagnostics: Diagnostics,
): GroupLine[] {
  if (!node) return []
  const home = readHome(node, context, diagnostics)
  const { declared, rest } = readNoData(withNameJoined(written, diagnostics), diagnostics)
  const given = readGroupName(rest, diagnostics)
  const words = rest.filter(word => !isGroupName(word))
  if (words.length === 0) {
    const why = 'the line has no effect'
    diagnostics.warning('HA202', node, {
      text: `no resources after "${node.text}"`,
      why,
      fix: 'write the resources, or remove the line',
    })
  }
  const placed = words.flatMap(word => readResource(word, context, diagnostics))
  const [first] = placed
  if (first === undefined) return []
  if (declared) checkNoData(declared, placed, diagnostics)
  const complete = placed.length === words.length
  return [{ node, home, name: given ?? first.word, placed, complete, noData: declared !== undefined }]
}

function readHome(node: Word, { nodes, host }: HaResourcesContext, diagnostics: Diagnostics): NodeId {
  const found = findNode(node.text, nodes)
  if (found && !found.exact) {
    const why = `used as ${found.node}`
    diagnostics.warning('HA134', node, {
      text: `ha.cf has another name for "${node.text}"`,
      why,
      fix: likeHostName(node, host.nodeName, nodes) ?? `write ${found.node}`,
    })
  }
  if (!found && nodes.length > 0) {
    const meant = closestWord(node.text, nodes)
    const fix = meant ? `did you mean "${meant}"?` : `write one of the nodes: ${nodes.join(', ')}`
    diagnostics.error('HA201', node, {
      text: `"${node.text}" is not a node of ha.cf`,
      why: 'the first word must be the home node of the group',
      fix,
    })
  }
  return found?.node ?? (node.text.toLowerCase() as NodeId)
}

function readResource(
  word: Word,
  { host, autoFailback }: HaResourcesContext,
  diagnostics: Diagnostics,
): PlacedResource[] {
  const read = readResourceWord(word, diagnostics)
  if (!read) return []
  const { agent, args } = read
  const isAddress = addressAgents.includes(agent.text)
  if (isAddress) return readAddress(read, diagnostics)
  const misspelt = addressAgents.find(known => known.toLowerCase() === agent.text.toLowerCase())
  if (misspelt && !host.hasScript(agent.text)) {
    const message = { text: `"${agent.text}" is used as ${misspelt}`, why: 'the case of letters matters' }
    diagnostics.warning('HA211', agent, { ...message, fix: `write ${misspelt}` })
    return readAddress({ ...read, agent: { ...agent, text: misspelt } }, diagnostics)
  }
  const written = { name: word.text, agent: agent.text, args: args.map(arg => arg.text), address: false }
  const facts = host.factsOf?.(written) ?? {}
  const resource = Object.keys(facts).length > 0 ? { ...written, facts } : written
  if (autoFailback && host.movesData?.(agent.text)) reportAutoFailback(agent, diagnostics)
  return [{ ...read, resource, address: undefined, device: undefined }]
}

/** Reports a database in a group that returns to its home node by itself: each move interrupts the database. */
function reportAutoFailback(agent: Word, diagnostics: Diagnostics): void {
  const text = `${agent.text} in a group that returns to its home node automatically`
  const why = 'auto_failback is on in ha.cf, and each return interrupts the database'
  diagnostics.error('HA221', agent, {
    text,
    why,
    fix: 'write "auto_failback off" in ha.cf, and use "tandem switchover" to move the group back',
  })
}

/** Checks whether the resource can run on this host. Called only if this node may run its group. */
function checkHere({ agent, resource, device }: PlacedResource, host: HostFacts, diagnostics: Diagnostics): void {
  if (diagnostics.hasUnlistedWarnings()) return // these checks are slow, and find no errors
  if (device) checkServiceInterface(device, host, diagnostics)
  if (!resource.address) checkScript(agent, resource, host, diagnostics)
}

/** Warns if the resource cannot run on this host. This is not an error, because the group can still run on another node. */
function checkScript(at: Word, resource: Resource, host: HostFacts, diagnostics: Diagnostics): void {
  const [open] = writableByOthers(host.scriptOf?.(resource) ?? [])
  if (open)
    diagnostics.warning('HA222', at, { ...open, why: 'Tandem does not run the script, so the group cannot start here' })
  const fault = host.scriptFault?.(resource)
  if (fault?.isFatal) return diagnostics.doubt('HA227', at, { ...fault, why: 'the group cannot start here' })
  if (fault) return diagnostics.warning('HA227', at, { ...fault, why: 'the group may be unable to start here' })
  const byName = resource.agent === 'ocf' || resource.agent === 'systemd' || host.hasScript(resource.agent) !== false
  const missing = byName ? undefined : `no resource script "${resource.agent}" on this host`
  const text = host.hindrance ? host.hindrance(resource) : missing
  const meaning = host.meaning?.(resource)
  if (meaning !== undefined) diagnostics.note('HA224', at, meaning)
  for (const need of host.needs?.(resource) ?? []) diagnostics.warning('HA226', at, need)
  // A start of tandemd must not wait for agents, and would go on anyway.
  const faults = diagnostics.isStrict && !open ? host.parameterFaults?.(resource) : undefined
  for (const fault of faults ?? []) diagnostics[fault.isDoubt ? 'doubt' : 'warning']('HA233', at, fault)
  if (text === undefined) return
  diagnostics.warning('HA210', at, { text, why: 'the group cannot start here', fix: remedyFor(resource, host, text) })
}

function remedyFor({ agent }: Resource, host: HaResourcesContext['host'], fault: string): string {
  if (fault.endsWith(' is not NAME=VALUE'))
    return 'write each parameter as NAME=VALUE; "::" separates them, except within an IPv6 address'
  if (host.hasScript(agent))
    return `correct the arguments; to see what they mean, type: tandem agent describe ${shellWord(agent)}`
  if (/^name$/i.test(agent)) return 'to give the group a name, write for example name=web'
  const meant = closestWord(agent, heartbeatScripts)
  return meant && meant !== agent ? `did you mean "${meant}"?` : 'install it, or correct the name'
}

function readAddress(read: ResourceWord, diagnostics: Diagnostics): PlacedResource[] {
  const { word, agent, args } = read
  const [first, ...surplus] = args
  if (!first) {
    const fix = `write ${agent.text}::10.0.0.100/24/eth0`
    diagnostics.error('HA208', agent, {
      text: `${agent.text} without an address`,
      why: 'the address is missing',
      fix,
    })
    return []
  }
  if (surplus.length > 0) {
    const at = { ...surplus[0]!, endColumn: surplus.at(-1)!.endColumn }
    const fix = `write ${agent.text}::${args.map(arg => arg.text).join('/')}`
    diagnostics.error('HA215', at, {
      text: 'an address has only one argument',
      why: 'mask and interface follow after a slash',
      fix,
    })
    return []
  }
  const found = readServiceAddress(first, diagnostics)
  if (!found) return []
  const resource = {
    name: word.text,
    agent: agent.text === 'IPv6addr' ? 'IPaddr2' : agent.text,
    args: [found.argument],
    address: true,
  }
  return [{ ...read, resource, address: found.address, device: found.device }]
}

function checkServiceInterface(device: Word, host: HostFacts, diagnostics: Diagnostics): void {
  checkInterface(device.text, device, host, {
    ...diagnostics,
    warning: (_code, at, message) =>
      diagnostics.warning('HA218', at, { ...message, why: 'the group cannot start here' }),
  })
}
