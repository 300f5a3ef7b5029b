/** Lets tests with real files, sockets and programs reach a time limit without waiting for it. */
import { execFileSync } from 'node:child_process'
import { closeSync, constants, openSync, rmSync } from 'node:fs'
import { setImmediate as nextRound } from 'node:timers/promises'
import { vi } from 'vitest'
import { type Clock, monotonicClock } from '../src/system/clock.ts'

/** Runs `work` on a clock that jumps from timer to timer. Real work would lose this race, so it suits only what hangs. */
export async function inVirtualTime<T>(work: () => Promise<T>): Promise<T> {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'hrtime', 'performance'] })
  try {
    let hasEnded = false
    const result = work().finally(() => (hasEnded = true))
    result.catch(() => undefined)
    for (await nextRound(); !hasEnded; await nextRound()) await vi.advanceTimersToNextTimerAsync()
    return await result
  } finally {
    vi.useRealTimers()
  }
}

/** The real clock, which a test can put forward: it first waits until a program hangs, and then skips to its limit. */
export function skippingClock(): Clock & { skip(ms: number): void } {
  let skippedMs = 0
  const timers = new Set<{ readonly atMs: number; arm(): void; run(): void }>()
  const nowMs = () => monotonicClock.nowMs() + skippedMs
  return {
    nowMs,
    after(delayMs, call) {
      let cancel = () => {}
      const timer = {
        atMs: nowMs() + delayMs,
        arm() {
          cancel()
          cancel = monotonicClock.after(Math.max(0, timer.atMs - nowMs()), timer.run)
        },
        run() {
          cancel()
          if (timers.delete(timer)) call()
        },
      }
      timers.add(timer)
      timer.arm()
      return () => void (timers.delete(timer) && cancel())
    },
    // From timer to timer: one jump would be a delay of this process, which uses up no limit.
    skip(ms) {
      const untilMs = nowMs() + ms
      for (;;) {
        const [next] = [...timers].filter(({ atMs }) => atMs <= untilMs).sort((a, b) => a.atMs - b.atMs)
        skippedMs += Math.max(0, (next?.atMs ?? untilMs) - nowMs())
        if (next === undefined) break
        next.run()
      }
      for (const timer of timers) timer.arm()
    },
  }
}

/** Opening a pipe without a reader blocks, like a disk that hangs. The returned function ends that. */
export function hangingFile(path: string): () => void {
  execFileSync('mkfifo', [path])
  return () => {
    const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK)
    rmSync(path, { force: true }) // for a writer that comes only now
    closeSync(reader)
  }
}
