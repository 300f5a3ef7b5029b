/** Faults of single links. While some heartbeats arrive, nothing may move. */

import { between, pick } from '../../../src/forecast/hosts/random.ts'
import { inNetwork } from '../../hosts/place.ts'
import { nowMs, run, sleep } from '../../hosts/shell.ts'
import { status, type TestNode } from '../../integration/nodeTestbed.ts'
import { checkNothingMoved, waitUntilStable } from '../check.ts'
import { startNetworkFaults } from '../networkFaults.ts'
import { letWork, randomNode, type Scenario } from '../scenario.ts'

const devices = ['eth0', 'eth1'] as const

/** The number of bytes that a node has sent on an interface. */
async function sentBytes(node: TestNode, device: string): Promise<number> {
  const output = await run(inNetwork(node.host.place, ['ip', '-s', '-j', 'link', 'show', device]))
  const [link] = JSON.parse(output) as { stats64: { tx: { bytes: number } } }[]
  return link!.stats64.tx.bytes
}

export const links: readonly Scenario[] = [
  {
    name: 'RedundantPath',
    async run(cluster) {
      const node = randomNode(cluster)
      const device = pick(cluster.random, devices)
      const sinceMs = nowMs()
      await cluster.testbed.cut(node.name, device)
      await letWork(cluster, cluster.timing.deadtimeMs * 1.5)
      checkNothingMoved(cluster, sinceMs)
      const report = await status(node)
      const dead = report?.nodes.flatMap(one => one.links).filter(one => one.state === 'dead').length
      if (!dead) throw new Error(`${device} of ${node.name} is cut, but its status shows no dead link`)
      await cluster.testbed.heal(node.name, device)
      await waitUntilStable(cluster)
      checkNothingMoved(cluster, sinceMs)
      return {}
    },
  },
  {
    name: 'LinkFlap',
    async run(cluster) {
      const node = randomNode(cluster)
      const sinceMs = nowMs()
      const untilMs = sinceMs + 2 * cluster.timing.deadtimeMs
      while (nowMs() < untilMs) {
        const device = pick(cluster.random, [...devices, undefined])
        await cluster.testbed.cut(node.name, device)
        await sleep(between(cluster.random, 0, cluster.timing.deadtimeMs / 3))
        await cluster.testbed.heal(node.name, device)
        await sleep(between(cluster.random, cluster.timing.keepaliveMs, 3 * cluster.timing.keepaliveMs))
      }
      await waitUntilStable(cluster)
      await letWork(cluster, cluster.timing.deadtimeMs)
      checkNothingMoved(cluster, sinceMs)
      return {}
    },
  },
  {
    name: 'LossyNetwork',
    async run(cluster) {
      const loss = between(cluster.random, 0.05, 0.3)
      const duplicate = between(cluster.random, 0, 0.5)
      const maxDelayMs = between(cluster.random, 5, cluster.timing.keepaliveMs)
      cluster.note(
        `loss ${(loss * 100).toFixed(0)} %, delay up to ${maxDelayMs.toFixed(0)} ms, duplicates ${(duplicate * 100).toFixed(0)} %`,
      )
      const sinceMs = nowMs()
      const faults = await startNetworkFaults(cluster)
      try {
        for (const [i, a] of cluster.nodes.entries())
          for (const b of cluster.nodes.slice(i + 1))
            await faults.between(a, b, { loss, duplicate, delayMs: [0, maxDelayMs] })
        await sleep(2 * cluster.timing.deadtimeMs)
      } finally {
        await faults.clear()
      }
      await waitUntilStable(cluster)
      checkNothingMoved(cluster, sinceMs)
      return {}
    },
  },
  {
    name: 'Bandwidth',
    async run(cluster) {
      const { keepaliveMs } = cluster.timing
      const peers = cluster.nodes.length - 1
      const ms = Math.max(4_000, 10 * keepaliveMs)
      const fromMs = nowMs()
      const before = await Promise.all(cluster.nodes.map(node => sentBytes(node, 'eth1')))
      await sleep(ms)
      const after = await Promise.all(cluster.nodes.map(node => sentBytes(node, 'eth1')))
      const seconds = (nowMs() - fromMs) / 1000
      const rates = after.map((bytes, i) => (bytes - before[i]!) / seconds)
      cluster.note(`bytes per second on eth1: ${rates.map(Math.round).join(', ')}`)
      // A node sends one datagram per keepalive to each peer. The limit is 4 KiB/s for each peer with a keepalive of 200 ms.
      const limit = (4096 * 200 * peers) / keepaliveMs
      const [highest, lowest] = [Math.max(...rates), Math.min(...rates)]
      if (highest > limit) throw new Error(`${Math.round(highest)} bytes per second on eth1, the limit is ${limit}`)
      if (lowest < 100) throw new Error(`${Math.round(lowest)} bytes per second on eth1: too few for heartbeats`)
      return {}
    },
  },
]
