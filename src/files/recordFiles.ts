/**
 * Writes the records of the history to the state folder and reads them: `records.jsonl`, and `records.1.jsonl` with the older
 * ones. Records are written and synced in batches in the background, so that no take-over waits for a disk. After a crash at most
 * the last line is incomplete.
 */
import { appendFileSync } from 'node:fs'
import { type FileHandle, mkdir, open, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as pause } from 'node:timers/promises'
import { type Hide, hiddenIn, hideNothing } from '../config/hider.ts'
import { type HistoryRecord, matches, parseRecord, type RecordQuery } from '../protocol/record.ts'
import { nowMs, withTimeLimit } from '../system/clock.ts'

export interface RecordStore {
  /** Queues a record for writing. Never throws and never waits. */
  add(record: HistoryRecord): void
  /** Finds records, including those that are not written yet. Rejects if the files cannot be read in time. */
  list(query: RecordQuery): Promise<FoundInFiles>
  /** Resolves after an attempt to write all records. */
  flushed(): Promise<void>
  /** At the end of the process: writes all remaining records, without a sync. Returns the error if they are lost. */
  flushNow(): string | undefined
}

export interface RecordsOptions {
  /**
   * The maximum size of the current file. Before a write would exceed it, the file is renamed to `records.1.jsonl`, and replaces
   * the former file of that name.
   */
  readonly maxBytes?: number
  /** Time from the first record of a batch to its write, so that a move and its consequences are written together. */
  readonly delayMs?: number
  /** Called once with the reason when records can no longer be written, and once with undefined when they can again. */
  readonly tell?: (why: string | undefined) => void
  /** Each record passes it before it is written, and after it is read. */
  readonly hide?: () => Hide
}

/** Records that cannot be written are kept in memory, up to this number. Then the oldest are dropped. */
const waitingMax = 2_000
const retryMs = 5_000
const readLimitMs = 5_000
/** If the running write has taken longer than this, the disk counts as hanging. `flushNow` then gives up, so tandemd can exit. */
const hangsAfterMs = 1_000
const hangs = 'the disk does not answer'

/** Opens the history. Never rejects: if the folder cannot be written, the records stay in memory. */
export async function openRecords(stateDir: string, options: RecordsOptions = {}): Promise<RecordStore> {
  const { maxBytes = 1024 * 1024, delayMs = 20, tell = () => undefined, hide = () => hideNothing } = options
  const files = recordPaths(stateDir)
  const waiting: HistoryRecord[] = []
  const ready = await prepare(stateDir)
  /** The last line of the current file is incomplete. */
  let { torn } = ready
  let troubled = ready.why !== undefined
  if (troubled) tell(ready.why)
  let due = false
  let work: Promise<void> = Promise.resolve()
  let writingSinceMs = Number.POSITIVE_INFINITY

  function schedule(ms: number): void {
    if (due) return
    due = true
    setTimeout(() => {
      due = false
      work = work.then(write)
    }, ms).unref()
  }

  async function write(): Promise<void> {
    const batch = waiting.slice()
    if (batch.length === 0) return
    const text = linesOf(hiddenIn(batch, hide()))
    writingSinceMs = nowMs()
    try {
      if ((await sizeOf(files.current)) + text.length > maxBytes) await rotate(stateDir, text)
      else await append(files.current, torn ? `\n${text}` : text, 'a')
      torn = false
      waiting.splice(0, batch.length) // records added during the write stay in the queue
      if (troubled) tell(undefined)
      troubled = false
    } catch (error) {
      torn = await isTorn(files.current)
      if (!troubled) tell((error as Error).message)
      troubled = true
      waiting.splice(0, waiting.length - waitingMax)
      schedule(retryMs)
    } finally {
      writingSinceMs = Number.POSITIVE_INFINITY
    }
  }

  return {
    add(record) {
      if (waiting.length >= 2 * waitingMax) return // limits the memory while a write hangs
      waiting.push(record)
      schedule(delayMs)
    },
    list(query) {
      const found = work.then(write).then(() => readRecords(stateDir, query, waiting, hide())) // queued, so no file is renamed meanwhile
      work = found.then(nothing, nothing)
      return withTimeLimit(found, readLimitMs, hangs)
    },
    flushed() {
      work = work.then(write)
      return work
    },
    flushNow() {
      if (waiting.length === 0) return undefined
      if (nowMs() - writingSinceMs > hangsAfterMs) return hangs
      try {
        appendFileSync(files.current, (torn ? '\n' : '') + linesOf(hiddenIn(waiting, hide())), { mode: 0o640 })
        waiting.length = 0
        return undefined
      } catch (error) {
        return (error as Error).message
      }
    },
  }
}

const nothing = (): void => undefined

const linesOf = (records: readonly HistoryRecord[]): string =>
  records.map(record => `${JSON.stringify(record)}\n`).join('')

/**
 * Creates the state folder, and completes a rotation of the history files that a crash has interrupted. In the result, `torn` means
 * that the last line of the history is incomplete, and `why` is the error if the folder cannot be used.
 */
async function prepare(stateDir: string): Promise<{ torn: boolean; why: string | undefined }> {
  const { before, current, fresh } = recordPaths(stateDir)
  let why: string | undefined
  try {
    await mkdir(stateDir, { recursive: true, mode: 0o750 })
    if ((await sizeOf(fresh)) > 0) {
      if ((await sizeOf(current)) > 0) await rename(current, before)
      await rename(fresh, current)
    }
  } catch (error) {
    why = (error as Error).message
  }
  return { torn: await isTorn(current), why }
}

/** Rotates the history files. The new file, with `text` in it, is synced to disk before the old files are renamed. */
async function rotate(stateDir: string, text: string): Promise<void> {
  const { before, current, fresh } = recordPaths(stateDir)
  try {
    await append(fresh, text, 'w')
  } catch (error) {
    await rm(fresh, { force: true }).catch(() => undefined)
    throw error
  }
  if ((await sizeOf(current)) > 0) await rename(current, before)
  await rename(fresh, current)
  const folder = await open(stateDir, 'r')
  await folder.sync().finally(() => folder.close())
}

/** Writes all of the text or nothing: after an error, for example on a full disk, the part that was written is removed. */
async function append(file: string, text: string, how: 'a' | 'w'): Promise<void> {
  const handle: FileHandle = await open(file, how, 0o640)
  try {
    const { size } = await handle.stat()
    try {
      await handle.appendFile(text)
      await handle.datasync()
    } catch (error) {
      await handle.truncate(size).catch(() => undefined)
      throw error
    }
  } finally {
    await handle.close()
  }
}

const sizeOf = (file: string): Promise<number> =>
  stat(file).then(
    ({ size }) => size,
    () => 0,
  )

async function isTorn(file: string): Promise<boolean> {
  const handle = await open(file, 'r').catch(() => undefined)
  if (handle === undefined) return false
  try {
    const { size } = await handle.stat()
    if (size === 0) return false
    const last = Buffer.alloc(1)
    await handle.read(last, 0, 1, size - 1)
    return last[0] !== 0x0a
  } catch {
    return false
  } finally {
    await handle.close()
  }
}

export interface FoundInFiles {
  /** Oldest first. */
  readonly records: readonly HistoryRecord[]
  /** How many lines were not valid records: incomplete after a crash, or damaged. */
  readonly skipped: number
}

/** At most this many bytes are read from the end of a history file. The files that tandemd writes are smaller. */
const readMax = 4 * 1024 * 1024
/** After this many lines, reading pauses, so that other events are processed. */
const atOnce = 200

export const recordPaths = (stateDir: string) => ({
  before: join(stateDir, 'records.1.jsonl'),
  current: join(stateDir, 'records.jsonl'),
  /** The new file during a rotation. It replaces `current` only after it has been written, so a full disk loses no old records. */
  fresh: join(stateDir, 'records.jsonl.new'),
})

/**
 * Finds the records that match the query, in the history files and among the records that are not written yet (`waiting`). A
 * missing file counts as empty; other read errors throw.
 */
export async function readRecords(
  stateDir: string,
  query: RecordQuery,
  waiting: readonly HistoryRecord[] = [],
  hide: Hide = hideNothing,
): Promise<FoundInFiles> {
  const newest: HistoryRecord[] = []
  let skipped = 0
  const seen = new Set<string>()
  const { group: _, ...forAnyGroup } = query
  const take = (found: HistoryRecord): boolean => {
    if (!matches(found, forAnyGroup)) return true
    const record = hiddenIn(found, hide)
    const { boot, atMs, code, text } = record
    const key = `${boot} ${atMs} ${code} ${text}`
    if (seen.has(key)) return true // skip a duplicate: tandemd can write a record twice while it exits
    seen.add(key)
    if (newest.length < query.limit && matches(record, query)) newest.push(record)
    return newest.length < query.limit
  }
  let wanted = waiting.toReversed().every(take)
  const { before, current, fresh } = recordPaths(stateDir)
  for (const file of [fresh, current, before]) {
    if (!wanted) break
    const lines = (await tailOf(file)).split('\n')
    for (let i = lines.length - 1; i >= 0 && wanted; i--) {
      if (i % atOnce === 0) await pause()
      const line = lines[i]!
      if (line === '') continue
      const record = parseRecord(line)
      if (record === undefined) skipped++
      else wanted = take(record)
    }
  }
  return { records: newest.reverse(), skipped }
}

async function tailOf(file: string): Promise<string> {
  const handle = await open(file, 'r').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
  if (handle === undefined) return ''
  try {
    const { size } = await handle.stat()
    const from = Math.max(0, size - readMax)
    const bytes = Buffer.alloc(size - from)
    const { bytesRead } = await handle.read(bytes, 0, bytes.length, from)
    const text = bytes.toString('utf8', 0, bytesRead)
    return from === 0 ? text : text.slice(text.indexOf('\n') + 1)
  } finally {
    await handle.close()
  }
}
