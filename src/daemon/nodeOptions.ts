/** The interface between `main.ts` and `node.ts`: the options of `startNode`, and the `Node` that it returns. */
import type { ConfigProblem } from '../config/problem.ts'
import type { Keys, Settings } from '../config/settings.ts'
import type { Order, Saved } from '../core/events.ts'
import type { Recorder } from '../features/history/recorder.ts'
import type { Overviews } from '../features/page/overview.ts'
import type { GapMeter } from '../features/timing/gapMeter.ts'
import type { DrillRequest } from '../protocol/drill.ts'
import type { FenceRequest } from '../protocol/requests.ts'
import type { Status, StatusProblem } from '../protocol/status.ts'
import type { Result } from './control/orders.ts'
import type { Fencer } from './fencing/fencer.ts'
import type { HeldGroups } from './host/held.ts'
import type { Journal } from './host/journal.ts'
import type { ReloadableNode } from './reload/reload.ts'
import type { StateFile } from './state/stateFile.ts'
import type { GroupHistory } from './status/groupHistory.ts'

export interface NodeOptions {
  readonly settings: Settings
  /** Warnings of `tandem check` about the configuration files. `tandem status` shows them until the next reload. */
  readonly fileWarnings: readonly ConfigProblem[]
  /** True: the present configuration files have errors, so `settings` comes from an older copy of them. */
  readonly oldFiles: boolean
  /** The keys in the present authkeys file. If `settings` contains no keys, a newly started heartbeat process gets these. */
  readonly presentKeys: Keys
  /** Why tandemd does not use the present configuration files; undefined: it uses them. */
  readonly notInForce: () => StatusProblem | undefined
  /** Problems that other parts of the daemon report, for example alert messages that could not be delivered. */
  readonly otherProblems: () => readonly StatusProblem[]
  readonly stateFile: StateFile
  /** The saved state from the disk, with which the core starts. */
  readonly saved: Saved
  readonly journal: Journal
  readonly history: GroupHistory
  readonly recorder: Recorder
  readonly gaps: GapMeter
  readonly overviews: Pick<Overviews, 'look' | 'changed'>
  readonly dirs: {
    readonly configDir: string
    readonly stateDir: string
    readonly runDir: string
    /** The folder with the socket of the heartbeat process. */
    readonly heartbeatDir: string
  }
  /** The path of the heartbeat program; undefined: the service manager (systemd) starts the heartbeat process. */
  readonly heartbeatProgram: string | undefined
  readonly version: string
  /** Called each time the core has processed all waiting events. */
  readonly onRound?: () => void
  /** Called when the set of groups that run (or might still run) on this node may have changed. */
  readonly onHeldGroups: (held: HeldGroups) => void
  /** Called once with the systemd units that are resources of this node. */
  readonly onSystemdUnits?: (units: readonly string[]) => void
  /** Called at the end of a shutdown, when this node has stopped its groups and told its peers. tandemd can then exit. */
  readonly onExit: () => void
}

export interface Node extends ReloadableNode {
  status(): Promise<Status>
  /** Like `status`, but at once: it does not test the state folder, and does not ask the heartbeat process for new figures. */
  quickStatus(): Status
  order(order: Order, wait: boolean, timeoutMs: number, tell: (line: object) => void): Promise<Result>
  /** Describes what an operator's order would do now, without carrying it out. */
  plan(order: Order): Result
  /** Like `plan`, and also looks for what would keep a file system from being unmounted (`--dry-run`). */
  dryRun(order: Order, tell: (line: object) => void): Promise<Result>
  /** Carries out `tandem drill`, and `tandem fence test`, `off` and `prove`. `tell` gets the lines about the progress. */
  test(request: FenceRequest | DrillRequest, tell: (line: string) => void): Promise<object>
  readonly fenceMs: Fencer['tookMs']
  leave(): void
  /** Runs the core once although nothing has happened. This shows the watchdog of systemd that the process still works. */
  poke(): void
  /**
   * Stops this object, for a reload or a restart. The resources and the heartbeat process keep running, and the next `Node` object
   * or the next tandemd manages them.
   */
  detach(): void
}
