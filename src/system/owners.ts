/** Who can change or replace a file. bin/modules/Way.pm finds that out for the work of child processes. */
import { lstatSync, readlinkSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { unlessThrows } from '../common/unlessThrows.ts'
import type { Owned } from '../config/inputs.ts'

const mostLinks = 40

export interface Way {
  /** Where the path leads, without links. */
  readonly real: string
  /** Each folder, link and file that the kernel passes, in that order. A missing name ends the list. */
  readonly passed: readonly (Owned & { readonly isLink: boolean })[]
  readonly exists: boolean
}

export function wayTo(path: string): Way {
  const passed: Way['passed'][number][] = []
  const rest = ['', ...(path.startsWith('/') ? path : `${process.cwd()}/${path}`).split('/')]
  let real = '/'
  try {
    for (let links = 0; rest.length > 0; rest.shift()) {
      const next = join(real, rest[0]!)
      if (next === real && passed.length > 0) continue
      const stats = lstatSync(next)
      const { uid, gid, mode } = stats
      const isLink = stats.isSymbolicLink()
      passed.push({ path: next, uid, gid, mode: isLink ? 0o755 : mode & 0o7777, isLink })
      if (!isLink) real = next
      else if (++links > mostLinks) break
      else {
        const target = readlinkSync(next)
        if (target.startsWith('/')) real = '/'
        rest.splice(1, 0, ...target.split('/'))
      }
    }
  } catch {
    // The name is missing, or its folder cannot be read.
  }
  return { real: resolve(real, ...rest), passed, exists: rest.length === 0 }
}

/**
 * Returns owner and mode of a file, and then of all that is passed on the way to it. The owner of any of these could replace the
 * file. Empty if it does not exist or cannot be read.
 */
export function ownedOf(path: string): readonly Owned[] {
  const { real, passed, exists } = wayTo(path)
  if (!exists) return []
  const names = [real, ...linksToFile(path)]
  const isDirect = (folder: string): boolean => names.some(name => name.startsWith(folder.replace(/\/?$/, '/')))
  const entries = new Map(passed.map(({ isLink: _, ...one }) => [one.path, one]))
  const others = [...entries.values()].filter(one => one.path !== real).reverse()
  return [entries.get(real)!, ...others.map(one => (isDirect(one.path) ? one : { ...one, isIndirect: true as const }))]
}

/** The links that stand for the file itself, and not for one of its folders. */
function linksToFile(path: string, left = mostLinks): readonly string[] {
  const link = join(wayTo(dirname(path)).real, basename(path))
  const target = left === 0 ? undefined : unlessThrows(() => readlinkSync(link))
  return target === undefined ? [] : [link, ...linksToFile(resolve(dirname(link), target), left - 1)]
}
