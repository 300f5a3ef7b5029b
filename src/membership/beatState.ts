/** The state of the heartbeat process, its events and its effects. The rules are in `heartbeat.ts` and `reception.ts`. */
import type { FormerTimes } from '../common/lease.ts'
import type { LinkName, NodeId, Report, Timing } from '../common/types.ts'
import type { Datagram, Echo } from './datagram.ts'
import type { Heard } from './membership.ts'
import { nothingSent, type Path, type RoundTrip, type Sent } from './path.ts'
import type { HeartbeatAnswers, PeerSession, SessionCandidate } from './session.ts'

export interface BeatConfig {
  readonly self: NodeId
  /** All nodes including this one, in any order. */
  readonly nodes: readonly NodeId[]
  readonly witness?: NodeId | undefined
  readonly timing: Timing
  readonly links: readonly LinkName[]
  /** Counts the starts of the heartbeat process on this node. Saved to disk before the first heartbeat. */
  readonly gen: number
  /**
   * True if `gen` might be too low, because the state folder was lost or cannot be written. If a peer then refuses `gen`, this
   * process raises it once.
   */
  readonly genGuessed: boolean
  readonly realtime: boolean
  /** The most that the lease of an earlier heartbeat process can have left. It counts until the renewer has told the truth. */
  readonly leaseLeftMs?: number | undefined
}

export type BeatEvent =
  /**
   * `boot`: a random number for this start of the heartbeat process, 32 hexadecimal digits. Only the first event sets `boot` and
   * `config.gen`; after a reload they stay the same.
   */
  | { readonly type: 'settings'; readonly config: BeatConfig; readonly boot: string }
  /** What this node says about itself and its groups in the next heartbeats. `activeAtMs`: when the manager wrote this report. */
  | { readonly type: 'report'; readonly report: Report; readonly activeAtMs: number }
  | { readonly type: 'alive'; readonly activeAtMs: number }
  /** A new manager has connected. It gets the state of the links and the last heartbeat of each peer. */
  | { readonly type: 'attach' }
  | { readonly type: 'end' }
  /** Like `end`, but another heartbeat process will follow. */
  | { readonly type: 'restart' }
  | { readonly type: 'terms'; readonly terms?: LeaseTerms | undefined }
  /** From the renewer: no address answers after this time unless the lease is renewed. Undefined: it keeps no address. */
  | { readonly type: 'kept'; readonly endsMs: number | undefined }
  /** From the renewer: a ping node has answered the request of that time. */
  | { readonly type: 'pinged'; readonly atMs: number }
  | { readonly type: 'datagram'; readonly datagram: Datagram; readonly link: LinkName }
  /** Sent when the time that `nextBeatMs` returns has come, after all sockets were read. If sent earlier, it has no effect. */
  | { readonly type: 'timer' }

export type BeatEffect =
  /** Send this heartbeat over all links. */
  | { readonly type: 'send'; readonly datagram: Datagram }
  | { readonly type: 'tell'; readonly line: BeatLine }
  | { readonly type: 'exit' }
  /** For the renewer: the addresses may answer until then. With `cuts`, no longer than that. */
  | { readonly type: 'lease'; readonly untilMs: number; readonly cuts: boolean }
  /** For the renewer: ask the ping nodes. */
  | { readonly type: 'ping' }

/** What only the manager knows about the lease. */
export interface LeaseTerms extends FormerTimes {
  /** Without its peer, this node keeps its addresses only while a ping node answers. */
  readonly needsPing: boolean
  readonly hasWitness: boolean
  /** Some resources do not end with the lease, but have to be stopped. */
  readonly hasServices?: boolean
  /** Peers that the manager calls dead, or has never heard. It may know that from before the start of this process. */
  readonly away?: readonly NodeId[]
  /** Peers that count as acknowledging: an operator has declared them lost, or they have pledged not to call this node dead. */
  readonly lost?: readonly NodeId[]
}

export const sameTerms = (a: LeaseTerms | undefined, b: LeaseTerms | undefined): boolean =>
  a?.keepaliveMs === b?.keepaliveMs &&
  a?.warntimeMs === b?.warntimeMs &&
  a?.deadtimeMs === b?.deadtimeMs &&
  a?.needsPing === b?.needsPing &&
  a?.lost?.join() === b?.lost?.join() &&
  a?.away?.join() === b?.away?.join() &&
  a?.hasServices === b?.hasServices &&
  a?.hasWitness === b?.hasWitness

/** See renewal.ts. */
export interface Renewal {
  readonly terms: LeaseTerms | undefined
  /** When this process began to listen. */
  readonly sinceMs: number
  /** Whether the renewer has said anything, whether it keeps addresses, and the end of their lease that it has named. */
  readonly isKnown: boolean
  readonly isKept: boolean
  readonly endsMs: number
  /** When the renewer said that. It repeats it each second while the manager does not ask it. */
  readonly heardAtMs: number
  /** The end of the lease that the renewer was told last. */
  readonly toldMs: number
  /** When the ping nodes were last asked, and when the newest request was sent that one has answered. */
  readonly askedAtMs: number
  readonly pingedAtMs: number
  /** The first heartbeat with the longer deadtime, and how long this process waits for its acknowledgement. */
  readonly bridge: { readonly firstSeq: number; readonly limitMs: number } | undefined
}

export type PureTrouble = 'same-name' | 'gen-refused' | 'reverted'

/** A message to the manager. */
export type BeatLine =
  | { readonly type: 'gen'; readonly gen: number }
  | { readonly type: 'heard'; readonly heard: Heard }
  | { readonly type: 'link'; readonly peer: NodeId; readonly link: LinkName; readonly up: boolean }
  /** The manager now has all heartbeats that arrived before `atMs`. `lateMs`: how late the timer of this process fired. */
  | { readonly type: 'readMark'; readonly atMs: number; readonly lateMs: number }
  /**
   * `peer` sends new heartbeats, but they do not show that it receives the heartbeats of this node. `nodes`: the nodes in the
   * ha.cf of the peer.
   */
  | { readonly type: 'unproven'; readonly peer: NodeId; readonly atMs: number; readonly nodes: readonly NodeId[] }
  /** Another machine has the name of this node, and started earlier. */
  | { readonly type: 'twin'; readonly atMs: number }
  | { readonly type: 'trouble'; readonly code: PureTrouble; readonly peer: NodeId; readonly text: string }

export interface BeatPeer {
  readonly name: NodeId
  readonly session: PeerSession | undefined
  readonly former: FormerStart | undefined
  readonly candidate: SessionCandidate | undefined
  readonly trip: RoundTrip
  /** The newest heartbeat of this node that the peer has counted as a sign of life, and when it was sent. */
  readonly countedSeq: number
  readonly countedSentAtMs: number | undefined
  /**
   * When the silence of the peer began: the arrival of its latest heartbeat. If this process was paused, the time is moved forward,
   * so that the pause does not count as silence. Undefined: no heartbeat has arrived.
   */
  readonly silentSinceMs: number | undefined
  /**
   * When the silence of the peer reaches warntime or deadtime. Then the manager gets a read mark, and decides whether the
   * peer is late or dead.
   */
  readonly readMarkAtMs: number
  readonly answers: HeartbeatAnswers
  readonly paths: readonly Path[]
  readonly lastHeard: Heard | undefined
  /** Which nodes the peer hears. */
  readonly lastEchoes: LastEchoes | undefined
}

/** The echoes (acknowledgements) in the latest heartbeat of a peer. They show which nodes the peer hears. */
export interface LastEchoes {
  readonly boot: string
  readonly atMs: number
  /** Since when heartbeats of the peer have arrived without a gap. A restart of its heartbeat process counts as a gap. */
  readonly sinceMs: number
  readonly proven: boolean
  readonly echoes: readonly Echo[]
}

/** The heartbeat process that ran on a peer before the last restart there. It should have ended. */
export interface FormerStart {
  readonly boot: string
  readonly gen: number
  readonly lastSeq: number
  /**
   * The number of our first heartbeat after the peer restarted. If the old process acknowledges it, that process is still running,
   * so two machines have the same node name.
   */
  readonly nextSeq: number
}

/** When the report of this node changes, an extra heartbeat is sent. This record limits how many of them are sent. */
export interface News {
  /** How many changes of the report were sent immediately since `sinceMs`. */
  readonly count: number
  readonly sinceMs: number
  /** When to send the changes that were held back. Infinity: there are none. */
  readonly dueMs: number
}

export const noNews: News = { count: 0, sinceMs: Number.NEGATIVE_INFINITY, dueMs: Number.POSITIVE_INFINITY }

/** The number of datagrams that were not used, by reason, and the delays of this process. */
export interface BeatCounts {
  /** Heartbeats that this process sent and then received itself, as happens with broadcasts. */
  readonly own: number
  /**
   * Heartbeats with the name of this node from another process: another machine has the same name, or old heartbeats were
   * recorded and sent again.
   */
  readonly ownName: number
  readonly unknownNode: number
  /** Heartbeats that acknowledge no heartbeat of this process. They might be old ones that an attacker sends again. */
  readonly hello: number
  readonly gen: number
  readonly sameName: number
  /** Heartbeats that might be outdated: the network delayed them, or they waited in a socket while this process was paused. */
  readonly stale: number
  /** Pauses of this process in the last hour. */
  readonly pauses: number
  /** The longest delay of this process in the last hour, and when it ended. */
  readonly longestLateMs: number
  readonly longestLateAtMs: number
}

export interface BeatState {
  readonly config: BeatConfig | undefined
  readonly boot: string
  readonly gen: number
  /** A peer has refused `gen` as too low, and this process has raised it. */
  readonly raised: boolean
  /** A peer has accepted the heartbeats of this process, so its generation (`gen`) must not be corrected any more. */
  readonly trusted: boolean
  readonly report: Report | undefined
  readonly managerSeenAtMs: number
  /** When the next regular heartbeat is due. */
  readonly nextSendMs: number
  /** Limits the extra heartbeats that are sent when `report` changes. */
  readonly news: News
  readonly sent: Sent
  readonly peers: readonly BeatPeer[]
  /**
   * The latest other process whose heartbeats had the name of this node. If it acknowledges heartbeats of this process, it is
   * running on another machine. Otherwise its heartbeats might be old ones that an attacker sends again.
   */
  readonly twin: SessionCandidate | undefined
  /**
   * The last pause of this process. `freshSeq` is the number of the first heartbeat that this node sent afterwards. If a heartbeat
   * of a peer acknowledges that number or a higher one, the peer certainly sent it after the pause.
   */
  readonly pause: { readonly wokeAtMs: number; readonly freshSeq: number } | undefined
  readonly complainedAtMs: ReadonlyMap<string, number>
  readonly counts: BeatCounts
  readonly renewal: Renewal
}

export const newBeat: BeatState = {
  config: undefined,
  boot: '',
  gen: 0,
  raised: false,
  trusted: false,
  report: undefined,
  managerSeenAtMs: 0,
  nextSendMs: Number.POSITIVE_INFINITY,
  news: noNews,
  sent: nothingSent,
  peers: [],
  twin: undefined,
  pause: undefined,
  complainedAtMs: new Map(),
  counts: {
    own: 0,
    ownName: 0,
    unknownNode: 0,
    hello: 0,
    gen: 0,
    sameName: 0,
    stale: 0,
    pauses: 0,
    longestLateMs: 0,
    longestLateAtMs: 0,
  },
  renewal: {
    terms: undefined,
    sinceMs: 0,
    isKnown: false,
    isKept: false,
    endsMs: 0,
    heardAtMs: 0,
    toldMs: 0,
    askedAtMs: 0,
    pingedAtMs: Number.NEGATIVE_INFINITY,
    bridge: undefined,
  },
}

/** What `beatStep` works on while it handles one event: a writable copy of the state, and the effects collected so far. */
export interface BeatStep {
  readonly state: { -readonly [Key in keyof BeatState]: BeatState[Key] }
  readonly config: BeatConfig
  readonly effects: BeatEffect[]
  readonly nowMs: number
}

export function tell(step: BeatStep, line: BeatLine): void {
  step.effects.push({ type: 'tell', line })
}

const complainEveryMs = 60_000

/** Reports a problem to the manager, at most once a minute for each code and peer. */
export function complain(step: BeatStep, code: PureTrouble, peer: NodeId, text: string): void {
  const key = `${code} ${peer}`
  const before = step.state.complainedAtMs.get(key)
  if (before !== undefined && step.nowMs - before < complainEveryMs) return
  step.state.complainedAtMs = new Map(step.state.complainedAtMs).set(key, step.nowMs)
  tell(step, { type: 'trouble', code, peer, text })
}

export function count(step: BeatStep, what: keyof BeatCounts): void {
  step.state.counts = { ...step.state.counts, [what]: step.state.counts[what] + 1 }
}

export function setPeer(step: BeatStep, index: number, peer: BeatPeer): void {
  const peers = step.state.peers.slice()
  peers[index] = peer
  step.state.peers = peers
}
