/** Keeps copies from filling a disk, which the services and the system need too. */
import { statfs } from 'node:fs/promises'
import type { Folder } from './folder.ts'
import type { Size } from './scan.ts'

/** Of the space and of the inodes, this share stays free, but no more than these amounts. */
const freeShare = 0.05
const mostFreeBytes = 2 ** 30
const mostFreeInodes = 10_000

export const sizeText = (bytes: number): string =>
  bytes < 2 ** 20 ? `${Math.ceil(bytes / 2 ** 10)} KiB` : `${Math.ceil(bytes / 2 ** 20)} MiB`

/** By how much copies of these sizes grow together, if each gets the size `wanted`. */
export function growth(wanted: Size, ...present: readonly Size[]): Size {
  const of = (part: keyof Size): number => present.reduce((sum, one) => sum + Math.max(0, wanted[part] - one[part]), 0)
  return { files: of('files'), folders: of('folders'), bytes: of('bytes') }
}

/**
 * Why the disk has no room for so much more; undefined if it has. What needs no more space is always allowed.
 * @param what such as `the copy`.
 */
export async function whyNoRoom({ path, store, self }: Folder, what: string, more: Size): Promise<string | undefined> {
  const { bsize, blocks, bavail, files, ffree } = await statfs(store)
  const inodes = more.files + more.folders
  const bytes = more.bytes + inodes * bsize
  const leftBytes = Math.min(mostFreeBytes, freeShare * blocks * bsize)
  const leftInodes = Math.ceil(Math.min(mostFreeInodes, freeShare * files))
  const refusal = (left: string, command: string): string =>
    `${what} would leave less than ${left} free on the disk of ${path} on ${self}; free some space there, or move files out of the folder; to see what is used, type on ${self}: ${command} ${store}`
  // Some file systems count neither blocks nor inodes.
  if (blocks > 0 && bytes > 0 && bavail * bsize - bytes < leftBytes) return refusal(sizeText(leftBytes), 'df -h')
  return files > 0 && inodes > 0 && ffree - inodes < leftInodes ? refusal(`${leftInodes} inodes`, 'df -i') : undefined
}
