/** The clocks and timers of this host. The monotonic clock is the same in all processes, and not changed when the date is set. */
import { readFileSync } from 'node:fs'
import { setImmediate as nextRound } from 'node:timers/promises'

/** All clocks of this host, read together. */
export interface Clocks {
  /** The boot ID of the kernel: monotonic times of different boots cannot be compared. */
  readonly boot: string
  readonly monotonicMs: number
  readonly wallMs: number
}

/** CLOCK_MONOTONIC in milliseconds. */
export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6

/**
 * Reads all clocks. tandemd saves these readings with every timestamp that it needs after a restart. The monotonic clock starts
 * again at a reboot, so only the wall clock can then tell the age of such a timestamp.
 */
export const clocks = (): Clocks => ({
  boot: readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim(),
  monotonicMs: nowMs(),
  wallMs: Date.now(),
})

/** A time limit is counted in this many parts. */
const parts = 5

/**
 * Returns the result of `work`, or rejects with `why` if it takes longer than the limit. The work is not cancelled.
 *
 * The work makes no progress while this process is paused or busy, and `why` would then blame the wrong cause. So a part of the
 * limit that ends late counts only a quarter.
 */
export function withTimeLimit<T>(work: Promise<T>, limitMs: number, why: string): Promise<T> {
  const partMs = limitMs / parts
  return new Promise((resolve, reject) => {
    let timer: NodeJS.Timeout
    function wait(partsLeft: number): void {
      const fromMs = nowMs()
      timer = setTimeout(() => {
        const counted = nowMs() - fromMs > 2 * partMs ? 0.25 : 1
        if (partsLeft > counted) wait(partsLeft - counted)
        else reject(new Error(why))
      }, partMs)
    }
    wait(parts)
    work.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}

let lastRound: Promise<void> = Promise.resolve()

/**
 * Resolves in a round of the event loop in which it resolves for no other caller. Await it before work that many callers may want
 * at once: timers and heartbeats are then handled between any two of them.
 */
export function ownRound(): Promise<void> {
  lastRound = lastRound.then(() => nextRound())
  return lastRound
}

/** Monotonic time in milliseconds, and timers. Tests replace both. */
export interface Clock {
  nowMs(): number
  /** Calls `call` once after the delay. The returned function cancels that. */
  after(delayMs: number, call: () => void): () => void
}

export const pause = (clock: Pick<Clock, 'after'>, ms: number): Promise<void> =>
  new Promise(resolve => void clock.after(ms, resolve))

export const monotonicClock: Clock = {
  nowMs,
  after(delayMs, call) {
    const timer = setTimeout(call, delayMs)
    return () => clearTimeout(timer)
  },
}
