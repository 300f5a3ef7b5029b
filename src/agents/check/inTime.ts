/** The time limit of a check. A stall of this process must not count against the service. */
import { nowMs, withTimeLimit } from '../../system/clock.ts'

export interface Failure {
  readonly failure: string
}

/**
 * Returns the answer of `ask`, or a failure. Never rejects.
 *
 * @param ask must release its socket or kill its program when `ended` is aborted.
 * @param late the failure if the time is up.
 */
export async function inTime<T extends object>(
  ask: (ended: AbortSignal) => Promise<T | Failure>,
  limitMs: number,
  late: string,
  cancel?: AbortSignal,
): Promise<T | Failure> {
  async function attempt(): Promise<T | Failure> {
    if (cancel?.aborted) return cancelled
    const ended = new AbortController()
    // Without a reason, Node.js would build an error with its stack for each check.
    const end = (): void => ended.abort(cancelled)
    const givenUp = new Promise<Failure>(resolve => ended.signal.addEventListener('abort', () => resolve(cancelled)))
    cancel?.addEventListener('abort', end)
    try {
      return await withTimeLimit(Promise.race([givenUp, ask(ended.signal)]), limitMs, late)
    } catch (error) {
      return { failure: (error as Error).message }
    } finally {
      cancel?.removeEventListener('abort', end)
      end()
    }
  }
  const beganMs = nowMs()
  const answer = await attempt()
  // Only a stall lets an answer arrive after the limit. The server may then have given up waiting for the request.
  const isUnclear = 'failure' in answer && answer.failure !== late && nowMs() - beganMs > limitMs
  return isUnclear ? attempt() : answer
}

const cancelled: Failure = { failure: 'the check was cancelled' }
