/** Replaces small files, so that no reader and no crash finds half of one. */
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import * as promises from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { inFolderOf } from './heldFiles.ts'
import { readIfThere } from './optionalFiles.ts'

type Files = Pick<typeof promises, 'open' | 'rename' | 'rm'>

/**
 * Writes a file that only root may read, unless `mode` is given. After a crash or power failure it has either the old or the new content: the new file is
 * synced before it is renamed, and the folder afterwards. Rejects if the content is not on disk.
 *
 * @param next a temporary file in the same folder.
 */
export async function writeDurably(
  path: string,
  text: string | Buffer,
  next = `${path}.new`,
  files: Files = promises,
  mode?: number,
): Promise<void> {
  try {
    await writeAndSync(next, text, files, mode)
    await files.rename(next, path)
  } catch (error) {
    await files.rm(next, { force: true }).catch(() => undefined) // leave no temporary files on a full disk
    throw error
  }
  await syncFolder(dirname(path), files)
}

export async function syncFolder(path: string, files: Files = promises): Promise<void> {
  const folder = await files.open(path, 'r')
  await folder.sync().finally(() => folder.close())
}

export async function writeAndSync(
  path: string,
  text: string | Buffer,
  files: Files = promises,
  mode?: number,
): Promise<void> {
  const file = await files.open(path, 'w', 0o600)
  try {
    await file.writeFile(text)
    if (mode !== undefined) await file.chmod(mode)
    await file.sync()
  } finally {
    await file.close()
  }
}

/** For the run folder, which a crash empties anyway: nothing waits for a disk. Throws if the text is not there. */
export function replaceNow(path: string, text: string, mode: number): void {
  writeFileSync(`${path}.new`, text, { mode })
  renameSync(`${path}.new`, path)
}

/** For a file that is written often, may be lost in a crash, and lies in a folder of another user. All may read it. */
export const replaceShared = (path: string, text: string): Promise<void> =>
  inFolderOf(path, held => replaceByName(held, text))

async function replaceByName(path: string, text: string): Promise<void> {
  const next = `${path}.new`
  try {
    await promises.rm(next, { force: true })
    // With `wx` the write fails if the name exists. So another user cannot redirect the write with a symbolic link.
    await promises.writeFile(next, text, { flag: 'wx', mode: 0o644 })
    await promises.rename(next, path)
  } catch (error) {
    await promises.rm(next, { force: true }).catch(() => undefined)
    throw error
  }
}

/** Small text files in one folder that only root may read. */
export interface TextFiles {
  /** The content of a file; undefined if it cannot be read. */
  read(name: string): string | undefined
  /** Rejects if the text is not on disk. */
  write(name: string, text: string): Promise<void>
  /** Works on a full disk too. */
  remove(name: string): void
  path(name: string): string
}

export function textFiles(folder: string): TextFiles {
  const path = (name: string): string => join(folder, name)
  let writes = 0
  return {
    path,
    read: name => readIfThere(path(name)),
    remove: name => rmSync(path(name), { force: true }),
    async write(name, text) {
      await promises.mkdir(folder, { recursive: true, mode: 0o700 })
      writes += 1
      // The manager and a command may write the same file at the same time, so each needs a temporary file of its own.
      await writeDurably(path(name), text, `${path(name)}.${process.pid}.${writes}.new`)
    },
  }
}

/**
 * Wraps `TextFiles` for a folder that may be full. Text that cannot be written is kept in memory, because a full disk must not make
 * a start or stop fail. That text is lost if the process ends before a later `write` of that file succeeds.
 */
export function keepUnsaved(files: TextFiles, note: (text: string) => void): TextFiles {
  const unsaved = new Map<string, string>()
  return {
    path: files.path,
    read: name => unsaved.get(name) ?? files.read(name),
    remove(name) {
      unsaved.delete(name)
      files.remove(name)
    },
    async write(name, text) {
      if (!unsaved.has(name) && files.read(name) === text) return
      try {
        await files.write(name, text)
        unsaved.delete(name)
      } catch (error) {
        if (!unsaved.has(name))
          note(`cannot write ${files.path(name)} (${(error as Error).message}); Tandem keeps the text in memory`)
        unsaved.set(name, text)
      }
    },
  }
}
