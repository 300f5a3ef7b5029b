/**
 * The `ip` process, used by one operation at a time. It usually answers within milliseconds, but a lock of the kernel or a busy host
 * can delay it for seconds. So its time limit is short at first, grows while it misses that limit, and shrinks when it is quick again.
 */
import { type Clock, pause } from '../../system/clock.ts'
import { type LongLived, longerAnswerMs, type NoAnswer, usualAnswerMs } from '../../system/longLived.ts'
import type { Ip } from './ipBatch.ts'

/** Runs `work` when all earlier work is done: each first reads the state of the interfaces, which other work could change meanwhile. */
export type Queued = <T>(work: () => Promise<T>) => Promise<T>

export interface PatientIp extends Ip {
  readonly queued: Queued
  /** By how much the present time limit for so many commands exceeds the usual one. */
  lateMs(commands: number): number
  /** The same process, with a time limit that exceeds the usual one by this much. */
  lateBy(lateMs: number): Ip
  /** Whether a question of the present work got no answer. */
  hasMissed(): boolean
  /** Repeats an attempt until it is answered or `limitMs` is over. Other work runs in between. */
  persist<T extends object>(
    limitMs: number,
    attempt: () => Promise<T | NoAnswer>,
    onFirstMiss?: (why: string) => void,
  ): Promise<T | NoAnswer>
  close(): void
}

/** The shortest time from one attempt to the next. */
const againMs = 100
/** The time limit is the usual one again when no answer has been late for this long. */
const quickAgainMs = 5_000

/** A large batch needs more time. If `ip` were killed just before its end, all its work would be done a second time. */
const batchMs = (commands: number): number => 100 * Math.floor(commands / 100)

export function patientIp(ip: LongLived, clock: Clock): PatientIp {
  let last: Promise<unknown> = Promise.resolve()
  let withinMs = usualAnswerMs
  let lateAtMs = Number.NEGATIVE_INFINITY
  let present = { withinMs, hasMissed: false }
  let closed = false

  const within = (limitMs: number): Ip => ({
    async ask(text, isLast) {
      const askedAtMs = clock.nowMs()
      const answer = await ip.ask(text, isLast, { withinMs: limitMs })
      const wasKilled = 'noAnswer' in answer && answer.ended !== undefined
      if (wasKilled || clock.nowMs() - askedAtMs > usualAnswerMs) lateAtMs = clock.nowMs()
      if (wasKilled) withinMs = Math.max(withinMs, longerAnswerMs(limitMs))
      present.hasMissed ||= 'noAnswer' in answer
      return answer
    },
  })

  return {
    ask: (text, isLast) => within(present.withinMs + batchMs(text.split('\n').length)).ask(text, isLast),
    lateMs: commands => present.withinMs + batchMs(commands) - usualAnswerMs,
    lateBy: lateMs => within(usualAnswerMs + lateMs),
    hasMissed: () => present.hasMissed,
    queued(work) {
      const done = last.then(() => {
        if (clock.nowMs() - lateAtMs > quickAgainMs) withinMs = usualAnswerMs
        present = { withinMs, hasMissed: false }
        return work()
      })
      last = done.catch(() => {})
      return done
    },
    async persist(limitMs, attempt, onFirstMiss) {
      const untilMs = clock.nowMs() + limitMs
      for (let isFirst = true; ; isFirst = false) {
        const askedMs = clock.nowMs()
        const answer = await attempt()
        if (!('noAnswer' in answer) || closed || ip.missing || clock.nowMs() >= untilMs) return answer
        if (isFirst) onFirstMiss?.(answer.noAnswer)
        const pauseMs = askedMs + againMs - clock.nowMs()
        if (pauseMs > 0) await pause(clock, pauseMs)
      }
    },
    close() {
      closed = true
      ip.close()
    },
  }
}
