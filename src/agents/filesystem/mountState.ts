/** Finds out where the file system of a resource is mounted, and whether its device and mount point exist. */

import { explain, type Ran } from '../../system/ran.ts'
import type { Host } from '../base/host.ts'
import { unescapeOctal } from '../base/mountPaths.ts'
import { type PerlRequest, runPerl } from '../base/perl.ts'
import { isDrbdDevice } from '../drbd/devices.ts'
import { diskOf, type Past, pastOf, writeMemory } from './memory.ts'
import { isBelow, type Mount, parseMountinfo, topAt } from './mountinfo.ts'
import { hasBlockDevice, isSubvolume, type MountSpec, nameOf } from './mountSpec.ts'
import pathProgram from './paths.pl' with { type: 'text' }

export interface MountState {
  /** All mounts of this host. */
  readonly mounts: readonly Mount[]
  /** The mount point as the kernel lists it: that of the remembered mount, or else that of haresources with its links resolved. */
  readonly directory: string
  /** The mounts of the configured file system on the configured mount point. */
  readonly ours: readonly Mount[]
  /** What identifies them. With `memory` or `guess`, the source in haresources is missing or means something else now. */
  readonly knownBy: 'name' | 'memory' | 'guess'
  /** The mounts of the same block device at other directories, except `siblings`. */
  readonly elsewhere: readonly Mount[]
  /** Subvolumes of the same btrfs that earlier resources of the group have mounted. The stop of the first one frees the device. */
  readonly siblings: readonly Mount[]
  /** The topmost mount on the directory, which hides any other mount there. */
  readonly top: Mount | undefined
  /** Details of the device and the mount point. Undefined if they were not looked up, because the file system was found mounted. */
  readonly paths: Paths | undefined
  readonly past: Past
}

/**
 * The type and the real path of the device and of the mount point. A separate program looks them up, because access to a dead
 * device or server may hang.
 */
export interface Paths {
  /** Details of the device or directory to be mounted. Undefined if the source is not a path, such as `tmpfs`. */
  readonly source: PathInfo | undefined
  readonly directory: PathInfo
  /**
   * The device number (`major:minor`) of each mounted btrfs device, by path. For btrfs, mountinfo does not show the real number.
   * It names only one device of a btrfs that has several; that one gets the number of the source, if the source is among them.
   */
  readonly devices: ReadonlyMap<string, string>
  /** As `inUse`, for the remembered disk. */
  readonly isFormerInUse?: true
}

export interface PathInfo {
  readonly kind: 'block' | 'directory' | 'other' | 'missing'
  /** The path without symbolic links, as far as they can be followed. */
  readonly path: string
  /** `major:minor` of a block device. */
  readonly device?: string
  /**
   * True if the kernel has a file system on this device mounted, even if only in another mount namespace or after a lazy umount.
   */
  readonly inUse?: boolean
  /** The directory has entries. */
  readonly filled?: boolean
  /** A link of an account on the way. For a source: only if it leads to files of root, or to such that its owner cannot reach. */
  readonly link?: string
  /** An account can put something else at the path. */
  readonly isOpen?: boolean
}

export async function readMountState(
  host: Host,
  request: PerlRequest,
  spec: MountSpec,
): Promise<MountState | { readonly unknown: string }> {
  const mounts = readMounts(host)
  if (!mounts) return { unknown: '/proc/self/mountinfo cannot be read' }
  const past = pastOf(host, request.resource)
  // If the list of mounts shows the file system, that is enough. Looking up its device and mount point could hang on a dead disk.
  const plain = findMounts(spec, mounts, undefined, past)
  const isInPlace = plain.ours.length > 0 && plain.directory === spec.directory
  if (isInPlace && plain.knownBy === 'name') return plain
  const devices = mounts.flatMap(({ fstype, source }) => (fstype === 'btrfs' ? source : []))
  const paths = await inspectPaths(host, request, spec, past, [...new Set(devices)])
  if ('unknown' in paths) return isInPlace ? plain : paths
  // Read the list of mounts again: it might have changed while the paths were looked up.
  return findMounts(spec, readMounts(host) ?? mounts, paths, past)
}

export function readMounts(host: Host): readonly Mount[] | undefined {
  const text = host.read('/proc/self/mountinfo')
  return text === undefined ? undefined : parseMountinfo(text)
}

export function findMounts(
  spec: MountSpec,
  mounts: readonly Mount[],
  paths: Paths | undefined,
  past: Past = {},
): MountState {
  const remembered = mounts.filter(mount => isRemembered(mount, past))
  const written = paths === undefined || mayMislead(spec, paths) ? spec.directory : paths.directory.path
  const directory = remembered[0]?.point ?? written
  const named = mounts.filter(mount => isSource(mount, spec, mounts, paths))
  const there = mounts.filter(({ point }) => point === directory)
  const found = there.filter(mount => remembered.includes(mount) || (remembered.length === 0 && named.includes(mount)))
  const ours = found.length > 0 || paths === undefined ? found : there.filter(one => mayBeOurs(one, spec, paths, past))
  const isElsewhere = (mount: Mount): boolean =>
    ours.length > 0
      ? hasBlockDevice(spec) && ours.some(({ device }) => device === mount.device)
      : (hasBlockDevice(spec) && named.includes(mount)) || hasMoved(mount, spec, past)
  const others = mounts.filter(mount => mount.point !== directory && isElsewhere(mount))
  const siblings = others.filter(mount => isSibling(mount, spec))
  const isSure = remembered.length > 0 ? !past.isGuess : past.isStarted
  return {
    mounts,
    directory,
    ours,
    knownBy: ours.some(mount => named.includes(mount)) ? 'name' : isSure ? 'memory' : 'guess',
    // What else of the device is mounted is then the business of the first sibling.
    elsewhere: siblings.length > 0 ? [] : others,
    siblings,
    top: topAt(mounts, directory),
    paths,
    past,
  }
}

/** A bind mount shows another `root` once its source was renamed. */
const isRemembered = ({ id, device, root, source, point }: Mount, { mount, directory }: Past): boolean =>
  point === directory && device === mount?.device && source === mount.source && (id === mount.id || root === mount.root)

/** Whether the remembered file system is mounted at this other place. The numbers of a tmpfs soon belong to another one. */
function hasMoved({ id, device, root, source }: Mount, spec: MountSpec, { mount, isDiskGone }: Past): boolean {
  if (device !== mount?.device || source !== mount.source) return false
  return hasBlockDevice(spec) ? !isDiskGone : id === mount.id && root === mount.root && !isAnonymous(spec)
}

/**
 * Whether a mount on the mount point, which neither the name nor the memory identifies, may be that of the resource. A stop then
 * unmounts it: otherwise two nodes might have one disk.
 */
function mayBeOurs({ id, device, source }: Mount, spec: MountSpec, paths: Paths, past: Past): boolean {
  if (paths.directory.link !== undefined) return false
  if (!hasBlockDevice(spec)) return Boolean(past.isMounting || past.isStarted)
  if (!/^\/[^/]/.test(source)) return false
  // udev removes a link when the label changes or the disk fails. DRBD makes its devices itself.
  const isWithoutLink = paths.source?.kind === 'missing' && !isDrbdDevice(nameOf(spec.source))
  // btrfs shows another source after one of its disks was replaced.
  const hasOtherSource = id === past.mount?.id && device === past.mount.device
  return Boolean(past.isMounting || past.isStarted || past.wasBegun || isWithoutLink || hasOtherSource)
}

/** Stores what a look has found, and returns the state with it. A file system that is gone is remembered until its disk is free. */
export async function remember(host: Host, resource: string, spec: MountSpec, state: MountState): Promise<MountState> {
  const { ours, elsewhere, siblings, directory, paths, past, knownBy } = state
  const mount = ours.at(-1)
  if (mount === undefined) {
    if (elsewhere.length === 0 && !past.isMounting && !paths?.isFormerInUse) await forget(host, resource, spec, state)
    return state
  }
  const { id, device, root, source } = mount
  const mustFree = hasBlockDevice(spec) && siblings.length === 0
  const disk = mustFree ? diskOf(host, paths?.devices.get(source) ?? device) : undefined
  const memory = { directory, mount: { id, device, root, source }, isGuess: knownBy === 'guess', disk }
  await writeMemory(host, resource, memory)
  return { ...state, past: memory }
}

/** The last resort unmounts the remembered directory, so a link of an account must not choose it. */
export const forget = (host: Host, resource: string, spec: MountSpec, { paths }: MountState): Promise<void> =>
  writeMemory(host, resource, { directory: paths && !paths.directory.link ? paths.directory.path : spec.directory })

const isAnonymous = ({ source }: MountSpec): boolean => source.type === 'name' && !/:\/|^\/\//.test(source.name)

/**
 * By a link, an account could pass off any mount of the host as ours, and have it unmounted. That is not so if the source tells our
 * mount from all others. It is then found also behind such a link, so that it can be stopped.
 */
function mayMislead(spec: MountSpec, paths: Paths): boolean {
  if (paths.directory.link === undefined) return false
  if (spec.source.type === 'name') return isAnonymous(spec)
  return (
    paths.source?.kind === 'missing' || paths.source?.link !== undefined || paths.source?.path === paths.directory.path
  )
}

function isSibling(mount: Mount, spec: MountSpec): boolean {
  if (mount.fstype !== 'btrfs') return false
  if (spec.earlier === undefined) return isSubvolume(spec, mount) === false
  // The subvolume identifies a sibling whose directory is written with a symbolic link.
  const isSameName = (other: MountSpec): boolean => nameOf(other.source) === nameOf(spec.source)
  return spec.earlier.some(
    other =>
      hasBlockDevice(other) && (other.directory === mount.point || (isSameName(other) && isSubvolume(other, mount))),
  )
}

function isSource(mount: Mount, spec: MountSpec, mounts: readonly Mount[], paths: Paths | undefined): boolean {
  const { source, fstype } = spec
  switch (source.type) {
    case 'device':
    case 'tag':
      return isDevice(mount, source.type === 'device' ? source.path : undefined, paths)
    case 'directory':
      return isBindOf(mount, paths?.source?.path ?? source.path, mounts)
    case 'name':
      return trimSlash(mount.source) === trimSlash(source.name) && (fstype === undefined || isType(mount, fstype))
  }
}

function isDevice(mount: Mount, written: string | undefined, paths: Paths | undefined): boolean {
  if (!mount.source.startsWith('/')) return false
  if ([written, mapperName(written), paths?.source?.path].includes(mount.source)) return true
  const device = paths?.source?.device
  return device !== undefined && (mount.device === device || paths?.devices.get(mount.source) === device)
}

/** The list of mounts shows the logical volume /dev/my-vg/data as /dev/mapper/my--vg-data. */
function mapperName(path = ''): string | undefined {
  const [, ...names] = /^\/dev\/([^/]+)\/([^/]+)$/.exec(path) ?? []
  return names.length === 0 ? undefined : `/dev/mapper/${names.map(name => name.replaceAll('-', '--')).join('-')}`
}

/**
 * Whether `mount` is a bind mount of the directory `path`. mountinfo lists a bind mount with the device that contains `path`, and
 * with the location of `path` on that device as `root`. If that device is no longer mounted above `path`, the location cannot be
 * computed; then it is enough that `path` ends with `root`.
 */
function isBindOf(mount: Mount, path: string, mounts: readonly Mount[]): boolean {
  const holders = mounts.filter(({ point }) => point === path || point === '/' || isBelow(path, point))
  const deepest = Math.max(...holders.map(({ point }) => point.length))
  const holder = topAt(mounts, holders.find(({ point }) => point.length === deepest)?.point ?? '')
  if (!holder) return false
  const rest = holder.point === '/' ? path : path.slice(holder.point.length)
  const root = `${holder.root === '/' ? '' : holder.root}${rest}` || '/'
  if (mount.device === holder.device && mount.root === root) return true
  return mount.device !== holder.device && mount.root !== '/' && path.endsWith(mount.root)
}

const trimSlash = (source: string): string => source.replace(/(.)\/+$/, '$1')
const isType = ({ fstype }: Mount, wanted: string): boolean => {
  const nfs = (type: string): string => type.replace(/^(nfs4|efs)$/, 'nfs')
  return nfs(fstype) === nfs(wanted) || (wanted === 'glusterfs' && fstype === 'fuse.glusterfs')
}

async function inspectPaths(
  host: Host,
  request: PerlRequest,
  spec: MountSpec,
  { disk }: Past,
  devices: readonly string[],
): Promise<Paths | { readonly unknown: string }> {
  const source = spec.source.type === 'name' ? '' : nameOf(spec.source)
  const ran = await runPerl(host, request, pathProgram, [source, spec.directory, disk?.number ?? '-', ...devices])
  return readPaths({ ...ran, command: `looking at ${source} and ${spec.directory}` })
}

export function readPaths(ran: Ran): Paths | { readonly unknown: string } {
  const lines = ran.output.split('\n').map(line => line.split(' '))
  // paths.pl prints the line `directory` last, so the output is complete if it has that line.
  const directory = lines.find(([word]) => word === 'directory')
  if (!ran.ok || directory?.length !== 6) return { unknown: explain(ran) }
  const source = lines.find(([word]) => word === 'source')
  const devices = lines.filter(([word, , device]) => word === 'device' && device !== '-')
  const wayOf = (role: string): Pick<PathInfo, 'link' | 'isOpen'> => {
    const [link, open] = ['link', 'open'].map(kind => lines.find(([word, of]) => word === kind && of === role))
    return { ...(link && { link: unescapeOctal(link[2] ?? '') }), ...(open && { isOpen: true }) }
  }
  return {
    source: source && { ...readPath(source), ...wayOf('source') },
    directory: { ...readPath(directory), ...wayOf('directory') },
    devices: new Map(devices.map(([, path = '', device = '']) => [unescapeOctal(path), device])),
    ...(lines.some(([word]) => word === 'former') && { isFormerInUse: true }),
  }
}

function readPath([, kind, path = '', device, filled, use]: readonly string[]): PathInfo {
  return {
    kind: kind as PathInfo['kind'],
    path: unescapeOctal(path),
    ...(device && device !== '-' ? { device } : {}),
    ...(use === 'used' ? { inUse: true } : {}),
    ...(filled && filled !== '-' ? { filled: filled === 'filled' } : {}),
  }
}
