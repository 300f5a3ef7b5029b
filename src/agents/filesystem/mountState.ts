/** Where the file system of a resource is mounted, and what its device and directory are. */
import type { Host } from '../agent.ts'
import { type PerlRequest, runPerl } from '../agent.ts'
import { explain, type Ran } from '../results.ts'
import { isBelow, type Mount, parseMountinfo, topAt, unescapeOctal } from './mountinfo.ts'
import { hasBlockDevice, type MountSpec, nameOf } from './mountSpec.ts'

export interface MountState {
  /** All mounts of this host. */
  readonly mounts: readonly Mount[]
  /** The directory of the resource as the kernel knows it: without symbolic links. */
  readonly directory: string
  /** The mounts of the file system at the directory of the resource. */
  readonly ours: readonly Mount[]
  /** The mounts of the same block device at other directories. */
  readonly elsewhere: readonly Mount[]
  /** The topmost mount on the directory, which hides any other mount there. */
  readonly top: Mount | undefined
  /** What device and directory are. Undefined if the list of mounts was enough, so that they were not looked up. */
  readonly paths: Paths | undefined
}

/**
 * The type and the real path of the device and of the mount point. A separate program looks them up, because access to a dead
 * device or server may hang.
 */
export interface Paths {
  /** What the source path is. Undefined if the source is not a path, such as `tmpfs`. */
  readonly source: PathInfo | undefined
  readonly directory: PathInfo
  /** The device numbers (`major:minor`) of mounted btrfs devices, by path: for btrfs, mountinfo shows a number of its own. */
  readonly devices: ReadonlyMap<string, string>
}

export interface PathInfo {
  readonly kind: 'block' | 'directory' | 'other' | 'missing'
  /** The path without symbolic links. If nothing exists there, the path as written in haresources. */
  readonly path: string
  /** `major:minor` of a block device. */
  readonly device?: string
  /** A file system on this device is mounted, perhaps where our list of mounts does not show it. */
  readonly inUse?: boolean
  /** The directory has entries. */
  readonly filled?: boolean
}

export async function readMountState(
  host: Host,
  request: PerlRequest,
  spec: MountSpec,
): Promise<MountState | { readonly unknown: string }> {
  const mounts = readMounts(host)
  if (!mounts) return { unknown: '/proc/self/mountinfo cannot be read' }
  // If the list of mounts shows the file system, do not access the paths: they may hang.
  const plain = findMounts(spec, mounts, undefined)
  if (plain.ours.length > 0) return plain
  const devices = mounts.flatMap(({ fstype, source }) => (fstype === 'btrfs' ? source : []))
  const paths = await inspectPaths(host, request, spec, [...new Set(devices)])
  if ('unknown' in paths) return paths
  // Read again, as mounts may have changed meanwhile.
  return findMounts(spec, readMounts(host) ?? mounts, paths)
}

export function readMounts(host: Host): readonly Mount[] | undefined {
  const text = host.read('/proc/self/mountinfo')
  return text === undefined ? undefined : parseMountinfo(text)
}

export function findMounts(spec: MountSpec, mounts: readonly Mount[], paths: Paths | undefined): MountState {
  const directory = paths?.directory.path ?? spec.directory
  const same = mounts.filter(mount => isSource(mount, spec, mounts, paths))
  const ours = same.filter(({ point }) => point === directory)
  const isElsewhere = (mount: Mount): boolean =>
    mount.point !== directory && (same.includes(mount) || ours.some(({ device }) => device === mount.device))
  return {
    mounts,
    directory,
    ours,
    elsewhere: hasBlockDevice(spec) ? mounts.filter(isElsewhere) : [],
    top: topAt(mounts, directory),
    paths,
  }
}

function isSource(mount: Mount, spec: MountSpec, mounts: readonly Mount[], paths: Paths | undefined): boolean {
  const { source, fstype } = spec
  switch (source.type) {
    case 'device':
    case 'tag':
      return (
        isDevice(mount, source.type === 'device' ? source.path : undefined, paths) || isWithoutLink(mount, spec, paths)
      )
    case 'directory':
      return isBindOf(mount, paths?.source?.path ?? source.path, mounts)
    case 'name':
      return trimSlash(mount.source) === trimSlash(source.name) && (fstype === undefined || isType(mount, fstype))
  }
}

function isDevice(mount: Mount, written: string | undefined, paths: Paths | undefined): boolean {
  if (!mount.source.startsWith('/')) return false
  if (mount.source === written || mount.source === paths?.source?.path) return true
  const device = paths?.source?.device
  return device !== undefined && (mount.device === device || paths?.devices.get(mount.source) === device)
}

/**
 * haresources may name a device by a link of udev, such as /dev/disk/by-label/data. udev removes this link when the label changes
 * or the disk fails. Then any block device at the directory of the resource counts as that device, so that a stop unmounts it.
 */
function isWithoutLink({ source, point }: Mount, spec: MountSpec, paths: Paths | undefined): boolean {
  const hasLink = spec.source.type === 'tag' || nameOf(spec.source).startsWith('/dev/disk/')
  return hasLink && paths?.source?.kind === 'missing' && point === paths.directory.path && source.startsWith('/dev/')
}

/**
 * Whether `mount` is a bind mount of the directory `path`. Such a mount shows the file system that contains `path`, with that
 * directory as its root. If the original mount is gone already, only the end of `path` can be compared with the root.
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

/**
 * Arguments: the source (a path, TAG=value or nothing), the directory, further devices. A label or UUID is looked up in the links
 * of udev. findfs runs only if there is no such link, because it reads every disk.
 */
const pathProgram = String.raw`
use strict; use Cwd ();
my ($source, $directory, @devices) = @ARGV;
sub escaped { my ($text) = @_; $text =~ s/([\x00-\x20\x5c\x7f])/sprintf '\\%03o', ord $1/ge; $text }
sub number { my ($rdev) = @_; (($rdev >> 8) & 0xfff | ($rdev >> 32) & ~0xfff) . ':' . ($rdev & 0xff | ($rdev >> 12) & ~0xff & 0xffffffff) }
sub look {
  my ($path) = @_;
  my @stat = stat $path;
  return ('missing', escaped($path), '-', '-', '-') unless @stat;
  my $kind = -b _ ? 'block' : -d _ ? 'directory' : 'other';
  my $filled = '-';
  if ($kind eq 'directory' && opendir my $entries, $path) {
    $filled = (grep { $_ ne '.' && $_ ne '..' && $_ ne 'lost+found' } readdir $entries) ? 'filled' : 'empty';
  }
  my $real = Cwd::realpath($path);
  my $number = $kind eq 'block' ? number($stat[6]) : '-';
  return ($kind, escaped(defined $real ? $real : $path), $number, $filled, inUse($number) ? 'used' : '-');
}
sub inUse {
  my ($number) = @_;
  my $link = readlink "/sys/dev/block/$number" or return 0;
  my ($name) = $link =~ m{([^/]+)$};
  return -e "/sys/fs/ext4/$name" || -e "/sys/fs/xfs/$name" || glob "/sys/fs/btrfs/*/devices/$name";
}
sub tagged {
  my ($tag, $value) = @_;
  my $name = $value;
  $name =~ s/([^A-Za-z0-9#+\-.:=\@_\x80-\xff])/sprintf '\\x%02x', ord $1/ge;
  my $link = '/dev/disk/by-' . lc($tag) . "/$name";
  return $link if -e $link;
  open my $found, '-|', 'findfs', "$tag=$value" or return "$tag=$value";
  my $line = <$found>; close $found;
  return "$tag=$value" unless defined $line;
  chomp $line; return $line;
}
if ($source ne '') {
  my $path = $source =~ /^((?:PART)?(?:LABEL|UUID))=(.*)$/s ? tagged($1, $2) : $source;
  print join(' ', 'source', look($path)), "\n";
}
for my $device (@devices) { print join(' ', 'device', escaped($device), (look($device))[2]), "\n" }
print join(' ', 'directory', look($directory)), "\n";
`

async function inspectPaths(
  host: Host,
  request: PerlRequest,
  spec: MountSpec,
  devices: readonly string[],
): Promise<Paths | { readonly unknown: string }> {
  const source = spec.source.type === 'name' ? '' : nameOf(spec.source)
  const ran = await runPerl(host, request, pathProgram, [source, spec.directory, ...devices])
  return readPaths({ ...ran, command: `looking at ${source} and ${spec.directory}` })
}

export function readPaths(ran: Ran): Paths | { readonly unknown: string } {
  const lines = ran.output.split('\n').map(line => line.split(' '))
  // The program prints this line last.
  const directory = lines.find(([word]) => word === 'directory')
  if (!ran.ok || directory?.length !== 6) return { unknown: explain(ran) }
  const source = lines.find(([word]) => word === 'source')
  const devices = lines.filter(([word, , device]) => word === 'device' && device !== '-')
  return {
    source: source && readPath(source),
    directory: readPath(directory),
    devices: new Map(devices.map(([, path = '', device = '']) => [unescapeOctal(path), device])),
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
