/** A cluster of one real node and simulated peers (see `simulated/`). */

import type { Host } from '../test/hosts/host.ts'
import type { MeasuredCluster } from '../test/hosts/measuredCluster.ts'
import type { SimulatedNode } from '../test/hosts/observer.ts'
import { history, type Status, tandem, writeFiles } from '../test/hosts/product.ts'
import { closeOnSignal } from '../test/hosts/setup.ts'
import { nowMs, sleep, until } from '../test/hosts/shell.ts'
import { openTestbed, type Testbed } from '../test/hosts/testbed.ts'
import { pendingWork } from './clusterSpec.ts'
import { clusterOf, type Homes, nameOf, timing } from './scale.ts'
import { type Peers, startPeers } from './simulated/peers.ts'

/** The name of the real node. */
export const realNode = nameOf(0)

export interface MixedCluster extends MeasuredCluster {
  readonly host: Host
  readonly peers: Peers
  readonly simulatedNodes: readonly SimulatedNode[]
}

/** The description of such a cluster. */
export interface MixedClusterSpec {
  readonly nodes: number
  readonly groups: number
  readonly homes: Homes
  /** The node that takes over when another one fails. */
  readonly successor: string
}

type Work = (cluster: MixedCluster) => Promise<void>

/** Starts the cluster, calls `work`, and removes the cluster. */
export async function withMixedCluster(
  root: string,
  { nodes, groups, homes, successor }: MixedClusterSpec,
  work: Work,
): Promise<void> {
  let testbed: Testbed | undefined
  let peers: Peers | undefined
  const close = async (): Promise<void> => {
    await peers?.close()
    await testbed?.close()
  }
  closeOnSignal(close)
  try {
    const spec = clusterOf(nodes, groups, homes, successor)
    const simulatedNodes = spec.names.slice(1).map((name, i) => ({ name, address: `10.77.0.${i + 2}` }))
    testbed = await openTestbed({
      names: [realNode],
      simulatedNodes,
      observerScript: `${root}/test/hosts/observer.pl`,
      prefix: 16,
    })
    const host = testbed.hosts[0]!
    writeFiles(host, `${root}/etc-examples/demo`, spec.files)
    const product = tandem(root)
    peers = await startPeers(root, testbed, {
      configDir: `${host.dir}/ha.d`,
      broadcast: '10.77.255.255',
      peers: simulatedNodes,
    })
    product.start(host) // only now: a node that is alone for a warntime is cut off, and gives up its groups
    const measured = { testbed, product, timing, address: spec.address, say: () => {}, live: false }
    const cluster = { ...measured, host, peers, simulatedNodes }
    await waitUntilAllIdle(cluster)
    await expectMoves(cluster, 0, 0, 'the start')
    await work(cluster)
  } finally {
    await close()
  }
}

/** Waits until all nodes are idle. Throws at once if a node refuses heartbeats or an order, or is cut off. */
export async function waitUntilAllIdle(cluster: MixedCluster): Promise<Status> {
  const endMs = nowMs() + 120_000
  for (;;) {
    const status = await cluster.product.status(cluster.host)
    const report = await cluster.peers.send({ verb: 'report' })
    const { refused } = report
    const errors = [...(status ? troublesOf(status) : []), ...report.troubles, ...refusals('the peers', refused)]
    if (errors.length > 0) throw new Error(`the cluster is in trouble: ${errors.join('; ')}`)
    const nodes = cluster.simulatedNodes.length + 1
    const [busyPeer] = Object.entries(report.pendingWork)
    const [problem] = status?.problems?.filter(({ code }) => !harmless.test(code)) ?? []
    const pending = pendingWork(status, nodes) ?? problem?.text ?? (busyPeer && `${busyPeer[0]}: ${busyPeer[1]}`)
    if (status && pending === undefined) return status
    if (nowMs() > endMs) throw new Error(`timed out, waiting for an idle cluster: ${pending}`)
    await sleep(200)
  }
}

/** Throws unless exactly so many groups have moved since that time. The real node records the moves of all nodes. */
export async function expectMoves({ host }: MixedCluster, sinceMs: number, count: number, what: string): Promise<void> {
  const moves = (await history(host, ['assigned'])).filter(({ atMs }) => atMs > sinceMs)
  if (moves.length === count) return
  throw new Error(`${what} made ${moves.length} moves instead of ${count}; the last one: ${moves.at(-1)?.text}`)
}

/** Problems that make a measurement useless: the peers have other files or keys, or their heartbeats are refused. */
export function troublesOf({ problems = [], beat }: Status): readonly string[] {
  const texts = problems.filter(({ code }) => serious.includes(code)).map(({ code, text }) => `${code}: ${text}`)
  return [...texts, ...refusals('the real node', beat.refused ?? {})]
}

/** Codes of problems that do not matter here: late programs on a loaded machine, and advice about the configuration. */
const harmless = /^(LATE|HA\d+)$/

const serious = ['DIFFERS', 'HEARTBEAT']

export const refusals = (who: string, refused: Readonly<Record<string, number>>): readonly string[] =>
  Object.entries(refused).map(([why, count]) => `${who} refused ${count} datagrams: ${why}`)

/** Switches a simulated node on and gives it its groups back. `groups`: their number. */
export async function restorePeer(cluster: MixedCluster, failedNode: SimulatedNode, groups: number): Promise<void> {
  const { peers } = cluster
  const { atMs: bootMs } = await peers.send({ verb: 'boot', name: failedNode.name })
  await waitUntilAllIdle(cluster)
  await peers.send({ verb: 'takeover-local', name: failedNode.name })
  await until(`the groups of ${failedNode.name} to be back`, 60_000, async () => {
    const owned = (await waitUntilAllIdle(cluster)).groups.filter(({ owner }) => owner === failedNode.name)
    return owned.length === groups
  })
  await expectMoves(cluster, bootMs, groups, `the return of ${failedNode.name}`)
}
