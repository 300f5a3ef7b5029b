/** The short names that agents.ini gives to resources. They are only for people: nothing is stored or compared under them. */
import type { Operations } from './operations.ts'

/** The short name by the resource as written in haresources. */
export type ShortNames = ReadonlyMap<string, string>

export const shortNamesOf = (operations: ReadonlyMap<string, Operations>): ShortNames =>
  new Map([...operations].flatMap(([resource, { shortName }]) => (shortName ? [[resource, shortName] as const] : [])))

/** Matches something to type or to write, up to the end of its clause; or else one word without the punctuation around it. */
const pieces = /(?<!\S)(?:type\b[^;:]{0,300}:|write |tandem )[^;]*|[^\s(](?:\S*[^\s:;,)])?/g

/**
 * Puts the short names into a sentence, but not into its commands. A resource without arguments, such as `nginx`, may also be a word
 * of a program's message, so it is replaced only at the beginning of a clause.
 */
export function withShortNames(text: string, names: ShortNames | undefined): string {
  if (names === undefined || names.size === 0) return text
  return text.replace(pieces, (word: string, at: number) => {
    const name = names.get(word)
    return name !== undefined && (word.includes('::') || /(^|[:;] |^Running |\()$/.test(text.slice(0, at)))
      ? name
      : word
  })
}
