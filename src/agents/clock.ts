/** The clocks and timers of this host. The monotonic clock is the same in all processes, and not changed when the date is set. */
import { readFileSync } from 'node:fs'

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

/** Returns the result of `work`, or rejects with `why` if it takes longer than the limit. The work is not cancelled. */
export function withTimeLimit<T>(work: Promise<T>, limitMs: number, why: string): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(why)), limitMs)
    work.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}

/** Monotonic time in milliseconds, and timers. Tests replace both. */
export interface Clock {
  nowMs(): number
  /** Calls `call` once after the delay. The returned function cancels that. */
  after(delayMs: number, call: () => void): () => void
}

export const monotonicClock: Clock = {
  nowMs,
  after(delayMs, call) {
    const timer = setTimeout(call, delayMs)
    return () => clearTimeout(timer)
  },
}
