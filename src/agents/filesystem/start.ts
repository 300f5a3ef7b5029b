/**
 * Mounts a file system, unless that could damage data or hide other mounts. A block device must not be in use, and ext2, ext3 and
 * ext4 are checked with fsck first.
 */

import { withFix } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Outcome } from '../../common/types.ts'
import { beforeQuote } from '../../common/words.ts'
import { ownMs, pause } from '../../system/clock.ts'
import { toInstall } from '../../system/installAdvice.ts'
import { explain, lastLine, type Ran } from '../../system/ran.ts'
import type { RunRequest } from '../../system/runner.ts'
import type { Host } from '../base/host.ts'
import { type PerlRequest, runPerl } from '../base/perl.ts'
import { done, failed, failedWith, type Seen } from '../base/results.ts'
import { mountStatus } from './health.ts'
import { foreignLink, runAtMountPoint } from './links.ts'
import { writeMemory } from './memory.ts'
import { describeMount, isBelow, type Mount, pointsOf, umountCommand } from './mountinfo.ts'
import { hasBlockDevice, type MountSpec, nameOf } from './mountSpec.ts'
import { type MountState, readMountState, remember } from './mountState.ts'
import openProgram from './open.pl' with { type: 'text' }
import { type Place, repairAdvice } from './repair.ts'

export type StartPlan =
  | { readonly type: 'running' }
  | { readonly type: 'refused'; readonly why: string }
  | {
      readonly type: 'mount'
      /** The source argument of mount(8). If haresources has a label or UUID, this is the device that has it. */
      readonly source: string
      /** True if the directory is missing. The start then creates it, as the OCF agent does. */
      readonly makeDirectory: boolean
      readonly note?: string
    }

/** @param check judges a file system that is mounted already. */
export async function startFilesystem(
  operation: FilesystemOperation,
  check: (mount: Mount) => Promise<Seen>,
): Promise<Outcome> {
  const { host, resource, spec } = operation
  const state = await readMountState(host, { resource, action: 'start', keeps: 'all limits' }, spec)
  if ('unknown' in state) return failed(state.unknown)
  await remember(host, resource, spec, state)
  const plan = planStart(spec, state)
  if (plan.type === 'running') {
    const { why } = await check(state.ours.at(-1)!)
    return why === undefined ? done : failed(why)
  }
  if (plan.type === 'refused') return failed(plan.why)
  if (plan.note) host.note(`${resource}: ${plan.note}`)
  const obstacle =
    hasBlockDevice(spec) && state.siblings.length === 0 ? await prepareDevice(operation, plan.source) : undefined
  if (obstacle) return typeof obstacle === 'string' ? failed(obstacle) : obstacle
  await writeMemory(host, resource, { directory: state.directory, isMounting: true })
  return outcomeOf(operation, plan.source, await mount(operation, plan, state))
}

export function planStart(spec: MountSpec, state: MountState): StartPlan {
  const refused = (why: string): StartPlan => ({ type: 'refused', why })
  const { mounts, ours, elsewhere, top, directory, paths } = state
  const name = nameOf(spec.source)
  if (ours.length > 0) {
    const { status, why = '' } = mountStatus(spec, state)
    return status === 'running' ? { type: 'running' } : refused(why)
  }
  const link = foreignLink(spec, state)
  if (link !== undefined) return refused(withFix(link))
  if (elsewhere.length > 0)
    return refused(
      `${name} is mounted on ${pointsOf(elsewhere)} already; to unmount it, type: ${umountCommand(elsewhere)}`,
    )
  if (top)
    return refused(
      `${describeMount(top)} is mounted on ${directory} already; to unmount it, type: umount ${shellWord(directory)}`,
    )
  const hidden = mounts.filter(({ point }) => isBelow(point, directory))
  const below = pointsOf(hidden)
  if (below !== '') return refused(`a mount on ${directory} would hide ${below}; unmount ${below} first`)
  const kind = paths?.directory.kind
  if (kind !== 'directory' && kind !== 'missing') return refused(`${directory} is not a directory`)
  const wrong = wrongSource(spec, paths?.source?.kind)
  if (wrong) return refused(wrong)
  const filled = `${directory} is not empty: its files are hidden while ${name} is mounted`
  return {
    type: 'mount',
    source: spec.source.type === 'tag' ? (paths?.source?.path ?? name) : name,
    makeDirectory: kind === 'missing',
    ...(paths?.directory.filled ? { note: filled } : {}),
  }
}

function wrongSource(spec: MountSpec, kind: string | undefined): string | undefined {
  const name = nameOf(spec.source)
  if (spec.source.type === 'directory')
    return kind === 'directory'
      ? undefined
      : `${name}, to be mounted on ${spec.directory}, is not a directory on this node`
  if (!hasBlockDevice(spec)) return undefined
  if (kind === 'missing')
    return spec.source.type === 'tag'
      ? `no device has ${name}; the command "blkid" lists all labels and UUIDs, except those of DRBD devices that are Secondary`
      : `there is no device ${name} on this node; correct its name in haresources, or make sure that a resource before Filesystem provides it`
  return kind === 'block' ? undefined : `${name} is not a block device`
}

async function mount(
  operation: FilesystemOperation,
  plan: Extract<StartPlan, { type: 'mount' }>,
  { paths }: MountState,
): Promise<Ran> {
  const { spec } = operation
  // What only root can change is still as it was, and a take-over should not wait for a second look.
  const how = { isOpen: paths?.directory.isOpen ?? paths?.source?.isOpen }
  if (plan.makeDirectory) {
    const made = await runForStart(operation, 'mkdir', ['-p', '--', spec.directory], how)
    if (!made.ok) return made
    operation.host.note(`${operation.resource}: ${spec.directory} did not exist and was created as a mount point`)
  }
  const type = spec.fstype === undefined ? [] : ['-t', spec.fstype]
  const options = spec.options.length === 0 ? [] : ['-o', spec.options.join(',')]
  return runForStart(operation, 'mount', [...type, ...options, '--', plan.source, spec.directory], how)
}

/** Whether the start has succeeded. The list of mounts decides that, not the exit code of mount. */
async function outcomeOf(operation: FilesystemOperation, device: string, ran: Ran): Promise<Outcome> {
  const { host, resource, spec, place } = operation
  const after = await readMountState(host, { resource, action: 'start' }, spec)
  const seen = 'unknown' in after ? undefined : mountStatus(spec, await remember(host, resource, spec, after))
  if (seen?.status === 'running') return done
  const repairer = ran.ok ? undefined : repairerFor(ran.output, spec.fstype)
  if (repairer) return failedWith(explain(ran), repairAdvice(`${repairer} ${shellWord(device)}`, spec, place))
  if (!ran.ok) return failed(`${explain(ran)}${mountHint(ran.output, spec.fstype)}`)
  if ('unknown' in after) return failed(after.unknown)
  return failed(seen?.why ?? `mount reported no error, but nothing is mounted on ${spec.directory}`)
}

/** The command that repairs what mount(8) has refused as damaged. Without a type it is XFS: ext2 to ext4 have passed fsck. */
export function repairerFor(output: string, fstype = 'xfs'): string | undefined {
  if (!/Structure needs cleaning/.test(output)) return undefined
  const checker = checkerFor(fstype, [])
  return fstype === 'xfs' ? 'xfs_repair' : checker && `${checker} -f`
}

/** What to do about an error message of mount(8). */
export function mountHint(output: string, fstype: string | undefined): string {
  if (/unknown filesystem type/.test(output))
    return `; the kernel does not support this file system type; to see why, type: modprobe ${shellWord(fstype ?? 'TYPE')}`
  const helper = /mount\.(\w+)/.exec(output)?.[1] ?? fstype ?? ''
  if (/helper program/.test(output) && /^nfs/.test(helper))
    return `; to install the helper program, type: ${toInstall('nfs-common')}`
  if (/helper program/.test(output) && /^(cifs|smb)/.test(helper))
    return `; to install the helper program, type: ${toInstall('cifs-utils')}`
  if (/[Ww]rong medium type/.test(output)) return '; DRBD is Secondary on this node'
  if (/bad superblock|bad option|Structure needs cleaning/.test(output))
    return '; for details from the kernel, type: dmesg'
  return ''
}

/** A start or a stop of a file system. */
export interface FilesystemOperation {
  readonly host: Host
  /** The resource as written in haresources. */
  readonly resource: string
  readonly spec: MountSpec
  readonly place?: Place | undefined
  /** The deadline of the whole operation, in `ownTime`. */
  readonly untilMs: number
  /** Called when a program such as fsck, mount or umount times out. That program might still use the device. */
  hung(): void
}

export type DeviceAccess =
  | { readonly is: 'free' }
  /**
   * The device is in use: by a mount (in any namespace, or detached by a lazy umount), by LVM, md or DRBD, or by a running fsck.
   */
  | { readonly is: 'busy' }
  /** The device does not exist or has no medium. `secondary` is true for a DRBD device that is Secondary on this node. */
  | { readonly is: 'absent'; readonly why: string; readonly secondary: boolean }
  /** DRBD 9 lets no program open the device now, so this does not tell whether it is in use. `again`: only for a moment. */
  | { readonly is: 'closed'; readonly why: string; readonly again: boolean }
  | { readonly is: 'unknown'; readonly why: string }

export async function openExclusively(host: Host, request: PerlRequest, device: string): Promise<DeviceAccess> {
  for (const untilMs = ownMs(host.clock) + againWithinMs; ;) {
    const ran = await runPerl(host, { ...request, keeps: 'all limits' }, openProgram, [device])
    const access = readAccess({ ...ran, command: `opening ${device}` })
    if (access.is !== 'closed' || !access.again || ownMs(host.clock) >= untilMs) return access
    await pause(host.clock, againEveryMs)
  }
}

/** DRBD 9 refuses to open a device while it changes its state. */
const [againEveryMs, againWithinMs] = [250, 10_000]

/** Error numbers of Linux, see errno(3). */
const [EAGAIN, EBUSY, ENODATA, EMEDIUMTYPE, ENOTRECOVERABLE] = [11, 16, 61, 124, 131]
/** What DRBD 9 means by its error numbers. */
const closed: Readonly<Record<number, string>> = {
  [EAGAIN]: 'DRBD is changing its state',
  [ENODATA]: 'DRBD has no quorum, or no current data',
  [ENOTRECOVERABLE]: 'DRBD was made Secondary by force',
}
/** The error numbers that mean "no such device": ENOENT, ENXIO, ENODEV, ENOMEDIUM, EMEDIUMTYPE. */
const absent: readonly number[] = [2, 6, 19, 123, EMEDIUMTYPE]

export function readAccess(ran: Ran): DeviceAccess {
  if (/^free$/m.test(ran.output)) return { is: 'free' }
  const [, code, why = ''] = /^error (\d+) (.*)$/m.exec(ran.output) ?? []
  if (code === undefined) return { is: 'unknown', why: explain(ran) }
  if (Number(code) === EBUSY) return { is: 'busy' }
  if (absent.includes(Number(code))) return { is: 'absent', why, secondary: Number(code) === EMEDIUMTYPE }
  const meaning = closed[Number(code)]
  if (meaning !== undefined) return { is: 'closed', why: `${why} (${meaning})`, again: Number(code) === EAGAIN }
  return { is: 'unknown', why }
}

/** Checks the device and its file system before the mount. @returns why the device cannot be mounted; undefined: it can. */
async function prepareDevice(operation: FilesystemOperation, device: string): Promise<string | Outcome | undefined> {
  const { host, resource, spec, place } = operation
  const access = await openExclusively(host, { resource, action: 'start' }, device)
  if (access.is === 'busy')
    return `${device} is in use on this host, but the list of mounts does not show why. Possible causes: LVM, md or DRBD on top of it, a mount in another namespace, or a lazy umount that has not ended; to see what is built on the device, type: lsblk ${device}`
  if (access.is === 'unknown' || access.is === 'closed') return `${device} cannot be opened: ${access.why}`
  if (access.is === 'absent') {
    const cause = access.secondary
      ? ': DRBD is Secondary on this node; write drbddisk before Filesystem in the same line of haresources'
      : ''
    return `${device} cannot be opened: ${access.why}${cause}`
  }
  const content = await contentOf(operation, device)
  if ('hangs' in content) return content.hangs
  if (/^(raid|crypto)$/.test(content.usage))
    return `${device} holds ${content.type} data and no file system; in haresources, replace it with the device that is built on it, such as /dev/drbd0`
  const program = checkerFor(spec.fstype ?? content.type, spec.options)
  if (program === undefined) return undefined
  const checked = readCheck(await runForStart(operation, program, ['-p', device]), program, device)
  if (checked.note) host.note(`${resource}: ${checked.note}`)
  if (checked.failed === undefined || !checked.needsRepair) return checked.failed
  return failedWith(checked.failed, repairAdvice(`${program} -f ${shellWord(device)}`, spec, place))
}

/** Asks blkid what is on the device. If blkid recognizes nothing, `type` and `usage` are empty, and the mount is tried anyway. */
async function contentOf(
  operation: FilesystemOperation,
  device: string,
): Promise<{ readonly type: string; readonly usage: string } | { readonly hangs: string }> {
  const ran = await runForStart(operation, 'blkid', ['-p', '-o', 'export', device], { keeps: 'all limits' })
  if (ran.end.by === 'timeout') return { hangs: `${explain(ran)}; ${device} does not answer` }
  const value = (name: string): string => new RegExp(`^${name}=(.*)$`, 'm').exec(ran.output)?.[1] ?? ''
  return { type: value('TYPE'), usage: value('USAGE') }
}

async function runForStart(
  { host, resource, untilMs, hung }: FilesystemOperation,
  file: string,
  args: readonly string[],
  { keeps, isOpen }: Pick<RunRequest, 'keeps'> & { readonly isOpen?: boolean | undefined } = {},
): Promise<Ran> {
  const timeoutMs = Math.max(1_000, untilMs - ownMs(host.clock))
  // fsck needs time to leave the disk in order after SIGTERM.
  const graceMs = file.startsWith('fsck') ? 5_000 : 1_000
  const request = { resource, action: 'start', file, args, timeoutMs, graceMs, keeps }
  const ran = await (isOpen ? runAtMountPoint(host, request) : host.run(request))
  if (ran.end.by === 'timeout') hung()
  return ran
}

/** The fsck program to run before the mount, if any. Only ext2, ext3 and ext4 need one: xfs and btrfs recover during the mount. */
export function checkerFor(fstype: string, options: readonly string[]): string | undefined {
  return /^ext[234]$/.test(fstype) && !options.includes('ro') ? `fsck.${fstype}` : undefined
}

/**
 * Interprets the result of fsck(8). Its exit code is a sum of flags: 1 errors corrected, 2 reboot needed, 4 errors remain, 8
 * operational error, 16 wrong usage, 32 cancelled.
 */
export function readCheck(
  ran: Ran,
  program: string,
  device: string,
): { readonly failed?: string; readonly needsRepair?: true; readonly note?: string } {
  const { end, output } = ran
  if (end.by !== 'exit') return { failed: explain(ran) }
  if (end.code === 0) return {}
  const said = lastLine(output)
  if (end.code === 1) return { note: `${program} has corrected ${device}: ${said}` }
  const result =
    end.code & 4 ? 'some errors were not corrected' : end.code & 2 ? 'a reboot is needed' : 'the check could not run'
  const why = `${program} ${device}: ${result} (exit code ${end.code})${beforeQuote}${said}`
  return end.code & 4 ? { failed: why, needsRepair: true } : { failed: why }
}
