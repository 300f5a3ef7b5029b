/** Finds what makes a line of ha.cf, haresources or authkeys mean something else than it seems to. No message quotes a secret. */
import { isPasswordName } from '../common/untrustedText.ts'
import { codeOf, oddCharacterIn, perhapsMeant, sayOdd, withoutMeant } from './characters.ts'
import type { Word } from './lines.ts'
import { type Diagnostics, rangeOf } from './problem.ts'

/**
 * Reports the first word with a typographic or invisible character. Typographic spaces separate words, as they seem to.
 *
 * @param words those words of the line that have an effect.
 * @param isFreeText whether the word is a path, an argument or the like. Such a character may be meant there, and gets a warning.
 */
export function checkCharacters(
  line: string,
  words: readonly Word[],
  diagnostics: Diagnostics,
  isFreeText: (word: Word, index: number) => boolean,
): void {
  if (!/[^\t -~]/.test(line)) return
  for (const [index, word] of words.entries()) {
    const odd = oddCharacterIn(word.text)
    const wrong = odd && isFreeText(word, index) ? oddCharacterIn(withoutMeant(word.text)) : odd
    if (wrong) return diagnostics.doubt('HA007', word, sayOdd(wrong, 'the word'))
    if (odd) diagnostics.warning('HA007', word, perhapsMeant(sayOdd(odd, 'the word')))
    const next = words[index + 1]
    const gap = next && line.slice(word.endColumn - 1, next.column - 1)
    if (next && /^\ufeff+$/.test(gap!)) {
      const message = { ...sayOdd(oddCharacterIn(gap!)!, 'the word'), why: 'it divides the word in two' }
      return diagnostics.doubt('HA007', rangeOf(word, next), message)
    }
  }
}

/** Some editors begin a new line at these characters of Unicode. So what follows may look like a setting, and be a comment. */
export function checkLineSeparators(line: string, number: number, diagnostics: Diagnostics): void {
  const found = /[\u2028\u2029]/.exec(line)
  if (found === null || !/^\s*[^\s#]/.test(line.slice(found.index))) return
  diagnostics.doubt(
    'HA008',
    { line: number, column: found.index + 1, endColumn: line.length + 1 },
    {
      text: `an invisible character (${codeOf(found[0])}) may be meant as a line end`,
      why: 'it does not end the line',
      fix: 'write an ordinary line end in its place, or a blank',
    },
  )
}

/**
 * Reports a `#` that may be meant as a part of `word`, but starts a comment.
 *
 * @param word the last word of the line. Only for words that could contain a `#`, such as paths and arguments.
 */
export function checkHash(line: string, word: Word, diagnostics: Diagnostics): void {
  const [touching] = /^#\S*/.exec(line.slice(word.endColumn - 1)) ?? []
  if (touching === undefined) return
  const name = /(?:^|::)([\w-]+)=(?!@\/)/.exec(word.text.slice(word.text.lastIndexOf('::') + 1).replace(/^:/, ''))?.[1]
  const isPassword = name !== undefined && isPasswordName(name)
  if (touching === '#' && !isPassword) return
  const isFence = /^\s*fence\s/i.test(line)
  const instead =
    isPassword && isFence
      ? `put the password into a file, and write ${name}=@/FILE`
      : `use a ${isPassword ? 'password' : 'value'} without "#"`
  diagnostics.doubt(
    'HA010',
    { ...word, endColumn: word.endColumn + touching.length },
    {
      text: `a "#" in the ${isPassword ? 'password' : 'word'} starts a comment`,
      why: 'the "#" and the rest of the line are not read',
      fix: `${instead}; or, if a comment is meant, write a blank before the "#"`,
    },
  )
}
