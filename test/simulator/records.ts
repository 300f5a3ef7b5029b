/** The data about each host that is recorded to check the rules. */
import type { Epoch, GroupName, NodeId, Suspension } from '../../src/common/types.ts'
import { Excuses } from './excuses.ts'

/** Identifies one datagram of a node. */
export interface DatagramId {
  readonly boot: string
  readonly gen: number
  readonly seq: number
}

/**
 * A pledge in the heartbeats of a node: it takes over no group while fail-over is disarmed, and none of `groups` while they are in
 * maintenance. The pledge ends early when the receiver reports a newer `disarm` or `maintenance` state (a higher `epoch`).
 */
export type ReceivedPledge = Suspension

/** What the rule checks remember about one host. */
export interface HostRecord {
  sent: DatagramId | undefined
  /** The most recent datagram of each peer that the heartbeat process of this host accepted. */
  readonly accepted: Map<NodeId, DatagramId & { readonly atMs: number }>
  /** The most recent datagram of each peer that was accepted since the last start of the heartbeat process of this host. */
  readonly newest: Map<NodeId, DatagramId>
  /** When each peer last proved that it is alive: its heartbeat was accepted, and showed that its manager works. */
  readonly provenAliveMs: Map<NodeId, number>
  /** Since when the heartbeat process of this host has been reading its sockets without a long break. */
  listeningSinceMs: number
  /** When the heartbeat process or the manager of this host last started, or resumed after a pause. */
  resumedMs: number
  /** When the heartbeat process of this host stopped reading its sockets; undefined: it reads them. */
  notListeningSinceMs: number | undefined
  /** For each group: the peers that had been silent for a deadtime when this host last began to start the group. */
  readonly silentAtStart: Map<GroupName, ReadonlySet<NodeId>>
  /** Groups that peers reported as blocked (a stop failed, so the group may still run there), as `node/group`. */
  readonly knowsBlocked: Set<string>
  /** The groups whose last start on this host was killed at its time limit. */
  readonly killed: Set<string>
  /** For each group: the highest count of operator stop and start commands that a peer has reported to the running manager. */
  readonly reportedStopOrders: Map<GroupName, number>
  /**
   * The boot IDs that the peers had when an operator typed `tandem clear` on this host. If a peer with one of these IDs still
   * reports a failed stop, the rule checks ignore that report.
   */
  readonly clearedBoots: Set<string>
  readonly blocked: Set<GroupName>
  /** Peers that were alive but unreachable when this host declared them dead or started a group. */
  readonly cutFrom: Set<NodeId>
  /** For each peer: when it sent the first heartbeat after the last one that this host accepted. */
  readonly missedSinceMs: Map<NodeId, number>
  /** The deadtime in the latest heartbeat of this host, and in the latest one that it has accepted from each peer. */
  announcedMs: number
  readonly heardDeadtimeMs: Map<NodeId, number>
  /** The longest deadtime that this host has announced since `unpluggedMs`. */
  longestAnnouncedMs: number
  /** When this host sent the newest ping that any ping node answered. */
  pingedMs: number
  /** For each ping node: when this host sent the newest ping that it answered. */
  readonly pingsMs: Map<string, number>
  /** When the service interface lost its carrier; NaN: it has a carrier. `carrierBackMs` is when the carrier last returned. */
  noCarrierSinceMs: number
  carrierBackMs: number
  /**
   * The last results of the checks whether a silent peer is alive, for each peer. `answeredMs`: one of its service addresses
   * answered. `aliveMs`: only its host answered.
   */
  readonly answeredMs: Map<NodeId, number>
  readonly aliveMs: Map<NodeId, number>
  /** For each peer: when this host sent the newest heartbeat that the peer has acknowledged. */
  readonly countedMs: Map<NodeId, number>
  /** For each peer: when a check whether it is alive last got no answer, although its host was running. */
  readonly wrongSilenceMs: Map<NodeId, number>
  /** For each peer: until when this host reported it as dead. Infinity: this host still does. */
  readonly reportedDeadMs: Map<NodeId, number>
  /** When this host was cut off from all other nodes and ping nodes; NaN: a connection has been restored since. */
  unpluggedMs: number
  readonly excuses: Excuses
  /** The latest pledge of each peer not to take over groups from this host. Its end times are in the global simulation time. */
  readonly pledges: Map<NodeId, ReceivedPledge>
  /** The version number of the newest `disarm` or `maintenance` state that this host has sent in its heartbeats. */
  sentSuspension: Epoch | undefined
  standbyOrdered: boolean
  /** Groups of which this host had the newest data when it was switched on, according to its disk. */
  newestData: ReadonlySet<GroupName>
  /** Groups of which another host had the newest data when this host was switched on, according to the disk of the other host. */
  newestElsewhere: ReadonlySet<GroupName>
  /** True from a loss of power until the next start of the manager on this host. */
  wasOff: boolean
  /** Groups that have run on any node since this host was switched on. */
  readonly startedGroups: Set<GroupName>
  highestGen: number
  /** The highest move number that this host has ever reserved. */
  highestCeiling: number
}

export const newHostRecord = (): HostRecord => ({
  sent: undefined,
  accepted: new Map(),
  newest: new Map(),
  provenAliveMs: new Map(),
  listeningSinceMs: 0,
  resumedMs: 0,
  notListeningSinceMs: undefined,
  silentAtStart: new Map(),
  knowsBlocked: new Set(),
  killed: new Set(),
  reportedStopOrders: new Map(),
  clearedBoots: new Set(),
  blocked: new Set(),
  cutFrom: new Set(),
  missedSinceMs: new Map(),
  announcedMs: 0,
  longestAnnouncedMs: 0,
  heardDeadtimeMs: new Map(),
  pingedMs: Number.NEGATIVE_INFINITY,
  pingsMs: new Map(),
  noCarrierSinceMs: Number.NaN,
  carrierBackMs: Number.NEGATIVE_INFINITY,
  answeredMs: new Map(),
  aliveMs: new Map(),
  countedMs: new Map(),
  wrongSilenceMs: new Map(),
  reportedDeadMs: new Map(),
  unpluggedMs: Number.NEGATIVE_INFINITY,
  excuses: new Excuses(),
  pledges: new Map(),
  sentSuspension: undefined,
  standbyOrdered: false,
  newestData: new Set(),
  newestElsewhere: new Set(),
  wasOff: true,
  startedGroups: new Set(),
  highestGen: 0,
  highestCeiling: 0,
})

export interface Tally {
  moves: number
  jobs: number
  blocked: number
  failed: number
  rejected: number
  deaths: number
  splits: number
  fenced: number
  troubles: number
}

export const newTally = (): Tally => ({
  moves: 0,
  jobs: 0,
  blocked: 0,
  failed: 0,
  rejected: 0,
  deaths: 0,
  splits: 0,
  fenced: 0,
  troubles: 0,
})
