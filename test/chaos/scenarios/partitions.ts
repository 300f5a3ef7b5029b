/**
 * Network partitions in which both nodes are alive and neither can know that it is cut off. Without fencing, both run all groups.
 * When they hear each other again, one of them must stop each group. This also happens with `split_policy ask`, if both nodes
 * reach the ping node but nothing passes between them.
 */

import { between, chance, pick } from '../../../src/forecast/hosts/random.ts'
import { nowMs, sleep, until } from '../../hosts/shell.ts'
import { logFromNow, type TestNode } from '../../integration/nodeTestbed.ts'
import { checkNothingMoved, nodesRunning, nodesWithAddress, overlapsSince, waitUntilStable } from '../check.ts'
import { startNetworkFaults } from '../networkFaults.ts'
import { groupsOn, type Outcome, otherNodes, recoverySince, type Scenario, slackMs } from '../scenario.ts'
import { stopScriptsMs } from '../scriptTimes.ts'
import type { TestCluster } from '../testCluster.ts'

/** Cuts the nodes off from each other, and returns a function that ends the cut. */
async function cut(cluster: TestCluster): Promise<() => Promise<void>> {
  const [a, b] = cluster.nodes as [TestNode, TestNode]
  // With a ping node, disconnected cables are the scenario HolderCutOff. Here both nodes must still reach the ping node.
  if (chance(cluster.random, 0.5) && cluster.setup.policy === 'take') {
    cluster.note('cables disconnected')
    await Promise.all([cluster.testbed.cut(a.name), cluster.testbed.cut(b.name)])
    return async () => void (await Promise.all([cluster.testbed.heal(a.name), cluster.testbed.heal(b.name)]))
  }
  cluster.note('the nodes are cut off only from each other')
  const faults = await startNetworkFaults(cluster)
  await faults.between(a, b, { loss: 1 })
  return faults.clear
}

/** How long an overlap may last after the nodes hear each other again: one heartbeat and one stop, without the time of the scripts. */
const resolveMs = (cluster: TestCluster): number => 2 * cluster.timing.keepaliveMs + slackMs

/**
 * After the cut both nodes run each group. The take-over is the newer decision (it has the higher epoch), so the old owner must
 * stop the group. `before`: the old owners.
 */
function checkOldOwnersStopped(cluster: TestCluster, before: ReadonlyMap<string, string>, healMs: number): void {
  for (const { service } of cluster.groups) {
    const stops = cluster.activity
      .traces()
      .filter(one => one.name === service && one.event === 'stop' && one.atMs > healMs)
    if (stops[0]?.node !== before.get(service))
      throw new Error(`${before.get(service)} should stop ${service} first, not ${stops[0]?.node ?? 'no node'}`)
  }
}

async function splitBrain(cluster: TestCluster): Promise<Outcome> {
  const { deadtimeMs, keepaliveMs } = cluster.timing
  const before = new Map(cluster.groups.map(one => [one.service, nodesRunning(cluster, one)[0]!]))
  const newLogText = cluster.nodes.map(logFromNow)
  const cutMs = nowMs()
  const heal = await cut(cluster)
  let healMs = cutMs
  try {
    await until('both nodes to run all groups', deadtimeMs + keepaliveMs + 4_000, () =>
      cluster.groups.every(
        one => nodesRunning(cluster, one).length === 2 && nodesWithAddress(cluster, one).length === 2,
      ),
    )
    // In half of the runs, wait until the announcements of the takeover are over. Later ones are then caused by the heal.
    await sleep(
      chance(cluster.random, 0.5) ? between(cluster.random, 0, deadtimeMs) : between(cluster.random, 5_500, 6_500),
    )
  } finally {
    await heal()
    healMs = nowMs()
  }
  const limitMs = resolveMs(cluster)
  await until('one node to stop its groups', limitMs + 5_000, () =>
    cluster.groups.every(one => nodesRunning(cluster, one).length === 1 && nodesWithAddress(cluster, one).length === 1),
  )
  await sleep(limitMs) // time for announcements, and for wrong further moves
  checkOldOwnersStopped(cluster, before, healMs)
  const scriptsMs = stopScriptsMs(newLogText.map(read => read()))
  checkAnnouncements(cluster, before, healMs, limitMs + scriptsMs)
  for (const [i, read] of newLogText.entries()) {
    const text = read()
    for (const expected of ['returning after partition', 'and this node run '])
      if (!text.includes(expected))
        throw new Error(`the log of ${cluster.nodes[i]!.name} does not contain "${expected}"`)
  }
  await waitUntilStable(cluster)
  return {
    permittedOverlap: { fromMs: cutMs + deadtimeMs - keepaliveMs - slackMs, toMs: healMs + limitMs + scriptsMs },
  }
}

/** Fails if a node that kept an address did not announce it after the heal. Clients could still use the other node. */
function checkAnnouncements(
  cluster: TestCluster,
  before: ReadonlyMap<string, string>,
  healMs: number,
  withinMs: number,
): void {
  for (const { service, address } of cluster.groups) {
    const keeper = cluster.nodes.find(node => node.name !== before.get(service))!
    const announced = cluster.announcements(keeper, address).some(atMs => atMs > healMs && atMs < healMs + withinMs)
    if (!announced)
      throw new Error(`${keeper.name} kept ${address} but did not announce it within ${withinMs} ms after the heal`)
  }
}

export const partitions: readonly Scenario[] = [
  { name: 'SplitBrain', policies: ['take', 'ask'], run: splitBrain },
  {
    name: 'AsymmetricLink',
    policies: ['take', 'ask'],
    async run(cluster) {
      const unheard = pick(
        cluster.random,
        cluster.nodes.filter(node => groupsOn(cluster, node).length > 0),
      )
      const other = otherNodes(cluster, unheard)[0]!
      const faults = await startNetworkFaults(cluster)
      try {
        const device = pick(cluster.random, ['eth0', 'eth1'])
        cluster.note(`${other.name} receives nothing from ${unheard.name}, first on ${device}, then on both links`)
        const firstMs = nowMs()
        await faults.oneWay(unheard, other, { loss: 1 }, device)
        await sleep(1.5 * cluster.timing.deadtimeMs)
        checkNothingMoved(cluster, firstMs)
        const bothMs = nowMs()
        const newLogText = logFromNow(unheard)
        await faults.oneWay(unheard, other, { loss: 1 })
        const limitMs = cluster.timing.deadtimeMs + cluster.timing.keepaliveMs + resolveMs(cluster) + 4_000
        await until(`${other.name} to run all groups`, limitMs, () =>
          cluster.groups.every(one =>
            [nodesRunning(cluster, one), nodesWithAddress(cluster, one)].every(on => on.join() === other.name),
          ),
        )
        const outcome = recoverySince(cluster, bothMs)
        checkShortOverlaps(cluster, bothMs, resolveMs(cluster) + stopScriptsMs([newLogText()]))
        return { ...outcome, permittedOverlap: { fromMs: bothMs, toMs: nowMs() } }
      } finally {
        await faults.clear()
      }
    },
  },
]

/**
 * The heartbeats of the peer show the unheard node that its own heartbeats are lost. So it stops its groups shortly before the
 * peer takes them over. If a stop is late, both nodes may run a group only for as long as after the end of a partition.
 */
function checkShortOverlaps(cluster: TestCluster, sinceMs: number, limitMs: number): void {
  const long = overlapsSince(cluster, sinceMs).find(({ fromMs, toMs }) => toMs - fromMs > limitMs)
  if (long === undefined) return
  throw new Error(`${long.nodes.join(' and ')} both had ${long.what} for ${Math.round(long.toMs - long.fromMs)} ms`)
}
