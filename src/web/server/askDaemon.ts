/** Sends one request to the monitoring socket of tandemd. Nothing that a web client has sent is ever part of a request. */

import { connect } from 'node:net'
import { hostname } from 'node:os'
import { type AdviceStep, advise } from '../../common/advice.ts'
import { exactSpan } from '../../common/duration.ts'
import { answerLimitMs, type NoDaemonAnswer } from '../../protocol/update.ts'
import { readJsonLines } from '../../system/jsonLines.ts'

type Request = { readonly verb: 'overview'; readonly after?: number } | { readonly verb: 'model' }

/** The answer is in the field with the name of the verb. */
export type DaemonResponse<T> = { readonly value: T } | { readonly noAnswer: NoDaemonAnswer }
export type AskDaemon = <T>(request: Request) => Promise<DaemonResponse<T>>

/** For comparison: the status of 100 groups of 100 resources is about 1 MB. */
const answerBytesMax = 8 * 1024 * 1024

/** The returned function never rejects. */
export const daemonAt =
  (path: string): AskDaemon =>
  <T>(request: Request) =>
    new Promise<DaemonResponse<T>>(resolve => {
      const socket = connect(path)
      const end = (asked: DaemonResponse<T>): void => {
        clearTimeout(limit)
        socket.destroy()
        resolve(asked)
      }
      const fail = (why: string): void => end({ noAnswer: unanswered(why) })
      const limit = setTimeout(() => fail(`it has been silent for ${exactSpan(answerLimitMs)}`), answerLimitMs)
      socket.on('error', (error: NodeJS.ErrnoException) => end({ noAnswer: unreachable(error) }))
      socket.on('close', () => fail('it has closed the connection'))
      socket.write(`${JSON.stringify(request)}\n`)
      const take = (line: unknown): void => {
        const { [request.verb]: value, text } = (line ?? {}) as Record<string, unknown>
        if (typeof value === 'object' && value !== null) return end({ value: value as T })
        fail(
          /^invalid request|^undefined$/.test(String(text)) ? 'it has an older version than this page' : String(text),
        )
      }
      readJsonLines(socket, answerBytesMax, take, fail)
    })

const here = (text: string, command: string): AdviceStep => ({ text, command, on: hostname() })
const showLog = 'journalctl -u tandemd -n 30'

const unanswered = (why: string): NoDaemonAnswer => ({
  kind: 'no-answer',
  text: `tandemd on ${hostname()} does not answer: ${why}`,
  ...advise(
    here('to see the reason, type', showLog),
    here('to restart it while the resources keep running, type', 'systemctl restart tandemd'),
  ),
})

function unreachable({ code, message }: NodeJS.ErrnoException): NoDaemonAnswer {
  if (code === 'ENOENT' || code === 'ECONNREFUSED')
    return {
      kind: 'not-running',
      text: `tandemd does not run on ${hostname()}`,
      ...advise(here('to see why, type there', showLog), here('to start it, type', 'systemctl start tandemd')),
    }
  if (code === 'EACCES' || code === 'EPERM')
    return {
      kind: 'no-permission',
      text: `the server of this page has no permission to read the status on ${hostname()}`,
      ...advise(here('start it as a member of the status_group in ha.cf, or type as root', 'tandem page')),
    }
  return unanswered(message)
}
