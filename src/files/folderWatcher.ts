/** Tells whether anything has changed in some folders. Unlike the watcher of `keep`, it names no file, and needs no process. */
import { type FSWatcher, watch } from 'node:fs'
import { unlessThrows } from '../common/unlessThrows.ts'

export interface FolderWatcher {
  /** Watches exactly these folders, each with its inode, from now on. Returns true if one is new: it may have changed before its watch began. */
  cover(folders: ReadonlyMap<string, number>): boolean
}

/** The option `recursive` of Node.js is not used: on Linux it watches each file, and loses files that are replaced by a rename. */
export function watchFolders(changed: () => void): FolderWatcher {
  const watched = new Map<string, { readonly inode: number; readonly watcher: FSWatcher }>()
  return {
    cover(folders) {
      for (const [path, { inode, watcher }] of watched) {
        if (folders.get(path) === inode) continue
        watcher.close()
        watched.delete(path)
      }
      const before = watched.size
      for (const [path, inode] of folders) {
        if (watched.has(path)) continue
        // If the folder is gone, or the host has no watches left, the regular scan finds its changes.
        unlessThrows(() =>
          watched.set(path, { inode, watcher: watch(path, { persistent: false }, changed).on('error', changed) }),
        )
      }
      return watched.size > before
    },
  }
}
