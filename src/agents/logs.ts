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
import type { Clock } from './clock.ts'

export const longestLog = 256 * 1024
const longestOutput = 64 * 1024

/** Such as `IPaddr::10.0.0.9%2f24%2feth0.start.log`. */
export function logName(resource: string, action: string): string {
  return `${fileName(resource)}.${action}.log`
}

/** Linux allows 255 bytes in a file name. The rest is for endings such as `.start.log`. */
const longestName = 180

/** A resource as a file name. A long name is cut and gets a hash, as other resources may begin with the same text. */
export function fileName(resource: string): string {
  const hex = (character: string): string => `%${character.codePointAt(0)!.toString(16)}`
  const name = resource.replace(/[^A-Za-z0-9._:@-]/gu, hex)
  if (name.length <= longestName) return name
  const hash = createHash('sha256').update(resource).digest('hex').slice(0, 16)
  return `${name.slice(0, longestName - hash.length - 1)}-${hash}`
}

/** The output of one run of a program, at the end of its log file. */
export interface OutputLog {
  readonly fd: number
  /** The last 64 KiB; less if the file was truncated meanwhile. */
  read(): string
  /** Truncates the file whenever it is too long, because /run is in memory. The returned function ends this. */
  keepShort(clock: Clock, everyMs: number): () => void
  close(): void
}

/** Opens the log file for one run of a program. For `mayStay` see `RunRequest`. */
export function openLog(path: string, mayStay: boolean): OutputLog {
  const fd = openFile(path, mayStay)
  // Delete old output now. Otherwise the file may soon be too long, and `keepShort` would delete the output of this run too.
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
 * If the log folder is full, the output goes to a file without a name in /dev/shm. Otherwise the output would be lost: many
 * scripts fail if they cannot print, and a resource counts as stopped if its status check prints nothing.
 *
 * Exception: if the program may start background processes (`mayStay`), its output is discarded. Such a process could fill a file
 * without a name, which nothing can truncate.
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

/** A tmpfs without a limit reports 0 blocks and 0 files. */
function isFull(folder: string): boolean {
  const { blocks, bavail, bsize, files, ffree } = statfsSync(folder)
  return (blocks > 0 && bavail * bsize < longestOutput) || (files > 0 && ffree === 0)
}

/** How many idle log files one call checks. A hundred resources have several hundred files, too many to check each time. */
const atOnce = 20

/**
 * Returns a function that truncates long files; call it regularly. It checks new and growing files each time, and the others in
 * turn. Writers continue at the start of a truncated file, because they have opened it for appending.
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

/** Returns the size that the file had before. */
function truncateIfLong(path: string): number {
  try {
    const { size } = statSync(path)
    if (size > longestLog) truncateSync(path)
    return size
  } catch {
    return 0 // removed meanwhile
  }
}

/** Keeps all files short, also those of processes in the background, until the returned function is called. */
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
