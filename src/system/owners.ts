/** Who can change or replace a file. */
import { lstatSync, readlinkSync, realpathSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { Owned } from '../config/inputs.ts'

const mostLinks = 40

/**
 * Returns owner and mode of a file and of all its parent folders, following symbolic links. The owner of any of these folders could
 * replace the file. Empty if it does not exist or cannot be read.
 */
export function ownedOf(path: string): readonly Owned[] {
  const folders = new Set<string>()
  let file = path
  try {
    for (let links = 0; links < mostLinks; links++) {
      for (const folder of foldersAbove(realpathSync(dirname(file)))) folders.add(folder)
      if (!lstatSync(file).isSymbolicLink()) return [file, ...folders].map(readOwner)
      file = resolve(realpathSync(dirname(file)), readlinkSync(file))
    }
  } catch {
    // The file is missing or cannot be read, so there are no owners to check.
  }
  return []
}

const foldersAbove = (folder: string): readonly string[] =>
  folder === '/' ? ['/'] : [folder, ...foldersAbove(dirname(folder))]

function readOwner(path: string): Owned {
  const { uid, gid, mode } = lstatSync(path)
  return { path, uid, gid, mode: mode & 0o7777 }
}
