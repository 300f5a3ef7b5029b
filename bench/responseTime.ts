/**
 * Measures how fast a real node agrees with a takeover. The new owner waits for the confirmation of every other living node. If the real
 * node takes over, it waits only for simulated nodes. So here a simulated node takes over, and the real node has to confirm.
 */

import type { SimulatedNode } from '../test/hosts/observer.ts'
import { nowMs, peek, sleep, until } from '../test/hosts/shell.ts'
import { seeded } from '../test/seed.ts'
import { type MixedCluster, realNode, restorePeer, waitUntilAllIdle } from './mixedCluster.ts'
import { timing } from './scale.ts'

const random = seeded('bench responseTime')

export interface ResponseTime {
  readonly nodes: number
  readonly groups: number
  readonly moved: number
  /** When the real node reported the failed node as dead: ms after the last heartbeat of that node plus deadtime. */
  readonly voteMs: number
  /** From the report of the new owner until the real node confirmed it, ms. */
  readonly answerMs: number
  /** The longest delay of a simulated node. */
  readonly peersLateMs: number
  readonly loadAverage: number
}

/** Cuts the power of a simulated node. The simulated node `successor` takes over its groups. Then restores the first state. */
export async function measureResponseTime(
  cluster: MixedCluster,
  failedNode: SimulatedNode,
  successor: string,
  groups: number,
): Promise<ResponseTime> {
  const { testbed, peers } = cluster
  const moved = (await waitUntilAllIdle(cluster)).groups.filter(({ owner }) => owner === failedNode.name).length
  if (moved === 0) throw new Error(`${failedNode.name} has no group to lose`)
  testbed.observer.forget()
  await sleep(1500 + random() * timing.keepaliveMs)
  await peers.send({ verb: 'forget' })
  const { atMs: faultMs } = await peers.send({ verb: 'crash', name: failedNode.name })
  await sleep(Math.max(0, faultMs + timing.deadtimeMs + 1000 - nowMs()))
  let report = await peers.send({ verb: 'report' })
  await until(`${realNode} to confirm the new owner`, 10_000, async () => {
    report = await peers.send({ verb: 'report' })
    return report.agreed.some(({ by }) => by === realNode)
  })
  const last = testbed.observer.beats.findLast(beat => beat.from === failedNode.name && beat.to === realNode)
  const vote = report.votes.find(({ by, dead }) => by === realNode && dead === failedNode.name)
  const takeover = report.agreed.find(({ by }) => by === successor)
  const confirmation = report.agreed.find(({ by }) => by === realNode)
  if (!last || !vote || !takeover || !confirmation)
    throw new Error('the last heartbeat, the vote, the takeover or its confirmation was not recorded')
  const result: ResponseTime = {
    nodes: cluster.simulatedNodes.length + 1,
    groups,
    moved,
    voteMs: vote.atMs - last.atMs - timing.deadtimeMs,
    answerMs: confirmation.atMs - takeover.atMs,
    peersLateMs: report.lateMaxMs,
    loadAverage: Number((peek('/proc/loadavg') ?? '').split(' ')[0]),
  }
  await restorePeer(cluster, failedNode, moved)
  return result
}
