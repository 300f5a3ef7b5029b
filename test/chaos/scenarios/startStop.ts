/** Regular starts and stops of nodes. The scenarios and their names come from CTS, the test suite of Linux-HA. */

import { between, type Random } from '../../../src/forecast/hosts/random.ts'
import { processesOf } from '../../hosts/host.ts'
import { nowMs, sleep } from '../../hosts/shell.ts'
import type { TestNode } from '../../integration/nodeTestbed.ts'
import { checkNothingMoved, nothingActive, waitUntilStable } from '../check.ts'
import { type Outcome, otherNodes, randomActiveNode, randomNode, recoverySince, type Scenario } from '../scenario.ts'
import type { TestCluster } from '../testCluster.ts'

async function stopOne(cluster: TestCluster, node: TestNode): Promise<Outcome> {
  const sinceMs = nowMs()
  await cluster.serviceManager.stop(node)
  await waitUntilStable(cluster, otherNodes(cluster, node))
  return recoverySince(cluster, sinceMs)
}

/** Starts a node. Nothing may move, unless auto_failback is on. */
async function startOne(cluster: TestCluster, node: TestNode): Promise<void> {
  const sinceMs = nowMs()
  cluster.serviceManager.enable(node)
  await waitUntilStable(cluster)
  if (!cluster.setup.failback) checkNothingMoved(cluster, sinceMs)
}

async function stopAll(cluster: TestCluster): Promise<void> {
  await Promise.all(cluster.nodes.map(cluster.serviceManager.stop))
  checkNothingLeft(cluster)
}

/** Fails if a service, an address or a process of Tandem is left on any node. */
function checkNothingLeft(cluster: TestCluster): void {
  if (!nothingActive(cluster)) throw new Error('all nodes are stopped, but a service or an address is still active')
  for (const node of cluster.nodes) {
    const left = processesOf(node.host).find(({ command }) => /tandem|sleep/.test(command))
    if (left !== undefined) throw new Error(`${node.name} is stopped, but "${left.command}" still runs (${left.pid})`)
  }
}

const shuffled = <T>(random: Random, list: readonly T[]): T[] =>
  list
    .map(item => ({ item, at: random() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item)

export const startStop: readonly Scenario[] = [
  { name: 'Stop', run: cluster => stopOne(cluster, randomActiveNode(cluster)) },
  {
    name: 'Start',
    async run(cluster) {
      const node = randomNode(cluster)
      await stopOne(cluster, node)
      await sleep(between(cluster.random, 0, cluster.timing.deadtimeMs))
      await startOne(cluster, node)
      return {}
    },
  },
  {
    name: 'Flip',
    async run(cluster) {
      for (const node of shuffled(cluster.random, cluster.nodes).slice(0, 2)) {
        await stopOne(cluster, node)
        await startOne(cluster, node)
      }
      return {}
    },
  },
  {
    name: 'Restart',
    async run(cluster) {
      const node = randomActiveNode(cluster)
      const sinceMs = nowMs()
      await cluster.serviceManager.stop(node)
      cluster.serviceManager.enable(node)
      await waitUntilStable(cluster)
      return cluster.setup.failback ? {} : recoverySince(cluster, sinceMs)
    },
  },
  {
    name: 'StartOneByOne',
    policies: ['take'], // with the other policies, a node that starts alone waits for its peers: it may be cut off
    async run(cluster) {
      await stopAll(cluster)
      const [first, ...rest] = shuffled(cluster.random, cluster.nodes)
      const sinceMs = nowMs()
      cluster.serviceManager.enable(first!)
      const up = [first!]
      await waitUntilStable(cluster, up)
      const outcome = recoverySince(cluster, sinceMs)
      for (const node of rest) {
        up.push(node)
        cluster.serviceManager.enable(node)
        await waitUntilStable(cluster, up)
      }
      return outcome
    },
  },
  {
    name: 'SimulStart',
    async run(cluster) {
      await stopAll(cluster)
      const sinceMs = nowMs()
      for (const node of cluster.nodes) cluster.serviceManager.enable(node)
      await waitUntilStable(cluster)
      return recoverySince(cluster, sinceMs)
    },
  },
  {
    name: 'SimulStop',
    async run(cluster) {
      await stopAll(cluster)
      await sleep(between(cluster.random, 0, 1000))
      checkNothingLeft(cluster)
      return {}
    },
  },
  {
    name: 'StopOneByOne',
    async run(cluster) {
      const all = shuffled(cluster.random, cluster.nodes)
      for (const [i, node] of all.entries()) {
        await cluster.serviceManager.stop(node)
        const left = all.slice(i + 1)
        // The third node is home of no group: it only votes.
        const canRun = left.some(({ name }) => cluster.groups.some(({ home }) => home === name))
        if (canRun) await waitUntilStable(cluster, left)
      }
      checkNothingLeft(cluster)
      return {}
    },
  },
  {
    name: 'RestartOneByOne',
    async run(cluster) {
      for (const node of shuffled(cluster.random, cluster.nodes)) {
        await cluster.serviceManager.stop(node)
        cluster.serviceManager.enable(node)
        await waitUntilStable(cluster)
      }
      return {}
    },
  },
  {
    name: 'PartialStart',
    async run(cluster) {
      const node = randomNode(cluster)
      await stopOne(cluster, node)
      const sinceMs = nowMs()
      cluster.serviceManager.enable(node)
      await sleep(between(cluster.random, 0, 1200))
      await cluster.serviceManager.stop(node)
      await waitUntilStable(cluster, otherNodes(cluster, node))
      if (!cluster.setup.failback) checkNothingMoved(cluster, sinceMs)
      return {}
    },
  },
]
