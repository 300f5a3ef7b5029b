/** Reads the kernel's list of mounts, proc_pid_mountinfo(5). Only this list decides what counts as mounted. */
import { unescapeOctal } from '../base/mountPaths.ts'

export interface Mount {
  readonly id: number
  /** The id of the parent mount, which contains the mount point of this one. */
  readonly parent: number
  /** `major:minor` of the file system; for btrfs and network file systems no device has this number. */
  readonly device: string
  /** The part of the file system that is mounted: `/`, or the directory of a bind mount or subvolume. */
  readonly root: string
  /** The mount point. */
  readonly point: string
  /** Options of this mount. */
  readonly flags: readonly string[]
  readonly fstype: string
  readonly source: string
  /** Options of the file system, common to all its mounts. */
  readonly superFlags: readonly string[]
  /** The peer group with which this mount shares mounts and umounts, and those from which it only receives them. */
  readonly shared?: number | undefined
  readonly master?: number | undefined
  readonly propagateFrom?: number | undefined
}

/** Parses the text of /proc/PID/mountinfo. Skips malformed lines. */
export function parseMountinfo(text: string): readonly Mount[] {
  return text.split('\n').flatMap(line => parseLine(line) ?? [])
}

/**
 * Parses a line such as `36 35 98:0 /mnt1 /mnt2 rw,noatime master:1 - ext3 /dev/root rw,errors=continue`. The number of fields
 * before the dash varies.
 */
function parseLine(line: string): Mount | undefined {
  const fields = line.split(' ')
  const dash = fields.indexOf('-', 6)
  if (dash < 0 || fields.length < dash + 4) return undefined
  const [id, parent, device = '', root = '', point = '', flags = ''] = fields
  const [fstype = '', source = '', superFlags = ''] = fields.slice(dash + 1)
  const group = (tag: string): number | undefined => {
    const field = fields.slice(6, dash).find(one => one.startsWith(`${tag}:`))
    return field === undefined ? undefined : Number(field.slice(tag.length + 1))
  }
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
    shared: group('shared'),
    master: group('master'),
    propagateFrom: group('propagate_from'),
  }
}

/** The mount that is visible at the directory `point`. If several are mounted there, this is the topmost one. */
export function topAt(mounts: readonly Mount[], point: string): Mount | undefined {
  const there = mounts.filter(mount => mount.point === point)
  return there.findLast(mount => !there.some(other => other.parent === mount.id && other !== mount))
}

/** Returns `roots` and everything that is mounted inside them, in the order for unmounting: each mount before its parent. */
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

/**
 * Finds a mount that hides `mount` by covering a parent directory of its mount point. A mount on the same mount point is ignored.
 */
export function hiderOf(mounts: readonly Mount[], mount: Mount): Mount | undefined {
  const byId = new Map(mounts.map(one => [one.id, one]))
  const seen = new Set<Mount>()
  for (let step = mount; !seen.has(step);) {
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

/** The command that unmounts these mounts. The newest comes first, because it might be mounted on top of an older one. */
export const umountCommand = (mounts: readonly Mount[]): string =>
  ['umount', ...mounts.map(({ point }) => point).reverse()].join(' ')
