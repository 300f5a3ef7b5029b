/** What agents may do on this host. Tests give them a host of their own. */
import type { Clock } from '../../system/clock.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import type { Ran } from '../../system/ran.ts'
import type { RunRequest } from '../../system/runner.ts'
import type { DrbdFollower } from '../drbd/events.ts'
import type { OpenDatabase } from '../mysql/session.ts'
import type { AddressKeeper } from './addresses.ts'
import type { ClusterView } from './clusterView.ts'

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
