/**
 * Problems about which copy is right: a refused connection, or differences that a verify has found. Often only one node sees them,
 * so it tells the others, and all show the same.
 */

import type { Finding } from '../../protocol/status.ts'
import type { Host } from '../base/host.ts'
import { hasMismatch, mismatchOf } from './behind.ts'
import { isSameHost } from './config.ts'
import { currentState, drbdEvents } from './events.ts'
import { explainRefusal, standingRefusal } from './refusals.ts'
import { type Connection, connectionsOf, type DrbdState, isFrozen, isLinked, isUp } from './state.ts'

export interface Around {
  readonly self: string
  readonly homes: readonly string[]
  readonly keeper: string | undefined
}

const topicOf = (name: string): string => `drbd ${name}`
const mismatch = 'mismatch'

export function tellDispute(host: Host, name: string): void {
  const state = currentState(host.use(drbdEvents), name)
  const refusal = isUp(state) ? standingRefusal(state) : undefined
  host.cluster?.notices?.post(topicOf(name), refusal?.cause ?? (hasMismatch(host, name) ? mismatch : undefined))
}

const unknown: Around = { self: 'this node', homes: [], keeper: undefined }

/** A mismatch of this node's own copy is not among them: behind.ts reports that. */
export function disputeOf(host: Host, name: string, state: DrbdState, around: Around = unknown): Finding | undefined {
  const { self, homes, keeper } = around
  const others = homes.filter(node => node !== self)
  /** DRBD 8.4 has no name for its peer, and no connection while it is StandAlone. */
  const nodeAt = (one: Connection | undefined): string =>
    one === undefined || one.peer === 'peer'
      ? (others.length === 1 && others[0]) || 'the other node'
      : (others.find(node => isSameHost(node, one.peer)) ?? one.peer)

  function refused(cause: string, peer: string, refuser: string): Finding | undefined {
    const nodes = [self, peer].sort() as [string, string]
    const isPair = others.join() === peer
    const told = explainRefusal(name, cause, { nodes, refuser, isPair, keeper: nodes.find(node => node === keeper) })
    return told && { level: 'error', code: cause === 'split' || cause === 'distant' ? 'SPLIT-BRAIN' : 'DRBD', ...told }
  }

  // A freeze usually ends within seconds, and else is the more urgent problem.
  if (isFrozen(state) && !state.splitBrain) return undefined
  const own = standingRefusal(state)
  if (own !== undefined) return refused(own.cause, nodeAt(state.connections.get(own.id)), self)
  for (const node of others) {
    const cause = host.cluster?.notices?.of(node, topicOf(name))
    if (cause === undefined) continue
    const isConnected = connectionsOf(state).some(one => isLinked(one) && nodeAt(one) === node)
    if (cause !== mismatch && !isConnected) return refused(cause, node, node)
    if (cause === mismatch && isConnected && !hasMismatch(host, name)) {
      const { text, ...advice } = mismatchOf(name)
      return { level: 'error', code: 'DRBD', text: `${text}, so ${node} does not take over`, ...advice }
    }
  }
  return undefined
}
