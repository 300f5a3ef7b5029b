/** Splits a resource of haresources into its agent and arguments, and reports errors in its notation. */

import { isIpv6 } from '../common/addresses.ts'
import { part, splitWord, type Word } from './lines.ts'
import type { Diagnostics } from './problem.ts'
import { secretParts } from './secretParts.ts'

export interface ResourceWord {
  /** The whole word. */
  readonly word: Word
  readonly agent: Word
  readonly args: readonly Word[]
}

export const addressAgents: readonly string[] = ['IPaddr', 'IPaddr2', 'IPv6addr']

/** Matches an IPv4 address that is written without an agent, which means the agent IPaddr. Heartbeat uses the same pattern. */
export const bareAddress = /^\d[^:]*\.\d[^:]*\.\d[^:]*\.\d/

/** Returns undefined if the word has an error, which has been reported. */
export function readResourceWord(word: Word, diagnostics: Diagnostics): ResourceWord | undefined {
  if (!checkCharacters(word, diagnostics) || !checkBrackets(word, diagnostics)) return undefined
  const ipv6 = readBareIpv6(word)
  if (ipv6) return ipv6
  if (word.text.startsWith('[') || bareAddress.test(word.text)) {
    return { word, agent: { ...word, text: 'IPaddr' }, args: splitArgs(word) }
  }
  const [agent, ...pieces] = splitArgs(word) as [Word, ...Word[]]
  const written = agent.text === 'ocf' ? withWholeAddresses(word, pieces) : pieces
  const args = written.filter(arg => arg.text !== '')
  const empty = written.find(arg => arg.text === '')
  if (empty) {
    const why = 'an empty argument is left out, so the next argument takes its place, as in Heartbeat'
    const fix = 'write the argument, or remove "::"; if a script writes this file, check its variables'
    const at = { ...empty, column: empty.column - 2 }
    diagnostics.warning('HA204', at, { text: `an argument of ${agent.text || 'a resource'} is empty`, why, fix })
  }
  return checkAgentName(agent, word, diagnostics) ? { word, agent, args } : undefined
}

/** Splits at `::`, but not inside the brackets of an IPv6 address. */
export function splitArgs(word: Word): Word[] {
  const opening = /(^|::)\[/.exec(word.text)
  const from = opening ? opening.index + opening[1]!.length : -1
  const closing = from < 0 ? -1 : word.text.indexOf(']', from)
  if (closing < 0) return splitWord(word, '::')
  const before = from > 0 ? splitWord(part(word, 0, from - 2), '::') : []
  const [rest, ...after] = splitWord(part(word, closing + 1), '::') as [Word, ...Word[]]
  return [...before, part(word, from, rest.endColumn - word.column), ...after]
}

/**
 * Each argument of an OCF agent after its name is NAME=VALUE. So a piece without a name goes on with the value before it, as in
 * `destination=fd00:99::/64`, if that value has an IPv6 address there. An empty piece is the end of an address, such as `fd00::`.
 */
function withWholeAddresses(word: Word, pieces: readonly Word[]): readonly Word[] {
  const whole: Word[] = []
  for (const piece of pieces) {
    const before = whole.length > 1 ? whole.at(-1)! : undefined
    const [left, right] = [
      /(?<![\w.])[\da-f:]{0,40}$/i.exec(before?.text.slice(-50) ?? ''),
      /^[\da-f:.]{0,45}(?!\w)/i.exec(piece.text),
    ]
    const goesOn =
      before?.text.includes('=') &&
      !/^[A-Za-z_]\w*=/.test(piece.text) &&
      left &&
      right &&
      isIpv6(`${left[0]}::${right[0]}`)
    if (goesOn) whole[whole.length - 1] = part(word, before!.column - word.column, piece.endColumn - word.column)
    else whole.push(piece)
  }
  return whole
}

function checkBrackets(word: Word, diagnostics: Diagnostics): boolean {
  // The search begins at the last `]`, so that many open brackets do not make it slow.
  const open = /(?:^|::)(\[.*)/.exec(word.text.slice(Math.max(0, word.text.lastIndexOf(']'))))?.[1]
  if (open === undefined) return true
  const at = part(word, word.text.length - open.length)
  const [address = '', ...rest] = open.split('/')
  const fix = `write ${[`${address}]`, ...rest].join('/')}`
  diagnostics.error('HA207', at, { text: 'the bracket is not closed', why: '"]" is missing after the address', fix })
  return false
}

/** `\x2d` and the like are escapes in the names of systemd units. */
const name = /^[A-Za-z0-9_@+](?:[\w.@+-]|\\x[0-9a-f]{2})*$/

function checkAgentName(agent: Word, word: Word, diagnostics: Diagnostics): boolean {
  if (name.test(agent.text)) return true
  const colon = /^([A-Za-z]\w*):([^:].*)$/.exec(word.text)
  const [why, fix] = colon
    ? ['two colons must separate the arguments', `write ${colon[1]}::${colon[2]}`]
    : agent.text.includes('/')
      ? [
          'it is a path, and Tandem needs the name',
          `write ${agent.text.slice(agent.text.lastIndexOf('/') + 1) || 'the name of the script'}`,
        ]
      : ['it contains invalid characters', 'write the name of a script in resource.d or /etc/init.d']
  diagnostics.error('HA211', agent.text ? agent : word, {
    text: `"${agent.text}" is not the name of a resource script`,
    why,
    fix,
  })
  return false
}

function checkCharacters(word: Word, diagnostics: Diagnostics): boolean {
  const variable = /\$\{?\w*\}?|`[^`]*`?/.exec(word.text)
  if (variable) {
    const at = part(word, variable.index, variable.index + variable[0].length)
    const fix = 'write the value; if a script writes this file, check the script'
    const isSecret = secretParts(word.text).some(
      ({ from, to, isSure }) => variable.index < to && (isSure ? from <= variable.index : from < variable.index),
    )
    const text = isSecret ? 'the password has a variable' : `${at.text} is a variable`
    diagnostics.error('HA205', at, { text, why: 'Tandem does not replace variables', fix })
    return false
  }
  const quotes = [...word.text.matchAll(/["']/g)]
  if (quotes[0]) {
    const at = part(word, quotes[0].index, quotes[0].index + 1)
    const why = 'a quote becomes part of the argument'
    const fix = 'remove the quotes; an argument cannot contain blanks'
    if (quotes.length % 2 === 0) diagnostics.warning('HA206', at, { text: 'quotes have no meaning here', why, fix })
    else diagnostics.error('HA206', at, { text: 'an argument cannot contain blanks, even in quotes', why, fix })
    return quotes.length % 2 === 0
  }
  const pattern = /[*?]/.exec(word.text)
  if (pattern) {
    const why = 'Heartbeat replaced a pattern by the names of the files, but Tandem does not'
    diagnostics.warning('HA214', part(word, pattern.index, pattern.index + 1), {
      text: 'a file name pattern has no effect',
      why,
      fix: 'write the name of the file',
    })
  }
  return true
}

/**
 * Reads an IPv6 address without brackets: `2001:db8::10/64`, or `IPaddr2::2001:db8::10/64`. The `::` inside the address does not
 * separate arguments.
 */
export function readBareIpv6(word: Word): ResourceWord | undefined {
  const agent = /^(IPaddr2?|IPv6addr)::/.exec(word.text)?.[1]
  const at = agent === undefined ? word : part(word, agent.length + 2)
  const [address = ''] = at.text.split('/')
  if (!isIpv6(address)) return undefined
  const looksLikeAddress = agent !== undefined || /^::|^[a-f]*\d[0-9a-f]*:|^[0-9a-f]+:[0-9a-f]/i.test(address)
  if (!looksLikeAddress) return undefined
  return { word, agent: agent === undefined ? { ...word, text: 'IPaddr' } : part(word, 0, agent.length), args: [at] }
}
