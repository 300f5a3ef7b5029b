import { shellWord } from '../../common/shellWord.ts'
import type { Resource } from '../../common/types.ts'
import type { Finding } from '../../protocol/status.ts'
import { ownMs } from '../../system/clock.ts'
import { notInstalled } from '../../system/installAdvice.ts'
import { type Agent, type BindContext, type Bound, type Timeouts, timeoutsFor } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { unescapeOctal } from '../base/mountPaths.ts'
import {
  cannot,
  type Hindrance,
  isProblem,
  might,
  type ResourceProblem,
  type Seen,
  startsAtBoot,
} from '../base/results.ts'
import { warnFullKey, warnPercentIn, watchRoom } from '../base/room.ts'
import { isOtherDrbd } from '../drbd/devices.ts'
import { lostName, mountStatus, newAccessCheck, newErrorCheck, newSubvolumeCheck } from './health.ts'
import { appearsWith, mountOf, providersOf, resourcesBefore } from './line.ts'
import { foreignLink, openToHelper } from './links.ts'
import { readMemory } from './memory.ts'
import type { Mount } from './mountinfo.ts'
import { hasBlockDevice, type MountSpec, nameOf, parseMountSpec, usage } from './mountSpec.ts'
import { type MountState, readMountState, remember } from './mountState.ts'
import { checkerFor, planStart, startFilesystem } from './start.ts'
import { stopFilesystem } from './stop.ts'

/** fsck of a large file system takes long, and so does writing back cached data before an umount. */
const timeouts: Timeouts = { startMs: 600_000, stopMs: 120_000, monitorMs: 20_000 }

export interface FilesystemOptions {
  /**
   * If set, each check also reads from the file system and its device, and fails if that takes longer than this time. Off by
   * default, because a healthy disk under load can be slow too.
   */
  readonly readWithinMs?: number
  /** The status warns if a file system on a disk is this full. Missing: its room is not watched. */
  readonly warnPercent?: number
  readonly timeouts?: Timeouts
}

/**
 * The agent that replaces Heartbeat's script Filesystem. The manager never accesses a mounted path itself, because an access to a
 * dead disk or server can block forever. Child processes do it instead.
 */
export const filesystem: Agent = {
  meta: {
    name: 'Filesystem',
    summary: 'A file system, mounted on one node at a time',
    usage,
    timeouts,
    holdsData: true,
    yieldsToScript: true,
    keys: [
      {
        name: 'read_within',
        kind: 'time or off',
        default: 'off',
        summary:
          'makes each check read from the file system and fail if that takes longer than this time, which reveals a hanging disk or file server; off: checks do not read',
      },
      warnFullKey,
    ],
  },
  movingFolder: args => args[1],
  inPacemaker({ args }) {
    const found = parseMountSpec(args)
    if (isProblem(found)) return found
    const { source, directory, fstype, options } = found
    const tags = { LABEL: '-L', UUID: '-U', PARTLABEL: '/dev/disk/by-partlabel/', PARTUUID: '/dev/disk/by-partuuid/' }
    const device = 'tag' in source ? tags[source.tag] + source.value : 'path' in source ? source.path : source.name
    const usual = source.type === 'directory' ? 'none' : 'auto'
    const parameters = { device, directory, fstype: fstype ?? usual, options: options.join() || undefined }
    return { parts: [{ name: `fs${directory}`, provider: 'heartbeat', type: 'Filesystem', parameters }] }
  },
  bind(args, context) {
    const within = context.operations?.own.get('read_within')
    const read = typeof within === 'number' ? { readWithinMs: within } : {}
    const warnPercent = warnPercentIn(context.operations?.own)
    return bindFilesystem(args, context, { ...read, warnPercent, timeouts: timeoutsFor(timeouts, context) })
  },
}

export function bindFilesystem(
  args: readonly string[],
  context: BindContext,
  options: FilesystemOptions = {},
): Bound | ResourceProblem {
  const { resource } = context
  const written = parseMountSpec(args)
  if (isProblem(written)) return written
  const before = resourcesBefore(context)
  const spec: MountSpec = before ? { ...written, earlier: before.flatMap(one => mountOf(one) ?? []) } : written
  const limits = options.timeouts ?? timeouts
  const accessCheck = newAccessCheck(options.readWithinMs)
  const errorCheck = newErrorCheck()
  const subvolumeCheck = newSubvolumeCheck(spec)
  const { warnPercent } = options
  const isWatched = warnPercent !== undefined && hasBlockDevice(spec) && !spec.options.includes('ro')
  const room = isWatched ? watchRoom(resource, spec.directory, warnPercent) : undefined
  async function check(host: Host, action: 'start' | 'monitor', mount: Mount): Promise<Seen> {
    const why = errorCheck(host, mount) ?? subvolumeCheck(mount)
    if (why !== undefined) return { status: 'unknown', why }
    const request = { resource, action, withinMs: limits.monitorMs }
    return accessCheck(host, request, mount, hasBlockDevice(spec) ? mount.source : '')
  }
  /**
   * True after a program such as fsck, mount or umount has timed out: it might still use the device. A successful stop resets this.
   */
  let hasTimedOut = false
  let ofLinks: readonly Finding[] = []
  const hung = (): void => {
    hasTimedOut = true
  }
  return {
    resource,
    kind: 'filesystem',
    timeouts: limits,
    lastStop(host) {
      const { directory = spec.directory, mount, disk } = readMemory(host, resource) ?? {}
      return { by: 'umount', directory, limitMs: limits.stopMs, ...(mount && disk && { device: mount.device }) }
    },
    start(host) {
      const untilMs = ownMs(host.clock) + limits.startMs
      const place = before && { group: context.group, before }
      return startFilesystem({ host, resource, spec, place, untilMs, hung }, mount => check(host, 'start', mount))
    },
    async stop(host) {
      const untilMs = ownMs(host.clock) + limits.stopMs
      const outcome = await stopFilesystem({ host, resource, spec, untilMs, hung }, hasTimedOut)
      if (outcome.ok) hasTimedOut = false
      room?.forget()
      ofLinks = []
      return outcome
    },
    async monitor(host) {
      const state = await readMountState(host, { resource, action: 'monitor', withinMs: limits.monitorMs }, spec)
      if ('unknown' in state) return { status: 'unknown', why: state.unknown }
      await remember(host, resource, spec, state)
      const seen = mountStatus(spec, state)
      const link = seen.status === 'running' ? foreignLink(spec, state) : undefined
      ofLinks = link
        ? [{ level: 'error', code: 'MOUNT-LINK', ...link, text: `the next start is refused: ${link.text}` }]
        : seen.status === 'running'
          ? lostName(spec, state)
          : []
      if (seen.status === 'running') room?.look(host)
      else room?.forget()
      return seen.status === 'running' ? check(host, 'monitor', state.ours.at(-1)!) : seen
    },
    troubles: () => [...ofLinks, ...(room?.problems() ?? [])],
    ready: host => filesystemReadiness(host, resource, spec, before ?? []),
  }
}

/** Whether this host could mount the file system after the resources `before` it, and whether /etc/fstab would mount it at boot. */
async function filesystemReadiness(
  host: Host,
  resource: string,
  spec: MountSpec,
  before: readonly Resource[],
): Promise<readonly Hindrance[]> {
  const state = await readMountState(host, { resource, action: 'monitor' }, spec)
  if ('unknown' in state) return [might(state.unknown)]
  const always = [
    ...bootMount(host.read('/etc/fstab') ?? '', spec),
    ...mountedTwice(spec),
    ...openToHelper(spec, state),
    ...(state.ours.length > 0 ? [] : await missingPrograms(host, resource, spec)),
  ]
  const expected = await afterStartOf(before, host, resource, spec, state)
  const plan = planStart(spec, expected)
  // A missing device is only a warning: it might be attached to a node only when it is needed.
  const awaitsDevice = hasBlockDevice(spec) && expected.paths?.source?.kind === 'missing'
  if (plan.type === 'refused') return [...always, awaitsDevice ? might(plan.why) : cannot(plan.why)]
  if (plan.type !== 'mount') return always
  const missing = plan.makeDirectory ? [might(`${spec.directory} does not exist; the first start creates it`)] : []
  return [...always, ...missing, ...(plan.note === undefined ? [] : [might(plan.note)])]
}

/** The state with the device, the source of a bind mount and the mount point as the earlier resources may provide them. */
async function afterStartOf(
  before: readonly Resource[],
  host: Host,
  resource: string,
  spec: MountSpec,
  state: MountState,
): Promise<MountState> {
  if (state.paths === undefined) return state
  let { source, directory } = state.paths
  // What lies below an earlier mount point now will be hidden.
  const ownLink = (link?: string) =>
    link === undefined || (appearsWith(before, link) && !before.some(one => mountOf(one)?.directory === link))
      ? {}
      : { link }
  if (appearsWith(before, spec.directory) || appearsWith(before, directory.path))
    directory = { kind: 'directory', path: directory.path, ...ownLink(directory.link) }
  if (source?.kind === 'missing') {
    const providers = providersOf(spec, before)
    if (!hasBlockDevice(spec)) {
      if (providers.length > 0 || appearsWith(before, source.path)) source = { ...source, kind: 'directory' }
    } else if (providers.length > 0 && !(await isOtherDrbd(host, resource, source.path, providers)))
      source = { ...source, kind: 'block' }
  }
  return { ...state, paths: { ...state.paths, source, directory } }
}

/** Only btrfs has parts that are mounted one by one. */
function mountedTwice(spec: MountSpec): readonly Hindrance[] {
  const name = nameOf(spec.source)
  const first = spec.earlier?.find(({ source }) => nameOf(source) === name)
  if (first === undefined || !hasBlockDevice(spec) || (spec.fstype ?? first.fstype ?? 'btrfs') === 'btrfs') return []
  const bind = `Filesystem::${first.directory}::${spec.directory}::none::bind`
  return [cannot(`this group mounts ${name} on ${first.directory} already; for a second directory, write ${bind}`)]
}

function bootMount(fstab: string, spec: MountSpec): readonly Hindrance[] {
  const lines = fstab.split('\n').map(line => line.trim().split(/\s+/))
  const name = nameOf(spec.source)
  const found = lines.find(([source = '', directory = '', , options = '']) => {
    if (source.startsWith('#') || directory === '' || options.split(',').includes('noauto')) return false
    return source === name || unescapeOctal(directory) === spec.directory
  })
  if (found === undefined) return []
  return [
    startsAtBoot(
      `/etc/fstab mounts ${found[0]} on ${found[1]} at boot, but only Tandem may do that; add the option noauto to that line`,
    ),
  ]
}

/** The helper programs that mount(8) needs for network file systems. */
const helpers: readonly { readonly types: RegExp; readonly program: string }[] = [
  { types: /^nfs4?$/, program: 'mount.nfs' },
  { types: /^(cifs|smb3)$/, program: 'mount.cifs' },
  { types: /^glusterfs$/, program: 'mount.glusterfs' },
  { types: /^ceph$/, program: 'mount.ceph' },
]
const folders = ['/sbin', '/usr/sbin', '/usr/local/sbin']

/** Checks that the kernel supports the file system, and that fsck and the helper program of mount(8) are installed. */
async function missingPrograms(host: Host, resource: string, spec: MountSpec): Promise<readonly Hindrance[]> {
  const { source, options } = spec
  // A source such as server:/export without a type is NFS.
  const fstype = spec.fstype ?? (source.type === 'name' ? 'nfs' : undefined)
  if (fstype === undefined || source.type === 'directory') return []
  const has = (program: string): boolean => folders.some(folder => host.isExecutable(`${folder}/${program}`))
  const helper = helpers.find(({ types }) => types.test(fstype))
  if (helper !== undefined && !has(helper.program)) return [cannot(notInstalled(helper.program))]
  const checker = checkerFor(fstype, options)
  const noChecker = checker === undefined || has(checker) ? [] : [cannot(notInstalled(checker))]
  const isKnown = has(`mount.${fstype}`) || (await kernelSupports(host, resource, fstype))
  return isKnown
    ? noChecker
    : [...noChecker, cannot(`the kernel does not support ${fstype}; to see why, type: modprobe ${shellWord(fstype)}`)]
}

async function kernelSupports(host: Host, resource: string, fstype: string): Promise<boolean> {
  const known = (host.read('/proc/filesystems') ?? '').split('\n').map(line => line.split('\t').at(-1))
  // The kernel lists `fuse` for all types such as `fuse.sshfs`.
  if (known.includes(fstype) || known.includes(fstype.split('.')[0])) return true
  // Ask modprobe, without loading anything, for the module `fs-TYPE`. The kernel loads that module itself at the first mount.
  const args = ['-n', '-q', `fs-${fstype}`]
  return (await host.run({ resource, action: 'ready', file: 'modprobe', args, timeoutMs: 5_000 })).ok
}
