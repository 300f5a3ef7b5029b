/** state.json in the state folder: what must survive a restart. It is written whole, synced, and renamed into place. */
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as v from 'valibot'
import { inPresentFormat, isJsonObject } from '../../earlier/state.ts'
import { nowMs, withTimeLimit } from '../../system/clock.ts'
import { writeDurably } from '../../system/durableFiles.ts'
import { keepBackup } from '../../system/storedFile.ts'
import { seemsWritable } from './diskProbe.ts'
import { savedSchema } from './savedState.ts'

/**
 * The format of state.json. To change it: raise `version`, and add a step to `earlier/state.ts`, because an upgraded node starts
 * with its old state. Raise `readableBy` only if an older tandem would misread the new format.
 */
const format = { version: 6, readableBy: 5 }

/**
 * The version fields of state.json. Every version of Tandem reads them first, so their meaning must never change. They are
 * optional: a file without them has version 1.
 */
const Format = v.object({
  version: v.optional(v.pipe(v.number(), v.safeInteger()), 1),
  readableBy: v.optional(v.pipe(v.number(), v.safeInteger()), 1),
})

const StoredState = v.object({
  /** Counts the starts of the heartbeat process, so that peers notice a restart. Heartbeat called it hb_generation. */
  generation: v.pipe(v.number(), v.safeInteger(), v.minValue(0)),
  /** The same count of each peer, from its last heartbeat that this node could read. */
  peers: v.optional(v.array(v.object({ node: v.string(), generation: v.number() }))),
  ...savedSchema,
})
export type StoredState = v.InferOutput<typeof StoredState>

export interface StateFile {
  readonly kept: StoredState
  /** What was wrong with the file at the start, in words; undefined: nothing, or there was no file. */
  readonly trouble: string | undefined
  /**
   * Why this node must not start with this state folder, in words: a later version of tandem wrote the file, and this version
   * would overwrite it.
   */
  readonly refused: string | undefined
  /**
   * True if state.json was missing or unreadable. Then this node does not know how often its heartbeat process has started (the
   * generation), and a peer that remembers the number may correct it.
   */
  readonly guessed: boolean
  /**
   * Writes the change to state.json. Rejects if the write fails, or is not done after `withinMs` (a disk that hangs returns no
   * error). The change may still be written later. Writes happen one after the other, each completely or not at all.
   */
  save(change: Partial<StoredState>, withinMs?: number): Promise<void>
  /** Calls `tell` for each write that fails or takes too long. A later call of `watch` replaces `tell`. */
  watch(tell: (why: string) => void): void
  /** Tests the disk, unless a save has just succeeded. Returns the error text; undefined: success. */
  test(): Promise<string | undefined>
}

/** The time limit for a write of state.json. It is long, because a write can take seconds on a busy disk. */
const writeLimitMs = 5_000
/** The time limit for the test of `tandem status`. It is short, because an operator waits for the result. */
const testLimitMs = 2_000
/** For this long after a successful save, `test` assumes that the state folder is writable. */
const testedForMs = 5_000
/** An unchanged state is written only this often, for faults that nothing but a write shows, such as a quota. */
const rewriteAfterMs = 1_800_000
const silent = 'the disk does not answer'

/**
 * Reads state.json. Never rejects: if the state file cannot be read, the node starts with an empty state, and `trouble` has the
 * reason.
 */
export async function openStateFile(stateDir: string): Promise<StateFile> {
  const file = join(stateDir, 'state.json')
  const found = await load(stateDir, file)
  let kept = found.kept
  /** Changes that are not on disk yet, including those of a failed write. The next write contains them. */
  let owed: Partial<StoredState> = {}
  let last: Promise<void> = Promise.resolve()
  /**
   * The next write, which waits for the running one. All new changes join it, so that writes do not pile up while the disk hangs.
   */
  let next: Promise<void> | undefined
  let testedAtMs = Number.NEGATIVE_INFINITY
  /** The last write, unless one has failed since. */
  let written: { readonly text: string; readonly atMs: number } | undefined
  /** The shortest time limit of the changes that wait for the next write, and that of the running write. */
  let nextLimitMs = Number.POSITIVE_INFINITY
  let runningLimitMs = 0
  let failed: (why: string) => void = () => undefined

  async function replace(text: string): Promise<void> {
    if (written?.text === text && nowMs() - written.atMs < rewriteAfterMs && (await seemsWritable(file, text))) return
    written = undefined
    await writeDurably(file, text)
    written = { text, atMs: nowMs() }
  }

  async function write(): Promise<void> {
    next = undefined
    const writing = owed
    const all = { ...kept, ...writing }
    const work = replace(`${JSON.stringify({ ...format, ...all })}\n`)
    runningLimitMs = Math.max(nextLimitMs, writeLimitMs)
    nextLimitMs = Number.POSITIVE_INFINITY
    withTimeLimit(work, runningLimitMs, silent).catch((error: Error) => failed(error.message))
    await work.finally(() => (runningLimitMs = 0))
    kept = all
    testedAtMs = nowMs()
    if (owed === writing) owed = {}
  }

  function save(change: Partial<StoredState>, withinMs = writeLimitMs): Promise<void> {
    owed = { ...owed, ...change }
    nextLimitMs = Math.min(nextLimitMs, withinMs)
    next ??= last.then(write)
    last = next.catch(() => undefined) // a failed write must not fail the next one
    return withTimeLimit(next, withinMs, silent)
  }

  return {
    get kept() {
      return kept
    },
    trouble: found.trouble,
    refused: found.refused,
    guessed: found.fresh,
    save,
    watch(tell) {
      failed = tell
    },
    async test() {
      if (nowMs() - testedAtMs < testedForMs) return undefined
      // A write that may take its time must not make a busy disk look like one that hangs.
      const isPatient = runningLimitMs > writeLimitMs
      const tested = isPatient ? withTimeLimit(seemsWritable(file, ''), testLimitMs, silent) : save({}, testLimitMs)
      return tested.then(
        () => undefined,
        (error: Error) => error.message,
      )
    },
  }
}

const nothing: StoredState = { generation: 0, epochCeiling: 0, standby: false, newestData: [], halts: [] }

interface Found {
  readonly kept: StoredState
  readonly fresh: boolean
  readonly trouble?: string
  readonly refused?: string
}

async function load(stateDir: string, file: string): Promise<Found> {
  try {
    await mkdir(stateDir, { recursive: true, mode: 0o750 })
    const found = JSON.parse(await readFile(file, 'utf8'))
    const { version, readableBy } = v.parse(Format, found)
    if (readableBy > format.version) return { kept: nothing, fresh: true, refused: tooNew(file, version) }
    const { kept, lost, unknown } = readable(inPresentFormat(found))
    // A later version has said that its new fields may be ignored. It finds them in the copy, if it is installed again.
    const isLater = version > format.version
    const faults = [...lost, ...(isLater ? [] : unknown.map(path => `${path}: unknown to this version of Tandem`))]
    const copy = lost.length + unknown.length > 0 && keepBackup(file)
    if (faults.length === 0) return { kept, fresh: false }
    const trouble = `${file}: ${faults.join('; ')}; these values are reset, as on a new node, and all others are kept; ${copy}`
    return { kept, fresh: kept.generation === 0, trouble }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { kept: nothing, fresh: true }
    const why = error instanceof Error ? error.message : String(error)
    return {
      kept: nothing,
      fresh: true,
      trouble: `${file}: ${why}; this node starts as if it were new: it no longer knows which groups operators have stopped; ${keepBackup(file)}`,
    }
  }
}

/**
 * Reads each value separately. So one unreadable value does not make this node lose the others, for example which groups
 * operators have stopped.
 */
function readable(found: Readonly<Record<string, unknown>>): {
  readonly kept: StoredState
  readonly lost: readonly string[]
  readonly unknown: readonly string[]
} {
  const read = Object.entries(StoredState.entries).map(
    ([name, schema]) => [name, v.safeParse(schema, found[name])] as const,
  )
  const values = read.flatMap(([name, { success, output }]) =>
    success && output !== undefined ? [[name, output]] : [],
  )
  const known = { ...found, ...Object.fromEntries(values) }
  const strange = Object.keys(found).filter(name => !(name in StoredState.entries || name in Format.entries))
  return {
    kept: { ...nothing, ...Object.fromEntries(values) },
    unknown: [...strange, ...droppedFields(found, known, '')],
    lost: read.flatMap(([name, { issues }]) => (issues === undefined ? [] : [`${name}: ${issues[0].message}`])),
  }
}

/** The paths of the fields that parsing has left out, because the schema does not know them. */
function droppedFields(found: unknown, parsed: unknown, path: string): string[] {
  if (Array.isArray(found) && Array.isArray(parsed))
    return found.flatMap((one, at) => droppedFields(one, parsed[at], `${path}[${at}]`))
  if (!isJsonObject(found) || !isJsonObject(parsed)) return []
  return Object.entries(found).flatMap(([name, one]) => {
    const inner = path === '' ? name : `${path}.${name}`
    return name in parsed ? droppedFields(one, parsed[name], inner) : [inner]
  })
}

const tooNew = (file: string, version: number): string =>
  `${file} has format version ${version}, but this tandem reads only versions up to ${format.version}: install the later tandem that wrote it, or remove the file. If you remove it, this node forgets which groups operators have stopped, and which groups have their newest data here`
