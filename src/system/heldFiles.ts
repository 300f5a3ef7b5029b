/**
 * Opens files in folders that an account may be able to change, such as a log below /var/log or the settings of a service. No link
 * that the account could have put there is followed, also if it changes the folders meanwhile, and no pipe makes a caller wait.
 */
import { closeSync, constants, openSync, readlinkSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { basename, dirname, resolve } from 'node:path'
import type { Owned } from '../config/inputs.ts'
import { writableByOthers } from '../config/permissions.ts'
import { wayTo } from './owners.ts'

/** Only names the folder; Node.js has no constant for it. */
const O_PATH = 0o10000000
const asFolder = O_PATH | constants.O_DIRECTORY
const careful = constants.O_NOFOLLOW | constants.O_NONBLOCK

function isOwn(passed: readonly Owned[]): boolean {
  const own = process.geteuid?.()
  return writableByOthers(passed.map(one => (one.uid === own ? { ...one, uid: 0 } : one)).reverse()).length === 0
}

/** Where a path leads. Throws at a link that is not root's alone. */
export function followOwnLinks(path: string): string {
  const { real, passed } = wayTo(path)
  const at = passed.findLastIndex(({ isLink }) => isLink)
  if (isOwn(passed.slice(0, at + 1))) return real
  const link = passed.find(({ isLink }, first) => isLink && !isOwn(passed.slice(0, first + 1))) ?? passed[at]!
  throw new Error(
    `${link.path} is a link that users other than root can change; remove it, or write the path to which it leads`,
  )
}

/** A path for the file that leads through its open folder, whatever happens to the names of that folder. */
function through(folder: number, path: string): string {
  const held = `/proc/self/fd/${folder}`
  const [real, written] = [readlinkSync(held), resolve(dirname(path))]
  if (real !== written && real !== followOwnLinks(written))
    throw new Error(`${written} was replaced while it was opened`)
  return `${held}/${basename(path)}`
}

function named(error: unknown, path: string): never {
  if (error instanceof Error) error.message = error.message.replace(/\/proc\/self\/fd\/\d+/g, () => dirname(path))
  throw error
}

/** @param work gets a path for the file. It must not follow a link at the last name. */
export async function inFolderOf<T>(path: string, work: (held: string) => Promise<T>): Promise<T> {
  const folder = await open(dirname(path), asFolder)
  try {
    return await work(through(folder.fd, path)).catch(error => named(error, path))
  } finally {
    await folder.close()
  }
}

/**
 * After the careful way has failed: the file to which a link of root leads. Undefined if the path needs no care, as for a pipe of
 * root, or for /dev/stdout, which only the kernel can follow.
 */
function otherWay(error: unknown, path: string): string | undefined {
  const { code } = error as NodeJS.ErrnoException
  if (code !== 'ELOOP' && code !== 'ENXIO') named(error, path)
  const real = followOwnLinks(path)
  if (/^\/(proc|dev)\/(?!shm\/|mqueue\/)/.test(real) || (code === 'ENXIO' && isOwn(wayTo(path).passed)))
    return undefined
  return real === resolve(path) ? named(error, path) : real
}

export async function openHeld(path: string, flags: number, mode?: number): Promise<FileHandle> {
  const tryAt = (one: string): Promise<FileHandle> => inFolderOf(one, held => open(held, flags | careful, mode))
  return tryAt(path).catch(error => {
    const real = otherWay(error, path)
    return real === undefined ? open(path, flags, mode) : tryAt(real)
  })
}

/** Like `openHeld`, for a process that is about to end. */
export function openHeldNow(path: string, flags: number, mode?: number): number {
  function tryAt(one: string): number {
    const folder = openSync(dirname(one), asFolder)
    try {
      return openSync(through(folder, one), flags | careful, mode)
    } finally {
      closeSync(folder)
    }
  }
  try {
    return tryAt(path)
  } catch (error) {
    const real = otherWay(error, path)
    return real === undefined ? openSync(path, flags, mode) : tryAt(real)
  }
}
