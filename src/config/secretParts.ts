/**
 * Finds what may be secret in a resource, or in the arguments of a program. Some places say so, such as `password=` or the login of
 * a URL. The meaning of other arguments is unknown to Tandem, so they count as secret unless they look harmless.
 */
import { isIpv6 } from '../common/addresses.ts'
import { isPasswordName } from '../common/untrustedText.ts'

export interface SecretPart {
  readonly from: number
  readonly to: number
  /** Its place says that it is a secret. */
  readonly isSure: boolean
}

export const hiddenMark = '***'

const sure = (from: number, to: number): SecretPart => ({ from, to, isSure: true })

/** `isPasswordName` cannot learn more names, because the hash by which nodes compare their fence lines depends on it. */
export const isSecretName = (name: string): boolean =>
  isPasswordName(name) || /(key|(^|[_-])(auth|authorization|creds?|credentials?|pin|pw|psk|bearer))$/i.test(name)

/** The parts whose place says that they are secret. A password reaches to the end, because it may contain `::` itself. */
export function sureParts(word: string): readonly SecretPart[] {
  const parts = [...word.matchAll(/[0-9a-f]{48,}/gi)].map(({ index, 0: key }) => sure(index, index + key.length))
  const names = /(?<![\w-])([\w-]+)=(?!@\/)/g
  for (let found = names.exec(word); found !== null; found = names.exec(word)) {
    const [name, from] = [found[1]!, names.lastIndex]
    if (isPasswordName(name)) return [...parts, sure(from, word.length), ...urlParts(word)]
    // mount.cifs also takes `user=NAME%PASSWORD`.
    const isUser = /^user(name)?$/.test(name)
    if (!isUser && !(isSecretName(name) && !/^\/[a-z]+\//.test(word.slice(from, from + 32)))) continue
    const to = endOfValue(word, from)
    const percent = word.slice(from, to).indexOf('%')
    if (!isUser || percent >= 0) parts.push(sure(isUser ? from + percent + 1 : from, to))
    names.lastIndex = to
  }
  return [...parts, ...urlParts(word)]
}

function endOfValue(word: string, from: number): number {
  const end = /::|,|$/g
  end.lastIndex = from
  return end.exec(word)!.index
}

/** The login, the query, and the pieces of the path that look like tokens. */
function urlParts(word: string): readonly SecretPart[] {
  const scheme = word.indexOf('://')
  if (scheme < 0) {
    const login = /(?:^|::|=)[\w.-]+:([^:@/][^@]*)@/.exec(word.slice(0, word.lastIndexOf('@') + 1))
    const end = login ? login.index + login[0].length - 1 : 0
    return login && !login[1]!.includes('::') ? [sure(end - login[1]!.length, end)] : []
  }
  // A password reaches to the last `@`, because people write `@` and `/` in it without `%`.
  const end = word.lastIndexOf('@')
  const user = end < 0 ? null : /:\/\/[^:/[]*:/.exec(word.slice(0, end))
  const [, token] = /^([^/?#:]+)@/.exec(word.slice(scheme + 3)) ?? []
  const login = user
    ? [sure(user.index + user[0].length, end)]
    : token !== undefined && !isShort(token)
      ? [{ from: scheme + 3, to: scheme + 3 + token.length, isSure: false }]
      : []
  const mark = word.indexOf('?', scheme)
  const query = mark >= 0 && mark < word.length - 1 ? [sure(mark + 1, word.length)] : []
  const tokens = [...word.slice(scheme + 3).matchAll(/(?<=[/#])[^/?#:]{8,}/g)].flatMap(({ index, 0: text }) =>
    isPlain(text) ? [] : { from: scheme + 3 + index, to: scheme + 3 + index + text.length, isSure: false },
  )
  return [...login, ...query, ...tokens]
}

/** Such as `web`, `Shop`, `r0`, `nvme0n1`, `ORCL` or `8080`. */
const plainPiece = /^(\p{Lu}?[\p{Ll}\p{Lo}]{0,20}|[A-Z]{1,5})(\d{1,5}([a-z]\d{1,3}){0,2}[a-z]{0,1})?$/u

/** Such as `WebServer`, `myApp`, `MariaDB`, `VolGroup00`, `enx00e04c680001`, or `*` for all. */
const otherPiece = /^([A-Z]?[a-z]{2,20}([A-Z][a-z]{2,20}){0,3}([A-Z]{2,3})?\d{0,3}|enx[\da-f]{12}|\*)$/
const uuid = /^(PART)?UUID=[\da-f-]+$/i

/** Whether the text is built like a name or an address, and not like a password. */
export const isPlain = (text: string): boolean =>
  isIpv6(text.replace(/^\[/, '').split(/[\]/%]/)[0]!) ||
  uuid.test(text) ||
  (!/secret|passw/i.test(text) &&
    text.split(/[._@:/,+%=-]/).every(piece => piece === hiddenMark || plainPiece.test(piece) || otherPiece.test(piece)))

/** Too short for a password. */
const isShort = (text: string): boolean => text.length <= 5 && isPlain(text)

/** A number, an option, an interface, or the name of a host, a unit or a mailbox. Any other word may be a password. */
const isHarmless = (text: string): boolean =>
  isShort(text) || (isPlain(text) && /^(-|[\d,:-]+$|(en[ops]|eth|bond|vlan)\d)|[./[]|:.*:/.test(text))

/** @param before the argument before this one. */
function argumentParts(arg: string, before: string, isName: boolean): readonly SecretPart[] {
  const from = (at: number, isSure: boolean): readonly SecretPart[] => [{ from: at, to: arg.length, isSure }]
  // A number, a path, or a variable that a template has left.
  if (arg.length <= 2 || /^(\d{1,5}$|@?\/|\$\{?[A-Z_]+\}?(\/|$))/.test(arg)) return []
  const isOption = /^--?[a-z][\w-]*$/i.test(before)
  if (/^(-[apPw]|Bearer|Basic)$/.test(before) || ((isOption || before.endsWith(':')) && isSecretName(before)))
    return from(0, true)
  if (/^-[pP](?!\d{1,5}$)/.test(arg)) return from(2, true)
  if (/^--[a-z-]+$/.test(arg)) return []
  const [setting, name = ''] = /^([\w.-]+)=(?!=|$)/.exec(arg) ?? []
  const at = setting !== undefined && (isPlain(name) || /^[A-Za-z_-]+$/.test(name)) ? setting.length : 0
  const value = arg.slice(at)
  if (/^(@?\/|[a-z][a-z\d+]*:\/\/)/i.test(value)) return []
  return (at > 0 || isName || isOption ? isPlain(value) : isHarmless(value)) ? [] : from(at, false)
}

/** How many arguments of an agent have a meaning that Tandem knows. */
const knownArguments = new Map<string, number>(
  Object.entries({
    1: 'ocf systemd healthy notify keep mysqlrole mysqlwait LVM Xinetd apache db2 IPsrcaddr LinuxSCSI SendArp ldirectord',
    2: 'nagios naemon webui MailTo Raid1 ServeRAID ICP Delay',
    3: 'portblock ids',
    4: 'Filesystem',
    1000: 'drbddisk drbdupper AudibleAlarm IPaddr IPaddr2 IPv6addr',
  }).flatMap(([count, agents]) => agents.split(' ').map(agent => [agent, Number(count)] as const)),
)

/** The secret parts of a word of haresources, in their order and apart from each other. The word may have any mistake. */
export function secretParts(word: string): readonly SecretPart[] {
  if (!/[:=]|[0-9a-f]{48}/i.test(word) || isIpv6(word.replace(/^\[/, '').split(/[\]/%]/)[0]!)) return []
  const pieces = [...word.matchAll(/(?:\[[\da-f:.]*\]|[^:]|:(?!:))+|::/gi)].filter(([text]) => text !== '::')
  const known = knownArguments.get(pieces[0]?.[0] ?? '') ?? 0
  const certain = sureParts(word)
  const guessed = pieces.flatMap(({ index, 0: text }, nth) => {
    // After the agent, one colon may stand in place of two.
    const at = nth === 0 ? text.indexOf(':') + 1 : 0
    if (nth === 0 ? at === 0 || /^ocf:|:\/\//.test(text) : nth <= known) return []
    // The first argument of a script usually says which of several it is.
    const parts = argumentParts(text.slice(at), pieces[nth - 1]?.[0] ?? '', nth <= 1)
    return parts.map(part => ({ ...part, from: part.from + index + at, to: part.to + index + at }))
  })
  // What stands before `password=` stays readable.
  const lastSure = certain.find(({ to }) => to === word.length)?.from ?? Number.POSITIVE_INFINITY
  const isAroundSure = ({ from, to }: SecretPart): boolean =>
    from < lastSure && lastSure <= to && /^[\w&,;=.-]*=$/.test(word.slice(from, lastSure))
  return joined([...certain, ...guessed.filter(part => !isAroundSure(part))])
}

/** The secret parts of each argument of a program. */
export const argumentsParts = (args: readonly string[]): readonly (readonly SecretPart[])[] =>
  args.map((arg, at) => joined([...sureParts(arg), ...argumentParts(arg, args[at - 1] ?? '', false)]))

export function joined(parts: readonly SecretPart[]): readonly SecretPart[] {
  const all: SecretPart[] = []
  for (const part of parts.toSorted((a, b) => a.from - b.from)) {
    const last = all.at(-1)
    if (last === undefined || part.from > last.to) all.push(part)
    else all[all.length - 1] = { from: last.from, to: Math.max(last.to, part.to), isSure: last.isSure || part.isSure }
  }
  return all
}

export function withParts(word: string, parts: readonly SecretPart[], instead: (secret: string) => string): string {
  const ends = [0, ...parts.map(({ to }) => to)]
  const texts = parts.map(({ from, to }, at) => word.slice(ends[at], from) + instead(word.slice(from, to)))
  return texts.join('') + word.slice(ends.at(-1))
}

/** For a line of a file that is quoted: the columns stay. */
export const covered = (text: string): string => text.replace(/\S/g, '*')

/** A resource, or a group that is named after one, for people: `db::password=***`. */
export const shownName = (name: string): string => withParts(name, secretParts(name), () => hiddenMark)

/** A URL, or `NAME=VALUE`, in which only what is certainly or probably a secret is hidden. */
export const shownValue = (text: string, mark = hiddenMark): string =>
  withParts(text, joined(sureParts(text)), () => mark)

/** A program of ha.cf for people. As with a check, its arguments are left out. */
export const shownCommand = (program: string, args: readonly string[]): string =>
  args.length === 0 ? program : `${program} ...`
