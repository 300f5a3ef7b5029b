/** The content of a heartbeat, and its protocol version. `packet.ts` encodes it, and the simulator uses it without encoding. */
import { oldestVersion } from '../common/release05.ts'
import type { NodeId, Report } from '../common/types.ts'

/** An acknowledgement inside a heartbeat: it tells a peer which of its heartbeats arrived last. */
export interface Echo {
  readonly peer: NodeId
  /**
   * The random number that the peer chose at its start and sends in its heartbeats (see `bootTag`). When the peer finds its current
   * number here, it knows that this heartbeat is not a recording from before its start.
   */
  readonly boot: string
  /** The number of the newest heartbeat that has arrived from the peer. */
  readonly seq: number
  /** The time since that heartbeat arrived. The peer subtracts it to compute the round-trip time on the network. */
  readonly ageMs: number
  /**
   * Whether this node accepted that heartbeat as a sign of life. False if it may have been delayed or replayed, or if this node
   * refuses the peer.
   */
  readonly counted: boolean
  /** Set if this node refuses the peer: the generation (count of starts) that the peer must exceed to be accepted. */
  readonly knownGen: number | undefined
}

export interface Datagram {
  /** The protocol version of this heartbeat. */
  readonly version: number
  /** The newest protocol version that the sender reads. */
  readonly reads: number
  readonly from: NodeId
  /** Counts the starts of the heartbeat process of the sender. Saved to disk before it is sent. At most 48 bits. */
  readonly gen: number
  /** Random, new for each start of the heartbeat process; earlier reports then no longer count. 32 hexadecimal digits. */
  readonly boot: string
  /** The number of this heartbeat since the start. It is the same on all links. */
  readonly seq: number
  /** The time since the manager of the sender was last active, 0 to 65 535. */
  readonly managerAgeMs: number
  /** The heartbeat process of the sender has real-time priority. */
  readonly realtime: boolean
  /** The deadtime in the ha.cf of the sender. No other node may declare the sender dead after a shorter silence. */
  readonly deadtimeMs: number
  readonly keepaliveMs: number
  readonly echoes: readonly Echo[]
  readonly report: Report
}

/** Shortens `boot`, the random ID of a heartbeat process, to the 8 bytes that an acknowledgement (`Echo`) contains. */
export const bootTag = (boot: string): string => boot.slice(0, 16)

const longestManagerAgeMs = 65_535

/** The time since `sinceMs`. It is rounded, because heartbeats contain whole numbers. */
export const ageMs = (sinceMs: number, nowMs: number): number => Math.max(0, Math.round(nowMs - sinceMs))

export const managerAgeMs = (seenAtMs: number, nowMs: number): number =>
  Math.min(longestManagerAgeMs, ageMs(seenAtMs, nowMs))

/**
 * The protocol versions that this release reads, from 1 to 15. It writes the newest one. Each heartbeat also says which version its
 * sender reads at most, so that the next release can write this one until all nodes are upgraded (scripts/nextVersion.mjs).
 */
export const wire = { oldest: oldestVersion, newest: 3 } as const

export const versionByte = (reads: number, written: number): number => 16 * reads + written

/** The reverse of `versionByte`. */
export const versionsOf = (byte: number): { readonly reads: number; readonly version: number } => ({
  reads: byte >> 4,
  version: byte % 16,
})
