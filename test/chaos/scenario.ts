/** The type of a scenario, and the steps that several scenarios share. */

import { pick } from '../../src/forecast/hosts/random.ts'
import { type Process, processesOf } from '../hosts/host.ts'
import { nowMs, patienceMs, signal, sleep, until, wake } from '../hosts/shell.ts'
import {
  outlast,
  pidOf,
  powerLoss,
  powerOn,
  type Said,
  status,
  type TestNode,
  type,
} from '../integration/nodeTestbed.ts'
import { nodesWithAddress, waitUntilStable } from './check.ts'
import type { ScenarioInfo } from './plan.ts'
import { withTimeLimit } from './serviceManager.ts'
import type { TestCluster } from './testCluster.ts'

export interface Scenario extends ScenarioInfo {
  /** What hosts made of namespaces lack for this scenario. */
  readonly lacks?: string
  /**
   * Begins on a stable cluster of all nodes. It may leave hosts without power and cables disconnected:
   * `restoreCluster` repairs this afterwards.
   */
  run(cluster: TestCluster): Promise<Outcome>
}

export interface Outcome {
  /** From the fault until the last address was configured on its new node. */
  readonly recoveryMs?: number
  /** The period in which two nodes may be active at once, because neither can know about the other. */
  readonly permittedOverlap?: { readonly fromMs: number; readonly toMs: number }
}

/** Added to each time limit, because the machine may be loaded. */
export const slackMs = 700

export const randomNode = (cluster: TestCluster): TestNode => pick(cluster.random, cluster.nodes)
export const otherNodes = (cluster: TestCluster, node: TestNode): TestNode[] =>
  cluster.nodes.filter(one => one !== node)

/** A node that runs at least one group. */
export function randomActiveNode(cluster: TestCluster): TestNode {
  const holders = new Set(cluster.groups.flatMap(one => nodesWithAddress(cluster, one)))
  return pick(
    cluster.random,
    cluster.nodes.filter(node => holders.has(node.name)),
  )
}

export const groupsOn = (cluster: TestCluster, node: TestNode) =>
  cluster.groups.filter(one => nodesWithAddress(cluster, one).includes(node.name))

/** Before a check that nothing has happened: returns when the daemon of each host with power has worked for `ms`. */
export const letWork = (cluster: TestCluster, ms: number): Promise<void> =>
  outlast(
    cluster.nodes.filter(({ host }) => host.power !== undefined),
    ms,
  )

/** The time from `sinceMs` until the last address was configured on a node. Undefined if no address moved. */
export function movedMs(cluster: TestCluster, sinceMs: number): number | undefined {
  const last = cluster.addressChanges().findLast(({ on, atMs }) => on && atMs > sinceMs)
  return last === undefined ? undefined : last.atMs - sinceMs
}

export const recoverySince = (cluster: TestCluster, sinceMs: number): Outcome => {
  const recoveryMs = movedMs(cluster, sinceMs)
  return recoveryMs === undefined ? {} : { recoveryMs }
}

/** Runs a `tandem` command on the node. Fails if the exit code is not one of `codes`. */
export async function runTandem(node: TestNode, command: string, codes: readonly number[] = [0]): Promise<Said> {
  const result = await withTimeLimit(`tandem ${command} on ${node.name}`, type(node, ...command.split(' ')), 60_000)
  if (codes.includes(result.code)) return result
  throw new Error(`tandem ${command} on ${node.name}: exit code ${result.code}, ${result.err || result.out}`)
}

/** Cuts the power of a host. Returns the time of the power loss. */
export async function cutPower(cluster: TestCluster, node: TestNode): Promise<number> {
  cluster.serviceManager.disable(node)
  const atMs = nowMs()
  await powerLoss(cluster.testbed, node)
  cluster.recordPowerLoss(node)
  return atMs
}

export async function restorePower(cluster: TestCluster, node: TestNode): Promise<void> {
  await powerOn(node)
  await cluster.testbed.heal(node.name)
  cluster.serviceManager.enable(node)
}

/** Switches all hosts on, connects all cables and starts all daemons. Then waits until the cluster is stable. */
export async function restoreCluster(cluster: TestCluster): Promise<void> {
  for (const node of cluster.nodes) {
    if (node.host.power === undefined) await powerOn(node)
    await cluster.testbed.heal(node.name)
    cluster.serviceManager.enable(node)
  }
  await waitUntilStable(cluster)
}

export type Component = 'tandemd' | 'beat'

/** Kills programs of a node with SIGKILL and waits until the service manager has started them again. */
export async function killAndAwaitRestart(node: TestNode, components: readonly Component[]): Promise<void> {
  const old = components.map(name => pidOfRunning(node, name))
  for (const pid of old) signal(pid, 'SIGKILL')
  await until(`new ${components.join(' and ')} on ${node.name}`, patienceMs, () =>
    components.every((name, i) => ![undefined, old[i]].includes(pidOf(node, name))),
  )
}

function pidOfRunning(node: TestNode, component: Component): number {
  const pid = pidOf(node, component)
  if (pid === undefined) throw new Error(`${component} does not run on ${node.name}`)
  return pid
}

/**
 * After tandem-beat or tandem-lease was killed: may a lease have expired before the new one renewed it? Then an address was removed,
 * and came back later. A lease of 2 s, renewed each second, expires 1 s after the kill at the earliest, and an exact one a little
 * sooner. On a loaded machine the new process may need longer to start. A kill of tandemd alone ends no lease.
 */
export async function leaseMayHaveExpired(cluster: TestCluster, killedMs: number): Promise<boolean> {
  const isUp = async (node: TestNode) => (await status(node))?.beat.state === 'up'
  await until('an answer from every tandemd', patienceMs, async () =>
    (await Promise.all(cluster.nodes.map(isUp))).every(Boolean),
  )
  const downMs = nowMs() - killedMs
  const expired = downMs + cluster.timing.keepaliveMs > (cluster.hasLifetimeLease ? 900 : 600)
  if (expired) cluster.note(`the heartbeats were down for ${Math.round(downMs)} ms: leases may have expired`)
  return expired
}

/** All processes of a host except the two that keep its namespaces. */
function pausableProcesses(node: TestNode): readonly Process[] {
  return processesOf(node.host).filter(({ pid, command }) => pid !== node.host.power?.init && command !== 'cat')
}

/** Stops programs of a node with SIGSTOP for `ms`. Default: all its processes. The kernel of the host still answers. */
export async function pause(
  node: TestNode,
  ms: number,
  components?: readonly Component[],
): Promise<{ fromMs: number; toMs: number }> {
  const pids = components?.map(name => pidOfRunning(node, name)) ?? pausableProcesses(node).map(({ pid }) => pid)
  const fromMs = nowMs()
  try {
    for (const pid of pids) signal(pid, 'SIGSTOP')
    await sleep(ms)
  } finally {
    for (const pid of pids) wake(pid)
  }
  return { fromMs, toMs: nowMs() }
}

/** Fails if the takeover was earlier than `leastMs` or later than `mostMs` after the fault. */
export function checkRecoveryTime({ recoveryMs = 0 }: Outcome, leastMs: number, mostMs: number): void {
  if (recoveryMs < leastMs || recoveryMs > mostMs)
    throw new Error(
      `takeover ${Math.round(recoveryMs)} ms after the fault; expected ${leastMs} to ${Math.round(mostMs)} ms`,
    )
}
