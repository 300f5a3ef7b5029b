/** One JSON value per line over a stream. Lines that are too long or are not valid JSON are reported and dropped. */

import { connect, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { StringDecoder } from 'node:string_decoder'
import { lineSplitter } from './lines.ts'

/** Calls `take` for each valid line, and `complain` for each other one. */
export function readJsonLines(
  stream: Duplex,
  maxBytes: number,
  take: (value: unknown) => void,
  complain: (what: string) => void,
): void {
  stream.setEncoding('utf8')
  stream.on('data', lineReader(maxBytes, take, complain))
}

/** Connects to a Unix socket, and reads it as `readJsonLines` does. It bypasses the stream, which costs as much as a short line. */
export function connectForJsonLines(path: string, ...how: Parameters<typeof lineReader>): Socket {
  const read = lineReader(...how)
  const decoder = new StringDecoder('utf8')
  const buffer = Buffer.allocUnsafe(1 << 16)
  function callback(bytes: number): boolean {
    read(decoder.write(buffer.subarray(0, bytes)))
    return true
  }
  return connect({ path, onread: { buffer, callback } })
}

/** Returns a function that takes the text piece by piece. */
function lineReader(
  maxBytes: number,
  take: (value: unknown) => void,
  complain: (what: string) => void,
  parse: (line: string) => unknown = JSON.parse,
): (chunk: string) => void {
  function read(line: string): void {
    if (line.trim() === '') return
    let value: unknown
    try {
      value = parse(line)
    } catch {
      return complain(`not a line of JSON: ${line.slice(0, 80)}`)
    }
    take(value)
  }
  return lineSplitter(maxBytes, read, () => complain(`a line of more than ${maxBytes} bytes`))
}

export const writeJsonLine = (stream: Duplex, value: unknown): void => {
  if (stream.writable) stream.write(`${JSON.stringify(value)}\n`)
}
