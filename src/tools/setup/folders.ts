/** The folders whose data move to the replicated disk: which they are, how large they are, and whether they can be moved. */
import { shellWord } from '../../common/shellWord.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import type { Recipe } from './recipes.ts'
import { endless, type Problem, printedLines } from './steps.ts'

export interface Folders {
  readonly mount: string
  /** Folders outside the mount point. Each becomes a symbolic link to its copy on the disk. */
  readonly linked: readonly string[]
  /** Of all of them on this host. */
  readonly bytes: number
  readonly files: number
  /** The size of the files that have changed in the last hour. */
  readonly busyBytes: number
  /** How long it took to read the list of the files. */
  readonly scanMs: number
  readonly uids: readonly number[]
  readonly gids: readonly number[]
}

export const isWithin = (path: string, folder: string): boolean => `${path}/`.startsWith(`${folder}/`)

/** The name of a linked folder on the disk, such as `var-lib-nagios4`. */
export const nameOnDisk = (path: string): string => path.slice(1).replaceAll('/', '-')

/** awk keeps the memory small for any number of files. A file that vanishes meanwhile is no error. */
const measure = `for path; do [ ! -d "$path" ] || find "$path" -ignore_readdir_race -printf '%b %n %y %U %G %T@\\n'; done |
awk -v since="$(($(date +%s) - 3600))" '
  { size = $1 * 512 / ($3 == "f" ? $2 : 1); bytes += size; if ($6 > since) busy += size; uids[$4]; gids[$5] }
  END { printf "%.0f %.0f %.0f\\n", bytes, NR, busy; for (id in uids) print "u" id; for (id in gids) print "g" id }'`

/** Prints the first reason why one of the folders cannot be renamed, or is not what it seems. */
const obstacles = `for path; do
  real=$(realpath -m "$path")
  [ "$real" = "$path" ] || { echo "$path leads to $real by a symbolic link; name the real folder with --mount, or remove the link"; exit; }
  [ ! -e "$path" ] || [ -d "$path" ] || { echo "$path is not a folder"; exit; }
  findmnt -rno TARGET | awk -v path="$path" 'index($0 "/", path "/") == 1 {
    print "a file system is mounted on " $0 ", so " path " cannot be moved aside; name a folder below that mount point with --mount"; exit }'
  awk -v path="$path" '$1 !~ /^#/ && index($2 "/", path "/") == 1 {
    print "/etc/fstab mounts a file system on " $2 "; remove that line, or name another folder with --mount"; exit }' /etc/fstab 2>/dev/null || :
done`

/** Returns the folders, or the problem. */
export async function findFolders(pair: Pair, mount: string, recipes: readonly Recipe[]): Promise<Folders | string> {
  const [here] = pair
  const usual = recipes.flatMap(({ folders = [] }) => folders)
  const outside = usual.filter(path => !isWithin(path, mount) && !isWithin(mount, path))
  const linked = await printedLines(here.remote, 'for path; do [ ! -e "$path" ] || echo "$path"; done', outside)
  if (typeof linked === 'string') return linked
  const all = [mount, ...linked]
  for (const { remote, name } of pair) {
    const found = await printedLines(remote, obstacles, all)
    if (found.length > 0) return `on ${name}, ${typeof found === 'string' ? found : found[0]}`
  }
  const leftOut = await whyLeftOut(here, all, recipes)
  if (leftOut !== undefined) return leftOut
  const beganMs = performance.now()
  const lines = await printedLines(here.remote, measure, all, endless)
  if (typeof lines === 'string') return `cannot read ${mount}: ${lines}`
  const [bytes = 0, files = 0, busyBytes = 0] = lines[0]!.split(' ').map(Number)
  const ids = (kind: string): number[] => lines.flatMap(line => (line.startsWith(kind) ? Number(line.slice(1)) : []))
  return { mount, linked, bytes, files, busyBytes, scanMs: performance.now() - beganMs, uids: ids('u'), gids: ids('g') }
}

/** Data outside the moving folders would stay behind at a take-over. */
async function whyLeftOut({ remote }: Machine, all: readonly string[], recipes: readonly Recipe[]): Promise<Problem> {
  const where = recipes.map(recipe => `(${recipe.where ?? ':'})`).join('\n')
  const used = await printedLines(remote, `{ :; ${where}\n} | xargs -r -d '\\n' realpath -m`)
  if (typeof used === 'string') return used
  const outside = used.find(path => !all.some(folder => isWithin(path, folder)))
  return (
    outside &&
    `the service keeps data in ${outside}, which would not be on the replicated disk\nMove these data below ${all[0]}, or write a folder that contains all data, such as: --mount ${shellWord(outside)}`
  )
}

/** Whether a new ext4 on such a disk has room for the data. Its tables, its journal and the reserve of root take about an eighth. */
export const hasRoom = (diskBytes: number, { bytes, files }: Folders): boolean =>
  bytes + files * 1024 <= diskBytes * 0.85 - 16 * 2 ** 20
