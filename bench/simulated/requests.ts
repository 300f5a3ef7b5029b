/**
 * The protocol between the bench and the process of the simulated nodes: one JSON value in each line. All times are ms of
 * CLOCK_MONOTONIC.
 */
import type { SimulatedNode } from '../../test/hosts/observer.ts'

/** The argument of the process, as JSON. */
export interface PeersOptions {
  /** The folder with `ha.cf`, `haresources` and `authkeys` of the real node. */
  readonly configDir: string
  /** The destination address of the heartbeats. */
  readonly broadcast: string
  readonly peers: readonly SimulatedNode[]
}

export type PeersRequest =
  /** Power loss: the node sends nothing any more, and its groups do not run. */
  | { readonly verb: 'crash'; readonly name: string }
  /** Switches the node on after a power loss. */
  | { readonly verb: 'boot'; readonly name: string }
  /** The node takes over the groups that have it as their home, as with `tandem takeover local`. */
  | { readonly verb: 'takeover-local'; readonly name: string }
  | { readonly verb: 'report' }
  /** Deletes the recorded delays, votes and confirmations. */
  | { readonly verb: 'forget' }

export interface PeersReport {
  readonly atMs: number
  /** For each running node that is not idle: what it still has to do. */
  readonly pendingWork: Readonly<Record<string, string>>
  /** The number of refused datagrams, by reason. Must be empty. */
  readonly refused: Readonly<Record<string, number>>
  /** Problems that the simulated nodes reported. Must be empty. */
  readonly troubles: readonly string[]
  /** Since `forget`: the longest delay from the time at which the work of a node was due until it was done. */
  readonly lateMaxMs: number
  /**
   * Since `forget`: which node reported which other node as dead. The time is that of sending, or of arrival for reports of the real
   * node.
   */
  readonly votes: readonly { readonly by: string; readonly dead: string; readonly atMs: number }[]
  /** The same for reports that a group has a new owner. */
  readonly agreed: readonly { readonly by: string; readonly atMs: number }[]
  /** UDP payload of the longest heartbeat of any node so far. */
  readonly longestBytes: number
}
