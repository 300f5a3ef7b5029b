/** What agents may know about the cluster. */
import type { ClusterView } from '../../agents/base/clusterView.ts'
import type { Cluster } from '../../core/step.ts'

export const clusterView = (state: () => Cluster): ClusterView => ({
  ownEpoch(group) {
    const { groups, config } = state()
    const { owner, epoch } = groups.get(group)!.assignment
    return owner === config.self ? epoch : undefined
  },
  isAlive(node) {
    const peer = state().members.peers.get(node)
    return peer !== undefined && !peer.left && (peer.health === 'up' || peer.health === 'late')
  },
})
