/**
 * The interface of agents. An agent starts, stops and monitors one type of resource. Its `bind` checks the
 * arguments of one resource and returns the operations for it. Each operation is safe to repeat.
 */

import type { Installer } from '../../common/packages.ts'
import type { Group, GroupName, NodeId, Outcome, Resource, ResourceFacts } from '../../common/types.ts'
import type { AgentKey, Operations } from '../../config/operations.ts'
import type { ProblemText } from '../../config/problem.ts'
import type { Finding, GroupStatus, Wording } from '../../protocol/status.ts'
import type { ServiceAddress } from './addresses.ts'
import type { Copies } from './copies.ts'
import type { Host } from './host.ts'
import type { PacemakerContext, PacemakerForm } from './pacemaker.ts'
import { type Advice, done, type Hindrance, type NeededProgram, type ResourceProblem, type Seen } from './results.ts'

/** Time limits of the operations. A program that runs longer is killed, together with its child processes. */
export interface Timeouts {
  readonly startMs: number
  readonly stopMs: number
  readonly monitorMs: number
}

/** Time limits for service addresses. Systemd units get more time to start and stop: see `unitTimeouts`. */
export const defaultTimeouts: Timeouts = { startMs: 60_000, stopMs: 60_000, monitorMs: 20_000 }

/**
 * For resource scripts. These limits are long, because a script may start a database that needs minutes to recover. Linux-HA
 * Heartbeat had no limit at all.
 */
export const scriptTimeouts: Timeouts = { startMs: 600_000, stopMs: 600_000, monitorMs: 20_000 }

/** Returns the time limits of a resource from agents.ini. A limit that is not set there is taken from `usual`. */
export const timeoutsFor = (usual: Timeouts, { operations }: Pick<BindContext, 'operations'>): Timeouts => ({
  startMs: operations?.startTimeoutMs ?? usual.startMs,
  stopMs: operations?.stopTimeoutMs ?? usual.stopMs,
  monitorMs: operations?.monitorTimeoutMs ?? usual.monitorMs,
})

/** Why this node has no usable agent for a resource, for example because its script was removed. */
export interface NoAgent extends Wording {
  /** True if the resource might still run: it was started here before its agent became unusable, and not seen stopped since. */
  readonly mayRun: boolean
}

/** What an agent knows when it checks the arguments of a resource. */
export interface BindContext {
  /** The resource as written in haresources. */
  readonly resource: string
  readonly group: GroupName
  readonly node: NodeId
  /** The nodes that may run the group. */
  readonly homes?: readonly NodeId[]
  /** Normally `/etc/ha.d`. */
  readonly configDir: string
  /** The directives of ha.cf as written. Scripts that were made for Linux-HA Heartbeat get them as variables HA_*. */
  readonly directives: ReadonlyMap<string, string>
  /** The section of agents.ini for this resource. */
  readonly operations?: Operations | undefined
  /** True if both nodes could write to the data after a network split: ha.cf has no setting that prevents this or accepts it. */
  readonly isUnfenced?: boolean
  /** The cluster has a witness or a third node. So after a network split, at most one side has the quorum and takes over. */
  readonly hasClusterQuorum?: boolean
  /** The third host is a witness. */
  readonly hasWitness?: boolean
  /** No node takes over a group with data without an order. */
  readonly personDecides?: boolean
  readonly deadtimeMs?: number
  /** With power switches in a pair: how long a node that its peer no longer hears may serve on, until it is switched off. */
  readonly servesUnheardMs?: number | undefined
  /** True if the group uses the agent IPsrcaddr. Its addresses must then never expire: `lasts` in ServiceAddress says why. */
  readonly hasSource?: boolean
  /** The folders that move with the group: the mount points of its file systems, and the folders of `keep`. */
  readonly movingFolders?: readonly string[]
  /** All resources of the group, in the order of haresources. */
  readonly line?: readonly Resource[]
  /** The resources of all other groups, as written, each with the name of its group. */
  ofOtherGroups?(): ReadonlyMap<string, string>
  /** haresources names this service a second time, so it may run without this group. */
  readonly isShared?: boolean
}

export interface StartOptions {
  /**
   * For service addresses only: the time (monotonic clock) at which the kernel removes the address, unless the manager extends its
   * lifetime before. undefined: the address never expires.
   */
  readonly holdUntilMs: number | undefined
}

/** A resource with its agent and checked arguments. */
export interface Bound {
  readonly resource: string
  readonly kind: Kind
  /** The path of its script or the name of its unit; undefined for built-in agents. */
  readonly from?: string
  readonly timeouts: Timeouts
  /** How the program bin/last-resort stops the resource after the manager has died. */
  readonly lastStop?: (host: Pick<Host, 'exists' | 'addresses' | 'sinceBoot'>) => LastStop | undefined
  /** Returns why the agent is unusable now, for example because its script was removed. Not set if it is always usable. */
  noAgent?(): NoAgent | undefined
  /** Set for a service address: consecutive addresses are added and removed in one batch. */
  readonly address?: ServiceAddress
  /**
   * Prepares this node for the resource, even while the resource runs on another node. For example, a DRBD copy must be up to
   * receive data. Called after the manager has started, and repeated until it succeeds.
   */
  prepare?(host: Host): Promise<Outcome>
  /** Starts work that goes on while the manager runs, on each node that may run the group. Returns a function that ends it. */
  serve?(host: Host): () => void
  /** Starts the resource. Also succeeds if the resource already runs. */
  start(host: Host, options: StartOptions): Promise<Outcome>
  /** Stops the resource. Also succeeds if the resource is already stopped. */
  stop(host: Host): Promise<Outcome>
  /** Ends its processes at once, so that they write nothing more. `stop` must follow a success, and only that. */
  kill?(host: Host): Promise<Outcome>
  /** `probe`: the caller does not know whether the resource should run, as after maintenance. */
  monitor(host: Host, purpose?: 'probe'): Promise<Seen>
  /** Problems that `monitor` found, but that do not count as a failure of the resource; `tandem status` shows them. */
  troubles?(): readonly Finding[]
  /** Checks without changing anything whether the stopped resource could start on this node. Left out if that cannot be checked. */
  ready?(host: Host): Promise<readonly Hindrance[]>
  /** The agent's own judgement of a resource that is about to be added. Returns why it cannot start here. Changes nothing. */
  validate?(host: Host): Promise<string | undefined>
  /** Whether a waiting node may look for a copy: the agent has shown that it can tell a stopped resource. */
  tellsStopped?(): boolean
  /** Finds mistakes in the configuration of a running or stopped resource, for `tandem check --live`. */
  advice?(host: Host): Promise<readonly Advice[]>
  /** The files that the resource runs or loads, as far as this node can read its configuration. Nodes compare them. */
  programs?(host: Host): Promise<readonly NeededProgram[]>
  /** Subscribes to events of the host, and calls `failing` when one suggests a failure. Returns a function that unsubscribes. */
  follow?(host: Host, failing: () => void): () => void
  /** The line for a shell that replaces an invalid copy on this node by a full one. Missing: `tandem node replace` does that. */
  readonly newCopyCommand?: string
  /** Regular checks and repairs that run on every node, even where the group does not run. Used for databases. */
  readonly tending?: Tending
}

/** For an agent that starts and stops nothing. Nothing runs that could keep the group from starting on another node. */
export const nothingToRun = (resource: string, kind: Kind): Bound => ({
  resource,
  kind,
  timeouts: defaultTimeouts,
  start: async () => done,
  stop: async () => done,
  monitor: async () => ({ status: 'stopped' }),
})

export type LastStop =
  | {
      readonly by: 'program'
      readonly file: string
      readonly args: readonly string[]
      readonly env: Readonly<Record<string, string>>
      readonly limitMs: number
    }
  /** `others`: the triggers and parts of the unit, which must stop too. */
  | { readonly by: 'unit'; readonly unit: string; readonly others?: readonly string[]; readonly limitMs: number }
  | { readonly by: 'address'; readonly address: string }
  /** `device`: the `major:minor` in the list of mounts. Each mount that has it must go too. */
  | { readonly by: 'umount'; readonly directory: string; readonly device?: string; readonly limitMs: number }

/**
 * For a resource that cannot be stopped. The program bin/last-resort then runs `false`, which always fails, and so it reports the
 * resource as not stopped.
 */
export const neverStops = (why: string): LastStop => ({
  by: 'program',
  file: 'false',
  args: [why],
  env: {},
  limitMs: 1_000,
})

/**
 * Whether the group of a resource runs on this node. `leave-alone`: change nothing, because the group is being started or stopped, or
 * is in maintenance.
 */
export type GroupPresence = 'held' | 'not-held' | 'leave-alone'

export interface Tending {
  readonly everyMs: number
  /** Set if a start may be refused, so that no take-over is promised without a current report. */
  readonly mayRefuse?: true
  /** Checks the resource, repairs what this node may repair, and returns a report. Each step has a time limit. */
  tend(host: Host, stand: () => GroupPresence): Promise<DataReport>
  /** Makes a watch that runs beside `tend`, for what cannot wait for a slow check. */
  guard?(host: Host, stand: () => GroupPresence): Guard
  /** Called after the last `tend` at a shutdown of Tandem, if the group is `not-held`. The shutdown waits a few seconds for it. */
  leave?(host: Host): Promise<void>
  /** Called instead of `leave` if the resource may run on, as in maintenance. */
  leaveRunning?(host: Host): Promise<void>
  /** The systemd units that `leave` needs. At a shutdown of the host they stop after Tandem. */
  readonly units?: readonly string[]
}

export interface Guard {
  /** Returns the pause before the next step. */
  step(): Promise<number>
  end(): void
}

/** A problem of the data, or only its text. */
export type DataProblem = string | (Wording & Partial<Finding>)

export const wholeProblem = (one: DataProblem): Finding => ({
  level: 'error',
  code: 'DATA',
  ...(typeof one === 'string' ? { text: one } : one),
})

/** The state of a database, as sentences that `tandem status` shows. */
export interface DataReport {
  readonly lines: readonly string[]
  /** What the operator should take care of. */
  readonly problems: readonly DataProblem[]
  /** What happens to the data if the node that runs the resource dies now. */
  readonly ifDies?: string
  /** A folder whose changes of the last seconds would be lost then. */
  readonly copiedLate?: string
  /** Why no other node could take over the database now. A report has either this field or `ifDies`, never both. */
  readonly lacking?: string
  /** Why a planned move would cost clients an outage now. */
  readonly delaysMove?: string
  readonly waits?: GroupStatus['waits']
}

/** A built-in agent chooses a word of its own. It is shown in JSON, and stored in the record of a start. */
export type Kind = 'address' | 'resource.d' | 'lsb' | 'systemd' | 'ocf' | 'missing' | (string & {})

/** A built-in agent. It states here all that the rest of Tandem knows about it. */
export interface Agent {
  readonly meta: {
    readonly name: string
    readonly summary: string
    readonly usage: string
    readonly timeouts: Timeouts
    /**
     * Whether two nodes that run the resource at once destroy its data, as with a disk or a replicated database. Its group then obeys
     * `unfenced_takeover`, and is retried in place after a failure. In doubt write true.
     */
    readonly holdsData: boolean
    /** The agent learns of a failure at once, and not at the next check. Forecasts use that. */
    readonly noticesAtOnce?: true
    /** Other names of the agent in haresources. */
    readonly aliases?: readonly string[]
    /** A script of this name in resource.d replaces the built-in agent. */
    readonly yieldsToScript?: true
    /** Keys in agents.ini that only this agent has; `bind` finds their values in `operations`. */
    readonly keys?: readonly AgentKey[]
    /**
     * Set for a replicated database, which is interrupted each time its group moves to another node. `tandem check` then refuses
     * the setting auto_failback, because it moves groups without a command from the operator.
     */
    readonly movesData?: true
  }
  /** Checks the arguments, and changes nothing on the host. */
  bind(args: readonly string[], context: BindContext): Bound | ResourceProblem
  /** What does the same work in Pacemaker, or why nothing does. */
  inPacemaker(resource: Resource, context: PacemakerContext): PacemakerForm | ResourceProblem
  /** What the agent knows about a resource of any agent, such as a file system on one of its devices. */
  factsAbout?(resource: Resource, operations?: Operations): ResourceFacts
  /** The folder that moves with the group of this resource. */
  movingFolder?(args: readonly string[]): string | undefined
  /** The doubtful lines in a file that these settings of agents.ini name. */
  doubtsAbout?(operations: Operations): readonly ProblemText[]
  /** Called once for a configuration, with the resources of all groups, whatever their agent. */
  copies?(bounds: ReadonlyMap<GroupName, readonly Bound[]>, host: Host, groups: readonly Group[]): Copies
  /** What `tandem check --live` compares between the nodes: the IDs of accounts, and the versions of packages. */
  readonly compared?: {
    readonly accounts?: readonly string[]
    readonly packages?: readonly string[]
    /** Further names that packages have only in the RHEL family. */
    readonly rpmPackages?: readonly string[]
  }
  /** For `tandem setup`, if the agent runs a systemd unit that setup installs and takes over. */
  readonly service?: {
    /** The units that setup proposes if they are enabled, each with its word in haresources. */
    readonly usual: Readonly<Record<string, string>>
    /** The unit of a resource, without `.service`. `has`: whether the machine has a unit. */
    unitOf(agent: string, args: readonly string[], installer: Installer, has: (unit: string) => boolean): string
  }
}
