/** The limits of the cases in bench.ts. They leave room above test/RESULTS.md, so that only a step back fails. */
import type { Timing } from '../test/hosts/product.ts'
import type { Row } from '../test/hosts/stats.ts'

interface Limits {
  /** Figures that must be 0 or false in each run. */
  readonly never?: readonly string[]
  /** Other work only ever adds to a time, so these limits are for the quickest run. */
  readonly mostMs?: (timing: Timing) => Readonly<Record<string, number>>
}

const afterLease: Limits = {
  never: ['overlap_ms', 'answered_by_both'],
  mostMs: ({ deadtimeMs }) => ({ taken_ms: deadtimeMs + 200 }),
}

const limits: Readonly<Record<string, Limits>> = {
  crash: { never: ['overlap_ms'], mostMs: () => ({ overhead_ms: 150 }) },
  takeover: { never: ['overlap_ms'], mostMs: () => ({ outage_ms: 70, command_ms: 450 }) },
  daemonKill: { never: ['duplicate', 'moved'], mostMs: () => ({ outage_ms: 0 }) },
  bothKilled: afterLease,
  bothStopped: afterLease,
  beatStopped: afterLease,
  heal: {
    never: ['late_moves'],
    mostMs: ({ keepaliveMs, deadtimeMs }) => ({
      outage_ms: deadtimeMs + 200,
      overlap_after_heal_ms: keepaliveMs + 200,
    }),
  },
  start: { mostMs: () => ({ first_answer_ms: 2_000 }) },
  idle: { never: ['moves'] },
  load: { never: ['deaths', 'moves'] },
}

/** One text for each limit that the runs of a case have missed. */
export function missedLimits(name: string, rows: readonly Row[], timing: Timing): string[] {
  const { never = [], mostMs } = limits[name] ?? {}
  const wrong = rows.flatMap((row, i) =>
    never.flatMap(figure => (Number(row[figure]) === 0 ? [] : `${name} run ${i + 1}: ${figure} is ${row[figure]}`)),
  )
  const slow = Object.entries(mostMs?.(timing) ?? {}).flatMap(([figure, limitMs]) => {
    const ms = Math.min(...rows.map(row => Number(row[figure])))
    return ms <= limitMs ? [] : `${name}: ${figure} is ${ms} in the quickest run, over ${limitMs}`
  })
  return [...wrong, ...slow]
}
