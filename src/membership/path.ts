/**
 * The heartbeats of one peer over one link: how many were lost or copied, the gaps between them, and how long they were on their
 * way.
 */
import type { LinkName, Timing } from '../types.ts'
import type { Echo } from './datagram.ts'

export interface Path {
  readonly link: LinkName
  readonly up: boolean
  readonly received: number
  /** Heartbeats that arrived again: the network repeats datagrams, or an attacker replays them. */
  readonly copies: number
  /** Missing heartbeats. A heartbeat that arrives late is subtracted again. */
  readonly lost: number
  /** The longest time between two heartbeats in the last hour. */
  readonly longestGapMs: number
  /** When the longest gap (`longestGapMs`) ended. */
  readonly gapAtMs: number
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
  lastAtMs: undefined,
  window: undefined,
})

/** How long the longest gaps and delays are remembered. Older ones say nothing about the present state of links and hosts. */
export const memoryMs = 3_600_000

export function pass(path: Path, seq: number, nowMs: number): Path {
  const { link, received, longestGapMs, lastAtMs } = path
  // Do not count the silence during a restart of the peer: it is not a gap of the link.
  const gapMs = lastAtMs === undefined || path.window === undefined ? 0 : nowMs - lastAtMs
  const [window, arrival] = path.window === undefined ? ([openWindow(seq), 'next'] as const) : arrive(path.window, seq)
  // A copy may come from an attacker who replays old heartbeats, so it does not show that the link works.
  if (arrival === 'copy' || arrival === 'old') return { ...path, received: received + 1, copies: path.copies + 1 }
  const isLongest = gapMs > longestGapMs || nowMs - path.gapAtMs >= memoryMs
  const gone = path.window === undefined ? 0 : skipped(path.window, seq)
  return {
    link,
    up: true,
    received: received + 1,
    copies: path.copies,
    lost: path.lost + gone - (arrival === 'late' ? 1 : 0),
    longestGapMs: isLongest ? gapMs : longestGapMs,
    gapAtMs: isLongest ? nowMs : path.gapAtMs,
    lastAtMs: nowMs,
    window,
  }
}

/** Forgets which heartbeats have arrived. Used for a new start of the peer, which numbers its heartbeats from 1 again. */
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
export type Arrival = 'next' | 'late' | 'copy' | 'old'

export const openWindow = (seq: number): Window => ({ newest: seq, holes: [] })

/** How many heartbeats are missing between the newest one so far and the newer one `seq`. They are lost, or arrive later. */
export const skipped = (window: Window, seq: number): number => Math.max(0, seq - window.newest - 1)

export function arrive(window: Window, seq: number): readonly [Window, Arrival] {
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
 * Each heartbeat says which heartbeat of this node its sender received last, and how long ago. That gives the round-trip time. If
 * it is more than half a deadtime, the heartbeat does not count as a sign of life, and its sender learns that. So delayed
 * heartbeats cannot keep a dead node alive, and their sender knows that other nodes may declare it dead.
 *
 * After a pause a peer reads old heartbeats late, which looks like a delay on the network. So a delay counts as uncertain during
 * its first few keepalives.
 */
export interface RoundTrip {
  /**
   * The newest heartbeat of this node that the peer has received, counted or not, and when it was sent. If that time is no longer
   * stored, it is the earliest possible time.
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

/** A delay is uncertain for this many keepalives. */
const doubtfulKeepalives = 2.5

/** NTP changes the speed of a clock by at most 500 ppm (adjtimex(2)), so two clocks differ by at most twice that. */
const clockDrift = 0.001

interface Delay {
  readonly trip: RoundTrip
  /** True if the heartbeat seems delayed, but the cause may be a pause of its sender and not the network. */
  readonly isDoubtful: boolean
}

export function delayOf(before: RoundTrip, echo: Echo, sent: Sent, timing: Timing, nowMs: number): Delay {
  const { seq, ageMs } = echo
  const isNewer = seq > before.receivedSeq
  const receivedSeq = isNewer ? seq : before.receivedSeq
  const mineAtMs = isNewer
    ? (sentAtMs(sent, seq) ?? Math.max(before.sentAtMs, earliestMs(sent, seq, timing)))
    : before.sentAtMs
  const tookMs = nowMs - mineAtMs - ageMs
  // If our heartbeats do not reach the peer, it acknowledges the same one for hours. Do not mistake the clock drift in that time
  // for a delay.
  const mostDriftMs = isNewer ? clockDrift * ageMs : before.driftMs + clockDrift * (nowMs - before.atMs) // rule: steady-delay-stays-a-delay
  const driftMs = Math.min(mostDriftMs, tookMs)
  const delayMs = tookMs - driftMs
  const lateSinceMs = delayMs > timing.deadtimeMs / 2 ? (before.lateSinceMs ?? nowMs) : undefined
  const isDoubtful = lateSinceMs !== undefined && nowMs - lateSinceMs < doubtfulKeepalives * timing.keepaliveMs
  return { trip: { receivedSeq, sentAtMs: mineAtMs, atMs: nowMs, delayMs, driftMs, lateSinceMs }, isDoubtful }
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

/** The earliest time at which that heartbeat may have been sent: this node sends at least one in each keepalive. */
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
