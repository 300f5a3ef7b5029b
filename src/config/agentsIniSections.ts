/**
 * Parses agents.ini into sections and keys, and decides to which resources a section applies ("covers" them).
 *
 * `#` and `;` start a comment at the start of a line and after a blank, but not inside quotes. The messages here never contain a
 * value, because it may be a password.
 *
 * The name of a section is a resource as written in haresources, or its first part: [Filesystem] covers all file systems,
 * [Filesystem::/dev/drbd0] only those on that disk. A name can be cut off only before a `::`, or in an address before a `/`.
 * [default] covers all resources.
 */
import { readCheckValue, readValue, splitComment, type WrittenValue } from './agentsIniValues.ts'
import { oddCharacterIn, sayOdd } from './characters.ts'
import { takesCommand } from './hooks.ts'
import { type Word, wordAt } from './lines.ts'
import { checkKeys, operationKeys } from './operations.ts'
import { closestWord, type Diagnostics, longestSuggestion } from './problem.ts'
import { addressAgents, bareAddress, readBareIpv6, splitArgs } from './resourceWord.ts'
import { linesOf } from './text.ts'

export interface IniKey {
  /** In lower case. */
  readonly key: Word
  /** Without quotes. Empty if the line has no value. */
  readonly value: Word
  readonly written: WrittenValue
}

export interface IniSection {
  /** The text between the brackets, without blanks at its ends. */
  readonly name: Word
  readonly keys: readonly IniKey[]
}

type Line = { readonly section: Word } | IniKey

/** Returns the sections in the order of the file, without the lines that have errors. */
export function readIni(text: string, diagnostics: Diagnostics): IniSection[] {
  const sections: { name: Word; keys: IniKey[] }[] = []
  let reported = false
  for (const [index, line] of linesOf(text).entries()) {
    const read = readLine(line, index + 1, diagnostics)
    if (!read) continue
    const open = sections.at(-1)
    if ('section' in read) sections.push({ name: read.section, keys: [] })
    else if (open) open.keys.push(read)
    else if (!reported) {
      reported = true
      const fix =
        'write a section name above the key: [default] for all resources, or the name of one resource in brackets'
      diagnostics.error('HA402', read.key, {
        text: 'key before the first section',
        why: 'no section says to which resources the key applies',
        fix,
      })
    }
  }
  return sections.filter(({ name }) => name.text !== '')
}

function readLine(line: string, number: number, diagnostics: Diagnostics): Line | undefined {
  const from = line.length - line.trimStart().length
  const rest = line.slice(from)
  if (rest === '' || /^[#;]/.test(rest)) return undefined
  if (rest.startsWith('[')) return readHeader(rest, number, from + 1, diagnostics)
  const odd = oddCharacterIn(/^[^\s=]*/.exec(rest)![0])
  if (odd === undefined) return readKey(rest, number, from + 1, diagnostics)
  diagnostics.error('HA417', wordAt(odd.character, number, from + 1), sayOdd(odd, 'the line'))
  return undefined
}

const withoutComment = (text: string): string => splitComment(text).content

/** Returns a section even if the line has errors, so that the keys below do not become part of the section above. */
function readHeader(text: string, line: number, column: number, diagnostics: Diagnostics): Line {
  const header = withoutComment(text)
  // If the bracket is not closed, take only the first word as the name: the rest might be a password, and messages print the name.
  const word = /^\[\s*(?:\S+\s*)?\]/.exec(header)?.[0]
  const closing = word === undefined ? header.indexOf(']') : word.length - 1
  const inner = closing < 0 ? /^\s*\S*/.exec(header.slice(1))![0] : header.slice(1, closing)
  const name = inner.trim()
  const after = closing < 0 ? '' : header.slice(closing + 1).trimStart()
  const refuse = (at: Word, what: string, why: string, fix: string): void =>
    diagnostics.error('HA403', at, { text: what, why, fix })
  const usual = 'write [default], or the name of a resource of haresources in brackets, such as [Filesystem]'
  if (closing < 0) refuse(wordAt(header, line, column), 'the bracket is not closed', '"]" is missing at the end', usual)
  else if (name === '')
    refuse(wordAt(header, line, column), 'section without a name', 'the name of a resource is missing', usual)
  if (/^[^#;]/.test(after)) {
    const at = wordAt(after, line, column + header.length - after.length)
    const odd = oddCharacterIn(after[0]!)
    if (odd) diagnostics.error('HA417', at, sayOdd(odd, 'the line'))
    else
      refuse(at, 'text after the name of a section', 'a key must be on a line of its own', 'write it on the next line')
  }
  return { section: wordAt(name, line, column + 1 + inner.indexOf(name)) }
}

function readKey(text: string, line: number, column: number, diagnostics: Diagnostics): IniKey | undefined {
  const equals = text.indexOf('=')
  const name = (equals < 0 ? text : text.slice(0, equals)).trimEnd()
  if (equals < 0 || !/^\S+$/.test(name)) {
    reportNoKey(withoutComment(text), line, column, diagnostics)
    return undefined
  }
  const after = text.slice(equals + 1)
  const value = after.trimStart()
  const at = column + equals + 1 + (after.length - value.length)
  const key = wordAt(name.toLowerCase(), line, column)
  const written = takesCommand(key.text) ? readCheckValue(value) : readValue(value)
  return { key, value: wordAt(written.text, line, at + written.quote.length), written }
}

/** Reports a line that is not a section header and has no valid key: `key value`, `key: value`, or other text. */
function reportNoKey(content: string, line: number, column: number, diagnostics: Diagnostics): void {
  const first = /^[^\s:=]+/.exec(content)?.[0] ?? ''
  const odd = oddCharacterIn(content.slice(first.length).trimStart().slice(0, 1))
  if (odd) return diagnostics.error('HA417', wordAt(first, line, column), sayOdd(odd, 'the line'))
  const meant = closestWord(
    first,
    [...operationKeys, ...checkKeys].map(({ name }) => name),
  )
  const fix = meant ? `write ${meant} = VALUE` : 'write KEY = VALUE, or [SECTION]'
  const why = content === '' || first === '' ? 'the key is missing' : '"=" is missing after the key'
  diagnostics.error('HA401', wordAt(first || content, line, column), {
    text: 'not a valid line of agents.ini',
    why,
    fix,
  })
}

/**
 * A resource as its agent and arguments. An address is also split at its slashes, and all agents for addresses count as IPaddr2:
 * `IPaddr::10.0.0.9/24` gives `IPaddr2`, `10.0.0.9` and `24`.
 */
export type Pieces = readonly string[]

export const isDefault = (name: string): boolean => name.toLowerCase() === 'default'

/** Splits the name of a resource or of a section into its `Pieces`. */
export function piecesOf(text: string): Pieces {
  const word = wordAt(text, 1, 1)
  const split = splitArgs(word).map(piece => piece.text)
  const bare = text.startsWith('[') || bareAddress.test(text)
  const ipv6 = readBareIpv6(word)
  const [agent = '', ...args] = ipv6 ? [ipv6.agent.text, ipv6.args[0]!.text] : bare ? ['IPaddr', ...split] : split
  if (!addressAgents.includes(agent)) return [agent, ...args]
  return ['IPaddr2', ...(args.length > 0 ? args.join('::').replace(/[[\]]/g, '').split('/') : [])]
}

/** For a section that covers no resource: the name that the operator probably meant. */
export function meantSection(name: string, resources: readonly string[]): string | undefined {
  return closestWord(name, ['default', ...resources.flatMap(beginnings)])
}

/** The names of sections that cover this resource, the shortest first, as far as `closestWord` could choose them. */
function beginnings(resource: string): string[] {
  const ends = splitArgs(wordAt(resource, 1, 1)).map(({ endColumn }) => endColumn - 1)
  const whole = ends.filter(end => end <= longestSuggestion).map(end => resource.slice(0, end))
  const slash = resource.indexOf('/', resource.indexOf(']') + 1)
  return piecesOf(resource)[0] === 'IPaddr2' && slash > 0 ? [...whole, resource.slice(0, slash)] : whole
}
