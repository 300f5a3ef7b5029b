/** The table at the end of a run, with one line for each scenario. */
import { spread } from '../hosts/stats.ts'
import type { Result } from './iteration.ts'

const columns = ['scenario', 'runs', 'seconds', 'recovery ms', 'outage ms', 'overlap us'] as const

/** `median [maximum]`, or a dash without values. */
function cell(values: readonly number[], digits = 0): string {
  if (values.length === 0) return '-'
  const { median, max } = spread(values)
  return values.length === 1 ? max.toFixed(digits) : `${median.toFixed(digits)} [${max.toFixed(digits)}]`
}

function row(name: string, results: readonly Result[]): string[] {
  const recoveries = results.flatMap(({ recoveryMs }) => recoveryMs ?? [])
  return [
    name,
    String(results.length),
    cell(
      results.map(one => one.seconds),
      1,
    ),
    cell(recoveries),
    cell(results.map(one => one.outageMs)),
    cell(results.map(one => one.overlapUs)),
  ]
}

/** `names`: the scenarios in the table. A scenario that did not run has a line too. */
export function summaryOf(results: readonly Result[], names: readonly string[]): string {
  const rows = names.map(name =>
    row(
      name,
      results.filter(one => one.scenario === name),
    ),
  )
  const all = [[...columns], ...rows, row('all', results)]
  const widths = columns.map((_, i) => Math.max(...all.map(line => line[i]!.length)))
  return all
    .map(line => line.map((text, i) => (i === 0 ? text.padEnd(widths[i]!) : text.padStart(widths[i]!))).join('  '))
    .join('\n')
}
