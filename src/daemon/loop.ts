/** The event loop of a node: one queue, one state, one timer. */

import { nowMs } from '../agents/clock.ts'
import { type Cluster, nextStepMs, step } from '../cluster.ts'
import type { Effect, Event } from '../events.ts'

interface LoopClock {
  nowMs(): number
  /**
   * Calls `wake` when `atMs` is reached, but after a minute at the latest, so `wake` has to check the time. Returns a function
   * that cancels the call.
   */
  wakeAt(atMs: number, wake: () => void): () => void
}

export const loopClock: LoopClock = {
  nowMs,
  wakeAt(atMs, wake) {
    const delayMs = Math.min(Math.max(0, Math.ceil(atMs - nowMs())), 60_000)
    const timer = setTimeout(wake, delayMs)
    return () => clearTimeout(timer)
  },
}

export interface Loop {
  post(event: Event): void
  state(): Cluster
  /** For tests: replaces the state between two events. */
  replace(change: (state: Cluster) => Cluster): void
  stop(): void
}

/** Passes every event to the core, in order, and performs the effects. `settled` is called when the queue is empty. */
export function startLoop(
  first: Cluster,
  clock: LoopClock,
  perform: (effect: Effect) => void,
  settled: (state: Cluster) => void,
): Loop {
  let state = first
  let cancel = (): void => {}
  let wakesAtMs = Number.POSITIVE_INFINITY
  let stopped = false
  const queue: Event[] = []

  function drain(): void {
    for (const event of queue) {
      const [after, effects] = step(state, event, clock.nowMs())
      state = after
      for (const effect of effects) perform(effect)
    }
    queue.length = 0
    settled(state)
    if (!stopped) plan()
  }

  /**
   * Sets the timer for the next step of the core. A timer that would fire too early is left alone, and `wake` sets the next one.
   * That avoids restarting the timer at each heartbeat.
   */
  function plan(): void {
    const atMs = nextStepMs(state)
    if (atMs >= wakesAtMs) return
    cancel()
    wakesAtMs = atMs
    cancel = clock.wakeAt(atMs, wake)
  }

  function wake(): void {
    wakesAtMs = Number.POSITIVE_INFINITY
    if (nextStepMs(state) <= clock.nowMs()) post({ type: 'tick' })
    else plan()
  }

  function post(event: Event): void {
    if (stopped) return
    if (queue.push(event) === 1) drain() // otherwise `drain` is running and will reach it
  }

  return {
    post,
    state: () => state,
    replace(change) {
      state = change(state)
      post({ type: 'tick' })
    },
    stop() {
      stopped = true
      cancel()
    },
  }
}

/**
 * Delivers `turn` events last. The heartbeat process sends one when it has read all its sockets, and the core may then declare
 * peers dead. So all other pending input must be read first, for example the reply of a ping node that is still in a pipe.
 */
export const turnsLast =
  (post: (event: Event) => void): ((event: Event) => void) =>
  event => {
    if (event.type === 'turn') setImmediate(() => post(event))
    else post(event)
  }
