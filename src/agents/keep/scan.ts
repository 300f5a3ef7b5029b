/** Reads the names and sizes in a kept folder, and refuses content that `keep` is not made for. */
import { createHash } from 'node:crypto'
import type { Stats } from 'node:fs'
import { lstat, readdir } from 'node:fs/promises'
import { basename, join } from 'node:path'

export const mostBytes = 256 * 2 ** 20
/** The daemon reads all names for each copy, so their number is limited too. */
export const mostEntries = 10_000

/** Files of MariaDB and MySQL, PostgreSQL, SQLite with a write-ahead log, MongoDB and OpenLDAP. */
const databaseFile = /^(ibdata1|aria_log_control|PG_VERSION|WiredTiger|data\.mdb|.+\.(db|sqlite3?)-wal)$/

export interface Scan {
  /** The folder and all its subfolders, with their inode numbers. */
  readonly folders: ReadonlyMap<string, number>
  /** All that lies in them, by path. */
  readonly entries: ReadonlyMap<string, Stats>
  readonly files: number
  readonly bytes: number
  readonly isEmpty: boolean
  /** Changes when a file is added, removed, renamed or written, or gets another owner or mode. */
  readonly fingerprint: string
}

/**
 * Follows no symbolic links. Rejects with a message for the operator if the folder is missing or must not be kept.
 * @param shown the name of the folder in messages.
 */
export async function scan(root: string, shown = root): Promise<Scan> {
  const top = await lstat(root).catch(() => undefined)
  if (!top?.isDirectory()) throw new Error(`${shown} is missing; to see the saved copies, type: tandem keep list`)
  const folders = new Map([[root, top.ino]])
  const hash = createHash('sha256').update(`${top.mode} ${top.uid} ${top.gid}`)
  const found = new Map<string, Stats>()
  let [entries, files, bytes] = [0, 0, 0]
  for (const folder of folders.keys()) {
    const names = (await readdir(folder).catch(ifGone)) ?? []
    entries += names.length
    if (entries > mostEntries) throw new Error(tooLarge(shown, `${mostEntries} files`))
    for (const name of names.sort()) {
      const path = join(folder, name)
      const stats = await lstat(path).catch(ifGone)
      if (stats === undefined || stats.isFIFO() || stats.isSocket()) continue
      const why = whyRefused(shown + path.slice(root.length), stats, top)
      if (why !== undefined) throw new Error(why)
      found.set(path, stats)
      hash.update(`${path}\0${stats.ino} ${stats.size} ${stats.ctimeMs}\0`)
      if (stats.isDirectory()) folders.set(path, stats.ino)
      else [files, bytes] = [files + 1, bytes + stats.size]
    }
    if (bytes > mostBytes) throw new Error(tooLarge(shown, '256 MiB'))
  }
  return { folders, entries: found, files, bytes, isEmpty: entries === 0, fingerprint: hash.digest('hex') }
}

const tooLarge = (folder: string, limit: string): string =>
  `${folder} has more than ${limit}, which is too much for keep; move logs and archives out of it, or use DRBD`

function whyRefused(path: string, stats: Stats, top: Stats): string | undefined {
  if (databaseFile.test(basename(path)))
    return `${path} belongs to a database, and a copy of a running database is damaged; move the database out of the folder, and use DRBD or mysqlrole for it`
  if (!stats.isDirectory()) return undefined
  if (stats.dev !== top.dev) return `${path} is a mount point; mount it outside of the kept folder`
  return /^\..+\.keep$/.test(basename(path))
    ? `${path} holds the copies of another kept folder; keep only the outer folder, and remove ${path}`
    : undefined
}

/** For `catch`: a running service may remove a file at any time. */
export function ifGone(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined
  throw error
}
