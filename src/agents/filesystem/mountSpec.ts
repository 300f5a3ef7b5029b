/** The arguments of Filesystem in haresources: what to mount, and where. */
import { unescapeOctal } from '../base/mountPaths.ts'
import type { ResourceProblem } from '../base/results.ts'
import type { Mount } from './mountinfo.ts'

/** What to mount, as written in haresources. */
type Source =
  | { readonly type: 'device'; readonly path: string }
  /** A block device, found by its label or UUID. */
  | { readonly type: 'tag'; readonly tag: Tag; readonly value: string }
  /** A directory of this host, for a bind mount. */
  | { readonly type: 'directory'; readonly path: string }
  /** A source that is not a path, such as `tmpfs` or `server:/export`. The list of mounts shows it as written in haresources. */
  | { readonly type: 'name'; readonly name: string }

type Tag = 'LABEL' | 'UUID' | 'PARTLABEL' | 'PARTUUID'

export interface MountSpec {
  readonly source: Source
  /** The mount point: an absolute path without a trailing slash. It may contain symbolic links. */
  readonly directory: string
  /** The type of the file system. If it is missing, `mount` detects it. */
  readonly fstype?: string
  readonly options: readonly string[]
  /** The file systems before this one in its line of haresources. Missing if there is no line, as in `tandem agent test`. */
  readonly earlier?: readonly MountSpec[]
}

export const usage = 'Filesystem::DEVICE::DIRECTORY[::FSTYPE[::OPTIONS]]'

/** File system types without a block device. Their source is a name such as `tmpfs` or `server:/export`. */
const nameless = /^(tmpfs|ramfs|nfs4?|efs|cifs|smb3|smbfs|glusterfs|ceph|9p|hostfs|overlay|fuse(\.\w+)?)$/

/** The host itself needs these directories: a typing error in haresources must not hide them under a mount. */
const systemDirectory = /^\/(bin|boot|dev|etc|lib(32|64|x32)?|proc|root|run|sbin|sys|usr|var)?$|^\/(dev|proc|sys)\//

/**
 * Parses the arguments of Filesystem. It accepts the same sources as Heartbeat's script and the OCF agent: a device, `LABEL=data`,
 * `-Ldata`, `UUID=...`, `-U...`, `server:/export`, a directory with the option `bind`, `tmpfs`. A blank is written \040, as in
 * fstab.
 */
export function parseMountSpec(words: readonly string[]): MountSpec | ResourceProblem {
  const args = joinBrackets(words)
  const written = ['Filesystem', ...args].join('::')
  const [device = '', point = '', fstype = '', optionText = ''] = args.map(unescapeOctal)
  if (args.length < 2 || args.length > 4) return { problem: `${written} has ${args.length} arguments; write ${usage}` }
  const directory = clean(point)
  if (!directory) return { problem: `"${point}" in ${written} is not the absolute path of a directory; write ${usage}` }
  if (systemDirectory.test(directory)) {
    return { problem: `${written} would hide ${directory}, which the system needs; choose another directory` }
  }
  if (!/^[a-z0-9._-]*$/i.test(fstype)) return { problem: `"${fstype}" in ${written} is not a file system type` }
  if (/[\s\\]/.test(optionText) || optionText.startsWith('-')) {
    return {
      problem: `"${optionText}" in ${written} are not mount options; write a list with commas and without blanks, such as "noatime,acl"`,
    }
  }
  const options = optionText.split(',').filter(option => option !== '')
  if (options.includes('loop')) {
    return {
      problem: `${written}: the option loop is not supported; use the OCF agent: ocf::heartbeat:Filesystem::device=...`,
    }
  }
  const source = readSource(device, fstype, options, written)
  if ('problem' in source) return source
  const isType = !['', 'auto', 'none', 'bind'].includes(fstype)
  return { source, directory, options: withBind(source, options), ...(isType ? { fstype } : {}) }
}

function readSource(
  device: string,
  fstype: string,
  options: readonly string[],
  written: string,
): Source | ResourceProblem {
  const isBind = options.includes('bind') || options.includes('rbind') || fstype === 'bind'
  if (isBind || fstype === 'none') {
    if (!isBind)
      return { problem: `${written}: type none requires the option bind; end the resource with "::none::bind"` }
    const path = clean(device)
    return path ? { type: 'directory', path } : { problem: `"${device}" in ${written} is not the path of a directory` }
  }
  const tagged = readTag(device)
  if (tagged) return tagged
  const isNetwork = /^(\[[^\]]+\]|[^/\s:]+):\//.test(device)
  if (nameless.test(fstype) || (isNetwork && fstype === '')) {
    if (device === '' || device.startsWith('-'))
      return { problem: `"${device}" in ${written} is not a ${fstype} source` }
    if (/^(nfs4?|efs)$/.test(fstype) && !isNetwork) {
      return { problem: `"${device}" in ${written} is not an export; write it as server:/export` }
    }
    return { type: 'name', name: device }
  }
  const path = clean(device)
  if (path) return { type: 'device', path }
  return {
    problem: `"${device}" in ${written} is not a device; use one of these forms: /dev/drbd0, LABEL=data, UUID=..., server:/export`,
  }
}

function readTag(device: string): Source | undefined {
  const match =
    /^(LABEL|UUID|PARTLABEL|PARTUUID)="?([^"]+)"?$/.exec(device) ?? /^(-[LU]|--label|--uuid)[\s=]*(.+)$/.exec(device)
  if (!match) return undefined
  const [, word = '', value = ''] = match
  const tag = /^(-L|--label)$/.test(word) ? 'LABEL' : /^(-U|--uuid)$/.test(word) ? 'UUID' : (word as Tag)
  return { type: 'tag', tag, value }
}

/** Removes doubled and trailing slashes; undefined if the path is not absolute, or contains `.` or `..`. */
function clean(path: string): string | undefined {
  const parts = path.split('/').filter(part => part !== '')
  if (!path.startsWith('/') || parts.includes('.') || parts.includes('..') || /[\0\n]/.test(path)) return undefined
  return `/${parts.join('/')}`
}

/** Adds the mount option `bind` if haresources has `bind` only as the file system type: mount(8) needs it as an option. */
function withBind(source: Source, options: readonly string[]): readonly string[] {
  const needs = source.type === 'directory' && !options.includes('bind') && !options.includes('rbind')
  return needs ? ['bind', ...options] : options
}

/** Rejoins a source such as `[fd00::1]:/export`. Arguments in haresources are split at `::`, which also splits an IPv6 address. */
function joinBrackets(words: readonly string[]): readonly string[] {
  const end = words[0]?.startsWith('[') ? words.findIndex(word => word.includes(']')) : 0
  return end > 0 ? [words.slice(0, end + 1).join('::'), ...words.slice(end + 1)] : words
}

export function nameOf(source: Source): string {
  switch (source.type) {
    case 'device':
    case 'directory':
      return source.path
    case 'tag':
      return `${source.tag}=${source.value}`
    case 'name':
      return source.name
  }
}

export const hasBlockDevice = ({ source }: MountSpec): boolean => source.type === 'device' || source.type === 'tag'

/** Whether a btrfs mount shows the subvolume that the options name; undefined: they name none. */
export function isSubvolume({ options }: MountSpec, { superFlags }: Mount): boolean | undefined {
  const plain = (option: string): string =>
    unescapeOctal(option).replace(/=\/+|\/+$/g, match => match.replaceAll('/', ''))
  const wanted = options.filter(option => /^subvol(id)?=/.test(option) && option !== 'subvolid=0')
  return wanted.length === 0 ? undefined : wanted.every(option => superFlags.map(plain).includes(plain(option)))
}
