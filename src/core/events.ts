/**
 * Input and output of the function `step` in `step.ts`, which makes all decisions of a node: the events that the node
 * receives, and the effects that the daemon carries out.
 */
import type { FormerTimes } from '../common/lease.ts'
import type { InabilityCause } from '../common/reasons.ts'
import type {
  AddressFlag,
  Assignment,
  ClusterPolicy,
  CopyAge,
  CopyCondition,
  CopyState,
  Counter,
  DataRecord,
  Epoch,
  Group,
  GroupFlag,
  GroupName,
  Job,
  LinkName,
  NodeFlag,
  NodeId,
  Outcome,
  Report,
  Retry,
  SplitPolicy,
  Suspension,
  SyncReport,
} from '../common/types.ts'
import type { Heard } from '../membership/membership.ts'
import type { Trial } from '../resources/run.ts'
import type { Note } from './note.ts'

/**
 * Which groups an order is for, as in Heartbeat's `hb_takeover`. The home of a group is the first node of its line in
 * haresources. local: groups with this node as home. foreign: all other groups. failback: groups that return to their home.
 */
export const scopes = ['all', 'local', 'foreign', 'failback'] as const
export type Scope = (typeof scopes)[number]

/** Risks that an operator accepts to override a safety check: `--accept-two-holders` and so on. */
export const damages = ['two-holders', 'stale-disk', 'outage'] as const
export type Risk = (typeof damages)[number]

export type Order = PlainOrder & Typed

/** Who has typed an order, by the word of the command. Missing: Tandem has given it. */
export interface Typed {
  readonly user?: string
}

type PlainOrder =
  /** This node takes these groups. If a safety check forbids that, `accept` must name the risk; see also `lostNodes.ts`. */
  | {
      readonly verb: 'takeover'
      readonly scope: Scope
      readonly accept?: Risk | 'lost-nodes'
      readonly reason?: string
    }
  /**
   * Moves the group to node `to`. `accept` overrides the safety checks on this node only: if `to` is another node, that node still
   * makes its own checks before it starts the group.
   */
  | {
      readonly verb: 'move'
      readonly group: GroupName
      readonly to: NodeId
      readonly accept?: Risk
      readonly reason?: string
    }
  /** This node gives these groups to another node, once (`hb_standby`). */
  | { readonly verb: 'give-away'; readonly scope: Scope }
  /** This node gives all its groups to other nodes, and starts none until `unstandby`, even after a restart. */
  | { readonly verb: 'standby' }
  | { readonly verb: 'unstandby' }
  /** Forgets the failures of groups on this node. If the stop of a group had failed, its status is checked again. */
  | { readonly verb: 'clear'; readonly group?: GroupName }
  /** A dead node counts as fenced on this node, because an operator has checked that it is off. */
  | { readonly verb: 'fence-confirm'; readonly node: NodeId; readonly reason: string }
  /** No node runs that group until `start`. */
  | { readonly verb: 'stop'; readonly group: GroupName; readonly reason?: string }
  | { readonly verb: 'start'; readonly group: GroupName; readonly reason?: string }
  | SuspensionOrder

/** Orders that suspend fail-over (`disarm`) or the management of groups (`maintenance`) on all nodes, or end that early. */
export type SuspensionOrder =
  /** No node takes over from a silent node, and a node that is cut off keeps its groups. */
  | { readonly verb: 'disarm'; readonly forMs: number; readonly reason?: string }
  /** Ends `disarm`. With `accept`, groups may be taken at once even from a silent node that still relies on `disarm`. */
  | { readonly verb: 'arm'; readonly accept?: Extract<Risk, 'two-holders'>; readonly reason?: string }
  /** Tandem does not start, stop or move `group` for `forMs`. Without `group`, this applies to all groups. */
  | {
      readonly verb: 'maintenance-on'
      readonly group?: GroupName
      readonly forMs: number
      readonly reason?: string
    }
  | { readonly verb: 'maintenance-off'; readonly group?: GroupName }

/** The current `tandem disarm` or `tandem maintenance` order, with details that this node stores and does not report. */
export interface OwnSuspension extends Suspension {
  /**
   * The latest planned end of all earlier `disarm` and `maintenance` orders. An unreachable node may still rely on such an order.
   * So no node takes its groups before this time, unless it has confirmed the newest order.
   */
  readonly boundEndMs: number
  /**
   * For each other node: the `disarm` or `maintenance` order that it reported last, with end times by the clock of this node. After
   * a restart, this node relies on the saved entry until it hears that node again.
   */
  readonly peerPledges: readonly { readonly node: NodeId; readonly reported: Suspension }[]
}

/** Whether operators have stopped a group. The reason is known on the node where the order was given. */
export interface OperatorStop {
  readonly count: number
  readonly why?: string
}

/** The saved form of the failures of a group on this node. It names the resources, because new files may change their order. */
export interface GroupFailures {
  readonly failed: string | undefined
  /** Why a stop failed. Then the group starts on no node until an operator has checked it. */
  readonly blocked: string | undefined
  readonly givenUp: string | undefined
  /** `atMs` is a time of this node's monotonic clock. */
  readonly failures: readonly { readonly resource: string; readonly atMs: number }[]
  readonly retry?: Retry | undefined
}

/**
 * The settings in ha.cf of this node, as the other nodes know them. After a change of ha.cf, these are the old values until the
 * other nodes have received the new ones; see `changedFiles.ts`.
 */
export interface Known extends FormerTimes {
  /** ha.cf listed ping nodes. */
  readonly pings: boolean
  /** With these settings, this node may have pledged to start no groups (flag `startsNothing`). */
  readonly mayPledge: boolean
  readonly splitPolicy: SplitPolicy
  /** The other node of a pair. After a third node is added, this stays set until the other node has the new ha.cf too. */
  readonly partner?: string | undefined
}

/** The saved form of an `Inability` that has moved a group away. Without `cause`, the ban is over, but prolongs the next one. */
export interface Ban {
  readonly group: GroupName
  readonly moves: number
  readonly leftAtMs: number
  readonly cause?: InabilityCause
  readonly untilMs?: number
}

/** An operator has declared that a node is gone; see `lostNodes.ts`. */
export interface Lost {
  /** When, by the monotonic clock. */
  readonly sinceMs: number
  readonly reason: string
  /** The node counts as a vote for this one. */
  readonly votes: boolean
}

export interface KeptRecord extends DataRecord {
  /** A second host has saved the record too, or an operator has ordered it. */
  readonly isSafe: boolean
}

/** The records of who has the data; see `records.ts`. */
export interface Records {
  /** The two nodes that they are about. */
  readonly pair: readonly NodeId[]
  /** False until this host has learned the records from both others. */
  readonly isWhole: boolean
  readonly list: readonly KeptRecord[]
}

/** See `counters.ts`. */
export interface Counters {
  /** The host that has counted them. */
  readonly self: NodeId
  readonly list: readonly Counter[]
}

/** The state that must be on disk before it takes effect. */
export interface Saved {
  /** The settings of this node that its peers know. Undefined until one of them has received a heartbeat. */
  readonly known?: Known
  /** This node may number its moves of groups up to this number. For a higher one, it must first save a new limit. */
  readonly epochCeiling: number
  readonly standby: boolean
  /** Groups with their newest data on this node: it ran them while the other node of the pair was dead or shut down. */
  readonly newestData: readonly GroupName[]
  /** Groups with the word `data=none` on all nodes, as far as this node has last heard. Missing: none. */
  readonly noData?: readonly GroupName[]
  /** The dirty flags: groups that the other node of the pair may run without a record; see `dirtyFlags.ts`. Missing: none. */
  readonly dirty?: readonly GroupName[]
  /** For each group that an operator has ever stopped: how many `tandem stop` and `tandem start` orders it has had. */
  readonly operatorStops: ReadonlyMap<GroupName, OperatorStop>
  /** Failures since the last reboot. The daemon drops older ones. */
  readonly failures: ReadonlyMap<GroupName, GroupFailures>
  /** For each group of this node: the move that brought it here. Saved only while no other node is up, and void after a reboot. */
  readonly moves: ReadonlyMap<GroupName, Assignment>
  /** Nodes that this node has pledged not to call dead; see `pledges.ts`. Missing: none. */
  readonly pledgedTo?: readonly NodeId[]
  /** Peers that have pledged not to call this node dead. Void after a reboot. Missing: none. */
  readonly pledgedBy?: readonly NodeId[] | undefined
  /** Void after a reboot. Missing: none. */
  readonly bans?: readonly Ban[] | undefined
  /** Only with a witness. */
  readonly records?: Records | undefined
  /** Only in a pair. */
  readonly counters?: Counters | undefined
  /** Missing: none. */
  readonly copies?: readonly CopyState[] | undefined
  /** Missing: none. A change alone causes no save. */
  readonly ages?: readonly CopyAge[] | undefined
  /** Void after a reboot. Missing: none. */
  readonly lost?: ReadonlyMap<NodeId, Lost> | undefined
  /** The release of each peer when it was last heard; see `releases.ts`. Missing: 0.5.0 or earlier. */
  readonly releases?: readonly { readonly node: NodeId; readonly release: number }[] | undefined
  /** The current `disarm` or `maintenance` order. Its end times are monotonic times, which the daemon converts after a reboot. */
  readonly suspension?: OwnSuspension
}

/**
 * The result of probing a silent node on the service network. answered: an address of its groups answers, or cannot be probed.
 * alive: no such address answers, but its host does, or cannot be probed. silent: no answer at all. unable: no probe could be made.
 */
export type AskOutcome = 'answered' | 'alive' | 'silent' | 'unable'

/** What a node has found when it asked the addresses of a group that another node runs. */
export interface AddressAnswers {
  /** All addresses that it can ask have answered at some time. So they can be asked on this network. */
  readonly answered: boolean
  /** Set while one of them is silent: the move that brought the group to the node which does not answer. */
  readonly silentIn?: Epoch | undefined
}

export type Event =
  | { readonly type: 'tick' }
  /**
   * The heartbeat process has read all its sockets. It reports that at least once per keepalive. `atMs`: when it had read them;
   * `lateMs`: how much later than planned it woke up.
   */
  // A read mark. The lines between the daemons of all releases call it so.
  | { readonly type: 'readMark'; readonly atMs: number; readonly lateMs: number }
  | { readonly type: 'heard'; readonly heard: Heard }
  /** Heartbeats of `peer` arrive, but show that `peer` does not hear this node. `nodes`: the nodes in the ha.cf of `peer`. */
  | { readonly type: 'unproven'; readonly peer: NodeId; readonly atMs: number; readonly nodes: readonly NodeId[] }
  /** Another machine sends heartbeats under the name of this node, and has been running for longer than this node. */
  | { readonly type: 'twin'; readonly atMs: number }
  /** A heartbeat of the peer is correctly signed, but of a version that this node cannot read. */
  | { readonly type: 'unreadable'; readonly peer: NodeId; readonly atMs: number }
  /** Whether heartbeats arrive that are not signed with a key of this node. */
  | { readonly type: 'wrong-key'; readonly is: boolean }
  | { readonly type: 'link'; readonly peer: NodeId; readonly link: LinkName; readonly up: boolean }
  | { readonly type: 'done'; readonly job: number; readonly outcome: Outcome }
  /** `wallMs`: the wall clock at this moment. */
  | { readonly type: 'saved'; readonly saved: Saved; readonly wallMs?: number }
  | { readonly type: 'not-saved'; readonly why: string }
  | { readonly type: 'fenced'; readonly node: NodeId }
  /**
   * The heartbeats of `node` are late, and its power switch reports that it is off. `askedAtMs`: when the switch was asked. `boot`:
   * the boot ID in the last heartbeat that `node` sent before then.
   */
  | { readonly type: 'off'; readonly node: NodeId; readonly boot: string; readonly askedAtMs: number }
  /** The ping node `name` has answered a probe. `atMs`: when that probe was sent. */
  | { readonly type: 'ping'; readonly name: string; readonly atMs: number }
  /**
   * An interface with addresses of these groups has lost its carrier, or has it again. Until the first event, every interface
   * counts as connected.
   */
  | { readonly type: 'carrier'; readonly device: string; readonly up: boolean; readonly groups: readonly GroupName[] }
  /** The result of probing a silent node. `atMs`: when the probe began. `by`: what answered, or why no probe could be made. */
  | {
      readonly type: 'asked'
      readonly node: NodeId
      readonly atMs: number
      /** When the probe ended, if the manager was delayed and may have learnt of that later. */
      readonly endedAtMs?: number
      /** `unable`: the probes could not be sent, so nothing is known. `silent`: they were sent, and not answered. */
      readonly outcome: AskOutcome
      readonly by?: string
    }
  /** A status check found resource number `at` of a running group stopped or broken. */
  | {
      readonly type: 'resource-failed'
      readonly group: GroupName
      readonly at: number
      readonly why: string
      readonly isFinal?: true
    }
  /** A check found a resource of the group running here, although this node does not run the group. */
  | { readonly type: 'stray-copy'; readonly group: GroupName }
  /** The result of a check whether the group could start on this node. `is`: true if it could not, false if it could or runs. */
  | { readonly type: 'unready'; readonly group: GroupName; readonly is: boolean }
  /** Another fact that the daemon measures for the group, such as that its copy of the data is outdated. */
  | { readonly type: Exclude<GroupFlag, 'unready' | 'lapsed'>; readonly group: GroupName; readonly is: boolean }
  | ({ readonly type: 'sync-report'; readonly group: GroupName } & SyncReport)
  | {
      readonly type: 'copy'
      readonly resource: string
      readonly is: CopyCondition
      readonly isFed?: boolean | undefined
    }
  /** The agent no longer vouches for its last sync report. */
  | { readonly type: 'no-sync-report'; readonly group: GroupName }
  /**
   * The verdict of the `healthy::` checks of the group on this node. `why`: the check that fails, and what it found; undefined: all
   * pass. A new core knows no verdict, and needs the first one soon: it may put off the start of the group until then.
   */
  | {
      readonly type: 'health'
      readonly group: GroupName
      readonly why: string | undefined
      /** A check that does not count as failing has just failed, fewer than `fall` times, or has no verdict yet. */
      readonly undecided?: boolean
      /** All count as passing, but one has not yet passed `rise` times in a row. */
      readonly rising?: boolean
      /** The resources of all checks that fail, and the longest of their intervals. */
      readonly failing?: { readonly names: readonly string[]; readonly everyMs: number }
    }
  /** Whether a running group lacks one of its addresses, because this node did not renew it in time or an operator removed it. */
  | { readonly type: 'lapsed'; readonly group: GroupName; readonly is: boolean; readonly isExpired?: boolean }
  | ({ readonly type: 'answers'; readonly group: GroupName } & AddressAnswers)
  | { readonly type: 'found'; readonly group: GroupName; readonly flag: AddressFlag; readonly is: boolean }
  /**
   * What this node has seen on the wire of the requests for the addresses of a group that runs here. ignored: they arrive, and no
   * answer leaves. unasked: none arrives.
   */
  | { readonly type: 'looked'; readonly group: GroupName; readonly found: 'answered' | 'ignored' | 'unasked' }
  /** All flags that the daemon measures, such as `lowDisk`. */
  | { readonly type: 'flags'; readonly flags: readonly NodeFlag[] }
  /** `held`: whether another machine answers for an address of this group, which runs here. */
  | { readonly type: 'duplicate-address'; readonly group: GroupName; readonly held: boolean }
  | { readonly type: 'order'; readonly id: number; readonly order: Order }
  /**
   * The new configuration files need the stop of some resources of this group. The daemon stops these resources itself, and no
   * other job of the group is started until that is done.
   */
  | { readonly type: 'removing'; readonly group: GroupName }
  /** The new line of this group stays in force, whether it runs or not. */
  | { readonly type: 'trial-over'; readonly group: GroupName; readonly staysHere?: boolean }
  | { readonly type: 'leave' }

export type OrderAnswer =
  | {
      readonly ok: true
      /** The groups that will move. */
      readonly groups: readonly GroupName[]
      /** What to print if nothing moves. */
      readonly text?: string
      /** What to print after the result. */
      readonly warning?: string
    }
  | { readonly ok: false; readonly why: string }

export type Effect =
  /** The heartbeat process sends this report at once, and then in each heartbeat. */
  | { readonly type: 'publish'; readonly report: Report }
  | { readonly type: 'run'; readonly job: Job }
  /**
   * Renew the service addresses of this node, so that the kernel keeps them until `untilMs` and no longer. Add an expired address
   * again only if its group is in `restore`. The other groups are being stopped, or might run on another node.
   */
  | {
      readonly type: 'hold'
      readonly untilMs: number
      readonly restore: readonly GroupName[] // computed each time it is read
      /** Groups in maintenance. An operator may be changing their addresses, so only one whose lease has ended is added again. */
      readonly untouched: readonly GroupName[]
      /** Groups in maintenance. This node may keep their addresses until this later time. */
      readonly longer?: { readonly untilMs: number; readonly groups: readonly GroupName[] }
    }
  /** Announce the addresses of this group to the network again, because another machine may have announced them last. */
  | { readonly type: 'announce'; readonly group: GroupName }
  /** `isRoutine`: only the counters have changed. Nothing waits for that, so a busy disk may take its time. */
  | { readonly type: 'save'; readonly saved: Saved; readonly isRoutine?: true }
  /**
   * Switch off a silent node. If it still has power, wait for `holdOffMs` first, so that two nodes do not switch each other off at
   * the same time. If `holdOffMs` is infinite, only ask the power switch whether the node is off. `shortMs`: the length of the
   * turn that then begins, if it is a short one.
   */
  | { readonly type: 'fence'; readonly node: NodeId; readonly holdOffMs: number; readonly shortMs?: number }
  /**
   * Ask on the service network whether that node is alive, and whether any machine holds the addresses of these groups. For the
   * groups in `released`, the addresses on interfaces with carrier are enough.
   */
  | {
      readonly type: 'ask'
      readonly node: NodeId
      readonly groups: readonly GroupName[]
      readonly released: readonly GroupName[]
    }
  /** Check whether another machine answers for an address of these groups, which run here. */
  | { readonly type: 'watch'; readonly groups: readonly GroupName[] }
  | { readonly type: 'answer'; readonly id: number; readonly answer: OrderAnswer }
  | { readonly type: 'note'; readonly note: Note }
  /** Everything is stopped and the other nodes know it: the daemon may end. */
  | { readonly type: 'exit' }

export interface ClusterConfig extends ClusterPolicy {
  readonly self: NodeId
  /** Sorted by code point, this node included. */
  readonly nodes: readonly NodeId[]
  /** The third node beside a pair: it votes and runs no groups. On the witness itself, `groups` is empty. */
  readonly witness?: NodeId | undefined
  /** The `configDigest` of a witness that lacks the `fence` lines, and nothing else. */
  readonly witnessDigest?: number | undefined
  readonly groups: readonly Group[]
  /** The least wait before a group returns to its home, if that is longer than deadtime. */
  readonly failbackDelayMs?: number | undefined
  /** See `loneStart.ts`. */
  readonly loneStart?: boolean | undefined
  readonly fencing: boolean
  /** Only for two nodes with fencing: the short turn that ha.cf states. */
  readonly fenceTurnMs?: number | undefined
  /** False: a group with data is never taken over from a silent node that has not been fenced. */
  readonly unfencedTakeover?: boolean
  /**
   * Names of the ping nodes and ping groups: hosts outside the cluster, such as the gateway. With two nodes, they show which node
   * is cut off.
   */
  readonly pings: readonly string[]
  readonly configDigest: number
  readonly groupsDigest: number
  /**
   * This node uses an older copy of its configuration files, because the current ones have errors. It starts only groups that no
   * other node can run.
   */
  readonly oldFiles?: boolean
  /** The groups that ran here until their lines were changed just now; see `trial` in `Run`. */
  readonly onTrial?: Trials | undefined
  /** Only at a reload; see `staysUnbroken`. */
  readonly wasUnbroken?: boolean | undefined
}

export type Trials = ReadonlyMap<GroupName, Trial>
