/** Work that can take minutes for a large folder, and so runs beside the regular check. */
import { nowMs } from '../../system/clock.ts'

export interface Chore {
  /** Begins the work, unless it runs or rests. Returns why it has failed the last time. */
  tend(work: () => Promise<void>): readonly string[]
}

/** It rests this many times as long as it has worked, so that repeated failures do not keep the disk busy. */
const restFactor = 10
const longestRestMs = 300_000

export function newChore(): Chore {
  let nextAtMs = 0
  let problems: readonly string[] = []

  async function run(work: () => Promise<void>): Promise<void> {
    const beganMs = nowMs()
    nextAtMs = Number.POSITIVE_INFINITY
    problems = await work().then(
      () => [],
      (error: Error) => [error.message],
    )
    nextAtMs = nowMs() + Math.min(longestRestMs, restFactor * (nowMs() - beganMs))
  }

  return {
    tend(work) {
      if (nowMs() >= nextAtMs) void run(work)
      return problems
    },
  }
}
