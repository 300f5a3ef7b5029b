/**
 * What this node has of the parts of a group, in a form that nodes can compare. A part is `package NAME`, `path PATH`, `account NAME`, or
 * `login NAME` for an account with its password. The node that runs the group finds them, with `tandem survey`.
 */

import { createHash } from 'node:crypto'
import { constants, type Stats } from 'node:fs'
import { lstat, readdir, readFile, readlink } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import type { Host } from '../agents/base/host.ts'
import { isWithin } from '../agents/filesystem/line.ts'
import { type Compared, comparedIn, fileOfEachHost, isLeftOver, keysIn, ofEachServer } from '../common/serviceFiles.ts'
import type { Group } from '../common/types.ts'
import { isPrintable } from '../common/untrustedText.ts'
import type { Settings } from '../config/settings.ts'
import { inFolderOf, openHeld } from '../system/heldFiles.ts'
import { type FolderWatcher, watchFolders } from './folderWatcher.ts'
import {
  accessTo,
  compareWordsOf,
  hasherFor,
  meaningOf,
  movingFoldersOf,
  unitsToCompare,
  versionsReader,
} from './inventory.ts'

export interface PartsScope extends Compared {
  readonly units: readonly string[]
  readonly moving: readonly string[]
  readonly hasNoData: boolean
}

export const partsScopeOf = (settings: Settings, group: Group): PartsScope => ({
  ...comparedIn(compareWordsOf(settings, group)),
  units: unitsToCompare(settings, group),
  moving: movingFoldersOf(group),
  hasNoData: group.noData === true,
})

/** By part. A package has its version. A path has a hash, and then the time and the name of its last change. Empty: this node lacks it. */
export type PartValues = ReadonlyMap<string, string>

export interface PartsReader {
  /** Equal on nodes whose hashes can be compared. */
  readonly key: string
  /** Reads again only what has changed. A part that cannot be read is left out. */
  read(parts: readonly string[]): Promise<PartValues>
  end(): void
}

/** inotify misses some changes, and a host may have no watches left. */
const readAgainMs = 600_000
const longestName = 120

interface Tree {
  readonly watcher: FolderWatcher
  /** By file: its stamp and its hash. */
  known: ReadonlyMap<string, readonly [string, string]>
  value?: string | undefined
  readAtMs: number
}

/** @param changed called when a path may have changed. */
export function partsReader(
  settings: Settings,
  host: Pick<Host, 'run'>,
  { leftOut, moving }: PartsScope,
  changed: () => void,
): PartsReader {
  const hash = hasherFor(settings)!
  const trees = new Map<string, Tree>()
  const versions = versionsReader(host)
  const isOwn = (path: string): boolean =>
    isLeftOver(path) ||
    basename(path) === fileOfEachHost ||
    ofEachServer.test(path) ||
    keysIn(dirname(path)).includes(path) ||
    [...leftOut, ...moving].some(folder => isWithin(path, folder))

  async function contentOf(path: string, facts: Stats): Promise<string> {
    if (facts.isSymbolicLink()) return `link ${await readlink(path)}`
    if (path.startsWith('/etc/')) return meaningOf(path, facts)
    const sum = createHash('sha256').update(await accessTo(facts))
    await using file = await openHeld(path, constants.O_RDONLY)
    if ((await file.stat()).isFile())
      for await (const bytes of file.createReadStream({ autoClose: false })) sum.update(bytes)
    return sum.digest('base64')
  }

  async function walk(root: string, tree: Tree): Promise<string> {
    const [known, folders] = [new Map<string, readonly [string, string]>(), new Map<string, number>()]
    const sum = createHash('sha256')
    let [count, newest] = [0, { atMs: 0, path: root }]
    async function visit(path: string): Promise<void> {
      const facts = isOwn(path) ? undefined : await lstat(path).catch(() => undefined)
      if (facts?.isDirectory()) {
        folders.set(path, facts.ino)
        if (path !== root) sum.update(`${path}/\0`)
        const names = await inFolderOf(`${path}/.`, held => readdir(held))
        for (const name of names.sort()) await visit(`${path}/${name}`)
      } else if (facts?.isFile() || facts?.isSymbolicLink()) {
        const stamp = `${facts.ino} ${facts.size} ${facts.ctimeMs}`
        const before = tree.known.get(path)
        const content = before?.[0] === stamp ? before[1] : hash(await contentOf(path, facts))
        known.set(path, [stamp, content])
        sum.update(`${path}\0${content}\0`)
        count++
        if (facts.ctimeMs > newest.atMs) newest = { atMs: facts.ctimeMs, path }
      }
    }
    // The path itself may be replaced, or be missing.
    const above = await lstat(dirname(root)).catch(() => undefined)
    if (above) folders.set(dirname(root), above.ino)
    await visit(root)
    // A new folder may have changed before its watch began.
    if (tree.watcher.cover(folders)) tree.readAtMs = Number.NEGATIVE_INFINITY
    tree.known = known
    const name = newest.path.slice(root.length)
    const last =
      name !== '' && name.length <= longestName && isPrintable(name)
        ? ` ${Math.round(newest.atMs / 1_000)} ${name}`
        : ''
    return count === 0 ? '' : `${hash(sum.digest('base64'))}${last}`
  }

  async function pathValue(root: string): Promise<string | undefined> {
    const tree: Tree = trees.getOrInsertComputed(root, () => ({
      watcher: watchFolders(() => {
        tree.readAtMs = Number.NEGATIVE_INFINITY
        changed()
      }),
      known: new Map(),
      readAtMs: Number.NEGATIVE_INFINITY,
    }))
    if (performance.now() - tree.readAtMs < readAgainMs) return tree.value
    tree.readAtMs = performance.now()
    tree.value = await walk(root, tree).catch(() => {
      tree.readAtMs = Number.NEGATIVE_INFINITY
      return undefined
    })
    return tree.value
  }

  function forget(isGone: (root: string) => boolean): void {
    for (const [root, { watcher }] of trees) {
      if (!isGone(root)) continue
      watcher.cover(new Map())
      trees.delete(root)
    }
  }

  return {
    key: hash(''),
    async read(parts) {
      const named = (kind: string): string[] =>
        parts.flatMap(part => (part.startsWith(`${kind} `) ? part.slice(kind.length + 1) : []))
      const values = new Map<string, string>()
      const installed = await versions(named('package'))
      for (const name of installed ? named('package') : []) values.set(`package ${name}`, installed!.get(name) ?? '')
      for (const [kind, file] of [
        ['account', '/etc/passwd'],
        ['login', '/etc/shadow'],
      ] as const) {
        const text = named(kind).length === 0 ? '' : await readFile(file, 'utf8').catch(() => '')
        const entries = new Map(text.split('\n').map(line => line.split(':') as [string, string]))
        for (const name of text === '' ? [] : named(kind)) {
          const password = entries.get(name)
          values.set(`${kind} ${name}`, password === undefined ? '' : hash(password.startsWith('$') ? password : ''))
        }
      }
      forget(root => !parts.includes(`path ${root}`))
      for (const root of named('path')) {
        const value = await pathValue(root)
        if (value !== undefined) values.set(`path ${root}`, value)
      }
      return values
    },
    end: () => forget(() => true),
  }
}
