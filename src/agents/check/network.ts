/** Asks a server over TCP or HTTP, without a process and without a proxy. */
import { createRequire } from 'node:module'
import { connect, isIP, type Socket } from 'node:net'
import type * as tls from 'node:tls'
import { exactSpan } from '../../common/duration.ts'
import { lookUp, lookUpState } from '../../system/hostNames.ts'
import type { Tool } from '../base/host.ts'
import { answerReader } from './httpAnswer.ts'
import { type AtEnd, type CheckFailure, inTime } from './inTime.ts'

interface Asking {
  readonly timeoutMs: number
  /** When this is aborted, the answer is no longer needed. */
  readonly cancel?: AbortSignal | undefined
}

export interface WebRequest extends Asking {
  readonly url: URL
  /** For the header Host and for TLS, in place of the host of the URL. It may have a port. */
  readonly name?: string | undefined
  /** Whether the https certificate of the server must be valid. */
  readonly certificate: boolean
  /** The key of agents.ini that sets `certificate`, if it has another name. */
  readonly certificateKey?: string
  /** The text that the page is read for, after this status. Undefined: none. Without this function, the whole page is read. */
  readonly textAfter?: (status: number) => string | undefined
}

export type WebAnswer = { readonly status: number; readonly text: string } | CheckFailure

/** Sends one HTTP request. Never throws. Does not follow redirections. */
export type AskWeb = (request: WebRequest) => Promise<WebAnswer>

export const webClient: Tool<AskWeb> = () => askWeb

/** A server logs a client that leaves early as an error. So the rest of a page gets this long, although it is not needed. */
const restMs = 100

const withoutBrackets = (host: string): string => host.replace(/[[\]]/g, '')

/** The usual answer to a late request is 408, but some servers say 400. */
const isClientError = (answer: WebAnswer): boolean => 'status' in answer && [400, 408].includes(answer.status)

/** Sends one request, with one time limit for the look-up and the answer. */
export const askWeb: AskWeb = async request => {
  let enough: WebAnswer | undefined
  const ask = (atEnd: AtEnd): Promise<WebAnswer> => {
    enough = undefined
    return exchange(request, atEnd, answer => (enough = answer))
  }
  const answer = await askHost(withoutBrackets(request.url.hostname), ask, request, isClientError)
  return enough ?? answer
}

/** @param decided is called when the rest of the answer can change nothing. */
const exchange = (request: WebRequest, atEnd: AtEnd, decided: (answer: WebAnswer) => void): Promise<WebAnswer> =>
  new Promise(resolve => {
    const socket = open(request).setEncoding('latin1')
    const [soFar, add] = answerReader()
    const answer = (): WebAnswer => ({ status: soFar.status!, text: Buffer.from(soFar.page, 'latin1').toString() })
    let rest: NodeJS.Timeout | undefined
    atEnd(() => {
      clearTimeout(rest)
      socket.destroy()
    })
    socket.on('data', (bytes: string) => {
      const searched = soFar.page.length
      add(bytes)
      if (soFar.state === 'complete') return resolve(answer())
      if (soFar.status !== undefined && request.textAfter !== undefined && rest === undefined) {
        const text = Buffer.from(request.textAfter(soFar.status) ?? '').toString('latin1')
        if (soFar.page.includes(text, searched - text.length)) {
          decided(answer())
          rest = setTimeout(() => resolve(answer()), restMs)
        }
      }
      if (soFar.state === 'not HTTP') resolve({ failure: 'the answer is not HTTP' })
    })
    socket.on('end', () => resolve(soFar.state === 'open' ? answer() : { failure: explanations['ECONNRESET']! }))
    socket.on('error', error => resolve({ failure: explainError(error, request.certificateKey ?? 'certificate') }))
    socket.write(requestText(request))
  })

function open({ url, name = url.host, certificate }: WebRequest): Socket {
  const isSecure = url.protocol === 'https:'
  const place = { lookup: lookUp, host: withoutBrackets(url.hostname), port: Number(url.port || (isSecure ? 443 : 80)) }
  if (!isSecure) return connect(place)
  // Loaded at its first use, because most nodes never need it.
  const secure: typeof tls = createRequire(process.execPath)('node:tls')
  const site = withoutBrackets(name.replace(/\.?(:\d+)?$/, ''))
  return secure.connect({
    ...place,
    ...(isIP(site) === 0 && { servername: site }),
    checkServerIdentity: (_, shown) => secure.checkServerIdentity(site, shown),
    rejectUnauthorized: certificate,
  })
}

function requestText({ url, name = url.host }: WebRequest): string {
  const bytes = `${url.username}:${url.password}`.replace(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  )
  const login = bytes === ':' ? [] : [`Authorization: Basic ${Buffer.from(bytes, 'latin1').toString('base64')}`]
  const headers = [`Host: ${name}`, 'User-Agent: tandem', 'Connection: close', ...login]
  return [`GET ${url.pathname}${url.search} HTTP/1.1`, ...headers, '', ''].join('\r\n')
}

/** Opens a connection, and closes it without a word. */
export function askPort(host: string, port: number, asking: Asking): Promise<object | CheckFailure> {
  const ask = (atEnd: AtEnd): Promise<object> =>
    new Promise(resolve => {
      const socket = connect({ host, port, lookup: lookUp }, () => resolve({}))
      socket.on('error', error => resolve({ failure: explainError(error) }))
      atEnd(() => socket.destroy())
    })
  return askHost(host, ask, asking)
}

/** Like `inTime`, but says if the name server is to blame. */
async function askHost<T extends object>(
  host: string,
  ask: (atEnd: AtEnd) => Promise<T | CheckFailure>,
  { timeoutMs, cancel }: Asking,
  isError?: (answer: T) => boolean,
): Promise<T | CheckFailure> {
  const limit = exactSpan(timeoutMs)
  const late = `no answer within ${limit}`
  const answer = await inTime(ask, timeoutMs, late, cancel, isError)
  if (!('failure' in answer)) return answer
  const state = lookUpState(host)
  if (state === 'stale') return { failure: `${answer.failure} (at the last known address: no name server answers)` }
  if (state !== 'open' || answer.failure !== late) return answer
  return { failure: `the look-up of the host name has not ended within ${limit}; write its address instead` }
}

const explanations: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'no program listens there',
  ECONNRESET: 'the connection was closed before the answer was complete',
  EHOSTUNREACH: 'the host cannot be reached',
  ENETUNREACH: 'the network cannot be reached',
  ENOTFOUND: 'the host name is unknown; write its address instead',
  EAI_AGAIN: 'no name server answers; write the address instead of the host name',
  EPIPE: 'the connection was closed before the answer was complete',
}

const noTls = 'no TLS connection can be made; if the server speaks plain HTTP, write http://'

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
  if (message.includes('unrecognized name'))
    return 'the server has no site for this host; write its name in the URL, or for a check as check_host'
  const fault = certificateFaults[code]
  if (fault === undefined) return explanations[code] ?? (/^(EPROTO|ERR_SSL_)/.test(code) ? noTls : message)
  return `${fault}; install a valid one, or write "${certificateKey} = off" in agents.ini to accept any certificate`
}
