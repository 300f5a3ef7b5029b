/** Whether a file system is mounted and usable. */

import { constants } from 'node:os'
import { exactSpan } from '../../common/duration.ts'
import type { Finding } from '../../protocol/status.ts'
import { processStat } from '../../system/processes.ts'
import { explain } from '../../system/ran.ts'
import type { Host } from '../base/host.ts'
import { type PerlRequest, runPerl } from '../base/perl.ts'
import type { Seen } from '../base/results.ts'
import { diskOf } from './memory.ts'
import { describeMount, type Mount, pointsOf } from './mountinfo.ts'
import { hasBlockDevice, isSubvolume, type MountSpec, nameOf } from './mountSpec.ts'
import type { MountState } from './mountState.ts'
import readProgram from './read.pl' with { type: 'text' }

/**
 * Returns the status from the list of mounts, without touching the file system itself. If the file system is unexpectedly
 * read-only, hidden by another mount, or mounted on another directory, the status is `unknown`. `stopped` would be unsafe: another
 * node could then mount the device while this node still uses it.
 */
export function mountStatus(spec: MountSpec, state: MountState): Seen {
  const { ours, knownBy, elsewhere, siblings, top, directory, paths } = state
  const name = nameOf(spec.source)
  if (ours.length === 0) {
    if (elsewhere.length > 0)
      return { status: 'unknown', why: `${name} is mounted on ${pointsOf(elsewhere)}, not on ${directory}` }
    if ((paths?.source?.inUse || paths?.isFormerInUse) && siblings.length === 0) {
      const where = 'an umount has not ended, it was unmounted lazily, or it is mounted in another mount namespace'
      return { status: 'unknown', why: `${name} is still in use, but not in the list of mounts: ${where}` }
    }
    return top
      ? { status: 'stopped', why: `another file system is mounted on ${directory}: ${describeMount(top)}` }
      : { status: 'stopped' }
  }
  if (knownBy === 'guess')
    return { status: 'unknown', why: `${describeMount(ours.at(-1)!)} is mounted on ${directory}, and may be ${name}` }
  if (paths && ![paths.directory.path, spec.directory].includes(directory))
    return { status: 'unknown', why: `${name} is mounted on ${directory}, but ${spec.directory} no longer leads there` }
  if (top && !ours.includes(top))
    return {
      status: 'unknown',
      why: `${name} is mounted on ${directory}, but ${describeMount(top)} is mounted over it`,
    }
  const why = whyUnusable(spec, ours.at(-1)!)
  return why ? { status: 'unknown', why } : { status: 'running' }
}

/** The file system serves on, but the next start would not find it. */
export function lostName(spec: MountSpec, { ours, knownBy, paths }: MountState): readonly Finding[] {
  if (knownBy !== 'memory' || !hasBlockDevice(spec) || paths?.source === undefined) return []
  const name = nameOf(spec.source)
  const now = paths.source.kind === 'missing' ? 'has vanished' : `now leads to ${paths.source.path}`
  const text = `${ours.at(-1)!.source} is mounted on ${spec.directory}, but ${name} ${now}, so the next start here would not mount that disk`
  return [{ level: 'warning', code: 'MOUNT-NAME', text, fix: `restore ${name}, or correct it in haresources` }]
}

/** After an error the kernel makes a file system read-only or shuts it down, and shows that in its flags. */
function whyUnusable(spec: MountSpec, { point, flags, superFlags, source }: Mount): string | undefined {
  if (superFlags.includes('shutdown')) return `${source} on ${point} was shut down after an error; see dmesg`
  if (spec.options.includes('ro')) return undefined
  // For a bind mount, ignore the flag `ro` of the underlying file system, and judge by the flags of the bind mount itself.
  const isBind = spec.source.type === 'directory'
  const readOnly = flags.includes('ro') || (!isBind && superFlags.includes('ro')) || superFlags.includes('emergency_ro')
  return readOnly
    ? `${source} on ${point} is read-only. Possible causes: an error (see dmesg), a remount by hand, or a write-protected device`
    : undefined
}

/**
 * Returns a check that reports new errors of an ext4 file system. After an error, ext4 stops writing, but some kernels (6.1 and
 * 6.12) do not show that in the mount flags. So the check reads /sys/fs/ext4/DEVICE/errors_count. That count includes old errors
 * until fsck resets it, so only an increase since the first check is reported.
 */
export function newErrorCheck(): (host: Pick<Host, 'read'>, mount: Mount) => string | undefined {
  let first: { readonly id: number; readonly count: number } | undefined
  return (host, { id, device, fstype, source, point }) => {
    const name = fstype === 'ext4' ? diskOf(host, device)?.path.slice('/dev/'.length) : ''
    const text = name ? host.read(`/sys/fs/ext4/${name.replaceAll('/', '!')}/errors_count`) : undefined
    const count = Number(text ?? Number.NaN)
    if (Number.isNaN(count)) return undefined
    if (first?.id !== id || count < first.count) first = { id, count }
    return count > first.count
      ? `${source} on ${point} has had ${count - first.count} new errors, and might have stopped accepting writes; see dmesg`
      : undefined
  }
}

/** These types stay in the list of mounts unchanged when they are dead. Every access then fails, even a look at the mount point. */
const silentDeaths: readonly { readonly types: RegExp; readonly errno: number; readonly what: string }[] = [
  { types: /^xfs$/, errno: constants.errno.EIO, what: 'was shut down after an error; see dmesg' },
  { types: /^fuse/, errno: constants.errno.ENOTCONN, what: 'is dead: the program that serves it has ended' },
]

/** @param device the block device to read from, or empty. */
export type AccessCheck = (host: Host, request: PerlRequest, mount: Mount, device: string) => Promise<Seen>

/**
 * Returns a check that accesses the file system, if its type needs that or `readWithinMs` is set. It does so in a child process,
 * because an access to a dead device or server never returns. While that process hangs, later checks start no further process.
 * A hang counts as a failure only with `readWithinMs`.
 */
export function newAccessCheck(readWithinMs: number | undefined): AccessCheck {
  let stuck: { readonly pid: string; readonly startTime: string } | undefined
  const unless = (why: string): Seen =>
    readWithinMs === undefined ? { status: 'running' } : { status: 'unknown', why }
  return async (host, request, { fstype, source, point }, device) => {
    const death = silentDeaths.find(({ types }) => types.test(fstype))
    if (death === undefined && readWithinMs === undefined) return { status: 'running' }
    const hangs = `${point} is mounted, but does not answer within ${exactSpan(readWithinMs ?? 0)}: its device or server hangs`
    if (stuck && isAlive(host, stuck)) return unless(hangs)
    stuck = undefined
    const ran =
      readWithinMs === undefined
        ? await runPerl(host, request, readProgram, [point])
        : await runPerl(host, { ...request, withinMs: readWithinMs }, readProgram, [point, device], readWithinMs)
    if (ran.ok) return { status: 'running' }
    if (death && ran.output.includes(`\nerror ${death.errno}\n`))
      return { status: 'unknown', why: `${source} on ${point} ${death.what}` }
    if (ran.end.by !== 'timeout') return unless(explain({ ...ran, command: `reading ${point}` }))
    const [, pid = '', startTime = ''] = /^process (\d+) (\d+)$/m.exec(ran.output) ?? []
    stuck = { pid, startTime }
    return unless(hangs)
  }
}

/**
 * Returns a check that a btrfs mount shows the subvolume of the options. A mount that has passed once is not judged again, because
 * a subvolume can be renamed while it is mounted.
 */
export function newSubvolumeCheck(spec: MountSpec): (mount: Mount) => string | undefined {
  let passed: Mount | undefined
  const idOf = (mount: Mount | undefined): string | undefined => mount?.superFlags.find(flag => /^subvolid=/.test(flag))
  return mount => {
    if (mount.fstype !== 'btrfs' || (passed?.id === mount.id && idOf(passed) === idOf(mount))) return undefined
    if (isSubvolume(spec, mount) === false)
      return `${mount.point} shows the subvolume ${mount.root} of ${mount.source}, not the one in haresources`
    passed = mount
    return undefined
  }
}

function isAlive(host: Host, { pid, startTime }: { readonly pid: string; readonly startTime: string }): boolean {
  const text = host.read(`/proc/${pid}/stat`)
  const stat = text === undefined ? undefined : processStat(text)
  return stat !== undefined && stat.state !== 'Z' && stat.startTime === startTime
}
