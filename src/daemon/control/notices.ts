/** Short lists that a node adds to its heartbeats only while it has something to say. */
import * as v from 'valibot'
import type { AgentNotices } from '../../agents/base/clusterView.ts'
import type { NodeId } from '../../common/types.ts'
import type { Cluster } from '../../core/state.ts'

/** The words of each topic. */
export const NoticesNote = v.record(v.string(), v.array(v.string()))
export type NoticesNote = v.InferOutput<typeof NoticesNote>

type Topic = 'drill' | 'errors' | 'hardware' | 'held-back' | 'sent' | 'taken-back' | `of ${string}`

export interface Notices {
  /** Replaces what this node says on that topic. */
  post(topic: Topic, words: readonly string[]): void
  /** What that node says now. Nothing while it is dead, and for a moment during a move. */
  of(node: NodeId, topic: Topic): readonly string[]
  /** Whether a drill makes that node silent, or switches it off. Only words for people may depend on that. */
  isDrilled(node: string): boolean
}

/**
 * @param noteOf the last note of a node, even of a dead one.
 * @param changed called when `note` has changed.
 */
export function openNotices(
  state: () => Cluster,
  noteOf: (node: NodeId) => NoticesNote | undefined,
  changed: () => void,
): Notices & { note(): NoticesNote | undefined } {
  const own = new Map<Topic, string[]>()
  return {
    post(topic, words) {
      if (words.join() === (own.get(topic) ?? []).join()) return
      if (words.length === 0) own.delete(topic)
      else own.set(topic, [...words])
      changed()
    },
    of: (node, topic) => (state().members.peers.get(node)?.health === 'dead' ? [] : (noteOf(node)?.[topic] ?? [])),
    isDrilled: node =>
      [own.get('drill'), ...[...state().members.peers.keys()].map(peer => noteOf(peer)?.['drill'])].some(words =>
        words?.includes(node),
      ),
    note: () => (own.size === 0 ? undefined : Object.fromEntries(own)),
  }
}

/** Each resource has a topic of its own. */
export const agentNotices = (notices: () => Notices): AgentNotices => ({
  post: (resource, text) => notices().post(`of ${resource}`, text === undefined ? [] : [text]),
  of: (node, resource) => notices().of(node as NodeId, `of ${resource}`)[0],
})
