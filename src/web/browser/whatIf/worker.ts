/** Runs the core and the simulator outside the thread that draws the page. */
import type { Model } from '../../../common/model.ts'
import { rowsAfter } from '../../../forecast/matrix.ts'
import type { MatrixRow } from '../../../forecast/types.ts'
import { actionsOf, type PagePlan, planOf } from './plan.ts'
import type { RouteStep } from './route.ts'

export type Question = { readonly model: Model } & (
  | { readonly asks: 'plan'; readonly steps: readonly RouteStep[]; readonly isWhole: boolean }
  /** Every failure that can follow these steps. The rows are sent one by one. */
  | { readonly asks: 'rows'; readonly steps: PagePlan['steps'] }
)

/** The last reply to a question has `isLast`. */
export interface WorkerReply {
  readonly plan?: PagePlan
  readonly row?: MatrixRow
  readonly error?: string
  readonly isLast?: true
}

const reply = (message: WorkerReply): void => self.postMessage(message)

self.onmessage = ({ data: question }: MessageEvent<Question>) => {
  try {
    if (question.asks === 'plan')
      return reply({ plan: planOf(question.model, question.steps, question.isWhole), isLast: true })
    for (const row of rowsAfter(question.model, actionsOf(question.steps))) reply({ row })
    reply({ isLast: true })
  } catch (error) {
    reply({ error: (error as Error).message, isLast: true })
  }
}
