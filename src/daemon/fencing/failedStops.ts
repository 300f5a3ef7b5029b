/**
 * `failed_stop fence`: switches off a running node that could not stop a group. This file only cuts the power. The heartbeats of
 * the node then stop, and its groups are taken over in the usual way, as from any dead node that is confirmed to be off.
 */
import type { GroupName, NodeId } from '../../common/types.ts'
import { blockedOn, failedStopWords, nodeToFence } from '../../core/failedStops.ts'
import type { Note } from '../../core/note.ts'
import type { Cluster } from '../../core/state.ts'
import type { Clock } from '../../system/clock.ts'
import type { Fencer } from './fencer.ts'

export interface FailedStopOptions {
  readonly fencer: Pick<Fencer, 'switchOff' | 'problems'>
  /** Returns the reason if this node is known to lack the current data of the group. */
  readonly lacking: (group: GroupName) => string | undefined
  /** Returns a text while an operator's `tandem fence off` or `tandem fence prove` runs, otherwise undefined. */
  readonly underWay: () => string | undefined
  readonly noted: (note: Note) => void
  readonly say: (level: 'ERROR', text: string) => void
  readonly clock: Clock
}

const againMs = 5 * 60_000

/** Returns a function to call with each new cluster state. It switches off a node with a failed stop when that is safe. */
export function watchFailedStops(options: FailedStopOptions): (c: Cluster) => void {
  const { fencer, lacking, underWay, noted, say, clock } = options
  let plan: { readonly node: NodeId; readonly ending: AbortController; dueMs: number } | undefined
  return c => {
    const node = underWay() === undefined ? nodeToFence(c, lacking, clock.nowMs()) : undefined
    if (node !== plan?.node) {
      // Cancel the planned switch-off, even if only the heartbeats of the node are late. The network might be split, and then the
      // rules in src/core/fencing.ts must decide which node fences first.
      plan?.ending.abort()
      // Wait for one deadtime, so that the node can log the failed stop and send its alert before it loses power.
      plan = node && { node, ending: new AbortController(), dueMs: clock.nowMs() + c.config.timing.deadtimeMs }
    }
    if (plan === undefined || clock.nowMs() < plan.dueMs) return
    if (fencer.problems().some(({ level }) => level === 'error')) return // a faulty switch might hit another machine
    plan.dueMs = clock.nowMs() + againMs
    const { signal } = plan.ending
    const groups = blockedOn(c, plan.node).map(({ name }) => name)
    noted({
      code: 'ordered',
      words: failedStopWords(plan.node),
      groups,
      moves: [],
    })
    void fencer.switchOff(plan.node, signal).then(done => {
      if ('why' in done && !signal.aborted)
        say('ERROR', `${node} could not be switched off: ${done.why}; the next attempt is in 5 min`)
    })
  }
}
