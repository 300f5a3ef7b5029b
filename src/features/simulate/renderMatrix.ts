/** The text of `tandem simulate --matrix`: one row for each failure, with the outage and the result. */
import { isCheck, type Model } from '../../common/model.ts'
import { listed } from '../../common/words.ts'
import { briefName, wordsOf } from '../../config/groupNames.ts'
import { outageText } from '../../forecast/answers.ts'
import { choicesOf } from '../../forecast/choices.ts'
import type { ForecastAnswer, MatrixRow } from '../../forecast/types.ts'
import { type Layout, painter, type Tone } from '../../system/terminal.ts'
import { indented, isAffected, needsOperator, toneOf } from './renderCase.ts'

interface Result {
  readonly outage: string
  readonly text: string
  readonly tone: Tone
}

const outageWidth = 7

/** Returns a function that shortens the name of a resource in a title to a word that no other resource has, such as its agent. */
function shortener({ groups }: Model): (title: string) => string {
  const names = groups.flatMap(({ resources }) => resources.map(({ name }) => name))
  const checks = groups.flatMap(({ resources }) => resources.filter(isCheck).map(({ name }) => name))
  const isOwn = (word: string): boolean => names.filter(name => wordsOf(name).includes(word)).length === 1
  return title => {
    const [first = '', ...rest] = title.split(' ')
    const words = names.includes(first) && !checks.includes(first) ? wordsOf(first).filter(isOwn) : []
    // An address says more than the name of its agent.
    const word = words.find(one => /^[\d.]+$/.test(one) && one.includes('.')) ?? words.find(one => !/[:/]/.test(one))
    return [word ?? first, ...rest].join(' ')
  }
}

/** Yields the lines of the table while the rows are computed, and a summary after them. */
export function* matrixLines(model: Model, rows: Iterable<MatrixRow>, { width, color }: Layout): Generator<string> {
  const paint = painter(color)
  const brief = shortener(model)
  const titles = choicesOf(model).flatMap(({ kind, title, action }) =>
    kind === 'failure' && action.verb !== 'stop-fails' ? brief(title).length : [],
  )
  const titleWidth = Math.min(Math.max(...titles), Math.floor(width * 0.43))
  const resultWidth = width - titleWidth - outageWidth - 6
  const line = (title: string, outage: string, text: string, tone: Tone = 'plain'): string =>
    `  ${title.padEnd(titleWidth)}  ${paint({ text: `${outage.padStart(outageWidth)}  ${text}`, tone })}`.trimEnd()
  const [only, second] = model.groups
  const heading = `result for ${brief(only!.name)}`
  const head = paint({
    text: line('failure', 'outage', second || heading.length > resultWidth ? 'result' : heading),
    tone: 'dim',
  })
  const done: MatrixRow[] = []
  yield* ['Every single failure', '', head]
  for (const row of rows) {
    if (row.after !== undefined && row.after.id !== done.at(-1)?.after?.id)
      yield* ['', ...indented('', `First ${brief(row.after.title)}, and later:`, width), '', head]
    done.push(row)
    const left = indented('', brief(row.title), titleWidth)
    const right = resultsOf(model, row.answers).flatMap(({ outage, text, tone }) =>
      indented('', text, resultWidth).map((part, at): Result => ({ outage: at === 0 ? outage : '', text: part, tone })),
    )
    for (let at = 0; at < Math.max(left.length, right.length); at++)
      yield line(left[at] ?? '', right[at]?.outage ?? '', right[at]?.text ?? '', right[at]?.tone)
  }
  const [single, further] = [done.filter(({ after }) => !after), done.filter(({ after }) => after)]
  yield* ['', ...indented('', summaryOf(single, 'single'), width)]
  if (further.length > 0) yield* indented('', summaryOf(further, 'further'), width)
}

/** One result for each group that is affected. If none is, one result for all groups. */
function resultsOf({ groups }: Model, answers: readonly ForecastAnswer[]): readonly Result[] {
  const nameOf = ({ group }: ForecastAnswer): string => briefName(groups.find(({ name }) => name === group)!, groups)
  const shown = groups.length === 1 ? answers : answers.filter(isAffected)
  const alone = answers.filter(
    (one, at) => !shown.includes(one) && one.outcome === 'stays' && !one.standby && groups[at]!.homes.length > 1,
  )
  const results = shown.map(answer => {
    const { outageMs, outcome } = answer
    const outage =
      outageMs === undefined ? (outcome === 'stopped' ? '-' : 'no end') : outageMs === 0 ? 'none' : outageText(outageMs)
    const short = answer.short.replace('with no node to take over', 'no node to take over')
    const text = groups.length === 1 ? short.replace(/^is /, '') : `${nameOf(answer)} ${short}`
    return { outage, text, tone: isAffected(answer) ? toneOf(answer) : 'plain' }
  })
  const without = alone.length > 3 ? `${alone.length} groups` : listed(alone.map(nameOf))
  if (alone.length > 0) return [...results, { outage: 'none', text: `no node to take over ${without}`, tone: 'plain' }]
  return results.length > 0 ? results : [{ outage: 'none', text: 'nothing moves', tone: 'plain' }]
}

function summaryOf(rows: readonly MatrixRow[], kind: string): string {
  const open = rows.filter(({ answers }) => answers.some(needsOperator))
  const repaired = rows.filter(row => !open.includes(row) && row.answers.some(isAffected))
  const longestMs = Math.max(0, ...repaired.flatMap(({ answers }) => answers.map(({ outageMs = 0 }) => outageMs)))
  const unnoticed = rows.length - open.length - repaired.length
  const within = repaired.length > 0 ? ` (the longest outage is ${outageText(longestMs)})` : ''
  return `${rows.length} ${kind} failures: ${unnoticed} without an outage, ${repaired.length} that the cluster repairs${within}, and ${open.length} that you must repair.`
}
