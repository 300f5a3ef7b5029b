/** Warns when a file system fills up. That is no failure of the resource: the other node would find the same disk. */
import type { StatsFs } from 'node:fs'
import { advise, toType } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { AgentKey } from '../../config/operations.ts'
import { wholeNumber } from '../../config/values.ts'
import type { Finding } from '../../protocol/status.ts'
import { megabytes } from '../../system/progress.ts'
import type { Host } from './host.ts'

const usualFullPercent = 90

export const warnFullKey: AgentKey = {
  name: 'warn_full',
  kind: 'count',
  default: `${usualFullPercent}`,
  summary:
    'from this percentage of used space or inodes on a disk, the status has a warning and an alert is sent; a disk that is full is an error',
  read: wholeNumber(1, 100),
}

export const warnPercentIn = (own: ReadonlyMap<string, unknown> | undefined): number =>
  Number(own?.get(warnFullKey.name) ?? usualFullPercent)

const everyMs = 15_000
/** A database needs more than a few blocks to let a client in. */
const leastBytes = 2 ** 20
const leastInodes = 16

export interface RoomWatch {
  /** Begins a look if one is due, and does not wait for it. */
  look(host: Host): void
  problems(): readonly Finding[]
  forget(): void
}

export function watchRoom(resource: string, directory: string, warnPercent: number): RoomWatch {
  let found: Finding | undefined
  let dueAtMs = Number.NEGATIVE_INFINITY
  let mounts = 0

  async function look(host: Host): Promise<void> {
    const during = mounts
    dueAtMs = Number.POSITIVE_INFINITY
    const args = ['--file-system', '--format=%S %b %f %a %c %d', '--', directory]
    const ran = await host.run({
      resource: `${resource}.room`,
      action: 'monitor',
      file: 'stat',
      args,
      timeoutMs: 10_000,
    })
    dueAtMs = host.clock.nowMs() + everyMs
    if (!ran.ok || during !== mounts) return
    const before = found
    const [bsize = 0, blocks = 0, bfree = 0, bavail = 0, files = 0, ffree = 0] = ran.output.split(' ').map(Number)
    found = roomProblem(directory, { bsize, blocks, bfree, bavail, files, ffree }, warnPercent)
    if (found && found.level !== before?.level) host.note(`${resource}: ${found.text}`)
  }

  return {
    look: host => void (host.clock.nowMs() >= dueAtMs && look(host)),
    problems: () => (found ? [found] : []),
    forget() {
      found = undefined
      mounts += 1
    },
  }
}

/** Counts as df(1) does: the blocks that are reserved for root do not help a service. */
export function roomProblem(
  directory: string,
  disk: Pick<StatsFs, 'bsize' | 'blocks' | 'bfree' | 'bavail' | 'files' | 'ffree'>,
  warnPercent: number,
): Finding | undefined {
  const { bsize: size, blocks, bfree: free, bavail: available, files: inodes, ffree: freeInodes } = disk
  if (!(blocks > 0)) return undefined
  const ofBlocks = (100 * (blocks - free)) / (blocks - free + available)
  // btrfs does not count inodes.
  const ofInodes = inodes > 0 ? (100 * (inodes - freeInodes)) / inodes : 0
  const lacksInodes = ofInodes > ofBlocks
  const percent = Math.floor(Math.max(ofBlocks, ofInodes))
  const isFull = percent >= usualFullPercent && (lacksInodes ? freeInodes < leastInodes : available * size < leastBytes)
  if (!isFull && percent < warnPercent) return undefined
  const left = lacksInodes ? `room for ${freeInodes} more files` : `${megabytes(available * size)} left`
  return {
    level: isFull ? 'error' : 'warning',
    code: 'FULL',
    text: isFull
      ? `${directory} is full, with ${left}, so its services cannot write`
      : `${directory} is ${percent} % full, with ${left}`,
    ...advise(
      'remove files, or grow the disk',
      toType(
        'to see what takes the room',
        `du -x${lacksInodes ? ' --inodes' : 'h'} -d 2 ${shellWord(directory)} | sort -h | tail`,
      ),
    ),
  }
}
