/** Statistics about the heartbeats of one peer over one link: losses, duplicates, gaps, and round-trip times. */
import type { LinkName, Timing } from '../common/types.ts'
import type { Echo } from './datagram.ts'

export interface Path {
  readonly link: LinkName
  readonly up: boolean
  readonly received: number
  /** Heartbeats that arrived again: the network repeats datagrams, or an attacker replays them. */
  readonly copies: number
  /** The number of heartbeats that have not arrived. It decreases if one of them arrives late. */
  readonly lost: number
  /** The longest time between two heartbeats in the last hour. */
  readonly longestGapMs: number
  /** When the longest gap (`longestGapMs`) ended. */
  readonly gapAtMs: number
  /** The same for the last `recentMs`. */
  readonly recentGapMs: number
  readonly recentAtMs: number
  readonly lastAtMs: number | undefined
  readonly window: Window | undefined
}

export const newPath = (link: LinkName): Path => ({
  link,
  up: false,
  received: 0,
  copies: 0,
  lost: 0,
  longestGapMs: 0,
  gapAtMs: 0,
  recentGapMs: 0,
  recentAtMs: 0,
  lastAtMs: undefined,
  window: undefined,
})

/** How long the longest gaps and delays are remembered. Older ones say nothing about the present state of links and hosts. */
export const memoryMs = 3_600_000
/** Longer than the time between two reports to tandemd, so that each gap, or a longer one, is in a report. */
const recentMs = 10_000

export function pass(path: Path, seq: number, nowMs: number): Path {
  const { link, received, longestGapMs, lastAtMs } = path
  // Do not count the silence during a restart of the peer: it is not a gap of the link.
  const gapMs = lastAtMs === undefined || path.window === undefined ? 0 : nowMs - lastAtMs
  const [window, arrival] = path.window === undefined ? ([openWindow(seq), 'next'] as const) : arrive(path.window, seq)
  // A copy may come from an attacker who replays old heartbeats, so it does not show that the link works.
  if (arrival === 'copy' || arrival === 'old') return { ...path, received: received + 1, copies: path.copies + 1 }
  const isLongest = gapMs > longestGapMs || nowMs - path.gapAtMs >= memoryMs
  const isRecent = gapMs > path.recentGapMs || nowMs - path.recentAtMs >= recentMs
  const gone = path.window === undefined ? 0 : skipped(path.window, seq)
  return {
    link,
    up: true,
    received: received + 1,
    copies: path.copies,
    lost: path.lost + gone - (arrival === 'late' ? 1 : 0),
    longestGapMs: isLongest ? gapMs : longestGapMs,
    gapAtMs: isLongest ? nowMs : path.gapAtMs,
    recentGapMs: isRecent ? gapMs : path.recentGapMs,
    recentAtMs: isRecent ? nowMs : path.recentAtMs,
    lastAtMs: nowMs,
    window,
  }
}

/** Forgets which heartbeats have arrived. Called when the peer has restarted, because it then numbers them from 1 again. */
export const forgetSeqs = (path: Path): Path => (path.window === undefined ? path : { ...path, window: undefined })

export const silentFor = (path: Path, deadtimeMs: number, nowMs: number): boolean =>
  path.up && path.lastAtMs !== undefined && nowMs - path.lastAtMs >= deadtimeMs

export const windowWidth = 1024
const mostHoles = 64

/** The sequence numbers received from a peer since its last start, stored as the highest number and the gaps below it. */
export interface Window {
  readonly newest: number
  /** Ranges of missing numbers, both ends included, the oldest first. */
  readonly holes: readonly Hole[]
}
type Hole = readonly [first: number, last: number]

/**
 * What the number of a received heartbeat shows. next: it is newer than all others. late: it was missing. copy: it has arrived
 * before. old: it is too old to know whether it has arrived before.
 */
export type SeqOrder = 'next' | 'late' | 'copy' | 'old'

export const openWindow = (seq: number): Window => ({ newest: seq, holes: [] })

/** How many heartbeats are missing between the newest one so far and the newer one `seq`. They are lost, or arrive later. */
export const skipped = (window: Window, seq: number): number => Math.max(0, seq - window.newest - 1)

export function arrive(window: Window, seq: number): readonly [Window, SeqOrder] {
  if (seq > window.newest) return [advance(window, seq), 'next']
  if (seq <= window.newest - windowWidth) return [window, 'old']
  const at = window.holes.findIndex(([first, last]) => first <= seq && seq <= last)
  const hole = window.holes[at]
  if (hole === undefined) return [window, 'copy']
  const holes = [...window.holes]
  holes.splice(at, 1, ...split(hole, seq))
  return [{ newest: window.newest, holes }, 'late']
}

function advance({ newest, holes }: Window, seq: number): Window {
  const oldest = holes[0]
  const passed = oldest !== undefined && (oldest[1] <= seq - windowWidth || holes.length >= mostHoles)
  const kept = passed ? holes.slice(1) : holes
  return { newest: seq, holes: seq === newest + 1 ? kept : [...kept, [newest + 1, seq - 1]] }
}

function split([first, last]: Hole, seq: number): readonly Hole[] {
  const before: readonly Hole[] = first < seq ? [[first, seq - 1]] : []
  return seq < last ? [...before, [seq + 1, last]] : before
}

/**
 * The round-trip time of heartbeats. It shows whether a switch, or an attacker without a key, delays them.
 *
 * Each heartbeat of a peer says which heartbeat of this node the peer received last, and how long ago. That gives the round-trip
 * time. If it exceeds half a deadtime, this node does not count the heartbeat as a sign of life, and tells the peer so. Thus
 * delayed heartbeats cannot make a dead peer seem alive, and a live peer knows that it might be declared dead.
 *
 * A peer that was paused reads our heartbeats late, which looks like a delay on the network. So during the first few keepalives of
 * a delay, this node assumes that the cause might be such a pause.
 */
export interface RoundTrip {
  /**
   * The number of the newest heartbeat of this node that the peer has received, and when this node sent it. If the send time is no
   * longer stored, `sentAtMs` is the earliest time that is possible.
   */
  readonly receivedSeq: number
  readonly sentAtMs: number
  /** When the latest heartbeat arrived, and its round-trip time. */
  readonly atMs: number
  readonly delayMs: number
  /** The allowance for clock drift between the two nodes that was subtracted from the measured round-trip time. */
  readonly driftMs: number
  /** Since when the heartbeats of the peer have been delayed. Undefined: the latest one was not delayed. */
  readonly lateSinceMs: number | undefined
}

export const noRoundTrip: RoundTrip = {
  receivedSeq: 0,
  sentAtMs: 0,
  atMs: 0,
  delayMs: 0,
  driftMs: 0,
  lateSinceMs: undefined,
}

/** For this many keepalives, late heartbeats of a peer might be caused by a pause of that peer, and not by the network. */
const pauseKeepalives = 2.5

/** NTP changes the speed of a clock by at most 500 ppm (adjtimex(2)), so the speeds of two clocks differ by at most 1000 ppm. */
const clockDrift = 0.001

interface Delay {
  readonly trip: RoundTrip
  /** True if the heartbeat seems delayed, but the cause may be a pause of its sender and not the network. */
  readonly mayBePause: boolean
}

export function delayOf(before: RoundTrip, echo: Echo, sent: Sent, timing: Timing, nowMs: number): Delay {
  const { seq, ageMs } = echo
  const isNewer = seq > before.receivedSeq
  const receivedSeq = isNewer ? seq : before.receivedSeq
  const mineAtMs = isNewer
    ? (sentAtMs(sent, seq) ?? Math.max(before.sentAtMs, earliestMs(sent, seq, timing)))
    : before.sentAtMs
  const tookMs = nowMs - mineAtMs - ageMs
  // If our heartbeats no longer reach the peer, it can acknowledge the same one for hours. The two clocks drift apart in that time.
  // Subtract the drift, so that it does not look like a delay on the network.
  const mostDriftMs = isNewer ? clockDrift * ageMs : before.driftMs + clockDrift * (nowMs - before.atMs) // rule: steady-delay-stays-a-delay
  const driftMs = Math.min(mostDriftMs, tookMs)
  const delayMs = tookMs - driftMs
  const lateSinceMs = delayMs > timing.deadtimeMs / 2 ? (before.lateSinceMs ?? nowMs) : undefined
  const mayBePause = lateSinceMs !== undefined && nowMs - lateSinceMs < pauseKeepalives * timing.keepaliveMs
  return { trip: { receivedSeq, sentAtMs: mineAtMs, atMs: nowMs, delayMs, driftMs, lateSinceMs }, mayBePause }
}

/** When this node sent its last 128 to 256 heartbeats. */
export interface Sent {
  /** The number of the last heartbeat that was sent; 0: none was sent yet. */
  readonly seq: number
  readonly older: readonly number[]
  /** The last element is the time of the heartbeat `seq`. */
  readonly newer: readonly number[]
}

const chunk = 128

export const nothingSent: Sent = { seq: 0, older: [], newer: [] }

/**
 * Stores when a heartbeat was sent.
 *
 * @param proves true if the manager is active, so that the heartbeat shows that this node is alive. Otherwise the time is stored
 * as a negative number.
 */
export function send({ seq, older, newer }: Sent, atMs: number, proves: boolean): Sent {
  const nowMs = proves ? atMs : -atMs
  return newer.length < chunk
    ? { seq: seq + 1, older, newer: [...newer, nowMs] }
    : { seq: seq + 1, older: newer, newer: [nowMs] }
}

/** When the heartbeat with the number `asked` was sent. Undefined: never, or so long ago that the time is no longer stored. */
export function sentAtMs({ seq, older, newer }: Sent, asked: number): number | undefined {
  const ms = entry({ seq, older, newer }, asked)
  return ms === undefined ? undefined : Math.abs(ms)
}

/** The earliest possible send time of heartbeat number `asked`, given that this node sends at least one per keepalive. */
const earliestMs = (sent: Sent, asked: number, { keepaliveMs }: Timing): number =>
  (sentAtMs(sent, sent.seq) ?? 0) - Math.max(0, sent.seq - asked) * keepaliveMs

/** Like `sentAtMs`, but only for heartbeats sent while the manager was active: only these show that this node is alive. */
export function provedAtMs(sent: Sent, asked: number): number | undefined {
  const ms = entry(sent, asked)
  return ms === undefined || ms < 0 ? undefined : ms
}

function entry({ seq, older, newer }: Sent, asked: number): number | undefined {
  const at = newer.length - 1 - (seq - asked)
  return at >= 0 ? newer[at] : older[older.length + at]
}
