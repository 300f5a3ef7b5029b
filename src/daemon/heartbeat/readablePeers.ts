/**
 * Tells a peer with another version of Tandem from a recording of its heartbeats. A peer counts its starts (`gen`), and a change of
 * version is a start. So unreadable heartbeats are old if their count is not higher than that of the last readable one. The counts
 * are saved, because a recording must not stop this node after a restart either.
 */
import type { NodeId } from '../../common/types.ts'
import type { StateFile } from '../state/stateFile.ts'

export interface ReadablePeers {
  heard(peer: NodeId, gen: number): void
  isRecording(peer: NodeId, gen: number): boolean
}

export function readablePeers(stateFile: Pick<StateFile, 'kept' | 'save'>): ReadablePeers {
  const gens = new Map((stateFile.kept.peers ?? []).map(({ node, generation }) => [node, generation]))
  return {
    heard(peer, gen) {
      if (gens.get(peer) === gen) return
      gens.set(peer, gen)
      const peers = [...gens].map(([node, generation]) => ({ node, generation }))
      stateFile.save({ peers }).catch(() => undefined) // the next write has them too, and the core reports a full disk
    },
    isRecording: (peer, gen) => gen <= (gens.get(peer) ?? -1),
  }
}
