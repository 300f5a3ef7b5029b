/** The time limit of a check. A stall of this process must not count against the service. */
import { nowMs, withTimeLimit } from '../../system/clock.ts'

export interface Failure {
  readonly failure: string
}

/** Takes the function that releases the socket or kills the program. An AbortSignal would cost as much as a connection. */
export type AtEnd = (release: () => void) => void

/**
 * Returns the answer of `ask`, or a failure. Never rejects.
 *
 * @param late the failure if the time is up.
 */
export async function inTime<T extends object>(
  ask: (atEnd: AtEnd) => Promise<T | Failure>,
  limitMs: number,
  late: string,
  cancel?: AbortSignal,
): Promise<T | Failure> {
  async function attempt(): Promise<T | Failure> {
    if (cancel?.aborted) return cancelled
    let release: (() => void) | undefined
    let giveUp = (): void => {}
    const answer = new Promise<T | Failure>((resolve, reject) => {
      giveUp = () => {
        resolve(cancelled)
        release?.()
      }
      ask(its => (release = its)).then(resolve, reject)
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
  const beganMs = nowMs()
  const answer = await attempt()
  // Only a stall lets an answer arrive after the limit. The server may then have given up waiting for the request.
  const isUnclear = 'failure' in answer && answer.failure !== late && nowMs() - beganMs > limitMs
  return isUnclear ? attempt() : answer
}

const cancelled: Failure = { failure: 'the check was cancelled' }
