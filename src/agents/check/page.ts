/** Judges the page of a web server, for an HTTP check and for `webui::`. */
import { type Advised, advise } from '../../common/advice.ts'
import type { Host } from '../base/host.ts'
import type { CheckFailure } from './inTime.ts'
import { type WebAnswer, type WebRequest, webClient } from './network.ts'

export interface Expected {
  /** The accepted statuses as written: `200`, `2xx` or `200,301`. */
  readonly status?: string | undefined
  /** Without `status`, all below this one are accepted. */
  readonly below: number
  readonly text?: string | undefined
  /** The statuses with which a server that works turns Tandem away. */
  readonly refusals: readonly number[]
}

/** Unauthorized, and Forbidden. */
export const notLetIn = [401, 403]

export interface PageFault extends CheckFailure {
  readonly isRefusal?: true
}

/**
 * Returns what is wrong with the page; undefined: nothing.
 * @param isWhole the page must also arrive completely.
 */
export async function askPage(
  host: Host,
  request: WebRequest,
  expected: Expected,
  isWhole = false,
): Promise<PageFault | undefined> {
  const textAfter = (status: number): string | undefined => (isAccepted(status, expected) ? expected.text : undefined)
  const answer = await host.use(webClient)(isWhole ? request : { ...request, textAfter })
  // Without a login, Tandem gets what each client gets, such as 403 for a missing document root.
  return faultOf(answer, request.url.username === '' ? { ...expected, refusals: [] } : expected)
}

function faultOf(answer: WebAnswer, expected: Expected): PageFault | undefined {
  const { status, text, refusals } = expected
  if ('failure' in answer) return answer
  const isRight = isAccepted(answer.status, expected)
  if (isRight && (text === undefined || answer.text.includes(text))) return undefined
  const failure = `answers ${answer.status}${status ? `, not ${status}` : ''}`
  const isAskedFor = isRight && status !== undefined
  if (refusals.includes(answer.status) && !isAskedFor) return { failure, isRefusal: true }
  return { failure: isRight ? `the page does not contain "${text}"` : failure }
}

/** @param place where the URL is written. */
export const letInAdvice = (place: string): Advised =>
  advise(`let this node in at the web server, or correct the user and password of the URL in ${place}`, {
    text: 'after a change of that file, type',
    command: 'tandem reload',
  })

const isAccepted = (found: number, { status, below }: Expected): boolean =>
  status === undefined
    ? found >= 200 && found < below
    : status.split(',').some(one => new RegExp(`^${one.trim().replace(/x/gi, '\\d')}$`).test(String(found)))
