/** What the server sends to the page: each event of `/events` is one `Update` as JSON, and replaces the one before it. */
import type { Advised } from '../common/advice.ts'
import type { Overview } from './overview.ts'

/** Why the server has no answer of tandemd. */
export interface NoDaemonAnswer extends Advised {
  readonly kind: 'not-running' | 'no-permission' | 'no-answer'
  readonly text: string
}

export type Update = { readonly overview: Overview } | { readonly noAnswer: NoDaemonAnswer }

/** tandemd answers at least once a second, or two seconds later if its disk hangs. The server waits for this long. */
export const answerLimitMs = 4_000
