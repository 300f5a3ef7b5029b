/** Divides a line of keepalived.conf as keepalived does. It has one rule for ordinary lines, and another for commands. */

/** The line up to its comment. `#` and `!` begin one anywhere, even inside a word, but not between double quotes. */
export function withoutComment(line: string): string {
  let isQuoted = false
  let kept = ''
  for (const [piece] of line.matchAll(/\\.|./gs)) {
    if (piece === '"') isQuoted = !isQuoted
    if (!isQuoted && /^[#!]$/.test(piece)) break
    kept += !isQuoted && /^\\[#!]$/.test(piece) ? piece[1] : piece
  }
  return trimmed(kept)
}

/** Up to release 2.3, keepalived moves a backslash from the end of a line, even of its comment, to the last word before the comment. */
export const endsInBackslash = (line: string): boolean => /(?<!\\)\\(\\\\)*\r*$/.test(line)

/** `trim` would also remove the typographic blanks, which keepalived takes for letters. */
export const trimmed = (text: string): string => text.replace(/^[ \t\r\f\v]+|(?<![ \t\r\f\v])[ \t\r\f\v]+$/g, '')

/** The first statement of a line, and the rest. A brace outside double quotes is a statement of its own. */
export function firstStatement(text: string): readonly [string, string] {
  const end = /^[{}]/.test(text) ? 1 : /^(?:"[^"]*"?|[^"{}])*/.exec(text)![0].length
  return [trimmed(text.slice(0, end)), trimmed(text.slice(end))]
}

/** Only double quotes count, and a quote that is not closed hides the rest. */
export const plainWords = (text: string): readonly string[] =>
  [...text.matchAll(/"([^"]*)"|([^ \t\r\f\v"]+)|".*/gs)].flatMap(([, quoted, bare]) => quoted ?? bare ?? [])

const piece = /"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|(\\.|[^ \t\r\f\v"'\\])/gs
const word = new RegExp(`(?:${piece.source})+`, 'gs')
const letters: Readonly<Record<string, number>> = { a: 7, b: 8, t: 9, n: 10, v: 11, f: 12, r: 13, E: 27 }

const unescaped = (text: string): string =>
  text.replace(/\\(?:x([\da-fA-F]{1,2})|([0-7]{1,3})|c(.)|(.))/gs, (_, hex, octal, control, other) => {
    const code = hex ? Number.parseInt(hex, 16) : octal ? Number.parseInt(octal, 8) : control ? 0 : letters[other]
    return code === undefined ? other : String.fromCharCode(code)
  })

/**
 * The words of a command: both kinds of quotes join, and a backslash works inside both. Undefined if a quote is not closed.
 * @param backslashes `keep`: they protect the next character, but stay.
 */
export function quotedWords(text: string, backslashes: 'apply' | 'keep' = 'apply'): readonly string[] | undefined {
  if (trimmed(text.replace(word, '')) !== '') return undefined
  return (text.match(word) ?? []).map(one =>
    [...one.matchAll(piece)]
      .map(([, double, single, bare]) => double ?? single ?? bare ?? '')
      .map(part => (backslashes === 'apply' ? unescaped(part) : part))
      .join(''),
  )
}
