/**
 * The two sockets in the run folder: control.sock (mode 0600) takes all requests, monitor.sock (0660) only those that change
 * nothing. Only these file modes decide which users may send requests. Nothing that a client sends gives it more rights.
 * The server of the web page has a monitor.sock of its own: see pageFolder.ts.
 */

import { chmodSync, rmSync } from 'node:fs'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import * as v from 'valibot'
import { makePageFolder } from '../../protocol/pageFolder.ts'
import { type ControlRequest, RequestSchema, type Tell, termsOf } from '../../protocol/requests.ts'
import { monotonicClock, ownTime } from '../../system/clock.ts'
import { readJsonLines, writeJsonLine } from '../../system/jsonLines.ts'
import { runBriefly } from '../../system/program.ts'

export type ClientRole = 'reader' | 'root'

/** Answers one request. Resolves to the last line of the response, without `done`. */
export type Responder = (request: ControlRequest, tell: Tell, client: ClientRole) => Promise<object>

/** The maximum number of connections to each socket. When one more client connects, the oldest connection is closed. */
const clientsMax = 32
const chgrpLimitMs = 5_000
const requestBytesMax = 64 * 1024

export interface Limits {
  /** The time limit for the client to send its request. */
  readonly requestMs: number
  /** The time limit for the answer, until the client has read it. The limit of a request that only root may send is added. */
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
  const serveReader = (socket: Socket): void => serve(socket, respond, limits, 'reader')
  const servers = [
    await listen(paths.control, 0o600, socket => serve(socket, respond, limits, 'root')),
    await listen(paths.monitor, 0o660, serveReader),
    await listen(paths.page, 0o666, serveReader),
  ]
  return {
    async letRead(group = 'root') {
      // Run chgrp, because it also knows Unix groups from directory services such as LDAP. Those can be slow, hence the timeout.
      const { failure } = await runBriefly('chgrp', ['--', group, paths.monitor], { limitMs: chgrpLimitMs })
      if (failure !== undefined) throw new Error(failure)
    },
    close() {
      for (const server of servers) server.close()
      for (const path of Object.values(paths)) rmSync(path, { force: true })
    },
  }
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

function serve(socket: Socket, respond: Responder, { requestMs, answerMs }: Limits, client: ClientRole): void {
  let busy = false
  let cancelLimit = ownTime(monotonicClock).after(requestMs, () => socket.destroy())
  socket.on('error', () => socket.destroy())
  socket.on('close', () => cancelLimit())
  const end = (line: object): void => {
    writeJsonLine(socket, { ...line, done: true })
    socket.end()
  }
  const take = (value: unknown): void => {
    if (busy) return
    busy = true
    const parsed = v.safeParse(RequestSchema, value)
    const terms = parsed.success ? termsOf(parsed.output) : undefined
    cancelLimit()
    cancelLimit = monotonicClock.after((terms?.from === 'root' ? terms.limitMs : 0) + answerMs, () => socket.destroy())
    if (!parsed.success) return end({ code: 2, text: `invalid request: ${parsed.issues[0].message}` })
    if (client === 'reader' && terms?.from !== 'reader')
      return end({ code: 4, text: 'this socket is read-only; use control.sock as root' })
    respond(parsed.output, line => writeJsonLine(socket, line), client).then(end, (error: Error) =>
      end({ code: 1, text: error.message }),
    )
  }
  readJsonLines(socket, requestBytesMax, take, what => end({ code: 2, text: what }))
}
