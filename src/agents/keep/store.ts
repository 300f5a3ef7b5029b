/**
 * The copy of a kept folder on this node, and its record. A new copy is written to `incoming` in the store, and exchanged with the
 * folder when it is complete and on disk. The old folder becomes the next `incoming`, so that only changes have to be sent.
 */
import { constants, lstat, mkdir, open, opendir, readFile, rename } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import * as v from 'valibot'
import { printable } from '../../common/untrustedText.ts'
import { type Holding, nextStamp, type Stamp } from '../../resources/keptCopy.ts'
import { writeDurably } from '../../system/durableFiles.ts'
import { oneAtATime } from '../../system/oneAtATime.ts'
import { runBriefly } from '../../system/program.ts'
import { parseJson } from '../../system/storedFile.ts'
import { accepted, changesOf } from './changes.ts'
import { type Folder, incomingOf, type Kept, whyUnusable } from './folder.ts'
import { StampSchema } from './requests.ts'
import { ifGone } from './scan.ts'

const RecordSchema = v.object({
  stamp: StampSchema,
  /** The inode of the folder that the stamp describes. It tells that folder from one that was put in its place. */
  inode: v.number(),
  isEmpty: v.boolean(),
  /** Programs may have changed the folder since the stamp was made. */
  isOpen: v.boolean(),
})
type CopyRecord = v.InferOutput<typeof RecordSchema>

const removeMs = 600_000

/** One queue for the process, not for each `Host`: work that began before a reload must end before new work begins. */
const queue = oneAtATime()
/** Runs `work` when no other work on the folder runs. The functions of this file that write need it. */
export const locked = <T>({ path }: Folder, work: () => Promise<T>): Promise<T> => queue(path, work)

/** The name of the file that exists in the run folder while the resource runs. */
export const runningFile = ({ id }: Folder): string => `keep-${id}.runs`
export const isRunning = (kept: Kept): boolean => kept.host.sinceBoot.read(runningFile(kept)) !== undefined

const inodeOf = async (path: string): Promise<number | undefined> => (await lstat(path).catch(ifGone))?.ino

/** Reads only the first name, because it is asked each second. */
export async function isEmptyFolder(path: string): Promise<boolean> {
  const folder = await opendir(path, { bufferSize: 1 }).catch(ifGone)
  return !(await folder?.read().finally(() => folder.close()))
}

/** A process of an account may still be inside a former copy, and swap a folder for a link. Unlike Node.js, rm(1) is safe from that. */
export async function remove(path: string): Promise<void> {
  if ((await inodeOf(path)) === undefined) return
  const { failure } = await runBriefly('rm', ['-rf', '--one-file-system', '--', path], { limitMs: removeMs })
  if (failure !== undefined) throw new Error(printable(failure))
}

export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, constants.O_RDONLY | constants.O_DIRECTORY)
  await folder.sync().finally(() => folder.close())
}

/** Creates the store if it is missing. Rejects if the folder cannot be kept on this host. */
export async function openStore(folder: Folder): Promise<void> {
  const why = await whyUnusable(folder)
  if (why !== undefined) throw new Error(why)
  await mkdir(dirname(folder.store), { recursive: true, mode: 0o755 })
  if (await mkdir(folder.store, { recursive: true, mode: 0o700 })) await syncFolder(dirname(folder.store))
  const stats = await lstat(folder.store)
  if (!stats.isDirectory() || stats.uid !== process.getuid?.() || (stats.mode & 0o077) !== 0)
    throw new Error(`${folder.store} must be a folder that only root can use; move it away`)
}

/** Undefined if there is no record, or if it is damaged. */
export async function readRecord({ store }: Folder): Promise<CopyRecord | undefined> {
  return parseJson(RecordSchema, await readFile(join(store, 'record.json'), 'utf8').catch(ifGone))
}

const writeRecord = ({ store }: Folder, record: CopyRecord): Promise<void> =>
  writeDurably(join(store, 'record.json'), `${JSON.stringify(record)}\n`)

/** Gives the present content of the folder a stamp. */
export async function stampFolder(folder: Folder, stamp: Stamp, isOpen: boolean): Promise<void> {
  const { ino: inode } = await lstat(folder.path)
  await writeRecord(folder, { stamp, inode, isEmpty: await isEmptyFolder(folder.path), isOpen })
}

/** What this node has. Changes nothing. A copy that was removed or emptied while the resource did not run counts as no copy. */
export async function readHolding(kept: Kept): Promise<Holding> {
  const record = await readRecord(kept)
  if (isRunning(kept)) return { stamp: record?.stamp, isRunning: true, isForeign: false }
  const isEmpty = await isEmptyFolder(kept.path)
  const isOurs = record !== undefined && record.inode === (await inodeOf(kept.path)) && (record.isEmpty || !isEmpty)
  return { stamp: isOurs ? record.stamp : undefined, isRunning: false, isForeign: !isOurs && !isEmpty }
}

/** Like `readHolding`, but first completes what a crash or a power loss has interrupted. */
export async function recover(kept: Kept): Promise<Holding> {
  await openStore(kept)
  await finishExchange(kept, true)
  const holding = await readHolding(kept)
  if (holding.isRunning || holding.stamp === undefined || !(await readRecord(kept))?.isOpen) return holding
  // The resource ended without a stop, so the folder may be newer than the last copy that was sent.
  const stamp = nextStamp(holding.stamp, holding.stamp.madeAtMs)
  await stampFolder(kept, stamp, false)
  return { ...holding, stamp }
}

/**
 * Writes `incoming` to disk, and replaces the folder by it. If the power fails before the record is
 * written, the old copy stays. If it fails later, `recover` completes the exchange.
 * @param saveOld keep the old folder as the saved copy `replaced`.
 */
export async function exchange(kept: Kept, stamp: Stamp, saveOld: boolean): Promise<void> {
  const incoming = incomingOf(kept)
  await accepted(kept, 'incoming', 'sync')
  const [{ ino: inode }, isEmpty] = await Promise.all([lstat(incoming), isEmptyFolder(incoming)])
  await changesOf(kept).exchange(async () => {
    await rename(incoming, join(kept.store, 'next'))
    await writeRecord(kept, { stamp, inode, isEmpty, isOpen: false })
    await finishExchange(kept, saveOld)
  })
}

async function finishExchange(kept: Kept, saveOld: boolean): Promise<void> {
  const { path, store } = kept
  const [next, old] = [join(store, 'next'), join(store, 'old')]
  const inode = await inodeOf(next)
  if (inode !== undefined && inode !== (await readRecord(kept))?.inode) await remove(next)
  else if (inode !== undefined) {
    await rename(path, old).catch(ifGone)
    await rename(next, path)
    await syncFolder(dirname(path))
  }
  if ((await inodeOf(old)) === undefined) return
  const saves = saveOld && !(await isEmptyFolder(old))
  const place = saves ? join(store, 'replaced') : incomingOf(kept)
  await remove(place)
  if (saves) await mkdir(place)
  await rename(old, saves ? join(place, 'files') : place)
}
