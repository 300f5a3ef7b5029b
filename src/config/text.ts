/** The lines of a file, however an editor has saved it. */
import { mostLineCharacters } from './limits.ts'
import type { Diagnostics } from './problem.ts'

/**
 * The lines without their ends: LF, CRLF, or CR alone. A file that was converted twice has CR CR LF, which is one line end too.
 * As with `split`, the last line is empty if the text ends with a line end.
 */
export function linesOf(text: string): string[] {
  const lines = text.split('\n')
  if (!text.includes('\r')) return lines
  return lines
    .map((line, at) => (at < lines.length - 1 ? withoutReturns(line) : line))
    .join('\r')
    .split('\r')
}

function withoutReturns(line: string): string {
  let end = line.length
  while (line[end - 1] === '\r') end--
  return line.slice(0, end)
}

/** Reports the lines that are beyond the limit. Returns false if the text must not be parsed because of them. */
export function checkLineLengths(text: string, diagnostics: Diagnostics): boolean {
  if (text.length <= mostLineCharacters) return true
  let areShort = true
  linesOf(text).forEach(({ length }, index) => {
    if (length <= mostLineCharacters) return
    areShort = false
    diagnostics.doubt(
      'HA006',
      { line: index + 1, column: 1, endColumn: 2 },
      {
        text: `the line is too long: it has ${length} characters, and the limit is ${mostLineCharacters}`,
        why: 'it may be other text, such as a log',
        fix: 'remove the line, or divide it',
      },
    )
  })
  return areShort || !diagnostics.isStrict
}
