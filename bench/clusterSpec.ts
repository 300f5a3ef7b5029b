/** Clusters that a case describes itself: number of hosts, configuration files, network. */

import type { MeasuredCluster } from '../test/hosts/measuredCluster.ts'
import { type Files, type Status, type Timing, tandem, writeFiles } from '../test/hosts/product.ts'
import { nowMs, sleep } from '../test/hosts/shell.ts'
import { openTestbed, type Testbed } from '../test/hosts/testbed.ts'

export interface ClusterSpec {
  readonly names: readonly string[]
  readonly timing: Timing
  readonly files: Files
  /** The address that the client probes. */
  readonly address: string
  /** Interval of the probes; 0 for no probes. */
  readonly probeMs: number
  readonly prefix?: number
  readonly heartbeatLink?: boolean
}

/** Long enough for a thousand addresses on a busy machine. */
const startLimitMs = 600_000

/** The three time limits as lines of ha.cf. */
export const timingLines = ({ keepaliveMs, warntimeMs, deadtimeMs }: Timing): string =>
  `keepalive ${keepaliveMs}ms\nwarntime ${warntimeMs}ms\ndeadtime ${deadtimeMs}ms\n`

/**
 * Builds the testbed, starts all daemons and waits until they are idle. The caller must close `testbed`, also after an error.
 *
 * @param programs the source tree whose built programs run.
 */
export async function startCluster(
  root: string,
  spec: ClusterSpec,
  opened: (testbed: Testbed) => void,
  programs = root,
): Promise<MeasuredCluster> {
  const { names, timing, files, address, probeMs, prefix, heartbeatLink } = spec
  const testbed = await openTestbed({
    names,
    observerScript: `${root}/test/hosts/observer.pl`,
    ...(prefix && { prefix }),
    ...(heartbeatLink && { heartbeatLink }),
  })
  opened(testbed)
  for (const host of testbed.hosts) writeFiles(host, `${root}/etc-examples/demo`, files)
  const cluster: MeasuredCluster = { testbed, product: tandem(programs), timing, address, say: () => {}, live: false }
  for (const host of testbed.hosts) cluster.product.start(host)
  await waitUntilIdle(cluster, startLimitMs)
  if (probeMs > 0) testbed.observer.probe(probeMs, address)
  return cluster
}

/** What keeps the cluster from being idle, according to this status. Undefined if it is idle. */
export function pendingWork(status: Status | undefined, nodes: number): string | undefined {
  if (status === undefined) return 'no answer'
  const up = status.nodes.filter(node => node.state === 'up').length
  if (up !== nodes) return `${up} of ${nodes} nodes up`
  const good = ['running', ...(nodes === 1 ? ['alone'] : [])]
  const group = status.groups.find(one => !good.includes(one.state) || one.on.length !== 1 || one.on[0] !== one.owner)
  if (group) return `${group.name} is ${group.state} on ${group.on.join(' and ') || 'no node'}`
  return status.pings?.every(ping => ping.state === 'up') === false ? 'a ping node does not answer' : undefined
}

/** Waits until every node reports an idle cluster. */
export async function waitUntilIdle({ testbed, product }: MeasuredCluster, limitMs = 120_000): Promise<void> {
  const end = nowMs() + limitMs
  for (const host of testbed.hosts) {
    let pending = pendingWork(await product.status(host), testbed.hosts.length)
    while (pending !== undefined) {
      if (nowMs() > end)
        throw new Error(`timed out after ${limitMs / 1000} s, waiting for an idle cluster: ${host.name}: ${pending}`)
      await sleep(100)
      pending = pendingWork(await product.status(host), testbed.hosts.length)
    }
  }
}
