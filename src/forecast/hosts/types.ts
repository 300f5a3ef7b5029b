/**
 * The interfaces between the parts of the simulator.
 *
 * Hosts, processes, networks and rule checks use each other only through these types. `world.ts` connects the classes that
 * implement them.
 */
import type { Group, GroupName, Job, LinkName, NodeId } from '../../common/types.ts'
import type { AskOutcome, Effect, Event, OrderAnswer, Saved } from '../../core/events.ts'
import type { Cluster } from '../../core/state.ts'
import type { BeatEvent, BeatState, LeaseTerms } from '../../membership/beatState.ts'
import type { Codebook } from '../../membership/codebook.ts'
import type { Datagram } from '../../membership/datagram.ts'
import type { Machine } from './machine.ts'
import type { Network } from './network.ts'
import type { Random } from './random.ts'
import type { Files, Setting } from './setting.ts'

/** All hosts, the networks between them, and virtual time. */
export interface World {
  readonly setting: Setting
  /** The newest version of ha.cf and haresources. Some nodes may still have an older one. */
  readonly files: Files
  /** The longest deadtime (silence after which a node counts as dead) in all versions of ha.cf so far. */
  readonly longestDeadtimeMs: number
  readonly nowMs: number
  /** Number of events that heartbeat processes and managers have handled. */
  steps: number
  readonly hosts: readonly SimHost[]
  /** All machines on the heartbeat links: `hosts`, and copies of them that were started by mistake. */
  readonly machines: readonly SimHost[]
  readonly network: Network<SentDatagram>
  readonly rules: Observer
  /** The simulated power switches. `look` makes the host `by` ask them whether peers with late heartbeats are off. */
  readonly powerSwitches: { look(by: SimHost): void }
  /** How long a start, stop or check takes. */
  jobMs(job: Job, host: SimHost): number
  /** Performs the jobs in place of the simulated agents. */
  runJob?: (host: SimHost, manager: Manager, job: Job) => void
  host(node: NodeId): SimHost
  groupOf(name: GroupName): Group
  at(atMs: number, run: () => void): void
  after(delayMs: number, run: () => void): void
  /** Performs an action that a manager has requested and that involves more than its own host, such as fencing a node. */
  request(host: SimHost, effect: OutsideEffect): void
  /** True if this node reaches no other node and no ping node, on any network. */
  isUnplugged(node: NodeId): boolean
  /** Adds a line to the transcript (the printed log of the simulation). */
  log(text: string): void
}

export type OutsideEffect = Extract<Effect, { type: 'fence' | 'watch' | 'ask' | 'note' }>

export interface SimHost {
  readonly world: World
  readonly node: NodeId
  /** The name of this machine in faults and in the log. It equals `node`, except on a clone: `alpha2` is a clone of `alpha`. */
  readonly label: NodeId
  readonly random: Random
  readonly renewerRandom: Random
  readonly machine: Machine
  readonly agents: AgentState
  readonly disk: Disk
  readonly powered: boolean
  /** True if the service manager of the host (in reality systemd) restarts processes that have ended. */
  restarts: boolean
  /** World time at which the monotonic clock of this host was 0. It is random at each power-on, so the clocks of hosts differ. */
  readonly clockZeroMs: number
  readonly localMs: number
  /** The version of ha.cf and haresources that the manager read at its last start. */
  readonly files: Files
  /** The version of ha.cf and haresources that was in use before `files`. */
  readonly formerFiles: Files
  beat: Beat | undefined
  manager: Manager | undefined
  groupOf(name: GroupName): Group
  /** Passes an event to the manager. */
  feed(event: Event): void
  /** Passes an event of the renewer to the heartbeat process. */
  tellBeat(event: BeatEvent): void
  /** The renewer asks the ping nodes. */
  pingForBeat(): void
  /** The heartbeat process has ended by itself. */
  beatEnded(): void
}

export interface DiskContents {
  saved: Saved | undefined
  /** The generation of the heartbeat process: a number that increases with each start. */
  gen: number
}

export interface Disk extends DiskContents {
  writable: boolean
  unwritableSinceMs: number
  hangs?: boolean
  /** When the write of new counters ends. */
  busyUntilMs?: number
  /** Completes the write that is waiting for the hanging disk. */
  lateWrite?: (() => void) | undefined
  backup?: DiskContents
}

/** One run of the heartbeat process. */
export interface Beat {
  state: BeatState
  paused: boolean
  /** The version of ha.cf and haresources from which the manager last sent settings to this heartbeat process. */
  sentFiles: Files
  sentTerms?: LeaseTerms | undefined
  /** The numbers that stand for nodes and groups in the datagrams of this process. */
  codebook: Codebook
  readonly unreadDatagrams: { readonly sent: SentDatagram; readonly link: LinkName }[]
  readonly unreadOrders: BeatOrder[]
  wakeAtMs: number
}

/** A message from the manager to its heartbeat process, with the configuration files that the manager used at that time. */
export interface BeatOrder {
  readonly event: BeatEvent
  readonly files: Files
}

/** A datagram in transit. The codebook of its sender translates the numbers in it into names of nodes and groups. */
export interface SentDatagram {
  readonly datagram: Datagram
  readonly codebook: Codebook
}

/** One run of the manager process. */
export interface Manager {
  cluster: Cluster
  paused: boolean
  readonly unread: Event[]
  /** The heartbeat process closed the connection because the paused manager did not read. The manager connects again later. */
  disconnected: boolean
  wakeAtMs: number
  /** The manager is handling an event. New events wait in `next`. */
  busy: boolean
  readonly next: Event[]
}

/** The possible behaviours of the agents of a node. A node has one of them at a time. */
export const agentBehaviours = [
  'well',
  'start-fails',
  'start-hangs',
  'start-lies',
  'stop-fails',
  'stop-hangs',
  'stop-lies',
  'probe-fails',
  'probe-unknown',
  'slow',
] as const
export type AgentBehaviour = (typeof agentBehaviours)[number]

export interface AgentState {
  behaviour: AgentBehaviour
  /** If set, `behaviour` applies only to the resource with this name. The agents of all other resources work normally. */
  only: string | undefined
  /** Resources that fail repeatedly while they run, as `group/index`. */
  readonly failing: Set<string>
  /** The `healthy::` checks that fail on this host, by name. */
  readonly sick: Set<string>
  /** How long the first readiness check of a new manager takes. */
  firstCheckMs: number
  /** The running jobs: starts, stops and status checks of resources. */
  readonly jobs: Map<GroupName, Job>
}

/** What the parts of the simulation report to the rule checks. A forecast needs only some of it. */
export interface Observer {
  poweredOff(host: SimHost): void
  /** The state folder, in which the manager saves its state, was deleted or replaced. */
  diskLost?(host: SimHost): void
  managerStarted(host: SimHost): void
  managerResumed?(host: SimHost): void
  /** The manager has ended. Its last reports that a peer is dead still count as votes on the other nodes for a while. */
  managerEnded(host: SimHost): void
  beatStarted?(host: SimHost): void
  /** The heartbeat process starts or stops reading its sockets. */
  beatListens?(host: SimHost, on: boolean): void
  beatTrouble?(host: SimHost, code: string): void
  datagramSent(host: SimHost, datagram: Datagram): void
  datagramAccepted?(host: SimHost, datagram: Datagram): void
  stepped(host: SimHost, event: Event, before: Cluster, after: Cluster): void
  answered?(host: SimHost, answer: OrderAnswer): void
  jobBegins(host: SimHost, job: Job): void
  resourceAppeared(host: SimHost, group: GroupName): void
  carrierChanged?(host: SimHost, up: boolean): void
  pingAnswered?(host: SimHost, name: string, sentMs: number): void
  peerAsked?(host: SimHost, node: NodeId, outcome: AskOutcome): void
  /** Two nodes hold the same address. */
  duplicateFound?(): void
  /**
   * The peers that this host has not heard for a long time. To renew the lease (limited lifetime) of a service address, the host
   * needs an acknowledgement of a recent heartbeat from every peer except these.
   */
  silentPeers(host: SimHost): ReadonlySet<NodeId>
}
