/** The value of `check` in agents.ini: a TCP port, a URL or a command that shows whether a resource works. */
import { isIpv4 } from '../common/addresses.ts'
import { unlessThrows } from '../common/unlessThrows.ts'
import { withoutCheckSecrets } from './checkSecrets.ts'
import { closestWord, type ProblemText } from './problem.ts'
import { shownValue } from './secretParts.ts'

/** `shown` stands for the check in the status and the log. It has no password, query or argument, which might be secret. */
export type CheckTarget = { readonly shown: string } & (
  | { readonly by: 'tcp'; readonly host: string; readonly port: number }
  | { readonly by: 'http'; readonly url: string }
  | { readonly by: 'command'; readonly program: string; readonly args: readonly string[] }
)

export type CheckCommand = Extract<CheckTarget, { by: 'command' }>

export interface Check {
  readonly target: CheckTarget
  /** After this many passes in a row, the resource works. */
  readonly rise: number
  /** After this many failures in a row, it is broken. */
  readonly fall: number
  readonly timeoutMs: number
  /** Whether the certificate of an https server must be valid. */
  readonly certificate: boolean
  /** The values of `check_host`, `check_status`, `check_text` and `check_user`. */
  readonly host?: string
  readonly status?: string
  readonly text?: string
  readonly user?: string
}

/** The check can run, but perhaps not as it was meant. `isSure`: it is very unlikely to be meant so. */
export type Misreading = ProblemText & { readonly isSure: boolean }

/** No text of a problem has a part of the check that may be secret. */
type Read<T = CheckTarget> =
  { readonly value: T; readonly misread?: Misreading | undefined } | { readonly bad: ProblemText }

const bad = (text: string, why: string, fix: string): { readonly bad: ProblemText } => ({ bad: { text, why, fix } })

export const checkForms =
  'check = tcp://127.0.0.1:80, check = http://127.0.0.1/health, or check = command PROGRAM ARGUMENTS'

export const isStatusList = (text: string): boolean => text.split(',').every(one => /^\s*[1-5](\d\d|xx)\s*$/i.test(one))

export const readStatuses = (text: string): Read<string> =>
  isStatusList(text)
    ? { value: text }
    : bad(
        `"${text}" is not a status`,
        'a status has three digits, and commas separate several',
        'write 200, 2xx or 200,401',
      )

export const readHostName = (text: string): Read<string> =>
  /^(\w[\w.-]*|\[[\da-f:.]+\])(:\d{1,5})?$/i.test(text)
    ? { value: text }
    : bad(
        'not a host name',
        'it has only letters from a to z, digits, dots and dashes',
        'write for example check_host = www.example.com',
      )

export const readUser = (text: string): Read<string> =>
  /^\w[\w.@\\$-]*$/.test(text)
    ? { value: text }
    : bad('not the name of a user', 'it is one word, without a group', 'write for example check_user = postgres')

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
  return bad(
    'not a valid check',
    why,
    isRight ? `write ${withoutCheckSecrets(`check = ${guess}`)}` : `write ${checkForms}`,
  )
}

const loginFix = 'in a user name or password, write / as %2F, ? as %3F, # as %23, \\ as %5C and % as %25'

/** The host ends at the first of these characters, even if that was meant as part of a password. */
function readAddress(text: string, scheme: string): Read {
  const read = readPlace(text, scheme)
  const [, authority = '', path = ''] = /^\w+:\/\/([^/?#\\]*)(.*)$/.exec(text) ?? []
  const host = authority.replace(/^.*@|:\d*$/g, '')
  const isHost = isIpv4(host) || host === 'localhost' || /^\[[\da-f:.]+\]$/i.test(host)
  if (!/@./.test(path) || (isHost && 'value' in read) || (!authority.includes(':') && path[0] !== '\\')) return read
  const misread = {
    text: 'it is not clear where the host of the check begins',
    why: 'a special character ends the login, so what follows the "@" is not taken for the host',
    fix: `${loginFix}; if there is no login, write @ as %40`,
  }
  if ('bad' in read) return { bad: misread }
  const meant = path.slice(path.lastIndexOf('@') + 1)
  const isSure = /^(localhost\b|\[|\d+(\.\d+){3}|[\w.-]+:\d)/.test(meant) || /[^/]@[\w.-]+\//.test(path)
  const shown = `${scheme}://***${path.includes('?') ? '' : `@${meant.replace(/#.*/, '')}`}`
  return { value: { ...read.value, shown }, misread: { ...misread, isSure } }
}

function readPlace(text: string, scheme: string): Read {
  const isTcp = scheme === 'tcp'
  const [, authority = '', path = ''] = /^\w+:\/\/([^/?#]*)(.*)$/.exec(text) ?? []
  const place = authority.slice(authority.lastIndexOf('@') + 1)
  const form = (host: string): string => `check = ${scheme}://${host}${isTcp ? ':80' : '/health'}`
  if (!place.startsWith('[') && place.split(':').length > 2)
    return bad('an IPv6 address without brackets', 'its colons look like that of a port', `write ${form('[::1]')}`)
  const [, host = '', port] = /^(\[[^\]]*\]|[^:]*)(?::(.*))?$/.exec(place) ?? []
  if (host === '') return bad('the check has no host', 'the host is missing after "//"', `write ${form('127.0.0.1')}`)
  if (port === undefined ? isTcp : !/^\d{1,5}$/.test(port) || Number(port) < 1 || Number(port) > 65_535) {
    const what = !port
      ? 'the check has no port'
      : `${/^\d{1,6}$/.test(port) ? `"${port}"` : 'what follows ":"'} is not a port`
    return bad(what, 'a port is a number from 1 to 65535', `write it after the host, as in ${scheme}://${host}:8080`)
  }
  if (!isTcp && !isDecodable(authority.slice(0, -place.length)))
    return bad('the login of the check has a "%"', 'in a URL it begins the code of a character', loginFix)
  const url = parseUrl(isTcp ? `http://${host}` : text)
  // The parser of URLs would take 127.0.1 for 127.0.0.1, and 010 for 8.
  const isMisread = /^[\d.]+$/.test(host) && url?.hostname !== host
  if (url === undefined || isMisread || !/^(\[.*\]|[\w.-]+)$/.test(url.hostname))
    return bad(
      `"${host}" is not a host`,
      'neither an address nor a host name',
      `write for example ${form('127.0.0.1')}`,
    )
  if (!isTcp) return { value: { by: 'http', url: url.href, shown: shownValue(`${url.origin}${url.pathname}`) } }
  const shown = `tcp://${host}:${port}`
  if (place !== authority || !/^\/?$/.test(path))
    return bad('more than a host and a port after tcp://', 'such a check only connects', `write check = ${shown}`)
  return { value: { by: 'tcp', host: url.hostname.replace(/[[\]]/g, ''), port: Number(port), shown } }
}

const parseUrl = (text: string): URL | undefined => (URL.canParse(text) ? new URL(text) : undefined)

const isDecodable = (login: string): boolean => unlessThrows(() => decodeURIComponent(login)) !== undefined

/** One piece of a word: text in single quotes, text in double quotes, a character after a backslash, or other characters. */
const piece = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|([^\s'"\\]+)/gs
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
  // Quotes around the whole command make its arguments part of the program.
  const shown = program.replace(program.startsWith('/') ? /(?:\s(?!\w[\w.-]*\/)|[:=?]).*/s : /[\s:=?].*/s, '...')
  if (program.includes('/') && !program.startsWith('/'))
    return bad(`"${shown}" is a relative path`, 'Tandem runs programs in the folder /', 'write the whole path')
  return { value: { by: 'command', program, args, shown }, misread: unexpanded(program, words.slice(1)) }
}

/** These take patterns, so one that no shell has expanded may be what they need. */
const takesPatterns = /(^|\/)([efpz]?grep|find|pkill|rg|systemctl|check_\w+)$/

/** These replace variables themselves. */
const takesCode = /(^|\/)((ba|da|k|z|s)?sh|su|runuser|perl|awk|php)$/

/** Finds what a shell would replace, and the program gets as it is: patterns, `~`, and variables between double quotes. */
function unexpanded(program: string, args: readonly (readonly RegExpMatchArray[])[]): Misreading | undefined {
  const isShell = [program, ...args.map(pieces => pieces.map(unquoted).join(''))].some(one => takesCode.test(one))
  const found = args.flatMap(pieces => {
    const bare = pieces.map(([, , , , plain]) => plain ?? '_').join('')
    const quoted = pieces.map(([, , double = '']) => double.replace(/\\./g, '')).join(' ')
    const isPath = /^[/~]/.test(unquoted(pieces[0]!)) && !bare.includes('=')
    const [pattern] = (bare.includes('://') ? null : /^~(?=[\w-]*(\/|$))|\*|\{(?=[^{},]*,[^{}]*\})/.exec(bare)) ?? []
    const [weak] =
      (isPath ? /\?|\[(?=[^[]+\])/.exec(bare) : null) ?? (isShell ? null : /\$(?=[\w({])|`/.exec(quoted)) ?? []
    const sign = pattern ?? weak
    if (sign === undefined) return []
    return { sign, isSure: sign === '~' || (isPath && /[*?[{]/.test(sign) && !takesPatterns.test(program)) }
  })
  const first = found.find(({ isSure }) => isSure) ?? found[0]
  return (
    first && {
      text: `"${first.sign}" is not expanded`,
      why: 'no shell runs the command, so the program gets this character as it is',
      fix: `write check = command sh -c '...'; or, if the program needs that character, write its argument in single quotes`,
      isSure: first.isSure,
    }
  )
}

const unquoted = ([, single, double, escaped, plain]: RegExpMatchArray): string =>
  single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? plain ?? ''
