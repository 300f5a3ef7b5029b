/** Finds the value in a line of agents.ini, between quotes or before a comment, and says if it is in doubt. */
import { oddCharacterIn, sayOdd, withoutMeant } from './characters.ts'
import { commentAt } from './check.ts'
import type { Code, ProblemText } from './problem.ts'

export interface WrittenValue {
  /** Without quotes and comment. */
  readonly text: string
  /** The quotation mark around it. Empty if there is none. */
  readonly quote: string
  /** The comment after the value, beginning with `#` or `;`. Empty if there is none. */
  readonly comment: string
}

/** Splits a line at the first `#` or `;` that is at its start or follows a blank. */
export function splitComment(text: string): { readonly content: string; readonly comment: string } {
  const at = text.search(/(?<!\S)[#;]/)
  return at < 0
    ? { content: text.trimEnd(), comment: '' }
    : { content: text.slice(0, at).trimEnd(), comment: text.slice(at) }
}

/** @param written all that follows the `=`, without blanks at the start. */
export function readValue(written: string): WrittenValue {
  const end = closingQuote(written)
  if (end !== undefined)
    return { text: written.slice(1, end), quote: written[0]!, comment: written.slice(end + 1).trim() }
  const { content, comment } = splitComment(written)
  return { text: content, quote: '', comment }
}

/** Like `readValue`, for the key `check`. The arguments of its command have quotes of their own. */
export function readCheckValue(written: string): WrittenValue {
  if (!/^command\s/i.test(written)) return readValue(written)
  const at = commentAt(written)
  const [text, comment] = at < 0 ? [written, ''] : [written.slice(0, at), written.slice(at)]
  return { text: text.trimEnd(), quote: '', comment }
}

/** A quote can close the value if nothing but a comment follows. Quotes in that comment come in pairs: `"new" # was "old"`. */
function closingQuote(written: string): number | undefined {
  const [quote] = written
  if (quote !== '"' && quote !== "'") return undefined
  const ends = [...written.matchAll(quote === '"' ? /(?!^)"(?=\s*(?:[#;]|$))/g : /(?!^)'(?=\s*(?:[#;]|$))/g)]
  const first = ends[0]?.index
  if (first === undefined) return undefined
  const rest = written.slice(first + 1)
  const isComment = /^(\s|[#;]\s)/.test(rest) && rest.split(quote).length % 2 === 1
  // An empty value is an error, and the release d90248b0 has run `"" # "a"`.
  return isComment && first > 1 ? first : ends.at(-1)!.index
}

/**
 * Why the value may not be the one that was meant. The message contains no part of the value.
 * @param holder such as `the password`.
 */
export function doubtAbout(
  value: WrittenValue,
  holder: string,
  isSecret: boolean,
  isFreeText: boolean,
): (ProblemText & { readonly code: Code }) | undefined {
  const mayBeMeant = isFreeText && !openQuote(value.text, holder) // `"abc”` lacks its closing quote
  const odd = oddCharacterOf(mayBeMeant ? withoutMeant(value.text) : value.text, holder, isSecret, value.quote !== '')
  if (odd) return { code: 'HA417', ...odd }
  const unclear = unclearQuotes(value, holder) ?? (isSecret ? cutOff(value, holder) : undefined)
  return unclear && { code: 'HA416', ...unclear }
}

/** A password may really contain a typographic character. Straight quotes confirm that, but only for those that can be seen. */
export function oddCharacterOf(
  text: string,
  holder: string,
  isSecret: boolean,
  isQuoted: boolean,
): ProblemText | undefined {
  const isVisible = (character: string): boolean =>
    ['quote', 'dash', 'lookalike'].includes(oddCharacterIn(character)?.kind ?? '')
  const odd = oddCharacterIn(isSecret && isQuoted ? text.replace(/[^ -~]/gu, one => (isVisible(one) ? '' : one)) : text)
  if (odd === undefined) return undefined
  const said = sayOdd(odd, holder)
  if (!isSecret || !isVisible(odd.character)) return said
  return { ...said, fix: `${said.fix} (if it belongs to the password, write the password in straight quotes)` }
}

const otherQuotes = 'write a value that contains one kind of quotes between quotes of the other kind'

function unclearQuotes({ text, quote }: WrittenValue, holder: string): ProblemText | undefined {
  if (quote === '') return openQuote(text, holder)
  if (text.includes(`\\${quote}`))
    return {
      text: `${holder} has a backslash before a quote`,
      why: 'in agents.ini a backslash is an ordinary character, and part of the value',
      fix: otherQuotes,
    }
  if (!new RegExp(`${quote}\\s*[#;]`).test(text)) return undefined
  return {
    text: `it is not clear where ${holder} ends`,
    why: 'several quotes could close it',
    fix: `write the comment in a line of its own, or ${otherQuotes}`,
  }
}

/** @param text a value that is not enclosed in quotes. */
export function openQuote(text: string, holder: string): ProblemText | undefined {
  const [quote] = text
  if (quote !== '"' && quote !== "'") return undefined
  const why = 'so the quotes are part of the value'
  return text.includes(quote, 1)
    ? { text: `${holder} has text after the closing quote`, why, fix: `begin a comment with #, or ${otherQuotes}` }
    : { text: `the quote before ${holder} is not closed`, why, fix: `write ${quote} at its end, or ${otherQuotes}` }
}

function cutOff({ quote, comment }: WrittenValue, holder: string): ProblemText | undefined {
  if (quote !== '' || !/^[#;]\S+\s*$/.test(comment)) return undefined
  return {
    text: `${holder} ends before a "${comment[0]}"`,
    why: `after a blank, "${comment[0]}" starts a comment`,
    fix: 'write the whole password in quotes',
  }
}
