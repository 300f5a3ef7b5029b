/** What a client has lost, calculated from the answers to its probes. */
import type { ProbeAnswer } from '../../test/hosts/observer.ts'

/** The time between two probes. */
export const everyMs = 10
/** Shorter gaps do not count as lost. */
export const leastGapMs = 60

export interface Loss {
  readonly longestGapMs: number
  /** The sum of the gaps of `leastGapMs` or more. */
  readonly lostMs: number
  /** How often the service address missed probes, however few, that the fixed address answered. */
  readonly drops: number
  readonly moves: number
}

/** The first address of the probes is the service address. The others are the fixed addresses of the hosts. */
export const ofService = (answers: readonly ProbeAnswer[]): ProbeAnswer[] => answers.filter(({ index }) => index === 0)

/** For how much of this time the fixed address was silent too, beyond the usual time between two answers. */
function silentMs(fixed: readonly ProbeAnswer[], fromMs: number, toMs: number): number {
  const times = [fromMs, ...fixed.map(({ atMs }) => atMs).filter(atMs => atMs > fromMs && atMs < toMs), toMs]
  const gaps = times.slice(1).map((atMs, before) => atMs - times[before]!)
  return gaps.reduce((sum, ms) => sum + (ms >= 2 * everyMs ? ms - everyMs : 0), 0)
}

/**
 * The part of a gap that the fixed address of the serving host shows too does not count: the host or the client stood still.
 *
 * @param answers begin with an answer of the service address.
 * @param untilMs the end of a gap that is still open.
 */
export function lossIn(answers: readonly ProbeAnswer[], untilMs: number): Loss {
  const service = ofService(answers)
  const loss = { longestGapMs: 0, lostMs: 0, drops: 0, moves: 0 }
  for (const [at, before] of service.entries()) {
    const after = service[at + 1]
    const toMs = after?.atMs ?? untilMs
    let ms = toMs - before.atMs
    if (ms >= 1.5 * everyMs || after?.question !== before.question + 1) {
      const fixed = answers.filter(({ index, host }) => index !== 0 && host === before.host)
      ms -= silentMs(fixed, before.atMs, toMs)
      const isMissed = ({ question }: ProbeAnswer): boolean =>
        question > before.question && question < (after?.question ?? Number.POSITIVE_INFINITY)
      if (fixed.some(isMissed)) loss.drops++
    }
    loss.longestGapMs = Math.max(loss.longestGapMs, Math.round(ms))
    if (ms >= leastGapMs) loss.lostMs += Math.round(ms)
    if (after !== undefined && after.host !== before.host) loss.moves++
  }
  return loss
}
