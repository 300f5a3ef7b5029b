/** What agents may do on this host. Tests give them a host of their own. */
import type { Clock } from '../../system/clock.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import type { SpawnChild } from '../../system/longLived.ts'
import type { Ran } from '../../system/ran.ts'
import type { RunRequest } from '../../system/runner.ts'
import type { AddressKeeper } from './addresses.ts'
import type { ClusterView } from './clusterView.ts'

/** The functions through which agents use this host: they run programs, read files, change addresses, and so on. */
export interface Host {
  readonly clock: Clock
  readonly addresses: AddressKeeper
  /** Runs a program to its exit. Never throws. */
  run(request: RunRequest): Promise<Ran>
  /** Starts a program that goes on running. */
  readonly spawnChild: SpawnChild
  /**
   * Returns a tool that an agent brings along, such as the client of a database. It is made at its first use, and shared by all
   * resources. A test returns a fake instead.
   */
  use<T extends object>(tool: Tool<T>): T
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

/** Makes a tool for `Host.use`. If the tool has a method `close`, that is called when the host is closed. */
export type Tool<T> = (host: Host) => T
