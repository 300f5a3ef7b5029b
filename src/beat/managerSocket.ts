/** The socket on which the heartbeat process serves one manager at a time. A new connection replaces the old one. */

import { closeSync, constants, openSync, unlinkSync, writeSync } from 'node:fs'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { lineSplitter } from '../system/lines.ts'
import type { FromBeat } from './lines.ts'
import { formatLine } from './wireNames.ts'

export interface ManagerSocket {
  tell(lines: readonly FromBeat[]): void
  isConnected(): boolean
  close(): void
}

export interface ManagerListener {
  onConnect(): void
  /** One line, without its newline. */
  onLine(line: string): void
}

/**
 * The longest line that the manager may send, in characters. Its settings contain all service addresses: up to 100 groups with
 * 1000 each.
 */
const longestLine = 4 * 1024 * 1024
/**
 * How many bytes may wait for the manager to read them. If there are more, this process disconnects the manager, which then
 * connects again and gets the current state. The limit is high enough for a manager that is only busy: 15 peers that each start 100
 * groups cause 3 MB of messages. It cannot be much higher: queued lines take up to four times their length in memory, and
 * `bin/tandem-beat` limits the heap to 32 MB.
 */
const longestQueue = 4 * 1024 * 1024

/** Listens on RUN_DIR/beat.sock, mode 0600. Throws if another heartbeat process answers there. */
export async function listen(runDir: string, listener: ManagerListener): Promise<ManagerSocket> {
  const path = join(runDir, 'beat.sock')
  const pidFile = join(runDir, 'beat.pid')
  if (await answers(path)) throw new Error(`another tandem-beat already runs and answers on ${path}`)
  remove(path)
  let manager: Socket | undefined
  const server = createServer(socket => {
    manager?.destroy()
    manager = socket
    receive(socket, listener)
    socket.on('close', () => {
      if (manager === socket) manager = undefined
    })
    listener.onConnect()
  })
  await bind(server, path)
  writePid(pidFile)
  return {
    tell(lines) {
      if (lines.length === 0 || manager === undefined || manager.destroyed) return
      manager.write(lines.map(formatLine).join(''))
      if (manager.writableLength > longestQueue) manager.destroy()
    },
    isConnected: () => manager !== undefined,
    close() {
      server.close()
      manager?.destroy()
      remove(path)
      remove(pidFile)
    },
  }
}

/** Listens on a Unix socket with mode 0600. Uses the umask, because another user could connect before a later chmod. */
function bind(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    const before = process.umask(0o177)
    server.listen(path, () => {
      server.off('error', reject)
      server.on('error', error => process.stderr.write(`tandem-beat: ${path}: ${error.message}\n`))
      resolve()
    })
    process.umask(before)
  })
}

function answers(path: string): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect(path)
    socket.on('connect', () => {
      socket.destroy()
      resolve(true)
    })
    socket.on('error', () => resolve(false))
  })
}

export function receive(socket: Socket, listener: Pick<ManagerListener, 'onLine'>): void {
  socket.setEncoding('utf8')
  socket.on('error', () => {})
  function take(line: string): void {
    if (line !== '' && !socket.destroyed) listener.onLine(line)
  }
  function tooLong(): void {
    process.stderr.write(`tandem-beat: disconnected tandemd: it sent a line longer than ${longestLine} characters\n`)
    socket.destroy()
  }
  socket.on('data', lineSplitter(longestLine, take, tooLong))
}

/** Writes the process id, for operators. Heartbeats do not need the file, so an error (a full run folder) is only logged. */
function writePid(path: string): void {
  try {
    remove(path)
    const file = openSync(path, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL | constants.O_NOFOLLOW, 0o644)
    try {
      writeSync(file, `${process.pid}\n`)
    } finally {
      closeSync(file)
    }
  } catch (error) {
    process.stderr.write(`tandem-beat: ${path}: ${(error as Error).message}\n`)
  }
}

function remove(path: string): void {
  try {
    unlinkSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
}

/** For a socket that the heartbeats do not need: a failure does not end this process. */
export async function bindOrWarn(server: Server, path: string): Promise<void> {
  try {
    remove(path)
    await bind(server, path)
  } catch (error) {
    process.stderr.write(`tandem-beat: ${path}: ${(error as Error).message}\n`)
  }
}
