/** The one reader that turns the bytes of a file into text and lines, however an editor has saved it. */
import { mostLineCharacters } from './limits.ts'
import type { Diagnostics } from './problem.ts'

export type Encoding = 'UTF-8' | 'UTF-16LE' | 'UTF-16BE'

/** `text` has no byte order mark, but its line ends are as in the file. */
export type Decoded = { readonly text: string; readonly encoding: Encoding } | { readonly unreadable: string }

/**
 * Reads UTF-8, and UTF-16 in both byte orders, with or without a byte order mark.
 *
 * A letter of Latin-1, Windows-1252 or a similar encoding becomes U+FFFD. That is harmless in a comment. Elsewhere nobody knows
 * whether the letter or its byte is meant, so `oddCharacterIn` reports it. All releases derive keys and digests from U+FFFD.
 */
export function decode(bytes: Uint8Array): Decoded {
  const encoding = encodingOf(bytes)
  if (encoding === 'UTF-32') return { unreadable: 'its encoding is UTF-32; save it as UTF-8' }
  if (encoding === 'UTF-8') return { text: new TextDecoder().decode(bytes), encoding }
  const little = encoding === 'UTF-16LE' ? bytes : bytes.map((_, at) => bytes[at ^ 1] ?? 0)
  // `echo ... >>FILE` has appended a line of single bytes.
  const isMixed = bytes.length % 2 === 1 || (bytes.at(-1) === 0x0a && bytes.at(-2) !== 0)
  if (isMixed) return { unreadable: 'it begins in UTF-16, but does not end in it; save it as UTF-8, and check its end' }
  return { text: new TextDecoder('utf-16le').decode(little), encoding }
}

function encodingOf(bytes: Uint8Array): Encoding | 'UTF-32' {
  const [a, b, c, d] = bytes
  if ((a === 0xff && b === 0xfe && c === 0 && d === 0) || (a === 0 && b === 0 && c === 0xfe && d === 0xff))
    return 'UTF-32'
  if (a === 0xff && b === 0xfe) return 'UTF-16LE'
  if (a === 0xfe && b === 0xff) return 'UTF-16BE'
  // Without a byte order mark: the file begins with ASCII, in which every other byte is zero.
  if (a && b === 0 && c !== 0 && endsLinesWide(bytes, 0)) return 'UTF-16LE'
  if (a === 0 && b && d !== 0 && endsLinesWide(bytes, 1)) return 'UTF-16BE'
  return 'UTF-8'
}

/** False if the file has line ends, but none of two bytes: then it only has a stray zero. `low`: the place of the low byte. */
function endsLinesWide(bytes: Uint8Array, low: number): boolean {
  const isEnd = (byte: number): boolean => byte === 0x0a || byte === 0x0d
  return !bytes.includes(0x0a) || bytes.some((byte, at) => isEnd(byte) && at % 2 === low && bytes[at ^ 1] === 0)
}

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
