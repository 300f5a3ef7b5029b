/** What one node knows: of itself, of the other nodes, and of each group. */
import type { InabilityCause, Isolation, Reason } from '../common/reasons.ts'
import {
  type AddressFlag,
  type Assignment,
  addressFlags,
  allFalse,
  type Claim,
  type CopyState,
  type DataRecord,
  type Epoch,
  type Group,
  type GroupFlag,
  type GroupName,
  groupFlags,
  type NodeFlag,
  type NodeId,
  type Report,
  type SyncReport,
} from '../common/types.ts'
import { deadtimeOf, laggingAfterMs, type Membership, type Peer } from '../membership/membership.ts'
import { compareEpochs } from '../resources/epoch.ts'
import type { Run } from '../resources/run.ts'
import type {
  AddressAnswers,
  AskOutcome,
  ClusterConfig,
  Counters,
  Effect,
  Known,
  Lost,
  OperatorStop,
  OwnSuspension,
  Records,
  Risk,
  Saved,
} from './events.ts'
import type { Note } from './note.ts'

/**
 * All that this node knows about one group. The object is replaced when any of it changes. That alone makes `decide` run and the
 * claim of the group be looked at again, so a new fact needs no entry elsewhere.
 */
export interface GroupState extends Readonly<Record<GroupFlag, boolean>> {
  readonly assignment: Assignment
  readonly run: Run
  readonly operatorStop: OperatorStop
  /** It has data, and has neither run here nor had a readiness check since this manager started. The node may have been reinstalled. */
  readonly lacksReadinessCheck: boolean
  /** This node has its newest data, as far as it knows, and it has not started since. */
  readonly newest: boolean
  /** `data=none` counts, because all nodes have the word. */
  readonly noData: boolean
  /** An order is to start it here beside an invalid copy, whatever its replication thinks of that. */
  readonly chosen: boolean
  /** An order has chosen its copies here, and they have not served yet. */
  readonly undo: Undo | undefined
  readonly syncReport: SyncReport | undefined
  /** The verdict of its `healthy::` checks on this node. */
  readonly verdict: Verdict | undefined
  /** A check that fails here has just begun to pass on that peer. By this time it will pass here too, if it has one cause. */
  readonly recoveries: ReadonlyMap<NodeId, number> | undefined
  /** Its latest moves, and how its stays at home have ended. A restart or a reload forgets them. */
  readonly moveHistory: MoveHistory | undefined
  /** What this node has found as a client of its addresses; see `silentAddresses.ts`. */
  readonly answers: AddressAnswers | undefined
  readonly found: Readonly<Record<AddressFlag, boolean>>
  readonly inability: Inability | undefined
  /** This node may have to leave it to a silent peer; see `yielding.ts`. */
  readonly yielding: Yield | undefined
  /** It runs here, the peer is dead, and another machine answers for one of its addresses. */
  readonly hasDuplicate: boolean
}

/** What an order has changed. It is not saved: a new manager cannot know whether the copies have served. */
export interface Undo {
  readonly copies: readonly CopyState[]
  readonly record: DataRecord | undefined
  readonly witnessCount: number | undefined
  readonly wasPartnerHeard: boolean
}

/** What a new manager has not found out yet about a group. */
export const noFacts = {
  ...allFalse(groupFlags),
  chosen: false,
  undo: undefined,
  syncReport: undefined,
  verdict: undefined,
  recoveries: undefined,
  moveHistory: undefined,
  answers: undefined,
  found: allFalse(addressFlags),
  yielding: undefined,
  hasDuplicate: false,
} satisfies Partial<GroupState>

interface Disk {
  /** What is known to be on disk. */
  readonly saved: Saved
  /** The state that is being saved now. The write is not confirmed yet. */
  readonly asked: Saved | undefined
  readonly askedAtMs: number
  /** It has only new counters, so it holds up no other save. */
  readonly isRoutine: boolean
  readonly writable: boolean
  /** When `writable` last became false. */
  readonly failsSinceMs: number
  /** Earlier managers of this node may have used all move numbers (epoch counters) up to this one. New moves get higher ones. */
  readonly epochFloor: number
}

/** All that one node knows. `invariants.ts` lists what is always true of it. */
export interface Cluster {
  readonly config: ClusterConfig
  readonly members: Membership
  readonly outside: Outside
  readonly standing: Standing
  readonly known: Known
  /** Which ping nodes and interfaces this node can use, and how the other nodes compare. */
  readonly connectivity: Connectivity
  /** Risks that operators have accepted (`--accept-...`) for a group and a silent node. Each key is `risk/group/node/boot`. */
  readonly accepted: ReadonlySet<string>
  /** The nodes that an operator has declared gone; see `lostNodes.ts`. */
  readonly lost: ReadonlyMap<NodeId, Lost>
  readonly groups: ReadonlyMap<GroupName, GroupState>
  readonly disk: Disk
  /**
   * What operators have suspended with `tandem disarm` or `tandem maintenance`. Reported to the other nodes once it is on disk.
   */
  readonly suspension: OwnSuspension | undefined
  /**
   * Groups that may still run on a peer, because it owned them and has not reported them as stopped since. Each key is
   * `group/node`. Kept only once an operator has used `tandem disarm` or `tandem maintenance`.
   */
  readonly silentHolders: ReadonlySet<string>
  readonly standby: boolean
  /** All flags that the daemon measures, such as `lowDisk`. */
  readonly flags: ReadonlySet<NodeFlag>
  /**
   * True if both nodes of a pair were off and, by its saved state, this node was the last one running, so that it has the newest
   * data. It becomes false when the groups with data have started.
   */
  readonly ranLast: boolean
  readonly dirtyFlags: DirtyFlags
  /** Who has the data; see `records.ts`. Undefined: the cluster has no witness. */
  readonly records: Records | undefined
  /** For the id of a record: the ballot that this manager has begun, and has not used for a change yet. */
  readonly proposals: ReadonlyMap<number, { readonly ballot: Epoch; readonly atMs: number }>
  /** Whether this host has gone back in time; see `counters.ts`. Undefined: the cluster is no pair. */
  readonly counters: Counters | undefined
  /** When this host last began a round of the counters. */
  readonly roundAtMs: number
  /** The counters of all three hosts have agreed, and this node has heard its partner without a break since. */
  readonly isUnbroken: boolean
  /** This manager has taken `isUnbroken` over at a reload, and its partner still has time to answer it. */
  readonly awaitsPartner: boolean
  /** Since when the witness tells of a record that neither node has made. */
  readonly doubtedSinceMs: number | undefined
  /** Its copies about which there is something to say; see `copies.ts`. */
  readonly copies: readonly CopyState[]
  /** The ids of its copies that are empty or half made. */
  readonly partial: ReadonlySet<number>
  /** For the id of a copy: whether writes can reach it, and since which count with the partner; see `copyAges.ts`. */
  readonly feeds: ReadonlyMap<number, { readonly isFed: boolean; readonly sinceCount: number | undefined }>
  /** The wall clock at zero of the monotonic one, as of the last save. */
  readonly wallZeroMs: number | undefined
  /** Set during a shutdown. `leftAtMs`: when all groups were stopped. `giveUpAtMs`: when to exit even if no peer confirms that. */
  readonly leaving:
    | { readonly sinceMs: number; readonly leftAtMs: number | undefined; readonly giveUpAtMs: number }
    | undefined
  /** The last report to the others. */
  readonly lastReport: Report | undefined
  readonly nextJob: number
  /** When the leases of the service addresses were last renewed. */
  readonly heldAtMs: number
  /** Whether that renewal gave no lease, or one that would end if the next renewal failed. */
  readonly isLeaseShort: boolean
  /** The open requests to switch off dead nodes. */
  readonly fencing: ReadonlyMap<NodeId, PendingFence>
  /** The pledges of this host not to call a peer dead. A peer in the state `none` has no entry. */
  readonly pledges: ReadonlyMap<NodeId, Pledge>
  /** Peers that have given this node such a pledge; undefined: none. */
  readonly pledgedBy: readonly NodeId[] | undefined
  /** Groups that an operator has declared stopped on a dead node, where a stop had failed. Each key is `group/node/boot`. */
  readonly declaredStopped: ReadonlySet<string>
  /** Groups that run on this node and on another one at the same time. Each key is `group/node`. */
  readonly runningTwice: ReadonlySet<string>
  /** When this node last checked whether another machine has its addresses. `round` selects the few groups to check next. */
  readonly watch: { readonly atMs: number; readonly round: number }
  readonly decidedAtMs: number
  /** This manager has fallen behind in reading the messages of the heartbeat process, so newer heartbeats may still be unread. */
  readonly readMarkWasLate: boolean
  /** True if the last news from the heartbeat process was too old at the last decision, so that no group was moved or started. */
  readonly lagging: boolean
  /** Something waits until a peer acknowledges a heartbeat of this node, such as a start. So `decide` runs at every heartbeat. */
  readonly awaitsHeartbeat: boolean
}

/** `pledges.ts` has the diagram. */
export type Pledge = { readonly is: 'none' | 'given' } | { readonly is: 'withdrawn'; readonly atMs: number }

/** See `dirtyFlags.ts`. The object is replaced only when it changes. */
export interface DirtyFlags {
  /** Groups that the other node may run, or have run, without a record. */
  readonly dirty: ReadonlySet<GroupName>
  /** Groups that this manager has seen run, on either node; and those of them that it reports. */
  readonly seen: ReadonlySet<GroupName>
  readonly recalled: ReadonlySet<GroupName>
}

/** What this node has found out about its own ability to keep the addresses of a group answering. */
export interface Inability {
  /** Why it is unable; undefined: nothing says so now. */
  readonly cause: InabilityCause | undefined
  /** When the ban ends. Undefined while the group is still here. */
  readonly untilMs: number | undefined
  /** How often the group has left for such a cause, and when it last did. */
  readonly moves: number
  readonly leftAtMs?: number
  /** When its lease has lapsed lately. */
  readonly lapsesMs: readonly number[]
}

export interface Yield {
  /** What the group has lost here, or that this node is giving it up or has done so; and when. */
  readonly cause: 'carrier' | 'lease' | 'giving' | 'given'
  readonly sinceMs: number
  /** Until when this node keeps the group stopped for the lost carrier. Missing: it has not released the group yet. */
  readonly untilMs?: number
}

export interface Verdict extends Pick<Claim, 'failing' | 'rising'> {
  /** Set if a check fails. */
  readonly why: string | undefined
  readonly undecided: boolean
  /** The longest interval of the checks that fail. */
  readonly everyMs: number
  /** When a check first failed; undefined: all pass. */
  readonly failsSinceMs: number | undefined
}

export interface MoveHistory {
  readonly owner: NodeId
  /** When the group moved by itself, the newest last. */
  readonly movedAtMs: readonly number[]
  /** When it came back to its home; undefined: it is away, or has been there from the start. */
  readonly returnedAtMs: number | undefined
  /** How many stays at home in a row were short. */
  readonly shortStays: number
  /** Only on other nodes than its home: since when that has been healthy and connected; undefined: it is not. */
  readonly wellSinceMs: number | undefined
}

export interface PendingFence {
  /** The boot ID of the node when fencing was requested. If the node starts again, the ID changes and the request is void. */
  readonly boot: string
  readonly firstAskedAtMs: number
  /** When to repeat the request to switch off the node: at the start of the next time slot for fencing (see `nextTurn`). */
  readonly againAtMs: number
}

/** May groups be taken from a dead peer? `free`: yes. Any other value is the reason against it. */
export type Silence =
  | 'free'
  /** `tandem disarm` forbids take-overs. Or it has ended early, but the peer may not know that and may keep its groups. */
  | 'disarmed'
  | 'not-fenced'
  /** The heartbeats of the peer arrive, but show that it does not hear this node. */
  | 'unproven'
  /** No quorum calls the peer dead. */
  | 'outvoted'
  /** A host has pledged not to call the peer dead; see `pledges.ts`. */
  | 'has-pledge'
  /** No ping node answers this node, so this node may be the isolated one. */
  | 'no-ping'
  /** ha.cf forbids the take-over: "split_policy wait" on either node, or "unfenced_takeover no" for a group with data. */
  | 'waits'
  | 'asking'
  /** An address that belongs to a group of the peer answers on the service network, or cannot be checked. */
  | 'answers'
  /**
   * The host of the peer may be alive, but no address of its groups answers. So a group that contains only addresses may be taken,
   * but only by its home, the first node of its line in haresources.
   */
  | 'alive'
  /** Like `alive`, but for so long that the home of such a group would have taken it by now. So another node may take it too. */
  | 'deserted'
  /** Less than a deadtime ago this node reported that it starts nothing. The silent node may rely on that and keep its groups. */
  | 'pledged-no-start'
  | 'unable-to-ask'

/** Whether this node is cut off, and whether it may start and take over groups. The object is replaced only when that changes. */
export interface Standing {
  /** Why this node is isolated and stops everything before the others take over; false: it is not isolated. */
  readonly isolated: Isolation | false
  /** This node starts no groups, and reports that to the other nodes; see `nodeFlags` in `types.ts`. */
  readonly startsNothing: boolean
  /** When this node last withdrew its pledge to start no groups (`startsNothing`). */
  readonly pledgeEndedMs: number
  /** This node takes no groups, because `startsNothing` is true, or it is in standby, or it cannot write its state. */
  readonly isIdle: boolean
  /** When `isIdle` last ended. */
  readonly idleUntilMs: number
  /** For each dead peer: may groups be taken from it? */
  readonly silences: ReadonlyMap<NodeId, Silence>
  /** `tandem disarm` is in effect: no node takes over from a silent one. */
  readonly disarmed: boolean
  /** Groups in maintenance. */
  readonly maintained: ReadonlySet<GroupName>
}

/** The checks on the service network whether a silent peer is alive. */
export interface Inquiry {
  readonly askedAtMs: number
  /** The last finished check: when it began, and its result. */
  readonly sentAtMs: number
  readonly outcome: AskOutcome | undefined
  /** How long that check took. */
  readonly tookMs?: number
  /** See the event `asked`. */
  readonly endedAtMs?: number | undefined
  /** When a service address of the peer last answered, and when only its host last did, by the clock of this node. */
  readonly answeredAtMs: number
  readonly aliveAtMs: number
  /** What answered, or why nothing could be checked. */
  readonly by: string | undefined
}

export const neverAsked: Inquiry = {
  askedAtMs: Number.NEGATIVE_INFINITY,
  sentAtMs: Number.NEGATIVE_INFINITY,
  outcome: undefined,
  answeredAtMs: Number.NEGATIVE_INFINITY,
  aliveAtMs: Number.NEGATIVE_INFINITY,
  by: undefined,
}

/** What this node knows besides the heartbeats of its peers. */
export interface Outside {
  /** For each ping node: when the newest answered probe was sent. */
  readonly pings: ReadonlyMap<string, number>
  /** Only with `lone_start`: since when a ping node has answered without a gap. */
  readonly pingedSinceMs?: number
  /** Interfaces without carrier, with the groups that have addresses on them. */
  readonly noCarrier: ReadonlyMap<string, readonly GroupName[]>
  readonly inquiries: ReadonlyMap<NodeId, Inquiry>
  /** Heartbeats arrive that are not signed with a key of this node. Their sender may be a node that seems silent. */
  readonly wrongKey: boolean
}

export const nothingKnown: Outside = { pings: new Map(), noCarrier: new Map(), inquiries: new Map(), wrongKey: false }

/** Why another node can serve a group better than this one. */
export interface Better {
  readonly because: Extract<Reason, 'ping-lost' | 'carrier-lost'>
  /** How certain it is that the node is better. new: just noticed. sure: a later report confirms it. old: true for a deadtime. */
  readonly is: 'new' | 'sure' | 'old'
}

export interface Connectivity {
  /** Ping nodes that answer this node. */
  readonly pings: number
  /** How many ping nodes this node might reach: `pings`, or all of them just after a start or pause, while answers are pending. */
  readonly mostPings: number
  /** Groups with an address on an interface without carrier. */
  readonly noCarrier: ReadonlySet<GroupName>
  /**
   * How peers compare with this node, if they differ or differed lately. The key is `node` for the number of ping nodes that they
   * reach, and `group/node` for the carrier of network interfaces.
   */
  readonly differences: ReadonlyMap<string, Difference>
  /** Groups that an operator moved to this node, and since when they are here. */
  readonly ordered: ReadonlyMap<GroupName, { readonly epoch: Epoch; readonly hereSinceMs: number }>
}

/** A peer compared with this node. */
export interface Difference {
  readonly is: 'better' | 'worse' | 'level'
  readonly changedAtMs: number
  /** How certain `is` is. new: just noticed. sure: a later report of the peer confirms it. old: it has lasted for a deadtime. */
  readonly age: Better['is']
}

/** The saved state of a node that was never started. */
export const nothingSaved: Saved = {
  epochCeiling: 0,
  standby: false,
  newestData: [],
  operatorStops: new Map(),
  failures: new Map(),
  moves: new Map(),
}

/** The state is saved at this interval even if nothing changed, so that a full disk is noticed early. */
const saveAgainMs = 30_000

const retrySaveMs = 5_000

/** The time limit of a save that has only new counters. */
export const routineSaveMs = 25_000

export const nextSaveMs = ({ disk }: Cluster): number =>
  disk.askedAtMs + (disk.writable || disk.asked !== undefined ? saveAgainMs : retrySaveMs)

/** How many move numbers (epoch counters) this node reserves on disk in advance, so that a take-over need not wait for a write. */
export const epochReserve = 16

export const initialAssignment = (group: Group): Assignment => ({
  owner: group.homes[0]!,
  epoch: { counter: 0, minter: group.homes[0]! },
  by: 'policy',
  because: 'home',
})

export const groupState = ({ groups }: Pick<Cluster, 'groups'>, name: GroupName): GroupState => groups.get(name)!

export const ownerOf = (c: Cluster, { name }: Pick<Group, 'name'>): NodeId => groupState(c, name).assignment.owner

export function withGroup(c: Cluster, name: GroupName, change: Partial<GroupState>): Cluster {
  const groups = new Map(c.groups).set(name, { ...groupState(c, name), ...change })
  const known = new Map(lists.get(c.groups))
  for (const fact in change) known.delete(fact)
  lists.set(groups, known)
  return { ...c, groups }
}

/** Returns `c` itself if the group has that value already. */
export const withFact = <Fact extends keyof GroupState>(
  c: Cluster,
  name: GroupName,
  fact: Fact,
  value: GroupState[Fact],
): Cluster => (groupState(c, name)[fact] === value ? c : withGroup(c, name, { [fact]: value }))

/** Sets the fact for these groups, and takes it from all others. */
export function withFactOnlyFor(c: Cluster, fact: 'newest' | 'noData', names: readonly GroupName[]): Cluster {
  return [...groupsWith(c, fact), ...names].reduce((next, name) => withFact(next, name, fact, names.includes(name)), c)
}

/** The answers of `groupsWith`, which each step needs. They are kept until their fact changes for some group. */
const lists = new WeakMap<Cluster['groups'], Map<string, readonly GroupName[]>>()

/** The groups for which that fact is set. */
export function groupsWith({ groups }: Pick<Cluster, 'groups'>, fact: keyof GroupState): readonly GroupName[] {
  const known = lists.get(groups) ?? lists.set(groups, new Map()).get(groups)!
  return (
    known.get(fact) ??
    known
      .set(
        fact,
        [...groups.keys()].filter(name => groups.get(name)![fact]),
      )
      .get(fact)!
  )
}

/** The fields of `Cluster` from which no decision and no report follows by itself. A new field counts by default. */
export const bookkeeping: ReadonlySet<string> = new Set<keyof Cluster>([
  'members', // changes with each heartbeat, so each reader compares what it needs of it
  'outside',
  'silentHolders',
  'lastReport',
  'nextJob',
  'heldAtMs',
  'isLeaseShort',
  'fencing',
  'watch',
  'wallZeroMs',
  'decidedAtMs',
  'readMarkWasLate',
  'lagging',
  'awaitsHeartbeat',
])

/** Has a field been replaced that is not among the ignored ones? */
export function hasChanged<State extends object>(was: State, now: State, ignored: ReadonlySet<string>): boolean {
  if (was !== now) for (const key in now) if (now[key] !== was[key] && !ignored.has(key)) return true
  return false
}

export const isSameSet = (set: ReadonlySet<GroupName>, names: readonly GroupName[]): boolean =>
  names.length === set.size && names.every(name => set.has(name))

export const groupOf = (c: Cluster, name: GroupName): Group => c.config.groups.find(group => group.name === name)!

/**
 * The heartbeat process reports every keepalive that it has read all its sockets (a read mark). Is the newest of these reports
 * so old that this node must not take or start anything?
 */
export const isLagging = (c: Cluster, nowMs: number): boolean =>
  c.readMarkWasLate || nowMs - c.members.readMarkAtMs > laggingAfterMs(c.config.timing)

/** True if that peer counts as alive only because this node has given it a new deadtime, as after its own isolation. */
export function isLongSilent({ members }: Cluster, node: NodeId): boolean {
  const peer = members.peers.get(node)
  if (peer?.health !== 'late') return false
  return members.readMarkAtMs - members.traces.get(node)!.arrivedAtMs >= deadtimeOf(members, peer) // rule: silence-counts-from-last-heartbeat
}

/**
 * The key for what an operator has declared about a group on a dead node. It contains `boot`, a random number that changes at
 * each start of that node, so the declaration no longer counts after the node has started again.
 */
export const keyOnBoot = (group: GroupName, { node, boot }: Peer): string => `${group}/${node}/${boot}`

export const acceptanceOf = (damage: Risk, group: GroupName, peer: Peer): string =>
  `${damage}/${keyOnBoot(group, peer)}` // rule: acceptance-ends-when-peer-returns

/** Counters that are multiples of this number are kept for the moves that a node cannot save. */
const unsavedStep = 100

/**
 * The counter of the next move of a group; undefined: that number is not reserved on disk yet. A node that cannot reserve any may
 * still take a group itself. After a restart it has forgotten that move, so it takes a counter that no move to another node gets.
 */
export function nextCounter(c: Cluster, now: Assignment, to?: NodeId): number | undefined {
  const next = Math.max(now.epoch.counter, c.disk.epochFloor) + 1 // rule: epochs-only-grow
  const counter = next % unsavedStep === 0 ? next + 1 : next
  const unsaved = Math.ceil(next / unsavedStep) * unsavedStep // rule: unsaved-move-has-own-counter
  if (to === c.config.self && !c.disk.writable && counter > c.disk.saved.epochCeiling) return unsaved // rule: last-node-needs-no-reserve
  return counter <= c.disk.saved.epochCeiling ? counter : undefined // rule: epoch-is-reserved-on-disk
}

/** The highest move number (epoch counter) that any group has reached, or that an earlier manager of this node may have used. */
export const highestEpochCounter = (c: Cluster): number =>
  [...c.groups.values()].reduce((most, group) => Math.max(most, group.assignment.epoch.counter), c.disk.epochFloor)

/** Has this group never been moved, as far as this node knows? */
export const isUnmoved = (c: Cluster, group: Group): boolean =>
  compareEpochs(c.groups.get(group.name)!.assignment.epoch, initialAssignment(group).epoch) === 0

export const noEffects: readonly Effect[] = []

export const note = (note: Note): Effect => ({ type: 'note', note })
