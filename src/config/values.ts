/** Parsers for the values of ha.cf: time, boolean, number, path, and one of several words. `1` and `1.5` are seconds. */
import { type Code, closestWord, type ProblemText } from './problem.ts'

const unitMs: ReadonlyMap<string, number> = new Map(
  Object.entries({ us: 0.001, ms: 1, s: 1_000, m: 60_000, h: 3_600_000 }),
)
const longUnits: ReadonlyMap<string, string> = new Map(
  Object.entries({
    sec: 's',
    secs: 's',
    second: 's',
    seconds: 's',
    min: 'm',
    mins: 'm',
    minute: 'm',
    minutes: 'm',
    hour: 'h',
    hours: 'h',
    msec: 'ms',
    msecs: 'ms',
    usec: 'us',
    usecs: 'us',
  }),
)
const longestMs = 86_400_000

/**
 * Parses a time such as `2` or `500ms` into whole milliseconds. It must be between 1 ms and one day.
 *
 * @param whyNoLonger the reason that the error message gives if the time is longer than one day.
 */
export function parseDuration(
  text: string,
  whyNoLonger = 'the longest time is one day',
): { readonly value: number } | { readonly bad: ProblemText } {
  const [, digits, letters] = /^(\d+(?:\.\d*)?|\.\d+)([a-z\u00b5]*)$/i.exec(text) ?? []
  if (digits === undefined || letters === undefined) return notATime(text)
  const short = letters.toLowerCase() || 's'
  const unit = unitMs.get(longUnits.get(short) ?? short)
  if (unit === undefined) return unknownUnit(letters)
  const ms = Math.round(Number(digits) * unit)
  if (ms < 1) return tooShort(text)
  if (ms > longestMs) return tooLong(text, whyNoLonger)
  return { value: ms }
}

/** In the notation of ha.cf: `30`, `1500ms`. */
export function writeDuration(ms: number): string {
  return ms % 1_000 === 0 ? `${ms / 1_000}` : `${ms}ms`
}

const examples = 'write seconds, such as 2 or 1.5, or a number with a unit, such as 500ms, 2s or 5m'

function notATime(text: string): { bad: ProblemText } {
  if (unitMs.get(text) !== undefined || longUnits.get(text) !== undefined)
    return {
      bad: { text: `"${text}" is not a time`, why: 'there must be no blank between number and unit', fix: examples },
    }
  return { bad: { text: `"${text}" is not a time`, why: 'not a number with a unit', fix: examples } }
}

function unknownUnit(letters: string): { bad: ProblemText } {
  return {
    bad: { text: `"${letters}" is not a unit of time`, why: 'the units are us, ms, s, m and h', fix: examples },
  }
}

function tooShort(text: string): { bad: ProblemText } {
  return { bad: { text: `"${text}" is too short`, why: 'the shortest time is 1 ms', fix: examples } }
}

function tooLong(text: string, why: string): { bad: ProblemText } {
  return { bad: { text: `"${text}" is too long`, why, fix: examples } }
}

export type Parsed<T> = { readonly value: T } | { readonly bad: ProblemText; readonly code: Code }

export function time(text: string): Parsed<number> {
  const parsed = parseDuration(text)
  return 'bad' in parsed ? { ...parsed, code: 'HA103' } : parsed
}

const truths: ReadonlyMap<string, boolean> = new Map(
  Object.entries({
    true: true,
    on: true,
    yes: true,
    y: true,
    '1': true,
    false: false,
    off: false,
    no: false,
    n: false,
    '0': false,
  }),
)

/** Accepts the booleans of Heartbeat, in upper or lower case. */
export function truth(text: string): Parsed<boolean> {
  const value = truths.get(text.toLowerCase())
  return value === undefined ? notOneOf(text, ['on', 'off', 'yes', 'no', 'true', 'false']) : { value }
}

export function failback(text: string): Parsed<boolean | 'legacy'> {
  if (text.toLowerCase() === 'legacy') return { value: 'legacy' }
  const parsed = truth(text)
  return 'bad' in parsed ? notOneOf(text, ['on', 'off', 'legacy']) : parsed
}

/**
 * Returns a parser that accepts only these words.
 * @param what describes the allowed words in the error message, in place of a long list of them.
 */
export function oneOf<T extends string>(known: readonly T[], what?: string): (text: string) => Parsed<T> {
  return text => {
    const value = known.find(word => word === text.toLowerCase())
    return value === undefined ? notOneOf(text, known, what) : { value }
  }
}

export function wholeNumber(least: number, most: number): (text: string) => Parsed<number> {
  return text => {
    const value = /^\d{1,9}$/.test(text) ? Number(text) : Number.NaN
    if (value >= least && value <= most) return { value }
    const range = `a whole number from ${least} to ${most}`
    return {
      code: 'HA105',
      bad: { text: `"${text}" is not ${range}`, why: 'not a number in this range', fix: `write ${range}` },
    }
  }
}

export function path(text: string): Parsed<string> {
  if (text.startsWith('/')) return { value: text }
  const why = 'it does not begin with /, so it is not used'
  return { code: 'HA113', bad: { text: `"${text}" is not a full path`, why, fix: 'write the full path' } }
}

export function metricsPath(text: string): Parsed<string> {
  if (text.endsWith('.prom')) return path(text)
  const [why, fix] = [
    'node_exporter reads only files with this ending',
    'write the full path of a file that ends in .prom',
  ]
  return { code: 'HA113', bad: { text: `"${text}" does not end in .prom`, why, fix } }
}

export function word(text: string): Parsed<string> {
  return { value: text }
}

function notOneOf(text: string, known: readonly string[], what?: string): { bad: ProblemText; code: Code } {
  const meant = closestWord(text, known)
  const list = `${known.slice(0, -1).join(', ')} or ${known.at(-1)}`
  const fix = meant ? `did you mean "${meant}"?` : `write ${list}`
  return {
    code: 'HA104',
    bad: { text: `"${text}" is not ${what ?? list}`, why: 'this value is not allowed here', fix },
  }
}
