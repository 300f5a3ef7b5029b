/** The older copies of a kept folder that each node saves. They undo a mistake that was copied to all nodes. */
import { lstat, mkdir, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { printable } from '../../common/untrustedText.ts'
import { oneAtATime } from '../../system/oneAtATime.ts'
import { runBriefly } from '../../system/program.ts'
import { accepted, changesOf, type Mark, type Paths } from './changes.ts'
import type { Folder, Kept } from './folder.ts'
import { whyNoRoom } from './room.ts'
import { copyLimitMs, rsyncHere, whySpoiled, withPaths } from './rsync.ts'
import { ifGone, type Size } from './scan.ts'
import { isEmptyFolder, remove, syncFolder } from './store.ts'

const periodsMs = { hourly: 3_600_000, daily: 86_400_000 }
/** How often in a row the changes are copied that were made during a copy. */
const mostRepairs = 5

/**
 * `hourly.1` and `daily.1` are the copies before the last ones, in case those were saved just after a mistake. `replaced` had
 * changes that the copy in its place lacks. `original` is the folder as keep first found it.
 */
const names = ['hourly', 'hourly.1', 'daily', 'daily.1', 'replaced', 'original']

export interface SavedCopy {
  readonly name: string
  readonly path: string
  readonly savedAtMs: number
}

export async function savedCopies({ store }: Folder): Promise<readonly SavedCopy[]> {
  const found = names.map(async name => {
    const stats = await lstat(join(store, name)).catch(ifGone)
    return stats === undefined ? [] : [{ name, path: join(store, name, 'files'), savedAtMs: stats.mtimeMs }]
  })
  return (await Promise.all(found)).flat()
}

const queue = oneAtATime()
/** Runs `work` while no copy is being saved. That takes no other lock, so neither a copy nor a start waits for it. */
export const withSavedCopies = <T>({ path }: Folder, work: () => Promise<T>): Promise<T> => queue(path, work)

/**
 * Saves the folder under this name. The copy that had the name becomes `NAME.1`, if there is such a name. Saves no torn database.
 * Returns why the disk has no room for it, if so.
 */
export const saveCopy = (kept: Kept, name: string): Promise<string | undefined> =>
  withSavedCopies(kept, async () => {
    const changes = changesOf(kept)
    const [saving, place] = [join(kept.store, 'saving'), join(kept.store, name)]
    const files = join(saving, 'files')
    await remove(saving)
    const first = await accepted(kept, 'folder')
    const last = await lastSaved(kept)
    const linked = last ? [`--link-dest=${last.path}`] : []
    await mkdir(saving)
    const noRoom = await whyNoRoom(kept, `the saved copy "${name}"`, await unshared(kept, first, linked, files))
    if (noRoom !== undefined) return noRoom
    // A file can change and keep its size and time. If such files are known, they are copied later, and the others need not be read.
    const known = last && last.name === changes.saved?.name && changes.since(changes.saved.mark, 'folder')
    const from = known ? changes.saved!.mark : first.mark
    await rsyncHere(kept, 'save', [...linked, ...(last && !known ? ['--checksum'] : [])], kept.path, files)
    const mark = await repair(kept, files, from, first.mark)
    // An empty folder would replace a useful copy.
    if (mark === undefined || (await isEmptyFolder(files))) return undefined
    const { failure } = await runBriefly('sync', ['--file-system', saving], { limitMs: copyLimitMs })
    if (failure !== undefined) throw new Error(printable(failure))
    changes.saved = undefined
    if (!names.includes(`${name}.1`)) await remove(place)
    else if (await lstat(place).catch(ifGone)) await remove(`${place}.1`).then(() => rename(place, `${place}.1`))
    await rename(saving, place)
    await syncFolder(kept.store)
    changes.saved = { name, mark }
    return undefined
  })

/** The copy with which the next one shares its unchanged files. Not `replaced`: a program may still have its files open. */
async function lastSaved(kept: Kept): Promise<SavedCopy | undefined> {
  const all = (await savedCopies(kept)).filter(({ name }) => name !== 'replaced')
  const own = all.find(({ name }) => name === changesOf(kept).saved?.name)
  return own ?? all.toSorted((a, b) => b.savedAtMs - a.savedAtMs)[0]
}

async function unshared(kept: Kept, whole: Size, linked: readonly string[], to: string): Promise<Size> {
  if (linked.length === 0) return whole
  const said = await rsyncHere(kept, 'save', [...linked, '--dry-run', '--stats', '--no-human-readable'], kept.path, to)
  const count = (words: string, most: number): number => Number(new RegExp(`${words}: (\\d+)`).exec(said)?.[1] ?? most)
  return {
    files: count('regular files transferred', whole.files),
    folders: whole.folders,
    bytes: count('Total transferred file size', whole.bytes),
  }
}

/**
 * Copies what has changed since `from`, until such a copy is not spoiled. Returns the mark of that one; undefined if there is none.
 * @param began the mark before the copy of the whole folder.
 */
async function repair(kept: Kept, to: string, from: Mark, began: Mark): Promise<Mark | undefined> {
  const changes = changesOf(kept)
  function changedSince(mark: Mark): Paths | undefined {
    const [own, readFrom] = [changes.since(mark, 'folder'), Math.max(mark, began)]
    // After an exchange, an rsync goes on reading in what is `incoming` by then.
    const others = changes.exchangedAt() > readFrom ? changes.since(readFrom, 'incoming') : new Set<string>()
    return others && own?.union(others)
  }
  for (let [repairs, mark] = [1, from]; repairs <= mostRepairs; repairs++) {
    await changes.look('incoming')
    const before = await accepted(kept, 'folder')
    const paths = changedSince(mark)
    if (!paths?.size) return changes.whyTorn(began) === undefined && repairs === 1 ? began : undefined
    const failure = await withPaths(kept, paths, options => rsyncHere(kept, 'save', options, kept.path, to)).then(
      () => undefined,
      (error: Error) => error,
    )
    await accepted(kept, 'folder')
    const isSpoiled = whySpoiled(kept, changes, before.mark, paths) !== undefined
    if (failure !== undefined && !isSpoiled) throw failure
    if (!isSpoiled) return before.mark
    if (failure === undefined) mark = before.mark
  }
  return undefined
}

/** Saves the hourly and the daily copy if they are due. Rejects if the disk has no room. */
export async function saveDue(kept: Kept): Promise<void> {
  if (await isEmptyFolder(kept.path)) return
  const saved = await savedCopies(kept)
  for (const [name, periodMs] of Object.entries(periodsMs)) {
    const savedAtMs = saved.find(copy => copy.name === name)?.savedAtMs ?? 0
    const noRoom = Math.abs(Date.now() - savedAtMs) >= periodMs ? await saveCopy(kept, name) : undefined
    if (noRoom !== undefined) throw new Error(noRoom)
  }
}
