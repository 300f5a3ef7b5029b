/** Cases that only the bench runs: a cut that heals, a cold start, an idle cluster, many moves. */

import {
  beginMeasurement,
  changedAt,
  figures,
  type MeasuredCluster,
  note,
  roles,
  tenths,
  waitUntilServedBy,
  waitUntilServing,
} from '../test/hosts/measuredCluster.ts'
import { longestGap, overlapMs } from '../test/hosts/observer.ts'
import { nowMs, sleep, until } from '../test/hosts/shell.ts'
import type { Row } from '../test/hosts/stats.ts'
import { crash, cut, heal, reboot } from '../test/hosts/testbed.ts'
import { seeded } from '../test/seed.ts'
import { memoryOf, processorSeconds } from './usage.ts'

const random = seeded('bench benchCases')

/** Disconnects the active host without loss of carrier. Connects it again 2 s or more after the other host has taken over. */
export async function healedCut(cluster: MeasuredCluster): Promise<Row> {
  const { testbed, address, timing } = cluster
  const measurement = await beginMeasurement(cluster)
  const { active, standby } = measurement
  const cutMs = note(cluster, `${active.name} is disconnected; its link stays up`, await cut(testbed, active))
  await waitUntilServedBy(cluster, standby, 2 * timing.deadtimeMs + 10_000)
  await sleep(2000 + random() * 2 * timing.keepaliveMs)
  const { outage } = figures(cluster, measurement, cutMs)
  const both = testbed.observer.holders(address)
  const healMs = note(cluster, `${active.name} is connected again`, await heal(testbed, active))
  await waitUntilServing(cluster)
  const oneMs = testbed.observer.holdings.findLast(one => one.address === address)?.atMs ?? healMs
  await sleep(Math.max(3000, timing.deadtimeMs)) // time for a wrong second move
  const moves = testbed.observer.holdings.filter(one => one.atMs > oneMs).length
  const overlapAfterHealMs = overlapMs(
    both,
    testbed.observer.holdings.filter(one => one.atMs > healMs),
    [],
    healMs,
    nowMs(),
  )
  return {
    outage_ms: tenths(outage.ms),
    both_while_cut: both.length > 1,
    overlap_after_heal_ms: tenths(overlapAfterHealMs),
    outage_at_heal_ms: tenths(longestGap(testbed.observer.answers, healMs).ms),
    late_moves: moves,
    kept_by: testbed.observer.holders(address).join('+') === standby.name ? 'new' : 'old',
  }
}

/** Starts the second of two nodes and measures the time until the client gets its first answer. */
export async function coldStart(cluster: MeasuredCluster): Promise<Row> {
  const { testbed, product } = cluster
  await waitUntilServing(cluster)
  for (const host of testbed.hosts) {
    product.release(host)
    await crash(testbed, host)
    await reboot(testbed, host)
  }
  const [first, second] = [testbed.hosts[0]!, testbed.hosts[1]!]
  product.start(first)
  await until(`tandemd on ${first.name} to be up`, 20_000, async () => (await product.status(first)) !== undefined)
  await sleep(1500 + random() * 500)
  const early = testbed.observer.holders(cluster.address).length
  testbed.observer.forget()
  const startMs = note(cluster, `start of the second tandemd, on ${second.name}`)
  product.start(second)
  await until('a first answer', 60_000, () => testbed.observer.answers.length > 0, 5)
  const answerMs = testbed.observer.answers[0]!.atMs
  const addressMs = testbed.hosts
    .flatMap(host => changedAt(cluster, host, true, startMs) ?? [])
    .sort((a, b) => a - b)[0]
  await waitUntilServing(cluster)
  return {
    first_answer_ms: tenths(answerMs - startMs),
    address_ms: tenths((addressMs ?? Number.NaN) - startMs),
    served_before: early > 0,
  }
}

/** Measures processor time and memory of all processes of Tandem on each host while the cluster is idle. */
export async function idle(cluster: MeasuredCluster, seconds = 60): Promise<Row> {
  const measurement = await beginMeasurement(cluster)
  cluster.testbed.observer.probe(0, cluster.address)
  await sleep(1000)
  const hosts = [measurement.active, measurement.standby]
  const before = hosts.map(processorSeconds)
  const fromMs = nowMs()
  await sleep(seconds * 1000)
  const perMinute = 60_000 / (nowMs() - fromMs)
  const row: Row = {}
  for (const [i, role] of (['active', 'standby'] as const).entries()) {
    const host = hosts[i]!
    row[`${role}_cpu_s_per_minute`] = Math.round((processorSeconds(host) - before[i]!) * perMinute * 1000) / 1000
    const memory = memoryOf(host)
    row[`${role}_pss_mib`] = tenths(memory.pssKib / 1024)
    row[`${role}_private_dirty_mib`] = tenths(memory.dirtyKib / 1024)
    row[`${role}_processes`] = memory.processes
  }
  row['moves'] = cluster.testbed.observer.holdings.length
  cluster.testbed.observer.probe(5, cluster.address)
  return row
}

/** Moves the group many times and measures how much the private memory of the processes grows. */
export async function soak(cluster: MeasuredCluster, moves = 1000): Promise<Row> {
  await waitUntilServing(cluster)
  const dirty = () => cluster.testbed.hosts.map(host => memoryOf(host).dirtyKib / 1024)
  await move(cluster, 20) // before the first measurement, because memory grows in the first moves
  const before = dirty()
  const fromMs = nowMs()
  await move(cluster, moves)
  const after = dirty()
  return {
    moves,
    ms_per_move: tenths((nowMs() - fromMs) / moves),
    private_dirty_mib: tenths(Math.max(...after)),
    growth_mib: tenths(Math.max(...after.map((mib, i) => mib - before[i]!))),
  }
}

async function move(cluster: MeasuredCluster, times: number): Promise<void> {
  for (let i = 0; i < times; i++) {
    const { standby } = roles(cluster)
    await cluster.product.takeover(standby)
    const moved = () => cluster.testbed.observer.holders(cluster.address).join() === standby.name
    await until(`move ${i + 1} to ${standby.name}`, 30_000, moved)
    cluster.testbed.observer.forget()
  }
}
