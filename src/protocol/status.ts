/** The status of a node, as `tandem status --json` prints it. */
import type { DrillStatus } from './drill.ts'
import type { HearingStatus } from './hearingStatus.ts'

export type * from './hearingStatus.ts'

export type NodeState = 'up' | 'late' | 'dead' | 'unseen' | 'sick'
export type LinkState = 'up' | 'dead' | 'unseen'
/**
 * `halted`: stopped by an operator; no node starts it until `tandem start`.
 * `stuck`: a resource of the group fails repeatedly, and no other node can run the group. The resources before it keep running.
 */
export type GroupState =
  | 'running'
  | 'starting'
  | 'stopping'
  | 'stopped'
  | 'failed'
  | 'halted'
  | 'blocked'
  | 'stuck'
  | 'unknown'
  | 'alone'
export type ResourceState = 'running' | 'stopped' | 'starting' | 'stopping' | 'unknown' | 'failed'

export interface LinkStatus {
  readonly name: string
  readonly state: LinkState
  readonly received: number
  readonly lost: number
  readonly lastS?: number
  /** The longest time between two heartbeats: in the last hour, and in the last ten seconds or so. */
  readonly longestGapS: number
  readonly recentGapS?: number
}

export interface NodeStatus {
  readonly name: string
  readonly state: NodeState
  readonly here: boolean
  /** The node only votes, and runs no groups. */
  readonly witness?: true
  /** Why the node is in this state, as text; absent if the node is fine. */
  readonly why?: string
  /**
   * How sure it is that a dead node is down. left: it was shut down. fenced: it was switched off. believed: its groups may be taken
   * over. doubted: it might be alive. barred: it might be alive, but cannot take over the groups of this node.
   */
  readonly death?: 'left' | 'fenced' | 'believed' | 'doubted' | 'barred'
  readonly standby: boolean
  readonly leaving: boolean
  readonly generation?: number
  readonly silentS?: number
  readonly managerAgeS?: number
  readonly realtime?: boolean
  /** Seconds since this node last tested all power switches (`fence` lines) of the node with success. */
  readonly fenceTestedS?: number
  /** The power switches of the node; missing if ha.cf has no `fence` lines. */
  readonly fence?: FenceStatus
  readonly links: readonly LinkStatus[]
}

/** What this node knows about the power switches of a node. */
export interface FenceStatus {
  /** The `fence` lines of the node, without passwords, and the power state that each switch reported in the last test. */
  readonly switches: readonly { readonly line: string; readonly says?: 'on' | 'off' | 'unknown' }[]
  /** How long ago this node last asked these power switches. */
  readonly askedS?: number
  /** When this node last switched that node off, and how long it took. Absent if it never did with the present `fence` lines. */
  readonly proven?: { readonly time: string; readonly tookS: number }
  readonly problems: readonly StatusProblem[]
}

export interface ResourceStatus {
  readonly name: string
  readonly state: ResourceState
  readonly leaseS?: number
  readonly note?: string
}

/** Whether another node starts a group when the node that runs it dies. */
export interface TakeoverStatus {
  readonly promised: boolean
  /** If promised: the node, and the time from the death until it begins to start the group, fencing included. */
  readonly node?: string
  readonly afterS?: number
  /** If not promised: why not. */
  readonly why?: string
}

export interface GroupStatus {
  readonly name: string
  readonly home: string
  readonly owner: string
  readonly state: GroupState
  /** The nodes where the group runs or may be running. */
  readonly on: readonly string[]
  readonly epoch: { readonly counter: number; readonly minter: string }
  readonly by: 'policy' | 'operator'
  /** Why `owner` has the group, as a clause such as "alpha died". */
  readonly because: string
  readonly why?: string
  readonly fix?: string
  readonly sinceS?: number
  readonly failedOn: readonly string[]
  /** What this node will try by itself for a group that is down, and when. Absent: it plans nothing. */
  readonly nextAttempt?: { readonly node: string; readonly action: 'start' | 'stop'; readonly inS: number }
  /** Nodes with an outdated copy of the data of the group. DRBD does not let these nodes write to the copy. */
  readonly outdatedOn: readonly string[]
  /** Nodes other than this one that could start the group, according to their most recent reports. */
  readonly couldStartOn: readonly string[]
  /** The resources of the group, in the order of haresources. */
  readonly line: readonly string[]
  /** `line` with the short names from agents.ini. Absent if no resource of the group has one. */
  readonly shortLine?: readonly string[]
  /** The states of the resources, if the group runs on this node. */
  readonly resources: readonly ResourceStatus[]
  /** How often this tandemd took over the group after a fault, and the total downtime of those take-overs. Absent: never. */
  readonly takeovers?: { readonly count: number; readonly totalS: number }
  /** What happens if the node that runs the group dies: "if alpha dies now: web starts on beta about 10 s later". */
  readonly ifDies: string
  /** The promise of `ifDies` as data. Absent if the group runs nowhere. */
  readonly takeover?: TakeoverStatus
  /** Present if the group could run on two nodes when only the heartbeats between them fail: why, and what to write. */
  readonly cutWarning?: string
  /** Sentences about the replicated databases (mysqlrole) of the group on all nodes: roles, lag, semi-sync. */
  readonly data?: readonly string[]
}

/** When a `tandem disarm` or `tandem maintenance` expires, and the node where it was typed (`by`). Only `by` knows `reason`. */
export interface SuspensionStatus {
  readonly until: string
  readonly remainingS: number
  readonly by: string
  readonly reason?: string
}

/** The orders `tandem disarm` and `tandem maintenance` that are in effect in the cluster. */
export interface SuspendedStatus {
  readonly disarmed?: SuspensionStatus
  readonly maintenance?: SuspensionStatus & { readonly groups: readonly string[] }
  /** Nodes that have not confirmed that they saved the last of these orders to disk. They might still take over groups. */
  readonly unconfirmed: readonly string[]
}

export interface PingStatus {
  readonly name: string
  readonly state: 'up' | 'dead' | 'unseen'
  /** Seconds since this node sent the last ping that was answered. */
  readonly lastS?: number
}

/** The last time that groups moved because of a failure, by the history of this node. */
export interface FailoverStatus {
  /** When the move was decided. With `earlier`, this node was away then, and this is when it learnt of the move. */
  readonly time: string
  readonly earlier?: true
  readonly from: string
  readonly because: string
  readonly groups: readonly string[]
  /** From the last heartbeat of a dead node, or else from the decision, until all groups ran. Absent: this node has not seen that. */
  readonly tookS?: number
}

export interface StatusProblem {
  readonly level: 'error' | 'warning'
  readonly code: string
  readonly text: string
  readonly fix?: string
}

/** `tandem status --json`. Times are ISO 8601 with zone, durations are seconds. Later releases may only add fields. */
export interface Status {
  readonly schema: 'tandem/status/v1'
  readonly version: string
  readonly cluster: string
  readonly node: string
  readonly time: string
  readonly state: 'ok' | 'degraded' | 'down'
  /** One line for people: "all well", "DEGRADED: beta is dead". */
  readonly headline: string
  readonly problems: readonly StatusProblem[]
  readonly timing: {
    readonly keepaliveS: number
    readonly warntimeS: number
    readonly deadtimeS: number
    readonly initdeadS: number
  }
  readonly autoFailback: boolean
  readonly nodes: readonly NodeStatus[]
  readonly groups: readonly GroupStatus[]
  /** Present while `tandem disarm` or `tandem maintenance` is in effect. */
  readonly suspended?: SuspendedStatus
  /** Ping nodes and ping groups, as seen by this node. */
  readonly pings?: readonly PingStatus[]
  /** The DRBD resources of the groups, as seen by this node; absent: there are none, or DRBD is not up. */
  readonly drbd?: readonly (DrbdReport & { readonly group: string })[]
  /** Which node hears which; absent if the heartbeat process gave no answer. */
  readonly hearing?: HearingStatus
  readonly drills?: DrillStatus
  readonly lastFailover?: FailoverStatus
  readonly beat: {
    readonly pid?: number
    readonly state: 'up' | 'down'
    readonly realtime: boolean
    readonly lateMaxMs: number
    readonly pauses: number
    readonly refused: Readonly<Record<string, number>>
    /** Only with a `watchdog` line in ha.cf: whether the device is open. */
    readonly watchdog?: boolean
  }
  /**
   * `seconds`: the kernel removes a service address unless tandemd renews it within this time; 0: addresses do not expire, because
   * deadtime is too short. `remainingS`: the time until the first service address on this node would expire.
   */
  readonly lease: { readonly seconds: number; readonly remainingS?: number }
}

/** One resource, as this node sees it. */
export interface DrbdReport {
  readonly resource: string
  readonly role: string
  readonly disk: string
  readonly splitBrain: boolean
  /** Whether this node has the quorum; missing with DRBD 8.4. */
  readonly quorum?: boolean
  /** Why I/O is frozen; missing if it is not frozen. */
  readonly suspended?: string
  /** The progress of the running resync, if there is one. */
  readonly resync?: ResyncProgress
  readonly peers: readonly {
    readonly name: string
    readonly connection: string
    readonly role: string
    readonly disk: string
    /** Set if the peer has `disk none` by configuration. */
    readonly diskless?: boolean
  }[]
}

/** How far a resync is. */
export interface ResyncProgress {
  /** How much of the whole device is in sync. */
  readonly percent: number
  /** The remaining time as DRBD writes it, such as `0:00:26`; undefined: not known. */
  readonly left?: string
}
