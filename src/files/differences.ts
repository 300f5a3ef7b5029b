/** Says what would be different after a move, from the inventories of two nodes, or from their values for the parts of a group. */
import { dirname } from 'node:path'
import { type Advised, advise, toType } from '../common/advice.ts'
import { isOlder } from '../common/serviceFiles.ts'
import { isPrintable } from '../common/untrustedText.ts'
import { type Inventory, ofServices, unreadable } from './inventory.ts'

export interface NodeInventory {
  readonly node: string
  readonly inventory: Inventory
}

export interface HostDifference extends Advised {
  /** As `parts.ts` names a part. */
  readonly part: string
  readonly text: string
  /** What the waiting node has: less, something else, more, or another version. */
  readonly kind: 'missing' | 'changed' | 'surplus' | 'older' | 'newer'
}

/** @param first the node that serves. A value is empty if its node lacks the part. */
function differenceOf(part: string, [first, second]: readonly string[], own: string, other: string): HostDifference[] {
  const [, sort = '', name = ''] = /^(\S+) (.+)$/.exec(part) ?? []
  const [[value, ...ownChange], [otherValue, ...otherChange]] = [own.split(' '), other.split(' ')] as [
    string[],
    string[],
  ]
  if (value === otherValue || !isPrintable(`${name}${own}${other}`)) return []
  const sync = advise(
    toType(`to make ${second} like ${first}`, 'tandem sync'),
    'if a difference is meant, write its name with a ! into the key compare of agents.ini',
  )
  const one = (kind: HostDifference['kind'], text: string, advice = sync): HostDifference[] => [
    { part, kind, text, ...advice },
  ]
  const subject =
    { package: `the package ${name} is installed`, path: `${name} exists` }[sort] ?? `the account ${name} exists`
  if (other === '') return one('missing', `${subject} on ${first} but not on ${second}`)
  if (own === '')
    return one(
      'surplus',
      `${subject} on ${second} but not on ${first}`,
      advise(`if the service needs it, give it to ${first} too; otherwise remove it from ${second}`),
    )
  if (sort === 'package') {
    const text = `the package ${name} has version ${own} on ${first} and ${other} on ${second}`
    return isOlder(other, own)
      ? one('older', text)
      : one('newer', text, advise(`update ${first} too, after a move to ${second}`))
  }
  if (sort !== 'path') return one('changed', `the password of ${name} differs between ${first} and ${second}`)
  const isOwnLater = Number(ownChange[0] ?? 0) >= Number(otherChange[0] ?? 0)
  const file = (isOwnLater ? ownChange : otherChange).slice(1).join(' ')
  const last = file === '' ? '' : `; its last changed file is ${name}${file}, on ${isOwnLater ? first : second}`
  return one('changed', `${name} differs between ${first} and ${second}${last}`)
}

/** Only the parts that both nodes have looked at count. */
export const differencesInParts = (first: NodeInventory, second: NodeInventory): readonly HostDifference[] =>
  [...first.inventory].flatMap(([part, own]) => {
    const other = second.inventory.get(part)
    return other === undefined ? [] : differenceOf(part, [first.node, second.node], own, other)
  })

/** The items that begin with these words, without them. */
export const itemsAfter = (words: string, inventory: Inventory): Inventory =>
  new Map(
    [...inventory].flatMap(([item, value]) =>
      item.startsWith(words) ? [[item.slice(words.length), value] as const] : [],
    ),
  )

/** @param first the node that serves. Nothing can be said while the nodes sign with different keys. */
export const differencesOf = (first: NodeInventory, second: NodeInventory): readonly HostDifference[] =>
  ['', ofServices].flatMap(words => {
    const [own, theirs] = [first, second].map(({ inventory }) => itemsAfter(words, inventory)) as [Inventory, Inventory]
    const key = own.get('key')
    if (key === undefined || key === unreadable || key !== theirs.get('key')) return []
    const isInOne = (item: string): boolean => own.has(item) !== theirs.has(item)
    return [...new Set([...own.keys(), ...theirs.keys()])].sort().flatMap(item => {
      const [, sort, name = ''] = /^(file|package) (.+)$/.exec(item) ?? []
      // A missing folder stands for its files.
      if (sort === undefined || (sort === 'file' && isInOne(item) && isInOne(`file ${dirname(name)}`))) return []
      const part = `${sort === 'file' ? 'path' : sort} ${name}`
      return differenceOf(part, [first.node, second.node], own.get(item) ?? '', theirs.get(item) ?? '')
    })
  })
