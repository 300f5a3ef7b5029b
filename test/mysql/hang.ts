/** A database that hangs: each check must report that within its time limit, and nothing else may be delayed. */
import { openPair } from './course.ts'

export interface Hang {
  readonly status: string
  readonly why: string
  readonly detectedMs: number
  /** How long the check of the other node took, which asks this database too. */
  readonly peerCheckMs: number
  /** The longest delay of a 20 ms timer in the process that checks the database. */
  readonly timerDelayMs: number
  readonly stop: string
}

export async function hang(): Promise<Hang> {
  const pair = await openPair()
  const { primary, replica } = pair
  try {
    for (const node of [primary, replica]) node.reload({ answer_within: 1_000 })
    primary.server.signal('SIGSTOP')
    let timerDelayMs = 0
    let last = performance.now()
    const timer = setInterval(() => {
      timerDelayMs = Math.max(timerDelayMs, performance.now() - last - 20)
      last = performance.now()
    }, 20)
    const timed = async <T>(work: Promise<T>): Promise<readonly [T, number]> => {
      const began = performance.now()
      return [await work, performance.now() - began]
    }
    const [[seen, detectedMs], [, peerCheckMs]] = await Promise.all([
      timed(primary.bound.monitor(primary.host)),
      timed(replica.tend()),
    ])
    clearInterval(timer)
    const stopped = await primary.stop()
    return {
      status: seen.status,
      why: seen.why ?? '',
      detectedMs: Math.round(detectedMs),
      peerCheckMs: Math.round(peerCheckMs),
      timerDelayMs: Math.round(timerDelayMs),
      stop: stopped.ok ? 'DONE' : stopped.why,
    }
  } finally {
    primary.server.signal('SIGCONT')
    await pair.agentPair.close()
  }
}
