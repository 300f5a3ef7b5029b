/** Makes one list of the causes that the nodes know. It is the same on each node, and has each cause once. This file runs in a browser too. */
import { listed } from '../common/words.ts'
import type { Cause, Status } from '../protocol/status.ts'

/** The worst first. All other codes stand at the `*`. */
const order = [
  ...[
    'KEEPALIVED',
    'TWICE',
    'DUPLICATE',
    'BLOCKED',
    'HALTED',
    'KEY',
    'DOWN',
    'ISOLATED',
    'SILENT',
    'SILENCE',
    'VERSION',
    'FAILED',
  ],
  ...['SPLIT-BRAIN', 'INVALID-COPY', 'FULL', 'NODE', 'FILES', 'MAINTENANCE', 'DISARMED', 'SICK', '*', 'ALERT', 'ALONE'],
]
const rankOf = ({ code }: Cause): number => order.indexOf(order.includes(code) ? code : '*')

export const worstFirst = (causes: readonly Cause[]): Cause[] => causes.toSorted((a, b) => rankOf(a) - rankOf(b))

/** A group or a node has at most one cause of each of these kinds. */
const states = ['TWICE', 'BLOCKED', 'HALTED', 'DOWN', 'NODE', 'ALONE']

/** The cause only says that another node knows more: that node, or `there`. */
export const pointsTo = ({ text, fix = '' }: Cause): string | undefined =>
  /type (?:on )?(\S+): tandem (?:status|check)\b(?! --)/.exec(`${text} ${fix}`)?.[1]

/** Times and counts differ from node to node. */
export const withoutNumbers = (text: string): string => text.replace(/\b\d+(\.\d+)*\b/g, '#')

const replaced = (text: string, node: string, by: string): string =>
  text.replace(/[\w.-]*\w/g, word => (word === node ? by : word))

/**
 * @param lists by node, with that of this node. A node that is not heard has none.
 * @param isWell this node says "all well". It judges the take-over itself, and the list of another node may be a moment old.
 */
export function commonCauses(lists: ReadonlyMap<string, readonly Cause[]>, isWell: boolean): readonly Cause[] {
  const nodes = [...lists.keys()].sort()
  const knowsMore = (node: string, cause: Cause): boolean =>
    node !== cause.node && [node, 'there'].includes(pointsTo(cause) ?? '') && lists.get(node)!.length > 0
  const masked = ({ text }: Cause): string =>
    withoutNumbers(nodes.reduce((soFar, node) => replaced(soFar, node, '#'), text))
  const isSame = (a: Cause, b: Cause): boolean =>
    states.includes(a.code) ? a.about === b.about : withoutNumbers(a.text) === withoutNumbers(b.text)
  const sets: Cause[][] = []
  for (const cause of nodes.flatMap(node => lists.get(node)!)) {
    if (nodes.some(node => knowsMore(node, cause))) continue
    const open = sets.filter(set =>
      set.every(({ code, group, node }) => code === cause.code && group === cause.group && node !== cause.node),
    )
    const set =
      open.find(([first]) => isSame(first!, cause)) ??
      open.find(([first]) => !states.includes(cause.code) && masked(first!) === masked(cause))
    if (set === undefined) sets.push([cause])
    else set.push(cause)
  }
  const merged = worstFirst(sets.map(set => (nodes.length === 1 ? set[0]! : oneFor(set, nodes))))
  const halted = merged.flatMap(({ code, group }) => (code === 'HALTED' ? [group] : []))
  const all = merged.filter(({ code, group }) => code !== 'DOWN' || !halted.includes(group))
  return isWell || all.some(({ code }) => code !== 'ALONE' && code !== 'ALERT')
    ? all.filter(({ code }) => code !== 'ALONE')
    : all
}

/** The words of one node, as a reader on any node needs them. */
function oneFor(set: readonly Cause[], nodes: readonly string[]): Cause {
  const [first] = states.includes(set[0]!.code) ? set.toSorted((a, b) => b.text.length - a.text.length) : set
  const { node, code, fix, commands } = first!
  const isOwn = set.length === 1 || new Set(set.map(({ text }) => withoutNumbers(text))).size > 1
  const said = (words: string): string =>
    words
      .replace(/\bthis (node|host)\b/g, node)
      .replace(/\b(start|runs?|type|file|stopped) here\b/g, `$1 on ${node}`)
      .replace(/\btype: /g, isOwn ? `type on ${node}: ` : '$&')
  const text = said(first!.text)
  const named = nodes.filter(one => replaced(text, one, '') !== text)
  const tellers = listed(set.map(one => one.node))
  // Each node has said it of itself.
  const isOfEach = set.length > 1 && (isOwn || text !== first!.text) && !states.includes(code) && named.join() === node
  const ofAll = () => text.replace(`${node} is `, `${node} are `).replace(new RegExp(`(?<=^| )${node}\\b`), tellers)
  return {
    ...first!,
    text: isOfEach
      ? ofAll()
      : named.length === 0 && set.length === 1 && code !== 'HALTED'
        ? `on ${node}, ${text}`
        : text,
    ...(fix !== undefined && { fix: said(fix) }),
    ...(commands && { commands: commands.map(step => (step.command ? { on: node, ...step } : step)) }),
  }
}

/** Whether these words of the node `self`, such as its headline, have the cause already. */
export function isSaidIn(words: string, self: string, { text }: Cause): boolean {
  const bare = (one: string): string =>
    withoutNumbers(replaced(one, self, 'this node').replace(/^on this node, | on this node| here\b/g, ''))
  return bare(words).includes(bare(text))
}

/** Each node words a difference between the two from its own side. */
export function isInHeadline({ headline, node, nodes }: Status, cause: Cause): boolean {
  const anyNode = (text: string): string => nodes.reduce((soFar, { name }) => replaced(soFar, name, 'this node'), text)
  return cause.code === 'DIFFERS' ? anyNode(headline).includes(anyNode(cause.text)) : isSaidIn(headline, node, cause)
}

/** The causes that the problems and the groups of this status lack: the reason of a failure, and all that only another node knows. */
export const furtherCauses = ({ causes = [], node }: Status, said: readonly string[]): readonly Cause[] =>
  causes.filter(
    cause =>
      (cause.code === 'FAILED' || (cause.node !== node && !['NODE', 'HALTED'].includes(cause.code))) &&
      !said.some(words => isSaidIn(words, node, { ...cause, text: cause.text.replace(/^[^:]*: /, '') })),
  )

/** Without those of other groups. */
export const causesOf = ({ causes = [] }: Status, group: string | undefined): readonly Cause[] =>
  causes.filter(cause => group === undefined || (cause.group ?? group) === group)
