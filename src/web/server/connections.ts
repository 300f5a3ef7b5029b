/** The limits for connections. They bound the memory and the time that a client can take, however it behaves. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

export const limits = {
  /** Connections other than event streams. One more closes the oldest, so clients that only wait cannot lock others out. */
  connections: 128,
  streams: 64,
  headerBytes: 16 * 1024,
  /** From the connection to the end of its request. */
  requestMs: 5_000,
  /** For the client to read an answer, or one event of a stream. */
  answerMs: 20_000,
} as const

/** Makes the connection an event stream, which has no time limit. Returns false if there are too many. */
export type KeepOpen = () => boolean
export type Handler = (request: IncomingMessage, response: ServerResponse, keepOpen: KeepOpen) => void

/**
 * Returns the function that takes each new connection.
 * @param onCount called with the number of open connections when it changes.
 */
export function admitter(handle: Handler, onCount: (count: number) => void): (socket: Socket) => void {
  /** Each connection with the timer that closes it, oldest first. */
  const short = new Map<Socket, NodeJS.Timeout>()
  const streams = new Set<Socket>()
  const asked = new WeakSet<Socket>()
  const closeAfter = (socket: Socket, ms: number): void => {
    clearTimeout(short.get(socket))
    short.set(
      socket,
      setTimeout(() => socket.destroy(), ms),
    )
  }
  const forget = (socket: Socket): void => {
    clearTimeout(short.get(socket))
    short.delete(socket)
  }

  const http = createServer({ maxHeaderSize: limits.headerBytes }, (request, response) => {
    const { socket } = request
    // One request for each connection. Otherwise a client could send thousands at once, and never read the answers.
    if (asked.has(socket) || !short.has(socket)) return void socket.destroy()
    asked.add(socket)
    closeAfter(socket, limits.answerMs)
    response.setHeader('Connection', 'close')
    handle(request, response, () => {
      if (streams.size >= limits.streams) return false
      forget(socket)
      streams.add(socket)
      return true
    })
  })

  return socket => {
    const [oldest] = short.keys()
    if (oldest !== undefined && short.size >= limits.connections) {
      forget(oldest)
      oldest.destroy()
    }
    closeAfter(socket, limits.requestMs)
    socket.on('close', () => {
      forget(socket)
      streams.delete(socket)
      onCount(short.size + streams.size)
    })
    onCount(short.size + streams.size)
    http.emit('connection', socket)
  }
}
