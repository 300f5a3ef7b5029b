/** What the manager tells agents about the cluster. */
import type { AloneAnswer, CopyCondition, Epoch, GroupName, NodeId, SyncReport } from '../../common/types.ts'

export interface ClusterView {
  /** The epoch of the group; undefined if this node is not its owner. */
  ownEpoch(group: GroupName): Epoch | undefined
  /** True if another node owns the group, or may have its data from a run with its present line. Only for a node that has no copy. */
  mayHaveRunElsewhere(group: GroupName): boolean
  isAlive(node: NodeId): boolean
  /** A number of `common/release.ts`. */
  releaseOf?(node: NodeId): number
  /** `dead`: the node has fallen silent without a shutdown. `fenced`: and it is confirmed off. */
  deathOf?(node: NodeId): 'dead' | 'fenced' | undefined
  /** An operator has declared that the node is gone, and has given up its newer data. */
  isLost(node: NodeId): boolean
  /** The last heartbeat of the node says that it has shut down. It may have started again unheard. */
  hasLeft(node: NodeId): boolean
  /** False if the last heartbeat of the other node says that the group is stopped there, or does not name it. */
  mayRun(node: NodeId, group: GroupName): boolean
  /** The last heartbeat of the node says that Tandem ends there, and that the group runs on in maintenance. */
  hasLeftRunning?(node: NodeId, group: GroupName): boolean
  /** The group is in maintenance, and runs on this node; or it runs nowhere, and this node owns it. */
  isMaintainedHere?(group: GroupName): boolean
  /** When another node has said that it has data of the group which this node may lack. Only its last heartbeat counts. */
  leadAtMs?(group: GroupName): number | undefined
  /** Undefined unless this is a pair with a witness, and the record of its group belongs to that resource. */
  recordOf?(resource: string): OwnRecord | undefined
  /** Undefined unless this is a pair, and the resource a replicated disk or database. */
  copyOf?(resource: string): OwnCopy | undefined
  readonly notices?: AgentNotices
}

/** Whether the copies of one resource count. Their replication cannot tell that after a restore; see `core/copies.ts`. */
export interface OwnCopy {
  isInvalid(): boolean
  /** Then nothing that the copy of the partner says about itself is a reason against this one. */
  isPartnersInvalid(): boolean
  /** The partner is heard, and both copies are valid. Otherwise the agent begins no replication, in either direction. */
  mayConnect(): boolean
  /** An order has accepted the loss of all that this copy lacks, so its start overrides the objections of the replication. */
  isChosen(): boolean
  /**
   * Call this at each check. Only `empty` and `copied` make an invalid copy valid.
   * @param isFed writes can reach the copy now, from clients or from the partner; undefined: not known.
   */
  found(is: CopyCondition, isFed?: boolean): void
}

/** One short text of a resource for its agent on the other nodes. The heartbeats carry it for as long as it stands. */
export interface AgentNotices {
  post(resource: string, text: string | undefined): void
  of(node: string, resource: string): string | undefined
}

/**
 * Who has all confirmed writes, by the record: `both`, or only this node (`self`) or its `partner`. Without a record: `due` if a
 * sync report would make the first one now, else `none`.
 */
export type RecordStanding = 'none' | 'due' | 'both' | 'self' | 'partner'

/** Whether a record says that this node has every confirmed write of the resource. */
export const isInRecord = (cluster: ClusterView | undefined, resource: string): boolean =>
  ['both', 'self'].includes(cluster?.recordOf?.(resource)?.standing() ?? 'none')

/** `RecordAccess` for one resource, whose agent holds up the writes itself. */
export interface OwnRecord {
  standing(): RecordStanding
  goAlone(): AloneAnswer
  foundInSync(atMs: number): void
  syncReport(): SyncReport['is'] | undefined
  /** Takes back the last sync report. */
  withdraw(): void
  /** The partner is dead, or has shut down. */
  isPartnerGone(): boolean
  /** As `mayRun`. */
  mayRunOnPartner(): boolean
}
