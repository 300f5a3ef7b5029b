/**
 * The case `oneOfMany`: a cluster of one real node and up to fifteen simulated ones, which share one process (`simulated/`). It measures the
 * load of one machine in a large cluster.
 */
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import type { HistoryRecord } from '../src/protocol/record.ts'
import type { Host } from '../test/hosts/host.ts'
import type { SimulatedNode } from '../test/hosts/observer.ts'
import { history } from '../test/hosts/product.ts'
import { nowMs, peek, sleep, until } from '../test/hosts/shell.ts'
import { seeded } from '../test/seed.ts'
import {
  expectMoves,
  type MixedCluster,
  realNode,
  restorePeer,
  waitUntilAllIdle,
  withMixedCluster,
} from './mixedCluster.ts'
import { type Loss, type RealNodeCost, type Row, stepsOf } from './oneOfManyReport.ts'
import { measureResponseTime } from './responseTime.ts'
import { cost, nameOf, timing } from './scale.ts'
import { secondsOf } from './usage.ts'

const random = seeded('bench oneOfMany')

/**
 * cost: the processor time of idle clusters.
 * shared, one: fail-overs to the real node in the largest cluster. The failed node had its share of the groups, or all of them.
 * answer: fail-overs to a simulated node. They show how fast the real node agrees.
 */
export const parts = ['cost', 'shared', 'one', 'answer'] as const
export type Part = (typeof parts)[number]

export interface OneOfManyPlan {
  readonly root: string
  readonly parts: readonly Part[]
  readonly nodes: readonly number[]
  readonly groups: readonly number[]
  /** Length of each measurement of processor time. */
  readonly seconds: number
  /** Number of power losses for each kind of fail-over. */
  readonly losses: number
  /** A file for the results. New results are added to it, and the report includes those of earlier runs. */
  readonly rows?: string
  say(text: string): void
}

export async function runOneOfMany(plan: OneOfManyPlan): Promise<readonly Row[]> {
  const { nodes, groups, rows: path, say } = plan
  const rows: Row[] = []
  const add = (row: Row): void => {
    rows.push(row)
    if (path !== undefined) appendFileSync(path, `${JSON.stringify(row)}\n`)
    say(`oneOfMany: ${JSON.stringify(row)}`)
  }
  if (path !== undefined && existsSync(path)) {
    const lines = readFileSync(path, 'utf8').trim().split('\n')
    rows.push(...lines.map(line => JSON.parse(line) as Row))
  }
  const [mostNodes, mostGroups] = [Math.max(...nodes), Math.max(...groups)]
  for (const n of plan.parts.includes('cost') ? nodes : [])
    for (const g of groups)
      await withMixedCluster(plan.root, { nodes: n, groups: g, homes: 'shared', successor: realNode }, async cluster =>
        add({ part: 'cost', cost: await costOf(cluster, g, plan.seconds) }),
      )
  for (const homes of ['shared', 'one'] as const) {
    if (!plan.parts.includes(homes)) continue
    await withMixedCluster(
      plan.root,
      { nodes: mostNodes, groups: mostGroups, homes, successor: realNode },
      async cluster => {
        for (let i = 0; i < plan.losses; i++) {
          const failedNode = cluster.simulatedNodes[homes === 'one' ? 0 : i % cluster.simulatedNodes.length]!
          add({ part: homes, loss: await measureFailOver(cluster, failedNode, mostGroups, i + 1) })
        }
      },
    )
  }
  for (const homes of plan.parts.includes('answer') ? (['shared', 'one'] as const) : []) {
    // With the homes `one`, the first simulated node has all groups, so the second one is the successor.
    const [successor, failedNode] = homes === 'one' ? [1, 0] : [0, 1]
    const spec = { nodes: mostNodes, groups: mostGroups, homes, successor: nameOf(successor + 1) }
    await withMixedCluster(plan.root, spec, async cluster => {
      for (let i = 0; i < plan.losses; i++)
        add({
          part: 'answer',
          answer: await measureResponseTime(cluster, cluster.simulatedNodes[failedNode]!, spec.successor, mostGroups),
        })
    })
  }
  return rows
}

async function costOf(cluster: MixedCluster, groups: number, seconds: number): Promise<RealNodeCost> {
  await cluster.peers.send({ verb: 'forget' })
  const [fromMs, before] = [nowMs(), secondsOf(cluster.peers.pid)]
  const own = await cost(cluster, groups, seconds)
  const peersPercent = ((secondsOf(cluster.peers.pid) - before) / (nowMs() - fromMs)) * 100_000
  const { lateMaxMs, longestBytes } = await cluster.peers.send({ verb: 'report' })
  await waitUntilAllIdle(cluster)
  await expectMoves(cluster, 0, 0, 'the idle cluster')
  const datagramBytes = Math.max(own.datagramBytes, longestBytes)
  return { ...own, nodes: cluster.simulatedNodes.length + 1, datagramBytes, peersPercent, peersLateMs: lateMaxMs }
}

/** Cuts the power of a simulated node at a random part of a heartbeat interval. Afterwards it gets its groups back. */
async function measureFailOver(
  cluster: MixedCluster,
  failedNode: SimulatedNode,
  groups: number,
  nth: number,
): Promise<Loss> {
  const { testbed, host, peers } = cluster
  const moving = (await waitUntilAllIdle(cluster)).groups.filter(({ owner }) => owner === failedNode.name).length
  if (moving === 0) throw new Error(`${failedNode.name} has no group to lose`)
  testbed.observer.forget()
  await sleep(1500 + random() * timing.keepaliveMs)
  await peers.send({ verb: 'forget' })
  const { atMs: faultMs } = await peers.send({ verb: 'crash', name: failedNode.name })
  const taken = () => testbed.observer.holdings.filter(one => one.held && one.atMs > faultMs)
  await until(`${moving} addresses on ${host.name}`, 3 * timing.deadtimeMs, () => taken().length >= moving)
  await sleep(2000) // do not disturb the fail-over with requests
  let records = await recordsOf(host, faultMs)
  await until(`${moving} groups that run on ${host.name}`, 30_000, async () => {
    records = await recordsOf(host, faultMs)
    return records.filter(({ code }) => code === 'group-running').length >= moving
  })
  const last = testbed.observer.beats.findLast(beat => beat.from === failedNode.name && beat.to === host.name)
  if (last === undefined || last.atMs > faultMs + 50)
    throw new Error(`the last heartbeat of ${failedNode.name} was not recorded`)
  const { lateMaxMs, votes, agreed } = await peers.send({ verb: 'report' })
  const loss: Loss = {
    nodes: cluster.simulatedNodes.length + 1,
    groups,
    moved: moving,
    nth,
    peersLateMs: lateMaxMs,
    loadAverage: Number((peek('/proc/loadavg') ?? '').split(' ')[0]),
    steps: stepsOf({
      dueMs: last.atMs + timing.deadtimeMs,
      nodes: cluster.simulatedNodes.length + 1,
      votesMs: votes.filter(({ by, dead }) => by !== realNode && dead === failedNode.name).map(({ atMs }) => atMs),
      agreedMs: agreed.filter(({ by }) => by !== realNode).map(({ atMs }) => atMs),
      addressesMs: taken().map(({ atMs }) => atMs),
      announcedMs: taken().map(({ address }) => {
        const first = testbed.observer.announcements.find(one => one.address === address && one.atMs > faultMs)
        return first?.atMs ?? Number.POSITIVE_INFINITY
      }),
      records: records.filter(({ code, peer }) => code !== 'node-dead' || peer === failedNode.name),
    }),
  }
  await expectMoves(cluster, faultMs, moving, `the loss of ${failedNode.name}`)
  await restorePeer(cluster, failedNode, moving)
  return loss
}

async function recordsOf(host: Host, sinceMs: number): Promise<readonly HistoryRecord[]> {
  const all = await history(host, ['node-dead', 'assigned', 'job-done', 'group-running'])
  return all.filter(({ atMs }) => atMs > sinceMs)
}
