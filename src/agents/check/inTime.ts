/** The time limit of a check. A stall of this process must not count against the service. */
import { againAfterDelay, withTimeLimit } from '../../system/clock.ts'

export interface CheckFailure {
  readonly failure: string
}

/** Takes the function that releases the socket or kills the program. An AbortSignal would cost as much as a connection. */
export type AtEnd = (release: () => void) => void

/**
 * Returns the answer of `ask`, or a failure. Never rejects.
 *
 * @param late the failure if the time is up.
 * @param isError whether an answer is one that a server gives when a request comes too late.
 */
export function inTime<T extends object>(
  ask: (atEnd: AtEnd) => Promise<T | CheckFailure>,
  limitMs: number,
  late: string,
  cancel?: AbortSignal,
  isError: (answer: T) => boolean = () => false,
): Promise<T | CheckFailure> {
  async function attempt(): Promise<T | CheckFailure> {
    if (cancel?.aborted) return cancelled
    let release: (() => void) | undefined
    let giveUp = (): void => {}
    const begin = async (): Promise<T | CheckFailure> => (cancel?.aborted ? cancelled : ask(its => (release = its)))
    const answer = new Promise<T | CheckFailure>((resolve, reject) => {
      giveUp = () => {
        resolve(cancelled)
        release?.()
      }
      // Only when the limit runs, which notices a delay.
      queueMicrotask(() => begin().then(resolve, reject))
    })
    cancel?.addEventListener('abort', giveUp)
    try {
      return await withTimeLimit(answer, limitMs, late)
    } catch (error) {
      return { failure: (error as Error).message }
    } finally {
      cancel?.removeEventListener('abort', giveUp)
      release?.()
    }
  }
  return againAfterDelay(attempt, answer => ('failure' in answer ? answer.failure !== late : isError(answer)))
}

const cancelled: CheckFailure = { failure: 'the check was cancelled' }
