/** The times in which tandemd did not run: for the log, the status and the metrics. */
import { tenths } from '../../common/duration.ts'
import type { Timing } from '../../common/types.ts'
import type { Finding, ManagerStatus } from '../../protocol/status.ts'
import { clockOf } from '../../views/localTime.ts'
import { graceText } from './advice.ts'

export interface Delays {
  /** A read mark has waited this long for tandemd. */
  note(waitedMs: number, timing: Timing): void
  status(): Omit<ManagerStatus, 'graceS'>
}

/** Shorter waits happen on any busy host. The trial of a reload holds read marks back for a part of a keepalive. */
const leastMs = ({ keepaliveMs }: Timing): number => Math.max(250, keepaliveMs / 2)
const leastToldMs = 1_000
const shownForMs = 3_600_000

export function newDelays(nowMs: () => number, wallMs: () => number, say: (text: string) => void): Delays {
  /** The delays that no later one has equalled, so the first one is the longest. */
  let longest: readonly { readonly ms: number; readonly endMs: number; readonly time: string }[] = []
  let count = 0
  let totalMs = 0
  const isRecent = ({ endMs }: { readonly endMs: number }): boolean => nowMs() - endMs < shownForMs

  return {
    note(ms, timing) {
      if (ms < leastMs(timing)) return
      const endMs = nowMs()
      // One delay makes many read marks late, and the oldest comes first.
      if (endMs - ms < (longest.at(-1)?.endMs ?? Number.NEGATIVE_INFINITY)) return
      count += 1
      totalMs += ms
      const time = new Date(wallMs() - ms).toISOString()
      longest = [...longest.filter(one => one.ms > ms && isRecent(one)), { ms, endMs, time }]
      if (ms >= Math.max(leastToldMs, timing.deadtimeMs / 4))
        say(`tandemd did not run for ${tenths(ms / 1000)}: it was stopped, or this host is overloaded`)
    },
    status() {
      const found = longest.find(isRecent)
      return {
        delays: { count, totalS: Math.round(totalMs) / 1000 },
        ...(found && { longestDelay: { seconds: Math.round(found.ms) / 1000, time: found.time } }),
      }
    },
  }
}

/** Only a warning, so that it changes no exit code and sends no alert. */
export function delayProblems({ longestDelay }: ManagerStatus, graceS: () => number | undefined): readonly Finding[] {
  if (longestDelay === undefined || longestDelay.seconds * 1000 < leastToldMs) return []
  const text = `tandemd did not run for ${tenths(longestDelay.seconds)} at ${clockOf(longestDelay.time).slice(0, 8)}, its longest delay in the last hour; ${graceText(graceS())}`
  return [{ level: 'warning', code: 'SLOW-MANAGER', text, fix: 'find out what overloads this host, or makes it swap' }]
}
