/** Asks the services of a group as a client would, and tells whether another node answers alike. */
import { request as plainRequest } from 'node:http'
import { request as secureRequest } from 'node:https'
import { connect } from 'node:net'
import { type TLSSocket, connect as tlsConnect } from 'node:tls'
import { clean } from '../../common/untrustedText.ts'

/** A port, and for a web server one of its sites. */
export interface Question {
  readonly port: number
  readonly site?: string
  readonly isSecure?: boolean
}

export interface Answer {
  /** The status of HTTP, or the first word of a greeting. Undefined: no answer. */
  readonly status?: string | undefined
  /** The fingerprint of the certificate. */
  readonly certificate?: string | undefined
  /** Of the page, and of the place to which it redirects. */
  readonly words: ReadonlySet<string>
}

const limitMs = 20_000
const greetingMs = 1_500
const mostBytes = 2 ** 20
const mostRedirects = 3
const none: Answer = { words: new Set() }

const certificateOf = (socket: unknown): string | undefined =>
  (socket as Partial<TLSSocket>).getPeerCertificate?.().fingerprint256

/** It follows a redirect within the site, because only the page behind it may run the application. */
function askSite(host: string, question: Question, path = '/', hops = 0): Promise<Answer> {
  const { port, site = host, isSecure } = question
  const name = `${site.includes(':') ? `[${site}]` : site}${port === (isSecure ? 443 : 80) ? '' : `:${port}`}`
  const base = `${isSecure ? 'https' : 'http'}://${name}`
  // The certificate is compared, not judged: the clients may trust one that this host does not.
  const options = { host, port, path, agent: false, headers: { host: name }, rejectUnauthorized: false }
  return new Promise(resolve => {
    const signal = AbortSignal.timeout(limitMs)
    const request = (isSecure ? secureRequest : plainRequest)({ ...options, signal }, response => {
      const certificate = certificateOf(response.socket)
      const next = URL.parse(response.headers.location ?? '', base + path)
      let text = response.headers.location ?? ''
      response.setEncoding('latin1').on('data', (part: string) => {
        text += part
        if (text.length > mostBytes) response.destroy()
      })
      response
        .on('error', () => {})
        .on('close', () => {
          if (response.headers.location && next?.origin === base && hops < mostRedirects)
            return resolve(askSite(host, question, next.pathname + next.search, hops + 1))
          resolve({ status: `${response.statusCode}`, certificate, words: new Set(text.match(/[A-Za-z]{3,}\w*/g)) })
        })
    })
    request.on('error', () => resolve(none)).end()
  })
}

/** Mail, FTP and the like greet first. Others wait for the client, and may expect TLS. */
function askPort(host: string, port: number, isSecure: boolean): Promise<Answer> {
  return new Promise(resolve => {
    const socket = isSecure ? tlsConnect({ host, port, rejectUnauthorized: false }) : connect({ host, port })
    let found = none
    socket.setTimeout(greetingMs, () => socket.destroy())
    socket.on(isSecure ? 'secureConnect' : 'connect', () => {
      found = { ...none, status: 'a connection', certificate: certificateOf(socket) }
    })
    socket.once('data', (bytes: Buffer) => {
      found = { ...found, status: /^(\* \w+|[+-]\w+|\d{3})/.exec(bytes.toString('latin1', 0, 20))?.[0] ?? found.status }
      socket.destroy()
    })
    socket.on('error', () => {}).on('close', () => resolve(found))
  })
}

export const ask = (host: string, question: Question): Promise<Answer> =>
  question.site === undefined ? askPort(host, question.port, question.isSecure === true) : askSite(host, question)

/** The ports of mail and LDAP that begin with TLS. */
const securePorts = [465, 636, 993, 995]
/** These servers shut out a host that often connects without a login. */
const punishing = [22, 3306]

/** @param webPorts those of `ports` on which a web server listens. @param sites its names. */
export async function questionsFor(
  host: string,
  ports: readonly number[],
  webPorts: readonly number[],
  sites: readonly string[],
): Promise<Question[]> {
  const found: Question[] = []
  for (const port of ports.filter(one => !punishing.includes(one))) {
    const isWeb = webPorts.includes(port)
    const isSecure = isWeb ? (await askPort(host, port, true)).certificate !== undefined : securePorts.includes(port)
    found.push(...(isWeb ? [...sites, host].map(site => ({ port, site, isSecure })) : [{ port, isSecure }]))
  }
  return found
}

/** What several answers of one node have in common, so without times, tokens and the like. */
export async function usualAnswer(host: string, question: Question): Promise<Answer> {
  // The first request of an application often fills its caches.
  const all = [await ask(host, question), await ask(host, question), await ask(host, question)]
  return { ...all[2]!, words: all.reduce((common, { words }) => common.intersection(words), all[2]!.words) }
}

export function sayQuestion({ port, site, isSecure }: Question): string {
  const isUsual = port === (isSecure ? 443 : 80)
  return site === undefined
    ? `TCP port ${port}`
    : `${isSecure ? 'https' : 'http'}://${site}${isUsual ? '' : `:${port}`}/`
}

/** A page may name its host, the time or its newest entries. */
const leastShare = 0.8
const mostOwnWords = 2

/** Completes "beta ..., but alpha ..."; undefined if the answers are alike. */
export function differenceOf(
  usual: Answer,
  now: Answer,
  names: readonly string[],
): readonly [string, string] | undefined {
  if (usual.status === undefined) return undefined
  const said = ({ status }: Answer): string => (status === undefined ? 'does not answer' : `answers with ${status}`)
  if (now.status !== usual.status) return [said(now), said(usual)]
  if (now.certificate !== (usual.certificate ?? now.certificate))
    return [`has the certificate ${now.certificate?.slice(0, 23)}`, `has ${usual.certificate?.slice(0, 23)}`]
  const missing = [...usual.words.difference(now.words)].filter(word => !names.includes(word.toLowerCase()))
  const isAlike =
    missing.length === 0 ||
    (missing.length <= Math.max(mostOwnWords, usual.words.size * (1 - leastShare)) &&
      missing.length < usual.words.size / 2)
  return isAlike
    ? undefined
    : ['gives another page', `has words such as ${clean(missing.slice(0, 4).join(', ').slice(0, 80))} in it`]
}
