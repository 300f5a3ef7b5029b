/**
 * Decides which heartbeats count as signs of life. An attacker can record heartbeats and send them again. So each start of a
 * heartbeat process has a new random number, `boot`. A heartbeat is proven to be new if it repeats (echoes) the current `boot` of
 * this node. Only proven heartbeats count. The others are only answered, with an echo of their own `boot`.
 *
 * A session is a start of a peer from which a proven heartbeat has arrived. Verdicts: `open` starts a session, `news` is a new
 * heartbeat of the session, `copy` an earlier one, `hello` is only answered. `gen` (generation) counts the starts of a node.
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
 * higher, and it looks like a restart of the node. But after a restart the old session is silent, while a node that was copied goes
 * on sending. So a new session replaces the old one only after a silence of two heartbeats.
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
}

/**
 * One run of a peer's heartbeat process, known only from heartbeats that could be replays. This node answers them, but they do not
 * count as signs of life.
 */
export interface Candidate {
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
  /** If `echo` is set, the sender has heard the current start of this node. So it may be a second machine with the same name. */
  | { readonly type: 'refused'; readonly reason: 'gen' | 'same-name'; readonly echo: Echo | undefined }

const hello: SessionVerdict = { type: 'hello' }

/**
 * A restart of a peer is accepted only when its old process has been silent for this many keepalives: more than one lost heartbeat.
 */
const silentKeepalives = 2.5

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
  if (!sameBoot) return nowMs - session.newestAtMs < silentKeepalives * keepaliveMs ? hello : { type: 'open', echo } // rule: running-start-is-not-replaced
  return { type: datagram.seq > session.newest ? 'news' : 'copy', echo } // rule: only-newer-datagrams-count
}

/**
 * Updates the `Candidate` of a peer with a heartbeat that could be a replay. An actual replay has a lower generation or sequence
 * number, and changes nothing.
 */
export function candidateAfter(now: Candidate | undefined, datagram: Datagram, nowMs: number): Candidate {
  const { boot, gen, seq } = datagram
  const isOlder = now !== undefined && (gen < now.gen || (boot === now.boot && seq <= now.seq))
  return isOlder ? now : { boot, gen, seq, atMs: nowMs }
}

/**
 * Whether the generation of the peer is final. A node that has lost its state guesses it, and corrects it in its first heartbeats.
 */
export const isSettled = ({ seq }: Datagram): boolean => seq > 5

/** The highest number of answers to one peer in a second. An attacker may send many heartbeats in its name. */
export const mostAnswers = 10

export interface Answers {
  readonly sinceMs: number
  readonly count: number
}

/** Counts one more answer. Undefined: the limit is reached. */
export function answer(spent: Answers, nowMs: number): Answers | undefined {
  if (nowMs - spent.sinceMs >= 1000) return { sinceMs: nowMs, count: 1 }
  return spent.count < mostAnswers ? { sinceMs: spent.sinceMs, count: spent.count + 1 } : undefined
}
