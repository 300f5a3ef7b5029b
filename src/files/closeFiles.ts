/** Takes the right to read from other users where a file of the configuration has a secret, however it has got there. */
import { chmodSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { unlessThrows } from '../common/unlessThrows.ts'
import { writableByOthers } from '../config/permissions.ts'
import { filesWithSettings, hasSecrets } from '../config/secretFiles.ts'
import { ownedOf } from '../system/owners.ts'
import { readSource } from './readFiles.ts'

/** Returns a function that closes the files, and gives a sentence for each. It reads only an open file that has changed. */
export function fileCloser(configDir: string): () => string[] {
  const stamps = new Map<string, string>()
  function close(name: string): string[] {
    const path = join(configDir, name)
    const { mode, ino, ctimeMs } = statSync(path)
    if ((mode & 0o077) === 0 || stamps.get(name) === `${ino} ${ctimeMs}`) return []
    stamps.set(name, `${ino} ${ctimeMs}`)
    // Another account could lead the path to any file.
    if (!hasSecrets(name, readSource(path).text ?? '') || writableByOthers(ownedOf(path), 'all').length > 0) return []
    chmodSync(path, mode & 0o700)
    return [
      `${path} may have a password, so only root can read it now; if it has one that others have seen, change that`,
    ]
  }
  // A file that stays open gets a warning when it is checked.
  return () => filesWithSettings.flatMap(name => unlessThrows(() => close(name)) ?? [])
}
