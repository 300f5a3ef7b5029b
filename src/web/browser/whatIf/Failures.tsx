/** The table of every single failure, from the beginning or after the present steps. Each row is a link that plays its case. */
import { useMemo, useState } from 'preact/hooks'
import type { Model } from '../../../common/model.ts'
import type { MatrixRow } from '../../../forecast/types.ts'
import { Icon } from '../shared/Icon.tsx'
import { isAffected, needsRepair, worstFirst } from './Answers.tsx'
import { percent } from './moment.ts'
import type { PagePlan } from './plan.ts'
import { linkTo, type RouteStep } from './route.ts'
import { seconds, unbroken } from './time.ts'
import { useWorker } from './useWorker.ts'
import type { Question } from './worker.ts'

interface Props {
  readonly model: Model
  readonly lesson: string | undefined
  readonly steps: PagePlan['steps']
}

interface Table {
  readonly question?: Question
  readonly rows: readonly MatrixRow[]
  readonly isComplete?: boolean | undefined
  readonly error?: string | undefined
}

const noSteps: PagePlan['steps'] = []

export function Failures({ model, lesson, steps }: Props) {
  // These steps stay when the reader chooses a row. Otherwise the table would change under the reader's hand.
  const [base, setBase] = useState({ model, steps: noSteps })
  const before = base.model === model ? base.steps : noSteps
  const question = useMemo((): Question => ({ asks: 'rows', model, steps: before }), [model, before])
  const [table, setTable] = useState<Table>({ rows: [] })
  useWorker(question, ({ row, isLast, error }) =>
    setTable(old => {
      const rows = old.question === question ? old.rows : []
      return { question, rows: row ? [...rows, row] : rows, isComplete: isLast, error }
    }),
  )
  const { rows, isComplete, error }: Table = table.question === question ? table : { rows: [] }
  const link = (all: readonly RouteStep[]): string => linkTo({ lesson, steps: all })
  const longestMs = Math.max(1, ...rows.flatMap(({ answers }) => answers.map(({ outageMs }) => outageMs ?? 0)))
  const isFurther = before.length > 0
  return (
    <section class="failures" aria-labelledby="failures" aria-busy={!isComplete}>
      <header>
        <h2 id="failures">
          {isFurther ? 'Every further failure' : 'Every single failure'}{' '}
          <span class="soft">
            {isFurther ? `after ${before.map(({ title }) => title).join(', and ')}` : 'choose one to watch it'}
          </span>
        </h2>
        {(isFurther || steps.length > 0) && (
          <button type="button" onClick={() => setBase({ model, steps: isFurther ? noSteps : steps })}>
            {isFurther ? 'Show single failures' : 'Show what can fail next'}
          </button>
        )}
      </header>
      <table>
        <thead>
          <tr>
            <th scope="col">failure</th>
            <th scope="col">without service</th>
            <th scope="col">then</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(row => {
            const href = link([...before, { id: row.id, atMs: row.actions.at(-1)!.atMs }])
            return <Row key={row.id} row={row} href={href} isCurrent={href === link(steps)} longestMs={longestMs} />
          })}
        </tbody>
      </table>
      {error !== undefined && <p role="alert">The simulator failed: {error}</p>}
      {!isComplete && <p class="soft">Computing…</p>}
    </section>
  )
}

interface RowProps {
  readonly row: MatrixRow
  readonly href: string
  readonly isCurrent: boolean
  readonly longestMs: number
}

function Row({ row: { title, answers }, href, isCurrent, longestMs }: RowProps) {
  const sorted = worstFirst(answers)
  const [worst] = sorted
  const isBad = worst !== undefined && needsRepair(worst)
  const others = sorted.slice(1).filter(isAffected).length
  return (
    <tr class={isBad ? 'bad' : ''}>
      <th scope="row">
        <a href={href} aria-current={isCurrent ? 'true' : undefined}>
          {title}
        </a>
      </th>
      <td>
        {isBad && worst.outageMs === undefined ? (
          <i class="endless" role="img" aria-label="until a repair" />
        ) : worst?.outageMs ? (
          <>
            <i style={{ width: percent((worst.outageMs / longestMs) * 0.7) }} />
            {seconds(Math.max(100, worst.outageMs))}
          </>
        ) : (
          <span class="soft">no outage</span>
        )}
      </td>
      <td>
        {isBad && <Icon sign="now" />} {worst && unbroken(`${worst.group} ${worst.short}`)}
        {others > 0 && <small> ({others + 1} groups affected)</small>}
      </td>
    </tr>
  )
}
