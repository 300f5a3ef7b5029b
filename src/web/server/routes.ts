/** The paths of the server, and their answers. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import statusSchema from '../../../docs/status.schema.json' with { type: 'json' }
import { jsonText } from '../../common/jsonText.ts'
import type { NoDaemonAnswer, Update } from '../../protocol/update.ts'
import { metricsText } from '../../views/metrics.ts'
import type { AskDaemon } from './askDaemon.ts'
import { type Handler, type KeepOpen, limits } from './connections.ts'
import { newFollower } from './follower.ts'
import type { PageFile } from './pageFile.ts'
import { refusalOf } from './refusal.ts'

interface HttpAnswer {
  readonly code?: number
  readonly type: string
  readonly body: string | Buffer
  readonly headers?: OutgoingHttpHeaders
}

const usualHeaders = {
  'Cache-Control': 'no-store',
  'Content-Security-Policy': "default-src 'none'; frame-ancestors 'none'",
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Referrer-Policy': 'no-referrer',
  'X-Content-Type-Options': 'nosniff',
}

/** tandemd is asked for the model at most once in this time. */
const modelPauseMs = 1_000

const plain = (code: number, text: string): HttpAnswer => ({
  code,
  type: 'text/plain; charset=utf-8',
  body: `${text}\n`,
})
const json = (value: unknown): HttpAnswer => ({
  type: 'application/json',
  body: Buffer.from(jsonText(value)),
})
const unavailable = ({ text, fix }: NoDaemonAnswer): HttpAnswer => ({ ...json({ error: text, fix }), code: 503 })

/** Computes the result once for each argument, so that all clients share it. */
function shared<A extends object, R>(compute: (argument: A) => R): (argument: A) => R {
  const results = new WeakMap<A, R>()
  return argument => results.get(argument) ?? results.set(argument, compute(argument)).get(argument)!
}

const eventOf = shared((update: Update) => Buffer.from(`data: ${JSON.stringify(update)}\n\n`))
const statusOf = shared((update: Update) =>
  'overview' in update ? json(update.overview.status) : unavailable(update.noAnswer),
)

/** Without tandemd the answer is `tandem_up 0`, as with other exporters. A failed scrape then means that this server has failed. */
const metricsOf = shared((update: Update): HttpAnswer => {
  const up = `# HELP tandem_up Whether tandemd answers on this node.\n# TYPE tandem_up gauge\ntandem_up ${Number('overview' in update)}\n`
  const body = Buffer.from(up + ('overview' in update ? metricsText(update.overview.status) : ''))
  return { type: 'text/plain; version=0.0.4; charset=utf-8', body }
})

function pageAnswer({ html, gzipped, tag, policy }: PageFile, { headers: asked }: IncomingMessage): HttpAnswer {
  const isGzip = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/.test(asked['accept-encoding'] ?? '')
  const headers = {
    'Cache-Control': 'no-cache',
    'Content-Security-Policy': `${policy}; frame-ancestors 'none'`,
    ETag: `W/${tag}`,
    Vary: 'Accept-Encoding',
    ...(isGzip && { 'Content-Encoding': 'gzip' }),
  }
  const code = asked['if-none-match']?.includes(tag) ? 304 : 200
  return { code, type: 'text/html; charset=utf-8', body: isGzip ? gzipped : html, headers }
}

function send(response: ServerResponse, { code = 200, type, body, headers }: HttpAnswer): void {
  const more = { ...(code === 405 && { Allow: 'GET, HEAD' }), ...(code === 503 && { 'Retry-After': 1 }), ...headers }
  response.writeHead(code, {
    ...usualHeaders,
    'Content-Type': type,
    'Content-Length': Buffer.byteLength(body),
    ...more,
  })
  response.end(body)
}

/** @param names see `refusalOf`. */
export function newRoutes(page: PageFile, ask: AskDaemon, names: readonly string[]): Handler {
  const follower = newFollower(ask)
  const schemaOf = shared(json)
  /** The clients that wait share the next reading. An earlier one could lack a change that they have just made. */
  let model: Promise<HttpAnswer> | undefined
  let modelPause: Promise<unknown> = Promise.resolve()

  async function readModel(): Promise<HttpAnswer> {
    await modelPause
    model = undefined
    const reading = ask<object>({ verb: 'model' })
    modelPause = reading.then(() => sleep(modelPauseMs))
    const asked = await reading
    return 'value' in asked ? json(asked.value) : unavailable(asked.noAnswer)
  }

  const answers = new Map<string, (request: IncomingMessage) => HttpAnswer | Promise<HttpAnswer>>([
    ['/', request => pageAnswer(page, request)],
    ['/status.json', () => follower.now().then(statusOf)],
    ['/status.schema.json', () => ({ ...schemaOf(statusSchema), type: 'application/schema+json' })],
    ['/metrics', () => follower.now().then(metricsOf)],
    ['/model.json', () => (model ??= readModel())],
  ])

  function stream(request: IncomingMessage, response: ServerResponse, keepOpen: KeepOpen): void {
    if (!keepOpen()) return send(response, plain(503, `${limits.streams} pages are open already; close one of them.`))
    // The last header tells nginx to pass on each event at once.
    response.writeHead(200, { ...usualHeaders, 'Content-Type': 'text/event-stream', 'X-Accel-Buffering': 'no' })
    if (request.method === 'HEAD') return void response.end()
    let writtenAtMs = 0
    const end = follower.subscribe(update => {
      // Each event has the whole state. So a slow client can skip events, and at most one waits in memory for it.
      if (response.writableLength === 0 || writtenAtMs === 0) {
        writtenAtMs = performance.now()
        response.write(eventOf(update))
      } else if (performance.now() - writtenAtMs > limits.answerMs) response.destroy()
    })
    response.on('close', end)
  }

  return async (request, response, keepOpen) => {
    const refusal = refusalOf(request.method, request.headers, names)
    if (refusal !== undefined) return send(response, plain(refusal.code, refusal.text))
    const [path = ''] = (request.url ?? '').split('?')
    if (path === '/events') return stream(request, response, keepOpen)
    const answer = answers.get(path)?.(request)
    send(response, (await answer) ?? plain(404, `Not found. The paths are: ${[...answers.keys()].join(' ')} /events`))
  }
}
