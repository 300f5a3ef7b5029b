/**
 * A feature is a part of tandemd that no fail-over needs, such as the history or the alerts. Its file `daemon.ts` makes a `Feature`
 * from a `Daemon`, and `src/programs/features.ts` lists them all. The hooks of the features are called in the order of that list.
 */
import type { AddressReport } from '../agents/address/keeperState.ts'
import type { Host } from '../agents/base/host.ts'
import type { AloneAnswer, Group, GroupName, Report } from '../common/types.ts'
import type { Settings } from '../config/settings.ts'
import type { Event } from '../core/events.ts'
import type { Note } from '../core/note.ts'
import type { Cluster } from '../core/state.ts'
import type { RequestHandlers } from '../protocol/requests.ts'
import type { Finding, Status } from '../protocol/status.ts'
import type { Notices } from './control/notices.ts'
import type { SharedFacts } from './control/sharedFacts.ts'
import type { Fencer } from './fencing/fencer.ts'
import type { OperatorFencingOptions } from './fencing/operatorFencing.ts'
import type { OrderTarget } from './fencing/proofs.ts'
import type { HeartbeatClient } from './heartbeat/heartbeatClient.ts'
import type { Journal } from './host/journal.ts'
import type { Secrets } from './host/secrets.ts'
import type { NetworkWatch } from './network/networkWatch.ts'
import type { Dirs } from './startup.ts'

/** What a feature gets. Features are opened before the node starts, so `node` and `status` are only for answers and hooks. */
export interface Daemon {
  readonly dirs: Dirs
  readonly say: Journal['say']
  /** The log and the answers on the sockets hide secrets by themselves. A feature needs this for all else that it sends or writes. */
  readonly hide: Secrets['hide']
  /** A reload replaces the settings and the node, so ask again after each `await`. */
  readonly settings: () => Settings
  readonly node: () => RunningNode
  /** The status with fresh figures. It still contains the passwords of resources. */
  readonly status: () => Promise<Status>
}

/** What a feature may give. It lives as long as the process. */
export interface Feature {
  readonly answers?: Partial<RequestHandlers>
  /** Called at the start and at each reload, before the first step of the new node. The result lives until the next reload. */
  join?(node: NodeTools): NodeHooks
  /** Called at the start and at each reload, when the new node runs. */
  started?(): void
  /** Called when tandemd has started or reloaded, with a sentence that says so. */
  milestone?(code: 'manager-started' | 'old-files' | 'reloaded' | 'patch', text: string): void
  /** Listed in the status, after the problems of the cluster and its resources. */
  problems?(): readonly Finding[]
  /** Called at a shutdown, when the other nodes may take over. tandemd waits for the result, which must have a time limit. */
  left?(): Promise<void>
  /** tandemd waits at most a second for the result, and then exits. */
  close?(): Promise<void> | void
}

/** These run within the steps of the node, so they must be quick. */
export interface NodeHooks {
  /** Sees each event of the heartbeat process before the core does. */
  fromBeat?(event: Event): void
  /** @param isOfDrill the note is about a failure that a drill has caused. */
  noted?(note: Note, state: Cluster, isOfDrill: boolean): void
  /** Called each time the core has processed all waiting events. */
  settled?(state: Cluster): void
  /** A service address of this group was lost, or is back. */
  address?(group: GroupName, change: Pick<AddressReport, 'type' | 'text'>): void
  /** The rehearsal of a take-over has a new result. */
  rehearsed?(): void
  /** True: the peers do not get this report. The feature must pass it to `NodeTools.publish` later, unless a newer one comes. */
  withholds?(report: Report): boolean
  /** Why a reload, `tandem fence off` and `tandem fence prove` must be refused now. */
  busy?(): string | undefined
  /** Adds the fields of this feature to the status. */
  status?(status: Status): Status
}

export interface RunningNode extends OrderTarget {
  /** Tells the core a fact. */
  post(event: Event): void
  readonly fenceMs: Fencer['tookMs']
  readonly pingGaps: NetworkWatch['pingGaps']
  /** Answers DRBD's handler, which asks whether the replicated disk of that name may go on without the partner. */
  goAlone(name: string): AloneAnswer
}

/** The parts of one node that a feature may use. */
export interface NodeTools extends Required<OperatorFencingOptions> {
  readonly settings: Settings
  readonly heartbeat: Pick<HeartbeatClient, 'links' | 'refresh'>
  readonly host: Pick<Host, 'run' | 'use'>
  /** One feature may use them. */
  readonly facts: SharedFacts
  /** What is wrong on each node, in the same way. */
  readonly causes: SharedFacts
  readonly notices: Notices
  readonly serviceInterfaces: NetworkWatch['serviceInterfaces']
  /** Gives a report of this node to the heartbeat process. */
  readonly publish: (report: Report) => void
  /** Why the file systems of these groups could not be unmounted where they run. */
  readonly whyHeld: (groups: readonly Group[]) => Promise<string | undefined>
}
