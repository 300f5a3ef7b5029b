/**
 * Decides which heartbeats count as signs of life. An attacker can record heartbeats and send them again. So each start of a
 * heartbeat process has a new random number, `boot`. A heartbeat is proven to be new if it repeats (echoes) the current `boot` of
 * this node. Only proven heartbeats count. The others are only answered, with an echo of their own `boot`.
 *
 * A session is one run of the heartbeat process of a peer, from which a proven heartbeat has arrived. `gen` (generation) counts the
 * starts of that process. Each heartbeat gets one of these verdicts: `open` starts a session, `news` is a new heartbeat of the
 * session, `copy` is an earlier one, and `hello` is answered but does not count.
 *
 *     known session       heartbeat                                 verdict
 *     none                with an echo                              open
 *     none                without an echo                           hello
 *     same boot           with an echo, new number                  news
 *     same boot           with an echo, earlier number              copy
 *     same boot           without an echo                           hello
 *     other boot          higher gen, with an echo                  open, if the old session is silent; else hello
 *     other boot          higher gen, without an echo               hello
 *     other boot          same gen                                  refused, 'same-name': two machines have the same name
 *     any                 lower gen                                 refused, 'gen'
 *
 * Refused peers get an answer too, which contains the `gen` that they must exceed.
 *
 * If the disk of a node is copied to another machine, both have the same name. The copy has started once more, so its `gen` is
 * higher, and it looks like a restart of the node. But after a real restart the old session is silent, whereas the original of a
 * copy goes on sending. So a new session replaces the old one only when the old one has missed two heartbeats.
 */
import { bootTag, type Datagram, type Echo } from './datagram.ts'

/** One run of a peer's heartbeat process, from which at least one heartbeat has arrived that cannot be a replay. */
export interface PeerSession {
  readonly boot: string
  readonly gen: number
  /** The newest heartbeat received, when it arrived, and whether it counted as a sign of life. */
  readonly newest: number
  readonly newestAtMs: number
  readonly counted: boolean
  /** The number of a still newer heartbeat, which does not acknowledge this process. */
  readonly newestWithoutEcho?: number
}

/**
 * One run of a peer's heartbeat process, known only from heartbeats that could be replays. This node answers them, but they do not
 * count as signs of life.
 */
export interface SessionCandidate {
  readonly boot: string
  readonly gen: number
  /**
   * The number of the newest heartbeat received, and when it arrived. An old heartbeat that is sent again does not change them.
   */
  readonly seq: number
  readonly atMs: number
}

export type SessionVerdict =
  | { readonly type: 'open' | 'news' | 'copy'; readonly echo: Echo }
  | { readonly type: 'hello' }
  /** If `echo` is set, the refused sender has heard this process. So it might be a second machine with the name of the peer. */
  | { readonly type: 'refused'; readonly reason: 'gen' | 'same-name'; readonly echo: Echo | undefined }

const hello: SessionVerdict = { type: 'hello' }

/**
 * A restart of a peer is accepted only when its old process has been silent for this many keepalives. One lost heartbeat must not
 * be enough, because the new process might run on a second machine with the same name.
 */
const silentKeepalives = 2.5

export const isSending = ({ newestAtMs }: PeerSession, keepaliveMs: number, nowMs: number): boolean =>
  nowMs - newestAtMs < silentKeepalives * keepaliveMs

/** Classifies a heartbeat by the table at the top of this file. `boot` is the boot ID of this node. */
export function judge(
  boot: string,
  session: PeerSession | undefined,
  datagram: Datagram,
  keepaliveMs: number,
  nowMs: number,
): SessionVerdict {
  const tag = bootTag(boot)
  const echo = datagram.echoes.find(candidate => candidate.boot === tag) // rule: echo-proves-session
  const sameBoot = session?.boot === datagram.boot
  const isOlder = session !== undefined && (datagram.gen < session.gen || (datagram.gen === session.gen && !sameBoot)) // rule: generations-only-grow
  if (isOlder) {
    const reason = datagram.gen === session.gen ? 'same-name' : 'gen'
    return { type: 'refused', reason, echo }
  }
  if (echo === undefined) return hello
  if (session === undefined) return { type: 'open', echo }
  if (!sameBoot) return isSending(session, keepaliveMs, nowMs) ? hello : { type: 'open', echo } // rule: running-start-is-not-replaced
  return { type: datagram.seq > session.newest ? 'news' : 'copy', echo } // rule: only-newer-datagrams-count
}

/**
 * Remembers the newest of the heartbeats of a peer that could be replays. A heartbeat with a lower generation (count of starts) or
 * an earlier number changes nothing.
 */
export function candidateAfter(now: SessionCandidate | undefined, datagram: Datagram, nowMs: number): SessionCandidate {
  const { boot, gen, seq } = datagram
  const isOlder = now !== undefined && (gen < now.gen || (boot === now.boot && seq <= now.seq))
  return isOlder ? now : { boot, gen, seq, atMs: nowMs }
}

/**
 * Whether the generation (count of starts) in this heartbeat is final. A node that has lost its state folder guesses its
 * generation, and corrects it within its first few heartbeats.
 */
export const isSettled = ({ seq }: Datagram): boolean => seq > 5

/** How many heartbeats of one peer are answered per second at most. An attacker could send a flood of recorded ones. */
export const mostAnswers = 10

export interface HeartbeatAnswers {
  readonly sinceMs: number
  readonly count: number
}

/** Counts one more answer to a heartbeat of a peer. Undefined: do not answer, because `mostAnswers` is reached. */
export function answer(spent: HeartbeatAnswers, nowMs: number): HeartbeatAnswers | undefined {
  if (nowMs - spent.sinceMs >= 1000) return { sinceMs: nowMs, count: 1 }
  return spent.count < mostAnswers ? { sinceMs: spent.sinceMs, count: spent.count + 1 } : undefined
}
