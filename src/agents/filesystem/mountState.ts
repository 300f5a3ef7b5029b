/** Finds out where the file system of a resource is mounted, and whether its device and mount point exist. */
import { explain, type Ran } from '../../system/ran.ts'
import type { Host } from '../base/host.ts'
import { unescapeOctal } from '../base/mountPaths.ts'
import { type PerlRequest, perlModule, runPerl } from '../base/perl.ts'
import { isBelow, type Mount, parseMountinfo, topAt } from './mountinfo.ts'
import { hasBlockDevice, isSubvolume, type MountSpec, nameOf } from './mountSpec.ts'

export interface MountState {
  /** All mounts of this host. */
  readonly mounts: readonly Mount[]
  /** The mount point from haresources with symbolic links resolved, as the kernel lists it. */
  readonly directory: string
  /** The mounts of the configured file system on the configured mount point. */
  readonly ours: readonly Mount[]
  /** The mounts of the same block device at other directories, except `siblings`. */
  readonly elsewhere: readonly Mount[]
  /** Subvolumes of the same btrfs that earlier resources of the group have mounted. The stop of the first one frees the device. */
  readonly siblings: readonly Mount[]
  /** The topmost mount on the directory, which hides any other mount there. */
  readonly top: Mount | undefined
  /** Details of the device and the mount point. Undefined if they were not looked up, because the file system was found mounted. */
  readonly paths: Paths | undefined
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
  // If the list of mounts shows the file system, that is enough. Looking up its device and mount point could hang on a dead disk.
  const plain = findMounts(spec, mounts, undefined)
  if (plain.ours.length > 0) return plain
  const devices = mounts.flatMap(({ fstype, source }) => (fstype === 'btrfs' ? source : []))
  const paths = await inspectPaths(host, request, spec, [...new Set(devices)])
  if ('unknown' in paths) return paths
  // Read the list of mounts again: it might have changed while the paths were looked up.
  return findMounts(spec, readMounts(host) ?? mounts, paths)
}

export function readMounts(host: Host): readonly Mount[] | undefined {
  const text = host.read('/proc/self/mountinfo')
  return text === undefined ? undefined : parseMountinfo(text)
}

export function findMounts(spec: MountSpec, mounts: readonly Mount[], paths: Paths | undefined): MountState {
  const directory = paths === undefined || mayMislead(spec, paths) ? spec.directory : paths.directory.path
  const same = mounts.filter(mount => isSource(mount, spec, mounts, paths))
  const ours = same.filter(({ point }) => point === directory)
  const isElsewhere = (mount: Mount): boolean =>
    mount.point !== directory && (same.includes(mount) || ours.some(({ device }) => device === mount.device))
  const others = hasBlockDevice(spec) ? mounts.filter(isElsewhere) : []
  const siblings = others.filter(mount => isSibling(mount, spec))
  return {
    mounts,
    directory,
    ours,
    // What else of the device is mounted is then the business of the first sibling.
    elsewhere: siblings.length > 0 ? [] : others,
    siblings,
    top: topAt(mounts, directory),
    paths,
  }
}

/**
 * By a link, an account could pass off any mount of the host as ours, and have it unmounted. That is not so if the source tells our
 * mount from all others. It is then found also behind such a link, so that it can be stopped.
 */
function mayMislead({ source }: MountSpec, paths: Paths): boolean {
  if (paths.directory.link === undefined) return false
  if (source.type === 'name') return !/:\/|^\/\//.test(source.name)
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
 * Whether `mount` counts as the configured device although the udev link to that device, such as /dev/disk/by-label/data, is gone.
 * udev removes the link when the label changes or the disk fails. Any block device on the mount point then counts, so that a stop
 * still unmounts it.
 */
function isWithoutLink({ source, point }: Mount, spec: MountSpec, paths: Paths | undefined): boolean {
  const hasLink = spec.source.type === 'tag' || nameOf(spec.source).startsWith('/dev/disk/')
  return (
    hasLink &&
    paths?.source?.kind === 'missing' &&
    point === paths.directory.path &&
    !paths.directory.link &&
    source.startsWith('/dev/')
  )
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

/**
 * A Perl program that prints the type and real path of each argument: the source (a path, TAG=value or empty), the mount point, and
 * further devices. It finds a label or UUID through the links of udev. findfs is only the fallback, because it reads every disk.
 * A take-over waits for each module that it loads, also for those behind `glob` and `%!`.
 */
const pathProgram = String.raw`
use strict; use Cwd (); ${perlModule('Way')}
my ($ENOENT, $ENOTDIR) = (2, 20);
my ($source, $directory, @devices) = @ARGV;
sub escaped { my ($text) = @_; $text =~ s/([\x00-\x20\x5c\x7f])/sprintf '\\%03o', ord $1/ge; $text }
sub number { my ($rdev) = @_; (($rdev >> 8) & 0xfff | ($rdev >> 32) & ~0xfff) . ':' . ($rdev & 0xff | ($rdev >> 12) & ~0xff & 0xffffffff) }
sub look {
  my ($path) = @_;
  my @stat = stat $path;
  return ($! == $ENOENT || $! == $ENOTDIR ? 'missing' : 'other', escaped(unlinked($path)), '-', '-', '-') unless @stat;
  my $kind = -b _ ? 'block' : -d _ ? 'directory' : 'other';
  my $filled = '-';
  if ($kind eq 'directory' && opendir my $entries, $path) {
    $filled = (grep { $_ ne '.' && $_ ne '..' && $_ ne 'lost+found' } readdir $entries) ? 'filled' : 'empty';
  }
  my $real = Cwd::realpath($path);
  my $number = $kind eq 'block' ? number($stat[6]) : '-';
  return ($kind, escaped(defined $real ? $real : $path), $number, $filled, inUse($number) ? 'used' : '-');
}
# Like realpath, for a path that is missing, or is the mount point of a dead file system.
sub unlinked {
  my ($path) = @_;
  for (1 .. 40) {
    my ($parent, $name) = $path =~ m{^(.*)/([^/]+)/*$}s or last;
    $parent = Cwd::realpath("$parent/") // last;
    $path = "$parent/$name" =~ s{^//}{/}r;
    my $to = readlink($path) // last;
    $path = $to =~ m{^/} ? $to : "$parent/$to";
  }
  $path;
}
sub blockName { (readlink("/sys/dev/block/$_[0]") // '') =~ m{([^/]+)$} ? $1 : '-' }
sub btrfsOf {
  my $name = blockName($_[0]);
  opendir my $all, '/sys/fs/btrfs' or return '';
  (grep { !/^\./ && -e "/sys/fs/btrfs/$_/devices/$name" } readdir $all)[0] // '';
}
sub inUse { my $name = blockName($_[0]); -e "/sys/fs/ext4/$name" || -e "/sys/fs/xfs/$name" || btrfsOf($_[0]) }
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
sub judge {
  my ($role, $path) = @_;
  my $way = Way::walk($path, follows => 1);
  print "link $role ", escaped($way->{link}), "\n" if $way->{link} and !($role eq 'source' and $way->{is_fair});
  print "open $role\n" if $way->{is_open};
}
my $ours = '-';
judge('source', $source) if $source =~ m{^/};
judge('directory', $directory);
if ($source ne '') {
  my $path = $source =~ /^((?:PART)?(?:LABEL|UUID))=(.*)$/s ? tagged($1, $2) : $source;
  my @seen = look($path); $ours = $seen[2];
  print join(' ', 'source', @seen), "\n";
}
for my $device (@devices) {
  my $number = (look($device))[2];
  $number = $ours if btrfsOf($ours) && btrfsOf($ours) eq btrfsOf($number);
  print join(' ', 'device', escaped($device), $number), "\n";
}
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
  // `pathProgram` prints the line `directory` last, so the output is complete if it has that line.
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
