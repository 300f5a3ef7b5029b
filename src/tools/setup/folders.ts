/** The folders whose data move to the replicated disk: which they are, how large they are, and whether they can be moved. */
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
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
  /** The largest of them. While a later copy replaces a file, the disk has it twice. */
  readonly mostBusyBytes: number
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
  { size = $1 * 512 / ($3 == "f" ? $2 : 1); bytes += size; if ($6 > since) { busy += size; if (size > most) most = size } uids[$4]; gids[$5] }
  END { printf "%.0f %.0f %.0f %.0f\\n", bytes, NR, busy, most; for (id in uids) print "u" id; for (id in gids) print "g" id }'`

/** Defines a shell function. For a folder and files like /proc/PID/mountinfo, it prints FILE TARGET of each mount that shows its data. */
export const mountsOf = `mounts_of() {
  folder=$1; shift
  findmnt -rno MAJ:MIN,FSROOT,TARGET -T "$folder" | tail -n 1 | { read -r device root target
    grep -sH " $device " "$@" | awk -v device="$device" -v within="\${root%/}\${folder#"\${target%/}"}/" '
      $3 == device && index($4 "/", within) == 1 { sub(/:[0-9]+$/, "", $1); print $1, $5 }'; }
}`

/** Prints the first reason why one of the folders cannot be renamed, or is not what it seems. */
const obstacles = `${mountsOf}
for path; do
  real=$(realpath -m "$path")
  [ "$real" = "$path" ] || { echo "$path leads to $real by a symbolic link; name the real folder with --mount, or remove the link"; exit; }
  [ ! -e "$path" ] || [ -d "$path" ] || { echo "$path is not a folder"; exit; }
  findmnt -rno TARGET | awk -v path="$path" 'index($0 "/", path "/") == 1 {
    print "a file system is mounted on " $0 ", so " path " cannot be moved aside; name a folder below that mount point with --mount"; exit }'
  [ ! -d "$path" ] || mounts_of "$path" /proc/self/mountinfo | while read -r _ target; do
    echo "a part of $path is also mounted on $target, where it would stay the original; unmount it"
  done
  awk -v path="$path" 'index($1 "/", path "/") == 1 { print "/etc/fstab mounts " $1 " on " $2 "; remove that line" }
    $1 !~ /^#/ && index($2 "/", path "/") == 1 {
    print "/etc/fstab mounts a file system on " $2 "; remove that line, or name another folder with --mount"; exit }' /etc/fstab 2>/dev/null || :
done`

/** Returns the folders, or the problem. */
export async function findFolders(
  pair: Pair,
  mount: string,
  recipes: readonly Recipe[],
  warn: (text: string) => void,
): Promise<Folders | string> {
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
  const leftOut = (await whyLeftOut(here, all, recipes)) ?? (await whyLinksLeave(pair, all, warn))
  if (leftOut !== undefined) return leftOut
  const beganMs = performance.now()
  const lines = await printedLines(here.remote, measure, all, endless)
  if (typeof lines === 'string') return `cannot read ${mount}: ${lines}`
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

/** What is behind a link to another folder stays on this host. Packages and settings are on both machines. */
async function whyLinksLeave(
  [here, there]: Pair,
  all: readonly string[],
  warn: (text: string) => void,
): Promise<Problem> {
  const inside = [...all, '/usr', '/etc', '/run', '/tmp', '/proc', '/dev'].join(' ')
  const leaving = `inside=$1; shift
for path; do [ ! -d "$path" ] || find "$path" -ignore_readdir_race -type l -xtype d -exec realpath -qe {} + || :; done |
awk -v inside="$inside" 'BEGIN { split(inside, folders, " ") }
  { for (at in folders) if (index($0 "/", folders[at] "/") == 1) next; if (count < 20 && !seen[$0]++) { count++; print } }'`
  const targets = await printedLines(here.remote, leaving, [inside, ...all], endless)
  if (typeof targets === 'string') return targets
  const sayLink = (target: string): string =>
    `a symbolic link in ${listed(all)} leads to ${target}, which is not replicated`
  const [missing] = await printedLines(there.remote, 'for path; do [ -d "$path" ] || echo "$path"; done', targets).then(
    lines => [lines].flat(),
  )
  if (missing !== undefined)
    return `${sayLink(missing)}, and which ${there.name} lacks\nMove that folder below ${all[0]}. Or, if each node may have its own, create it on ${there.name}.`
  for (const target of targets) warn(sayLink(target))
  return undefined
}

/** Whether a new ext4 on such a disk has room for the data. Its tables, its journal and the reserve of root take about an eighth. */
export const hasRoom = (diskBytes: number, { bytes, files, mostBusyBytes }: Folders): boolean =>
  bytes + mostBusyBytes + files * 1024 <= diskBytes * 0.85 - 16 * 2 ** 20
