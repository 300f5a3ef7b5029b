/** Counts what is in a kept folder, and refuses content that `keep` is not made for. */
import { printable } from '../../common/untrustedText.ts'
import { newWatcher, type Sighting } from './watcher.ts'

export const mostBytes = 5 * 10 ** 9
/** The most files, and also the most folders. Each costs memory in bin/keep-watch. */
export const mostEntries = 50_000

export type Size = Pick<Sighting, 'files' | 'folders' | 'bytes'>

/** Follows no symbolic links. Rejects with a message for the operator if the folder is missing or must not be kept. */
export async function scan(path: string): Promise<Size> {
  const watcher = newWatcher(mostEntries, 'once')
  const found = await watcher.look(path, 'all').finally(watcher.end)
  const why = whyRefused(path, found)
  if (why !== undefined) throw new Error(why)
  return found
}

/** A path of a `Sighting` for a message. */
export const shownPath = (folder: string, path: string): string =>
  `${folder}/${printable(Buffer.from(path, 'latin1').toString())}`

export function whyRefused(folder: string, { files, folders, bytes, refused }: Sighting): string | undefined {
  const path = shownPath(folder, refused?.path ?? '')
  switch (refused?.why) {
    case 'missing':
      return `${folder} is missing; to see the saved copies, type: tandem keep list`
    case 'database':
      return `${path} belongs to a database, and a copy of a running database is damaged; move the database out of the folder, and use DRBD or mysqlrole for it`
    case 'mount':
      return `${path} is a mount point; mount it outside of the kept folder`
    case 'store':
      return `${path} holds the copies of another kept folder; keep only the outer folder, and remove ${path}`
    case undefined:
      if (files > mostEntries) return tooLarge(folder, `${mostEntries} files`)
      if (folders > mostEntries) return tooLarge(folder, `${mostEntries} folders`)
      return bytes > mostBytes ? tooLarge(folder, `${mostBytes / 10 ** 9} GB`) : undefined
  }
}

const tooLarge = (folder: string, limit: string): string =>
  `${folder} has more than ${limit}, which is too much for keep; move logs and archives out of it, or use DRBD`

/** For `catch`: a running service may remove a file at any time. */
export function ifGone(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined
  throw error
}
