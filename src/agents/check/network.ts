/** Asks a server over TCP or HTTP, without a process and without a proxy. */
import type { ClientRequest } from 'node:http'
import type * as https from 'node:https'
import { createRequire } from 'node:module'
import { connect } from 'node:net'
import { exactSeconds } from '../../common/duration.ts'
import type { Tool } from '../base/host.ts'
import { type Failure, inTime } from './inTime.ts'

interface Asking {
  readonly timeoutMs: number
  /** When this is aborted, the answer is no longer needed. */
  readonly cancel?: AbortSignal | undefined
}

interface WebRequest extends Asking {
  readonly url: URL
  /** Whether the https certificate of the server must be valid. */
  readonly certificate: boolean
  /** The key of agents.ini that sets `certificate`, if it has another name. */
  readonly certificateKey?: string
}

export type WebAnswer = { readonly status: number; readonly text: string } | Failure

/** Sends one HTTP request. Never throws. Does not follow redirections. */
export type AskWeb = (request: WebRequest) => Promise<WebAnswer>

export const webClient: Tool<AskWeb> = () => askWeb

/** Only this many bytes of a page are read. */
const mostBytes = 512 * 1024

/** `localhost` has two addresses, and a server may listen on one. Node.js 18 would try only the first. */
const anyFamily = { autoSelectFamily: true }

const noAnswer = (timeoutMs: number): string => `no answer within ${exactSeconds(timeoutMs)}`

/** Loads the module at its first use, because most nodes never need it. In Node.js 22, `import()` would load all of undici too. */
const clientFor = ({ protocol }: URL): Pick<typeof https, 'request'> =>
  createRequire(process.execPath)(protocol === 'https:' ? 'node:https' : 'node:http')

/** Sends one request, with one time limit for the whole answer. */
export const askWeb: AskWeb = ({ url, timeoutMs, cancel, certificate, certificateKey = 'certificate' }) => {
  const { request } = clientFor(url)
  const headers = { 'user-agent': 'tandem', connection: 'close' }
  const options = { ...anyFamily, headers, agent: false, rejectUnauthorized: certificate }
  const ask = (ended: AbortSignal): Promise<WebAnswer> => answerTo(request(url, options), ended, certificateKey)
  return inTime(ask, timeoutMs, noAnswer(timeoutMs), cancel)
}

const answerTo = (request: ClientRequest, ended: AbortSignal, certificateKey: string): Promise<WebAnswer> =>
  new Promise(resolve => {
    const fail = (error: Error): void => resolve({ failure: explainError(error, certificateKey) })
    ended.addEventListener('abort', () => request.destroy())
    request.on('error', fail)
    request.on('response', response => {
      const status = response.statusCode ?? 0
      const chunks: Buffer[] = []
      let bytes = 0
      const finish = (): void => resolve({ status, text: Buffer.concat(chunks).toString('utf8') })
      response.on('data', (chunk: Buffer) => {
        if (bytes >= mostBytes) return
        chunks.push(chunk)
        bytes += chunk.length
        if (bytes >= mostBytes) finish()
      })
      response.on('end', finish)
      response.on('error', fail)
    })
    request.end()
  })

/** Opens a connection, and closes it without a word. */
export function askPort(host: string, port: number, { timeoutMs, cancel }: Asking): Promise<object | Failure> {
  const ask = (ended: AbortSignal): Promise<object> =>
    new Promise(resolve => {
      const socket = connect({ ...anyFamily, host, port }, () => resolve({}))
      socket.on('error', error => resolve({ failure: explainError(error) }))
      ended.addEventListener('abort', () => socket.destroy())
    })
  return inTime(ask, timeoutMs, noAnswer(timeoutMs), cancel)
}

const explanations: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'no program listens there',
  ECONNRESET: 'the connection was closed before the answer was complete',
  EHOSTUNREACH: 'the host cannot be reached',
  ENETUNREACH: 'the network cannot be reached',
  ENOTFOUND: 'the host name is unknown; write its address instead',
  EAI_AGAIN: 'no name server answers; write the address instead of the host name',
  HPE_INVALID_CONSTANT: 'the answer is not HTTP',
  EPROTO: 'no TLS connection can be made; if the server speaks plain HTTP, write http://',
}

const certificateFaults: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'its certificate has expired',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is self-signed',
  SELF_SIGNED_CERT_IN_CHAIN: 'its certificate is self-signed',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'the issuer of its certificate is unknown',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'the issuer of its certificate is unknown',
  ERR_TLS_CERT_ALTNAME_INVALID: 'its certificate is for another host name',
}

function explainError(error: NodeJS.ErrnoException, certificateKey?: string): string {
  if (error instanceof AggregateError) return explainError(error.errors.at(-1), certificateKey)
  const { code = '', message } = error
  const fault = certificateFaults[code]
  if (fault === undefined) return explanations[code] ?? message
  return `${fault}; install a valid one, or write "${certificateKey} = off" in agents.ini to accept any certificate`
}
