/**
 * The questions and answers of "what if". Everything here is plain JSON, so that it can pass between a page and its worker. Times
 * are in milliseconds since the beginning of the forecast. `src/common/model.ts` describes the cluster.
 */
import type { Reason } from '../common/reasons.ts'
import type { ClaimState, Health } from '../common/types.ts'

/** A failure, a repair, or an order of an operator. */
export type Action =
  /**
   * off: the node loses power. freeze: the whole host stands still, as a paused virtual machine does. kill-daemon: tandemd is killed,
   * and systemd starts it again. isolate: all its cables are pulled. shutdown: it is shut down in order, and then off.
   */
  | { readonly verb: 'off' | 'on' | 'freeze' | 'thaw' | 'kill-daemon' | 'shutdown'; readonly node: string }
  | { readonly verb: 'isolate' | 'reconnect' | 'standby' | 'unstandby'; readonly node: string }
  /** The power switch of the node fails, or works again. fence-confirm: an operator declares that the node is off. */
  | { readonly verb: 'break-fence' | 'repair-fence' | 'fence-confirm'; readonly node: string }
  /** With `node`: the cable of that node. Without: the whole network, which is a switch or a direct cable. */
  | { readonly verb: 'cut' | 'heal'; readonly network: string; readonly node?: string }
  /** No heartbeat passes on any link, as behind a wrong firewall rule. All other traffic passes. */
  | { readonly verb: 'cut-heartbeats' | 'heal-heartbeats' }
  | { readonly verb: 'ping-off' | 'ping-on'; readonly ping: string }
  /**
   * These act on the node that runs the resource at that time. fail: it ends once. break: it ends, and does not start there again.
   * hang: it stops working, and its stop fails. stop-fails: it works, but its next stop fails. repair: undoes all that on all nodes.
   */
  | { readonly verb: 'fail' | 'break' | 'hang' | 'stop-fails' | 'repair'; readonly resource: string }
  /** A `healthy::` check begins to fail on that node, or passes there again. */
  | { readonly verb: 'sicken' | 'recover'; readonly resource: string; readonly node: string }
  | { readonly verb: 'move'; readonly group: string; readonly node: string }
  /** clear: `tandem clear` on every node that answers. Maintenance lasts an hour. */
  | { readonly verb: 'clear' | 'maintenance-on' | 'maintenance-off'; readonly group: string }

/** At time 0, and at each multiple of keepalive, a heartbeat is half an interval old. An action then gives the average outage. */
export type TimedAction = Action & { readonly atMs: number }

/** A thing that an action can be done to. `label` names it in a sentence, such as "the cable of alpha on eth0". */
export type Part = { readonly id: string; readonly label: string } & (
  | { readonly kind: 'node' | 'fence'; readonly node: string }
  | { readonly kind: 'switch' | 'direct-cable'; readonly network: string }
  | { readonly kind: 'cable'; readonly network: string; readonly node: string }
  | { readonly kind: 'heartbeats' }
  | { readonly kind: 'ping'; readonly ping: string }
  | { readonly kind: 'group'; readonly group: string }
  | { readonly kind: 'resource'; readonly group: string; readonly resource: string }
)

/** An action with its names. */
export interface Choice {
  /** Stable and fit for a URL, such as `off-alpha`, `cut-eth0-alpha` or `move-web-beta`. */
  readonly id: string
  readonly action: Action
  /** The `id` of the part. */
  readonly part: string
  /** For a button: "Cut the power". */
  readonly label: string
  /** For a time line: "alpha loses power". */
  readonly title: string
  readonly kind: 'failure' | 'repair' | 'order'
}

/** The state of everything from `atMs` until the next frame. Lists have the order of the model. */
export interface Frame {
  readonly atMs: number
  readonly nodes: readonly NodeFrame[]
  readonly groups: readonly GroupFrame[]
  /** The `id` of each part that is cut, broken or set to fail. Nodes and groups are never in this list. */
  readonly broken: readonly string[]
  readonly fencing: readonly FencingFrame[]
}

export interface NodeFrame {
  readonly name: string
  /** no-daemon: the host runs, but tandemd does not. */
  readonly state: 'up' | 'off' | 'booting' | 'frozen' | 'no-daemon'
  /** Only while it boots: when Tandem starts. */
  readonly upAtMs?: number
  readonly standby: boolean
  /** The node has found that it is cut off, and stops its groups. */
  readonly isolated: boolean
  /** How it sees each other node. Empty while tandemd does not run. */
  readonly sees: Readonly<Record<string, Health>>
}

export type ResourceState = 'stopped' | 'starting' | 'running' | 'stopping' | 'failed'

export interface GroupFrame {
  readonly name: string
  /** The nodes on which all its resources work, and that clients can reach. Empty: the group is out. */
  readonly servedBy: readonly string[]
  /** The node that should run it, by the newest decision of any node that is up. */
  readonly owner: string
  /** The node that would take it over now. Missing: there is none. */
  readonly standby?: string
  readonly maintenance: boolean
  /** One entry for each node that may run the group. */
  readonly on: readonly GroupOnNode[]
}

export interface GroupOnNode {
  readonly node: string
  /** What tandemd on that node believes. */
  readonly state: ClaimState
  /** The group has failed there, and waits for `tandem clear`. */
  readonly failed: boolean
  /** A `healthy::` check of the group fails there. */
  readonly sick?: true
  /** The true state of each resource. A `healthy::` check that fails is `failed` also on a node where the group does not run. */
  readonly resources: readonly ResourceState[]
}

export interface FencingFrame {
  readonly by: string
  readonly node: string
  /** waiting: for the turn of `by`, or for an operator. failing: the power switch does not answer. */
  readonly state: 'asking' | 'waiting' | 'switching' | 'failing'
  /** When this state is expected to end. */
  readonly untilMs?: number
}

/** One line of the time line: an action, or what a node found or decided. */
export interface TimelineLine {
  readonly atMs: number
  /** Missing for an action. */
  readonly node?: string
  /** `action`, the code of a note in `src/core/note.ts`, or `waits` if a node may not take over. */
  readonly code: string
  readonly level: 'info' | 'warning' | 'error'
  /** A short sentence without a full stop: "beta declares alpha dead". */
  readonly title: string
  /** Why, in the words of the daemon. May be empty. */
  readonly reason: string
  readonly group?: string
  /** Only for the move of a group: the general rule, as `tandem explain` prints it. */
  readonly rule?: string
}

/** What becomes of one group. */
export interface ForecastAnswer {
  readonly group: string
  /**
   * stays: it ends on the node where it began, perhaps after an outage. moves: it ends on another node. both: it runs on several
   * nodes. out: clients have no service until a repair. stopped: an operator has stopped it.
   */
  readonly outcome: 'stays' | 'moves' | 'both' | 'out' | 'stopped'
  /** Where it runs in the end. */
  readonly nodes: readonly string[]
  /** How long clients had no service, in total. Missing if the outage does not end. */
  readonly outageMs?: number
  /** How long more than the addresses ran on several nodes, if that has ended. */
  readonly twiceMs: number
  /** The node that would take over next. Missing: there is none. */
  readonly standby?: string
  /** Only if it was moved: the reason for its last move, as a code and as a clause ("alpha died"). */
  readonly because?: Reason
  readonly becauseText?: string
  /** "web is out for 10.6 s, then runs on beta, with no node to take over." */
  readonly sentence: string
  /** For a table, without the name of the group and the outage: "runs on beta, with no node to take over". */
  readonly short: string
  /** Why it is out, runs twice or has no node to take over, and what to type. In the words of `tandem status`. */
  readonly advice?: string
}

export interface Heartbeat {
  readonly atMs: number
  readonly from: string
  readonly heardBy: readonly string[]
}

export interface Forecast {
  /** Nothing changes after this time. */
  readonly endMs: number
  /** The first frame shows the state before any action. An action at time 0 adds a second frame with that time. */
  readonly frames: readonly Frame[]
  readonly decisions: readonly TimelineLine[]
  readonly heartbeats: readonly Heartbeat[]
  readonly answers: readonly ForecastAnswer[]
  /** Sentences that say which times and facts are assumed, and not measured or read from the files. */
  readonly assumptions: readonly string[]
}

/** One failure and what follows from it. */
export interface MatrixRow {
  /** The `id` of the failure. In a degraded state, that of the first failure, a `+`, and that of the second. */
  readonly id: string
  readonly title: string
  /** Only in a degraded state: the failure that came first. */
  readonly after?: { readonly id: string; readonly title: string }
  /** Pass these to `forecast` to watch the case. */
  readonly actions: readonly TimedAction[]
  /** What the last failure does to each group. */
  readonly answers: readonly ForecastAnswer[]
}
