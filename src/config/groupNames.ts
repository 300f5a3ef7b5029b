/**
 * Finds the group that an operator means. Commands accept its name, or any word of its line in haresources that no other line has.
 */
import { lineOf, type Named, shownNames, withoutNumber } from './hider.ts'
import { part, type Word } from './lines.ts'
import { type Diagnostics, rangeOf } from './problem.ts'
import { hiddenMark, shownName } from './secretParts.ts'

/** The groups that `word` can mean. The word is unambiguous if there is exactly one. */
export function groupsMeant<G extends Named>(word: string, groups: readonly G[]): readonly G[] {
  const exact = groups.filter(({ name }) => name === word)
  if (exact.length > 0) return exact
  const shown = word.includes(hiddenMark) ? shownNames(groups.flatMap(lineOf)) : undefined
  const named = groups.filter(({ name }) => shown?.get(name) === word)
  if (named.length > 0) return named
  // A status has only the names for people. But a mistyped secret means no other group.
  const bare = withoutNumber(word) === word ? shownName(word) : undefined
  const isAlike = (name: string): boolean =>
    (shown !== undefined || name.includes(hiddenMark)) && shownName(withoutNumber(name)) === bare
  const alike = groups.filter(({ name }) => isAlike(name))
  if (alike.length > 0) return alike
  const has = (resource: string): boolean =>
    wordsOf(resource).includes(word) || shown?.get(resource) === word || isAlike(resource)
  return groups.filter(group => lineOf(group).some(has))
}

/** The words that can stand for this resource: all of it, its agent, each argument, and an address without mask and interface. */
export const wordsOf = (resource: string): readonly string[] => {
  const parts = resource.split('::')
  const [, inBrackets = resource] = /^[^[]*\[([^\]]*)\]/.exec(resource) ?? []
  return [
    resource,
    inBrackets,
    ...parts,
    ...parts.filter(text => /^[\d.]+\//.test(text)).map(text => text.split('/')[0]!),
  ]
}

/**
 * A short word for the group that fits no other group, such as `10.0.0.9` for `IPaddr2::10.0.0.9/24/eth0`; otherwise its full name.
 */
export const briefName = ({ name }: Named, groups: readonly Named[]): string =>
  [...new Set(wordsOf(name))].find(word => !/[:/*]/.test(word) && groupsMeant(word, groups).length === 1) ?? name

/** The group that this word means, or a sentence that says why there is none. */
export function groupCalled<G extends Named>(word: string, groups: readonly G[]): G | string {
  const meant = groupsMeant(word, groups)
  const [found, ...more] = meant
  if (found !== undefined && more.length === 0) return found
  const names = (of: readonly G[]): string => of.map(({ name }) => name).join(', ')
  if (found !== undefined) return `"${word}" is in several groups; type one of their names: ${names(meant)}`
  return `no group "${word}"; ${groups.length === 0 ? 'haresources is empty' : `the groups are ${names(groups)}`}`
}

/**
 * Returns the request with the full name of the group in place of the word that the operator typed. If the word fits no group, it
 * stays, and the code that handles the request reports the error. Throws if the word fits several groups.
 */
export function withGroupName<T extends object>(about: T, groups: readonly Named[]): T {
  if (!('group' in about) || typeof about.group !== 'string') return about
  if (groupsMeant(about.group, groups).length === 0) return about
  const found = groupCalled(about.group, groups)
  if (typeof found === 'string') throw new Error(found)
  return { ...about, group: found.name }
}

const prefix = 'name='
const validName = /^[a-z\d][\w.-]{0,31}$/i

/** `name=web` after the node of a haresources line. Undefined if there is no name, or after an error. */
export function readGroupName(words: readonly Word[], diagnostics: Diagnostics): Word | undefined {
  const [first, ...more] = words.filter(isGroupName)
  for (const word of more) {
    const message = { text: 'the group has two names', why: `it is called ${first!.text.slice(prefix.length)} already` }
    diagnostics.error('HA229', word, { ...message, fix: 'remove one of them' })
  }
  if (first === undefined) return undefined
  const name = part(first, prefix.length)
  if (validName.test(name.text)) return name
  diagnostics.error('HA229', first, {
    text: `"${name.text}" cannot be the name of a group`,
    why: 'a name has up to 32 letters, digits, dots, dashes and underscores',
    fix: 'write a short name, such as name=web',
  })
  return undefined
}

/** Reports `name = web` and the like, and returns the other words. */
export function withNameJoined(words: readonly Word[], diagnostics: Diagnostics): readonly Word[] {
  const at = words.findIndex(
    ({ text }, nth) => /^name=$/i.test(text) || (/^name$/i.test(text) && words[nth + 1]?.text.startsWith('=')),
  )
  if (at < 0) return words
  const parts = words.slice(at, words[at + 1]?.text === '=' ? at + 3 : at + 2)
  const name = parts
    .map(({ text }) => text)
    .join('')
    .slice(prefix.length)
  if (!validName.test(name)) return words
  diagnostics.error('HA229', rangeOf(parts[0]!, parts.at(-1)!), {
    text: 'a blank before or after the "=" of the name',
    why: 'a blank separates resources',
    fix: `write name=${name}`,
  })
  return [...words.slice(0, at), ...words.slice(at + parts.length)]
}

export const isGroupName = ({ text }: Word): boolean => text.slice(0, prefix.length).toLowerCase() === prefix
