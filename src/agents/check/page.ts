/** Judges the page of a web server, for an HTTP check and for `webui::`. */
import type { Host } from '../base/host.ts'
import { type WebAnswer, type WebRequest, webClient } from './network.ts'

export interface Expected {
  /** The accepted statuses as written: `200`, `2xx` or `200,301`. */
  readonly status?: string | undefined
  /** Without `status`, all below this one are accepted. */
  readonly below: number
  readonly text?: string | undefined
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
): Promise<string | undefined> {
  const textAfter = (status: number): string | undefined => (isAccepted(status, expected) ? expected.text : undefined)
  return faultOf(await host.use(webClient)(isWhole ? request : { ...request, textAfter }), expected)
}

function faultOf(answer: WebAnswer, expected: Expected): string | undefined {
  const { status, text } = expected
  if ('failure' in answer) return answer.failure
  if (!isAccepted(answer.status, expected)) return `answers ${answer.status}${status ? `, not ${status}` : ''}`
  return text === undefined || answer.text.includes(text) ? undefined : `the page does not contain "${text}"`
}

const isAccepted = (found: number, { status, below }: Expected): boolean =>
  status === undefined
    ? found >= 200 && found < below
    : status.split(',').some(one => new RegExp(`^${one.trim().replace(/x/gi, '\\d')}$`).test(String(found)))
