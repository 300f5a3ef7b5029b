/** The text of `tandem simulate` for one case: the question, the answer for each group, and the time line. */
import { tenths } from '../../common/duration.ts'
import type { ForecastAnswer, MatrixRow, TimelineLine } from '../../forecast/types.ts'
import { type Layout, painter, type Tone, wrap } from '../../system/terminal.ts'
import type { Basis } from './findModel.ts'

/** True if the cluster cannot repair this by itself. */
export const needsOperator = ({ outcome }: ForecastAnswer): boolean => outcome === 'out' || outcome === 'both'

/** True if clients notice the failure, or the data are in danger. */
export const isAffected = (answer: ForecastAnswer): boolean =>
  needsOperator(answer) || answer.twiceMs > 0 || (answer.outageMs ?? 0) > 0

export const toneOf = (answer: ForecastAnswer): Tone =>
  needsOperator(answer) || answer.twiceMs > 0 ? 'bad' : isAffected(answer) ? 'warn' : 'good'

/** Breaks a text into lines that all begin with `indent`. Numbers stay with their unit. */
export const indented = (indent: string, text: string, width: number): string[] =>
  wrap(text.replace(/(\d) s\b/g, '$1\u2007s'), width - indent.length).map(
    line => `${indent}${line.replaceAll('\u2007', ' ')}`,
  )

export function renderCase(
  { title, answers, decisions }: Pick<MatrixRow, 'title' | 'answers'> & { readonly decisions: readonly TimelineLine[] },
  variants: readonly MatrixRow[],
  layout: Layout,
): string {
  const ofVariant = (one: MatrixRow): string[] => {
    const differing = one.answers.filter((answer, at) => answer.sentence !== answers[at]!.sentence)
    return differing.length === 0
      ? []
      : ['', ...indented('', `If ${one.title}:`, layout.width), ...answerLines(differing, layout)]
  }
  const lines = [
    ...indented('', `What if ${title}?`, layout.width),
    '',
    ...answerLines(answers, layout),
    '',
    ...timeLine(decisions, layout),
    ...variants.flatMap(ofVariant),
  ]
  return `${lines.join('\n')}\n`
}

function answerLines(answers: readonly ForecastAnswer[], { width, color }: Layout): string[] {
  const paint = painter(color)
  const sorted = answers.toSorted((a, b) => Number(isAffected(b)) - Number(isAffected(a)))
  return sorted.flatMap((answer, at) => [
    ...indented('  ', answer.sentence, width).map(text => paint({ text, tone: toneOf(answer) })),
    // Groups that follow each other often have the same advice. It is printed once, after the last of them.
    ...(answer.advice === sorted[at + 1]?.advice ? [] : indented('    ', answer.advice ?? '', width)),
  ])
}

const tones: Readonly<Record<TimelineLine['level'], Tone>> = { info: 'plain', warning: 'plain', error: 'bad' }
/** A title that is longer than this gets its reason on the next line. */
const titleWidthMax = 44

function timeLine(decisions: readonly TimelineLine[], { width, color }: Layout): string[] {
  const paint = painter(color)
  const times = decisions.map(({ atMs }) => tenths(atMs / 1000))
  const timeWidth = Math.max(...times.map(({ length }) => length))
  const fitting = decisions.filter(
    ({ title, reason }) => reason !== '' && title.length <= Math.min(titleWidthMax, width - 45),
  )
  const titleWidth = Math.max(0, ...fitting.map(({ title }) => title.length))
  const margin = ' '.repeat(timeWidth + 4)
  const lines = decisions.flatMap((decision, at) => {
    const { title, reason, level } = decision
    const [first = '', ...more] = indented(margin, title, width).map(line => line.slice(margin.length))
    const head = `  ${times[at]!.padStart(timeWidth)}  ${paint({ text: first, tone: tones[level] })}`
    const isBeside = fitting.includes(decision)
    const why = indented(`${margin}${' '.repeat(isBeside ? titleWidth + 3 : 2)}`, reason, width)
    const dim = (text: string): string => paint({ text, tone: 'dim' })
    if (isBeside) return [`${head}${dim(why[0]!.slice(margin.length + title.length))}`, ...why.slice(1).map(dim)]
    return [head, ...more.map(line => `${margin}${line}`), ...why.map(dim)]
  })
  return decisions.every(({ code }) => code === 'action') ? [...lines, `${margin}no node has to do anything`] : lines
}

/** The last lines of the output: where the settings and the state come from, and what is assumed. */
export function renderBasis({ text }: Basis, assumptions: readonly string[], { width, color }: Layout): string {
  const items = assumptions.flatMap(one =>
    indented('    ', one, width).map((line, at) => (at === 0 ? `  - ${line.trimStart()}` : line)),
  )
  const lines = [...indented('', text, width), ...(items.length > 0 ? ['Assumed:'] : []), ...items]
  return lines.map(line => `${painter(color)({ text: line, tone: 'dim' })}\n`).join('')
}
