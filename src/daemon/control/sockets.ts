/**
 * The two sockets in the run folder: control.sock (mode 0600) takes all requests, monitor.sock (0660) only those that change
 * nothing. Only these file modes decide which users may send requests. Nothing that a client sends gives it more rights.
 * The server of the web page has a monitor.sock of its own: see pageFolder.ts.
 */
import { execFile } from 'node:child_process'
import { chmodSync, rmSync } from 'node:fs'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import * as v from 'valibot'
import { damages, scopes } from '../../core/events.ts'
import { DrillRequestSchema, drillMs } from '../../protocol/drill.ts'
import { TimingRequestSchema } from '../../protocol/gaps.ts'
import { makePageFolder } from '../../protocol/pageFolder.ts'
import { recordsMax } from '../../protocol/record.ts'
import { alertTestMs, type ControlRequest, fenceMs, holderSearchMs, reloadMs } from '../../protocol/requests.ts'
import { readJsonLines, writeJsonLine } from '../../system/jsonLines.ts'

const Reason = v.optional(v.pipe(v.string(), v.maxLength(300)))
/**
 * How long `disarm` or `maintenance` lasts, in milliseconds. The core refuses a time that is too short or too long for this
 * cluster.
 */
const Span = v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(31 * 86_400_000))
const Order = v.variant('verb', [
  v.object({
    verb: v.literal('takeover'),
    scope: v.picklist(scopes),
    accept: v.optional(v.picklist(damages)),
    reason: Reason,
  }),
  v.object({
    verb: v.literal('move'),
    group: v.string(),
    to: v.string(),
    accept: v.optional(v.picklist(damages)),
    reason: v.optional(v.pipe(v.string(), v.maxLength(300))),
  }),
  v.object({ verb: v.literal('give-away'), scope: v.picklist(scopes) }),
  v.object({ verb: v.literal('standby') }),
  v.object({ verb: v.literal('unstandby') }),
  v.object({ verb: v.literal('fence-confirm'), node: v.string(), reason: v.pipe(v.string(), v.maxLength(300)) }),
  v.object({ verb: v.literal('clear'), group: v.optional(v.string()) }),
  v.object({ verb: v.literal('stop'), group: v.string(), reason: Reason }),
  v.object({ verb: v.literal('start'), group: v.string(), reason: Reason }),
  v.object({ verb: v.literal('disarm'), forMs: Span, reason: Reason }),
  v.object({ verb: v.literal('arm'), accept: v.optional(v.literal('two-holders')), reason: Reason }),
  v.object({ verb: v.literal('maintenance-on'), group: v.optional(v.string()), forMs: Span, reason: Reason }),
  v.object({ verb: v.literal('maintenance-off'), group: v.optional(v.string()) }),
])
const RequestSchema = v.variant('verb', [
  v.object({ verb: v.literal('status') }),
  v.object({ verb: v.literal('overview'), after: v.optional(v.number()) }),
  v.object({ verb: v.literal('parameter'), name: v.string() }),
  v.object({
    verb: v.literal('order'),
    order: Order,
    /** Only report what the order would do. */
    dryRun: v.optional(v.boolean()),
    wait: v.boolean(),
    timeoutMs: v.pipe(v.number(), v.minValue(0), v.maxValue(86_400_000)),
  }),
  v.object({ verb: v.literal('model') }),
  v.object({ verb: v.literal('reload'), isLenient: v.optional(v.boolean()) }),
  v.object({ verb: v.literal('alert-test') }),
  v.object({ verb: v.literal('fence-test'), node: v.optional(v.string()) }),
  v.object({
    verb: v.literal('fence-off'),
    node: v.string(),
    reason: v.pipe(v.string(), v.maxLength(300)),
    accept: v.optional(v.literal('outage')),
  }),
  v.object({ verb: v.literal('fence-prove'), node: v.string() }),
  DrillRequestSchema,
  TimingRequestSchema,
  v.object({
    verb: v.literal('records'),
    query: v.object({
      group: v.optional(v.string()),
      codes: v.optional(v.array(v.string())),
      since: v.optional(v.pipe(v.string(), v.isoTimestamp())),
      debug: v.optional(v.boolean()),
      limit: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(recordsMax)),
    }),
  }),
])

/** Answers one request; `tell` sends a line about the progress. Resolves to the last line of the response, without `done`. */
export type Responder = (request: ControlRequest, tell: (line: object) => void) => Promise<object>

const reading: readonly ControlRequest['verb'][] = ['status', 'overview', 'model', 'parameter', 'records', 'timing']
/** The maximum number of connections to each socket. When one more client connects, the oldest connection is closed. */
const clientsMax = 32
const chgrpLimitMs = 5_000
const requestBytesMax = 64 * 1024

export interface Limits {
  /** The time limit for the client to send its request. */
  readonly requestMs: number
  /** The time limit for the answer, until the client has read it. Requests that take long get more time: see `waitOf`. */
  readonly answerMs: number
}
const usualLimits: Limits = { requestMs: 5_000, answerMs: 15_000 }

export interface ControlSockets {
  /** Lets members of this Unix group read the status; undefined: only root. Rejects with the reason. */
  letRead(group: string | undefined): Promise<void>
  close(): void
}

/** Opens the sockets. Throws an error if another tandemd answers on control.sock. */
export async function openControl(
  runDir: string,
  respond: Responder,
  limits: Limits = usualLimits,
): Promise<ControlSockets> {
  const paths = {
    control: join(runDir, 'control.sock'),
    monitor: join(runDir, 'monitor.sock'),
    page: join(makePageFolder(runDir), 'monitor.sock'),
  }
  if (await answers(paths.control)) throw new Error(`another tandemd runs already and answers on ${paths.control}`)
  const serveReader = (socket: Socket): void => serve(socket, respond, limits, verb => reading.includes(verb))
  const servers = [
    await listen(paths.control, 0o600, socket => serve(socket, respond, limits, () => true)),
    await listen(paths.monitor, 0o660, serveReader),
    await listen(paths.page, 0o666, serveReader),
  ]
  return {
    async letRead(group = 'root') {
      // Run chgrp, because it also knows Unix groups from directory services such as LDAP. Those can be slow, hence the timeout.
      const options = {
        timeout: chgrpLimitMs,
        killSignal: 'SIGKILL',
        env: { PATH: '/usr/bin:/bin', LC_ALL: 'C' },
      } as const
      await promisify(execFile)('chgrp', ['--', group, paths.monitor], options).catch(({ stderr, message }) => {
        throw new Error(stderr?.trim() || message)
      })
    },
    close() {
      for (const server of servers) server.close()
      for (const path of Object.values(paths)) rmSync(path, { force: true })
    },
  }
}

/** How long the request itself may take. This is added to the usual time limit for the answer. */
function waitOf(request: ControlRequest): number {
  if (request.verb === 'alert-test') return alertTestMs
  if (request.verb in fenceMs) return fenceMs[request.verb as keyof typeof fenceMs]
  if (request.verb === 'drill') return drillMs
  if (request.verb === 'reload') return reloadMs
  if (request.verb !== 'order') return 0
  // Without `wait` the answer comes when the order is accepted, and a search for holders may come before that.
  return request.wait ? request.timeoutMs : Math.max(request.timeoutMs, holderSearchMs)
}

const answers = (path: string): Promise<boolean> =>
  new Promise(resolve => {
    const probe = connect(path)
    probe.on('connect', () => {
      probe.destroy()
      resolve(true)
    })
    probe.on('error', () => resolve(false))
  })

/** Opens a Unix socket. It has its final mode before a client can connect. */
async function listen(path: string, mode: number, serveClient: (socket: Socket) => void): Promise<Server> {
  rmSync(path, { force: true })
  const clients = new Set<Socket>()
  const server = createServer(socket => {
    const [first] = clients
    if (first !== undefined && clients.size >= clientsMax) {
      clients.delete(first)
      first.destroy()
    }
    clients.add(socket)
    socket.on('close', () => clients.delete(socket))
    serveClient(socket)
  })
  const umask = process.umask(0o777 & ~mode)
  try {
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject)
      server.listen(path, resolve)
    })
  } finally {
    process.umask(umask)
  }
  chmodSync(path, mode)
  server.on('error', () => undefined) // ignore a connection that cannot be accepted: the client gets its own error
  return server
}

function serve(
  socket: Socket,
  respond: Responder,
  { requestMs, answerMs }: Limits,
  allowed: (verb: ControlRequest['verb']) => boolean,
): void {
  let busy = false
  let limit = setTimeout(() => socket.destroy(), requestMs)
  socket.on('error', () => socket.destroy())
  socket.on('close', () => clearTimeout(limit))
  const end = (line: object): void => {
    writeJsonLine(socket, { ...line, done: true })
    socket.end()
  }
  const take = (value: unknown): void => {
    if (busy) return
    busy = true
    const parsed = v.safeParse(RequestSchema, value)
    const waitMs = parsed.success ? waitOf(parsed.output as ControlRequest) : 0
    clearTimeout(limit)
    limit = setTimeout(() => socket.destroy(), waitMs + answerMs)
    if (!parsed.success) return end({ code: 2, text: `invalid request: ${parsed.issues[0].message}` })
    if (!allowed(parsed.output.verb))
      return end({ code: 4, text: 'this socket is read-only; use control.sock as root' })
    respond(parsed.output as ControlRequest, line => writeJsonLine(socket, line)).then(end, (error: Error) =>
      end({ code: 1, text: error.message }),
    )
  }
  readJsonLines(socket, requestBytesMax, take, what => end({ code: 2, text: what }))
}
