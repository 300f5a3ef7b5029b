/**
 * Two nodes with a ping node and `split_policy ask`. A node that reaches neither its peer nor the ping node must stop its groups,
 * and no node may take a group from a peer that may be alive.
 */

import { between } from '../../../src/forecast/hosts/random.ts'
import { inNetwork } from '../../hosts/place.ts'
import { nowMs, run, sleep, until } from '../../hosts/shell.ts'
import { status, type TestNode } from '../../integration/nodeTestbed.ts'
import { checkNothingMoved, nodesWithAddress, nothingActive, waitUntilStable } from '../check.ts'
import { startNetworkFaults } from '../networkFaults.ts'
import {
  checkRecoveryTime,
  cutPower,
  groupsOn,
  letWork,
  type Outcome,
  otherNodes,
  pause,
  randomActiveNode,
  randomNode,
  recoverySince,
  restorePower,
  type Scenario,
  slackMs,
} from '../scenario.ts'
import type { TestCluster } from '../testCluster.ts'

const policies = ['ask'] as const
const heartbeatPort = 694

/** Disconnects the client, which is also the ping node, from its switch (`nomaster`), or connects it again (`master`). */
const setPingNodePort = (cluster: TestCluster, state: 'nomaster' | 'master'): Promise<unknown> =>
  run(
    inNetwork(cluster.testbed.lan, [
      'ip',
      'link',
      'set',
      cluster.clientPort,
      state,
      ...(state === 'master' ? ['br0'] : []),
    ]),
  )

/** Waits until the node has noticed the state of the ping node. Before that, a scenario would test nothing. */
async function untilPingIs(cluster: TestCluster, node: TestNode, state: 'up' | 'dead'): Promise<void> {
  await until(`${node.name} to report the ping node as ${state}`, 2 * cluster.timing.deadtimeMs + 5_000, async () => {
    const pings = (await status(node))?.pings
    return pings !== undefined && pings.length > 0 && pings.every(one => one.state === state)
  })
}

async function untilDead(cluster: TestCluster, node: TestNode, peer: TestNode): Promise<void> {
  await until(`${node.name} to report ${peer.name} as dead`, cluster.timing.deadtimeMs + 5_000, async () => {
    return (await status(node))?.nodes.some(one => one.name === peer.name && one.state === 'dead') === true
  })
}

/**
 * Waits until `taker` has all addresses, and checks the time of the takeover.
 * `checkOverlaps` checks later that the other node had released them before.
 */
async function untilTakeover(cluster: TestCluster, taker: TestNode, sinceMs: number, cutMs: number): Promise<Outcome> {
  const { deadtimeMs, keepaliveMs } = cluster.timing
  await until(`${taker.name} to have all addresses`, deadtimeMs + 10_000, () =>
    cluster.groups.every(one => nodesWithAddress(cluster, one).join() === taker.name),
  )
  const outcome = recoverySince(cluster, sinceMs)
  checkRecoveryTime(
    outcome,
    deadtimeMs - keepaliveMs - slackMs,
    cutMs - sinceMs + deadtimeMs + 2 * keepaliveMs + slackMs,
  )
  return outcome
}

export const askPolicy: readonly Scenario[] = [
  {
    name: 'HolderCutOff',
    policies,
    async run(cluster) {
      const node = randomActiveNode(cluster)
      const moving = groupsOn(cluster, node)
      const other = otherNodes(cluster, node)[0]!
      const sinceMs = nowMs()
      await cluster.testbed.cut(node.name)
      const outcome = await untilTakeover(cluster, other, sinceMs, nowMs())
      for (const { address } of moving) {
        const changes = cluster.addressChanges().filter(one => one.what === address && one.atMs > sinceMs)
        const removedMs = changes.find(one => one.node === node.name && !one.on)!.atMs
        const addedMs = changes.find(one => one.node === other.name && one.on)!.atMs
        cluster.note(`address removed ${Math.round(addedMs - removedMs)} ms before the takeover`)
      }
      await waitUntilStable(cluster, [other])
      await sleep(between(cluster.random, 0, cluster.timing.deadtimeMs))
      await cluster.testbed.heal(node.name)
      await waitUntilStable(cluster)
      return outcome
    },
  },
  {
    // Like a wrong firewall rule on one node. That node may be the active or the waiting node.
    name: 'HeartbeatsDropped',
    policies,
    async run(cluster) {
      const receiver = randomNode(cluster)
      const [sender] = otherNodes(cluster, receiver) as [TestNode]
      const sinceMs = nowMs()
      cluster.note(`${receiver.name} drops the heartbeats of ${sender.name}`)
      const faults = await startNetworkFaults(cluster)
      try {
        await faults.oneWay(sender, receiver, { loss: 1, udpPort: heartbeatPort })
        await untilDead(cluster, receiver, sender)
        await letWork(cluster, between(cluster.random, 1, 3) * cluster.timing.deadtimeMs)
        checkNothingMoved(cluster, sinceMs)
      } finally {
        await faults.clear()
      }
      await waitUntilStable(cluster)
      checkNothingMoved(cluster, sinceMs)
      return {}
    },
  },
  {
    name: 'HeartbeatsLost',
    policies,
    async run(cluster) {
      const [a, b] = cluster.nodes as [TestNode, TestNode]
      const sinceMs = nowMs()
      const faults = await startNetworkFaults(cluster)
      try {
        await faults.between(a, b, { loss: 1, udpPort: heartbeatPort })
        await Promise.all([untilDead(cluster, a, b), untilDead(cluster, b, a)])
        await letWork(cluster, between(cluster.random, 1, 2) * cluster.timing.deadtimeMs)
        checkNothingMoved(cluster, sinceMs)
      } finally {
        await faults.clear()
      }
      await waitUntilStable(cluster)
      await letWork(cluster, cluster.timing.deadtimeMs)
      checkNothingMoved(cluster, sinceMs)
      return {}
    },
  },
  {
    name: 'PingLostOnOneNode',
    policies,
    async run(cluster) {
      // The nodes receive each other's heartbeats, so neither is cut off. Without `ipfail`, a lost ping node moves no group.
      const node = randomNode(cluster)
      const sinceMs = nowMs()
      const faults = await startNetworkFaults(cluster)
      try {
        cluster.note(`the ping node does not answer ${node.name}`)
        await faults.toClient(node, { loss: 1 })
        await untilPingIs(cluster, node, 'dead')
        await untilPingIs(cluster, otherNodes(cluster, node)[0]!, 'up')
        await letWork(cluster, cluster.timing.deadtimeMs)
      } finally {
        await faults.clear()
      }
      await untilPingIs(cluster, node, 'up')
      await waitUntilStable(cluster)
      checkNothingMoved(cluster, sinceMs)
      return {}
    },
  },
  {
    name: 'PingNodeDead',
    policies,
    async run(cluster) {
      const sinceMs = nowMs()
      await setPingNodePort(cluster, 'nomaster')
      try {
        for (const node of cluster.nodes) await untilPingIs(cluster, node, 'dead')
        await letWork(cluster, cluster.timing.deadtimeMs)
        checkNothingMoved(cluster, sinceMs)
      } finally {
        await setPingNodePort(cluster, 'master')
      }
      for (const node of cluster.nodes) await untilPingIs(cluster, node, 'up')
      await waitUntilStable(cluster)
      checkNothingMoved(cluster, sinceMs)
      return {}
    },
  },
  {
    name: 'PingDecides',
    policies,
    async run(cluster) {
      const isolated = randomNode(cluster)
      const other = otherNodes(cluster, isolated)[0]!
      const faults = await startNetworkFaults(cluster)
      try {
        cluster.note(`the nodes are cut off from each other, and ${isolated.name} also from the ping node`)
        const sinceMs = nowMs()
        await faults.toClient(isolated, { loss: 1 })
        await faults.between(isolated, other, { loss: 1 })
        const cutMs = nowMs()
        const mustMove = groupsOn(cluster, isolated).length > 0
        const outcome = mustMove ? await untilTakeover(cluster, other, sinceMs, cutMs) : {}
        await letWork(cluster, cluster.timing.deadtimeMs)
        await waitUntilStable(cluster, [other])
        return outcome
      } finally {
        await faults.clear()
      }
    },
  },
  {
    name: 'PeerAndPingDead',
    policies,
    async run(cluster) {
      // The remaining node reaches neither its peer nor the ping node. It may be the one that is cut off, so it must stop its groups.
      const node = randomNode(cluster)
      const remaining = otherNodes(cluster, node)[0]!
      await setPingNodePort(cluster, 'nomaster')
      let repairedMs = 0
      try {
        await untilPingIs(cluster, remaining, 'dead')
        await cutPower(cluster, node)
        await until('all groups to stop', cluster.timing.deadtimeMs + 5_000, () => nothingActive(cluster))
        const sinceMs = nowMs()
        await letWork(cluster, between(cluster.random, 1.2, 2) * cluster.timing.deadtimeMs)
        checkNothingMoved(cluster, sinceMs)
      } finally {
        await setPingNodePort(cluster, 'master')
        repairedMs = nowMs()
      }
      await waitUntilStable(cluster, [remaining])
      const outcome = recoverySince(cluster, repairedMs)
      await restorePower(cluster, node)
      await waitUntilStable(cluster)
      return outcome
    },
  },
  {
    name: 'PauseWithAsk',
    policies,
    async run(cluster) {
      // The kernel of the paused node still answers. Its peer cannot know whether services run there, so it must not take over.
      const node = randomActiveNode(cluster)
      const ms = between(cluster.random, 1.3, 2.5) * cluster.timing.deadtimeMs
      cluster.note(`${node.name} paused for ${Math.round(ms)} ms`)
      const { fromMs } = await pause(node, ms)
      await waitUntilStable(cluster)
      await letWork(cluster, cluster.timing.deadtimeMs)
      // The lease may expire during the pause. Then the address disappears and comes back to the same node.
      const moved = cluster.addressChanges().find(one => one.atMs > fromMs && one.on && one.node !== node.name)
      if (moved !== undefined) throw new Error(`${moved.node} took ${moved.what} from a paused node`)
      checkNothingMoved(cluster, fromMs, true)
      return {}
    },
  },
]
