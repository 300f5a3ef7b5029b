/** Checks the observer before any daemon runs: activates an address and a tracer on two nodes, which the observer must report. */
import { nowMs, patienceMs, sleep, until } from '../hosts/shell.ts'
import { ip, runIn } from '../integration/nodeTestbed.ts'
import { nothingActive, overlapsSince } from './check.ts'
import { totalUs } from './overlaps.ts'
import type { TestCluster } from './testCluster.ts'

const overlapMs = 600

/** Returns what the observer measured, in one line. */
export async function checkObserver(cluster: TestCluster): Promise<string> {
  const [group] = cluster.groups
  const [a, b] = cluster.nodes
  if (group === undefined || a === undefined || b === undefined)
    throw new Error('this check needs a group and two nodes')
  const { service, address } = group
  const tracer = (node: typeof a, action: string) =>
    runIn(node.host, [`${node.configDir}/resource.d/tracer`, service, action])
  const sinceMs = nowMs()
  for (const node of [a, b]) {
    await ip(node, `addr add ${address}/32 dev eth0`)
    await tracer(node, 'start')
  }
  await sleep(overlapMs)
  for (const node of [a, b]) {
    await ip(node, `addr del ${address}/32 dev eth0`)
    await tracer(node, 'stop')
  }
  await until('the observer to report that nothing is active', patienceMs, () => nothingActive(cluster))
  const overlaps = overlapsSince(cluster, sinceMs)
  const measured = [service, address].map(what => {
    const us = totalUs(overlaps.filter(one => one.what === what))
    if (us < overlapMs * 1000)
      throw new Error(`${what} was active on two nodes for ${overlapMs} ms, and the observer reported only ${us} us`)
    return `${what} ${us} us`
  })
  const isConflict = cluster.activity
    .traces()
    .some(one => one.event === 'conflict' && one.node === b.name && one.holder === a.name)
  if (!isConflict)
    throw new Error(`${b.name} started ${service} while ${a.name} had its token: no conflict was recorded`)
  return `observer check passed, overlaps: ${measured.join(', ')}`
}
