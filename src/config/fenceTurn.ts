/** Reads `fence_turn` of ha.cf. */
import { exactSpan } from '../common/duration.ts'
import { neededTurnMs, usualTurnMs } from '../common/fenceTurn.ts'
import { type Entry, lastOf, readLast } from './entries.ts'
import type { Diagnostics } from './problem.ts'
import type { Settings } from './settings.ts'

const leastMs = 2_000
const advice = 'write the length that "tandem fence prove" advises, or remove this line'

/** Undefined if ha.cf asks for no shorter turn, or if the nodes take no turns. */
export function readFenceTurn(
  entries: readonly Entry[],
  { nodes, fences, timing }: Pick<Settings, 'nodes' | 'fences' | 'timing'>,
  diagnostics: Diagnostics,
): number | undefined {
  const at = lastOf(entries, 'fence_turn')
  const written = readLast(entries, 'fence_turn')
  if (at === undefined || written === undefined) return undefined
  const turnMs = Math.round(written)
  if (turnMs < leastMs || turnMs > usualTurnMs) {
    const why = `a turn lasts from ${exactSpan(leastMs)} to ${exactSpan(usualTurnMs)}`
    const text = `fence_turn ${at.text} is too ${turnMs < leastMs ? 'short' : 'long'}`
    diagnostics.error('HA186', at, { text, why, fix: advice })
    return undefined
  }
  const hasFences = entries.some(({ directive }) => directive === 'fence')
  if (!hasFences || nodes.length !== 2) {
    const why = hasFences
      ? 'only a cluster of two nodes takes turns; a quorum switches a dead node off at once'
      : 'ha.cf has no fence lines, so no node is switched off'
    diagnostics.warning('HA187', at, { text: 'fence_turn has no effect', why, fix: 'remove this line' })
    return undefined
  }
  const lines = Math.max(1, ...[...fences.values()].map(ways => ways.length))
  if (turnMs === usualTurnMs) return undefined
  if (turnMs < neededTurnMs(0, lines, timing.keepaliveMs))
    diagnostics.warning('HA186', at, {
      text: `fence_turn ${at.text} leaves too little time to switch a node off, with a keepalive of ${exactSpan(timing.keepaliveMs)}`,
      why: `a take-over may still wait ${exactSpan(usualTurnMs)}, and after a failure of the links the node with the groups may be switched off`,
      fix: advice,
    })
  return turnMs
}
