/**
 * `incoming`, into which the next copy is written. Each node keeps it equal to its folder, so that the next copy needs only the
 * changes, also right after a move.
 */
import { lstat, mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { shellWord } from '../../common/shellWord.ts'
import { oneAtATime } from '../../system/oneAtATime.ts'
import { ownProgram } from '../../system/program.ts'
import { accepted, changesOf, isBelow, type Paths } from './changes.ts'
import { type Folder, incomingOf, type Kept } from './folder.ts'
import { growth, whyNoRoom } from './room.ts'
import { isAttributes, rsyncHere, withPaths } from './rsync.ts'
import { ifGone } from './scan.ts'
import { remove } from './store.ts'

const queue = oneAtATime()
/**
 * Runs `work` when no other work on `incoming` runs. The functions of this file need it. Take it before `locked`, and not inside:
 * it can be held for minutes, and a start must not wait for that.
 */
export const withIncoming = <T>({ path }: Folder, work: () => Promise<T>): Promise<T> => queue(path, work)

/**
 * rsync runs as a daemon for one connection, because only then it locks itself into the folder with chroot(2). So no path,
 * symbolic link or option of the sender reaches a file outside of it. Devices, setuid bits and extended attributes (file
 * capabilities) are refused, because they would give root rights to a local user. See rsyncd.conf(5).
 */
const rsyncConfig = (folder: string): string => `log file = /dev/null
reverse lookup = no
[copy]
path = ${folder}
use chroot = yes
uid = 0
gid = 0
read only = no
write only = yes
list = no
numeric ids = no
name converter = cd ${shellWord(ownProgram('setup'))} && exec sh convert-names.sh
munge symlinks = no
incoming chmod = Fu-s,Fg-s
refuse options = D devices specials copy-devices write-devices xattrs
timeout = 300
`

/** It exists while an rsync may write to `incoming`. */
const configOf = ({ store }: Folder): string => join(store, 'rsyncd.conf')

/** Makes sure that `incoming` exists, and that no rsync of an earlier daemon writes to it. */
export async function claimIncoming(kept: Kept): Promise<void> {
  if (await lstat(configOf(kept)).catch(ifGone)) await remove(incomingOf(kept)).then(() => endWriting(kept))
  await mkdir(incomingOf(kept), { recursive: true })
}

/** Returns the configuration file for the rsync that is to write. */
export async function beginWriting(kept: Kept): Promise<string> {
  await writeFile(configOf(kept), rsyncConfig(incomingOf(kept)))
  return configOf(kept)
}

export const endWriting = (kept: Kept): Promise<void> => rm(configOf(kept), { force: true })

/** Also this rsync is locked in: a process of an account may still be inside a former copy, and swap a folder for a link. */
export async function fillIncoming(kept: Kept, from: string, paths?: Paths): Promise<void> {
  const rsh = `--rsh=sh -c "exec rsync --server --daemon --config=${await beginWriting(kept)} ."`
  await withPaths(kept, paths, options => rsyncHere(kept, 'incoming', [rsh, ...options], from, 'here::copy')).finally(
    () => endWriting(kept),
  )
}

/** What is known to differ between `incoming` and the folder. */
export function differences(kept: Kept): Paths | undefined {
  const changes = changesOf(kept)
  return changes.since(changes.equalAt, 'both')
}

/** Under such a name, rsync writes a file. */
const temporaryName = /(^|\/)\.[^/]*\.\w{6}$/

/** Makes `incoming` equal to the folder. */
export async function catchUp(kept: Kept): Promise<void> {
  const changes = changesOf(kept)
  await claimIncoming(kept)
  const present = await changes.look('incoming')
  const wanted = await accepted(kept, 'folder')
  const paths = differences(kept)
  if (paths?.size === 0) return
  const why = await whyNoRoom(kept, 'the spare copy', growth(wanted, present))
  if (why !== undefined) throw new Error(why)
  const fill = (some: Paths | undefined): Promise<void> =>
    changes.writing(
      path => !some || some.has(path) || isBelow(some, path) || isAttributes(path) || temporaryName.test(path),
      () => fillIncoming(kept, kept.path, some),
    )
  changes.equalAt = undefined
  // A list fails if a service removes a folder on the way to one of its paths.
  await fill(paths).catch((error: Error) => (paths === undefined ? Promise.reject(error) : fill(undefined)))
  changes.equalAt = wanted.mark
}
