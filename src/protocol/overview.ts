/** The answer to the request `overview`: all that the web page shows. */
import type { HistoryRecord } from './record.ts'
import type { Status } from './status.ts'
import type { Timeline } from './timeline.ts'

export interface GapCurves {
  /** The time that one point stands for. */
  readonly stepS: number
  readonly links: readonly {
    /** The node that sends the heartbeats. */
    readonly node: string
    readonly link: string
    /** The longest silence in each step, oldest first; at most 60 points. The last point is the present. */
    readonly gapsS: readonly number[]
  }[]
}

export type RecentRecord = Pick<HistoryRecord, 'time' | 'level' | 'text'>

export interface Overview {
  /** Counts the changes. With this number as `after`, the next request waits for the next change. */
  readonly revision: number
  readonly status: Status
  readonly gaps: GapCurves
  /** The newest records of the history, oldest first. */
  readonly records: readonly RecentRecord[]
  readonly lastMove?: Timeline
  /** Dead nodes that this node switches off or looks for on the network just now. Their groups wait for the result. */
  readonly checking: readonly string[]
}
