/** Acts as a client during a drill: asks a service address 20 times a second, and notes when answers arrive. */
import { connect } from 'node:net'
import { openProber } from '../../daemon/network/prober.ts'
import { nowMs } from '../../system/clock.ts'

export interface ClientProbe {
  /** Such as `ping 10.0.0.100`. */
  readonly what: string
  /** When the answers arrived, by the monotonic clock, oldest first. */
  readonly answersMs: readonly number[]
  close(): void
}

const intervalMs = 50
const connectLimitMs = 1_000

/** @param port a TCP port to connect to; undefined: ping the address. */
export function startClientProbe(address: string, port: number | undefined): ClientProbe {
  const answersMs: number[] = []
  const answered = (atMs: number): void => void answersMs.push(atMs)
  return port === undefined
    ? { what: `ping ${address}`, answersMs, close: keepPinging(address, answered) }
    : { what: `port ${port} of ${address}`, answersMs, close: keepConnecting(address, port, answered) }
}

function keepPinging(address: string, answered: (atMs: number) => void): () => void {
  const prober = openProber()
  prober.repeat({ how: 'echo', address }, { everyMs: intervalMs }, { answered: () => answered(nowMs()) })
  return prober.close
}

function keepConnecting(host: string, port: number, answered: (atMs: number) => void): () => void {
  const timer = setInterval(() => {
    const socket = connect({ host, port, timeout: connectLimitMs })
    socket.on('connect', () => answered(nowMs()))
    for (const event of ['connect', 'timeout', 'error']) socket.on(event, () => socket.destroy())
  }, intervalMs)
  return () => clearInterval(timer)
}

/**
 * The longest time without an answer that touches the period from `fromMs` to `toMs`. Undefined: no answer has arrived before the
 * period, or none after it.
 */
export function longestGapMs(answersMs: readonly number[], fromMs: number, toMs: number): number | undefined {
  const first = answersMs.findLastIndex(atMs => atMs <= fromMs)
  const last = answersMs.findIndex(atMs => atMs >= toMs)
  if (first < 0 || last < 0) return undefined
  let longest = 0
  for (let at = first; at < last; at += 1) longest = Math.max(longest, answersMs[at + 1]! - answersMs[at]!)
  return longest
}
