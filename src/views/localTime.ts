/** Dates and times of day as text, in the zone of the reader. */

const two = (value: number): string => String(value).padStart(2, '0')

/** The local date: `2026-11-21`. */
export function dayOf(time: string): string {
  const date = new Date(time)
  return `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`
}

/** The local time: `09:41:12.205`. */
export function clockOf(time: string): string {
  const date = new Date(time)
  const clock = [date.getHours(), date.getMinutes(), date.getSeconds()].map(two).join(':')
  return `${clock}.${String(date.getMilliseconds()).padStart(3, '0')}`
}

/** `12 Dec`, or `12 Dec 2025` if that is more than 300 days before `now`. Both are ISO 8601. */
export function shortDay(time: string, now: string): string {
  const [, month, day, year] = new Date(time).toDateString().split(' ')
  return `${Number(day)} ${month}${Date.parse(now) - Date.parse(time) > 300 * 86_400_000 ? ` ${year}` : ''}`
}
