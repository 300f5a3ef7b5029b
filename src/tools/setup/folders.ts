/** The folders whose data move to the replicated disk: which they are, how large they are, and whether they can be moved. */
import { posix } from 'node:path'
import { allInOrder, failure, reworded } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { shell, withTrust } from './shell.ts'
import { endless, printedLines, script, valuesOf } from './steps.ts'

export interface Folder {
  readonly path: string
  readonly mode: string
  readonly owner: string
  readonly group: string
  /** Of its file system. */
  readonly type: string
}

export interface DataFolders {
  readonly mount: string
  /** Folders outside the mount point. Each becomes a symbolic link to its copy on the disk. */
  readonly linked: readonly string[]
  /** Of all of them on this host. */
  readonly bytes: number
  readonly files: number
  /** The size of the files that have changed in the last hour. */
  readonly busyBytes: number
  /** The largest of them. While a later copy replaces a file, the disk has it twice. */
  readonly mostBusyBytes: number
  /** How long it took to read the list of the files. */
  readonly scanMs: number
  readonly uids: readonly number[]
  readonly gids: readonly number[]
}

export const isWithin = (path: string, folder: string): boolean => `${path}/`.startsWith(`${folder}/`)

/** Without the paths that lie within another one. */
export const outermost = (paths: readonly string[]): string[] =>
  [...new Set(paths)].filter((path, _, all) => !all.some(other => other !== path && isWithin(path, other)))

/** Each node needs these for itself, also while the other one has the disk. */
export const ofSystem =
  /^\/((boot|dev|proc|sys|run|tmp|root|s?bin|lib\w*|etc\/ha\.d|var\/(tmp|lib\/tandem))(\/.*)?|etc|home|usr(\/\w+)?|var(\/(lib|log|spool|cache))?|)$/

/** The name of a linked folder on the disk, such as `var-lib-nagios4`. */
export const nameOnDisk = (path: string): string => path.slice(1).replaceAll('/', '-')

export interface WantedFolders {
  /** Those of these folders that exist move to the disk, also if they are not below the mount point. */
  readonly moving: readonly string[]
  /** Real paths with data that are not the service's own, so that the administrator must choose the mount point. */
  readonly inside: readonly string[]
  /** Those of `moving` that only a service names. */
  readonly reported: readonly string[]
  /** Folders that root will make and use below the mount point, as in `the list of the NFS clients`. */
  readonly ofRoot: readonly string[]
  /** A group has the disk mounted there. */
  readonly isUsed?: boolean
}

const noFolders = { linked: [], uids: [], gids: [], bytes: 0, files: 0, busyBytes: 0, mostBusyBytes: 0, scanMs: 0 }

export async function findFolders(
  pair: Pair,
  mount: string,
  wanted: WantedFolders,
  warn: (text: string) => void,
): Promise<DataFolders> {
  const [here] = pair
  const { moving, inside, isUsed } = wanted
  const outside = outermost(moving).filter(path => !isWithin(path, mount) && !isWithin(mount, path))
  const linked = await printedLines(
    here.remote,
    'for path; do [ ! -e "$path" ] || printf "%s\\n" "$path"; done',
    outside,
  )
  const all = isUsed ? linked : [mount, ...linked]
  const on = (name: string) => reworded(why => `on ${name}, ${why}`)
  for (const { remote, name } of pair) {
    const [obstacle] = await printedLines(remote, shell('folder-obstacles'), all).catch(on(name))
    if (obstacle !== undefined) throw failure`on ${name}, ${obstacle}`
    const volumes = `${shell('lib-mounts')}for path; do ! is_volume "$path" || echo "$path"; done`
    for (const path of await printedLines(remote, volumes, all).catch(on(name)))
      warn(
        `on ${name}, ${path} is a disk of its own. It keeps the original data, and /etc/fstab will mount it beside that folder`,
      )
  }
  await checkNames(pair, mount, linked)
  // Data outside the moving folders would stay behind at a take-over.
  const leftOut = inside.find(path => ![mount, ...linked].some(folder => isWithin(path, folder)))
  if (leftOut !== undefined)
    throw failure`the service keeps data in ${leftOut}, which would not be on the replicated disk\nMove these data below ${mount}, or write a folder that contains all data, such as: --mount ${shellWord(leftOut)}`
  await checkOwners(pair, mount, linked, wanted)
  if (all.length > 0) await checkLinks(pair, all, mount, warn)
  // The copy would find that out only after the disks are erased.
  await script(here.remote, withTrust('without_links /usr/share /usr/share true')).catch(on(here.name))
  if (all.length === 0) return { ...noFolders, mount }
  return { ...(await measureFolders(here, all[0]!, all.slice(1))), mount, linked }
}

export async function measureFolders(
  { remote }: Machine,
  mount: string,
  linked: readonly string[],
): Promise<DataFolders> {
  const beganMs = performance.now()
  const lines = await printedLines(remote, shell('measure-folders'), [mount, ...linked], endless).catch(
    reworded(why => `cannot read ${mount}: ${why}`),
  )
  const [bytes = 0, files = 0, busyBytes = 0, mostBusyBytes = 0] = lines[0]!.split(' ').map(Number)
  const ids = (kind: string): number[] => lines.flatMap(line => (line.startsWith(kind) ? Number(line.slice(1)) : []))
  return {
    mount,
    linked,
    bytes,
    files,
    busyBytes,
    mostBusyBytes,
    scanMs: performance.now() - beganMs,
    uids: ids('u'),
    gids: ids('g'),
  }
}

/** The copy of a linked folder would take the place of other data. */
async function checkNames([here]: Pair, mount: string, linked: readonly string[]): Promise<void> {
  const places = linked.map(path => `${mount}/${nameOnDisk(path)}`)
  const find = 'for path; do if [ -e "$path" ] || [ -L "$path" ]; then echo "$path"; fi; done'
  const taken = places.length === 0 ? [] : await printedLines(here.remote, find, places)
  const at = places.findIndex((place, nth) => taken.includes(place) || places.indexOf(place) < nth)
  if (at >= 0)
    throw failure`${linked[at]} would be copied to ${places[at]}, but that name is taken\nRename one of the two, or name another folder with --mount.`
}

/** Whoever can change the mount point could replace all that lies below it. And an account must not get a folder of another one moved aside. */
async function checkOwners(
  pair: Pair,
  mount: string,
  linked: readonly string[],
  { reported, ofRoot, inside }: WantedFolders,
): Promise<void> {
  const printed = await allInOrder(
    pair.map(({ remote }) => printedLines(remote, shell('look-at-owners'), [mount, ...linked])),
  )
  const [own = [], theirs = []] = printed.map(lines =>
    valuesOf(lines, 'owner').map(line => {
      const [uid = '', name = '', ...path] = line.split(' ')
      return { uid, name, path: path.join(' ') }
    }),
  )
  const below = [...own.filter(({ path }) => path !== mount), ...ofRoot.map(path => ({ uid: '0', name: 'root', path }))]
  for (const [at, lines] of printed.entries())
    for (const line of valuesOf(lines, 'changer')) {
      const [uid, place] = line.split(/ (.*)/)
      // The disk brings the mount point of this host.
      const isSafe = (one: { uid: string }): boolean =>
        one.uid === uid || (place === mount && (at === 1 || (one.uid === '0' && valuesOf(lines, 'sticky').length > 0)))
      const exposed = below.find(one => !isSafe(one))
      if (exposed)
        throw failure`${exposed.path} belongs to ${exposed.name}, and would lie below ${mount}; but on ${pair[at]!.name}, another account can change ${place}, and could replace it there\n${adviseMount(lines, inside)}`
    }
  const other = theirs.find(
    ({ path, name }) => reported.includes(path) && own.some(one => one.path === path && one.name !== name),
  )
  if (other)
    throw failure`the service keeps data in ${other.path}, but on ${pair[1].name} that folder belongs to ${other.name}, so it is not moved aside\nMove it away there.`
}

/** The mount point must contain the data, and lie above the first place that another account can change. */
function adviseMount(lines: readonly string[], inside: readonly string[]): string {
  const [, open = '/'] = valuesOf(lines, 'changer')[0]!.split(/ (.*)/)
  const above = posix.dirname(open)
  if (!inside.some(path => isWithin(path, open)))
    return 'Name a folder that only root can change, such as: --mount /srv/data'
  return ofSystem.test(above)
    ? `Move ${open} into a new folder that only root can change, such as /srv/data, and name that with --mount.`
    : `Name the folder above, all of which then moves to the disk: --mount ${shellWord(above)}`
}

/** What is behind a link to another folder stays on this host. Packages and settings are on both machines. */
async function checkLinks(
  [here, there]: Pair,
  all: readonly string[],
  mount: string,
  warn: (text: string) => void,
): Promise<void> {
  const inside = [mount, ...all, '/usr', '/etc', '/run', '/tmp', '/proc', '/dev'].join(' ')
  const targets = await printedLines(here.remote, shell('links-that-leave'), [inside, ...all], endless)
  const sayLink = (target: string): string =>
    `a symbolic link in ${listed(all)} leads to ${target}, which is not replicated`
  const [missing] = await printedLines(there.remote, 'for path; do [ -d "$path" ] || echo "$path"; done', targets)
  if (missing !== undefined)
    throw failure`${sayLink(missing)}, and which ${there.name} lacks\nMove that folder below ${all[0]}. Or, if each node may have its own, create it on ${there.name}.`
  for (const target of targets) warn(sayLink(target))
}

/** Whether a new ext4 on such a disk has room for the data. Its tables, its journal and the reserve of root take about an eighth. */
export const hasRoom = (diskBytes: number, { bytes, files, mostBusyBytes }: DataFolders): boolean =>
  bytes + mostBusyBytes + files * 1024 <= diskBytes * 0.85 - 16 * 2 ** 20
