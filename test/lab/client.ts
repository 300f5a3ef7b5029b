/** A client that writes records one after the other through the service address, and remembers which were acknowledged. */
import { address, port } from './files.ts'
import type { Laboratory } from './laboratory.ts'

export interface Writer {
  /** Numbers of the acknowledged records, with the time of each acknowledgement: monotonic clock of this machine, in ms. */
  readonly acknowledged: Map<number, number>
  /** When the first record that was sent after this time was acknowledged. */
  firstAfter(ms: number): number | undefined
  stop(): void
}

export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6

/** A record without an acknowledgement within 300 ms may be written or not. It is not repeated; the next record follows. */
const program = `
const http = require('node:http')
const now = () => Number(process.hrtime.bigint()) / 1e6
let next = Number(process.argv[1])
const pauseMs = Number(process.argv[2])
function once() {
  const n = next++
  const sentMs = now()
  let over = false
  const end = good => {
    if (over) return
    over = true
    clearTimeout(timer)
    request.destroy()
    if (good) process.stdout.write(n + ' ' + sentMs + ' ' + now() + '\\n')
    setTimeout(once, good ? pauseMs : Math.max(20, pauseMs))
  }
  const request = http.request({ host: '${address}', port: ${port}, method: 'POST', path: '/' + n, agent: false })
  const timer = setTimeout(() => end(false), 300)
  request.on('response', response => { response.resume(); response.on('end', () => end(response.statusCode === 200)) })
  request.on('error', () => end(false))
  request.end()
}
once()
`

/** @param pauseMs between an answer and the next record */
export function startWriter(lab: Laboratory, firstNumber: number, pauseMs = 5): Writer {
  const acknowledged = new Map<number, number>()
  const sent = new Map<number, number>()
  const end = lab.runOnNetwork([process.execPath, '-e', program, String(firstNumber), String(pauseMs)], line => {
    const [number = 0, sentMs = 0, ms = 0] = line.split(' ').map(Number)
    sent.set(number, sentMs)
    acknowledged.set(number, ms)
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
