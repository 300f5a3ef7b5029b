/** A client that writes records one after the other through the service address, and remembers which were acknowledged. */
import { address, port } from './files.ts'
import type { Lab } from './lab.ts'

export interface Writer {
  /** Numbers of the acknowledged records, with the time of each acknowledgement: monotonic clock of this machine, in ms. */
  readonly acknowledged: Map<number, number>
  /** When the first record that was sent after this time was acknowledged. */
  firstAfter(ms: number): number | undefined
  stop(): void
}

export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6

export interface Confirmation {
  readonly number: number
  readonly sentMs: number
  readonly confirmedMs: number
  /** The size of the journal with this record, as the server has told it. */
  readonly size: number
}

/**
 * A record without an acknowledgement within 300 ms may be written or not. It is not repeated; the next record follows. But a few
 * requests that have reached a server stay open for `patienceMs`, because a disk that thaws confirms them late.
 */
const program = `
const http = require('node:http')
const now = () => Number(process.hrtime.bigint()) / 1e6
const host = process.argv[1]
let [next, pauseMs, patienceMs] = process.argv.slice(2).map(Number)
let waiting = 0
function once() {
  const n = next++
  const sentMs = now()
  let over = false
  const end = good => {
    if (good) process.stdout.write([n, sentMs, now(), good['journal-size']].join(' ') + '\\n')
    if (over) return
    over = true
    clearTimeout(timer)
    if (!good && patienceMs > 0 && waiting < 4 && !request.destroyed && request.socket?.connecting === false) {
      waiting += 1
      request.on('close', () => { waiting -= 1 })
      setTimeout(() => request.destroy(), patienceMs)
    } else request.destroy()
    setTimeout(once, good ? pauseMs : Math.max(20, pauseMs))
  }
  const request = http.request({ host, port: ${port}, method: 'POST', path: '/' + n, agent: false })
  const timer = setTimeout(() => end(false), 300)
  request.on('response', response => { response.resume(); response.on('end', () => end(response.statusCode === 200 && response.headers)) })
  request.on('error', () => { request.destroy(); end(false) })
  request.end()
}
once()
`

interface WriterOptions {
  /** Default: the service address. */
  readonly host?: string
  readonly patienceMs?: number
  onConfirmed?(one: Confirmation): void
}

/** @param pauseMs between an answer and the next record */
export function startWriter(lab: Lab, firstNumber: number, pauseMs = 5, options: WriterOptions = {}): Writer {
  const { host = address, patienceMs = 0, onConfirmed } = options
  const acknowledged = new Map<number, number>()
  const sent = new Map<number, number>()
  const words = [host, firstNumber, pauseMs, patienceMs].map(String)
  const end = lab.runOnNetwork([process.execPath, '-e', program, ...words], line => {
    const [number = 0, sentMs = 0, confirmedMs = 0, size = 0] = line.split(' ').map(Number)
    sent.set(number, sentMs)
    acknowledged.set(number, confirmedMs)
    onConfirmed?.({ number, sentMs, confirmedMs, size })
  })
  return {
    acknowledged,
    firstAfter(ms) {
      for (const [number, at] of acknowledged) if (sent.get(number)! >= ms) return at
      return undefined
    },
    stop: end,
  }
}
