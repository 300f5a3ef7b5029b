/**
 * Statistics of the heartbeat process for status and metrics: losses on each link, and which node hears which.
 *
 * The statistics include nodes whose heartbeats arrive but never acknowledge ours. Such a node does not hear this node, and
 * operators need to see that. No decision depends on the statistics.
 */
import type { NodeId } from '../common/types.ts'
import type { BeatCounts, BeatPeer, BeatState, LastEchoes } from './beatState.ts'
import { bootTag, type Datagram } from './datagram.ts'
import type { Path } from './path.ts'

export interface PathStats extends Pick<Path, 'link' | 'up' | 'received' | 'copies' | 'lost' | 'longestGapMs'> {
  /** The longest gap of the last ten seconds or so. */
  readonly recentGapMs: number
  /** The time since the last datagram. Null: there was none. */
  readonly silentMs: number | null
}

export interface PeerStats {
  readonly node: NodeId
  /** The generation (count of starts) of the peer. Null: the peer has not yet shown that it receives heartbeats of this node. */
  readonly gen: number | null
  /** The peer counts the heartbeats of this node as signs of life. */
  readonly countsMe: boolean
  readonly paths: readonly PathStats[]
  /** The addresses from which its heartbeats come. `beat.ts` adds them. */
  readonly sources?: readonly string[]
}

export interface CoreStats {
  readonly gen: number
  readonly sent: number
  readonly counts: BeatCounts
  readonly peers: readonly PeerStats[]
}

export function beatStats({ gen, sent, counts, peers }: BeatState, nowMs: number): CoreStats {
  return { gen, sent: sent.seq, counts, peers: peers.map(peer => peerStats(peer, nowMs)) }
}

function peerStats({ name, session, countedSentAtMs, paths }: BeatPeer, nowMs: number): PeerStats {
  return {
    node: name,
    gen: session?.gen ?? null,
    countsMe: countedSentAtMs !== undefined,
    paths: paths.map(({ link, up, received, copies, lost, longestGapMs, recentGapMs, lastAtMs }) => {
      const silentMs = lastAtMs === undefined ? null : nowMs - lastAtMs
      return { link, up, received, copies, lost, longestGapMs, recentGapMs, silentMs }
    }),
  }
}

/** Which nodes a peer hears. */
export interface PeerHearing {
  readonly node: NodeId
  /**
   * True: the peer acknowledges heartbeats of this process. False: the peer does not hear this node, or its heartbeats are old ones
   * that an attacker sends again.
   */
  readonly proven: boolean
  /** The time since the latest heartbeat of the peer arrived. */
  readonly ageMs: number
  /** How long the peer had been sending heartbeats, without a gap of warntime, when the latest one arrived. */
  readonly forMs: number
  /** The nodes that the peer hears. `ageMs`: how long the peer had not heard that node when it sent its latest heartbeat. */
  readonly hears: readonly Heard[]
}

interface Heard {
  readonly node: NodeId
  readonly ageMs: number
}

export interface Hearing {
  /** The time since the last pause of this process. Null: there was none. */
  readonly awakeMs: number | null
  /** One entry for each peer that has sent a heartbeat. */
  readonly words: readonly PeerHearing[]
}

/**
 * Records which nodes a peer hears, from its heartbeat. `proven` is false if the heartbeat acknowledges none of ours, so that it
 * might be a replay by an attacker. Such a heartbeat does not overwrite the data from a recent proven one.
 */
export function echoesAfter(
  before: LastEchoes | undefined,
  { boot, echoes }: Datagram,
  proven: boolean,
  gapMs: number,
  nowMs: number,
): LastEchoes {
  const fresh = before !== undefined && nowMs - before.atMs < gapMs
  if (fresh && before.proven && !proven) return before
  const sinceMs = fresh && before.boot === boot ? before.sinceMs : nowMs
  return { boot, atMs: nowMs, sinceMs, proven, echoes }
}

export function hearing({ boot, peers, pause }: BeatState, nowMs: number): Hearing {
  const tag = bootTag(boot)
  const others = new Set(peers.map(peer => peer.name))
  const words = peers.flatMap(({ name, lastEchoes }): PeerHearing | [] => {
    if (lastEchoes === undefined) return []
    const { atMs, sinceMs, proven, echoes } = lastEchoes
    const hears = echoes.flatMap(({ peer, boot: echoed, ageMs }): Heard | [] => {
      // The peer hears this node only if it acknowledges the current heartbeat process (`tag`), and not one from before a restart.
      const counts = others.has(peer) || echoed === tag
      return counts ? { node: peer, ageMs } : []
    })
    return {
      node: name,
      proven,
      ageMs: Math.round(nowMs - atMs),
      forMs: Math.round(atMs - sinceMs),
      hears,
    }
  })
  return { awakeMs: pause === undefined ? null : Math.round(nowMs - pause.wokeAtMs), words }
}
