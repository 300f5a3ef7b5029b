/**
 * The interface of agents. An agent starts, stops and monitors one type of resource. Its `bind` checks the
 * arguments of one resource and returns the operations for it. Each operation is safe to repeat.
 */

import type { GroupName, NodeId, Outcome, Resource } from '../../common/types.ts'
import type { AgentKey, Operations } from '../../config/operations.ts'
import type { Clock } from '../../system/clock.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import type { Ran } from '../../system/ran.ts'
import type { RunRequest } from '../../system/runner.ts'
import type { AddressKeeper } from '../address/keeper.ts'
import type { ServiceAddress } from '../address/serviceAddress.ts'
import type { DrbdFollower } from '../drbd/events.ts'
import type { DrbdNames } from '../drbd/state.ts'
import type { OpenDatabase } from '../mysql/session.ts'
import type { ClusterView } from './clusterView.ts'
import type { Advice, Hindrance, NeededProgram, ResourceProblem, Seen } from './results.ts'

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
export interface NoAgent {
  readonly why: string
  /** How to make the agent usable again, if `why` does not say so. */
  readonly fix?: string
  /** True if the resource might still run: it was started here before its agent became unusable, and not seen stopped since. */
  readonly mayRun: boolean
}

interface WebRequest {
  readonly url: URL
  readonly timeoutMs: number
  /** Whether the https certificate of the server must be valid. */
  readonly certificate: boolean
}

export type WebAnswer =
  | { readonly status: number; readonly text: string }
  /** Why the web server gave no complete answer. */
  | { readonly failure: string }

/** Sends one HTTP request. Never throws. Does not follow redirections. */
export type AskWeb = (request: WebRequest) => Promise<WebAnswer>

/** The functions through which agents use this host: they run programs, read files, change addresses, and so on. */
export interface Host {
  readonly clock: Clock
  readonly addresses: AddressKeeper
  /** The state of DRBD resources, kept up to date. */
  readonly drbd: DrbdFollower
  /** Runs a program to its exit. Never throws. */
  run(request: RunRequest): Promise<Ran>
  /** Sends one request to a web server. Never throws. */
  askWeb: AskWeb
  /** Opens a connection to a MariaDB or MySQL database. */
  openDatabase: OpenDatabase
  /**
   * The latest time (monotonic clock) at which the given node might still have been alive: its last heartbeat plus one heartbeat
   * interval. Undefined if unknown, for example in a command that runs without the manager.
   */
  livedUntilMs(node: string): number | undefined
  /** Aborted while this node is cut off from the others. Another node then starts its groups soon, so a stop must not wait. */
  cutOff(): AbortSignal
  /** What the manager knows about the cluster. Undefined in a command that runs without the manager. */
  readonly cluster?: ClusterView | undefined
  /** Files that survive a reboot. */
  readonly lasting: TextFiles
  /** Files that are lost at a reboot. If the folder is full, the text is kept in memory instead: see `keepUnsaved`. */
  readonly sinceBoot: TextFiles
  isExecutable(path: string): boolean
  exists(path: string): boolean
  /** Reads a small file, for example in /proc; undefined if that fails. Use it only for files that never block. */
  read(path: string): string | undefined
  /** Writes an informational line to the log. */
  note(text: string): void
  /** Runs `work` when no other operation on this resource is running any more. */
  alone<T>(resource: string, work: () => Promise<T>): Promise<T>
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
  /** The cluster has a witness or a third node. So after a network split, at most one side has the majority and takes over. */
  readonly hasMajority?: boolean
  /** True if the group uses the agent IPsrcaddr. Its addresses must then never expire: `lasts` in ServiceAddress says why. */
  readonly hasSource?: boolean
  /** The folders that move with the group: the mount points of its file systems, and the folders of `keep`. */
  readonly movingFolders?: readonly string[]
  /** All resources of the group, in the order of haresources. */
  readonly line?: readonly Resource[]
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
  /** Set for the DRBD agent: the names of its DRBD resources. */
  readonly drbd?: DrbdNames
  /**
   * Prepares this node for the resource, even while the resource runs on another node. For example, a DRBD copy must be up to
   * receive data. Called after the manager has started, and repeated until it succeeds.
   */
  prepare?(host: Host): Promise<Outcome>
  /** Starts work that goes on while the manager runs, on each node that may run the group. Returns a function that ends it. */
  serve?(host: Host): () => void
  /** For DRBD: marks this node's copy of the DRBD resource `name` as outdated, so that DRBD does not make it primary. */
  outdate?(host: Host, name: string): Promise<Outcome>
  /** Starts the resource. Also succeeds if the resource already runs. */
  start(host: Host, options: StartOptions): Promise<Outcome>
  /** Stops the resource. Also succeeds if the resource is already stopped. */
  stop(host: Host): Promise<Outcome>
  /** `probe`: the caller does not know whether the resource should run, as after maintenance. */
  monitor(host: Host, purpose?: 'probe'): Promise<Seen>
  /** Problems that `monitor` found, but that do not count as a failure of the resource; `tandem status` shows them. */
  troubles?(): readonly ResourceTrouble[]
  /** Checks without changing anything whether the stopped resource could start on this node. Left out if that cannot be checked. */
  ready?(host: Host): Promise<readonly Hindrance[]>
  /** Finds mistakes in the configuration of a running or stopped resource, for `tandem check --live`. */
  advice?(host: Host): Promise<readonly Advice[]>
  /** The files that the resource runs or loads, as far as this node can read its configuration. Nodes compare them. */
  programs?(host: Host): Promise<readonly NeededProgram[]>
  /** Subscribes to events of the host, and calls `failing` when one suggests a failure. Returns a function that unsubscribes. */
  follow?(host: Host, failing: () => void): () => void
  /** Regular checks and repairs that run on every node, even where the group does not run. Used for databases. */
  readonly tending?: Tending
}

export interface ResourceTrouble {
  readonly level: 'error' | 'warning'
  readonly code: string
  readonly text: string
  readonly fix?: string
}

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
  | { readonly by: 'umount'; readonly directory: string; readonly limitMs: number }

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
  /** Checks the resource, repairs what this node may repair, and returns a report. Each step has a time limit. */
  tend(host: Host, stand: () => GroupPresence): Promise<DataReport>
}

/** The state of a database, as sentences that `tandem status` shows. */
export interface DataReport {
  readonly lines: readonly string[]
  /** What the operator should take care of. */
  readonly problems: readonly string[]
  /** What happens to the data if the node that runs the resource dies now. */
  readonly ifDies?: string
  /** Why no other node could take over the database now. A report has either this field or `ifDies`, never both. */
  readonly lacking?: string
}

export type Kind = 'address' | 'database' | 'filesystem' | 'drbd' | 'resource.d' | 'lsb' | 'systemd' | 'ocf' | 'missing'

export interface Agent {
  readonly meta: {
    readonly name: string
    readonly summary: string
    readonly usage: string
    readonly timeouts: Timeouts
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
}

/** The start, stop or check for which `runPerl` runs a program. */
export interface PerlRequest extends Pick<RunRequest, 'cancel'> {
  /** The resource as written in haresources. */
  readonly resource: string
  readonly action: 'start' | 'stop' | 'monitor' | 'ready'
  /** The time that is left for the whole operation. */
  readonly withinMs?: number
}

/**
 * Runs a small Perl program, for system calls that might block: a separate process can hang without blocking the manager.
 * The output is read from a log file, which is emptied whenever it gets too long. So if the output is empty, it might have been
 * lost, and the program is run once more.
 */
export async function runPerl(
  host: Host,
  { withinMs = Number.POSITIVE_INFINITY, ...about }: PerlRequest,
  program: string,
  args: readonly string[],
  atMostMs = 10_000,
): Promise<Ran> {
  const timeoutMs = Math.min(atMostMs, withinMs)
  const request = { ...about, file: 'perl', args: ['-e', program, '--', ...args], timeoutMs, graceMs: 500 }
  const ran = await host.run(request)
  return ran.ok && ran.output === '' ? host.run(request) : ran
}
