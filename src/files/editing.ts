/** Lets commands edit a file as plain text, and keeps its encoding, its line ends, and the bytes of all other lines. */
import { linesOf } from '../config/text.ts'
import { type Encoding, encodingOf } from '../system/text.ts'

/** A byte that is not UTF-8 becomes the character at this offset. No text contains these lone surrogates. */
const rawBytes = 0xdc00

/** In a text of one character per byte: a character of UTF-8 (RFC 3629), or any other byte above ASCII. */
const sequence =
  /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|[\xe1-\xec\xee\xef][\x80-\xbf])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf]{2}|[\x80-\xff]/g

function read(bytes: Buffer): { readonly bom: string; readonly text: string; readonly encoding: Encoding } {
  const encoding = bytes.length % 2 === 0 ? encodingOf(bytes) : 'utf-8' // which keeps each byte
  const all = codecs[encoding].read(bytes)
  const bom = all.startsWith('\ufeff') ? '\ufeff' : ''
  return { bom, text: all.slice(bom.length), encoding }
}

const codecs: Readonly<Record<Encoding, { read(bytes: Buffer): string; write(text: string): Buffer }>> = {
  'utf-8': {
    read: bytes =>
      bytes
        .toString('latin1')
        .replace(sequence, one =>
          one.length === 1 ? String.fromCharCode(rawBytes + one.charCodeAt(0)) : Buffer.from(one, 'latin1').toString(),
        ),
    write: text =>
      Buffer.concat(
        text
          .split(/(\p{Surrogate})/u)
          .map((one, at) => (at % 2 ? Buffer.of(one.charCodeAt(0) - rawBytes) : Buffer.from(one))),
      ),
  },
  'utf-16le': { read: bytes => bytes.toString('utf16le'), write: text => Buffer.from(text, 'utf16le') },
  'utf-16be': {
    read: bytes => Buffer.from(bytes).swap16().toString('utf16le'),
    write: text => Buffer.from(text, 'utf16le').swap16(),
  },
}

/** The text of the file, with LF as line end. */
export const editableText = (bytes: Buffer): string => linesOf(read(bytes).text).join('\n')

/** The bytes for an edited `editableText(before)`. A new or changed line gets the line end that the file has. */
export function savedLike(before: Buffer, edited: string): Buffer {
  const { bom, text, encoding } = read(before)
  const ends = endsByLine(text)
  const usual = /\r?\n/.exec(text)?.[0] ?? (text.includes('\r') ? '\r' : '\n')
  const lines = edited.split('\n')
  const ended = lines.map((line, at) => (at === lines.length - 1 ? line : line + (ends.get(line)?.pop() ?? usual)))
  return codecs[encoding].write(bom + ended.join(''))
}

/** The ends that the lines with each text have, the last line first. */
function endsByLine(text: string): ReadonlyMap<string, string[]> {
  const ends = new Map<string, string[]>()
  for (const [, line = '', returns = '', feed] of text.matchAll(/([^\r\n]*)(\r*)(\n)?/g)) {
    const found = feed ? [returns + feed] : [...returns]
    found.forEach((end, at) => {
      const key = at === 0 ? line : ''
      if (!ends.has(key)) ends.set(key, [])
      ends.get(key)!.push(end)
    })
  }
  for (const list of ends.values()) list.reverse()
  return ends
}
