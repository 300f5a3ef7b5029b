/** Finds objects of JSON in text that a person has copied from a terminal, a mail or a web page. */

import { unlessThrows } from '../../common/unlessThrows.ts'
import { oddCharacterIn } from '../../config/characters.ts'
import { linesOf } from '../../config/text.ts'

/** `damage` completes a sentence about the data, in the plural. */
type Found = { readonly value: unknown } | { readonly damage: string }

/** The colours of a terminal, as `jq -C` prints them. */
const colors = /\p{Cc}\[[\d;]*m/gu
/** A brace, or a string. A string that is not closed ends with its line. */
const token = /[{}]|"[^"\\\n]*(?:\\.[^"\\\n]*)*"?/g
const objectStart = /\{[^\w{}"\n]*(?:\n[^\w{}"]*)?"/g

/** Yields each object that has a string beginning with `prefix` as its own value. Ends after the first damaged one. */
export function* objectsWith(prefix: string, copied: string): Generator<Found> {
  const text = linesOf(copied.replace(colors, ''))
    .map(line => line.trimStart())
    .join('\n')
  /** Where the open objects begin. */
  const open: number[] = []
  /** The length of `open` at which the prefix was seen; 0: not seen. */
  let prefixDepth = 0
  let end = 0
  for (let at = 0; ;) {
    // Outside of objects, quotes mean nothing.
    const pattern = open.length === 0 ? objectStart : token
    pattern.lastIndex = at
    const match = pattern.exec(text)
    if (match === null) break
    const [piece] = match
    at = match.index + (piece.startsWith('{') ? 1 : piece.length)
    if (piece.startsWith('{')) open.push(match.index)
    else if (piece === '}') {
      const hasPrefix = open.length === prefixDepth
      const from = open.pop()!
      if (!hasPrefix) continue
      const found = parsed(text.slice(from, at))
      yield found
      if ('damage' in found) return
      prefixDepth = 0
      end = at
    } else if (prefixDepth === 0 && piece.startsWith(`"${prefix}`)) prefixDepth = open.length
  }
  const rest = prefixDepth > 0 ? open[prefixDepth - 1]! : text.indexOf(`${prefix}v`, end)
  if (rest >= 0) yield damageOf(text.slice(rest))
}

function parsed(text: string): Found {
  return unlessThrows(() => ({ value: JSON.parse(text) })) ?? damageOf(text)
}

function damageOf(text: string): Found {
  const odd = oddCharacterIn(text.replaceAll('\n', ''))
  return { damage: odd ? `contain ${odd.name}` : 'are incomplete, or not valid JSON, as after a line break in a word' }
}
