/** The part of `tandem status --json` that says which node hears which. */

/**
 * Whether one node (the listener) receives the heartbeats of another. late: it has received none for longer than warntime. deaf: it
 * has received none for longer than deadtime, although the other node is alive. silent: no node receives any.
 */
export type HearState = 'hears' | 'late' | 'deaf' | 'silent'

/** Which nodes one node (the listener) hears, according to its own most recent report. */
export interface HearingRow {
  readonly listener: string
  /** False: this node receives no heartbeats from the listener, so it cannot tell which nodes the listener hears. */
  readonly known: boolean
  readonly hears: readonly {
    readonly node: string
    readonly state: HearState
    /** Seconds since the listener last received a heartbeat from `node`; absent: it has received none since it started. */
    readonly lastS?: number
  }[]
}

/** Live nodes that do not hear each other. Usually one of the two sides is a single node. */
export interface CutStatus {
  /**
   * The `deaf` nodes do not hear the `unheard` nodes. one-way: the `unheard` nodes hear the `deaf` nodes. untold: this node
   * cannot tell whether they do.
   */
  readonly kind: 'one-way' | 'both-ways' | 'untold'
  readonly deaf: readonly string[]
  readonly unheard: readonly string[]
  readonly text: string
  readonly fix: string
}

export interface HearingStatus {
  readonly rows: readonly HearingRow[]
  readonly cuts: readonly CutStatus[]
}
