/** Three nodes. A node that most others do not hear must stop its groups before the others take them over. */

import { between, chance, pick } from '../../../src/forecast/hosts/random.ts'
import { nowMs, sleep, until } from '../../hosts/shell.ts'
import type { TestNode } from '../../integration/nodeTestbed.ts'
import { checkNothingMoved, nodesWithAddress, nothingActive, waitUntilStable } from '../check.ts'
import { startNetworkFaults } from '../networkFaults.ts'
import {
  checkRecoveryTime,
  cutPower,
  groupsOn,
  letWork,
  otherNodes,
  randomActiveNode,
  randomNode,
  recoverySince,
  restorePower,
  type Scenario,
  slackMs,
} from '../scenario.ts'
import type { TestCluster } from '../testCluster.ts'

const policies = ['quorum'] as const

/** Cuts a node off from the others, and returns a function that ends the cut. */
async function cutOff(cluster: TestCluster, node: TestNode, others: readonly TestNode[]): Promise<() => Promise<void>> {
  const faults = await startNetworkFaults(cluster)
  for (const other of others) await faults.between(node, other, { loss: 1 })
  return faults.clear
}

export const quorum: readonly Scenario[] = [
  {
    name: 'MinorityCut',
    policies,
    async run(cluster) {
      const node = randomActiveNode(cluster)
      const moving = groupsOn(cluster, node)
      const others = otherNodes(cluster, node)
      const { deadtimeMs, keepaliveMs } = cluster.timing
      const disconnect = chance(cluster.random, 0.5)
      cluster.note(disconnect ? `${node.name} is disconnected` : `${node.name} reaches only the client`)
      const sinceMs = nowMs()
      if (disconnect) await cluster.testbed.cut(node.name)
      const heal = disconnect ? () => cluster.testbed.heal(node.name) : await cutOff(cluster, node, others)
      const cutMs = nowMs()
      try {
        await until(`the others to have the addresses of ${node.name}`, deadtimeMs + 10_000, () =>
          moving.every(one => nodesWithAddress(cluster, one).some(name => name !== node.name)),
        )
        const outcome = recoverySince(cluster, sinceMs)
        const latestMs = cutMs - sinceMs + deadtimeMs + 4 * keepaliveMs + slackMs // includes the time for the votes
        checkRecoveryTime(outcome, deadtimeMs - keepaliveMs - slackMs, latestMs)
        await waitUntilStable(cluster, others)
        await sleep(between(cluster.random, 0, deadtimeMs))
        return outcome
      } finally {
        await heal()
      }
    },
  },
  {
    name: 'NoQuorum',
    policies,
    async run(cluster) {
      const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode]
      const faults = await startNetworkFaults(cluster)
      try {
        for (const [one, other] of [
          [a, b],
          [b, c],
          [a, c],
        ] as const)
          await faults.between(one, other, { loss: 1 })
        await until('all nodes to stop their groups', cluster.timing.deadtimeMs + 5_000, () => nothingActive(cluster))
        const sinceMs = nowMs()
        await sleep(between(cluster.random, 1.2, 2) * cluster.timing.deadtimeMs)
        checkNothingMoved(cluster, sinceMs)
      } finally {
        await faults.clear()
      }
      const healMs = nowMs()
      await waitUntilStable(cluster)
      return recoverySince(cluster, healMs)
    },
  },
  {
    name: 'OneLinkOfThree',
    policies,
    async run(cluster) {
      // Two nodes do not hear each other, but the third one hears both. So no quorum calls a node dead.
      const node = randomNode(cluster)
      const other = pick(cluster.random, otherNodes(cluster, node))
      cluster.note(`${node.name} and ${other.name} do not hear each other`)
      const sinceMs = nowMs()
      const heal = await cutOff(cluster, node, [other])
      try {
        await letWork(cluster, 2.5 * cluster.timing.deadtimeMs)
        checkNothingMoved(cluster, sinceMs)
      } finally {
        await heal()
      }
      await waitUntilStable(cluster)
      checkNothingMoved(cluster, sinceMs)
      return {}
    },
  },
  {
    name: 'LastOfThree',
    policies,
    async run(cluster) {
      const remaining = randomNode(cluster)
      const [first, second] = otherNodes(cluster, remaining) as [TestNode, TestNode]
      await Promise.all([cutPower(cluster, first), cutPower(cluster, second)])
      await until(`${remaining.name} to stop its groups`, cluster.timing.deadtimeMs + 5_000, () =>
        nothingActive(cluster),
      )
      const sinceMs = nowMs()
      await sleep(between(cluster.random, 1.2, 2) * cluster.timing.deadtimeMs)
      checkNothingMoved(cluster, sinceMs)
      const backMs = nowMs()
      await restorePower(cluster, first)
      await waitUntilStable(cluster, [remaining, first])
      const outcome = recoverySince(cluster, backMs)
      await restorePower(cluster, second)
      await waitUntilStable(cluster)
      return outcome
    },
  },
]
