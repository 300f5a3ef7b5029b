/** Warns when a file system fills up. That is no failure of the resource: the other node would find the same disk. */
import { advise, toType } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { StatusProblem } from '../../protocol/status.ts'
import { megabytes } from '../../system/progress.ts'
import type { Host } from '../base/host.ts'

export const usualFullPercent = 90

const everyMs = 15_000
/** A database needs more than a few blocks to let a client in. */
const leastBytes = 2 ** 20
const leastInodes = 16

export interface RoomWatch {
  /** Begins a look if one is due, and does not wait for it. */
  look(host: Host): void
  problems(): readonly StatusProblem[]
  forget(): void
}

export function watchRoom(resource: string, directory: string, warnPercent: number): RoomWatch {
  let found: StatusProblem | undefined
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
    found = roomProblem(directory, ran.output, warnPercent)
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
function roomProblem(directory: string, printed: string, warnPercent: number): StatusProblem | undefined {
  const [size = 0, blocks = 0, free = 0, available = 0, inodes = 0, freeInodes = 0] = printed.split(' ').map(Number)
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
