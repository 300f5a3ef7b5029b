/** The value of `check` in agents.ini: a TCP port, a URL or a command that shows whether a resource works. */
import { withoutPasswords } from '../common/untrustedText.ts'
import { closestWord, type ProblemText } from './problem.ts'

/** `shown` stands for the check in the status and the log. It has no password, query or argument, which might be secret. */
export type CheckTarget = { readonly shown: string } & (
  | { readonly by: 'tcp'; readonly host: string; readonly port: number }
  | { readonly by: 'http'; readonly url: string }
  | { readonly by: 'command'; readonly program: string; readonly args: readonly string[] }
)

export interface Check {
  readonly target: CheckTarget
  /** After this many passes in a row, the resource works. */
  readonly rise: number
  /** After this many failures in a row, it is broken. */
  readonly fall: number
  readonly timeoutMs: number
  /** Whether the certificate of an https server must be valid. */
  readonly certificate: boolean
}

type Read = { readonly value: CheckTarget } | { readonly bad: ProblemText }

const bad = (text: string, why: string, fix: string): { readonly bad: ProblemText } => ({ bad: { text, why, fix } })

export const checkForms =
  'check = tcp://127.0.0.1:80, check = http://127.0.0.1/health, or check = command PROGRAM ARGUMENTS'

export function readCheck(text: string): Read {
  const [, line] = /^command(?:\s+|$)(.*)$/is.exec(text) ?? []
  if (line !== undefined) return readCommand(line)
  const [, scheme] = /^(tcp|https?):\/\//i.exec(text) ?? []
  if (scheme === undefined) return notACheck(text)
  if (/\s/.test(text))
    return bad(
      'the address of the check has a blank',
      'nothing may follow the address',
      'write each setting on a line of its own, and a blank in a URL as %20',
    )
  return readAddress(text, scheme.toLowerCase())
}

function notACheck(text: string): Read {
  const [first = ''] = /^[a-z]*/i.exec(text)!
  const meant = closestWord(first.toLowerCase(), ['tcp', 'http', 'https', 'command'])
  const rest = text.slice(first.length).replace(meant === 'command' ? /^[:=\s]+/ : /^[:/\s]+/, '')
  const guess = text.startsWith('/')
    ? `command ${text}`
    : meant === undefined
      ? `tcp://${text}`
      : `${meant}${meant === 'command' ? ' ' : '://'}${rest}`
  const isRight = guess !== text && 'value' in readCheck(guess)
  const why = 'a check begins with tcp://, http://, https:// or the word command'
  return bad('not a valid check', why, isRight ? `write check = ${withoutPasswords(guess)}` : `write ${checkForms}`)
}

function readAddress(text: string, scheme: string): Read {
  const isTcp = scheme === 'tcp'
  const [, authority = '', path = ''] = /^\w+:\/\/([^/?#]*)(.*)$/.exec(text) ?? []
  const place = authority.slice(authority.lastIndexOf('@') + 1)
  const form = (host: string): string => `check = ${scheme}://${host}${isTcp ? ':80' : '/health'}`
  if (!place.startsWith('[') && place.split(':').length > 2)
    return bad('an IPv6 address without brackets', 'its colons look like that of a port', `write ${form('[::1]')}`)
  const [, host = '', port] = /^(\[[^\]]*\]|[^:]*)(?::(.*))?$/.exec(place) ?? []
  if (host === '') return bad('the check has no host', 'the host is missing after "//"', `write ${form('127.0.0.1')}`)
  if (port === undefined ? isTcp : !/^\d{1,5}$/.test(port) || Number(port) < 1 || Number(port) > 65_535) {
    const what = port ? `"${port}" is not a port` : 'the check has no port'
    return bad(what, 'a port is a number from 1 to 65535', `write it after the host, as in ${scheme}://${host}:8080`)
  }
  const url = parseUrl(isTcp ? `http://${host}` : text)
  // The parser of URLs would take 127.0.1 for 127.0.0.1, and 010 for 8.
  const isMisread = /^[\d.]+$/.test(host) && url?.hostname !== host
  if (url === undefined || isMisread || !/^(\[.*\]|[\w.-]+)$/.test(url.hostname))
    return bad(
      `"${host}" is not a host`,
      'neither an address nor a host name',
      `write for example ${form('127.0.0.1')}`,
    )
  if (!isTcp) return { value: { by: 'http', url: url.href, shown: `${url.origin}${url.pathname}` } }
  const shown = `tcp://${host}:${port}`
  if (place !== authority || !/^\/?$/.test(path))
    return bad('more than a host and a port after tcp://', 'such a check only connects', `write check = ${shown}`)
  return { value: { by: 'tcp', host: url.hostname.replace(/[[\]]/g, ''), port: Number(port), shown } }
}

function parseUrl(text: string): URL | undefined {
  try {
    const url = new URL(text)
    decodeURIComponent(`${url.username}:${url.password}`) // as a request does
    return url
  } catch {
    return undefined
  }
}

/** One piece of a word: text in single quotes, text in double quotes, a character after a backslash, or any other character. */
const piece = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|([^\s'"\\])/gs
const word = new RegExp(`(?:${piece.source})+`, 'gs')

/** Where the comment after a check begins, or -1. A `#` or `;` between the quotes of an argument begins none. */
export const commentAt = (written: string): number =>
  [...written.matchAll(word)].find(([text]) => /^[#;]/.test(text))?.index ?? -1

function readCommand(line: string): Read {
  const example = 'write for example check = command /usr/bin/pg_isready -q'
  const [open] = line.replace(word, '').trim()
  if (open === '\\') return bad('a backslash ends the command', 'it does not continue the line', 'write one line')
  if (open !== undefined)
    return bad('a quote of the command is not closed', `the closing ${open} is missing`, `add it, or write \\${open}`)
  const words = (line.match(word) ?? []).map(one => [...one.matchAll(piece)])
  const bare = words.map(pieces => pieces.map(([, , , , plain]) => plain ?? ' ').join('')).join(' ')
  const [sign] = /[|<>`]|&&|(?<!\S)&|[;&](?!\S)|\$[\w({]/.exec(bare) ?? []
  if (sign !== undefined)
    return bad(
      `"${sign.replace(/(?<=\$)./, '')}" has no meaning here`,
      'no shell runs the command',
      `write check = command sh -c '...'; or, if the program needs that character, write its argument in quotes`,
    )
  const [program = '', ...args] = words.map(pieces => pieces.map(unquoted).join(''))
  if (program === '') return bad('"command" without a program', 'the program is missing', example)
  if (/^\w+=/.test(program))
    return bad('a variable before the program', 'no shell runs the command', 'write check = command env NAME=VALUE ...')
  if (program.includes('/') && !program.startsWith('/'))
    return bad(`"${program}" is a relative path`, 'Tandem runs programs in the folder /', 'write the whole path')
  return { value: { by: 'command', program, args, shown: program } }
}

const unquoted = ([, single, double, escaped, plain]: RegExpMatchArray): string =>
  single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? plain ?? ''
