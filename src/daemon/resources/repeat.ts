/** The one scheduler of all that is checked again and again. */
import { setMaxListeners } from 'node:events'
import type { Clock } from '../../system/clock.ts'

/** Brings the next look forward, to at most this long from now. During a look it does nothing: that returns its own pause. */
export type LookNow = (withinMs?: number) => void

/**
 * Calls `look` after `firstMs`, and then again after each pause that it returns, until `ended` is aborted. Looks never overlap.
 * With an infinite pause, only `LookNow` brings the next one.
 */
export function repeat(
  clock: Clock,
  ended: AbortSignal,
  firstMs: number,
  look: () => number | Promise<number>,
): LookNow {
  let cancel = (): void => {}
  let dueAtMs = Number.POSITIVE_INFINITY

  function plan(pauseMs: number): void {
    if (ended.aborted || clock.nowMs() + pauseMs >= dueAtMs) return
    cancel()
    dueAtMs = clock.nowMs() + pauseMs
    cancel = clock.after(pauseMs, round)
  }

  async function round(): Promise<void> {
    dueAtMs = Number.NEGATIVE_INFINITY
    const pauseMs = await look()
    dueAtMs = Number.POSITIVE_INFINITY
    plan(pauseMs)
  }

  onEnd(ended, () => cancel())
  plan(firstMs)
  return (withinMs = 0) => plan(withinMs)
}

export function onEnd(ended: AbortSignal, end: (() => void) | undefined): void {
  if (end !== undefined) ended.addEventListener('abort', end, { once: true })
}

/** What ends a number of repetitions. Node.js would take more than ten listeners for a leak, and print a warning. */
export function ending(): { readonly ended: AbortSignal; end(): void } {
  const controller = new AbortController()
  setMaxListeners(0, controller.signal)
  return { ended: controller.signal, end: () => controller.abort() }
}
