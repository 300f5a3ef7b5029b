/** Reads the `node`, `witness` and `spare` lines of ha.cf, and finds the node that is this host. */
import { type Group, mostNodes, type NodeId } from '../common/types.ts'
import { oddCharacterIn, sayOdd } from './characters.ts'
import { allOf, type Entry, lastOf } from './entries.ts'
import { type Word, wordsOf } from './lines.ts'
import { closestWord, type Diagnostics, endCheck, wholeFile } from './problem.ts'
import { linesOf } from './text.ts'

export interface Nodes {
  /** Sorted by code point. */
  readonly nodes: readonly NodeId[]
  readonly self: NodeId
  /** The node that only votes and runs no groups; `nodes` includes it. Undefined: there is no witness. */
  readonly witness: NodeId | undefined
  /** True if the cluster has two nodes and fence lines, and ha.cf lists the nodes against the alphabetical order. */
  readonly reversed: boolean
}

/** Ends the check if the node lines are beyond the limit. It comes before all else, so that a huge list is refused at once. */
export function refuseTooManyNodes(text: string, diagnostics: Diagnostics): void {
  const names = new Set<string>()
  let surplus: Word | undefined
  linesOf(text).forEach((line, index) => {
    if (!/^\s*node\s/i.test(line)) return
    for (const word of wordsOf(line, index + 1, 'comma').slice(1)) {
      const name = word.text.toLowerCase()
      if (isNodeName(name) && names.add(name).size > mostNodes) surplus ??= word
    }
  })
  if (surplus) reportTooMany(surplus, names.size, diagnostics)
}

function reportTooMany(surplus: Word, count: number, diagnostics: Diagnostics): never {
  diagnostics.error('HA135', surplus, {
    text: `${count} nodes are too many: the limit is ${mostNodes}`,
    why: 'a heartbeat has no room for more',
    fix: 'divide them into two clusters',
  })
  endCheck()
}

export function readNodes(entries: readonly Entry[], nodeName: string, diagnostics: Diagnostics): Nodes {
  const written = new Map<string, Word>()
  for (const word of allOf(entries, 'node')) {
    const name = word.text.toLowerCase()
    const first = written.get(name)
    if (!isNodeName(name)) reportBadName(word, diagnostics)
    else if (first) reportDuplicate(word, first, diagnostics)
    else written.set(name, word)
  }
  const witness = lastOf(entries, 'witness')
  const third = witness && (findNode(witness.text, [...written.keys()] as NodeId[])?.node ?? witness.text.toLowerCase())
  if (witness && !isNodeName(third!)) reportBadName(witness, diagnostics)
  else if (witness && !written.has(third!)) written.set(third!, witness) // a node line may list the witness too
  const nodes = [...written.keys()].sort() as NodeId[]
  if (witness && nodes.length !== 3) reportNoPair(witness, nodes.length - 1, diagnostics)
  const someAreBad = diagnostics.problems.some(({ code }) => code === 'HA133' || code === 'HA107')
  if (!someAreBad || nodes.length > mostNodes) checkNodeCount([...written.values()], diagnostics)
  const self = findSelf(nodes, [...written.values()], nodeName, diagnostics)
  const isFencedPair = nodes.length === 2 && entries.some(({ directive }) => directive === 'fence')
  const reversed = isFencedPair && [...written.keys()][0] !== nodes[0]
  return { nodes, self, witness: third as NodeId | undefined, reversed }
}

/** Finds a node by its name. The case of letters does not matter, nor does the domain if the name is unique without it. */
export function findNode(name: string, nodes: readonly NodeId[]): { node: NodeId; exact: boolean } | undefined {
  const wanted = name.toLowerCase()
  const exact = nodes.find(node => node === wanted)
  if (exact) return { node: exact, exact: true }
  const alike = nodes.filter(
    node => shortName(node) === shortName(wanted) && (node === shortName(node) || wanted === shortName(wanted)),
  )
  return alike.length === 1 ? { node: alike[0]!, exact: false } : undefined
}

/**
 * The advice for a word that names a node with or without its domain, unlike the node line. Undefined unless the word has the
 * form of the host name and the node line does not: then the node line should change, as `findSelf` says too.
 */
export function likeHostName({ text }: Word, nodeName: string, nodes: readonly NodeId[]): string | undefined {
  if (findNode(nodeName, nodes)?.exact !== false || text.includes('.') !== nodeName.includes('.')) return undefined
  return `write node ${text.toLowerCase()} in ha.cf, if uname -n prints this name there`
}

const shortName = (name: string): string => name.split('.')[0]!
const isNodeName = (name: string): boolean => /^[a-z0-9]([a-z0-9._-]{0,62}[a-z0-9])?$/.test(name)

function findSelf(
  nodes: readonly NodeId[],
  words: readonly Word[],
  nodeName: string,
  diagnostics: Diagnostics,
): NodeId {
  const own = nodeName.toLowerCase()
  if (nodes.length === 0) return own as NodeId
  const found = findNode(own, nodes)
  if (found?.exact) return found.node
  if (found) {
    const at = words.find(word => word.text.toLowerCase() === found.node)!
    const why = `Tandem treats it as this host, which is called ${own}`
    diagnostics.warning('HA134', at, { text: `"${at.text}" differs from the host name`, why, fix: `write node ${own}` })
    return found.node
  }
  const odd = oddCharacterIn(own)
  if (odd) {
    diagnostics.error('HA131', words[0]!, sayOdd(odd, 'the name of this host, from --node or the file nodeinfo,'))
    return own as NodeId
  }
  const meant = closestWord(own, nodes)
  const fix = `write node ${own}${meant ? ` in place of ${meant}` : ''}, or create the file nodeinfo in the same folder, with the name that ha.cf uses for this host`
  diagnostics.error('HA131', words[0]!, {
    text: `no node line names this host, "${own}"`,
    why: 'the name of this host comes from --node, the file nodeinfo, or uname -n',
    fix,
  })
  return own as NodeId
}

function checkNodeCount(words: readonly Word[], diagnostics: Diagnostics): void {
  const surplus = words[mostNodes]
  if (words.length === 0) {
    const fix = 'write a line with the word "node" and the names of all nodes, as uname -n prints them'
    diagnostics.error('HA130', wholeFile, {
      text: 'the node line is missing',
      why: 'it lists the nodes of the cluster',
      fix,
    })
  }
  if (words.length === 1) {
    const why = 'no other node can take over'
    diagnostics.warning('HA136', words[0]!, {
      text: 'the cluster has only one node',
      why,
      fix: 'write all nodes: node NAME NAME',
    })
  }
  if (surplus) reportTooMany(surplus, words.length, diagnostics)
}

function reportNoPair(witness: Word, others: number, diagnostics: Diagnostics): void {
  const text = `a witness in a cluster with ${others} other ${others === 1 ? 'node' : 'nodes'}`
  const why = 'a witness is for a pair of nodes; three or more nodes decide by quorum without it'
  const fix = `write exactly two other nodes in the node line; or, if ${witness.text} should run groups too, replace this line by: node ${witness.text}`
  diagnostics.error('HA139', witness, { text, why, fix })
}

function reportDuplicate(word: Word, first: Word, diagnostics: Diagnostics): void {
  const why = `line ${first.line} has it too`
  diagnostics.warning('HA132', word, { text: `node "${word.text}" is written twice`, why, fix: 'remove one of them' })
}

function reportBadName(word: Word, diagnostics: Diagnostics): void {
  const fix = 'write the name that uname -n prints on that node'
  diagnostics.error('HA133', word, {
    text: `"${word.text}" is not a node name`,
    why: 'only letters, digits, dots, dashes and underscores are allowed, at most 64',
    fix,
  })
}

/** Returns the spares, which can take over the groups of all other nodes, in the order of the file. */
export function readSpares(
  entries: readonly Entry[],
  nodes: readonly NodeId[],
  nodeName: string,
  diagnostics: Diagnostics,
): NodeId[] {
  const spares = new Map<NodeId, Word>()
  for (const word of allOf(entries, 'spare')) {
    const found = findNode(word.text, nodes)
    const first = found && spares.get(found.node)
    if (!found) reportUnknown(word, nodes, diagnostics)
    else if (first) {
      const why = `line ${first.line} has it too`
      diagnostics.warning('HA138', word, {
        text: `spare "${word.text}" is written twice`,
        why,
        fix: 'remove one of them',
      })
    } else spares.set(found.node, word)
    if (found && !found.exact) {
      const message = { text: `the node line has another name for "${word.text}"`, why: `used as ${found.node}` }
      diagnostics.warning('HA134', word, {
        ...message,
        fix: likeHostName(word, nodeName, nodes) ?? `write spare ${found.node}`,
      })
    }
  }
  const [first] = spares.values()
  if (first && nodes.length < 3)
    diagnostics.note('HA112', first, 'spare: not needed with two nodes, as each can take over the groups of the other')
  return [...spares.keys()]
}

function reportUnknown(word: Word, nodes: readonly NodeId[], diagnostics: Diagnostics): void {
  if (nodes.length === 0) return
  const meant = closestWord(word.text, nodes)
  const fix = meant
    ? `did you mean "${meant}"?`
    : `write one of the nodes (${nodes.join(', ')}), or add this one to the node line`
  diagnostics.error('HA137', word, { text: `spare "${word.text}" is not a node`, why: 'no node line lists it', fix })
}

/**
 * The nodes that can take over groups, in the order of preference: first the spares, then the home nodes (those that begin a line
 * of haresources). With three or more nodes, any other node runs no groups, and only votes on which nodes are dead. With two nodes,
 * each can run all groups, as in Heartbeat.
 */
export function takeoverNodes(
  nodes: readonly NodeId[],
  homes: ReadonlySet<NodeId>,
  spares: readonly NodeId[],
): NodeId[] {
  return [...spares, ...nodes.filter(node => !spares.includes(node) && (nodes.length < 3 || homes.has(node)))]
}

interface Placement {
  readonly nodes: readonly NodeId[]
  readonly witness?: NodeId | undefined
  readonly groups: readonly Pick<Group, 'homes'>[]
}

/** The nodes that can run a group; the others only vote. Without any group, only the witness is known to run none. */
export const nodesWithGroups = ({ nodes, witness, groups }: Placement): readonly NodeId[] =>
  nodes.filter(node => node !== witness && (groups.length === 0 || groups.some(({ homes }) => homes.includes(node))))
