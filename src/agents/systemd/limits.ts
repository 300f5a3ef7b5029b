/** How long a start or stop of a unit may take. */
import { defaultTimeouts } from '../base/agent.ts'
import type { Family } from './family.ts'
import type { Unit } from './show.ts'

/** The least time limits for units. They exceed systemd's usual 90 s, because a unit might first have to wait for other units. */
export const unitTimeouts = { ...defaultTimeouts, startMs: 100_000, stopMs: 100_000 }

/** Stands for `infinity`: 24 days, about the longest delay of a timer in Node.js. */
const noLimitMs = 24 * 86_400_000
/** systemd should end a late start or stop itself, and say so. */
const marginMs = 10_000

const spanUnitsMs: Readonly<Record<string, number>> = {
  y: 31_557_600_000,
  month: 2_629_800_000,
  w: 604_800_000,
  d: 86_400_000,
  h: 3_600_000,
  min: 60_000,
  s: 1_000,
  ms: 1,
  us: 0.001,
}

export const isEndless = (text: string | undefined): boolean => text === 'infinity' || text === '0'

/** Reads a time limit as systemctl prints it: `1min 30s`, `infinity`. 0 means no limit too. */
function spanMs(text: string | undefined): number | undefined {
  if (isEndless(text)) return Number.POSITIVE_INFINITY
  if (!text) return undefined
  const parts = text.split(' ').map(word => /^([\d.]+)([a-z]+)$/.exec(word) ?? [])
  const ms = parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (spanUnitsMs[unit] ?? Number.NaN), 0)
  return Number.isNaN(ms) ? undefined : ms
}

/** The sum of the limits that the units set, because they may start or stop one after the other. Undefined if none sets one. */
export function ownLimitMs({ main, needed, all }: Family, action: 'start' | 'stop'): number | undefined {
  const [units, property] = action === 'start' ? [[main, ...needed], 'TimeoutStartUSec'] : [all, 'TimeoutStopUSec']
  const limits = units.flatMap(({ has }: Unit) => spanMs(has[property] ?? has['TimeoutUSec']) ?? [])
  if (limits.length === 0) return undefined
  const sumMs = limits.reduce((sum, ms) => sum + ms, marginMs)
  return Math.round(Math.min(noLimitMs, Math.max(unitTimeouts[`${action}Ms`], sumMs)))
}

export interface Limit {
  readonly ms: number
  /**
   * True if the limit comes from the units. It may then be exceeded while systemd works on them: their limits apply to each of
   * their commands, and a service can ask for more time.
   */
  readonly isOwn: boolean
}
