/** Hides what may be secret in a check: the login and the query of a URL, and the arguments of a command. */
import { isPasswordName } from '../common/untrustedText.ts'
import { covered, joined, sureParts, withParts } from './secretParts.ts'

/** The keys of agents.ini whose value is a check or a command, as a pattern. */
export const commandKey = String.raw`check|on_(?:active|waiting|sick|exit)(?:\.[^\s=:]*)?`

/**
 * The text after `check =` with asterisks for all that the status would not show, character for character. The text may have any
 * mistake, and a password any character. So this looks for what is harmless, and covers the rest.
 */
export function coveredCheck(text: string): string {
  const [command] = /^["']?command\s+(?:[\w/.+-]+(?!\S))?/i.exec(text) ?? []
  if (command !== undefined) return command + covered(text.slice(command.length))
  const [scheme = ''] = /^["']?[a-z]+:?\/\/?/i.exec(text) ?? []
  const rest = text.slice(scheme.length)
  const from = rest.lastIndexOf('@') + 1
  const [place = ''] = /^(?:\[[\da-f:.]*\]|[\w.-]*)(?::\d+(?=[/?]|\s*$))?(?:\/[\w/.-]*)?/i.exec(rest.slice(from)) ?? []
  // That "@" may be part of a query, of an argument, or of a comment.
  if (/[?\s]/.test(rest.slice(0, from))) return scheme + covered(rest)
  const open = withParts(`://${place}`, joined(sureParts(`://${place}`)), covered).slice('://'.length)
  return scheme + covered(rest.slice(0, from)).replace(/\*$/, '@') + open + covered(rest.slice(from + place.length))
}

/** For a line of agents.ini that is shown whole, also one that is commented out. The length of a password is hidden too. */
export function withoutCheckSecrets(line: string): string {
  const [key] = new RegExp(`^[\\s#;]*(?:${commandKey})\\s*[=:\\s]\\s*`, 'i').exec(line) ?? []
  return key === undefined ? line : key + coveredCheck(line.slice(key.length)).replace(/\*[*\s]*/g, '***')
}

/** The passwords among the arguments of a command, as usual programs take them. The longest comes first. */
export function secretsIn(args: readonly string[]): readonly string[] {
  const inWords = (words: readonly string[]): readonly (string | undefined)[] =>
    words.flatMap((word, at) => {
      const before = words[at - 1] ?? ''
      const [, name = '', value] = /^([\w-]+)[=:]\s*(.+)$/s.exec(word) ?? []
      const isOption = /^-[\w-]+$|:$/.test(before) && isPasswordName(before)
      return [
        isOption || /^(-[apPw]|Bearer|Basic)$/.test(before) ? word : undefined,
        isPasswordName(name) ? value : undefined,
        /^-[pP](.+)$/s.exec(word)?.[1],
        /^(-[uU]|--user)$/.test(before) || /^(-u|--user=)/.test(word) ? /[:%](.+)$/s.exec(word)?.[1] : undefined,
        /:\/\/[^:/]*:(.+)@/s.exec(word)?.[1],
        /:\/\/[^?]*\?(.+)$/s.exec(word)?.[1],
      ]
    })
  // An argument may be a command for a shell.
  const all = [args, ...args.map(arg => arg.split(/[\s'"]+/))].flatMap(inWords)
  const isSecret = (one: string | undefined): one is string => one !== undefined && !/^(\d{1,5}|.{0,2})$/.test(one)
  return [...new Set(all.filter(isSecret))].sort((a, b) => b.length - a.length)
}
