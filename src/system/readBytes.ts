/** Reads a file that a person has named or written. It never reads more than a limit, and says why if it cannot read. */
import { closeSync, constants, lstatSync, openSync, readlinkSync, readSync, type Stats, statSync } from 'node:fs'

export type BytesOfFile =
  | { readonly is: 'read'; readonly bytes: Buffer; readonly stats: Stats }
  | { readonly is: 'missing' }
  /** `why` completes the sentence "the file cannot be read:". */
  | { readonly is: 'dead link' | 'unreadable'; readonly why: string }

/** @param pipes `read`: wait for the writer of a pipe, such as /dev/stdin. Only a command may wait like that. */
export function readBytes(path: string, mostBytes: number, pipes: 'refuse' | 'read' = 'refuse'): BytesOfFile {
  try {
    // Look first: to open a device, such as a watchdog, can have effects.
    const stats = statSync(path)
    const waits = pipes === 'read' && stats.isFIFO()
    if (!stats.isFile() && !waits) return unreadable(`not a regular file, but ${kindOf(stats)}`)
    if (stats.size > mostBytes) return unreadable(`it has ${stats.size} bytes, and the limit is ${mostBytes}`)
    const bytes = firstBytes(path, stats.size, mostBytes + 1, waits)
    if (bytes.length > mostBytes) return unreadable(`it has more than the limit of ${mostBytes} bytes`)
    return { is: 'read', bytes, stats }
  } catch (error) {
    const { code = String(error) } = error as NodeJS.ErrnoException
    if (code !== 'ENOENT') return unreadable(reasons[code] ?? code)
    if (!lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) return { is: 'missing' }
    return { is: 'dead link', why: `it is a symbolic link to ${readlinkSync(path)}, which does not exist` }
  }
}

const unreadable = (why: string): BytesOfFile => ({ is: 'unreadable', why })

const reasons: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  ELOOP: 'it is a symbolic link that leads in a circle',
  ENOTDIR: 'a part of its path is not a folder',
}

const kindOf = (stats: Stats): string =>
  stats.isDirectory() ? 'a folder' : stats.isFIFO() ? 'a pipe' : stats.isSocket() ? 'a socket' : 'a device'

/** @param size only a hint: a file can grow, and pipes and files in /proc claim to be empty. */
function firstBytes(path: string, size: number, most: number, waits: boolean): Buffer {
  const file = openSync(path, constants.O_RDONLY | (waits ? 0 : constants.O_NONBLOCK))
  try {
    let bytes = Buffer.alloc(Math.min(size + 4_096, most))
    let length = 0
    while (length < most) {
      if (length === bytes.length) bytes = Buffer.concat([bytes], Math.min(2 * length, most))
      const count = readSync(file, bytes, length, bytes.length - length, null)
      if (count === 0) break
      length += count
    }
    return bytes.subarray(0, length)
  } finally {
    closeSync(file)
  }
}
