/** Lets a manager skip some read marks (see core/batching.ts), but not on a host that has just been slow. */
import type { Event } from '../../core/events.ts'

/** News are often followed by more, and the peer may wait for a sign of this manager. */
const afterNewsMs = 2_000
/** A manager that skips read marks seems older to its peer, so it can afford less delay. */
const afterDelayMs = 10_000

export interface Skipping {
  /** A report has changed, or batching has ended. */
  stir(): void
  /** A read mark has reached the manager too late. */
  delay(): void
  /** Returns the time before which the manager needs no read mark, given the one that the core allows; undefined: it needs all. */
  begin(allowedMs: number): number | undefined
  /** The latest result of `begin`, unless something has happened since. */
  untilMs(): number
}

export function newSkipping(nowMs: () => number): Skipping {
  let fromMs = nowMs() + afterNewsMs
  let untilMs = Number.NEGATIVE_INFINITY
  function putOff(ms: number): void {
    fromMs = Math.max(fromMs, nowMs() + ms)
    untilMs = Number.NEGATIVE_INFINITY
  }
  return {
    stir: () => putOff(afterNewsMs),
    delay: () => putOff(afterDelayMs),
    begin(allowedMs) {
      const atMs = nowMs()
      untilMs = atMs >= fromMs && allowedMs > atMs ? allowedMs : Number.NEGATIVE_INFINITY
      return untilMs > atMs ? untilMs : undefined
    },
    untilMs: () => untilMs,
  }
}

/** While read marks are skipped, the answers of ping nodes wait for the next other event: until then they could change nothing. */
export function pingsWaiting(post: (event: Event) => void, isSkipping: () => boolean): (event: Event) => void {
  const waiting = new Map<string, Extract<Event, { type: 'ping' }>>()
  return event => {
    if (event.type === 'ping' && isSkipping()) {
      if (event.atMs > (waiting.get(event.name)?.atMs ?? Number.NEGATIVE_INFINITY)) waiting.set(event.name, event)
      return
    }
    for (const [name, ping] of waiting) {
      waiting.delete(name)
      post(ping)
    }
    post(event)
  }
}
