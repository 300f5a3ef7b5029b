/** Controls when the heartbeat process works and when it sleeps: a timer, and a limit on the processor time it takes. */
import { type EventLoopUtilization, performance } from 'node:perf_hooks'

/**
 * A timer that never fires early. The sockets are read before it fires, because an unread heartbeat must not count as silence,
 * and libuv runs timers before it reads sockets.
 */
export interface Alarm {
  /** Sets when the timer fires, in place of the earlier time; infinity means never. */
  set(atMs: number): void
  stop(): void
}

/** The longest delay that `setTimeout` accepts. */
const longestWaitMs = 2 ** 31 - 1

export function startAlarm(nowMs: () => number, ring: () => void): Alarm {
  let atMs = Number.POSITIVE_INFINITY
  let timer: NodeJS.Timeout | undefined
  let reading = false

  function arm(): void {
    clearTimeout(timer)
    timer = undefined
    if (atMs === Number.POSITIVE_INFINITY || reading) return
    timer = setTimeout(readSockets, Math.min(longestWaitMs, Math.max(0, Math.ceil(atMs - nowMs()))))
  }

  function readSockets(): void {
    reading = true
    // Wait for two rounds of the event loop, so that it certainly reads the sockets before the alarm rings.
    setImmediate(() => setImmediate(ringIfDue))
  }

  function ringIfDue(): void {
    if (atMs <= nowMs()) ring() // timers of Node.js may fire a little early
    reading = false
    arm()
  }

  return {
    set(nextMs) {
      if (nextMs === atMs) return
      atMs = nextMs
      arm()
    },
    stop() {
      atMs = Number.POSITIVE_INFINITY
      arm()
    },
  }
}

/** The heartbeat process leaves the processor to other programs for at least 10 ms of every 40 ms. */
const spanMs = 40
const pauseMs = 10

const sleeper = new Int32Array(new SharedArrayBuffer(4))
const sleep = (ms: number): void => void Atomics.wait(sleeper, 0, 0, ms)

type LoopTime = Pick<EventLoopUtilization, 'idle' | 'active'>

/**
 * Returns a function to call for each datagram, which sleeps when needed. At real-time priority a flood of datagrams would
 * otherwise take a whole processor from all other programs. The sockets buffer what arrives meanwhile, or drop it.
 *
 * @param loopTime milliseconds that the event loop has waited and worked so far
 */
export function newLoadLimit(
  loopTime: () => LoopTime = () => performance.eventLoopUtilization(),
  pause = sleep,
): () => void {
  let since = loopTime()
  return () => {
    const now = loopTime()
    const idleMs = now.idle - since.idle
    if (idleMs + now.active - since.active < spanMs) return
    if (idleMs < pauseMs) pause(pauseMs - idleMs)
    since = loopTime()
  }
}
