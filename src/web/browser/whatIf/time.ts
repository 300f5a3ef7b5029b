/** Times in a forecast: how they are written, and what is true at one of them. */
import type { Forecast, Frame } from '../../../forecast/types.ts'

/** Formats milliseconds as `10.6 s`. The blank does not break, so that a number stays with its unit. */
export const seconds = (ms: number): string => `${(Math.max(0, ms) / 1000).toFixed(1)}\u00a0s`

/** Keeps each number in a sentence on one line with its unit. */
export const unbroken = (text: string): string => text.replace(/(\d) (s|ms|min)\b/g, '$1\u00a0$2')

/** The state at a time. Before time 0 that is the state before any action. */
export const frameAt = ({ frames }: Forecast, ms: number): Frame =>
  frames.findLast(frame => frame.atMs <= ms) ?? frames[0]!

/** What the time line shows. It begins before time 0, so that the reader sees the cluster before the first action. */
export interface Span {
  readonly fromMs: number
  readonly toMs: number
}

export function spanOf({ endMs }: Forecast): Span {
  const toMs = Math.ceil(Math.max(10_000, endMs * 1.1) / 1000) * 1000
  return { fromMs: -Math.round(toMs / 1000) * 100, toMs }
}

/** A time in which something does not change. */
export interface Stretch<T> extends Span {
  readonly value: T
}

/** Joins the frames for which `read` returns equal values. The result covers the whole span. */
export function stretchesOf<T>({ frames }: Forecast, span: Span, read: (frame: Frame) => T): readonly Stretch<T>[] {
  const starts = frames
    .map((frame, index) => ({ fromMs: index === 0 ? span.fromMs : frame.atMs, value: read(frame) }))
    .filter((one, index, all) => one.fromMs !== all[index + 1]?.fromMs)
    .filter((one, index, all) => JSON.stringify(one.value) !== JSON.stringify(all[index - 1]?.value))
  return starts.map((one, index) => ({ ...one, toMs: starts[index + 1]?.fromMs ?? span.toMs }))
}

/** Round times for the axis, at most seven of them. The last part of the axis stays free, so that no label sticks out. */
export function ticksOf({ toMs }: Span): readonly number[] {
  const stepS =
    [2, 5, 10, 20, 30, 60, 120, 300, 600].find(one => toMs <= one * 6000) ?? Math.ceil(toMs / 3_600_000) * 600
  return Array.from({ length: Math.ceil((toMs * 0.93) / 1000 / stepS) }, (_, index) => index * stepS * 1000)
}
