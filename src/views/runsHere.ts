/** Whether a job that belongs to a group may begin on this node now. Pure. */
import { lateEndMs } from '../common/lease.ts'
import type { Group, NodeId } from '../common/types.ts'
import { claimHere } from '../core/claims.ts'
import { heldUntilMs } from '../core/heldAddresses.ts'
import { type Cluster, ownerOf } from '../core/state.ts'

/**
 * The state of the core may be old, as just after a pause of the host. So the answer has the time limit of an address: it ends before
 * another node may take the group.
 */
export function runsHere(c: Cluster, group: Group, on: readonly NodeId[], nowMs: number): boolean {
  const isOwner = ownerOf(c, group) === c.config.self
  const isCurrent = nowMs < heldUntilMs(c) + lateEndMs(c.config.timing)
  return isOwner && on.length === 1 && claimHere(c, group).state === 'running' && isCurrent
}
