/** What the `tandem` command and the manager send each other over RUN_DIR/control.sock, one JSON value per line. */

import type { Model } from '../common/model.ts'
import type { Order } from '../core/events.ts'
import type { DrillRequest } from './drill.ts'
import type { TimingRequest } from './gaps.ts'
import type { HistoryRecord, RecordQuery } from './record.ts'
import type { Status } from './status.ts'

export type ControlRequest =
  | { readonly verb: 'status' }
  | {
      readonly verb: 'order'
      readonly order: Order
      readonly wait: boolean
      readonly timeoutMs: number
      /** Only report what the order would do. */
      readonly dryRun?: boolean
    }
  /** All that the web page shows: see `Overview`. */
  | { readonly verb: 'overview'; readonly after?: number }
  /** What the simulator must know of the running cluster, without any secret. */
  | { readonly verb: 'model' }
  /** `isLenient`: doubtful lines are only warnings, as at a start. */
  | { readonly verb: 'reload'; readonly isLenient?: boolean | undefined }
  /** Sends a test message through each `alert` line of ha.cf. */
  | { readonly verb: 'alert-test' }
  | FenceRequest
  | DrillRequest
  | TimingRequest
  | { readonly verb: 'parameter'; readonly name: string }
  | { readonly verb: 'records'; readonly query: RecordQuery }

export type FenceRequest =
  /** Asks the power switches of one node, or of all nodes, for their state. Switches nothing. */
  | { readonly verb: 'fence-test'; readonly node?: string }
  /** Switches another node off. With `accept`, it does so even if that node is healthy. */
  | { readonly verb: 'fence-off'; readonly node: string; readonly reason: string; readonly accept?: 'outage' }
  /** Switches another node off and on again, as a test. */
  | { readonly verb: 'fence-prove'; readonly node: string }

/** The longest wait for the answer to `alert-test`: the `alert` programs run in parallel for up to 30 s. */
export const alertTestMs = 40_000

/**
 * How long a command waits at most for the answer to each request. `fence-test` asks one device after the other. During
 * `fence-prove`, groups move twice and a server boots.
 */
export const fenceMs = { 'fence-test': 300_000, 'fence-off': 300_000, 'fence-prove': 3_600_000 } as const

/** How long an order waits for the search for holders of file systems. It starts several programs, on a host that may be busy. */
export const holderSearchMs = 30_000

/** How long a command waits until the daemon has accepted or refused an order. */
export const acceptMs = holderSearchMs + 15_000

/** The longest wait for the answer to `reload`: it may try new keys, and stop removed resources. */
export const reloadMs = 60_000

/** A problem of a configuration file, as `reload` reports it. */
export interface FileProblem {
  readonly level: string
  readonly code: string
  readonly text: string
  readonly fix?: string
  readonly file?: string
  readonly line?: number
  readonly column?: number
}

/** The last line of a response; its fields depend on the request. */
export interface ControlResponse {
  readonly done: true
  readonly status?: Status
  readonly model?: Model
  readonly code?: number
  readonly text?: string
  readonly moved?: readonly { readonly group: string; readonly owner: string; readonly ms: number }[]
  readonly problems?: readonly FileProblem[]
  readonly value?: string
  /** Oldest first. `skipped` counts the damaged lines of the history files. */
  readonly records?: readonly HistoryRecord[]
  readonly skipped?: number
}
