/**
 * Finds the holders of a mounted file system: what would still use it when the services of its group have stopped and `stop.ts` has
 * done what it may. Changes nothing. If a search fails, it finds nothing: the stop itself still proves that the device is free.
 */

import { shellWord } from '../../common/shellWord.ts'
import { ownRound, pause } from '../../system/clock.ts'
import type { Host } from '../base/host.ts'
import { unescapeOctal } from '../base/mountPaths.ts'
import { type PerlRequest, runPerl } from '../base/perl.ts'
import { isDrbdDevice } from '../drbd/devices.ts'
import { isWithin, mountOf } from './line.ts'
import { deepestFirst, type Mount, parseMountinfo } from './mountinfo.ts'
import { hasBlockDevice, type MountSpec } from './mountSpec.ts'
import { type MountState, readMountState } from './mountState.ts'
import mountsProgram from './mounts.pl' with { type: 'text' }
import { describeProcess, endCommand, type FoundProcess, findProcesses } from './processes.ts'
import { afterUmount, childrenOf } from './propagation.ts'
import { whySpared } from './stop.ts'
import { type Service, type StoppedFirst, stoppedFirst } from './stoppedFirst.ts'
import { findUsers, type MountUsers } from './users.ts'

export interface Holder {
  /** A clause, such as `sleep (641) of the unit backup.service has it mounted in its own mount namespace`. */
  readonly what: string
  /** The command that releases the file system. */
  readonly command?: string | undefined
}

/** A holder, unless the services that stop first take it with them. */
interface Suspect extends Holder {
  isEnded(first: StoppedFirst): boolean
}

/** A holder counts only if it is still there after this time: systemd and udev, for example, hold things for a moment. */
const confirmMs = 300
/** The time limit of each program. */
const programMs = 20_000

/** @param services the resources that stop before this file system, or at the same time. */
export async function findHolders(
  host: Host,
  resource: string,
  spec: MountSpec,
  services: readonly Service[],
): Promise<readonly Holder[]> {
  // The output of programs goes to a file with this name, which the regular checks must not share.
  const request: PerlRequest = { resource: `holders of ${resource}`, action: 'ready', withinMs: programMs }
  const directories = services.flatMap(service => mountOf(service.resource)?.directory ?? [])
  const suspects = await findSuspects(host, request, spec, directories)
  if (suspects.length === 0) return []
  const first = await stoppedFirst(host, request, services)
  const holders = suspects.filter(({ isEnded }) => !isEnded(first))
  if (holders.length === 0) return []
  await pause(host.clock, confirmMs)
  const still = new Set((await findSuspects(host, request, spec, directories)).map(({ what }) => what))
  return holders.flatMap(({ isEnded: _, ...holder }) => (still.delete(holder.what) ? holder : []))
}

/** @param directories the mount points of the file systems that stop first. */
async function findSuspects(
  host: Host,
  request: PerlRequest,
  spec: MountSpec,
  directories: readonly string[],
): Promise<readonly Suspect[]> {
  const state = await readMountState(host, request, spec)
  if ('unknown' in state || state.ours.length === 0) return []
  const { mounts, ours, directory, elsewhere } = state
  // The stop ends the users of these mounts. The other mounts of the device it only tries to unmount.
  const cleared = deepestFirst(mounts, [...ours, ...mounts.filter(({ point }) => directories.includes(point))])
  const binds = elsewhere.filter(mount => !cleared.includes(mount))
  const users = await findUsers(host, request, directory, deepestFirst(mounts, ours))
  const spared = users.processes.flatMap(user => {
    const because = whySpared(user, process.pid, users.managerAncestors)
    return because === undefined ? [] : { pid: user.pid, how: `uses ${user.path}, and is not ended because ${because}` }
  })
  const ofBinds: MountUsers[] = []
  for (const bind of binds) ofBinds.push(await findUsers(host, request, bind.point, [bind]))
  const busy = ofBinds.flatMap(({ processes }, at) =>
    processes.map(({ pid }) => ({ pid, how: `uses it through the mount on ${binds[at]!.point}` })),
  )
  // DRBD cannot become Secondary while a program has its device open.
  const device = isDrbdDevice(ours[0]!.source) ? ours[0]!.source : ''
  const pids = [...spared, ...busy].map(({ pid }) => pid)
  const processes = await findProcesses(host, request, device, pids)
  const withPid = (pid: number): readonly FoundProcess[] => processes.filter(one => one.pid === pid)
  return [
    ...spared.flatMap(({ pid, how }) => withPid(pid).map(one => ({ ...byProcess(one, how), command: undefined }))),
    ...busy.flatMap(({ pid, how }) => withPid(pid).map(one => byProcess(one, how))),
    ...processes.filter(one => one.opensDevice).map(one => byProcess(one, `has ${device} open`)),
    ...[users, ...ofBinds].flatMap(({ kernel }) => kernel).flatMap(use => byKernel(host, use, cleared)),
    ...(hasBlockDevice(spec) && state.siblings.length === 0
      ? await byMounts(host, request, state, cleared, processes)
      : []),
  ]
}

const byProcess = (one: FoundProcess, how: string): Suspect => ({
  what: `${describeProcess(one)} ${how}`,
  command: endCommand(one),
  isEnded: first => first.ends(one),
})

/** @param use as `findUsers` describes it. */
function byKernel(host: Host, use: string, cleared: readonly Mount[]): readonly Suspect[] {
  const suspect = (command: string, ...signs: readonly (RegExp | string)[]): readonly Suspect[] => [
    { what: `the kernel uses ${use}`, command, isEnded: first => signs.some(first.mention) },
  ]
  const [, swap] = /^swap on (.*)$/s.exec(use) ?? []
  if (swap !== undefined) return suspect(`swapoff ${shellWord(swap)}`, /\bswapoff\b/, `What=${swap}`)
  const [, loop, file = ''] = /^\/dev\/(loop\d+), a loop device on (.*)$/s.exec(use) ?? []
  if (loop === undefined)
    return suspect('systemctl stop nfs-server.service', /nfs-(kernel-)?server|nfsserver|exportfs|\bnfsd\b/)
  // "mount -o loop" makes a loop device that ends with its mount.
  const isAutomatic = host.read(`/sys/block/${loop}/loop/autoclear`)?.trim() === '1'
  if (isAutomatic && cleared.some(({ source }) => source === `/dev/${loop}`)) return []
  return suspect(`${isAutomatic ? 'umount' : 'losetup -d'} /dev/${loop}`, /\b(losetup|cryptsetup|kpartx)\b/, file)
}

/** The mounts that would keep the file system alive: in other namespaces, as overlays on it, or because they are busy. */
async function byMounts(
  host: Host,
  request: PerlRequest,
  { mounts, ours, elsewhere }: MountState,
  cleared: readonly Mount[],
  processes: readonly FoundProcess[],
): Promise<readonly Suspect[]> {
  const points = [...ours, ...elsewhere].map(({ point }) => point)
  const isOverlay = (mount: Mount): boolean => layersOf(mount).some(path => points.some(point => isWithin(path, point)))
  const namespaces = await readNamespaces(host, request, mounts, processes)
  const overlays = mounts.filter(mount => isOverlay(mount) && !cleared.includes(mount))
  const isGone = afterUmount(
    mounts,
    [...cleared, ...elsewhere, ...overlays],
    namespaces.map(one => one.mounts),
  )
  const byMount = ({ point }: Mount, what: string): Suspect => ({
    what,
    command: `umount ${shellWord(point)}`,
    isEnded: first => first.mention(point),
  })
  const holds = (all: readonly Mount[]): boolean =>
    all.some(mount => (mount.device === ours[0]!.device || isOverlay(mount)) && !isGone(mount, all))
  return [
    ...overlays.map(mount => byMount(mount, `the overlay on ${mount.point} has a layer in it`)),
    ...elsewhere.flatMap(bind =>
      childrenOf(bind, mounts)
        .filter(mount => !isGone(mount, mounts))
        .map(mount => byMount(mount, `${mount.point} is mounted inside its mount on ${bind.point}`)),
    ),
    ...namespaces
      .filter(one => holds(one.mounts))
      .flatMap(({ members, file }) => [
        ...members.map(one => byProcess(one, 'has it mounted in a mount namespace of its own')),
        ...(file ? [byMount(file, `it is mounted in the mount namespace that ${file.point} keeps`)] : []),
      ]),
  ]
}

const layersOf = ({ fstype, superFlags }: Mount): readonly string[] =>
  fstype !== 'overlay'
    ? []
    : superFlags
        .flatMap(flag => /^(?:lower|upper|work|data)dir\+?=(.*)$/.exec(flag)?.[1]?.split(':') ?? [])
        .map(unescapeOctal)

interface Namespace {
  readonly mounts: readonly Mount[]
  readonly members: readonly FoundProcess[]
  /** The mount that keeps the namespace even without processes, as after `unshare --mount=FILE`. */
  readonly file: Mount | undefined
}

async function readNamespaces(
  host: Host,
  request: PerlRequest,
  own: readonly Mount[],
  processes: readonly FoundProcess[],
): Promise<readonly Namespace[]> {
  const files = own.filter(({ fstype, root }) => fstype === 'nsfs' && root.startsWith('mnt:'))
  const names = new Set([...processes.flatMap(({ namespace }) => namespace ?? []), ...files.map(({ root }) => root)])
  const found: Namespace[] = []
  for (const name of names) {
    await ownRound()
    const members = processes.filter(({ namespace }) => namespace === name)
    const file = files.find(({ root }) => root === name)
    const seer = members.find(({ isChrooted }) => !isChrooted)
    const handle = file?.point ?? `/proc/${members[0]?.pid}/ns/mnt`
    const text = seer
      ? host.read(`/proc/${seer.pid}/mountinfo`)
      : (await runPerl(host, request, mountsProgram, [handle], programMs)).output
    found.push({ mounts: parseMountinfo(text ?? ''), members, file })
  }
  return found
}
