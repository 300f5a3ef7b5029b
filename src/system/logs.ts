/** The files with the output of agents: one per resource and action, each kept short. */

import { createHash, randomUUID } from 'node:crypto'
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readSync,
  statfsSync,
  statSync,
  truncateSync,
  unlinkSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { escapedName, keptOfName } from '../common/escapedName.ts'
import type { Clock } from './clock.ts'

export const longestLog = 256 * 1024
const longestOutput = 64 * 1024

/** The name of the log file for one action of a resource, such as `IPaddr::10.0.0.9%2f24%2feth0.start.log`. */
export function logName(resource: string, action: string): string {
  return `${fileName(resource)}.${action}.log`
}

/** The most characters of a file name before its ending, such as `.start.log`. Linux allows 255 bytes for the whole name. */
const longestName = 180

/** Turns a resource name into a file name. A long name is cut, and a hash is appended to keep it unique. */
export function fileName(resource: string): string {
  const name = escapedName(resource)
  if (name.length <= longestName) return name
  const hash = createHash('sha256').update(resource).digest('hex').slice(0, 16)
  return `${name.slice(0, keptOfName)}-${hash}`
}

/** The output of one run of a program, at the end of its log file. */
export interface OutputLog {
  readonly fd: number
  /** Returns the last 64 KiB that the program has printed; less if the log file was emptied while the program ran. */
  read(): string
  /** Empties the log file whenever it is too long, because files in /run use memory. Returns a function that stops the checks. */
  keepShort(clock: Clock, everyMs: number): () => void
  close(): void
}

/** Opens the log file for one run of a program. `mayStay`: the program might leave background processes that write to the file. */
export function openLog(path: string, mayStay: boolean): OutputLog {
  const fd = openFile(path, mayStay)
  // Empty a half-full file before the program starts. Otherwise it might reach its size limit while the program runs, and
  // `keepShort` would delete the new output together with the old.
  if (fstatSync(fd).size > longestLog / 2) ftruncateSync(fd)
  const from = fstatSync(fd).size
  return {
    fd,
    read() {
      const { size } = fstatSync(fd)
      const start = Math.max(size < from ? 0 : from, size - longestOutput)
      const buffer = Buffer.alloc(Math.min(longestOutput, size - start))
      return buffer.toString('utf8', 0, readSync(fd, buffer, 0, buffer.length, start))
    },
    keepShort: (clock, everyMs) =>
      repeat(clock, everyMs, () => {
        if (fstatSync(fd).size > longestLog) ftruncateSync(fd)
      }),
    close: () => closeSync(fd),
  }
}

const flags = constants.O_RDWR | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW
const otherMemory = '/dev/shm'

/**
 * Opens the file for the output of a program. If the log folder is full, opens a temporary file in /dev/shm and unlinks it. The
 * program must be able to print: many scripts fail otherwise, and a status check without output is read as "stopped".
 *
 * Exception: if the program might start background processes (`mayStay`), its output goes to /dev/null. Such a process could write
 * to the unlinked file for ever, and Tandem could no longer find that file to empty it.
 */
function openFile(path: string, mayStay: boolean): number {
  if (!isFull(dirname(path))) return openSync(path, flags, 0o600)
  if (mayStay) return openSync('/dev/null', 'r+')
  if (!existsSync(otherMemory)) return openSync(path, flags, 0o600)
  const other = join(otherMemory, `tandem-${randomUUID()}`)
  const fd = openSync(other, flags | constants.O_EXCL, 0o600)
  unlinkSync(other)
  return fd
}

/** Whether the file system of the folder is out of space or inodes. A total of 0 blocks or 0 files means that it has no limit. */
function isFull(folder: string): boolean {
  const { blocks, bavail, bsize, files, ffree } = statfsSync(folder)
  return (blocks > 0 && bavail * bsize < longestOutput) || (files > 0 && ffree === 0)
}

/** Of the log files that are not growing, only this many are checked at a time: there can be several hundred of them. */
const atOnce = 20

/**
 * Returns a function that empties log files that are too long; call it regularly. Each call checks all new and growing files, and a
 * few of the others. Programs that write to an emptied file continue at its start, because it was opened for appending.
 */
export function newTruncation(logDir: string): () => void {
  let sizes = new Map<string, number>()
  let growing = new Set<string>()
  let round = 0
  return () => {
    const names = readdirSync(logDir)
    const rounds = Math.ceil(names.length / atOnce)
    const [known, grew] = [sizes, growing]
    sizes = new Map()
    growing = new Set()
    round += 1
    names.forEach((name, at) => {
      const before = known.get(name)
      const due = before === undefined || grew.has(name) || at % rounds === round % rounds
      const size = due ? truncateIfLong(join(logDir, name)) : before
      sizes.set(name, size)
      if (size !== before) growing.add(name)
    })
  }
}

/** Empties the file if it is too long. Returns its size before that. */
function truncateIfLong(path: string): number {
  try {
    const { size } = statSync(path)
    if (size > longestLog) truncateSync(path)
    return size
  } catch {
    return 0 // the file no longer exists
  }
}

/** Empties log files that have grown too long, checking once per second. Returns a function that stops the checks. */
export const keepLogsShort = (logDir: string, clock: Clock): (() => void) => repeat(clock, 1_000, newTruncation(logDir))

/** Calls `call` at once, and then at each interval until the returned function is called. */
function repeat(clock: Clock, everyMs: number, call: () => void): () => void {
  let cancel = (): void => {}
  const next = (): void => {
    call()
    cancel = clock.after(everyMs, next)
  }
  next()
  return () => cancel()
}
