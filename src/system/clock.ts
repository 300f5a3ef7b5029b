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
    const timer = setTimeout(call, Math.max(0, delayMs))
    return () => clearTimeout(timer)
  },
}

// This process may be stopped or starved for seconds, and reads no answer and sends no request meanwhile. A time limit that went on
// would blame a service, a disk or a peer for that. So every limit that finds a fault runs on `ownTime`.

/** Timers are late by this much on any busy host. More than that is a delay of this process. */
const usualLateMs = 50
/** A timer of `ownTime` runs in steps. At most one step of each delay goes unnoticed. */
const longestStepMs = 100
const leastSteps = 10
/** The end of each limit has a timer of its own. An answer that has waited unread is read before it. */
const lastWaitMs = 20
const mostLastWaits = 5

const lastPartOf = (limitMs: number): number => Math.min(lastWaitMs, limitMs / leastSteps)

/**
 * Like `clock.after`, for a limit that must not grow, because something else relies on its end. After a delay of this process, it
 * waits only until the input that has arrived is read.
 */
export function atDeadline(clock: Clock, limitMs: number, call: () => void): () => void {
  const lastMs = lastPartOf(limitMs)
  let cancel = clock.after(limitMs - lastMs, () => (cancel = lastWait(clock, lastMs, call)))
  return () => cancel()
}

function lastWait(clock: Clock, waitMs: number, call: () => void): () => void {
  let cancel = (): void => {}
  function wait(waitsLeft: number): void {
    const dueMs = clock.nowMs() + waitMs
    cancel = clock.after(waitMs, () =>
      waitsLeft > 1 && clock.nowMs() - dueMs > lastWaitMs ? wait(waitsLeft - 1) : call(),
    )
  }
  wait(mostLastWaits)
  return () => cancel()
}

const ownTimes = new WeakMap<Clock, Clock>()

/**
 * A clock that stands still while this process does. Its times can be compared only with each other.
 *
 * It finds a delay by its own timers, and so only while one of them runs: an idle process should not wake up for it. A step that
 * ends late still counts as planned, so a limit is reached even if this process is late all the time.
 */
export function ownTime(clock: Clock): Clock {
  const own = ownTimes.get(clock) ?? newOwnTime(clock)
  ownTimes.set(clock, own)
  return own
}

export const ownMs = (clock: Clock): number => ownTime(clock).nowMs()

function newOwnTime(clock: Clock): Clock {
  const steps = new Set<{ readonly dueMs: number }>()
  let lostMs = 0
  let lookedAtMs = Number.NEGATIVE_INFINITY

  /** It looks at the timers itself, because the answer that has waited may be read before they run. */
  function ownNowMs(): number {
    const atMs = clock.nowMs()
    let lateSinceMs = atMs
    for (const step of steps)
      if (atMs - step.dueMs > usualLateMs && steps.delete(step)) lateSinceMs = Math.min(lateSinceMs, step.dueMs)
    lostMs += Math.max(0, atMs - Math.max(lateSinceMs, lookedAtMs))
    lookedAtMs = atMs
    return atMs - lostMs
  }

  const watched: Clock = {
    nowMs: () => clock.nowMs(),
    after(delayMs, call) {
      const step = { dueMs: clock.nowMs() + delayMs }
      const end = (): void => {
        if (clock.nowMs() - step.dueMs > usualLateMs) ownNowMs()
        steps.delete(step)
      }
      steps.add(step)
      const cancel = clock.after(delayMs, () => {
        end()
        call()
      })
      return () => {
        end()
        cancel()
      }
    },
  }

  function after(limitMs: number, call: () => void): () => void {
    const lastMs = lastPartOf(limitMs)
    let cancel = (): void => {}
    function wait(leftMs: number): void {
      const stepMs = Math.min(leftMs, longestStepMs, Math.max(lastWaitMs, limitMs / leastSteps))
      const fromMs = clock.nowMs()
      cancel = watched.after(stepMs, () => {
        const tookMs = clock.nowMs() - fromMs
        const restMs = leftMs - (tookMs - stepMs > usualLateMs ? stepMs : tookMs)
        if (stepMs < leftMs && restMs > 0) wait(restMs)
        else cancel = lastWait(watched, lastMs, call)
      })
    }
    wait(limitMs - lastMs)
    return () => cancel()
  }

  return { nowMs: ownNowMs, after }
}

/** Keeps `ownMs` exact during work that has no timer of `ownTime` all the while. */
export async function watchingDelays<T>(clock: Clock, work: () => Promise<T>): Promise<T> {
  const cancel = ownTime(clock).after(Number.POSITIVE_INFINITY, () => {})
  try {
    return await work()
  } finally {
    cancel()
  }
}

/** Returns the result of `work`, or rejects with `why` if it takes longer than the limit in `ownTime`. The work is not cancelled. */
export function withTimeLimit<T>(work: Promise<T>, limitMs: number, why: string): Promise<T> {
  return new Promise((resolve, reject) => {
    const cancel = ownTime(monotonicClock).after(limitMs, () => reject(new Error(why)))
    work.then(resolve, reject).finally(cancel)
  })
}

/** Servers wait longer than this for a request. So does Node.js for a connection to the first address of a host. */
const harmlessDelayMs = 200
const mostAttempts = 3

/**
 * Repeats an attempt that the other side may have given up because this process stood still, as a server does that gets no request.
 * The attempt needs a time limit in `ownTime`.
 */
export async function againAfterDelay<T>(attempt: () => Promise<T>, mayBeGivenUp: (result: T) => boolean): Promise<T> {
  const lostMs = (): number => nowMs() - ownMs(monotonicClock)
  for (let attempts = 1; ; attempts += 1) {
    const beforeMs = lostMs()
    const result = await attempt()
    if (attempts === mostAttempts || !mayBeGivenUp(result) || lostMs() - beforeMs <= harmlessDelayMs) return result
  }
}
