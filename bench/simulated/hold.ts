/** Delays datagrams between simulated nodes, so that the real node can react to the failure of a node without disturbance. */

export interface HoldOptions<Datagram> {
  nowMs(): number
  after(ms: number, call: () => void): void
  /** Calls `call` after the datagrams that have already arrived. */
  soon(call: () => void): void
  isFromPeer(datagram: Datagram): boolean
  deliver(datagram: Datagram): void
}

/**
 * When a node fails, all peers report it as dead at the same time. In a real cluster, each machine reads these reports on its own
 * processor. Here one process would read all of them, on the processors that the real node needs, while the real node waits for
 * answers. So datagrams between peers are delayed for this time after such a report. They change no decision. Datagrams of the real
 * node are never delayed.
 */
export const holdMs = 250

export interface Hold<Datagram> {
  /** Delivers or delays a datagram. */
  take(datagram: Datagram): void
  /** Starts a delay, or makes it longer. Call this when a peer reports another node as dead. */
  begin(): void
}

export function newHold<Datagram>(options: HoldOptions<Datagram>): Hold<Datagram> {
  const { nowMs, after, soon, isFromPeer, deliver } = options
  const held: Datagram[] = []
  let untilMs = Number.NEGATIVE_INFINITY
  /** A call of `release` is scheduled. */
  let planned = false

  /** Delivers one delayed datagram at a time, so that datagrams of the real node can arrive in between. */
  function release(): void {
    const waitMs = untilMs - nowMs()
    planned = waitMs > 0 || held.length > 0
    if (waitMs > 0) return after(waitMs, release) // the timer was early, or another node was reported as dead
    const next = held.shift()
    if (next === undefined) return
    deliver(next)
    soon(release)
  }

  return {
    take(datagram) {
      if (isFromPeer(datagram) && (nowMs() < untilMs || held.length > 0)) held.push(datagram)
      else deliver(datagram)
    },
    begin() {
      untilMs = nowMs() + holdMs
      if (!planned) after(holdMs, release)
      planned = true
    },
  }
}
