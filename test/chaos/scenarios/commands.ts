/** Commands of the administrator, also contradictory ones, and the replacement of the key. */

import { between, pick } from '../../../src/forecast/hosts/random.ts'
import { nowMs, sleep, until } from '../../hosts/shell.ts'
import { behave, configure, misbehave, status } from '../../integration/nodeTestbed.ts'
import { checkNothingMoved, nodesRunning, nodesWithAddress, waitUntilStable } from '../check.ts'
import {
  groupsOn,
  letWork,
  otherNodes,
  randomActiveNode,
  recoverySince,
  runTandem,
  type Scenario,
} from '../scenario.ts'
import { authkeys, type TestCluster } from '../testCluster.ts'

/** The number of datagrams that each node has refused, by reason, as text to compare. */
const refusedDatagrams = async (cluster: TestCluster): Promise<string> =>
  JSON.stringify(await Promise.all(cluster.nodes.map(async node => (await status(node))?.beat.refused)))

export const commands: readonly Scenario[] = [
  {
    name: 'Standby',
    async run(cluster) {
      const node = randomActiveNode(cluster)
      const sinceMs = nowMs()
      await runTandem(node, 'standby')
      const outcome = recoverySince(cluster, sinceMs)
      if (groupsOn(cluster, node).length > 0) throw new Error(`${node.name} is in standby but still runs a group`)
      await sleep(between(cluster.random, 0, cluster.timing.deadtimeMs))
      await runTandem(node, 'unstandby')
      await waitUntilStable(cluster)
      return outcome
    },
  },
  {
    name: 'TakeoverOnBoth',
    async run(cluster) {
      const sinceMs = nowMs()
      // Only one node can get the groups. The other command may fail, but it must print a reason.
      const codes = [0, 1, 4, 5]
      const results = await Promise.all(
        cluster.nodes.map(async node => {
          await sleep(between(cluster.random, 0, 100))
          return runTandem(node, 'takeover --timeout 20', codes)
        }),
      )
      const withoutReason = results.find(one => one.code !== 0 && one.err === '')
      if (withoutReason !== undefined) throw new Error(`takeover: exit code ${withoutReason.code} without a message`)
      await waitUntilStable(cluster)
      return recoverySince(cluster, sinceMs)
    },
  },
  {
    name: 'StandbyOnBoth',
    async run(cluster) {
      // The second node cannot give its groups to another node: Tandem may refuse its standby, or it may time out.
      await Promise.all(cluster.nodes.map(node => runTandem(node, 'standby --timeout 4', [0, 1, 4, 5])))
      for (const node of cluster.nodes) await runTandem(node, 'unstandby', [0, 4])
      await waitUntilStable(cluster)
      return {}
    },
  },
  {
    name: 'ResourceRecover',
    async run(cluster) {
      const from = randomActiveNode(cluster)
      const [group] = groupsOn(cluster, from)
      const to = pick(cluster.random, otherNodes(cluster, from))
      misbehave(to, `${group!.service}.start-fails`)
      const sinceMs = nowMs()
      const { err } = await runTandem(to, 'takeover', [1])
      if (!err.includes(`${group!.name} failed to start on ${to.name}`)) throw new Error(`unexpected message: ${err}`)
      behave(to, `${group!.service}.start-fails`)
      await until(`${group!.name} to run on another node than ${to.name}`, 5_000, () =>
        [nodesRunning(cluster, group!), nodesWithAddress(cluster, group!)].every(
          on => on.length === 1 && on[0] !== to.name,
        ),
      )
      const outcome = recoverySince(cluster, sinceMs)
      await runTandem(to, 'clear')
      await waitUntilStable(cluster)
      return outcome
    },
  },
  {
    name: 'KeyRotation',
    async run(cluster) {
      const sinceMs = nowMs()
      const before = await refusedDatagrams(cluster)
      for (const send of [2, 1]) {
        for (const node of cluster.nodes) {
          configure(node, { authkeys: authkeys(send) })
          await runTandem(node, 'reload')
          await sleep(between(cluster.random, 0, 2 * cluster.timing.keepaliveMs))
        }
      }
      await letWork(cluster, cluster.timing.deadtimeMs)
      await waitUntilStable(cluster)
      checkNothingMoved(cluster, sinceMs)
      const after = await refusedDatagrams(cluster)
      if (after !== before) throw new Error(`datagrams were refused: before ${before}, now ${after}`)
      return {}
    },
  },
]
