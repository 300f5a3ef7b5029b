/** The one reader that turns the bytes of a file into text, however an editor has saved it. */
import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js'

export type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be'

/** `text` has no byte order mark, but its line ends are as in the file. */
export type Decoded =
  { readonly text: string; readonly encoding: Encoding } | { readonly unreadable: string; readonly fix: string }

/**
 * Reads UTF-8, and UTF-16 with a byte order mark.
 *
 * A letter of Latin-1, Windows-1252 or a similar encoding becomes U+FFFD. That is harmless in a comment. Elsewhere nobody knows
 * whether the letter or its byte is meant, so `oddCharacterIn` reports it. All releases derive keys and digests from U+FFFD.
 */
export function decode(bytes: Uint8Array): Decoded {
  const [text, encoding] = [legacyHookDecode(bytes), encodingOf(bytes)]
  if (/^\0\0\ufffd\ufffd|^\0*([^\0]\0+){3}/.test(text))
    return { unreadable: 'its encoding is UTF-32, or UTF-16 without a byte order mark', fix: 'save it as UTF-8' }
  // `echo ... >>FILE` has appended a line of single bytes.
  if (encoding !== 'utf-8' && (bytes.length % 2 === 1 || (bytes.at(-1) === 0x0a && bytes.at(-2) !== 0)))
    return { unreadable: 'it begins in UTF-16, but does not end in it', fix: 'save it as UTF-8, and check its end' }
  return { text, encoding }
}

export const encodingOf = (bytes: Uint8Array): Encoding => getBOMEncoding(bytes) ?? 'utf-8'
