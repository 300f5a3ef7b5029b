/**
 * Notices that the disk under DRBD has gone back in time while its host has not, as after the restore of that disk alone.
 *
 * DRBD cannot tell: its UUIDs stay the same for as long as the copies are connected, and it refuses to raise them then. So the primary
 * raises a counter in a file of the mounted file system, and tells the other node where its block is. Each node reads that block from
 * its own backing disk, and saves the number in its state folder. A disk that returns with a lower number has been restored.
 */

import type { Host } from '../base/host.ts'
import { unescapeOctal } from '../base/mountPaths.ts'
import { runPerl } from '../base/perl.ts'
import type { InPair } from './apart.ts'
import { type DrbdOperation, outOfTurn, runCommand } from './commands.ts'
import raiseProgram from './raiseCounter.pl' with { type: 'text' }
import readProgram from './readCounter.pl' with { type: 'text' }
import { type DrbdState, diskOf, hasLostDisk, isClient, isUp, primaryPeer } from './state.ts'

/** The line of mountinfo for a whole, writable file system on that device, of a type that overwrites a block in its place. */
const mountOf = (device: string): RegExp =>
  new RegExp(`^\\d+ \\d+ ${device} / (\\S+) rw\\b.* - (?:ext[234]|xfs) \\S+ rw\\b`, 'm')

interface Counter {
  readonly volume: string
  readonly offset: number
  /** 0: there is no counter at that offset. */
  readonly count: number
}

const savedFile = (name: string): string => `drbd-${name}.counter`
/** Exists while the saved numbers are those of a copy that is invalid by now. */
const voidFile = (name: string): string => `drbd-${name}.void-counter`
const topicOf = (name: string): string => `counter ${name}`

const countersIn = (text = ''): readonly Counter[] =>
  [...text.matchAll(/(\d+):(\d+)(?::(\d+))?/g)].map(([, volume = '', offset, count = 0]) => ({
    volume,
    offset: Number(offset),
    count: Number(count),
  }))

const savedCounters = ({ lasting }: Host, name: string): readonly Counter[] => countersIn(lasting.read(savedFile(name)))

const hasDisk = (state: DrbdState | undefined): boolean => isUp(state) && !hasLostDisk(state) && !isClient(state)

const numberAfter = (word: string, output: string): number | undefined => {
  const [, digits] = new RegExp(`^${word} (\\d+)$`, 'm').exec(output) ?? []
  return digits === undefined ? undefined : Number(digits)
}

/** A frozen disk holds up a program for as long as it is frozen. With a shorter limit they would pile up. */
const patienceMs = 86_400_000

const perl = async (host: Host, name: string, program: string, args: readonly string[], limitMs: number) =>
  (await runPerl(host, { resource: `drbd ${name}`, action: 'ready', keeps: 'priority' }, program, args, limitMs)).output

async function backingDisk(operation: DrbdOperation, name: string, volume: string): Promise<string | undefined> {
  const { ok, output } = await runCommand(operation, 'drbdadm', ['sh-ll-dev', `${name}/${volume}`])
  return ok ? /^\/\S+$/m.exec(output)?.[0] : undefined
}

/** Undefined: the disk cannot be read. */
const readCount = async (host: Host, name: string, disk: string | undefined, offset: number, limitMs: number) =>
  disk === undefined
    ? undefined
    : numberAfter('count', await perl(host, name, readProgram, [disk, `${offset}`], limitMs))

/** After the four UUIDs, `drbdadm get-gi` prints whether the copy is consistent. DRBD trusts no other. */
async function passesForWhole(operation: DrbdOperation, name: string, volume: string): Promise<boolean> {
  const { ok, output } = await runCommand(operation, 'drbdadm', ['get-gi', `${name}/${volume}`])
  return ok && /^([0-9A-F]{16}:){4}1:/im.test(output)
}

/**
 * Makes the copy invalid if its disk has gone back. Call this before DRBD connects it: a resync would bring the block of the counter.
 * @param state undefined: the resource is down.
 */
export async function checkCounter(
  operation: DrbdOperation,
  name: string,
  state: DrbdState | undefined,
  pair: InPair | undefined,
): Promise<void> {
  const { host } = operation
  if (pair === undefined || pair.copy.isInvalid() || state?.role === 'Primary') return
  if (host.sinceBoot.read(voidFile(name)) !== undefined) return
  for (const { volume, offset, count } of savedCounters(host, name).filter(one => one.count > 0)) {
    const disk = await backingDisk(operation, name, volume)
    const found = await readCount(host, name, disk, offset, 10_000)
    // On an attached disk, somebody may have made a new file system while tandemd was stopped.
    const isOlder = found !== undefined && found < count && (found > 0 || !hasDisk(state))
    if (!isOlder || !(await passesForWhole(operation, name, volume))) continue
    host.note(`the disk ${disk} of ${name} has gone back in time: its counter is ${found}, and has been ${count}`)
    pair.copy.found('restored')
    return host.sinceBoot.write(voidFile(name), '\n')
  }
}

const lookEveryMs = 500
/** A backup must be older than two of these to be noticed for sure. */
const countEveryMs = 5_000

/** Returns where the counters are, as a text for `countersIn`. */
async function raise(host: Host, name: string, { volumes }: DrbdState): Promise<string> {
  const mounts = host.read('/proc/self/mountinfo') ?? ''
  // With the time in it, the number also grows from one file system to the next.
  const least = Math.max(Math.floor(Date.now() / 1_000), ...savedCounters(host, name).map(({ count }) => count + 1))
  const places: string[] = []
  for (const [volume, { minor }] of volumes) {
    const device = `147:${minor}`
    const [, point] = mountOf(device).exec(mounts) ?? []
    if (point === undefined) continue
    const output = await perl(host, name, raiseProgram, [unescapeOctal(point), device, `${least}`], patienceMs)
    const offset = numberAfter('offset', output)
    if (offset !== undefined) places.push(`${volume}:${offset}`)
  }
  return places.join(' ')
}

interface Watched {
  /** The backing disks by volume; undefined: they have not been checked since they were attached. */
  disks?: Map<string, string | undefined> | undefined
  dueAtMs: number
  /** Since when there is a primary that raises no counter. */
  idleSinceMs?: number | undefined
}

/** Keeps the counters of these resources until the returned function is called. */
export function watchCounters(
  host: Host,
  resources: () => readonly (readonly [name: string, state: DrbdState | undefined, pair: InPair])[],
): () => void {
  const { clock, lasting, sinceBoot } = host
  const all = new Map<string, Watched>()
  let isEnded = false

  async function save(name: string, places: readonly Counter[], disks: NonNullable<Watched['disks']>): Promise<void> {
    const counters = new Map(savedCounters(host, name).map(one => [one.volume, one]))
    for (const { volume, offset } of places) {
      disks.set(volume, disks.get(volume) ?? (await backingDisk(outOfTurn(host, name, 10_000), name, volume)))
      const count = offset === 0 ? 0 : await readCount(host, name, disks.get(volume), offset, patienceMs)
      if (count !== undefined) counters.set(volume, { volume, offset, count })
    }
    const text = [...counters.values()].map(({ volume, offset, count }) => `${volume}:${offset}:${count}\n`).join('')
    const isSameDisk = !isEnded && all.get(name)?.disks === disks
    if (isSameDisk && text !== lasting.read(savedFile(name))) await lasting.write(savedFile(name), text)
  }

  /** Returns whether to try again at the next look. */
  async function count(name: string, state: DrbdState | undefined, pair: InPair, watched: Watched): Promise<boolean> {
    const isNew = watched.disks === undefined
    if (hasDisk(state)) watched.disks ??= new Map()
    const { disks, idleSinceMs = clock.nowMs() } = watched
    watched.idleSinceMs = undefined
    if (isNew) await checkCounter(outOfTurn(host, name, 30_000), name, state, pair)
    if (state === undefined || disks === undefined) return false
    if (diskOf(state) !== 'UpToDate' || state.suspended !== undefined || pair.copy.isInvalid()) return true
    const notices = host.cluster?.notices
    const own = state.role === 'Primary' ? await raise(host, name, state) : undefined
    notices?.post(topicOf(name), own || undefined)
    if (own === undefined && primaryPeer(state) === undefined) return true
    const told = countersIn(own ?? pair.homes.map(node => notices?.of(node, topicOf(name))).find(Boolean))
    if (told.length === 0) watched.idleSinceMs = idleSinceMs
    // A mount follows the promotion in a moment. If none does, a new file system may overwrite the former counter.
    if (told.length === 0 && clock.nowMs() - idleSinceMs < countEveryMs) return true
    const places = told.length > 0 ? told : savedCounters(host, name).filter(one => one.count > 0)
    if (places.length > 0) await save(name, places, disks)
    return false
  }

  async function lookAt(name: string, state: DrbdState | undefined, pair: InPair): Promise<void> {
    const watched = all.get(name) ?? { dueAtMs: Number.NEGATIVE_INFINITY }
    all.set(name, watched)
    if (!hasDisk(state)) watched.disks = undefined
    if (pair.copy.isInvalid()) return sinceBoot.write(voidFile(name), '\n')
    if (sinceBoot.read(voidFile(name)) !== undefined) {
      lasting.remove(savedFile(name))
      sinceBoot.remove(voidFile(name))
    }
    const nowMs = clock.nowMs()
    const isAttached = hasDisk(state) && watched.disks === undefined && Number.isFinite(watched.dueAtMs)
    if (nowMs < watched.dueAtMs && !isAttached) return
    watched.dueAtMs = Number.POSITIVE_INFINITY
    const isSoon = await count(name, state, pair, watched).catch(() => false) // a full state folder has its own error
    watched.dueAtMs = isSoon ? nowMs : nowMs + countEveryMs
  }

  function look(): void {
    for (const [name, state, pair] of resources()) lookAt(name, state, pair).catch(() => undefined)
    cancel = clock.after(lookEveryMs, look)
  }

  let cancel = clock.after(lookEveryMs, look)
  return () => {
    isEnded = true
    cancel()
  }
}
