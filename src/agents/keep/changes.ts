/**
 * What has changed in a kept folder and in its `incoming`, and since when. All of it is in memory. Whatever is not known here is
 * `undefined`, and leads to a whole copy.
 */
import { randomUUID } from 'node:crypto'
import type { NodeId } from '../../common/types.ts'
import { oneAtATime } from '../../system/oneAtATime.ts'
import { type Folder, incomingOf } from './folder.ts'
import { mostEntries, type Size, shownPath, whyRefused } from './scan.ts'
import { type Depth, mostChanges, newWatcher, type Watcher } from './watcher.ts'

type Tree = 'folder' | 'incoming'

/** A point in the history. Each look has a higher one. */
export type Mark = number

/** Paths as in `Sighting`. */
export type Paths = ReadonlySet<string>

export interface Look extends Size {
  readonly mark: Mark
  /** Why `keep` refuses the content. */
  readonly refusal: string | undefined
  readonly lacksWatches: boolean
}

/** Content that lies elsewhere under this name. The folder differs from it only in what has changed since the mark. */
export interface Base {
  readonly name: string
  readonly mark: Mark
}

export interface Changes {
  /** Only a look brings the changes into the history. */
  look(tree: Tree, depth?: Depth): Promise<Look>
  /** Runs `work`, which writes these paths in `incoming`, and then syncs them. They stay out of the history, whoever looks meanwhile. */
  writing(isOwn: (path: string) => boolean, work: () => Promise<void>): Promise<void>
  /** The folder may have changed since the last look. */
  isTouched(): boolean
  /** The mark of the last change of the folder. */
  changedAt(): Mark
  exchangedAt(): Mark
  /** The same for the same content of the folder, and unlike any other name. */
  contentName(): string
  since(mark: Mark | undefined, trees: Tree | 'both'): Paths | undefined
  /** Why a copy that was read from the folder between this mark and the last look must not be used. */
  whyTorn(mark: Mark): string | undefined
  /** Runs `work`, which renames `incoming` to the folder, and the folder to `incoming`. */
  exchange(work: () => Promise<void>): Promise<void>
  /** `incoming` differs from the folder only in what has changed in one of them since then. */
  equalAt: Mark | undefined
  /** The copy that each other node probably has. */
  readonly shared: Map<NodeId, Base>
  /** The last saved copy. */
  saved: Base | undefined
  end(): void
}

/** By path, and not by `Host`, so that a reload costs no whole copy. */
const all = new Map<string, Changes>()
const followers = new Map<string, number>()
const reloadMs = 30_000

export const changesOf = (folder: Folder): Changes => all.getOrInsertComputed(folder.path, () => newChanges(folder))

/** The folder is followed until a while after the returned function is called, unless a reload calls this one again. */
export function followChanges(folder: Folder): () => void {
  const count = (more: number): number => {
    followers.set(folder.path, (followers.get(folder.path) ?? 0) + more)
    return followers.get(folder.path)!
  }
  count(1)
  return () => void setTimeout(() => count(-1) === 0 && changesOf(folder).end(), reloadMs).unref()
}

function newChanges(kept: Folder): Changes {
  const id = randomUUID()
  const queue = oneAtATime()
  const places: Readonly<Record<Tree, string>> = { folder: kept.path, incoming: incomingOf(kept) }
  let watchers: Readonly<Record<Tree, Watcher>> = {
    folder: newWatcher(mostEntries, 'watch'),
    incoming: newWatcher(mostEntries, 'watch'),
  }
  const history: { readonly mark: Mark; readonly tree: Tree; readonly paths: readonly string[] }[] = []
  let weight = 0
  /** The history is complete only after these marks. */
  const knownFrom: Record<Tree, Mark> = { folder: 0, incoming: 0 }
  let [lastMark, changedAt, exchangedAt] = [0, 0, 0]
  let torn: { readonly mark: Mark; readonly why: string } | undefined
  let isOwnWrite: ((path: string) => boolean) | undefined
  const replaced = `${kept.path} was replaced during the copy`

  function record(tree: Tree, paths: readonly string[] | undefined): Mark {
    const mark = ++lastMark
    if (paths?.length === 0) return mark
    if (tree === 'folder') changedAt = mark
    if (paths === undefined) knownFrom[tree] = mark
    else history.push({ mark, tree, paths })
    weight += weightOf(paths ?? [])
    while (weight > mostChanges) {
      const oldest = history.shift()!
      weight -= weightOf(oldest.paths)
      knownFrom[oldest.tree] = Math.max(knownFrom[oldest.tree], oldest.mark)
    }
    return mark
  }

  function since(mark: Mark | undefined, trees: Tree | 'both'): Paths | undefined {
    const from = trees === 'both' ? Math.max(knownFrom.folder, knownFrom.incoming) : knownFrom[trees]
    if (mark === undefined || mark < from) return undefined
    const later = history.slice(history.findLastIndex(one => one.mark <= mark) + 1)
    return new Set(later.flatMap(({ tree, paths }) => (trees === 'both' || tree === trees ? paths : [])))
  }

  const changes: Changes = {
    look: (tree, depth = 'look') =>
      queue('', async () => {
        const found = await watchers[tree].look(places[tree], depth)
        const { files, folders, bytes, database, isNew, lacksWatches = false } = found
        const isOwn = tree === 'incoming' ? isOwnWrite : undefined
        const mark = record(tree, isOwn ? (found.changed ?? []).filter(path => !isOwn(path)) : found.changed)
        const why = isNew ? replaced : database && tornDatabase(shownPath(kept.path, database))
        if (tree === 'folder' && why) torn = { mark, why }
        return { mark, files, folders, bytes, lacksWatches, refusal: whyRefused(kept.path, found) }
      }),
    async writing(isOwn, work) {
      isOwnWrite = isOwn
      try {
        await work()
        await changes.look('incoming', 'sync')
      } finally {
        isOwnWrite = undefined
      }
    },
    isTouched: () => watchers.folder.isTouched(),
    changedAt: () => changedAt,
    exchangedAt: () => exchangedAt,
    contentName: () => `${id}-${changedAt}`,
    since,
    whyTorn: mark => (torn !== undefined && torn.mark > mark ? torn.why : undefined),
    exchange: work =>
      queue('', async () => {
        const differences = since(changes.equalAt, 'both')
        changes.shared.clear()
        // If this fails halfway, each watcher notices that it has another folder.
        await work()
        watchers = { folder: watchers.incoming, incoming: watchers.folder }
        exchangedAt = record('folder', differences && [...differences])
        changedAt = exchangedAt
        torn = { mark: changedAt, why: replaced }
      }),
    equalAt: undefined,
    shared: new Map(),
    saved: undefined,
    end() {
      all.delete(kept.path)
      for (const watcher of Object.values(watchers)) watcher.end()
    },
  }
  return changes
}

/** As in bin/keep-watch, a very long path counts as several. */
const weightOf = (paths: readonly string[]): number => paths.reduce((sum, path) => sum + 1 + (path.length >> 8), 0)

const tornDatabase = (path: string): string =>
  `${path} is a database of SQLite that is written during each copy, which would damage it; move it out of the folder, and use DRBD for it`

/** Whether a folder on the way to `path` is among the paths, with all that lies below it. */
export function isBelow(paths: Paths, path: string): boolean {
  for (let at = path.indexOf('/'); at >= 0; at = path.indexOf('/', at + 1))
    if (paths.has(path.slice(0, at))) return true
  return false
}

/** Like `look`, but rejects if `keep` refuses the content. */
export async function accepted(folder: Folder, tree: Tree, depth?: Depth): Promise<Look> {
  const look = await changesOf(folder).look(tree, depth)
  if (look.refusal !== undefined) throw new Error(look.refusal)
  return look
}
