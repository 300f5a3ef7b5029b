/**
 * Edits ha.cf and haresources for a node that joins or leaves. Comments and all other lines stay as they are. Each function changes
 * nothing in a text that it has edited before, so a command can be repeated.
 */
import { comparable, isIpv4 } from '../../common/addresses.ts'
import type { NodeId } from '../../common/types.ts'
import { type Word, wordsByLine } from '../../config/lines.ts'
import { findNode, takeoverNodes } from '../../config/nodes.ts'
import { isAddress } from '../../config/pings.ts'

/** The IP addresses of a host, by interface. */
export type Addresses = Readonly<Record<string, readonly string[]>>

const linesOf = (text: string, ...directives: readonly string[]): Word[][] =>
  wordsByLine(text, 'comma').filter(([first]) => directives.includes(first?.text.toLowerCase() ?? ''))

const valuesOf = (text: string, ...directives: readonly string[]): NodeId[] =>
  linesOf(text, ...directives).flatMap(([, ...words]) => words.map(word => word.text.toLowerCase() as NodeId))

const isNode = (word: Word | undefined, node: string): boolean =>
  word !== undefined && findNode(word.text, [node as NodeId]) !== undefined

/** All nodes that ha.cf lists, with the witness. */
export const nodesIn = (haCf: string): readonly string[] => [...new Set(valuesOf(haCf, 'node', 'witness'))].sort()

const editLine = (text: string, number: number, edit: (line: string) => readonly string[]): string =>
  text
    .split('\n')
    .flatMap((line, at) => (at + 1 === number ? edit(line) : line))
    .join('\n')

export const replaceWord = (text: string, { line, column, endColumn }: Word, by: string): string =>
  editLine(text, line, old => [old.slice(0, column - 1) + by + old.slice(endColumn - 1)])

const addLine = (text: string, after: readonly Word[], line: string): string =>
  editLine(text, after[0]!.line, old => [old, line])

const addWords = (text: string, to: readonly Word[], words: string): string =>
  replaceWord(text, to.at(-1)!, `${to.at(-1)!.text} ${words}`)

/** Removes the value with its separator. Removes the whole line if it has only `fixed` other words. */
function removeValue(text: string, words: readonly Word[], value: Word, fixed: number): string {
  if (words.length <= fixed + 1) return editLine(text, value.line, () => [])
  const next = words[words.indexOf(value) + 1]
  const gap = next ? { endColumn: next.column } : { column: words.at(-2)!.endColumn }
  return replaceWord(text, { ...value, ...gap }, '')
}

export interface Newcomer {
  readonly name: string
  readonly isWitness: boolean
  /** The words of its `fence` line after the name of the node. */
  readonly fence: string | undefined
}

/**
 * Adds a node. Of three or more nodes only spares and home nodes run groups. So the new node becomes a spare, and so does each node
 * that could run groups until now without being one.
 *
 * @param homes the nodes that begin a line of haresources.
 */
export function withNode(haCf: string, { name, isWitness, fence }: Newcomer, homes: readonly NodeId[]): string {
  const text = fence === undefined ? haCf : withFence(haCf, name, fence)
  if (nodesIn(text).includes(name)) return text
  const nodeLine = linesOf(text, 'node').at(-1)!
  if (isWitness) return addLine(text, nodeLine, `witness ${name}`)
  const nodes = valuesOf(text, 'node')
  const listed = addWords(text, nodeLine, name)
  if (nodes.length < 2) return listed
  const spares = valuesOf(text, 'spare')
  const able = takeoverNodes(nodes, new Set(homes), spares)
  const added = [...(able.length > 1 ? able : nodes).filter(node => ![...homes, ...spares].includes(node)), name].join(
    ' ',
  )
  const spareLine = linesOf(listed, 'spare').at(-1)
  return spareLine ? addWords(listed, spareLine, added) : addLine(listed, nodeLine, `spare ${added}`)
}

function withFence(haCf: string, name: string, fence: string): string {
  const lines = linesOf(haCf, 'fence')
  if (lines.some(([, node]) => isNode(node, name))) return haCf
  return addLine(haCf, lines.at(-1) ?? linesOf(haCf, 'node').at(-1)!, `fence ${name} ${fence}`)
}

/** Removes the node from the lines `node`, `spare`, `witness`, `ucast` and `fence`. A pair needs no `spare` line. */
export function withoutNode(haCf: string, name: string): string {
  for (const words of linesOf(haCf, 'node', 'spare', 'witness', 'ucast', 'ucast6')) {
    const fixed = words[0]!.text.toLowerCase().startsWith('ucast') ? 2 : 1
    const value = words.slice(fixed).find(word => isNode(word, name))
    if (value) return withoutNode(removeValue(haCf, words, value, fixed), name)
  }
  const spares = nodesIn(haCf).length < 3 ? linesOf(haCf, 'spare') : []
  const [needless] = [...linesOf(haCf, 'fence').filter(([, node]) => isNode(node, name)), ...spares]
  return needless
    ? withoutNode(
        editLine(haCf, needless[0]!.line, () => []),
        name,
      )
    : haCf
}

/** Makes another node the home of the groups of that one: the node that would take them over. */
export function withoutHome(haresources: string, name: string, haCf: string): string {
  const firstWords = wordsByLine(haresources).flatMap((words, at, all) =>
    all[at - 1]?.at(-1)?.text.endsWith('\\') ? [] : words.slice(0, 1),
  )
  const nodes = valuesOf(haCf, 'node')
    .filter(node => !valuesOf(haCf, 'witness').includes(node))
    .sort()
  const homes = new Set(firstWords.flatMap(word => findNode(word.text, nodes)?.node ?? []))
  const successor = [...takeoverNodes(nodes, homes, valuesOf(haCf, 'spare')), ...nodes].find(node => node !== name)!
  return firstWords
    .filter(word => isNode(word, name))
    .reduce((text, word) => replaceWord(text, word, successor), haresources)
}

const isAmong = (word: Word, addresses: readonly string[]): boolean =>
  addresses.map(comparable).includes(comparable(word.text.split('%')[0]!))
const kindOf = (address: string): string => (isIpv4(address) ? 'IPv4' : /^fe80:/i.test(address) ? 'link' : 'IPv6')

/** The `ucast` lines of each interface. */
function ucastLines(haCf: string): ReadonlyMap<string, readonly Word[][]> {
  const lines = linesOf(haCf, 'ucast', 'ucast6').filter(words => words.length > 2)
  const devices = lines.map(words => words[1]!.text)
  return new Map(devices.map(device => [device, lines.filter(words => words[1]!.text === device)]))
}

/** The names that these hosts have for the interfaces with these addresses. */
const interfacesWith = (peers: readonly Word[], hosts: readonly Addresses[]): string[] =>
  hosts.flatMap(Object.entries).flatMap(([device, all]) => (peers.some(word => isAmong(word, all)) ? device : []))

/**
 * Adds a `ucast` line for each interface that has such lines, and on which the node has an address of the same kind. The line names
 * the interface as the `others` do, because they send to that address.
 */
export function withAddresses(
  haCf: string,
  name: string,
  addresses: Addresses,
  others: readonly Addresses[] = [],
): string {
  const linesByDevice = ucastLines(haCf)
  for (const [device, lines] of linesByDevice) {
    const own = addresses[device] ?? []
    const peers = lines.flatMap(words => words.slice(2))
    const theirs = interfacesWith(peers, others)
    const sender = theirs.includes(device) ? device : (theirs[0] ?? device)
    const written = [...peers, ...(linesByDevice.get(sender) ?? []).flatMap(words => words.slice(2))]
    if (written.some(word => isNode(word, name) || isAmong(word, own))) continue
    const last = lines.at(-1)!
    const kind = isAddress(last[2]!.text) ? kindOf(last[2]!.text) : last[0]!.text.endsWith('6') ? 'IPv6' : 'IPv4'
    const address = own.find(one => kindOf(one) === kind)
    if (address)
      return withAddresses(addLine(haCf, last, `${last[0]!.text} ${sender} ${address}`), name, addresses, others)
  }
  return haCf
}

/**
 * Removes the address of a node that is gone from the `ucast` lines. It is the one address on an interface that none of the
 * remaining hosts has. If there are several, as with address translation, all stay.
 */
export function withoutAddresses(haCf: string, remaining: readonly Addresses[]): string {
  const taken = remaining.flatMap(addresses => Object.values(addresses).flat())
  for (const lines of ucastLines(haCf).values()) {
    const [value, ...more] = lines
      .flatMap(words => words.slice(2))
      .filter(word => isAddress(word.text) && !isAmong(word, taken))
    if (value === undefined || more.length > 0) continue
    return withoutAddresses(removeValue(haCf, lines.find(words => words.includes(value))!, value, 2), remaining)
  }
  return haCf
}

const linkDirectives = ['ucast', 'ucast6', 'bcast', 'mcast', 'mcast6']

export const hasLinks = (haCf: string): boolean => linesOf(haCf, ...linkDirectives).length > 0

export const withoutLines = (haCf: string, directives: readonly string[]): string =>
  linesOf(haCf, ...directives).reduceRight((text, [first]) => editLine(text, first!.line, () => []), haCf)

/**
 * Leaves only the links that reach the witness, and gives them the names of its interfaces. A `ucast` line reaches it if the nodes
 * send to the witness over the same network.
 *
 * @param isNear whether an address is in a subnet that the nodes have on this interface.
 */
export function withLinksOf(
  haCf: string,
  witness: Addresses,
  nodes: readonly Addresses[],
  isNear: (device: string, address: string) => boolean,
): string {
  const named = (wanted: string, has: (addresses: readonly string[]) => boolean): string | undefined =>
    [wanted, ...Object.keys(witness)].find(device => witness[device] !== undefined && has(witness[device]))
  const ifThere = (device: string): string | undefined => (device in witness ? device : undefined)
  const toWitness = [...ucastLines(haCf)].flatMap(([sender, lines]) =>
    lines
      .flatMap(words => words.slice(2))
      .flatMap(word => {
        const device = named(sender, all => isAmong(word, all))
        return device === undefined ? [] : { sender, device, word }
      }),
  )

  function ucastDevice(written: string, peer: Word): string | undefined {
    // ha.cf has a name for the witness, or a translated address.
    if (toWitness.length === 0) return ifThere(written)
    const senders = interfacesWith([peer], nodes)
    const leadsThere = ({ sender, word }: (typeof toWitness)[number]): boolean =>
      (senders.length > 0 ? senders.includes(sender) : sender === written) &&
      (!isAddress(peer.text) || kindOf(peer.text) === kindOf(word.text))
    return (toWitness.find(({ word }) => word.text === peer.text) ?? toWitness.find(leadsThere))?.device
  }

  const nearDevice = (written: string): string | undefined =>
    named(written, all => all.some(one => isNear(written, one)))

  /** For each link of the line: the interface of the witness, and the words after it. */
  function linksIn([directive, ...words]: readonly Word[]): (readonly [string | undefined, ...string[]])[] {
    const [kind, texts] = [directive!.text.toLowerCase(), words.map(({ text }) => text)]
    const [written = '', group = '', , ttl = '1'] = texts
    if (kind === 'bcast') return texts.map(device => [nearDevice(device)])
    if (kind.startsWith('ucast')) return words.slice(1).map(peer => [ucastDevice(written, peer), peer.text])
    const needsNoSubnet = Number(ttl) > 1 || !isIpv4(group)
    return [[nearDevice(written) ?? (needsNoSubnet ? ifThere(written) : undefined), ...texts.slice(1)]]
  }

  return linesOf(haCf, ...linkDirectives).reduceRight((text, words) => {
    const [directive, links] = [words[0]!, linksIn(words)]
    const isBcast = directive.text.toLowerCase() === 'bcast'
    if (links.every(([device], at) => device === words[isBcast ? at + 1 : 1]!.text)) return text
    const lines = links.flatMap(link => (link[0] === undefined ? [] : [directive.text, ...link].join(' ')))
    return editLine(text, directive.line, () => lines)
  }, haCf)
}
