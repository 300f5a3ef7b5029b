/**
 * The connection to gearmand, which submits jobs and fetches results. The protocol is at gearman.org/protocol: a packet is
 * `\0REQ` or `\0RES`, a type, a length, and arguments separated by zero bytes. The command `status` and its answer are text lines.
 */
import { createConnection, type Socket } from 'node:net'
import { exactSpan } from '../common/duration.ts'

const types = { canDo: 1, preSleep: 4, noop: 6, grab: 9, noJob: 10, assign: 11, complete: 13, submitBackground: 18 }
const headerBytes = 12
/** The queue that Mod-Gearman workers serve with `services=yes`. */
const jobQueue = 'service'
const askEveryMs = 500
/** Silence is counted in questions, not in time: a pause of this process then does not count against gearmand. */
const mostUnanswered = 6
/**
 * The workers count as busy if checks wait in this many answers in a row. Otherwise the queue would grow, until the workers run
 * only checks that this host has already answered.
 */
const busyAfterAnswers = 3

interface Handlers {
  result(data: string): void
  /** Called about twice a second. `problem` says why workers cannot take checks now; undefined: they can. */
  state(problem: string | undefined, areBusy?: boolean): void
}

/** Connects, and connects again after each failure. Returns the function that submits a job. */
export function openQueue(host: string, port: number, resultQueue: string, handlers: Handlers): (job: string) => void {
  let socket: Socket | undefined
  let unanswered = 0
  let answersWithWaiting = busyAfterAnswers // checks that wait at the start are those of the previous bridge

  function send(type: number, ...args: readonly string[]): void {
    const [header, body] = [Buffer.alloc(headerBytes), Buffer.from(args.join('\0'))]
    header.write('\0REQ')
    header.writeUInt32BE(type, 4)
    header.writeUInt32BE(body.length, 8)
    socket?.write(Buffer.concat([header, body]))
  }

  function onPacket(type: number, [handle = '', , data = '']: readonly string[]): void {
    if (type === types.noJob) send(types.preSleep)
    if (type === types.assign) {
      send(types.complete, handle, '')
      handlers.result(data)
    }
    if (type === types.assign || type === types.noop) send(types.grab)
  }

  /** Each line of the status has the name of a queue, its jobs, its running jobs and its workers. */
  function onStatus(text: string): void {
    const line = text.split('\n').find(one => one.startsWith(`${jobQueue}\t`)) ?? ''
    const [, jobs = 0, running = 0, workers = 0] = line.split('\t').map(Number)
    unanswered = 0
    answersWithWaiting = jobs > running ? answersWithWaiting + 1 : 0
    if (workers === 0) handlers.state(`no worker serves the queue "${jobQueue}"`)
    else handlers.state(undefined, answersWithWaiting >= busyAfterAnswers)
  }

  /** Handles the first message. Returns its length, or 0 if it is not complete yet. */
  function take(bytes: Buffer): number {
    if (bytes[0] !== 0) {
      const [text = ''] = /^(?:[^\n]*\n)*?\.\r?\n/.exec(bytes.toString('latin1')) ?? []
      if (text !== '') onStatus(text)
      return text.length
    }
    if (bytes.length < headerBytes || bytes.length < headerBytes + bytes.readUInt32BE(8)) return 0
    const end = headerBytes + bytes.readUInt32BE(8)
    onPacket(bytes.readUInt32BE(4), bytes.toString('utf8', headerBytes, end).split('\0'))
    return end
  }

  function connect(): void {
    let [received, why] = [Buffer.alloc(0), 'it closed the connection']
    socket = createConnection({ host, port, noDelay: true })
    socket.on('data', (bytes: Buffer) => {
      received = Buffer.concat([received, bytes])
      for (let length = take(received); length > 0; length = take(received)) received = received.subarray(length)
    })
    socket.on('error', (error: NodeJS.ErrnoException) => {
      why = error.code ?? error.message
    })
    socket.on('close', () => {
      ;[socket, unanswered] = [undefined, 0]
      handlers.state(`gearmand does not answer (${why})`)
    })
    send(types.canDo, resultQueue)
    send(types.grab)
  }

  function ask(): void {
    if (socket === undefined) connect()
    if (unanswered++ < mostUnanswered) socket?.write('status\n')
    else socket?.destroy(new Error(`silent for ${exactSpan(mostUnanswered * askEveryMs)}`))
  }
  ask()
  setInterval(ask, askEveryMs)
  return job => send(types.submitBackground, jobQueue, '', job)
}
