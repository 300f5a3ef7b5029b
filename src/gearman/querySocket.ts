/**
 * One connection to the query socket of Nagios, as the worker for one check program. The protocol is that of base/workers.c in
 * Nagios 4.4: each message is a list of `key=value\0`, followed by `\1\0\0\0`.
 */
import { createConnection } from 'node:net'

export interface QueryJob {
  readonly command: string
  readonly timeoutMs: number
  /** False for a notification, an event handler or another command of Nagios. */
  readonly isCheck: boolean
  /** The macros that Nagios passes with `enable_environment_macros=1`, as lines of `NAME=value`. */
  readonly environment: string
}

/** How a command ended. `waitStatus` is the status of wait(2): the exit code times 256, or the number of a signal. */
export interface QueryResult {
  readonly waitStatus: number
  readonly stdout: string
  readonly stderr: string
  readonly isTimedOut?: boolean
}

export interface Registration {
  /** Closes the connection as soon as it has no open job. Nagios then runs the program itself. */
  closeWhenIdle(): void
  close(): void
}

interface Handlers {
  registered(): void
  /** Runs a job. `cancel` is aborted when the result is no longer needed. */
  run(job: QueryJob, cancel: AbortSignal): Promise<QueryResult>
  closed(how: { readonly unanswered: number; readonly error: Error | undefined }): void
}

const endOfMessage = '\x01\0\0\0'
/** Nagios reads results into a buffer of 1 MiB. */
export const mostOutputLength = 64 * 1024
/** ETIME, the error code with which a worker reports a timeout. */
const timedOut = 62

/** Parses entries of the form `key=value`. If a key occurs twice, the last entry counts. */
export const fieldsOf = (entries: readonly string[]): Record<string, string> =>
  Object.fromEntries(entries.flatMap(entry => (entry.includes('=') ? [entry.split(/=(.*)/s, 2)] : [])))

export function register(socketPath: string, program: string, handlers: Handlers): Registration {
  const socket = createConnection(socketPath).setEncoding('utf8')
  const open = new Set<AbortController>()
  let [received, isRegistered, isClosing] = ['', false, false]
  let error: Error | undefined

  async function answer(request: Record<string, string>): Promise<void> {
    const { job_id, type, command = '', timeout, env = '' } = request
    const [cancel, startMs] = [new AbortController(), Date.now()]
    open.add(cancel)
    if (!socket.writable) return
    const job = { command, timeoutMs: Number(timeout) * 1000, isCheck: type === '0', environment: env }
    const result = await handlers.run(job, cancel.signal)
    if (!socket.writable) return
    socket.write(messageOf({ job_id, type, timeout, ...resultFields(result, startMs) }))
    cancel.abort()
    open.delete(cancel)
    if (isClosing && open.size === 0) socket.end()
  }

  // No `pid=`: Nagios would kill that process when it reloads. Only one `plugin=`: when a connection ends, Nagios removes it
  // only from the list of its last program, and later uses freed memory.
  socket.write(`@wproc register name=tandem-gearman;plugin=${program}\0`)
  socket.on('data', (text: string) => {
    received += text
    if (!isRegistered) {
      if (!received.includes('\0')) return
      if (!received.startsWith('OK\0')) return void socket.destroy(new Error(`it answered ${received.split('\0')[0]}`))
      ;[received, isRegistered] = [received.slice(3), true]
      handlers.registered()
    }
    const messages = received.split(endOfMessage)
    received = messages.pop()!
    for (const message of messages) void answer(fieldsOf(message.split('\0')))
  })
  socket.on('error', failure => {
    error = failure
  })
  socket.on('close', () => {
    for (const cancel of open) cancel.abort()
    handlers.closed({ unanswered: open.size, error })
  })
  return {
    closeWhenIdle() {
      isClosing = true
      if (open.size === 0) socket.end()
    },
    close: () => void socket.end(),
  }
}

const resultFields = ({ waitStatus, stdout, stderr, isTimedOut }: QueryResult, startMs: number) => ({
  wait_status: waitStatus,
  start: (startMs / 1000).toFixed(6),
  stop: (Date.now() / 1000).toFixed(6),
  ...(isTimedOut ? { error_code: timedOut } : { exited_ok: 1 }),
  outerr: stderr.slice(0, mostOutputLength),
  outstd: stdout.slice(0, mostOutputLength),
})

const messageOf = (fields: Record<string, unknown>): string =>
  Object.entries(fields)
    .map(([key, value]) => `${key}=${String(value).replaceAll('\0', '')}\0`)
    .join('') + endOfMessage
