/** The types that all parts share. */
import type { AdviceStep } from './advice.ts'
import type { Reason } from './reasons.ts'

declare const brand: unique symbol
type Brand<T, Name extends string> = T & { readonly [brand]: Name }

/** The name of a node as printed by `uname -n`, in lower case. */
export type NodeId = Brand<string, 'NodeId'>
/** The name of a group, which is one line of haresources: `web` if it has `name=web`, otherwise its first resource as written. */
export type GroupName = Brand<string, 'GroupName'>
/** A heartbeat link, as in `bcast eth0`; unique within a node. */
export type LinkName = Brand<string, 'LinkName'>

/** The size limits of a cluster. A heartbeat has no room for more. */
export const mostNodes = 16
export const mostGroups = 100

/** The new state, and the effects that the caller has to carry out. */
export type Next<State, Out> = readonly [State, readonly Out[]]

/**
 * Times from ha.cf, in milliseconds. keepalive: the interval between heartbeats. A silent node counts as late after warntime, and
 * as dead after deadtime. For a node that this node has not heard since its own start, initdead replaces deadtime.
 */
export interface Timing {
  readonly keepaliveMs: number
  readonly warntimeMs: number
  readonly deadtimeMs: number
  readonly initdeadMs: number
  /** Set if these times need the exact lease, and nftables works on this host. It may differ between the nodes. */
  readonly exactLease?: true
}

/** The settings of ha.cf that reach the core, the model and the simulated hosts as they are. */
export interface ClusterPolicy {
  readonly timing: Timing
  readonly autoFailback: boolean
  /** What one of two nodes does when it no longer hears the other. Three nodes and more decide by quorum. */
  readonly splitPolicy: SplitPolicy
  /** A ping node that has not answered for this long counts as dead. */
  readonly deadpingMs: number
  /** Whether a node that reaches fewer ping nodes than another node hands over its groups to that node. */
  readonly ipfail: boolean
  /**
   * Set if the cluster has two nodes and fence lines, and ha.cf lists the nodes against the alphabetical order. After a network
   * split, the order in ha.cf can decide which node fences the other first.
   */
  readonly reversed?: true
}

/** How many failures of a running resource Tandem tolerates. These limits must be equal on all nodes. */
export interface FailureLimits {
  /** How often a resource is restarted on one node before its group moves. */
  readonly retries: number
  /** How often a group moves because of failures before it waits for an operator. */
  readonly failoverLimit: number
  /** Failures older than this do not count. */
  readonly forgetAfterMs: number
  /** agents.ini has a line for `failover_limit`. Only then does the limit also end the new attempts of `core/retries.ts`. */
  readonly isLimitWritten?: true
}

/** What this node remembers for new attempts at a group that failed here, or could not be stopped. It is saved as it is. */
export interface Retry {
  /** The attempts since the group last ran for some time. */
  readonly attempts: number
  /** When the pause before the next attempt ends. All times are of the monotonic clock. */
  readonly dueAtMs?: number | undefined
  readonly failedAtMs?: number | undefined
  /** Since when the group runs again, on any node. */
  readonly wellAtMs?: number | undefined
  /** The name of the resource whose start failed, and of the one whose stop failed. */
  readonly startOf?: string | undefined
  readonly stopOf?: string | undefined
  /** The failed start was killed at its time limit. */
  readonly killed?: boolean | undefined
  /** A readiness check or a health check has found that the cause of the failure is gone. */
  readonly repaired?: boolean | undefined
  /** The node that had the storage of the group last, if the start failed here before it reached the storage. */
  readonly returnTo?: string | undefined
}

/** One word of a haresources line: an agent and its arguments. */
export interface Resource {
  /** As written, e.g. `IPaddr2::10.0.0.9/24/eth0`. */
  readonly name: string
  readonly agent: string
  readonly args: readonly string[]
  /**
   * True for a service address. It has a lease: the kernel removes it unless this node renews it in time. Addresses that follow
   * each other in a haresources line are started as one job.
   */
  readonly address: boolean
  /** From agents.ini; missing: the defaults. */
  readonly failureLimits?: FailureLimits
  /** What the built-in agents say about it. The parser copies that here, because the pure parts cannot ask an agent. */
  readonly facts?: ResourceFacts
}

export interface ResourceFacts {
  /** Two nodes that run the resource at once destroy its data. Ask `isStorage`, which also knows scripts and OCF agents. */
  readonly holdsData?: true
  /** A failure is noticed at once, and not at the next check. */
  readonly noticesAtOnce?: true
  /** The resource is a device that copies its writes to the other nodes. */
  readonly replicates?: true
  /** The resource is a replicated database. It has its own objections to a copy that may be old. */
  readonly isDatabase?: true
  /** The commits of the database wait for its only replica. Set once agents.ini has been read. */
  readonly waitsForReplica?: true
  /** The name of something under the resource that may itself keep two nodes from writing. */
  readonly guard?: string
  /** A script or unit of the user has the name of the built-in agent `healthy` or `notify`, and is used in its place. */
  readonly isReplaced?: true
}

/** The name of the agent, without `ocf::PROVIDER:`. */
export const typeOf = ({ agent, args }: Pick<Resource, 'agent' | 'args'>): string =>
  agent === 'ocf' ? (args[0]?.split(':').at(-1) ?? '') : agent

/** `healthy::NAME`: a check that runs on every node all the time. It starts and stops nothing. */
export const isHealthCheck = ({ agent, facts }: Pick<Resource, 'agent' | 'facts'>): boolean =>
  agent === 'healthy' && !facts?.isReplaced

/** `notify::NAME`: commands that a node calls when its state for the group changes. It starts and stops nothing. */
export const isHook = ({ agent, facts }: Pick<Resource, 'agent' | 'facts'>): boolean =>
  agent === 'notify' && !facts?.isReplaced

/** Such a resource is the same on all nodes, so a group needs no more care for having it. */
export const holdsNothing = (resource: Pick<Resource, 'agent' | 'facts'>): boolean =>
  isHealthCheck(resource) || isHook(resource)

/** A service may use those before it in its line. Addresses, checks and hooks can come and go beside it. */
export const isService = (resource: Resource): boolean => !resource.address && !holdsNothing(resource)

/** Resources that run together on one node; started from left to right, stopped from right to left. */
export interface Group {
  readonly name: GroupName
  /** Every node that may run the group, in the order of preference. The first one is the home of the group. */
  readonly homes: readonly NodeId[]
  readonly resources: readonly Resource[]
  /** Its line in haresources has the word `data=none`. */
  readonly noData?: true
  /** Nothing keeps two nodes from writing to its storage, and ha.cf makes no choice. So only an operator takes it from a silent node. */
  readonly unprotected?: true
  /** All groups that mount a device of this one, itself included. The first leads the others: see `core/sharedDevices.ts`. */
  readonly sharesDevice?: readonly GroupName[]
}

/** The number of a move of a group. Epochs are compared by counter, then by `minter`, the node that decided the move. */
export interface Epoch {
  readonly counter: number
  readonly minter: NodeId
}

/** Which node should run a group. If nodes know different assignments, all adopt the newest one: that with the highest epoch. */
export interface Assignment {
  readonly owner: NodeId
  readonly epoch: Epoch
  /** A move by an operator stays in effect until the owner dies or an operator moves the group again. */
  readonly by: 'policy' | 'operator'
  readonly because: Reason
}

/**
 * The state of a group on one node, as that node reports it. In all states but `stopped`, the group may run there. Heartbeats
 * contain the index of the state in this list, so keep the order.
 */
export const claimStates = ['stopped', 'starting', 'running', 'stopping', 'unknown', 'blocked', 'stuck'] as const
export type ClaimState = (typeof claimStates)[number]

/** What a node has found out about the addresses of a group. No decision depends on these flags; `tandem status` shows them. */
export const addressFlags = [
  /** All addresses that this node can ask answer it now. */
  'confirmed',
  /** One of them should answer it, and never has on the present owner. */
  'neverAnswered',
  /** An operator has said here that this is meant so. */
  'acknowledged',
  /** The group runs here, and another host answers for one of its addresses too. */
  'stranger',
  /** Another program keeps changing one of them here, and Tandem keeps repairing that. */
  'repairs',
  /** The default route leaves by another interface than that of an address, and `rp_filter` allows that, or forbids it. */
  'looseFilter',
  'strictFilter',
] as const
export type AddressFlag = (typeof addressFlags)[number]

/** Flags of a group on a node: one bit each in a heartbeat, in this order. Add new ones at the end; older nodes ignore them. */
export const claimFlags = [
  /** The group failed to start here, or one of its resources failed too often. This node takes it only as a last resort. */
  'failed',
  /**
   * A network interface for the addresses of the group has no carrier on this node, so clients could not reach the group here.
   */
  'noCarrier',
  /** Both nodes of a pair were off, and this node ran the group last, so it has the newest data. Cleared once the group starts. */
  'newest',
  /** The group does not run here, and a readiness check found that it could not start here. */
  'unready',
  /** The copy of the group's data on this node is outdated, so DRBD refuses to make it writable. Or it is invalid. */
  'outdated',
  /** A `healthy::` check of the group fails on this node. */
  'sick',
  /** All `healthy::` checks of the group pass on this node. With neither flag there is no result yet, or the node runs no checks. */
  'healthy',
  /** haresources of this node has the word `data=none` for the group. */
  'noData',
  /** A check that does not count as failing may do so soon. Its latest run has failed, or it has no verdict yet. */
  'undecided',
  /** The node is healthy, but a check has not yet passed `rise` times in a row, as after a start of the node. */
  'rising',
  /** When this node was waiting, all addresses of the group that it can ask have answered it. */
  'answered',
  /** One of them is silent now, although the owner runs the group. */
  'unanswered',
  /** This node has found that it cannot keep the addresses answering, now or when it last had the group (a ban). */
  'unableToServe',
  /** The dirty flag: the other node of the pair may run the group, or have run it, without a record; see `core/dirtyFlags.ts`. */
  'dirty',
  /** That dirty flag is on disk. */
  'dirtySaved',
  /** The manager of this node has seen the group run. Reported only where a dirty flag makes that matter. */
  'recalls',
  /** By what this node sees of the copies of the data, no other copy could take over from the one in use. */
  'noSuccessor',
  /** The group runs here, but its disk is frozen, so its programs hang. */
  'frozen',
  ...addressFlags,
  /** The group has data, and the manager has not yet checked whether it could start here. */
  'lacksReadinessCheck',
  /** The group is `unprotected` on this node, so the node does not take it from a silent one. 0.5.0 never says so. */
  'unprotected',
  /** The service keeps its data on the own disk of another node; see `core/localData.ts`. */
  'lacksData',
  /** This node lacks a package, a file or an account that the group has where it runs, or has other settings. */
  'lacksParts',
] as const
/** The flags that tell what a node knows about the copies of the data. */
export type CopyFlag = 'outdated' | 'noSuccessor' | 'frozen' | 'noDiskQuorum'
/** The claim flags that the daemon measures, and that speak against its node in `core/fitness.ts`. A forecast begins with them. */
export const fitnessFlags = ['unready', 'outdated', 'lacksData', 'lacksParts'] as const
/**
 * The daemon tells the core each of these with an event of that name. noDiskQuorum: the replicated disk lacks a quorum of its own here;
 * only advice depends on it. lapsed: the group runs here without one of its addresses.
 */
export const groupFlags = [...fitnessFlags, 'noSuccessor', 'frozen', 'noDiskQuorum', 'lapsed'] as const
export type GroupFlag = (typeof groupFlags)[number]
export type ClaimFlags = Readonly<Record<(typeof claimFlags)[number], boolean>>

export interface Claim extends ClaimFlags {
  readonly assignment: Assignment
  readonly state: ClaimState
  /**
   * How many `tandem stop` and `tandem start` orders a group has had. They alternate, so an odd number means that the group must stay
   * stopped. If nodes know different numbers, all adopt the highest. A move of the group does not change the number.
   */
  readonly stopOrders: number
  /** A hash of the resources of the group. Reported only while the configuration files of the nodes differ. */
  readonly contents?: number | undefined
  /**
   * Which `healthy::` checks fail there: one bit each, in the order of the line. Missing if none fails, or if the group has only one
   * check or more than `mostNamedChecks`.
   */
  readonly failing?: number | undefined
}

export const mostNamedChecks = 14

/**
 * What operators have suspended for a limited time: all fail-over (`tandem disarm`), or everything that Tandem does to some
 * groups (`tandem maintenance`). Each change gets a higher epoch, which the nodes confirm to each other.
 */
export interface Suspension {
  readonly epoch: Epoch
  /**
   * End times by the clock of this node; 0: not suspended. Heartbeats contain the remaining milliseconds instead, because the
   * nodes have different clocks.
   */
  readonly disarmedEndMs: number
  /** The latest end of a maintenance. Without `details`, it is the end for all `groups`. */
  readonly maintainedEndMs: number
  readonly groups: readonly GroupName[]
  /** May be missing; see `release05.ts`. */
  readonly details?: SuspensionDetails | undefined
  /** The ends may be far off: the node has booted and reckoned them by its wall clock, or has them from a heartbeat of unknown age. */
  readonly isGuess?: boolean | undefined
  /** The `why` of `tandem disarm`, and of the maintenance that ends last. */
  readonly disarmedWhy?: string | undefined
  readonly maintainedWhy?: string | undefined
}

export interface SuspensionDetails {
  /** No two of them have a group in common. */
  readonly orders: readonly SuspendingOrder[]
  /** For each node, its highest epoch that has gone into this suspension. An order up to that epoch that is missing has ended. */
  readonly seen: readonly Epoch[]
}

/** One `tandem disarm` or `tandem maintenance on`. */
export interface SuspendingOrder {
  /** Its `minter` is the node on which it was typed. */
  readonly epoch: Epoch
  readonly endMs: number
  /** The groups to which it still applies. None: it is `tandem disarm`. */
  readonly groups: readonly GroupName[]
  /** The text of `--reason`. It is not sent. */
  readonly why?: string | undefined
}

/** Who has every confirmed write of a group, as one host has saved it; see `core/records.ts`. */
export interface DataRecord {
  /** A hash of the name of the replicated resource. */
  readonly id: number
  /** The highest ballot that this host knows of. It confirms no record with a lower one. */
  readonly highestBallot: Epoch
  /** The ballot of the record. Its counter is 0 while there is none yet. */
  readonly ballot: Epoch
  /** The only node that surely has every confirmed write; undefined: both have. */
  readonly only?: NodeId | undefined
}

export interface ToldRecord extends DataRecord {
  /** The sender is that only node, and its agent has found that the partner has every write again. */
  readonly isInSync: boolean
}

/** How far a host has counted together with one peer; see `core/counters.ts`. */
export interface Counter {
  readonly node: NodeId
  readonly count: number
}

/** Heartbeats contain the index of a word in these three lists, so keep their order. Each has room for three. */
export const invalidities = ['restored', 'no-state', 'given-up'] as const
export const surpluses = ['perhaps', 'served'] as const
export const copyOrders = ['open', 'gives-up'] as const
export type Invalidity = (typeof invalidities)[number]

/** What a node has saved about its copy of one replicated resource; see `core/copies.ts`. */
export interface CopyState {
  /** A hash of the name of the resource. */
  readonly id: number
  readonly invalid?: Invalidity | undefined
  /**
   * Whether it may have confirmed writes that the partner lacks. perhaps: nothing is known. served: the group was started on it before
   * the partner was heard.
   */
  readonly surplus?: (typeof surpluses)[number] | undefined
  /** The number of the latest order that has chosen one of the two copies. */
  readonly choice?: Epoch | undefined
  /** That order was for this node, and the partner has not saved it yet. gives-up: it makes the copy of the partner invalid. */
  readonly order?: (typeof copyOrders)[number] | undefined
  /** That order was for this node, and has ended before this copy had served. So it gives nothing up. */
  readonly isVoid?: true | undefined
  /** The copy is invalid only by that order. */
  readonly mayReturn?: true | undefined
  /** The number of its last start before the partner was heard, and the last such number of the partner. */
  readonly loneStart?: number | undefined
  readonly partnersLoneStart?: number | undefined
  /** It has got nothing since this count with the partner. That is saved only for a restored copy. */
  readonly idleSince?: number | undefined
}

/** How new a copy is; see `core/copyAges.ts`. */
export interface CopyAge {
  readonly id: number
  /** The last count with the partner at which it had every confirmed write. */
  readonly completeAt?: number | undefined
  /** When it could last get a write, in seconds since 1970. */
  readonly fedAtS?: number | undefined
}

/** What heartbeats tell of a copy from `release06` on, beside `isVoid`. They contain the index of a name, so keep the order. */
export const copyNumbers = ['completeAt', 'fedAtS', 'idleSince', 'loneStart', 'partnersLoneStart'] as const

export interface ToldCopy extends Omit<CopyState, 'mayReturn'>, CopyAge {
  readonly isSaved: boolean
  /** The copy is empty or half made, so that not even an order lets it serve. */
  readonly isPartial: boolean
}

/**
 * What an agent has found of its own copy. empty: nothing of the former data can pass for valid, and only a full copy can follow.
 * copied: it has just got such a copy. partial: it cannot serve now, as during any resync. restored: its data have gone
 * back in time, although the host has not. whole: none of these.
 */
export type CopyCondition = 'empty' | 'copied' | 'partial' | 'restored' | 'whole'

/**
 * What an agent reports about the copies of a group. alone: the request to write alone; this node confirms writes without its partner,
 * or waits to do so. in-sync: writes wait for the partner, and it has all of them. `atMs`: when the in-sync check began.
 */
export interface SyncReport {
  readonly is: 'alone' | 'in-sync'
  readonly atMs: number
}

/** The answer to an agent or to DRBD's handler. `unrecorded`: the group has no record, so the state of the partner decides. */
export type AloneAnswer =
  { readonly is: 'allowed' | 'unrecorded' } | { readonly is: 'pending' | 'refused'; readonly why: string }

/** Flags of a node: one bit each in a heartbeat, in this order, at most 31. Add new ones at the end; older nodes ignore them. */
export const nodeFlags = [
  /** An operator has ordered that the node takes no groups. */
  'standby',
  /** The node is shutting down: it takes no groups, and gives its own groups to other nodes. */
  'leaving',
  /** The node has stopped everything and was shut down. */
  'left',
  /** The node cannot write its state folder, so it takes no groups from a node that may be alive. */
  'unwritable',
  /**
   * The node may be cut off, and pledges to start none of its stopped groups for at least a deadtime after this report. If the
   * network fails in one direction only, the peer still receives this pledge. It then knows that its groups will not be taken
   * over, and keeps them running.
   */
  'startsNothing',
  /**
   * The node uses an older copy of its configuration files, because the current ones have errors. It starts only groups that no
   * other node can run.
   */
  'oldFiles',
  /** The disk with the state folder of the node is nearly full. */
  'lowDisk',
  /** Less than 5 % of the memory of the node is available. */
  'lowMemory',
  /** ha.cf of the node has `fence` lines: it takes groups from a silent node only when that node is off. */
  'fences',
  /**
   * The ha.cf of some peer lacks nodes that the sender knows, so that peer ignores their reports. The sender confirms for it that
   * those nodes run only groups that are assigned to them.
   */
  'unlistedSettled',
  /** The node has a writable DRBD copy that is not connected to the other copy. */
  'unreplicated',
  /** The ha.cf of the node lists the two nodes in reverse alphabetical order. The order decides which one fences first. */
  'reversed',
  /** The node has not finished its first rehearsal of a take-over. This and the next three flags serve only `tandem status`. */
  'rehearsing',
  /** By its rehearsal, the node could not find out that its peer is dead. */
  'noTakeover',
  /** By its rehearsal, the node could check only the service addresses of its peer, so it would take only groups of addresses. */
  'takesOnlyAddresses',
  /** In its rehearsal, the living peer did not answer. So the node would take the groups if only the heartbeats failed. */
  'missesPeer',
  /** Always set; see `release05.ts`. */
  'readsPeerRequests',
  /** The node has heard that its peer states the same `fenceTurnMs`. */
  'sharesTurn',
  /** The ping nodes answer the node too seldom for its times. It also has the flag `noTakeover`. */
  'poorPings',
  /** Beside `unwritable`: the node asks for dirty flags, to take over as the last one; see `core/dirtyFlags.ts`. */
  'asksDirtyFlag',
  /** Always set; see `release05.ts`. */
  'longGrace',
  /** The node has a pledge not to call a peer dead that `pledgedTo` does not list: it is not saved yet, or is being withdrawn. */
  'hiddenPledge',
  /** The node has a witness or is one, and so keeps records of who has the data; see `core/records.ts`. */
  'keepsRecords',
  /** It has lost its records, or never had any, and has not yet learned them from both other hosts. */
  'lacksRecords',
  /** The node has saved, or is about to save, that a peer will not call it dead. Until it has removed that, the pledge must hold. */
  'reliesOnPledge',
  /** The node belongs to a pair, and its heartbeats have `counters`, or will in a moment. */
  'hasCounters',
  /** Always set; see `release05.ts`. */
  'ranksByTable',
] as const
export type NodeFlag = (typeof nodeFlags)[number]
export type NodeFlags = Readonly<Record<NodeFlag, boolean>>
export const allFalse = <Flag extends string>(flags: readonly Flag[]): Readonly<Record<Flag, boolean>> =>
  Object.fromEntries(flags.map(flag => [flag, false])) as Record<Flag, boolean>
export const noNodeFlags: NodeFlags = allFalse(nodeFlags)

/** Everything that a node reports in each heartbeat. A report describes a state. It never contains a command. */
export interface Report extends NodeFlags {
  /**
   * The nodes in the ha.cf of the sender, sorted. For a node that the ha.cf of the receiver does not list, the receiver sees `#`
   * and a hash in place of the name.
   */
  readonly nodes: readonly NodeId[]
  readonly splitPolicy: SplitPolicy
  /** A hash of the settings that must be equal on all nodes (timing, auto_failback, ...). */
  readonly configDigest: number
  /** A hash of all groups. */
  readonly groupsDigest: number
  /** The short turn that ha.cf of the sender states; see `core/fenceTurn.ts`. */
  readonly fenceTurnMs?: number | undefined
  /** The release of the sender; see `release.ts`. Missing from 0.5.0. */
  readonly release?: number | undefined
  /** Peers that the sender calls dead. Peers that were shut down are among them. */
  readonly dead: ReadonlySet<NodeId>
  /** Peers from which the sender has received a pledge to start no groups. The sender may take groups that they have stopped. */
  readonly idle: ReadonlySet<NodeId>
  /** Only with a witness: the nodes that the sender has pledged not to declare dead; see `core/pledges.ts`. */
  readonly pledgedTo?: readonly NodeId[] | undefined
  /**
   * The newest `tandem disarm` or `tandem maintenance` order that the sender has saved on disk. The other nodes take this as its
   * confirmation that it obeys the order. Missing if there never was such an order.
   */
  readonly suspension?: Suspension | undefined
  /** Only with a witness: the records that the sender has saved. */
  readonly records?: readonly ToldRecord[] | undefined
  /** Only in a pair: the counters that the sender has saved, and its copies. */
  readonly counters?: readonly Counter[] | undefined
  readonly copies?: readonly ToldCopy[] | undefined
  /** How many ping nodes the sender reaches. */
  readonly pings: number
  readonly claims: ReadonlyMap<GroupName, Claim>
  /**
   * A short text in printable ASCII for the other managers, with a question or answers (`holderQuestions.ts`). The
   * core does not act on it. It is left out if the heartbeat has no room for it.
   */
  readonly peerRequest?: string | undefined
}

/** A job for the agents: resources `first` to `last` (both included) of a group. */
export interface Job {
  readonly id: number
  readonly group: GroupName
  readonly op: 'start' | 'stop' | 'probe'
  readonly first: number
  readonly last: number
  /**
   * Only for a start of addresses: until when this node may have them, by the monotonic clock. Then the kernel removes them,
   * unless this node has renewed them. Undefined: no time limit.
   */
  readonly holdUntilMs: number | undefined
  /** The daemon sets this for a stop after which the resources do not start here again. */
  readonly isLeaving?: true
}

/** What a probe (a check whether a resource runs) has found. `unknown` counts as running wherever that is safer. */
export type ProbeStatus = 'running' | 'stopped' | 'unknown'

export type Outcome =
  | {
      readonly ok: true
      /** For a probe: one status per resource. */
      readonly statuses?: readonly ProbeStatus[]
      /** For a stop: how long it waited for the service to finish its work. A node that is cut off does not wait for that. */
      readonly drainMs?: number
    }
  | {
      readonly ok: false
      /** One line: the resource and what it printed. */
      readonly why: string
      /** The steps of the advice in `why`. The core and the state file keep only `why`. */
      readonly commands?: readonly AdviceStep[]
      /** Since its boot, this node has neither started the resource nor seen it run. A start that the agent has refused is none. */
      readonly isUnstarted?: true
      /** A start was given up because tandemd is being stopped. The resource has not failed, but a part of it may run. */
      readonly isWithdrawn?: true
      /** A start was ended at its time limit. It may have been repairing the data. */
      readonly isKilled?: true
      /** A script has ended by itself, with an exit code that means a failure. */
      readonly hasExited?: true
      /** The agent refuses the start, and knows that this node had the data last. */
      readonly lastOn?: NodeId
    }

/**
 * What a node does about a silent peer if no quorum can decide, as with two nodes. take: take over, as Heartbeat does. ask:
 * first check on the service network whether the peer is alive. wait: leave it to an operator.
 */
export const splitPolicies = ['take', 'ask', 'wait'] as const
export type SplitPolicy = (typeof splitPolicies)[number]

export type Health = 'unseen' | 'up' | 'late' | 'dead'
