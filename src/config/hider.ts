/**
 * Gives resources their names for people, and puts these into texts and answers. Inside Tandem a resource keeps the name that is
 * written in haresources, because heartbeats and stored files depend on it. So each way out of a program passes a `Hide`.
 */

import { escapedName, keptOfName } from '../common/escapedName.ts'
import { shellWord } from '../common/shellWord.ts'
import { unlessThrows } from '../common/unlessThrows.ts'
import { secretsIn } from './checkSecrets.ts'
import {
  argumentsParts,
  hiddenMark,
  isPlain,
  joined,
  type SecretPart,
  secretParts,
  shownCommand,
  shownName,
  shownValue,
  sureParts,
} from './secretParts.ts'
import type { Settings } from './settings.ts'

export type Hide = (text: string) => string

export const hideNothing: Hide = text => text

/** A group, either from `Settings` or from a status. */
export type Named = { readonly name: string } & (
  | { readonly line: readonly string[] }
  | { readonly resources: readonly { readonly name: string }[] }
)

export const lineOf = (group: Named): readonly string[] =>
  'line' in group ? group.line : group.resources.map(({ name }) => name)

/** The name for people of each resource that has a secret. If two would be alike, the later one gets a number: `db::***#2`. */
export function shownNames(resources: readonly string[]): ReadonlyMap<string, string> {
  const counts = new Map<string, number>()
  const names = new Map<string, string>()
  for (const written of new Set(resources)) {
    const name = shownName(written)
    if (name === written) continue
    const count = (counts.get(name) ?? 0) + 1
    counts.set(name, count)
    names.set(written, count === 1 ? name : `${name}#${count}`)
  }
  return names
}

export const withoutNumber = (name: string): string => (name.includes(hiddenMark) ? name.replace(/#\d+$/, '') : name)

export interface Written {
  /** In the order of haresources. */
  readonly resources?: readonly string[]
  /** Resources of earlier or later files. */
  readonly others?: readonly string[]
  /** Programs, each with its arguments. */
  readonly commands?: readonly (readonly string[])[]
  /** Words such as `NAME=VALUE` of a fence line. */
  readonly parameters?: readonly string[]
  /** Words that stay, even if a secret is the same, such as the names of the nodes. */
  readonly known?: readonly string[]
}

/**
 * Where a text is replaced. A secret may be an ordinary word, such as `postgres`: to hide it in all sentences would garble them, and
 * give it away. So it is hidden only where something is quoted.
 */
type Scope = 'everywhere' | 'sentences' | 'quotations'

interface Entry {
  readonly text: string
  readonly instead: string
  readonly scope: Scope
}

/** The output of a program follows these words. */
const beforeOutput = /said: |exit code \d/

export function hiderOf({ resources = [], others = [], commands = [], parameters = [], known = [] }: Written): Hide {
  const names = new Map([...others.map(name => [name, shownName(name)] as const), ...shownNames(resources)])
  const hidden = [...names].filter(([name, shown]) => name !== shown)
  const withSecrets = parameters.filter(word => shownValue(word) !== word)
  if (hidden.length + commands.length + withSecrets.length === 0) return hideNothing
  const open = [...resources, ...others].map(name => names.get(name) ?? name)
  const stays = new Set([...known, ...open.flatMap(wordsOf)])
  const values = [
    ...hidden.flatMap(([name]) => valuesOf(name, secretParts(name))),
    ...withSecrets.flatMap(word => valuesOf(word, joined(sureParts(word)))),
    ...commands.flatMap(([, ...args]) => argumentsParts(args).flatMap((parts, at) => valuesOf(args[at]!, parts))),
  ]
  const whole = (text: string, instead: string): Entry => ({ text, instead, scope: 'everywhere' })
  const replace = replacing([
    ...values.filter(({ text }) => !stays.has(text)),
    ...commands.map(([program = '', ...args]) => whole([program, ...args].join(' '), shownCommand(program, args))),
    ...withSecrets.map(word => whole(word, shownValue(word))),
    // These may begin like a name with a secret, or contain one of the values.
    ...open.filter(name => name.includes('::') && !name.includes(hiddenMark)).map(name => whole(name, name)),
    ...hidden.flatMap(([name, shown]) => [
      ...[escapedName(name).slice(0, keptOfName), escapedName(name)].map(text => whole(text, shown)),
      whole(callOf(name), callOf(withoutNumber(shown))),
      whole(shellWord(name), shellWord(shown)),
      whole(name, shown),
    ]),
  ])
  return text => replace(text)
}

/** People see these words of a shown name anyway. To hide them elsewhere would garble a path such as /etc/postgresql. */
const wordsOf = (name: string): readonly string[] =>
  name.split(/::|\//).flatMap(word => [word, word.replace(/\.service$/, '')])

/** The end of the command that runs a script. */
const callOf = (name: string): string => name.split(/(?:::)+/).join(' ')

/** The secrets of a word, as a program may repeat them. */
function valuesOf(word: string, parts: readonly SecretPart[]): readonly Entry[] {
  return parts.flatMap(({ from, to, isSure }) => {
    const secret = word.slice(from, to)
    const [first = '', ...rest] = secret.split(/::|[,&;]/)
    const values = [first, ...rest].map(piece => piece.replace(/^[\w-]+=(?=[^=])/, ''))
    const more = values.filter((value, at) => at === 0 || (!isPlain(value) && !value.startsWith('/')))
    return [secret, first, decoded(first), ...more]
      .filter(text => text.length > 2 && !/^\d{1,5}$/.test(text))
      .map(text => {
        const isUnusual = text.length > 5 && (isSure ? /[^a-z._-]/.test(text) : !isPlain(text))
        return { text, instead: hiddenMark, scope: isUnusual ? 'sentences' : 'quotations' } as const
      })
  })
}

const decoded = (text: string): string => unlessThrows(() => decodeURIComponent(text)) ?? text

const keyLength = 3

/** Of entries with the same text the last one counts, and at each place the longest. One pattern for all could be too large. */
function replacing(entries: readonly Entry[]): (text: string, isOutput?: boolean) => string {
  const byText = new Map(entries.filter(({ text }) => text.length >= keyLength).map(entry => [entry.text, entry]))
  const lengths = new Map<string, number[]>()
  for (const text of [...byText.keys()].sort((a, b) => b.length - a.length)) {
    const key = text.slice(0, keyLength)
    const known = lengths.get(key) ?? []
    if (known.at(-1) !== text.length) known.push(text.length)
    lengths.set(key, known)
  }
  const ends = new Set([...byText.keys()].map(text => text.slice(-keyLength)))
  return (text, isOutput = false) => {
    const isSentence = isOutput || /\s/.test(text)
    let quotedFrom = isOutput ? -1 : (beforeOutput.exec(text)?.index ?? Number.POSITIVE_INFINITY)
    const applies = ({ scope, text: { length } }: Entry, at: number): boolean => {
      if (scope !== 'quotations') return scope === 'everywhere' || isSentence
      const [before, after] = [text.slice(Math.max(0, at - 2), at), text[at + length] ?? '']
      const isWord = !/[a-z\d]$/i.test(before) && !/[a-z\d]/i.test(after)
      const isInAdvice = text.slice(Math.max(0, at - 13), at) === 'type: tandem '
      return isWord && !isInAdvice && (at > quotedFrom || /(::|["=])$/.test(before))
    }
    let [said, done] = ['', 0]
    for (let at = 0; at <= text.length - keyLength; at++) {
      const found = lengths
        .get(text.slice(at, at + keyLength))
        ?.filter(length => ends.has(text.slice(at + length - keyLength, at + length)))
        .map(length => byText.get(text.slice(at, at + length)))
        .find(entry => entry !== undefined && applies(entry, at))
      if (found === undefined) continue
      const isChanged = found.instead !== found.text
      // People copy commands, and a shell would expand the asterisks.
      const needsQuotes = isChanged && found.text.includes('::') && shellWord(found.text) === found.text
      const isInCommand = needsQuotes && /tandem (?:[a-z-]+ )+$/.test(text.slice(Math.max(0, at - 60), at))
      said += text.slice(done, at) + (isInCommand ? shellWord(found.instead) : found.instead)
      if (isChanged) quotedFrom = Math.min(quotedFrom, at)
      done = at + found.text.length
      at = done - 1
    }
    return said + text.slice(done)
  }
}

/** @param others see `Written`. */
export const hiderFor = ({ groups, nodes, fences }: Settings, others: readonly string[] = []): Hide =>
  hiderOf({
    resources: groups.flatMap(lineOf),
    others,
    parameters: [...fences.values()].flat(2).flatMap(({ parameters }) => [...parameters].map(pair => pair.join('='))),
    known: [...nodes, ...groups.map(({ name }) => name)],
  })

/** Hides the secrets in each text of plain JSON data. */
export function hiddenIn<T>(data: T, hide: Hide): T {
  if (hide === hideNothing) return data
  if (typeof data === 'string') return hide(data) as T
  if (Array.isArray(data)) return data.map(one => hiddenIn(one, hide)) as T
  if (typeof data !== 'object' || data === null) return data
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [hide(key), hiddenIn(value, hide)])) as T
}

/**
 * The output of a program, without the secrets that it repeats from its arguments.
 * @param about the resource or group for which the program has run.
 */
export function withoutArguments(output: string, args: readonly string[], about = ''): string {
  const rest = secretsIn(args).reduce((said, secret) => said.replaceAll(secret, hiddenMark), output)
  const values = argumentsParts(args).flatMap((parts, at) => valuesOf(args[at]!, parts))
  const stays = wordsOf(shownName(about))
  return replacing(values.filter(({ text }) => !stays.includes(text)))(rest, true)
}
