/** Power losses and a full disk. */

import { between, chance, pick } from '../../../src/forecast/hosts/random.ts'
import { nowMs, sleep, until } from '../../hosts/shell.ts'
import { pidOf, runIn, status } from '../../integration/nodeTestbed.ts'
import { checkNothingMoved, nodesWithAddress, waitUntilStable } from '../check.ts'
import {
  cutPower,
  groupsOn,
  killAndAwaitRestart,
  letWork,
  otherNodes,
  randomActiveNode,
  recoverySince,
  restorePower,
  runTandem,
  type Scenario,
  slackMs,
} from '../scenario.ts'

export const power: readonly Scenario[] = [
  {
    name: 'FastDetection',
    async run(cluster) {
      const node = randomActiveNode(cluster)
      const lost = groupsOn(cluster, node)
      const { deadtimeMs, keepaliveMs } = cluster.timing
      await sleep(between(cluster.random, 0, keepaliveMs))
      const fromMs = await cutPower(cluster, node)
      const offMs = nowMs()
      await until(`another node to have the addresses of ${node.name}`, deadtimeMs + keepaliveMs + 10_000, () =>
        lost.every(one => nodesWithAddress(cluster, one).some(name => name !== node.name)),
      )
      const { recoveryMs = 0 } = recoverySince(cluster, fromMs)
      // With a ping node or three nodes, a takeover needs an answer or votes: allow one more keepalive.
      const keepalives = cluster.setup.policy === 'take' ? 1 : 2
      const latestMs = offMs - fromMs + deadtimeMs + keepalives * keepaliveMs + slackMs
      if (recoveryMs > latestMs) throw new Error(`late takeover, ${Math.round(recoveryMs)} ms after the power loss`)
      if (recoveryMs < deadtimeMs - keepaliveMs - slackMs)
        throw new Error(`early takeover, ${Math.round(recoveryMs)} ms after the power loss`)
      await waitUntilStable(cluster, otherNodes(cluster, node))
      await sleep(between(cluster.random, 0, deadtimeMs))
      await restorePower(cluster, node)
      await waitUntilStable(cluster)
      return { recoveryMs }
    },
  },
  {
    name: 'QuickReboot',
    async run(cluster) {
      // The node boots before its peers call it dead. It must not assume that its groups still run.
      const node = randomActiveNode(cluster)
      await cutPower(cluster, node)
      await sleep(between(cluster.random, 0, cluster.timing.deadtimeMs / 2))
      const sinceMs = nowMs()
      await restorePower(cluster, node)
      await waitUntilStable(cluster)
      return recoverySince(cluster, sinceMs)
    },
  },
  {
    name: 'PowerLossBoth',
    async run(cluster) {
      const staggered = chance(cluster.random, 0.5)
      const gap = () => sleep(staggered ? between(cluster.random, 0, 2 * cluster.timing.deadtimeMs) : 0)
      cluster.note(staggered ? 'one host after the other' : 'all hosts at once')
      if (staggered) for (const node of cluster.nodes) await cutPower(cluster, node).then(gap)
      else await Promise.all(cluster.nodes.map(node => cutPower(cluster, node)))
      const sinceMs = nowMs()
      const bootOrder = chance(cluster.random, 0.5) ? cluster.nodes : cluster.nodes.toReversed()
      if (staggered) for (const node of bootOrder) await restorePower(cluster, node).then(gap)
      else await Promise.all(bootOrder.map(node => restorePower(cluster, node)))
      await waitUntilStable(cluster)
      return recoverySince(cluster, sinceMs)
    },
  },
  {
    name: 'DiskFull',
    async run(cluster) {
      const node = pick(cluster.random, cluster.nodes)
      const inHost = (script: string) => runIn(node.host, ['sh', '-c', script])
      const dir = node.stateDir
      await cluster.serviceManager.stop(node)
      await inHost(`mkdir -p /run/disk && mount -t tmpfs -o size=1m tmpfs /run/disk && cp -a ${dir}/. /run/disk`)
      await inHost(`mount --bind /run/disk ${dir}`)
      cluster.serviceManager.enable(node)
      await waitUntilStable(cluster)
      const sinceMs = nowMs()
      await inHost(`dd if=/dev/zero of=${dir}/filler bs=4096 2>&1 || true`)
      await killAndAwaitRestart(node, ['tandemd'])
      const isSick = async () => (await status(node))?.nodes.some(one => one.name === node.name && one.state === 'sick')
      await until(`${node.name} to be sick`, 10_000, async () => (await isSick()) === true)
      // Tandem must refuse the takeover (code 4). If the node has all groups already, there is nothing to do (code 0).
      await runTandem(node, 'takeover', groupsOn(cluster, node).length === cluster.groups.length ? [0, 4] : [4])
      await letWork(cluster, cluster.timing.deadtimeMs)
      checkNothingMoved(cluster, sinceMs)
      await inHost(`rm ${dir}/filler`)
      await waitUntilStable(cluster)
      await cluster.serviceManager.stop(node)
      await inHost(`umount ${dir} && cp -a /run/disk/. ${dir} && umount /run/disk`)
      if (pidOf(node, 'beat') !== undefined) throw new Error('tandem-beat still runs after the stop')
      cluster.serviceManager.enable(node)
      await waitUntilStable(cluster)
      return {}
    },
  },
]
