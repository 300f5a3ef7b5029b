/**
 * Parses an option file as MariaDB and MySQL do: `#` starts a comment anywhere outside quotes, `;` only at the start of a line, and
 * a backslash starts an escape sequence. No message contains text of the file, because any part of it may be a password.
 */

import { oddCharacterOf, openQuote } from '../../../config/agentsIniValues.ts'
import { oddCharacterIn, sayOdd } from '../../../config/characters.ts'
import { mostLineCharacters } from '../../../config/limits.ts'
import { closestWord, type ProblemText } from '../../../config/problem.ts'
import { linesOf } from '../../../config/text.ts'
import { decode } from '../../../system/text.ts'

export interface OptionFile {
  /** By name, in lower case and with `-` instead of `_`. The last value counts. An option without `=` is left out. */
  readonly options: ReadonlyMap<string, string>
  /** The first lines that may not mean what their author meant. */
  readonly doubts: readonly Doubt[]
}

type Doubt = ProblemText & { readonly line: number; readonly option?: string }

/** `replication_password` belongs in [tandem], because the `mysql` client refuses unknown keys in [client]. */
const sections = ['client', 'client-mariadb', 'tandem']
/** Sections that the `mysql` client reads as well. */
const clientSections = ['mysql', 'client-server', 'mariadb-client']
const passwords = ['password', 'replication-password']
const used = [...passwords, 'user', 'replication-user', 'ssl-ca', 'ssl-cert', 'ssl-key']
const mostDoubts = 10

/** @param given the options that agents.ini has, so that this file need not have them. */
export function readOptionFile(bytes: Buffer, given: readonly string[]): OptionFile | { readonly unreadable: string } {
  const decoded = decode(bytes)
  if ('unreadable' in decoded) return { unreadable: `${decoded.unreadable}; ${decoded.fix}` }
  // One character for each byte of UTF-8, because MariaDB and MySQL parse bytes.
  const utf8 = decoded.encoding === 'utf-8' ? bytes : Buffer.from(decoded.text)
  const lines = linesOf(utf8.toString('latin1').replace(/^\xef\xbb\xbf/, ''))
  const options = new Map<string, string>()
  const doubts: Doubt[] = []
  /** Lines that may be meant to set an option. They are doubtful only if no other line sets it. */
  const misses = new Map<string, Doubt>()
  let section: Section | undefined
  let isPlainHeader = true
  for (const [index, raw] of lines.entries()) {
    const [text, line] = [trim(raw), index + 1]
    const doubt = (find: () => ProblemText | undefined, option?: string): void => {
      const found = doubts.length < mostDoubts ? find() : undefined
      if (found) doubts.push({ ...found, line, ...(option && { option }) })
    }
    const isLong = raw.length > mostLineCharacters
    if (isLong) doubt(() => tooLong)
    if (text.startsWith('!include') && !misses.has('password')) misses.set('password', { ...notIncluded, line })
    if (text === '' || /^[#;!]/.test(text)) continue
    if (text.startsWith('[')) {
      section = sectionOf(text)
      isPlainHeader = /^\[[a-z-]+\s*\]/.test(text) && !(index === 0 && (utf8 !== bytes || bytes[0] === 0xef))
      if (!isLong) doubt(() => headerDoubt(text))
      continue
    }
    const content = withoutComment(text)
    const equals = content.indexOf('=')
    const written = trim(equals < 0 ? content : content.slice(0, equals))
    const name = written
      .toLowerCase()
      .replaceAll('_', '-')
      .replace(/^loose-/, '')
    const isName = /^[\w.-]+$/.test(name)
    if (!isLong && (!isName || section === undefined)) doubt(() => lineDoubt(content, isName))
    if (equals <= 0 || section === undefined) continue
    // An option in both files is an error. But with these spellings a node may have run, so they must not prevent its start.
    const isPlain = isPlainHeader && written.replaceAll('_', '-') === name
    if (section === 'read' && !isPlain && given.includes(name)) doubt(() => alsoGiven(name))
    else if (section === 'read') {
      const value = trim(content.slice(equals + 1))
      options.set(name, textOf(unquoted(value)))
      if (used.includes(name)) doubt(() => valueDoubt(name, value, text.slice(equals + 1), raw), name)
    }
    const miss = isName ? missOf(name, section) : undefined
    if (miss && !misses.has(miss.meant)) misses.set(miss.meant, { ...miss, line, option: miss.meant })
  }
  const missed = [...misses].flatMap(([name, miss]) => (options.has(name) || given.includes(name) ? [] : miss))
  return { options, doubts: [...doubts, ...missed].slice(0, mostDoubts) }
}

/** `similar`: Tandem does not read it, but an administrator may think so. */
type Section = 'read' | 'similar' | 'other'

function sectionOf(header: string): Section {
  const name = header.slice(1, header.indexOf(']')).trimEnd().toLowerCase()
  if (sections.includes(name)) return 'read'
  return clientSections.includes(name) || closestWord(name.trim(), sections) ? 'similar' : 'other'
}

const textOf = (bytes: string): string => Buffer.from(bytes, 'latin1').toString()

const tooLong: ProblemText = {
  text: `the line is too long: the limit is ${mostLineCharacters} bytes`,
  why: 'it may be other text, such as a log',
  fix: 'remove the line',
}

const alsoGiven = (name: string): ProblemText => ({
  text: `${name} is also in agents.ini`,
  why: 'the value in agents.ini counts',
  fix: 'remove one of the two',
})

const notIncluded: ProblemText = {
  text: 'Tandem does not follow !include',
  why: 'so it logs in without a password',
  fix: 'add this line to the section [client]: password = "..."',
}

function headerDoubt(header: string): ProblemText | undefined {
  const text = textOf(header).split(/[#;]/, 1)[0]!.trimEnd()
  const odd = oddCharacterIn(text)
  if (odd) return sayOdd(odd, 'the name of the section')
  const fix = 'write a section as [client], alone in its line'
  if (!text.includes(']')) return { text: 'the bracket is not closed', why: '"]" is missing at the end', fix }
  if (text.indexOf(']') === text.length - 1) return undefined
  return { text: 'text after the name of a section', why: 'it is ignored', fix }
}

function lineDoubt(content: string, isName: boolean): ProblemText {
  const why = 'so the line is ignored'
  if (isName) return { text: 'option before the first section', why, fix: 'write [client] in a line above it' }
  const odd = oddCharacterIn(textOf(content.split('=', 1)[0]!))
  if (odd) return sayOdd(odd, 'the line')
  return { text: 'not a name with "=" after it', why, fix: 'write NAME = "VALUE", or remove the line' }
}

function missOf(name: string, section: Section): (ProblemText & { readonly meant: string }) | undefined {
  const why = 'so Tandem ignores the line'
  if (section !== 'read') {
    if (name !== 'replication-password' && (name !== 'password' || section !== 'similar')) return undefined
    const fix = `write it in the section [${name === 'password' ? 'client' : 'tandem'}]`
    return { meant: name, text: `${name} is in a section that Tandem does not read`, why, fix }
  }
  if (used.includes(name) || /^ssl|\d$/.test(name)) return undefined
  const short = name.replace(/(pas|passw?|passwd|pwd)$/, 'password').replace(/user-?name$/, 'user')
  const meant = closestWord(short.replace(/^repl-/, 'replication-'), used.slice(0, 4))
  return meant === undefined ? undefined : { meant, text: 'unknown option', why, fix: `did you mean "${meant}"?` }
}

/**
 * @param value as written, with quotes.
 * @param rest the same with blanks and comment.
 */
function valueDoubt(name: string, value: string, rest: string, rawLine: string): ProblemText | undefined {
  const isSecret = passwords.includes(name)
  const holder = name === 'password' ? 'the password' : `the value of ${name}`
  const inQuotes = 'write the value in quotes'
  if (/[\x80-\xff]$/.test(value) && textOf(value).endsWith('\ufffd') && rawLine.includes(`${value}\xa0`)) {
    const odd = oddCharacterIn(textOf(`${value}\xa0`))
    if (odd) return sayOdd(odd, holder)
    return { text: `${holder} loses its last character`, why: 'MariaDB takes its last byte for a blank', fix: inQuotes }
  }
  const odd = oddCharacterOf(textOf(value), holder, isSecret, isQuoted(value))
  if (odd) return odd
  if (/\\[ntrbs]/.test(value.replaceAll('\\\\', '')))
    return {
      text: `${holder} has a backslash that changes the next letter`,
      why: 'before n, t, r, b and s, it makes a control character or a blank',
      fix: 'write \\\\ for a backslash, or a blank as itself between quotes',
    }
  if (isQuoted(value)) return undefined
  if (/\s;/.test(value))
    return {
      text: `${holder} includes a ";" and the text after it`,
      why: 'in an option file, ";" starts a comment only at the start of a line',
      fix: `begin a comment with #, or ${inQuotes}`,
    }
  const open = openQuote(value, holder)
  if (open) return open
  if (value.includes('#'))
    return { text: `${holder} includes a "#" and the text after it`, why: 'a quote before it is open', fix: inQuotes }
  const after = rest.slice(rest.indexOf(value) + value.length)
  if (!/^(#|\s+#\S+$)/.test(after) && !(value === '' && after.includes('#'))) return undefined
  return { text: `${holder} ends before a "#"`, why: 'outside quotes, "#" starts a comment', fix: inQuotes }
}

/** MariaDB and MySQL also treat the byte 0xA0 as a blank. In UTF-8, letters such as `à` end with that byte. */
const blanks = ' \t\r\v\f\xa0'

function trim(text: string): string {
  let [from, to] = [0, text.length]
  while (from < to && blanks.includes(text[from]!)) from++
  while (from < to && blanks.includes(text[to - 1]!)) to--
  return text.slice(from, to)
}

/** Removes a comment at the end of the line. Only inside quotes, a backslash escapes a quotation mark. */
function withoutComment(line: string): string {
  let quote = ''
  for (let at = 0; at < line.length; at += 1) {
    const character = line[at]!
    if (quote === '') {
      if (character === '#') return line.slice(0, at)
      if (character === '"' || character === "'") quote = character
    } else if (character === '\\') at += 1
    else if (character === quote) quote = ''
  }
  return line
}

/** Escape sequences, by the character after the backslash. Unknown sequences stay unchanged. */
const escapes: Readonly<Record<string, string>> = {
  n: '\n',
  t: '\t',
  r: '\r',
  b: '\b',
  s: ' ',
  '"': '"',
  "'": "'",
  '\\': '\\',
}

const isQuoted = (text: string): boolean => text.length > 1 && /^["']/.test(text) && text.endsWith(text[0]!)

function unquoted(text: string): string {
  const inner = isQuoted(text) ? text.slice(1, -1) : text
  return inner.replace(/\\(.)/gs, (sequence, character: string) => escapes[character] ?? sequence)
}
