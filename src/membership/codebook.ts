/**
 * Translates names of nodes and groups into the numbers in a heartbeat. Groups are 4-byte hashes. Nodes are indexes into a list
 * of hashes at the beginning of the heartbeat. So a node can read the heartbeat even if its own configuration files list other
 * nodes or groups.
 */
import type { GroupName, NodeId } from '../common/types.ts'
import type { Reader } from './bytes.ts'

export interface Codebook {
  readonly clusterId: number
  /** The node names, sorted by code point. A heartbeat refers to a node by its index in this list. */
  readonly nodes: readonly NodeId[]
  readonly indexOf: ReadonlyMap<NodeId, number>
  readonly nodeHash: ReadonlyMap<NodeId, number>
  readonly nodeOfHash: ReadonlyMap<number, NodeId>
  readonly groupHash: ReadonlyMap<GroupName, number>
  readonly groupOfHash: ReadonlyMap<number, GroupName>
  readonly hash: Hash
  /** Missing: the hashes travel as they are. */
  readonly veil?: Veil | undefined
}

/**
 * Exchanges the 32-bit numbers under a key of the nodes. A line of haresources, and so the name of a group, may have a password, and
 * with a plain hash an observer could test guesses. The receiver gets the plain hash back, so equal files look equal under any key.
 */
export interface Veil {
  hide(hash: number): number
  show(hidden: number): number
}

export const veiled = ({ veil }: Codebook, hash: number): number => (veil ? veil.hide(hash >>> 0) : hash)
export const unveiled = ({ veil }: Codebook, number: number): number => (veil ? veil.show(number) : number)

type Hash = (text: string) => number

/**
 * Builds the tables that translate names into numbers. The order of the names in the configuration files does not matter.
 *
 * @param hash returns 32 bits, see `fnv1a`.
 */
export function codebook(
  cluster: string,
  nodes: readonly NodeId[],
  groups: readonly GroupName[],
  hash: Hash,
): Codebook {
  const sorted = [...nodes].sort(byCodePoint)
  const nodeHash = hashAll(sorted, hash)
  const groupHash = hashAll([...groups].sort(byCodePoint), hash)
  return {
    clusterId: hash(cluster) >>> 0,
    nodes: sorted,
    indexOf: new Map(sorted.map((node, index) => [node, index])),
    nodeHash,
    nodeOfHash: inverse(nodeHash),
    groupHash,
    groupOfHash: inverse(groupHash),
    hash,
  }
}

/** If two names have the same hash, the later one gets another hash, which is the same on every node. */
function hashAll<Name extends string>(names: readonly Name[], hash: Hash): ReadonlyMap<Name, number> {
  const hashes = new Map<Name, number>()
  const taken = new Set<number>()
  for (const name of names) {
    let text: string = name
    while (taken.has(hash(text) >>> 0)) text += '\0'
    taken.add(hash(text) >>> 0)
    hashes.set(name, hash(text) >>> 0)
  }
  return hashes
}

function inverse<Name>(hashes: ReadonlyMap<Name, number>): ReadonlyMap<number, Name> {
  return new Map([...hashes].map(([name, number]) => [number, name]))
}

/** All nodes must sort in the same order. `localeCompare` depends on the settings of the host, so it is not suitable. */
function byCodePoint(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}

/**
 * Returns `value`, the result of a lookup in the codebook, and throws if it is missing. That would be a bug, because the codebook
 * is built from the same settings as the heartbeats.
 */
export function known<Value>(value: Value | undefined, what: string): Value {
  if (value === undefined) throw new Error(`cannot encode a heartbeat: ${what} is not a node of this cluster`)
  return value
}

/** The node with this index in `nodes`, the node list of the sender. */
export function nodeAt(from: Reader, nodes: readonly NodeId[], index: number): NodeId {
  const node = nodes[index]
  if (node === undefined) from.fault ??= 'malformed'
  return node ?? ('' as NodeId)
}

/**
 * A placeholder name for a node or group that a peer reports, but that the configuration files of this node do not list. No real
 * name starts with `#`, because `#` starts a comment in these files.
 */
export const unlisted = <Name extends string>(hash: number): Name => `#${hash.toString(16).padStart(8, '0')}` as Name

export const nodeOf = (book: Codebook, hash: number): NodeId => book.nodeOfHash.get(hash) ?? unlisted(hash)

export function groupAt(book: Codebook, number: number): GroupName {
  const hash = unveiled(book, number)
  return book.groupOfHash.get(hash) ?? unlisted(hash)
}
