/** Formats the commands and comments of a shell script that a person reads before running it. Pure. */
import { shellWord } from '../../common/shellWord.ts'
import { wrap } from '../../system/terminal.ts'

const width = 100

/** Stands for a password, which the script never contains. */
export const placeholder = 'CHANGE_ME'

/** The file in which the script collects the configuration before Pacemaker gets it. */
export const cibFile = 'tandem.xml'

/** Quotes a word for the shell. Of `name=value` only the value is quoted, which is easier to read. */
function quoted(word: string): string {
  const [name = ''] = /^[\w-]+=/.exec(word) ?? []
  return word === name && name !== '' ? word : `${name}${shellWord(word.slice(name.length))}`
}

/** A command. Each further list of words begins a new line. Lines that are too long are continued too. */
export function command(...parts: readonly (readonly string[])[]): string {
  const lines: string[] = []
  for (const words of parts)
    for (const [at, word] of words.map(quoted).entries()) {
      const last = lines.at(-1)
      if (at > 0 && `${last} ${word}`.length <= width - 2) lines[lines.length - 1] = `${last} ${word}`
      else lines.push(last === undefined ? word : `    ${word}`)
    }
  return lines.join(' \\\n')
}

/** A command of pcs that changes `cibFile`. */
export const pcs = (first: readonly string[], ...more: readonly (readonly string[])[]): string =>
  command(['pcs', '-f', cibFile, ...first], ...more)

export const comment = (text: string): string =>
  wrap(text, width - 2)
    .map(line => `# ${line}`)
    .join('\n')

/** A comment about something that Pacemaker does differently, or not at all. */
export const note = (text: string): string => comment(`NOTE: ${text}`)

export const heading = (text: string): string => `\n${`# --- ${text} `.padEnd(width, '-')}`

/** `name=value` for each value that is not undefined. */
export const pairs = (values: Readonly<Record<string, string | number | undefined>>): string[] =>
  Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`))

/** A time in the notation of Pacemaker, rounded up to whole seconds. */
export const time = (ms: number): string => `${Math.ceil(ms / 1000)}s`

/** Returns a function that makes a valid identifier of Pacemaker from a text, and never the same one twice. */
export function newIds(taken: readonly string[]): (text: string) => string {
  const used = new Set(taken)
  return text => {
    const plain = text.replace(/[^A-Za-z0-9_.-]+/g, '-').replace(/^-+|-+$/g, '')
    const base = /^[A-Za-z_]/.test(plain) ? plain : `r-${plain}`
    let id = base
    for (let count = 2; used.has(id); count += 1) id = `${base}-${count}`
    used.add(id)
    return id
  }
}
