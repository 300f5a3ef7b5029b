/** Reads the kernel's list of mounts, proc_pid_mountinfo(5). Only this list decides what counts as mounted. */

export interface Mount {
  readonly id: number
  /** The id of the mount below it. */
  readonly parent: number
  /** `major:minor` of the file system; for btrfs and network file systems no device has this number. */
  readonly device: string
  /** The part of the file system that is mounted: `/`, or the directory of a bind mount or subvolume. */
  readonly root: string
  /** The directory where it is mounted. */
  readonly point: string
  /** Options of this mount. */
  readonly flags: readonly string[]
  readonly fstype: string
  readonly source: string
  /** Options of the file system, common to all its mounts. */
  readonly superFlags: readonly string[]
}

/** Skips lines that it cannot read. */
export function parseMountinfo(text: string): readonly Mount[] {
  return text.split('\n').flatMap(line => parseLine(line) ?? [])
}

/** `36 35 98:0 /mnt1 /mnt2 rw,noatime master:1 - ext3 /dev/root rw,errors=continue`; optional fields before the dash. */
function parseLine(line: string): Mount | undefined {
  const fields = line.split(' ')
  const dash = fields.indexOf('-', 6)
  if (dash < 0 || fields.length < dash + 4) return undefined
  const [id, parent, device = '', root = '', point = '', flags = ''] = fields
  const [fstype = '', source = '', superFlags = ''] = fields.slice(dash + 1)
  return {
    id: Number(id),
    parent: Number(parent),
    device,
    root: unescapeOctal(root),
    point: unescapeOctal(point),
    flags: flags.split(','),
    fstype: unescapeOctal(fstype),
    source: unescapeOctal(source),
    superFlags: superFlags.split(','),
  }
}

/** Blank, tab, newline, backslash and # are written as a backslash and three octal digits; other characters may be. */
export function unescapeOctal(text: string): string {
  return text.replace(/\\([0-3][0-7]{2})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)))
}

/** The mount that is visible at this directory: of several, the one on top. */
export function topAt(mounts: readonly Mount[], point: string): Mount | undefined {
  const there = mounts.filter(mount => mount.point === point)
  return there.findLast(mount => !there.some(other => other.parent === mount.id && other !== mount))
}

/** These mounts and all that are mounted on them, in the order in which they can be unmounted. */
export function deepestFirst(mounts: readonly Mount[], roots: readonly Mount[]): readonly Mount[] {
  const order: Mount[] = []
  const seen = new Set<Mount>()
  const visit = (mount: Mount): void => {
    if (seen.has(mount)) return
    seen.add(mount)
    for (const child of mounts.filter(({ parent }) => parent === mount.id).reverse()) visit(child)
    order.push(mount)
  }
  for (const root of roots.toReversed()) visit(root)
  return order
}

export const isBelow = (path: string, directory: string): boolean => path.startsWith(`${directory}/`)

/** Describes a mount for messages, for example `/dev/drbd0 (ext4)`. */
export const describeMount = ({ source, fstype }: Mount): string =>
  source === fstype ? source : `${source} (${fstype})`

/** The mount that hides `mount`, because it covers a parent directory. Another mount at the same directory does not count. */
export function hiderOf(mounts: readonly Mount[], mount: Mount): Mount | undefined {
  const byId = new Map(mounts.map(one => [one.id, one]))
  const seen = new Set<Mount>()
  for (let step = mount; !seen.has(step); ) {
    seen.add(step)
    const parent = byId.get(step.parent)
    if (!parent) return undefined
    const over = mounts.find(one => one.parent === parent.id && one !== step && isBelow(step.point, one.point))
    if (over) return over
    step = parent
  }
  return undefined
}

/** Lists the mount points for messages, for example `/data, /srv/www`. */
export const pointsOf = (mounts: readonly Mount[]): string => mounts.map(({ point }) => point).join(', ')

/** The command that unmounts all of them, the newest first, because it may be mounted on top of an older one. */
export const umountCommand = (mounts: readonly Mount[]): string =>
  ['umount', ...mounts.map(({ point }) => point).reverse()].join(' ')
