/** Idle cost and fail-over time of this tree and of a release. Both run at the same time, so both feel the same noise. */
import type { Host } from '../test/hosts/host.ts'
import type { MeasuredCluster } from '../test/hosts/measuredCluster.ts'
import type { Timing } from '../test/hosts/product.ts'
import { closeOnSignal } from '../test/hosts/setup.ts'
import { sleep } from '../test/hosts/shell.ts'
import { spread } from '../test/hosts/stats.ts'
import type { Testbed } from '../test/hosts/testbed.ts'
import { builtRelease, type Release } from '../test/released/releases.ts'
import { losePower, usualPair } from './busy.ts'
import { type ClusterSpec, startCluster, timingLines } from './clusterSpec.ts'
import { memoryOf, processorSeconds } from './usage.ts'

export interface Comparison {
  readonly figure: string
  readonly release: number
  readonly present: number
  readonly ratio: number
  readonly mostRatio: number
}

export interface ComparisonPlan {
  readonly root: string
  readonly release: Release
  /** For each of the two versions. */
  readonly pairs: number
  /** For each pair. */
  readonly losses: number
  readonly seconds: number
}

/** A little above today's ratios, so that only a step back fails. */
const mostIdleRatio: Readonly<Record<keyof IdleCost, number>> = { msInMinute: 1.35, privateMib: 1.55 }
const mostFailOverRatio = 1.1
/** What the daemons do once after their start is not idle work. */
const warmUpMs = 15_000
/** Garbage collection makes the memory rise and fall, so the figure is the median of several looks. */
const memoryLooks = 12

/** Each kind of lease has its own cost. */
const idleTimings: readonly Timing[] = [
  usualPair.timing,
  { keepaliveMs: 200, warntimeMs: 2000, deadtimeMs: 4000 },
  { keepaliveMs: 100, warntimeMs: 500, deadtimeMs: 1000 },
]

const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0)
const rounded = (value: number): number => Math.round(value * 1000) / 1000

function comparison(figure: string, mostRatio: number, [was = Number.NaN, is = Number.NaN]: number[]): Comparison {
  return { figure, release: rounded(was), present: rounded(is), ratio: rounded(is / was), mostRatio }
}

function pairWith(timing: Timing): ClusterSpec {
  const haCf = usualPair.files.haCf.replace(timingLines(usualPair.timing), timingLines(timing))
  return { ...usualPair, timing, files: { ...usualPair.files, haCf }, probeMs: 0 }
}

/** The mean of a node, with all programs that its daemons start. */
interface IdleCost {
  readonly msInMinute: number
  /** The share of the locked files is left out, because it depends on the number of pairs. */
  readonly privateMib: number
}

async function idleCost(clusters: readonly MeasuredCluster[], seconds: number): Promise<IdleCost> {
  const hosts = clusters.flatMap(({ testbed }) => testbed.hosts)
  const mean = (of: (host: Host) => number): number => sum(hosts.map(of)) / hosts.length
  const before = mean(processorSeconds)
  const end = sleep(seconds * 1000).then(() => mean(processorSeconds))
  const looks: number[] = []
  while (looks.length < memoryLooks) {
    await sleep((seconds * 1000) / (memoryLooks + 1))
    looks.push(mean(host => memoryOf(host).dirtyKib / 1024))
  }
  return { msInMinute: (((await end) - before) * 60_000) / seconds, privateMib: spread(looks).median }
}

async function failOverMs(clusters: readonly MeasuredCluster[], losses: number): Promise<number> {
  const times: number[] = []
  await Promise.all(
    clusters.map(async cluster => {
      cluster.testbed.observer.probe(20, cluster.address)
      for (let nth = 0; nth < losses; nth++) times.push(Number((await losePower.run(cluster))['served_ms']))
    }),
  )
  return spread(times).median
}

/** One timing after the other. Power losses follow only with the usual one. */
export async function compare(plan: ComparisonPlan): Promise<Comparison[]> {
  const rows: Comparison[] = []
  for (const timing of idleTimings) rows.push(...(await compareWith(timing, plan)))
  return rows
}

async function compareWith(timing: Timing, plan: ComparisonPlan): Promise<Comparison[]> {
  const { root, release, pairs, losses, seconds } = plan
  const testbeds: Testbed[] = []
  const close = async (): Promise<void> => void (await Promise.all(testbeds.map(testbed => testbed.close())))
  closeOnSignal(close)
  const start = (tree: string): Promise<MeasuredCluster[]> =>
    Promise.all(
      Array.from({ length: pairs }, () =>
        startCluster(root, pairWith(timing), testbed => testbeds.push(testbed), tree),
      ),
    )
  try {
    const versions = await Promise.all([builtRelease(release), root].map(start))
    await sleep(warmUpMs)
    const costs = await Promise.all(versions.map(clusters => idleCost(clusters, seconds)))
    const times = `${timing.keepaliveMs} ms / ${timing.deadtimeMs / 1000} s`
    const idle = (figure: string, key: keyof IdleCost): Comparison =>
      comparison(
        `${times}: ${figure}`,
        mostIdleRatio[key],
        costs.map(cost => cost[key]),
      )
    const rows = [
      idle('idle processor time of a node, ms in a minute', 'msInMinute'),
      idle('idle private memory of a node, MiB', 'privateMib'),
    ]
    if (timing !== usualPair.timing || losses === 0) return rows
    const failOvers = await Promise.all(versions.map(clusters => failOverMs(clusters, losses)))
    return [...rows, comparison(`${times}: fail-over after a power loss, median ms`, mostFailOverRatio, failOvers)]
  } finally {
    await close()
  }
}
