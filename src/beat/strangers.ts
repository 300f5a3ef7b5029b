/**
 * Tells the heartbeats of another cluster on the same port from those of a node of this cluster that has a wrong key. Their headers
 * are not signed with our key, so the answer only chooses a message.
 */
import type { NodeId } from '../common/types.ts'
import type { Codebook } from '../membership/codebook.ts'
import type { Datagram } from '../membership/datagram.ts'
import { saidSender, saidVersions } from '../membership/packet.ts'

export interface Strangers {
  /** Takes a datagram with a wrong signature. */
  isStranger(book: Codebook, self: NodeId, bytes: Uint8Array, source: string): boolean
  /** Takes a heartbeat with a correct signature. */
  heard(datagram: Pick<Datagram, 'from' | 'boot'>, source: string): void
}

/** An attacker can forge any number of source addresses. */
const mostSources = 64

export function newStrangers(): Strangers {
  /** Senders with the name of a peer. One is a stranger if that peer, as another process, was heard after it. */
  const namesakes = new Map<string, { readonly from: NodeId; readonly boot: string; isStranger: boolean }>()
  return {
    isStranger(book, self, bytes, source) {
      const { reads, version } = saidVersions(bytes)
      if (version === 0 || reads < version) return false // no Tandem writes this, so it is no cluster either
      const said = saidSender(book, bytes)
      if (said === undefined || said.from === self) return true
      const known = namesakes.get(source)
      if (known?.boot === said.boot) return known.isStranger
      if (namesakes.size >= mostSources) namesakes.clear()
      namesakes.set(source, { ...said, isStranger: false })
      return false
    },
    heard({ from, boot }, source) {
      if (namesakes.size === 0) return
      namesakes.delete(source)
      for (const one of namesakes.values()) if (one.from === from && one.boot !== boot) one.isStranger = true
    },
  }
}
