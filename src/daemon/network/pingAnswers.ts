/**
 * Which answers of one address of a ping node count, and when it needs a probe besides the steady pings. Pure.
 *
 * An echo always counts. A router that limits its echoes still answers ARP and neighbour discovery: the *link answers*. But so
 * does the router of a node whose firewall drops all IP packets, and that node must stop. So link answers only fill the gaps
 * between echoes, for as long as nothing suggests that this node is cut off.
 */

import { never } from '../../common/duration.ts'
import { pingEveryMs, pingLimitMs, pingRetryMs } from '../../common/pingRule.ts'
import type { Timing } from '../../common/types.ts'

/** All times are those at which the probes were sent. */
export interface PingAnswers {
  /** The newest answer that counts. */
  readonly atMs: number
  readonly echoAtMs: number
  readonly linkAtMs: number
  /** A link answer has come since the last echo, before that one was too old. */
  readonly isFilled: boolean
  /** When the ping node last went on with its echoes after a gap that link answers had filled. */
  readonly skippedAtMs: number
  /** The echoes show that no router lies between, which might answer ARP in its place. */
  readonly isNeighbour: boolean
  /** The longest round trip of the latest echoes. */
  readonly tripMs: number
}

export const noAnswers: PingAnswers = {
  atMs: never,
  echoAtMs: never,
  linkAtMs: never,
  isFilled: false,
  skippedAtMs: never,
  isNeighbour: false,
  tripMs: 0,
}

/** A ping node is known to skip echoes for this long after it last did. */
const rememberMs = 600_000
/** How long echoes may be missing while heartbeats arrive. Several nodes may compete for the few echoes of a router. */
const withoutEchoMs = { usual: 4_000, skipping: 30_000 }
/** How long a ping node that skips echoes has for its next one when the heartbeats end. */
export const graceMs = 4_000

export const skips = ({ skippedAtMs }: PingAnswers, nowMs: number): boolean => nowMs - skippedAtMs < rememberMs

export interface PingEcho {
  readonly sentAtMs: number
  readonly tookMs: number
  readonly isNeighbour: boolean
}

export function withEcho(
  before: PingAnswers,
  { sentAtMs, tookMs, isNeighbour }: PingEcho,
  timing: Timing,
): PingAnswers {
  if (sentAtMs <= before.echoAtMs) return before
  const longGapMs = Math.max(0.75 * pingLimitMs(timing), 1.5 * pingEveryMs(timing.keepaliveMs))
  const hasSkipped = before.isFilled && sentAtMs - before.echoAtMs >= longGapMs
  return {
    atMs: Math.max(before.atMs, sentAtMs),
    echoAtMs: sentAtMs,
    linkAtMs: before.linkAtMs,
    isFilled: false,
    skippedAtMs: hasSkipped ? sentAtMs : before.skippedAtMs,
    isNeighbour,
    tripMs: Math.max(tookMs, (before.tripMs + tookMs) / 2),
  }
}

export interface PingFacts {
  readonly timing: Timing
  /** When the last heartbeat of a peer arrived. */
  readonly heardAtMs: number
  /** A peer would find this node by ARP, or does not start beside it for another reason. */
  readonly mayFill: boolean
  /** After a reload or restart, link answers count until then if they did before. */
  readonly trustedUntilMs: number
}

/** Up to which time link answers show that this node is not cut off. */
function linkCountsUntilMs(
  answers: PingAnswers,
  { timing, heardAtMs, mayFill, trustedUntilMs }: PingFacts,
  nowMs: number,
): number {
  const { echoAtMs, isNeighbour } = answers
  if (!mayFill || !isNeighbour) return never
  // Echoes have outlasted the heartbeats, so no common cause has ended both.
  if (echoAtMs - heardAtMs >= timing.deadtimeMs) return Number.POSITIVE_INFINITY
  const untilMs = skips(answers, nowMs)
    ? Math.min(echoAtMs + withoutEchoMs.skipping, Math.max(echoAtMs, heardAtMs) + graceMs)
    : Math.min(echoAtMs + withoutEchoMs.usual, heardAtMs)
  return Math.max(untilMs, trustedUntilMs)
}

/** `lastSentMs`: the last request before the answer arrived. A slow ping node has answered an earlier one. */
export function withLinkAnswer(before: PingAnswers, lastSentMs: number, situation: PingFacts): PingAnswers {
  const linkAtMs = lastSentMs - before.tripMs
  if (linkAtMs <= before.linkAtMs) return before
  const sinceEchoMs = linkAtMs - before.echoAtMs
  return {
    ...before,
    atMs: Math.max(before.atMs, Math.min(linkAtMs, linkCountsUntilMs(before, situation, lastSentMs))),
    linkAtMs,
    isFilled: before.isFilled || (sinceEchoMs > 0 && sinceEchoMs < pingLimitMs(situation.timing)),
  }
}

export interface NextProbe {
  readonly atMs: number
  /** A router that skips echoes gets no more requests for them than the steady ones, while its link answers come in time. */
  readonly needsEcho: boolean
}

/**
 * When to send a further probe. While the steady pings get their answers in time, that time never comes.
 * @param sentAtMs when the last further probe was sent, or when the pings began.
 */
export function nextProbe(answers: PingAnswers, sentAtMs: number, timing: Timing, isPeerSilent: boolean): NextProbe {
  const { atMs, echoAtMs, linkAtMs, tripMs } = answers
  const [limitMs, retryMs] = [pingLimitMs(timing), pingRetryMs(timing)]
  const roomMs = limitMs - tripMs
  const afterPingMs = pingEveryMs(timing.keepaliveMs) + retryMs
  const paceMs = Math.max(2 * retryMs, roomMs / (isPeerSilent ? 3 : 2))
  const dueMs = atMs + (!isPeerSilent && afterPingMs <= roomMs - 2 * retryMs ? Math.max(paceMs, afterPingMs) : paceMs)
  const after = (pauseMs: number): NextProbe => ({ atMs: sentAtMs + pauseMs, needsEcho: true })
  // Only another echo can show that the ping node skips them, and other hosts may compete for it.
  if (answers.isFilled && !skips(answers, sentAtMs) && sentAtMs - echoAtMs < withoutEchoMs.usual) return after(retryMs)
  if (sentAtMs < dueMs) return { atMs: dueMs, needsEcho: !skips(answers, dueMs) || dueMs - echoAtMs > 1_500 }
  // Haste helps neither a ping node that is too slow, nor one that is gone.
  if (roomMs <= 0) return after(limitMs)
  if (sentAtMs - atMs > limitMs + timing.deadtimeMs) return after(sentAtMs - linkAtMs < limitMs ? paceMs : 2 * limitMs)
  return after(Math.min(paceMs, Math.max(retryMs, dueMs + tripMs - sentAtMs)))
}
