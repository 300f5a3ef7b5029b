/** Names characters that cannot be seen or that look like others. Word processors, mails and web pages put them into text. */
import type { ProblemText } from './problem.ts'

export interface OddCharacter {
  /** Its place in the text. */
  readonly index: number
  readonly character: string
  readonly kind: 'quote' | 'dash' | 'blank' | 'invisible' | 'lookalike' | 'encoding'
  /** Such as `an en dash (U+2013)`. */
  readonly name: string
  /** What to do, such as `write - in its place`. */
  readonly fix: string
}

/** Cyrillic and Greek letters that have the shape of Latin ones. */
const twins = '[аеорсухіјѕАВЕКМНОРСТХοΑΒΕΖΗΙΚΜΝΟΡΤΥΧ]'
const amongLatin = new RegExp(`(?<=[a-zA-Z])${twins}|${twins}(?=[a-zA-Z])`)

/** The first row that matches counts. */
const kinds: readonly (readonly [RegExp, OddCharacter['kind'], name: string, fix: string])[] = [
  [/\ufffd/, 'encoding', 'a byte that is not UTF-8', 'save the file as UTF-8, and type the character again'],
  [/\0/, 'encoding', 'a zero byte', 'save the whole file as UTF-8, not as UTF-16, and remove what cannot be read'],
  [
    /[\u201c\u201d\u201e\u201f\u00ab\u00bb\u2033\uff02]/,
    'quote',
    'a typographic quote',
    'write " in its place, or remove it',
  ],
  [
    /[\u2018\u2019\u201a\u201b\u2039\u203a\u2032\u00b4\uff07]/,
    'quote',
    'a typographic quote',
    "write ' in its place, or remove it",
  ],
  [/\u2013/, 'dash', 'an en dash', 'write - in its place, or -- before a long option'],
  [/\u2014/, 'dash', 'an em dash', 'write - in its place, or -- before a long option'],
  [/\u2212/, 'dash', 'a typographic minus sign', 'write - in its place'],
  [/[\u2010-\u2015\ufe58\ufe63\uff0d]/, 'dash', 'a typographic dash', 'write - in its place'],
  [/[\u00a0\u2007\u202f]/, 'blank', 'a non-breaking space', 'write an ordinary blank in its place, or remove it'],
  [/(?! )\p{Z}/u, 'blank', 'a typographic space', 'write an ordinary blank in its place, or remove it'],
  [/\u200b/, 'invisible', 'an invisible zero-width space', 'remove it, or type the word again'],
  [/\u00ad/, 'invisible', 'an invisible soft hyphen', 'remove it, or type the word again'],
  [/\ufeff/, 'invisible', 'an invisible byte order mark', 'remove it, or type the word again'],
  [/(?!\t)\p{Cc}/u, 'invisible', 'an invisible control character', 'remove it, or type the word again'],
  [/\p{DI}/u, 'invisible', 'an invisible character', 'remove it, or type the word again'],
  [/\u2026/, 'lookalike', 'a typographic ellipsis', 'write the whole text, or three dots'],
  [/[\uff01-\uff5e]/, 'lookalike', 'a full-width character', 'type it again as an ASCII character'],
  [/[\u2044\u2215\u2236]/, 'lookalike', 'a mathematical sign', 'write / or : in its place'],
  [/[\ufb00-\ufb06]/, 'lookalike', 'a ligature', 'type its letters one by one'],
  [amongLatin, 'lookalike', 'a Cyrillic or Greek letter among Latin ones', 'type the word again'],
]

const anyOdd = new RegExp(kinds.map(([{ source }]) => `(${source})`).join('|'), 'u')

/** The first such character. Letters of other languages, such as ü, are not odd. */
export function oddCharacterIn(text: string): OddCharacter | undefined {
  const found = /[^\t -~]/.test(text) ? anyOdd.exec(text) : null
  if (found === null) return undefined
  const [character] = found
  const [, kind, name, fix] = kinds[found.indexOf(character, 1) - 1]!
  const more = character === '\ufffd' ? 'as in Latin-1 or Windows-1252' : codeOf(character)
  return { index: found.index, character, kind, name: `${name} (${more})`, fix }
}

/**
 * The text without the characters that a name may really have, such as the dash of `/srv/Büro–Nord`: those that can be seen, and
 * the joiners of Persian words and of emoji. At the beginning of a value they are the work of a word processor: `–v`, `name=“web”`.
 */
export const withoutMeant = (text: string): string =>
  text.replace(/(?<!^|^["'-]|=|::)(?!(?<=\s)\S\w)[^ -~]/gu, one =>
    /\u200c|\u200d|\ufe0f/.test(one) || ['quote', 'dash', 'lookalike'].includes(oddCharacterIn(one)?.kind ?? '')
      ? ''
      : one,
  )

/** For a character that `withoutMeant` removes. */
export const perhapsMeant = (said: ProblemText): ProblemText => ({ ...said, fix: `if it is not meant, ${said.fix}` })

export const codeOf = (character: string): string =>
  `U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}`

const whys: Readonly<Record<OddCharacter['kind'], string>> = {
  quote: 'it does not quote, but counts as a letter',
  dash: 'it looks like -, but is another character',
  blank: 'it looks like a blank, but is another character',
  invisible: 'it cannot be seen, but counts as a letter',
  lookalike: 'it looks like ASCII, but is another character',
  encoding: 'the encoding is not UTF-8, so the character cannot be read',
}

/** @param holder what contains the character, such as `the password`. */
export const sayOdd = ({ kind, name, fix }: OddCharacter, holder: string): ProblemText => ({
  text: `${holder} contains ${name}`,
  why: whys[kind],
  fix,
})
