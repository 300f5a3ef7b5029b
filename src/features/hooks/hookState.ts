/** Which hook a node owes for a group. Pure. */
import type { Group } from '../../common/types.ts'
import type { HookState } from '../../config/hooks.ts'
import { claimHere } from '../../core/claims.ts'
import { hasChecks } from '../../core/health.ts'
import type { Cluster } from '../../core/state.ts'

/** `isAdopted`: the group ran here before this tandemd had started it. */
export interface SeenState {
  readonly state: HookState
  readonly isAdopted?: boolean
}

/**
 * The state of this node for the group. Undefined: it stays as it was, because a start or stop is under way or something is not
 * known yet. So a restart in place calls nothing.
 *
 * @param before the last result of this tandemd.
 */
export function seenIn(c: Cluster, group: Group, before: HookState | undefined): SeenState | undefined {
  const { state, healthy, sick, noCarrier } = claimHere(c, group)
  if (state === 'running') return { state: 'active', isAdopted: before === undefined }
  const isFirstStart = before === undefined && state === 'starting' && c.groups.get(group.name)!.run.had === 0
  if (isFirstStart) return { state: 'waiting' }
  if (state !== 'stopped' || c.leaving !== undefined) return undefined
  if (sick || noCarrier) return { state: 'sick' }
  return healthy || !hasChecks(group) || before === 'active' ? { state: 'waiting' } : undefined
}
