/** The arithmetic of the turns in which two nodes that have lost contact may switch each other off. */

export const usualTurnMs = 30_000

/** A node that hears nothing may serve this long before the other one switches it off. */
export const servesUnheardMs = (deadtimeMs: number, turnMs = usualTurnMs): number => deadtimeMs + 2 * turnMs

/** A working power switch carries out an order within this time, even if its program has been ended. */
const switchMs = 1_000
/** Fence programs get their time limits in whole seconds, so each fence line may lose this much of its share of a turn. */
const roundingMs = 1_000
const leastAdvisedMs = 5_000

/** For how long from the beginning of a short turn a node may send "off". The other node may begin its turn a keepalive early. */
export const ordersWithinMs = (turnMs: number, keepaliveMs: number): number => turnMs - keepaliveMs - switchMs

/**
 * The shortest turn for a power switch that needs `offMs` to switch off and to confirm that. A node may notice the death a keepalive
 * after its turn has begun, and tries each of `lines` fence lines.
 */
export const neededTurnMs = (offMs: number, lines: number, keepaliveMs: number): number =>
  keepaliveMs + lines * (offMs + roundingMs) + keepaliveMs + switchMs

/** In whole seconds, and with room for an "off" that takes twice as long. */
export function advisedTurnMs(offMs: number, lines: number, keepaliveMs: number): number {
  const ms = Math.ceil((neededTurnMs(offMs, lines, keepaliveMs) + offMs) / 1_000) * 1_000
  return Math.min(usualTurnMs, Math.max(leastAdvisedMs, ms))
}
