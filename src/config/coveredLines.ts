/** Lines of the configuration files that are quoted, with an asterisk for each character of a secret. A line may have any mistake. */
import { isPasswordName, withoutKeys } from '../common/untrustedText.ts'
import { covered, hiddenMark, joined, secretParts, sureParts, withParts } from './secretParts.ts'
import { programAt } from './writtenSecrets.ts'

const coverName = (word: string): string => withParts(word, secretParts(word), covered)

/** A line of haresources. */
export const coverResources = (line: string): string => coverPasswords(line.replace(/[^\s#]\S*/g, coverName))

/** The name of a section in a line of agents.ini. */
export const coverSection = (line: string): string =>
  line.replace(/^([\s#;]*\[\s*)(\S+)/, (_, opening: string, rest: string) => {
    const end = rest.includes(']') ? rest.lastIndexOf(']') : rest.length
    return opening + coverName(rest.slice(0, end)) + rest.slice(end)
  })

/** A line of ha.cf. The arguments of a program are covered, and in `stonith_host HOST TYPE ...` all words after TYPE. */
export function coverSettings(line: string): string {
  const [comment = ''] = /^[\s#]*/.exec(line) ?? []
  const rest = line.slice(comment.length)
  const words = rest.match(/\S+/g) ?? []
  const last = (/^stonith_host$/i.test(words[0] ?? '') ? 2 : programAt(words)) ?? words.length
  let nth = 0
  const cover = (word: string): string =>
    nth++ > last ? covered(word) : withParts(word, joined(sureParts(word)), covered)
  return comment + coverPasswords(rest.replace(/\S+/g, cover))
}

/** The loose words after `password=` are covered too, because the operator might have typed a blank in or before the password. */
function coverPasswords(line: string): string {
  let isPassword = false
  return withoutKeys(line).replace(/\S+/g, word => {
    const [name = word, value = ''] = word.split('=')
    if (isPasswordName(name)) isPassword = !value.startsWith('@/')
    else if (word === '+' || (name !== '' && value !== '')) isPassword = false
    else if (isPassword && word !== '=') return covered(word)
    return word
  })
}

/** Where columns do not matter, the length of a secret is hidden too. */
export const withoutLengths = (line: string): string => line.replace(/\*(?:[*\s]*\*)?/g, hiddenMark)
