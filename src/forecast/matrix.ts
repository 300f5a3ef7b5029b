/** The table of failures: every single failure, and every further failure in each degraded state. */
import type { Model } from '../common/model.ts'
import { choicesOf } from './choices.ts'
import { forecast } from './forecast.ts'
import type { Choice, Forecast, MatrixRow, TimedAction } from './types.ts'

/** The failures that are possible at the end of a forecast. `stop-fails` is left out, because it has no effect by itself. */
const failuresAfter = (model: Model, { frames }: Forecast): readonly Choice[] =>
  choicesOf(model, frames.at(-1)).filter(({ kind, action }) => kind === 'failure' && action.verb !== 'stop-fails')

/**
 * Yields the rows one by one, so that a caller can show them as they come. Each row costs one forecast.
 *
 * @param degraded also yields, after the single failures, every further failure in each degraded state. A state is degraded if a
 * failure lasts, and no group is out or runs twice because of it.
 */
export function* matrixRows(model: Model, degraded = false): Generator<MatrixRow> {
  const start = forecast(model, [])
  const states: { readonly first: Choice; readonly result: Forecast }[] = []
  for (const first of failuresAfter(model, start)) {
    const actions = [{ ...first.action, atMs: 0 }]
    const result = forecast(model, actions)
    if (degraded && isDegraded(first, start, result)) states.push({ first, result })
    yield { id: first.id, title: first.title, actions, answers: result.answers }
  }
  for (const { first, result } of states) {
    const after = { id: first.id, title: first.title }
    for (const row of rowsAfter(model, [{ ...first.action, atMs: 0 }], result))
      yield { ...row, id: `${first.id}+${row.id}`, after }
  }
}

/** A time at which the cluster has settled after a forecast. It is again half an interval after a heartbeat. */
export const settledMs = ({ timing: { keepaliveMs, deadtimeMs } }: Model, { endMs }: Forecast): number =>
  Math.ceil((endMs + deadtimeMs) / keepaliveMs) * keepaliveMs

/** Yields a row for each failure that can follow these actions. Its `id` and its answers are those of that last failure. */
export function* rowsAfter(
  model: Model,
  before: readonly TimedAction[],
  result: Forecast = forecast(model, before),
): Generator<MatrixRow> {
  const atMs = before.length === 0 ? 0 : settledMs(model, result)
  for (const { id, title, action } of failuresAfter(model, result)) {
    const actions = [...before, { ...action, atMs }]
    yield { id, title, actions, answers: forecast(model, actions, atMs).answers }
  }
}

export const matrix = (model: Model, degraded = false): readonly MatrixRow[] => [...matrixRows(model, degraded)]

const isDegraded = ({ action: { verb } }: Choice, start: Forecast, { answers }: Forecast): boolean =>
  verb !== 'fail' &&
  verb !== 'kill-daemon' &&
  answers.every(
    ({ outcome }, at) => outcome === 'stays' || outcome === 'moves' || outcome === start.answers[at]!.outcome,
  )
