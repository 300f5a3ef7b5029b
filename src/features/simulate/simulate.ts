/** `tandem simulate`: finds the model, asks the simulator, and prints its answer as text or JSON. */
import { exit } from '../../common/exitCodes.ts'
import { jsonText } from '../../common/jsonText.ts'
import type { Model } from '../../common/model.ts'
import { listed } from '../../common/words.ts'
import { assumptionsOf } from '../../forecast/assumptions.ts'
import { choiceOf, choicesOf } from '../../forecast/choices.ts'
import { forecast } from '../../forecast/forecast.ts'
import { matrix, matrixRows } from '../../forecast/matrix.ts'
import type { Action, MatrixRow } from '../../forecast/types.ts'
import { failOn, type Layout, type Terminal } from '../../system/terminal.ts'
import { type FailureFlags, failuresOf, ways } from './failures.ts'
import { type Basis, findModel, type ModelOptions } from './findModel.ts'
import { renderBasis, renderCase } from './renderCase.ts'
import { matrixLines } from './renderMatrix.ts'

export interface SimulateFlags extends FailureFlags, Omit<ModelOptions, 'runDir' | 'typed'> {
  readonly matrix?: true
  readonly degraded?: true
  readonly json?: true
}

export async function simulate(
  options: SimulateFlags & ModelOptions,
  layout: Layout,
  terminal: Terminal,
): Promise<number> {
  const fail = failOn(terminal)
  const found = await findModel(options, layout.color)
  if ('problems' in found) {
    terminal.err(`${found.problems}\n`)
    return fail(exit.failed, `nothing was simulated, because the files in ${options.configDir} have errors`)
  }
  const { model, basis } = found
  if (model.groups.length === 0)
    return fail(
      exit.failed,
      'this node knows no groups; if it is a witness, type the command on one of the other nodes',
    )
  if (options.matrix) return printMatrix(model, basis, options, layout, terminal)
  const actions = failuresOf(model, options)
  if (typeof actions === 'string') return fail(exit.usage, actions)
  const main = caseOf(model, actions)
  const variants = options.how === undefined ? variantsOf(model, actions) : []
  const assumptions = [...main.assumptions, ...idleActions(model, actions, main.first)]
  const { id, title, answers, decisions } = main
  terminal.out(
    options.json
      ? asJson(model, basis, { id, title, actions: main.actions, answers, decisions, variants, assumptions })
      : `${renderCase(main, variants, layout)}\n${renderBasis(basis, assumptions, layout)}`,
  )
  return exit.done
}

/** All actions happen at time 0. */
function caseOf(model: Model, failures: readonly Action[]) {
  const choices = failures.map(action => choiceOf(model, action))
  const actions = failures.map(action => ({ ...action, atMs: 0 }))
  const { answers, decisions, assumptions, frames } = forecast(model, actions)
  const [id, title] = [choices.map(one => one.id).join('+'), listed(choices.map(one => one.title))]
  return { id, title, actions, answers, decisions, assumptions, first: frames[0]! }
}

/** The other ways in which the resources can fail. */
function variantsOf(model: Model, failures: readonly Action[]): readonly MatrixRow[] {
  const possible = new Set(choicesOf(model).map(({ id }) => id))
  return [ways['for-good'], ways.hangs].flatMap(verb => {
    const changed = failures.map(action => (action.verb === 'fail' ? { ...action, verb } : action))
    const isPossible = changed.every(action => possible.has(choiceOf(model, action).id))
    if (!isPossible || !failures.some(action => action.verb === 'fail')) return []
    const { id, title, actions, answers } = caseOf(model, changed)
    return { id, title, actions, answers }
  })
}

/** Names the failures that change nothing, such as the power loss of a node that is off. */
function idleActions(
  model: Model,
  actions: readonly Action[],
  first: Parameters<typeof choicesOf>[1],
): readonly string[] {
  const possible = new Set(choicesOf(model, first).map(({ id }) => id))
  return actions
    .map(action => choiceOf(model, action))
    .filter(({ id }) => !possible.has(id))
    .map(({ title }) => `"${title}" changes nothing, because that part does not work now.`)
}

function printMatrix(
  model: Model,
  basis: Basis,
  { degraded, json }: SimulateFlags,
  layout: Layout,
  terminal: Terminal,
): number {
  const failures = choicesOf(model).filter(({ kind }) => kind === 'failure')
  const assumptions = assumptionsOf(
    model,
    failures.map(({ action }) => action),
    forecast(model, []).frames[0]!,
  )
  if (json) terminal.out(asJson(model, basis, { rows: matrix(model, degraded), assumptions }))
  else {
    // Each line is printed as soon as it is known, because a large cluster takes minutes.
    for (const line of matrixLines(model, matrixRows(model, degraded), layout)) terminal.out(`${line}\n`)
    terminal.out(`\n${renderBasis(basis, assumptions, layout)}`)
  }
  return exit.done
}

const asJson = ({ cluster }: Model, basis: Basis, result: object): string =>
  jsonText({ schema: 'tandem/simulate/v1', cluster, basis, ...result })
