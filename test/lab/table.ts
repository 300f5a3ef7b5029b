/** Prints the measured times as a table with a summary. */
import type { NodeFailure } from './deaths.ts'
import type { Round } from './rounds.ts'

const inSeconds = (ms: number | undefined): string => (ms === undefined ? '-' : (ms / 1_000).toFixed(2))

export function tableOf(failures: readonly NodeFailure[]): string {
  const titles = [
    'no.',
    'failure',
    'node',
    'acknowledged',
    'records',
    'DRBD noticed',
    'first answer',
    'limit',
    'recovered',
  ]
  const rows = failures.map((failure, nth) => [
    String(nth + 1),
    failure.what,
    failure.node,
    String(failure.acknowledged),
    String(failure.records),
    inSeconds(failure.noticedMs),
    inSeconds(failure.answerMs),
    inSeconds(failure.limitMs),
    inSeconds(failure.recoveredMs),
  ])
  return [
    ...aligned([titles, ...rows]),
    ...(['power loss', 'reboot'] as const).flatMap(what => summary(failures, what)),
  ].join('\n')
}

/** One line for each scenario. Times are seconds after the fault: the median, and the range. */
export function fencingTableOf(rounds: readonly Round[]): string {
  const names = [...new Set(rounds.map(({ scenario }) => scenario))]
  const rows = names.map(name => {
    const own = rounds.filter(({ scenario }) => scenario === name)
    const times = (['offMs', 'startMs', 'silentMs'] as const).map(key => rangeOf(own.flatMap(one => one[key] ?? [])))
    return [String(own.length), String(own.reduce((sum, { records }) => sum + records, 0)), ...times]
  })
  const lines = aligned([['in a row', 'records', 'off or reset', 'address moved', 'no answer'], ...rows])
  return lines.map((line, nth) => (nth === 0 ? line : `${line}  ${names[nth - 1]}`)).join('\n')
}

function rangeOf(times: readonly number[]): string {
  const sorted = times.toSorted((a, b) => a - b).map(ms => (ms / 1_000).toFixed(1))
  return sorted.length > 1 ? `${sorted[sorted.length >> 1]} [${sorted[0]}..${sorted.at(-1)}]` : (sorted[0] ?? '-')
}

function aligned(rows: readonly (readonly string[])[]): string[] {
  const sizes = rows[0]!.map((_, i) => Math.max(...rows.map(row => row[i]!.length)))
  return rows.map(row => row.map((cell, i) => cell.padStart(sizes[i]!)).join('  '))
}

function summary(failures: readonly NodeFailure[], what: NodeFailure['what']): string[] {
  const times = failures.flatMap(failure => (failure.what === what ? failure.answerMs : [])).sort((a, b) => a - b)
  if (times.length === 0) return []
  const median = times[Math.floor(times.length / 2)]
  const how = what === 'reboot' ? 'longest time without an answer' : 'time to first answer'
  return [
    `${what}, ${how}: ${times.length} times, median ${inSeconds(median)} s, from ${inSeconds(times[0])} to ${inSeconds(times.at(-1))} s`,
  ]
}
