/** Whether a file system is mounted and usable. */
import type { Host } from '../agent.ts'
import { runPerl } from '../agent.ts'
import { processStat } from '../program.ts'
import { explain, type Seen } from '../results.ts'
import { describeMount, type Mount, pointsOf } from './mountinfo.ts'
import { type MountSpec, nameOf } from './mountSpec.ts'
import type { MountState } from './mountState.ts'

/**
 * Returns the status from the list of mounts, without touching the file system itself. If the file system is unexpectedly
 * read-only, hidden by another mount, or mounted on another directory, the status is `unknown`. `stopped` would be unsafe: another
 * node could then mount the device while this node still uses it.
 */
export function mountStatus(spec: MountSpec, { ours, elsewhere, top, directory, paths }: MountState): Seen {
  const name = nameOf(spec.source)
  if (ours.length === 0) {
    if (elsewhere.length > 0)
      return { status: 'unknown', why: `${name} is mounted on ${pointsOf(elsewhere)}, not on ${directory}` }
    if (paths?.source?.inUse) {
      const where = 'an umount has not ended, it was unmounted lazily, or it is mounted in another mount namespace'
      return { status: 'unknown', why: `${name} is still in use, but not in the list of mounts: ${where}` }
    }
    return top
      ? { status: 'stopped', why: `another file system is mounted on ${directory}: ${describeMount(top)}` }
      : { status: 'stopped' }
  }
  if (top && !ours.includes(top))
    return {
      status: 'unknown',
      why: `${name} is mounted on ${directory}, but ${describeMount(top)} is mounted over it`,
    }
  const why = whyUnusable(spec, ours.at(-1)!)
  return why ? { status: 'unknown', why } : { status: 'running' }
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
    const name =
      fstype === 'ext4' ? /^DEVNAME=(.+)$/m.exec(host.read(`/sys/dev/block/${device}/uevent`) ?? '')?.[1] : ''
    const text = name ? host.read(`/sys/fs/ext4/${name.replaceAll('/', '!')}/errors_count`) : undefined
    const count = Number(text ?? Number.NaN)
    if (Number.isNaN(count)) return undefined
    if (first?.id !== id || count < first.count) first = { id, count }
    return count > first.count
      ? `${source} on ${point} has had ${count - first.count} new errors, and might have stopped accepting writes; see dmesg`
      : undefined
  }
}

/** Lists the directory, then reads the first block of the device, bypassing all caches. */
const readProgram = String.raw`
use strict; $| = 1;
my ($directory, $device) = @ARGV;
open my $in, '<', "/proc/$$/stat"; my $stat = <$in>; print "process $$ ", (split ' ', $stat =~ s/^.*\) //sr)[19], "\n";
opendir my $entries, $directory or die "$directory: $!\n";
readdir $entries; closedir $entries;
exec 'dd', "if=$device", 'of=/dev/null', 'iflag=direct', 'bs=4096', 'count=1', 'status=none' if $device ne '';
`

export type ReadCheck = (host: Host, resource: string, directory: string, device: string) => Promise<Seen>

/**
 * Returns a check that reads from the file system. It reads in a child process, because a read from a dead device or server never
 * returns. While that process hangs, later checks report the hang and start no further process.
 */
export function newReadCheck(withinMs: number): ReadCheck {
  let stuck: { readonly pid: string; readonly startTime: string } | undefined
  const hangs = (directory: string): Seen => ({
    status: 'unknown',
    why: `${directory} is mounted, but does not answer within ${withinMs / 1_000} s: its device or server hangs`,
  })
  return async (host, resource, directory, device) => {
    if (stuck && isAlive(host, stuck)) return hangs(directory)
    stuck = undefined
    const ran = await runPerl(host, { resource, action: 'monitor' }, readProgram, [directory, device], withinMs)
    if (ran.ok) return { status: 'running' }
    if (ran.end.by !== 'timeout')
      return { status: 'unknown', why: explain({ ...ran, command: `reading ${directory}` }) }
    const [, pid = '', startTime = ''] = /^process (\d+) (\d+)$/m.exec(ran.output) ?? []
    stuck = { pid, startTime }
    return hangs(directory)
  }
}

function isAlive(host: Host, { pid, startTime }: { readonly pid: string; readonly startTime: string }): boolean {
  const text = host.read(`/proc/${pid}/stat`)
  const stat = text === undefined ? undefined : processStat(text)
  return stat !== undefined && stat.state !== 'Z' && stat.startTime === startTime
}
