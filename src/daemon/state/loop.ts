/** The event loop of a node: one queue, one state, one timer. */
import type { Effect, Event } from '../../core/events.ts'
import type { Cluster } from '../../core/state.ts'
import { nextStepMs, step } from '../../core/step.ts'
import { nowMs } from '../../system/clock.ts'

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
  stop(): void
}

/**
 * Passes each event, in order, to the core (`step.ts`, which makes all decisions), and calls `perform` for each action that the
 * core returns. Calls `settled` when no more events wait.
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
   * Sets the timer for the time at which the core next has work to do. If the timer is already set to an earlier time, it stays,
   * and `wake` sets it again when it fires. That avoids restarting the timer at each heartbeat.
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
    if (queue.push(event) === 1) drain() // with a longer queue, `drain` is already running and will process this event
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
 * Delays each `turn` event until all other pending input has been read. With this event the heartbeat process says that it has read
 * all its sockets, and the core may then declare silent peers dead. That decision needs the newest facts, for example a ping reply
 * that is still waiting in a pipe.
 */
export const turnsLast =
  (post: (event: Event) => void): ((event: Event) => void) =>
  event => {
    if (event.type === 'turn') setImmediate(() => post(event))
    else post(event)
  }
