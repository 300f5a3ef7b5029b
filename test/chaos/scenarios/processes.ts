/** Killed and paused programs. The services on the node continue to run. */

import { between, chance, pick } from '../../../src/forecast/hosts/random.ts'
import { rootOf } from '../../hosts/processes.ts'
import { nowMs, peek, signal } from '../../hosts/shell.ts'
import { logFromNow, renewerOf } from '../../integration/nodeTestbed.ts'
import { checkNothingMoved, overlapsSince, waitUntilStable } from '../check.ts'
import { describeOverlap } from '../overlaps.ts'
import {
  type Component,
  checkRecoveryTime,
  groupsOn,
  killAndAwaitRestart,
  leaseMayHaveExpired,
  letWork,
  pause,
  randomActiveNode,
  recoverySince,
  type Scenario,
  slackMs,
} from '../scenario.ts'
import { stopScriptsMs } from '../scriptTimes.ts'
import type { TestCluster } from '../testCluster.ts'

const kinds: readonly (readonly Component[])[] = [['tandemd'], ['beat'], ['tandemd', 'beat']]

/** The process numbers of all tracers, as text to compare. */
const tracerPids = (cluster: TestCluster): string =>
  cluster.nodes
    .flatMap(({ name, host }) =>
      cluster.groups.map(
        ({ service }) => `${name} ${service} ${peek(`${rootOf(host.power?.init)}/run/tracer-${service}.pid`)}`,
      ),
    )
    .join()

export const processes: readonly Scenario[] = [
  {
    name: 'ComponentFail',
    async run(cluster) {
      const node = randomActiveNode(cluster)
      const kind = pick(cluster.random, kinds)
      const withRenewer = chance(cluster.random, 0.3)
      cluster.note(`kill -9 of ${kind.join(' and ')}${withRenewer ? ' and tandem-lease' : ''} on ${node.name}`)
      const sinceMs = nowMs()
      if (withRenewer) for (const pid of renewerOf(node)) signal(pid, 'SIGKILL')
      await killAndAwaitRestart(node, kind)
      const expired = (withRenewer || kind.includes('beat')) && (await leaseMayHaveExpired(cluster, sinceMs))
      await waitUntilStable(cluster)
      await letWork(cluster, cluster.timing.deadtimeMs) // a peer that wrongly calls the node dead does so within this time
      checkNothingMoved(cluster, sinceMs, expired)
      return {}
    },
  },
  {
    name: 'Reattach',
    async run(cluster) {
      const before = tracerPids(cluster)
      const sinceMs = nowMs()
      await Promise.all(cluster.nodes.map(node => killAndAwaitRestart(node, ['tandemd'])))
      await waitUntilStable(cluster)
      await letWork(cluster, cluster.timing.deadtimeMs)
      checkNothingMoved(cluster, sinceMs)
      const after = tracerPids(cluster)
      if (after !== before) throw new Error(`services were restarted: processes before ${before}, now ${after}`)
      return {}
    },
  },
  {
    name: 'PauseShort',
    async run(cluster) {
      const node = randomActiveNode(cluster)
      const { deadtimeMs, keepaliveMs } = cluster.timing
      const ms = between(cluster.random, 0.1 * deadtimeMs, 0.8 * deadtimeMs - keepaliveMs)
      cluster.note(`${node.name} paused for ${Math.round(ms)} ms`)
      const { fromMs } = await pause(node, ms)
      await waitUntilStable(cluster)
      await letWork(cluster, deadtimeMs)
      // The lease is shorter than deadtime: the address may disappear and come back, but it must not move to another node.
      checkNothingMoved(cluster, fromMs, true)
      return {}
    },
  },
  {
    name: 'PauseLong',
    policies: ['take'],
    async run(cluster) {
      const node = randomActiveNode(cluster)
      const { deadtimeMs, keepaliveMs } = cluster.timing
      const ms = between(cluster.random, 1.3 * deadtimeMs, 2.5 * deadtimeMs)
      cluster.note(`${node.name} paused for ${Math.round(ms)} ms`)
      const newLogText = logFromNow(node)
      const { fromMs, toMs } = await pause(node, ms)
      const outcome = recoverySince(cluster, fromMs)
      if (outcome.recoveryMs === undefined) throw new Error(`${node.name} was paused, and no node took over its groups`)
      checkRecoveryTime(outcome, deadtimeMs - keepaliveMs - slackMs, deadtimeMs + keepaliveMs + slackMs)
      await waitUntilStable(cluster)
      const runningAgain = groupsOn(cluster, node)
      if (!cluster.setup.failback && runningAgain.length > 0)
        throw new Error(`${node.name} took ${runningAgain[0]!.name} back after the pause, without auto_failback`)
      if (cluster.hasLifetimeLease) {
        const overlap = overlapsSince(cluster, fromMs).find(({ what }) => what.includes('.'))
        if (overlap !== undefined)
          throw new Error(`address on two nodes in spite of the lease: ${describeOverlap(overlap)}`)
      }
      const stopMs = 2 * keepaliveMs + slackMs + stopScriptsMs([newLogText()])
      return { ...outcome, permittedOverlap: { fromMs, toMs: toMs + stopMs } }
    },
  },
]
