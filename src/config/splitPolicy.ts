/** Reads `split_policy` in ha.cf, and warns if nothing keeps a group from running on both nodes. */
import type { NodeId, SplitPolicy } from '../common/types.ts'
import { type Entry, lastOf, readLast } from './entries.ts'
import { type Diagnostics, type TextRange, wholeFile } from './problem.ts'

/** What one of two nodes does when it no longer hears the other one. Default: `ask` with ping nodes, otherwise `take`. */
export function readSplitPolicy(
  entries: readonly Entry[],
  nodes: readonly NodeId[],
  pinged: boolean,
  diagnostics: Diagnostics,
): SplitPolicy {
  const at = lastOf(entries, 'split_policy')
  const written = readLast(entries, 'split_policy')
  if (nodes.length > 2 && at) reportNoEffect(at, nodes.length, diagnostics)
  if (nodes.length <= 2 && at && written === 'ask' && !pinged) {
    const fix = 'write "ping ADDRESS" with the address of a router, or write "split_policy wait" or "split_policy take"'
    diagnostics.error('HA161', at, { text: 'split_policy ask without ping', why: 'there is no ping node to ask', fix })
  }
  const isChosen = entries.some(({ directive, values }) => directive === 'split_policy' && values.length > 0)
  const isFenced = entries.some(({ directive }) => directive === 'fence')
  if (nodes.length === 2 && !isChosen && !pinged && !isFenced) reportTakeoverRisk(entries, diagnostics)
  return written ?? (pinged ? 'ask' : 'take')
}

function reportNoEffect(at: TextRange, count: number, diagnostics: Diagnostics): void {
  const why = `a quorum of the ${count} nodes decides`
  diagnostics.warning('HA162', at, {
    text: 'split_policy has no effect with three or more nodes',
    why,
    fix: 'remove the line',
  })
}

function reportTakeoverRisk(entries: readonly Entry[], diagnostics: Diagnostics): void {
  const last = entries.filter(entry => entry.directive === 'node').at(-1)
  diagnostics.warning('HA160', last?.word ?? wholeFile, {
    text: 'a network failure between the nodes starts the groups on both of them',
    why: 'neither node can check whether the other one is dead',
    fix: 'write "ping ADDRESS" with the address of a router, so that only the node that reaches it continues; or use two independent links, and write "split_policy take" to accept the risk',
  })
}
