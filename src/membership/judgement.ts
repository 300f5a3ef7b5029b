/**
 * Decides when a silent peer is late or dead, and corrects for pauses of this node.
 *
 * At each keepalive the heartbeat process reads all its sockets, and then reports the time: this event is called a read mark. The
 * silence of a peer is the time from its latest heartbeat to the latest read mark, not to the present. So a peer does not seem dead
 * because the manager or the heartbeat process of this node is slow.
 */
import type { NodeId, Timing } from '../common/types.ts'
import {
  type Change,
  deadtimeOf,
  healthAfter,
  judgeWithinMs,
  type Membership,
  type Notice,
  type Peer,
  type Trace,
  warntimeOf,
} from './membership.ts'

/**
 * Applies a read mark: the heartbeat process reports that it had read all its sockets at `atMs`, and that it was `wokeLateMs` late.
 *
 * - A delay of this node does not count as silence of the peers. After a long delay (a pause of this node, or a restart of the
 *   heartbeat process), each peer again has a full deadtime to send a heartbeat.
 * - If the read mark has waited in the event queue of the manager, no peer is declared dead: newer heartbeats might be queued too.
 * - If the read mark has waited for a warntime, the manager was paused, and the peers might have declared this node dead. So this node
 *   listens to them for a while before it can conclude that it is cut off.
 */
export function readMark(
  m: Membership,
  atMs: number,
  wokeLateMs: number,
  nowMs: number,
  own: Timing,
  unseenLimitMs: number,
): readonly [Membership, readonly Change[]] {
  if (atMs < m.readMarkAtMs) return [m, []]
  const lateMs = Math.max(wokeLateMs, atMs - m.readMarkAtMs - m.timing.keepaliveMs) // rule: restart-counts-as-pause
  // With an exact lease, `m` may still have the long times of a restart. But this node finds itself cut off by its own.
  const paused = lateMs > (own.exactLease ? own : m.timing).deadtimeMs / 4
  const listening = nowMs - atMs >= m.timing.warntimeMs ? { ...m, wokeAtMs: nowMs } : m
  const excused = lateMs > m.timing.keepaliveMs || paused ? excuse(listening, atMs, lateMs, paused) : listening // rule: own-pause-excuses-peers
  const changes: Change[] = paused ? [{ code: 'paused', lateMs }] : []
  let peers: Map<NodeId, Peer> | undefined = excused.peers === m.peers ? undefined : new Map(excused.peers)
  const beatAtMs = Math.max(m.beatAtMs, atMs)
  if (hasWaited(m, atMs, nowMs)) return [{ ...excused, readMarkAtMs: atMs, beatAtMs }, changes]
  for (const peer of excused.peers.values()) {
    const silentMs = atMs - excused.traces.get(peer.node)!.heardAtMs
    const notice = noticeOf(peer, silentMs, m.timing, unseenLimitMs)
    const health = notice === undefined ? peer.health : healthAfter[peer.health][notice]
    if (health === peer.health) continue
    peers ??= new Map(m.peers)
    peers.set(peer.node, { ...peer, health, isReportOld: health !== 'dead' && peer.isReportOld })
    changes.push(
      health === 'late'
        ? { code: 'node-late', node: peer.node, silentMs }
        : { code: 'node-dead', node: peer.node, silentMs, neverSeen: peer.health === 'unseen' },
    )
  }
  return [{ ...excused, readMarkAtMs: atMs, beatAtMs, peers: peers ?? excused.peers }, changes]
}

/** Whether a message of the heartbeat process from `atMs` was queued so long that newer heartbeats might be queued behind it. */
export const hasWaited = ({ timing }: Membership, atMs: number, nowMs: number): boolean =>
  nowMs - atMs > judgeWithinMs(timing) // rule: no-deaths-by-delayed-tick

function excuse(m: Membership, atMs: number, lateMs: number, paused: boolean): Membership {
  // Never move the arrival time of a heartbeat backwards: a heartbeat newer than `atMs` might have been processed already.
  const later = (ms: number): number => Math.max(ms, paused ? atMs : Math.min(atMs, ms + lateMs)) // rule: receive-times-only-grow
  const give = (trace: Trace): Trace => ({
    ...trace,
    heardAtMs: later(trace.heardAtMs),
    heartbeatAtMs: later(trace.heartbeatAtMs),
  })
  const traces = new Map([...m.traces].map(([node, trace]) => [node, give(trace)]))
  return {
    ...m,
    traces,
    peers: paused ? ageReports(m, atMs) : m.peers,
    wokeAtMs: paused ? Math.max(atMs, m.wokeAtMs) : m.wokeAtMs,
  }
}

/**
 * Called when this node is no longer isolated. It distrusts the old reports of silent peers, and gives these peers a new deadtime
 * to send a heartbeat.
 */
export function afterIsolation(m: Membership): Membership {
  const { readMarkAtMs } = m
  const give = (trace: Trace): Trace =>
    isUnheard(m, trace, readMarkAtMs) ? { ...trace, heardAtMs: readMarkAtMs } : trace
  const traces = new Map([...m.traces].map(([node, trace]) => [node, give(trace)]))
  return { ...m, traces, peers: ageReports(m, readMarkAtMs), wokeAtMs: readMarkAtMs }
}

/**
 * After a pause of this node, marks the last report of each silent peer as old, until the peer sends a heartbeat or a deadtime
 * has passed. During the pause the peer might have taken over groups of this node, even if it was dead or shut down before. If the
 * peer was fenced by its power switch, it must be fenced again: it might have been switched on meanwhile.
 */
function ageReports(m: Membership, atMs: number): Membership['peers'] {
  const isUnheardPeer = ({ node, health }: Peer): boolean =>
    health !== 'unseen' && isUnheard(m, m.traces.get(node)!, atMs)
  const again = (peer: Peer): Peer => {
    const fenced = peer.fenced?.by === 'switch' ? undefined : peer.fenced // rule: off-must-be-confirmed-again
    return { ...peer, health: 'late', isReportOld: true, left: false, fenced }
  }
  return new Map([...m.peers].map(([node, peer]) => [node, isUnheardPeer(peer) ? again(peer) : peer]))
}

const isUnheard = ({ timing }: Membership, { heardAtMs }: Trace, atMs: number): boolean =>
  heardAtMs < atMs - timing.keepaliveMs

function noticeOf(peer: Peer, silentMs: number, timing: Timing, unseenLimitMs: number): Notice | undefined {
  const deadMs = peer.health === 'unseen' ? unseenLimitMs : deadtimeOf({ timing }, peer) // rule: dead-after-deadtime
  if (silentMs >= deadMs) return 'deadtime'
  return silentMs >= warntimeOf({ timing }, peer) ? 'warntime' : undefined
}
