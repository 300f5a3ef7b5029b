/** Runs one scenario on a stable cluster, and then the checks that every scenario must pass. */

import { randomFor } from '../../src/forecast/hosts/random.ts'
import { type Gap, longestGap } from '../hosts/observer.ts'
import { nowMs, sleep } from '../hosts/shell.ts'
import { log } from '../integration/nodeTestbed.ts'
import { checkLogs, overlapsSince, waitUntilStable } from './check.ts'
import { describeOverlap, type Overlap, totalUs } from './overlaps.ts'
import { type Outcome, restoreCluster, type Scenario } from './scenario.ts'
import { withTimeLimit } from './serviceManager.ts'
import type { TestCluster } from './testCluster.ts'

export interface Result {
  readonly scenario: string
  readonly seconds: number
  readonly recoveryMs?: number
  /** The longest time in which the client got no answer from the address of the first group. */
  readonly outageMs: number
  /** The time in which two nodes were active at once. It includes permitted overlaps. */
  readonly overlapUs: number
}

const limitMs = 240_000

export async function runIteration(
  cluster: TestCluster,
  scenario: Scenario,
  seed: number,
  iteration: number,
): Promise<Result> {
  await waitUntilStable(cluster)
  cluster.random = randomFor(seed, `iteration ${iteration}`)
  const { observer } = cluster
  for (const list of [observer.answers, observer.whoHas, observer.beats]) list.length = 0
  const logLengths = new Map(cluster.nodes.map(node => [node.name, log(node).length]))
  const sinceMs = nowMs()
  await sleep(cluster.random() * cluster.timing.keepaliveMs)
  const outcome = await withTimeLimit(scenario.name, scenario.run(cluster), limitMs)
  await restoreCluster(cluster)
  checkLogs(cluster, logLengths)
  const overlaps = overlapsSince(cluster, sinceMs)
  checkOverlaps(cluster, overlaps, sinceMs, outcome)
  const gap: Gap = longestGap(observer.answers, sinceMs)
  return {
    scenario: scenario.name,
    seconds: (nowMs() - sinceMs) / 1000,
    ...(outcome.recoveryMs !== undefined && { recoveryMs: outcome.recoveryMs }),
    outageMs: gap.ms,
    overlapUs: totalUs(overlaps),
  }
}

/** Fails if two nodes were active at once outside the period that the scenario permits. */
function checkOverlaps(
  cluster: TestCluster,
  overlaps: readonly Overlap[],
  sinceMs: number,
  { permittedOverlap }: Outcome,
): void {
  const isPermitted = (fromMs: number, toMs = fromMs): boolean =>
    permittedOverlap !== undefined && fromMs >= permittedOverlap.fromMs && toMs <= permittedOverlap.toMs
  const forbidden = overlaps.find(one => !isPermitted(one.fromMs, one.toMs))
  if (forbidden !== undefined) {
    const permitted = permittedOverlap && `, permitted from ${permittedOverlap.fromMs} to ${permittedOverlap.toMs}`
    throw new Error(describeOverlap(forbidden) + (permitted ?? ''))
  }
  const conflict = cluster.activity
    .traces()
    .find(one => one.event === 'conflict' && one.atMs > sinceMs && !isPermitted(one.atMs))
  if (conflict !== undefined)
    throw new Error(`${conflict.node} started ${conflict.name} while ${conflict.holder} had its token`)
}
