/** Reads the `fence` lines of ha.cf. Each line names a node, and the programs that switch off its power when it counts as dead. */
import { installerOf } from '../common/packages.ts'
import { shellWord } from '../common/shellWord.ts'
import type { NodeId } from '../common/types.ts'
import { isPasswordName, withoutKeys } from '../common/untrustedText.ts'
import { type Entry, lastOf } from './entries.ts'
import {
  checkParameters,
  needsIpmitool,
  notForPower,
  packagesOf,
  parameterName,
  refusedParameters,
  toolWithPassword,
  unclearAboutOff,
  usualKeyFile,
  whyUnfit,
} from './fencePrograms.ts'
import type { HostFacts } from './inputs.ts'
import { part, type Word } from './lines.ts'
import { findNode } from './nodes.ts'
import { writableByOthers } from './permissions.ts'
import { closestWord, type Diagnostics, rangeOf } from './problem.ts'
import type { FenceDevice, FenceWay } from './settings.ts'

const usage = 'fence NODE PROGRAM PARAMETER=VALUE ...'
const example = `fence_redfish ip=10.1.0.11 username=ha password=@${usualKeyFile}`

/** One program of a `fence` line. Its words have their positions in ha.cf, for error messages. */
interface Placed {
  readonly node: NodeId | undefined
  readonly program: Word
  readonly parameters: readonly Word[]
  readonly device: FenceDevice
  /** The parameter values of the form `@FILE`, which name a file with a password. */
  readonly files: readonly Word[]
}

export function readFences(
  entries: readonly Entry[],
  nodes: readonly NodeId[],
  host: HostFacts,
  diagnostics: Diagnostics,
): Map<NodeId, FenceWay[]> {
  const lines = entries
    .filter(entry => entry.directive === 'fence' && entry.isValid)
    .map(entry => readLine(entry, nodes, diagnostics))
  const placed = lines.flat()
  checkPrograms(placed, host, diagnostics)
  checkFiles(placed, host, diagnostics)
  checkNodes(placed, nodes, diagnostics)
  const waysOf = (node: NodeId): FenceWay[] =>
    lines.filter(([first]) => first?.node === node).map(line => line.map(({ device }) => device))
  return new Map(placed.length > 0 ? nodes.map(node => [node, waysOf(node)]) : [])
}

/** Whether ha.cf has `failed_stop fence`. */
export function fencesFailedStop(entries: readonly Entry[], diagnostics: Diagnostics): boolean {
  const at = lastOf(entries, 'failed_stop')
  if (at?.text.toLowerCase() !== 'fence') return false
  if (entries.every(({ directive }) => directive !== 'fence')) {
    const fix = `write for each node: ${usage}; or remove this line`
    diagnostics.error('HA179', at, {
      text: 'failed_stop fence without fence lines',
      why: 'no node can be switched off',
      fix,
    })
  }
  return true
}

function readLine({ word, values }: Entry, nodes: readonly NodeId[], diagnostics: Diagnostics): Placed[] {
  const [name, ...rest] = values as [Word, ...Word[]]
  const node = findNode(name.text, nodes)?.node
  if (node === undefined && nodes.length > 0) reportUnknown(name, nodes, diagnostics)
  const plus = rest.flatMap(({ text }, at) => (text === '+' ? [at] : []))
  const devices = [-1, ...plus].map((at, nth) => rest.slice(at + 1, plus[nth]))
  return devices.flatMap((words, nth): Placed[] => {
    const [program, ...parameters] = words
    if (program !== undefined && !program.text.includes('='))
      return [{ node, program, parameters, ...readDevice(program, parameters, diagnostics) }]
    const at = program ?? rest[plus[nth] ?? plus[nth - 1] ?? -1] ?? rangeOf(word, name)
    const why = plus.length > 0 ? 'a program must follow the node and each "+"' : 'a program must follow the node'
    diagnostics.error('HA109', at, { text: 'fence line without a program', why, fix: `write ${usage}` })
    return []
  })
}

function reportUnknown(name: Word, nodes: readonly NodeId[], diagnostics: Diagnostics): void {
  const meant = closestWord(name.text, nodes)
  const isProgram = name.text.startsWith('fence_')
  const fix = isProgram ? `write ${usage}` : meant ? `did you mean "${meant}"?` : `write one of ${nodes.join(', ')}`
  diagnostics.error('HA172', name, { text: `"${name.text}" is not a node`, why: 'no node line lists it', fix })
}

/** Reads the words PARAMETER=VALUE after a fence program. Messages never print a value that might be a password. */
function readDevice(program: Word, words: readonly Word[], diagnostics: Diagnostics): Pick<Placed, 'device' | 'files'> {
  const parameters = new Map<string, string>()
  const files: Word[] = []
  const refuse = (at: Word, text: string, why: string, fix: string): void =>
    diagnostics.error('HA176', at, { text, why, fix })
  const bare = words.find(({ text }) => !/^[\w-]+=./.test(text))
  if (bare !== undefined) {
    const why = `all words after ${program.text} must have the form PARAMETER=VALUE`
    refuse(bare, 'parameter without "=" or without a value', why, `write it without blanks, as in: ${example}`)
  }
  for (const word of words) {
    const at = word.text.indexOf('=')
    const name = parameterName(word.text.slice(0, at))
    const value = part(word, at + 1)
    if (at < 1 || value.text === '') continue
    const why = refusedParameters.get(name)
    if (why !== undefined) refuse(word, `the parameter ${name} is not allowed`, why, 'remove it')
    else if (parameters.has(name)) refuse(word, `${name} is written twice`, 'only one value can count', 'remove one')
    else if (/(^|\/)fence_redfish$/.test(program.text) && (name === 'plug' || name === 'port')) {
      const fix = 'write systems_uri=/redfish/v1/Systems/NAME; https://ADDRESS/redfish/v1/Systems lists the names'
      refuse(
        word,
        `fence_redfish ignores ${name}`,
        'it could switch off another machine that the same management board controls',
        fix,
      )
    } else if (value.text.startsWith('@')) files.push(value)
    else if (isPasswordName(name)) {
      const why = 'all users who can read ha.cf can switch off the node'
      const fix = `write ${name}=@${usualKeyFile}, and put the password into that file. To create it, type: install -m 600 /dev/stdin ${usualKeyFile}`
      diagnostics.warning('HA177', word, { text: 'a password in ha.cf', why, fix })
    }
    parameters.set(name, value.text)
  }
  return { device: { program: program.text, parameters }, files }
}

/** Removes duplicates: of several elements with the same key, only the first one stays. */
function firstOf<T>(all: readonly T[], keyOf: (one: T) => string): T[] {
  return [...new Map(all.toReversed().map(one => [keyOf(one), one])).values()].toReversed()
}

function checkPrograms(placed: readonly Placed[], host: HostFacts, diagnostics: Diagnostics): void {
  for (const { program } of firstOf(placed, one => one.program.text)) {
    const { text } = program
    const name = text.slice(text.lastIndexOf('/') + 1)
    const why = notForPower.get(name)
    if (text.includes('/') && !text.startsWith('/')) {
      const fix = 'write the full path, or the name of a program in /usr/sbin, such as fence_ipmilan'
      diagnostics.error('HA113', program, { text: `"${text}" is not a full path`, why: 'it must begin with /', fix })
    } else if (why !== undefined) {
      const fix = `write the program for its management board or power socket, such as: ${example}`
      diagnostics.error('HA174', program, { text: `${name} does not switch off a node`, why, fix })
    } else {
      checkInstalled(program, host, diagnostics)
      if (unclearAboutOff.has(name)) reportUnclear(program, diagnostics)
      checkMetaData(program, placed, host, diagnostics)
    }
  }
}

const pathOf = ({ text }: Word): string => (text.startsWith('/') ? text : `/usr/sbin/${text}`)

/**
 * Runs the fence program once to get its metadata, and checks all lines with this program against them. A program that users other
 * than root can change is not run.
 */
function checkMetaData(program: Word, placed: readonly Placed[], host: HostFacts, diagnostics: Diagnostics): void {
  const { text } = program
  const owned = host.programAt?.(pathOf(program)) ?? []
  if (host.fenceMetaData === undefined || owned.length === 0 || writableByOthers(owned).length > 0) return
  const meta = host.fenceMetaData(pathOf(program))
  if (meta === undefined)
    return diagnostics.note('HA176', program, `${text} prints no metadata, so its parameters are not checked`)
  const why = whyUnfit(meta)
  if (why !== undefined) {
    const fix = `write the program for the management board or power socket of the node, such as: ${example}`
    return diagnostics.error('HA174', program, { text: `${text} cannot prove that a node is off`, why, fix })
  }
  const tool = toolWithPassword(meta)
  if (tool !== undefined)
    diagnostics.note(
      'HA177',
      program,
      `${text} passes its password to ${tool} as an argument: other users of this host can see it in the process list`,
    )
  for (const one of placed)
    if (one.program.text === text) checkParameters(one.program, one.parameters, meta, diagnostics)
}

function reportUnclear(program: Word, diagnostics: Diagnostics): void {
  const text = `${program.text} reports "off" also for a machine that is suspended, or not off yet`
  const why = 'if such a machine continues after a takeover, two nodes write to the same data'
  const fix =
    'never suspend, save or migrate the nodes while tandemd runs; or write the program of a hypervisor that reports this correctly, such as fence_pve or fence_xenapi'
  diagnostics.warning('HA175', program, { text, why, fix })
}

/** Warns if a fence program is missing or unsafe to run. This is not an error, because the cluster must start without it too. */
function checkInstalled(program: Word, { programAt, programFault }: HostFacts, diagnostics: Diagnostics): void {
  const owned = diagnostics.hasUnlistedWarnings() ? undefined : programAt?.(pathOf(program))
  if (owned === undefined) return
  const why = 'this host cannot switch off the node'
  const [open] = writableByOthers(owned)
  if (open !== undefined) diagnostics.warning('HA173', program, { ...open, why: `Tandem does not run it, so ${why}` })
  const fault = programFault?.(pathOf(program))
  if (fault) diagnostics.warning('HA173', program, { ...fault, why: 'this host may be unable to switch off the node' })
  const isMissing = owned.length === 0 && fault === undefined
  const lacksTool = needsIpmitool(program.text) && programAt?.('/usr/bin/ipmitool')?.length === 0
  if (!isMissing && !lacksTool) return
  const text = isMissing ? `${program.text} is not installed` : `${program.text} needs the program ipmitool`
  const isKnown = program.text.startsWith('fence_')
  // dnf finds the package by the path of the program.
  const install =
    installerOf(path => Boolean(programAt?.(path).length)) === 'dnf'
      ? `dnf install ${isMissing ? shellWord(pathOf(program)) : 'ipmitool'}`
      : `apt-get install ${packagesOf(program.text).join(' ')}`
  const fix = isKnown ? `type: ${install}` : 'install it, or correct its name'
  diagnostics.warning('HA173', program, { text, why, fix })
}

/** Checks the password files that `@FILE` values name: they must exist, and only root is allowed to read or change them. */
function checkFiles(placed: readonly Placed[], { fileAt }: HostFacts, diagnostics: Diagnostics): void {
  const words = placed.flatMap(({ files }) => files)
  for (const word of firstOf(words, ({ text }) => text)) {
    const path = word.text.slice(1)
    const report = (text: string, why: string, fix: string): void =>
      diagnostics.error('HA178', word, { text, why, fix })
    if (!path.startsWith('/')) report('no full path after @', 'it must begin with /', `write @${usualKeyFile}`)
    const owned = path.startsWith('/') ? fileAt?.(path) : undefined
    if (owned === undefined) continue
    const [file] = owned
    const [open] = writableByOthers(owned)
    if (file === undefined) {
      const fix = `copy it from another node, or type: install -m 600 /dev/stdin ${shellWord(path)}, then the password, Enter and Ctrl-D`
      report(`${path} does not exist`, 'the program reads the password from its first line', fix)
    } else if (open !== undefined) report(open.text, 'only root is allowed to change the password', open.fix)
    else if ((file.mode & 0o077) !== 0) {
      const why = 'they can switch off the node'
      report(`users other than root can read ${path}`, why, `run: chmod 600 ${shellWord(path)}`)
    }
  }
}

/**
 * Checks that each node has a fence line, and that no two nodes have the same device and parameters, as in a line copied unchanged.
 */
function checkNodes(placed: readonly Placed[], nodes: readonly NodeId[], diagnostics: Diagnostics): void {
  const seen = new Map<string, Placed>()
  for (const one of placed) {
    const text = sayDevice(one.device)
    const first = seen.get(text)
    if (first !== undefined && first.node !== one.node) {
      const why = `line ${first.program.line} has the same parameters for another node`
      const fix = 'write the address or plug of this node'
      diagnostics.error('HA179', one.program, { text: 'two nodes with the same power switch', why, fix })
    }
    seen.set(text, first ?? one)
  }
  const [first] = placed
  if (first === undefined || placed.some(({ node }) => node === undefined)) return
  for (const node of nodes.filter(name => placed.every(one => one.node !== name))) {
    const why = 'Tandem uses fencing only if it can switch off each node'
    const fix = `write a line for it, such as: fence ${node} ${sayDevice(first.device).replace(/\b(ip|plug)=\S+/g, '$1=...')}`
    diagnostics.error('HA179', first.program, { text: `there is no fence line for ${node}`, why, fix })
  }
}

const sayDevice = ({ program, parameters }: FenceDevice): string =>
  [program, ...[...parameters].map(([name, value]) => withoutKeys(`${name}=${value}`))].join(' ')

/** The line as in ha.cf, without the word `fence`. Passwords are replaced by asterisks. */
export const sayFence = (node: NodeId, way: FenceWay): string => `${node} ${way.map(sayDevice).join(' + ')}`
