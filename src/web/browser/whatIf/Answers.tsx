/** The question and its answer above the scene, and the details of the answer below the decisions. */
import type { ForecastAnswer } from '../../../forecast/types.ts'
import { Icon, type Sign } from '../shared/Icon.tsx'
import type { PagePlan } from './plan.ts'
import { unbroken } from './time.ts'

/** So many answers stand above the scene. The others are among the details. */
const mostAbove = 2

/** True if the cluster cannot repair this by itself. */
export const needsRepair = ({ outcome, outageMs }: ForecastAnswer): boolean =>
  outcome === 'both' || (outageMs === undefined && outcome !== 'stopped')

export const isAffected = (answer: ForecastAnswer): boolean =>
  needsRepair(answer) || Boolean(answer.outageMs || answer.twiceMs)

/** The worst first: no repair, then two nodes at once, then the longest outage, then advice such as "no node to take over". */
export const worstFirst = (answers: readonly ForecastAnswer[]): readonly ForecastAnswer[] =>
  answers.toSorted(
    (a, b) =>
      Number(needsRepair(b)) - Number(needsRepair(a)) ||
      b.twiceMs - a.twiceMs ||
      (b.outageMs ?? 0) - (a.outageMs ?? 0) ||
      Number('advice' in b) - Number('advice' in a),
  )

const signOf = (answer: ForecastAnswer): Sign =>
  needsRepair(answer) ? 'now' : answer.advice || answer.twiceMs ? 'soon' : 'ok'

export function questionOf({ steps, since }: PagePlan): string {
  const titles = steps.slice(since).map(({ title }) => title)
  if (titles.length === 0) return 'What if?'
  if (titles.length > 2) return `What if, after ${steps.length - 1} steps, ${titles.at(-1)}?`
  return `What if ${since > 0 ? 'then ' : ''}${titles.join(', and ')}?`
}

export function Headline({ plan, question }: { readonly plan: PagePlan; readonly question: string }) {
  const answers = plan.steps.length === 0 ? [] : worstFirst(plan.forecast.answers)
  const others = answers.slice(mostAbove)
  return (
    <header class="question">
      <h1 tabIndex={-1}>{question}</h1>
      <div role="status">
        {answers.slice(0, mostAbove).map(answer => (
          <p key={answer.group} class="answer">
            <Icon sign={signOf(answer)} /> {unbroken(answer.sentence)}
          </p>
        ))}
        {others.length > 0 && (
          <p>
            Other groups: {others.filter(isAffected).length} of {others.length} affected. “In the end” lists them all.
          </p>
        )}
        {plan.unknown.length > 0 && (
          <p class="hint">
            The address names <code>{plan.unknown.join(', ')}</code>, but this cluster has no such action.
          </p>
        )}
        {answers.length === 0 && (
          <p class="hint">Choose a node, a cable or a group, and see what the cluster would do.</p>
        )}
      </div>
    </header>
  )
}

/**
 * The `data-` attributes repeat each answer for tests, and are valid while `main` has `aria-busy="false"`. `data-outage-ms` is there
 * only if the outage ends, and `data-because` only if the group was moved.
 */
export function Outcome({ plan: { steps, forecast } }: { readonly plan: PagePlan }) {
  if (steps.length === 0) return null
  return (
    <section class="outcome" aria-labelledby="outcome">
      <h2 id="outcome">In the end</h2>
      <ul>
        {worstFirst(forecast.answers).map(answer => (
          <li
            key={answer.group}
            data-group={answer.group}
            data-outcome={answer.outcome}
            data-nodes={answer.nodes.join(' ')}
            data-outage-ms={answer.outageMs}
            data-because={answer.because}
          >
            <Icon sign={signOf(answer)} />
            <p>
              <span data-sentence>{unbroken(answer.sentence)}</span>{' '}
              {answer.becauseText && (
                <small>
                  It was moved because <span data-reason>{answer.becauseText}</span>.
                </small>
              )}{' '}
              {answer.advice && <small>{unbroken(answer.advice)}</small>}
            </p>
          </li>
        ))}
      </ul>
      {forecast.assumptions.length > 0 && (
        <details>
          <summary>What this forecast assumes</summary>
          {forecast.assumptions.map(text => (
            <small key={text}>{unbroken(text)}</small>
          ))}
        </details>
      )}
    </section>
  )
}
