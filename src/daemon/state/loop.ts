/** The event loop of a node: one queue, one state, one timer. */
import type { Effect, Event } from '../../core/events.ts'
import type { Cluster } from '../../core/state.ts'
import { mayWait, nextStepMs, stepAll } from '../../core/step.ts'
import { nowMs } from '../../system/clock.ts'

interface LoopClock {
  nowMs(): number
  /**
   * Calls `wake` when `atMs` is reached, but after a minute at the latest, so `wake` has to check the time. Returns a function
   * that cancels the call.
   */
  wakeAt(atMs: number, wake: () => void): () => void
  /** Calls back when all input that has already arrived has been read. */
  afterInput(call: () => void): void
}

export const loopClock: LoopClock = {
  nowMs,
  wakeAt(atMs, wake) {
    const delayMs = Math.min(Math.max(0, Math.ceil(atMs - nowMs())), 60_000)
    const timer = setTimeout(wake, delayMs)
    return () => clearTimeout(timer)
  },
  afterInput: call => void setImmediate(call),
}

/** An event that comes this soon after the last round has waited for it, and more may wait behind it. */
const behindMs = 1

/** Removes the events of the next step from the queue: one, or several that may wait for each other. */
export function takeNext(queue: Event[]): readonly Event[] {
  const alone = queue.findIndex(event => !mayWait(event))
  return queue.splice(0, alone < 0 ? queue.length : Math.max(1, alone))
}

/** No other event is likely to come before a timer that is this near, and to move it costs less than to wake for nothing. */
const soonMs = 100

export interface Loop {
  post(event: Event): void
  state(): Cluster
  stop(): void
}

/**
 * Passes each event, in order, to the core (`step.ts`, which makes all decisions), and calls `perform` for each action that the
 * core returns. Calls `settled` when no more events wait. A node that is behind first collects the heartbeats and results of jobs
 * that have arrived, and decides once for all of them.
 */
export function startLoop(
  first: Cluster,
  clock: LoopClock,
  perform: (effect: Effect) => void,
  settled: (state: Cluster) => void,
): Loop {
  let state = first
  let cancel = (): void => {}
  let wakesAtMs = Number.POSITIVE_INFINITY
  let dueAtMs = Number.POSITIVE_INFINITY
  let stopped = false
  let isDraining = false
  let drainedAtMs = Number.NEGATIVE_INFINITY
  const queue: Event[] = []

  function drain(): void {
    if (stopped || queue.length === 0) return
    isDraining = true
    while (queue.length > 0) {
      const [after, effects] = stepAll(state, takeNext(queue), clock.nowMs())
      state = after
      for (const effect of effects) perform(effect)
    }
    isDraining = false
    settled(state)
    dueAtMs = nextStepMs(state)
    if (!stopped) plan()
    drainedAtMs = clock.nowMs()
  }

  /**
   * Sets the timer for the time at which the core next has work to do. If the timer is already set to an earlier time, it stays,
   * and `wake` sets it again when it fires. That avoids restarting the timer at each heartbeat.
   */
  function plan(): void {
    if (dueAtMs === wakesAtMs || (dueAtMs > wakesAtMs && wakesAtMs - clock.nowMs() > soonMs)) return
    cancel()
    wakesAtMs = dueAtMs
    cancel = clock.wakeAt(dueAtMs, wake)
  }

  function wake(): void {
    wakesAtMs = Number.POSITIVE_INFINITY
    if (dueAtMs <= clock.nowMs()) post({ type: 'tick' })
    else plan()
  }

  function post(event: Event): void {
    if (stopped) return
    queue.push(event)
    if (isDraining) return
    if (!mayWait(event)) drain()
    else if (queue.length > 1)
      return // the first one has planned the round
    else if (clock.nowMs() - drainedAtMs < behindMs) clock.afterInput(drain)
    else drain()
  }

  return {
    post,
    state: () => state,
    stop() {
      stopped = true
      cancel()
    },
  }
}

/**
 * Delays each read mark until all other pending input has been read. With this event the heartbeat process says that it has read
 * all its sockets, and the core may then declare silent peers dead. That decision needs the newest facts, for example a ping reply
 * that is still waiting in a pipe.
 */
export const readMarksLast =
  (post: (event: Event) => void): ((event: Event) => void) =>
  event => {
    if (event.type === 'readMark') setImmediate(() => post(event))
    else post(event)
  }
