/** Measures the gaps between the answers of ping nodes (`common/pingRule.ts`), and finds out whether they are too long. Pure. */

export interface PingGaps {
  /** When the latest gaps at or above the limit ended. */
  readonly tooLongAtMs: readonly number[]
  /** The ping node counts as too poor until then. */
  readonly poorUntilMs: number
  /** The longest gaps, longest first. */
  readonly longestMs: readonly number[]
}

export const noGaps: PingGaps = { tooLongAtMs: [], poorUntilMs: Number.NEGATIVE_INFINITY, longestMs: [] }

/** One or two long gaps are failures, such as the restart of a router. So many within `withinMs` are its habit. */
const habit = 3
const withinMs = 60_000
/** The verdict lasts for ten times the usual pause between such gaps, so that it does not come and go. */
const lastsMs = (pauseMs: number): number => Math.max(10_000, 10 * pauseMs)

export const isPoor = ({ poorUntilMs }: PingGaps, nowMs: number): boolean => nowMs < poorUntilMs

/** The longest gap that has come again and again; 0: too few are measured. */
export const usualGapMs = ({ longestMs }: PingGaps): number => longestMs[habit - 1] ?? 0

export function withGap(before: PingGaps, gapMs: number, limitMs: number, nowMs: number): PingGaps {
  const longest = (all: readonly number[]): number[] => [...all, gapMs].sort((a, b) => b - a).slice(0, habit)
  if (gapMs < limitMs) {
    // Forget the long gaps when they have ended.
    const isOver =
      before.longestMs[0]! >= limitMs && !isPoor(before, nowMs) && nowMs - before.tooLongAtMs.at(-1)! > withinMs
    if (isOver) return { ...noGaps, longestMs: longest(before.longestMs.filter(ms => ms < limitMs)) }
    return gapMs > usualGapMs(before) ? { ...before, longestMs: longest(before.longestMs) } : before
  }
  // Requests wait for ARP during an outage. Their answers then come together, and all end the same gap.
  if (nowMs - (before.tooLongAtMs.at(-1) ?? Number.NEGATIVE_INFINITY) < limitMs / 2) return before
  const tooLongAtMs = [...before.tooLongAtMs, nowMs].slice(-habit)
  const spanMs = nowMs - tooLongAtMs[0]!
  const isHabit = tooLongAtMs.length === habit && (spanMs <= Math.max(withinMs, 10 * limitMs) || isPoor(before, nowMs))
  const untilMs = isHabit ? nowMs + lastsMs(spanMs / (habit - 1)) : Number.NEGATIVE_INFINITY
  return { tooLongAtMs, poorUntilMs: Math.max(before.poorUntilMs, untilMs), longestMs: longest(before.longestMs) }
}
