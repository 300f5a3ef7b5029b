/** Waits for a stable cluster, and checks that it agrees with the observer. */

import type { Status } from '../../src/protocol/status.ts'
import { nowMs, until } from '../hosts/shell.ts'
import { group, hasAddress, log, status, type TestNode } from '../integration/nodeTestbed.ts'
import { activeOn, findOverlaps, type Overlap } from './overlaps.ts'
import type { ServiceGroup, TestCluster } from './testCluster.ts'

/** The cluster is stable if the owners of all groups have not changed for this time. */
const steadyMs = 300

/**
 * Waits until the cluster is stable: every node in `alive` reports that all groups run, and all agree on the owners.
 * Then compares their reports with the records of the observer.
 */
export async function waitUntilStable(
  cluster: TestCluster,
  alive: readonly TestNode[] = cluster.nodes,
  limitMs?: number,
): Promise<void> {
  const timeoutMs = limitMs ?? 2 * cluster.timing.deadtimeMs + cluster.timing.initdeadMs + 15_000
  let reason: string | undefined = 'no node was asked'
  let since = nowMs()
  let owners = ''
  await until('a stable cluster', timeoutMs, async () => {
    const reports = await Promise.all(alive.map(status))
    const reasons = reports.map((report, i) => whyUnstable(cluster, alive, alive[i]!, report))
    reason = reasons.find(one => one !== undefined) ?? ownerConflict(cluster, reports as Status[])
    const now = reason ?? JSON.stringify(cluster.groups.map(one => group(reports[0]!, one.name).on))
    if (now !== owners || reason !== undefined) since = nowMs()
    owners = now
    return reason === undefined && nowMs() - since > steadyMs
  }).catch(error => {
    throw new Error(`${(error as Error).message}: ${reason}`)
  })
  await checkObserverAgrees(cluster, alive)
}

/** Why the cluster is not stable, according to the status of this node. Undefined if it is. */
function whyUnstable(
  cluster: TestCluster,
  alive: readonly TestNode[],
  node: TestNode,
  report?: Status,
): string | undefined {
  if (report === undefined) return `${node.name} gives no status`
  if (report.beat.state !== 'up') return `tandem-beat does not run on ${node.name}`
  for (const one of report.nodes) {
    const expected = alive.some(({ name }) => name === one.name) ? 'up' : 'dead'
    if (one.state !== expected)
      return `${node.name} reports that ${one.name} is ${one.state} (${one.why ?? 'no reason'})`
  }
  for (const { name, home } of cluster.groups) {
    const { state, on, owner, by, resources, why } = group(report, name)
    if (state !== 'running' && state !== 'alone') return `${node.name} reports that ${name} is ${state} (${why})`
    if (on.length !== 1 || on[0] !== owner)
      return `${node.name} reports that ${name} is on ${on.join(' and ') || 'no node'}`
    if (!alive.some(one => one.name === owner)) return `${node.name} reports that ${name} is on ${owner}, which is off`
    if (owner === node.name && resources.some(one => one.state !== 'running'))
      return `a resource of ${name} does not run`
    const failbackDue = owner !== home && by === 'policy' && cluster.setup.failback
    if (failbackDue && alive.some(one => one.name === home))
      return `${name} has not moved back from ${owner} to ${home}`
  }
  const allAlive = alive.length === cluster.nodes.length
  return allAlive && report.state !== 'ok' ? `${node.name} reports "${report.headline}"` : undefined
}

function ownerConflict(cluster: TestCluster, reports: readonly Status[]): string | undefined {
  for (const { name } of cluster.groups) {
    const owners = new Set(reports.map(one => group(one, name).owner))
    if (owners.size > 1) return `the nodes disagree on the owner of ${name}: ${[...owners].join(', ')}`
  }
  return undefined
}

/** The status of a node can be this old, so a mismatch counts only if it lasts longer. */
const staleMs = 1_500

/** Fails unless the status, the tracers, the address events and the kernels report the same owner for each group. */
async function checkObserverAgrees(cluster: TestCluster, alive: readonly TestNode[]): Promise<void> {
  let mismatch: string | undefined
  await until('the observer to agree', staleMs, async () => {
    mismatch = await findMismatch(cluster, alive)
    return mismatch === undefined
  }).catch(() => {
    throw new Error(mismatch)
  })
}

async function findMismatch(cluster: TestCluster, alive: readonly TestNode[]): Promise<string | undefined> {
  const report = await status(alive[0]!)
  if (report === undefined) return `${alive[0]!.name} gives no status any more`
  const withPower = cluster.nodes.filter(node => node.host.power !== undefined)
  for (const one of cluster.groups) {
    const [owner = '?'] = group(report, one.name).on
    const configured: string[] = []
    for (const node of withPower) if (await hasAddress(node, one.address)) configured.push(node.name)
    const sources = {
      tracers: nodesRunning(cluster, one),
      'address events': nodesWithAddress(cluster, one),
      kernels: configured,
    }
    for (const [source, nodes] of Object.entries(sources)) {
      if (nodes.length !== 1 || nodes[0] !== owner)
        return `status: ${one.name} is on ${owner}; ${source}: ${nodes.join(', ') || 'no node'}`
    }
  }
  return undefined
}

/** The nodes on which the tracer of the group is active, and those that have its address. */
export const nodesRunning = (cluster: TestCluster, { service }: ServiceGroup) =>
  activeOn(cluster.activity.changes(), service)
export const nodesWithAddress = (cluster: TestCluster, { address }: ServiceGroup) =>
  activeOn(cluster.addressChanges(), address)

/** True if no node has a tracer or an address of any group. */
export const nothingActive = (cluster: TestCluster): boolean =>
  cluster.groups.every(one => nodesRunning(cluster, one).length === 0 && nodesWithAddress(cluster, one).length === 0)

/** All overlaps that ended after `sinceMs` or have not ended yet. */
export function overlapsSince(cluster: TestCluster, sinceMs: number): readonly Overlap[] {
  const all = findOverlaps([...cluster.activity.changes(), ...cluster.addressChanges()], nowMs())
  return all.filter(one => one.toMs > sinceMs)
}

/**
 * Fails if a service was started or stopped, or an address moved, after `sinceMs`.
 * @param expired leases may have expired, so ignore address changes. `waitUntilStable` has checked where the addresses are now.
 */
export function checkNothingMoved(cluster: TestCluster, sinceMs: number, expired = false): void {
  const traces = cluster.activity.traces().filter(({ atMs, event }) => atMs > sinceMs && event !== 'absent')
  // The kernel keeps the addresses of a host without power until their lease expires. Ignore those events.
  const withoutPower = new Set(cluster.nodes.filter(({ host }) => host.power === undefined).map(({ name }) => name))
  const moved = cluster
    .addressChanges()
    .filter(({ atMs, node }) => atMs > sinceMs && !expired && !withoutPower.has(node))
  const [first] = [
    ...traces.map(({ atMs, node, name, event }) => `${event} of ${name} on ${node} at ${atMs.toFixed(3)}`),
    ...moved.map(
      ({ atMs, node, what, on }) => `${what} ${on ? 'added to' : 'removed from'} ${node} at ${atMs.toFixed(3)}`,
    ),
  ]
  if (first !== undefined) throw new Error(`unexpected change: ${first}`)
}

/** Text that a log contains after a crash of a program. */
const crashText = /AssertionError|Uncaught|Unhandled|TypeError|ReferenceError|RangeError|^\s+at .*\.cjs:\d+/m

/** Fails if the log of a node contains a crash. `from`: the length of each log at the start of the iteration. */
export function checkLogs(cluster: TestCluster, from: ReadonlyMap<string, number>): void {
  for (const node of cluster.nodes) {
    const text = log(node).slice(from.get(node.name) ?? 0)
    const at = text.search(crashText)
    if (at >= 0) throw new Error(`crash on ${node.name}: ${text.slice(at, at + 300)}`)
  }
}
