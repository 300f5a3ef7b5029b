/** Durations as text for people: all forms that messages use. */

/** A configured time, which must not be rounded: `30 s`, `1.25 s`, `250 ms`. */
export const exactSpan = (ms: number): string => (ms > 0 && ms < 1_000 ? `${ms} ms` : `${ms / 1_000} s`)

/** A short duration as text, rounded to a tenth of a second: `2.5 s`. */
export const seconds = (ms: number): string => `${Math.round(ms / 100) / 10} s`

/** Formats a duration, as in `0.3 s`, `42 s`, `12 min`, `3 h 12 min` or `3 d 4 h`. */
export function span(seconds: number): string {
  const s = Math.max(0, seconds)
  if (s < 9.95) return `${s.toFixed(1)} s`
  if (s < 59.5) return `${Math.round(s)} s`
  const minutes = Math.round(s / 60)
  if (minutes < 60) return `${minutes} min`
  const hours = Math.floor(minutes / 60)
  if (hours < 24) return minutes % 60 === 0 ? `${hours} h` : `${hours} h ${minutes % 60} min`
  const rest = hours % 24
  return rest === 0 ? `${Math.floor(hours / 24)} d` : `${Math.floor(hours / 24)} d ${rest} h`
}

/** A duration to fractions of a millisecond: `0.3 ms`, `43 ms`, `1.234 s`, `75.0 s`. */
export function fineSpan(ms: number): string {
  if (ms < 9.95) return `${ms.toFixed(1)} ms`
  if (ms < 999.5) return `${Math.round(ms)} ms`
  return ms < 59_999 ? `${(ms / 1000).toFixed(3)} s` : `${(ms / 1000).toFixed(1)} s`
}

/** A duration as text, such as `90 s`, `30 min` or `2 h 5 min`. */
export function longSpan(ms: number): string {
  const s = Math.max(0, Math.round(ms / 1000))
  if (s < 120) return `${s} s`
  const minutes = Math.round(s / 60)
  if (minutes < 120) return `${minutes} min`
  return minutes % 60 === 0 ? `${minutes / 60} h` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`
}

/** Always with one decimal, so that figures line up: `3.0 s`. */
export const tenths = (seconds: number): string => `${seconds.toFixed(1)} s`

/** The time of something that has not happened: it is older than any limit. */
export const never = Number.NEGATIVE_INFINITY
