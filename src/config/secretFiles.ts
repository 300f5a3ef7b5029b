/** Which of the files in /etc/ha.d only root may read, because of what they say. The files may have any mistake, so no parser is asked. */
import { withoutSecrets } from '../common/secretText.ts'
import { commandKey, secretsIn } from './checkSecrets.ts'
import { argumentsParts, isPlain, secretParts, sureParts } from './secretParts.ts'
import { linesOf } from './text.ts'
import { programAt } from './writtenSecrets.ts'

/** A plain first argument says what to work on. */
const hasSecretArguments = (args: readonly string[]): boolean =>
  secretsIn(args).length > 0 ||
  argumentsParts(args).some((parts, at) => parts.length > 0 && !(at === 0 && isPlain(args[0]!)))

const command = new RegExp(`^(?:${commandKey})\\s*[=:]\\s*["']?command\\s+\\S+(.*)`, 'i')

/** What Tandem hides in its messages because of the place of a word in this kind of file. */
const byFile: Readonly<Record<string, (words: readonly string[]) => boolean>> = {
  'ha.cf': words =>
    (words[0] === 'stonith_host' && words.length > 5) ||
    hasSecretArguments(words.slice((programAt(words) ?? words.length) + 1)),
  haresources: words => words.some(word => secretParts(word).length > 0),
  'agents.ini': words =>
    hasSecretArguments(command.exec(words.join(' '))?.[1]?.match(/\S+/g) ?? []) ||
    (words[0]!.startsWith('[') && secretParts(words.join('').replace(/^\[|\]$/g, '')).length > 0),
}

export const filesWithSettings: readonly string[] = Object.keys(byFile)

/** A comment counts too if it has a password, as an old line does. @param name of the file, without its folder. */
export const hasSecrets = (name: string, text: string): boolean =>
  Object.hasOwn(byFile, name) &&
  linesOf(text.replace(/\\\r?\n/g, ' ')).some(line => {
    const setting = line.replace(/^[\s#;]+/, '')
    const words = setting.match(/\S+/g) ?? []
    if (words.some(word => sureParts(word).length > 0)) return true
    const isHidden = withoutSecrets(setting) !== setting
    if (!/^\s*[#;]/.test(line)) return words.length > 0 && (isHidden || byFile[name]!(words))
    // Other comments are sentences, or examples with "..." for a password.
    if (words[0] === 'stonith_host') return byFile[name]!(words)
    return isHidden && /^([\w.]+\s*=(?!\s*"\.{3}")|(respawn|alert program)\s)/.test(setting)
  })

/** The mode that such a file may have at most. */
export const modeFor = (name: string, text: string, mode = 0o644): number =>
  hasSecrets(name, text) ? mode & 0o700 : mode
