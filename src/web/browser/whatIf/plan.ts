/** Turns the steps of an address into a forecast. This file loads the core, so only the worker imports more than its types. */
import type { Model } from '../../../common/model.ts'
import { choicesOf } from '../../../forecast/choices.ts'
import { forecast } from '../../../forecast/forecast.ts'
import { settledMs } from '../../../forecast/matrix.ts'
import { partsOf } from '../../../forecast/parts.ts'
import type { Choice, Forecast, Part, TimedAction } from '../../../forecast/types.ts'
import type { RouteStep } from './route.ts'

export interface PagePlan {
  readonly steps: readonly (Choice & { readonly atMs: number })[]
  readonly forecast: Forecast
  readonly parts: readonly Part[]
  /** For each frame of the forecast: what can be done in that state. */
  readonly choices: readonly (readonly Choice[])[]
  /** The answers describe the time from this step on. */
  readonly since: number
  /** The identifiers of steps that this cluster does not have. They were left out. */
  readonly unknown: readonly string[]
}

/**
 * @param isWhole the answers describe all steps. Otherwise they describe the last one, together with the steps before it that
 * began an outage that still lasts.
 */
export function planOf(model: Model, wanted: readonly RouteStep[], isWhole: boolean): PagePlan {
  const choices = new Map(choicesOf(model).map(choice => [choice.id, choice]))
  const steps: PagePlan['steps'][number][] = []
  for (const { id, atMs } of wanted) {
    const choice = choices.get(id)
    if (choice === undefined) continue
    const last = steps.at(-1)
    const usualMs = (): number => (last ? settledMs(model, forecast(model, actionsOf(steps))) : 0)
    steps.push({ ...choice, atMs: Math.max(last?.atMs ?? 0, atMs ?? usualMs()) })
  }
  const actions = actionsOf(steps)
  const whole = forecast(model, actions)
  const since = isWhole
    ? 0
    : steps.findLastIndex(({ atMs }, at) => atMs !== steps[at - 1]?.atMs && isServed(whole, atMs))
  return {
    steps,
    forecast: since > 0 ? forecast(model, actions, steps[since]!.atMs) : whole,
    parts: partsOf(model),
    // The frames share the objects, so that each choice is copied to the page only once.
    choices: whole.frames.map(frame => choicesOf(model, frame).map(({ id }) => choices.get(id)!)),
    since: Math.max(0, since),
    unknown: wanted.map(({ id }) => id).filter(id => !choices.has(id)),
  }
}

export const actionsOf = (steps: PagePlan['steps']): readonly TimedAction[] =>
  steps.map(({ action, atMs }) => ({ ...action, atMs }))

/** True if, just before this time, clients reach each group that they reached at the beginning. */
function isServed({ frames }: Forecast, ms: number): boolean {
  const [first] = frames
  const { groups } = frames.findLast(({ atMs }) => atMs < ms) ?? first!
  return groups.every(({ servedBy }, at) => servedBy.length > 0 || first!.groups[at]!.servedBy.length === 0)
}
