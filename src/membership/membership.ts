/** What this node knows about each peer from its heartbeats. `judgement.ts` decides what silence means. */
import type { Fenced } from '../common/reasons.ts'
import type { Health, LinkName, NodeId, Report, Timing } from '../common/types.ts'
import type { Datagram } from './datagram.ts'
import { managerGraceMs } from './grace.ts'
import { supportedUntilMs } from './report.ts'

/** A heartbeat of a peer, as the heartbeat process passes it to the manager. Replayed heartbeats are not passed on. */
export interface Heard extends Omit<Datagram, 'version' | 'reads' | 'echoes'> {
  /** When the heartbeat arrived, in milliseconds of the monotonic clock. */
  readonly atMs: number
  /** The earliest time at which the sender can have written the report, by the clock of this node. */
  readonly saidAtMs: number
  readonly link: LinkName
  /** When this node sent the newest heartbeat that the peer has counted as a sign of life. Undefined: there is none. */
  readonly echoedSentAtMs: number | undefined
  /** While read marks are skipped: when the unchanged heartbeats arrived that this one stands for. */
  readonly earlierAtMs?: readonly number[] | undefined
  /** While read marks are skipped: the latest one that was left out. It was punctual, and this peer was heard. */
  readonly readMarkAtMs?: number | undefined
}

/** The facts about a peer on which decisions depend. The object is replaced only if a field changes. */
export interface Peer {
  readonly node: NodeId
  readonly health: Health
  readonly gen: number
  readonly boot: string
  /** The peer has stopped all groups and left the cluster, so it needs no fencing. */
  readonly left: boolean
  /** After its death the peer was confirmed to be off. Undefined: it was not, or it has been heard since. */
  readonly fenced: Fenced | undefined
  readonly report: Report | undefined
  /** Since when the peer has been up without interruption. */
  readonly upSinceMs: number
  readonly realtime: boolean
  /** The manager of the peer has been inactive for at least warntime. */
  readonly unresponsive: boolean
  /** The last report of the peer might be outdated: the peer might have sent it before this node paused or restarted. */
  readonly isReportOld: boolean
  /** The peer has recently received a heartbeat of this node, and counted it as a sign of life. */
  readonly hearsUs: boolean
  /** The deadtime in the ha.cf of the peer. No node may declare the peer dead after a shorter silence. */
  readonly deadtimeMs: number
  readonly keepaliveMs: number
}

/** The silence after which a peer is dead. If deadtime differs in the ha.cf of the two nodes, the longer one counts. */
export const deadtimeOf = ({ timing }: Pick<Membership, 'timing'>, { deadtimeMs }: Pick<Peer, 'deadtimeMs'>): number =>
  Math.max(timing.deadtimeMs, deadtimeMs)

/**
 * How long a peer may be silent before it counts as late: our warntime, plus the time by which its keepalive exceeds ours. The
 * result is capped at the same fraction of its deadtime as our warntime is of our deadtime.
 */
export function warntimeOf(m: Pick<Membership, 'timing'>, peer: Pick<Peer, 'deadtimeMs' | 'keepaliveMs'>): number {
  const { keepaliveMs, warntimeMs, deadtimeMs } = m.timing
  const slowerMs = Math.max(0, peer.keepaliveMs - keepaliveMs)
  return Math.min(warntimeMs + slowerMs, (warntimeMs * deadtimeOf(m, peer)) / deadtimeMs)
}

/** The data about a peer that change with each heartbeat. */
export interface Trace {
  readonly seq: number
  /** When the latest sign of life of the peer arrived. The silence of the peer counts from this time. */
  readonly heardAtMs: number
  /** Like `heardAtMs`, but no pause or isolation of this node puts it forward. Only shown. */
  readonly arrivedAtMs: number
  /** When the latest heartbeat of the peer arrived, even if the manager of the peer was not active. */
  readonly heartbeatAtMs: number
  /** When the first heartbeat after a pause of the peer arrived. */
  readonly wokeAtMs: number
  readonly echoedSentAtMs: number | undefined
  /**
   * When this node sent the newest heartbeat that the peer has counted as a sign of life. A restart of the peer does not reset this
   * time. Until a deadtime after it, the peer cannot declare this node dead.
   */
  readonly countedAtMs: number
  /** The earliest time at which the peer can have written its latest report, by the clock of this node. */
  readonly saidAtMs: number
  /** The latest time at which the peer reported that it will not start any group, for example because it is in standby. */
  readonly startsNothingAtMs: number
  /** When a heartbeat last showed that the peer is alive, but does not hear this node. */
  readonly unprovenAtMs: number
  /** The nodes in the ha.cf of the peer, as listed in the heartbeat that arrived at `unprovenAtMs`. */
  readonly unprovenNodes: readonly NodeId[]
  /** When a heartbeat of another version last arrived from the peer, unless a readable one has arrived since. */
  readonly unreadableAtMs: number
}

export interface Membership {
  readonly timing: Timing
  /** The latest time at which the heartbeat process had read all its sockets. */
  readonly readMarkAtMs: number
  /** When the heartbeat process of this node was last active. */
  readonly beatAtMs: number
  /** When this manager started. A peer that has received no heartbeat sent since then might act on outdated information. */
  readonly bornAtMs: number
  /** When a heartbeat last arrived from another machine that has the same name as this node, and started earlier. */
  readonly twinAtMs: number
  /** When the last pause of this node ended. */
  readonly wokeAtMs: number
  readonly peers: ReadonlyMap<NodeId, Peer>
  readonly traces: ReadonlyMap<NodeId, Trace>
}

export type Change =
  | {
      readonly code: 'node-up'
      readonly node: NodeId
      readonly was: Health
      readonly gen: number
      readonly restarted: boolean
    }
  | { readonly code: 'node-restarted'; readonly node: NodeId; readonly gen: number }
  | { readonly code: 'node-late'; readonly node: NodeId; readonly silentMs: number }
  | { readonly code: 'node-dead'; readonly node: NodeId; readonly silentMs: number; readonly neverSeen: boolean }
  | { readonly code: 'node-left'; readonly node: NodeId }
  | { readonly code: 'paused'; readonly lateMs: number }

/** @param silent peers that were dead a moment ago, before a reload. They get no new initdead. */
export function join(
  timing: Timing,
  others: readonly NodeId[],
  nowMs: number,
  silent: readonly NodeId[] = [],
): Membership {
  const peer = (node: NodeId): Peer => ({
    node,
    health: 'unseen',
    gen: 0,
    boot: '',
    left: false,
    fenced: undefined,
    report: undefined,
    upSinceMs: nowMs,
    realtime: false,
    unresponsive: false,
    isReportOld: false,
    hearsUs: false,
    deadtimeMs: 0,
    keepaliveMs: 0,
  })
  const trace: Trace = {
    seq: 0,
    heardAtMs: nowMs,
    arrivedAtMs: nowMs,
    heartbeatAtMs: nowMs,
    wokeAtMs: Number.NEGATIVE_INFINITY,
    echoedSentAtMs: undefined,
    countedAtMs: Number.NEGATIVE_INFINITY,
    saidAtMs: Number.NEGATIVE_INFINITY,
    startsNothingAtMs: Number.NEGATIVE_INFINITY,
    unprovenAtMs: Number.NEGATIVE_INFINITY,
    unprovenNodes: [],
    unreadableAtMs: Number.NEGATIVE_INFINITY,
  }
  return {
    timing,
    readMarkAtMs: nowMs,
    beatAtMs: Number.NEGATIVE_INFINITY,
    bornAtMs: nowMs,
    wokeAtMs: Number.NEGATIVE_INFINITY,
    twinAtMs: Number.NEGATIVE_INFINITY,
    peers: new Map(others.map(node => [node, peer(node)])),
    traces: new Map(
      others.map(node => [node, silent.includes(node) ? { ...trace, heardAtMs: nowMs - timing.initdeadMs } : trace]),
    ),
  }
}

/** Updates a peer from its heartbeat. Ignores the heartbeat if a newer one is known, or its sender was fenced since. */
export function hear(m: Membership, heard: Heard): readonly [Membership, readonly Change[]] {
  const peer = m.peers.get(heard.from)
  const trace = m.traces.get(heard.from)
  if (peer === undefined || trace === undefined || !isNews(peer, trace, heard)) return [m, []]
  const managerLives = heard.managerAgeMs < managerGraceMs(m.timing) // rule: alive-only-with-manager
  const sameStart = peer.boot === heard.boot
  const next: Trace = {
    ...trace,
    seq: heard.seq,
    // A heartbeat is a sign of life only if the manager of the peer is active. A running heartbeat process is not enough.
    heardAtMs: managerLives ? Math.max(heard.atMs, sameStart ? trace.heardAtMs : 0) : trace.heardAtMs,
    arrivedAtMs: managerLives ? heard.atMs : trace.arrivedAtMs,
    heartbeatAtMs: sameStart ? Math.max(heard.atMs, trace.heartbeatAtMs) : heard.atMs,
    wokeAtMs: sameStart && followsPause(trace, heard) ? heard.atMs : trace.wokeAtMs,
    echoedSentAtMs: heard.echoedSentAtMs ?? (sameStart ? trace.echoedSentAtMs : undefined),
    countedAtMs: Math.max(trace.countedAtMs, supportedUntilMs(m.peers, peer.report, heard)),
    saidAtMs: heard.saidAtMs,
    unreadableAtMs: Number.NEGATIVE_INFINITY,
    startsNothingAtMs: mayStart(heard.report)
      ? trace.startsNothingAtMs
      : Math.max(trace.startsNothingAtMs, heard.saidAtMs),
  }
  const traces = new Map(m.traces).set(heard.from, next)
  const hearsUs =
    heard.atMs - (next.echoedSentAtMs ?? Number.NEGATIVE_INFINITY) < m.timing.deadtimeMs - m.timing.keepaliveMs
  const [after, changes] = meet(peer, heard, managerLives, hearsUs, m)
  const beatAtMs = Math.max(m.beatAtMs, heard.atMs)
  const readMarkAtMs = Math.max(m.readMarkAtMs, heard.readMarkAtMs ?? m.readMarkAtMs)
  const peers = after === peer ? m.peers : new Map(m.peers).set(peer.node, after)
  return [{ ...m, traces, beatAtMs, readMarkAtMs, peers }, changes]
}

/** A peer that was paused has sent too few heartbeats for the time that has passed. Lost ones leave a gap in the numbers. */
function followsPause({ seq, heartbeatAtMs }: Trace, heard: Heard): boolean {
  const sentAtMs = heard.saidAtMs + heard.managerAgeMs // rule: delayed-heartbeats-are-no-pause
  return sentAtMs - heartbeatAtMs - (heard.seq - seq) * heard.keepaliveMs > heard.deadtimeMs / 4 // rule: lost-heartbeats-are-no-pause
}

/** Whether the peer might start groups. If not, it must first send a report in which these flags are cleared. */
const mayStart = ({ startsNothing, standby, leaving, unwritable }: Report): boolean =>
  !startsNothing && !standby && !leaving && !unwritable

function isNews(peer: Peer, trace: Trace, heard: Heard): boolean {
  return heard.boot !== peer.boot || (peer.fenced?.by !== 'switch' && heard.seq > trace.seq) // rule: fenced-start-stays-dead
}

function meet(
  peer: Peer,
  heard: Heard,
  managerLives: boolean,
  hearsUs: boolean,
  { timing, bornAtMs, readMarkAtMs }: Membership,
): readonly [Peer, readonly Change[]] {
  const restarted = heard.boot !== peer.boot
  const saysLeft = heard.report.left
  // Ignore a shutdown notice that arrived before this manager started: the peer might have started again since.
  const left = saysLeft && heard.atMs >= bornAtMs // rule: old-shutdown-notice-does-not-count
  // A new manager also gets old heartbeats that the heartbeat process has stored. They do not show that the peer is still up. The
  // next read mark decides whether the peer is dead.
  const isOld = readMarkAtMs - heard.atMs >= timing.warntimeMs
  const heardOf = isOld ? (peer.health === 'unseen' ? 'late' : peer.health) : healthAfter[peer.health].heard
  const health = saysLeft ? (left ? 'dead' : 'late') : managerLives ? heardOf : peer.health
  // Until the peer has acknowledged a heartbeat sent after our restart, it may still act on what we reported before the restart.
  const isReportOld = health !== 'dead' && (heard.echoedSentAtMs ?? Number.NEGATIVE_INFINITY) < bornAtMs // rule: report-must-know-this-manager
  const unresponsive = heard.managerAgeMs >= timing.warntimeMs
  const { node } = peer
  const same =
    !restarted &&
    peer.fenced === undefined &&
    health === peer.health &&
    left === peer.left &&
    unresponsive === peer.unresponsive &&
    heard.realtime === peer.realtime &&
    heard.report === peer.report &&
    hearsUs === peer.hearsUs &&
    heard.deadtimeMs === peer.deadtimeMs &&
    heard.keepaliveMs === peer.keepaliveMs &&
    isReportOld === peer.isReportOld
  if (same) return [peer, []]
  const rose = health === 'up' && (peer.health === 'unseen' || peer.health === 'dead' || restarted)
  const after: Peer = {
    node,
    health,
    gen: heard.gen,
    boot: heard.boot,
    left,
    fenced: undefined,
    report: heard.report,
    realtime: heard.realtime,
    unresponsive,
    isReportOld,
    hearsUs,
    deadtimeMs: heard.deadtimeMs,
    keepaliveMs: heard.keepaliveMs,
    upSinceMs: rose ? heard.atMs : peer.upSinceMs,
  }
  const changes: Change[] = []
  if (restarted && (peer.health === 'up' || peer.health === 'late'))
    changes.push({ code: 'node-restarted', node, gen: heard.gen })
  if (health === 'up' && peer.health !== 'up')
    changes.push({ code: 'node-up', node, was: peer.health, gen: heard.gen, restarted })
  if (left && !peer.left) changes.push({ code: 'node-left', node })
  return [after, changes]
}

/** Called when a heartbeat shows that the peer is alive, but does not acknowledge the heartbeats of this node. */
export function hearUnproven(m: Membership, node: NodeId, atMs: number, nodes: readonly NodeId[]): Membership {
  const trace = m.traces.get(node)
  if (trace === undefined) return m
  return { ...m, traces: new Map(m.traces).set(node, { ...trace, unprovenAtMs: atMs, unprovenNodes: nodes }) }
}

/** Called when a heartbeat of the peer is correctly signed, but cannot be read. */
export function hearUnreadable(m: Membership, node: NodeId, atMs: number): Membership {
  const trace = m.traces.get(node)
  return trace === undefined ? m : { ...m, traces: new Map(m.traces).set(node, { ...trace, unreadableAtMs: atMs }) }
}

/**
 * Does the peer run a version whose heartbeats this node cannot read? Then it cannot read ours either, and will take over. Readable
 * heartbeats must be missing too, or the others are a recording. A peer that can read ours answers the first one at once.
 */
export function hasOtherVersion(m: Membership, peer: Peer): boolean {
  const { unreadableAtMs, heartbeatAtMs } = m.traces.get(peer.node)!
  if (m.readMarkAtMs - unreadableAtMs >= deadtimeOf(m, peer)) return false // rule: other-version-ends-after-deadtime
  return m.readMarkAtMs - heartbeatAtMs >= (peer.gen > 0 ? warntimeOf(m, peer) : m.timing.keepaliveMs) // rule: recording-stops-no-heard-pair
}

/** Marks a silent peer as fenced and dead. If the only evidence is the word of an operator, a later heartbeat undoes this. */
export function markFenced(m: Membership, node: NodeId, fenced: Fenced): Membership {
  const peer = m.peers.get(node)
  if (peer?.health !== 'dead' && peer?.health !== 'late') return m
  const isReportOld = peer.health === 'dead' && peer.isReportOld
  return { ...m, peers: new Map(m.peers).set(node, { ...peer, health: 'dead', isReportOld, fenced }) }
}

/** What has happened to a peer. As in Heartbeat, a silent peer is late after warntime and dead after deadtime. */
export type Notice = 'heard' | 'warntime' | 'deadtime'

/** The next health of a peer. `unseen`: not heard since this node started; such a peer is dead after initdead, not deadtime. */
export const healthAfter: Readonly<Record<Health, Readonly<Record<Notice, Health>>>> = {
  unseen: { heard: 'up', warntime: 'unseen', deadtime: 'dead' },
  up: { heard: 'up', warntime: 'late', deadtime: 'dead' },
  late: { heard: 'up', warntime: 'late', deadtime: 'dead' },
  dead: { heard: 'up', warntime: 'dead', deadtime: 'dead' },
}

/**
 * The manager declares silent peers dead when the heartbeat process reports that it has read all its sockets. If that message was
 * queued for longer than this time, no peer is declared dead: newer heartbeats might be queued behind it.
 */
export const judgeWithinMs = ({ keepaliveMs }: Timing): number => Math.max(50, keepaliveMs / 4)

/** The manager makes no decisions if the heartbeat process has not reported for this long that it has read its sockets. */
export const laggingAfterMs = ({ keepaliveMs, deadtimeMs }: Timing): number => keepaliveMs + deadtimeMs / 4
