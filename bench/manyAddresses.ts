/**
 * The case `addresses1000`: a group with a thousand addresses moves after a power loss. Measures the time from the first
 * configured address until the last address answers.
 */

import { type MeasuredCluster, note, tenths } from '../test/hosts/measuredCluster.ts'
import type { Announcement, Holding, ProbeAnswer } from '../test/hosts/observer.ts'
import type { Timing } from '../test/hosts/product.ts'
import { closeOnSignal } from '../test/hosts/setup.ts'
import { nowMs, sleep, until } from '../test/hosts/shell.ts'
import type { Row } from '../test/hosts/stats.ts'
import { crash, hostNamed, otherThan, reboot, type Testbed } from '../test/hosts/testbed.ts'
import { seeded } from '../test/seed.ts'
import { type ClusterSpec, startCluster, timingLines, waitUntilIdle } from './clusterSpec.ts'
import { addressOf } from './scale.ts'

const random = seeded('bench manyAddresses')

const timing: Timing = { keepaliveMs: 1000, warntimeMs: 5000, deadtimeMs: 10_000 }

/** The number of addresses that the client probes, and the interval of the probes. */
const probedAddresses = 20
const probeMs = 10

/** `count` of these addresses: the first, the last, and others at regular distances. */
export function sampleOf(addresses: readonly string[], count = probedAddresses): readonly string[] {
  if (addresses.length <= count) return addresses
  return Array.from({ length: count }, (_, i) => addresses[Math.round((i * (addresses.length - 1)) / (count - 1))]!)
}

function specOf(addresses: readonly string[]): ClusterSpec {
  const words = addresses.map(address => `IPaddr2::${address}/16/eth0`)
  return {
    names: ['alpha', 'beta'],
    timing,
    files: {
      haCf: `${timingLines(timing)}initdead 30\nbcast eth0\nauto_failback off\nnode alpha beta\n`,
      haresources: `alpha ${words.join(' ')}\n`,
    },
    address: sampleOf(addresses).join(','),
    probeMs,
    prefix: 16,
  }
}

export interface Seen {
  readonly holdings: readonly Holding[]
  readonly announcements: readonly Announcement[]
  readonly answers: readonly ProbeAnswer[]
}

/**
 * The figures of the host that takes over.
 * @param probed the number of addresses that the client probes
 * @param dueMs the time of the last heartbeat plus deadtime
 */
export function figuresOf(
  { holdings, announcements, answers }: Seen,
  host: string,
  probed: number,
  dueMs: number,
): Row {
  const here = <T extends { readonly host: string }>(all: readonly T[]) => all.filter(one => one.host === host)
  const added = here(holdings)
    .filter(({ held }) => held)
    .map(({ atMs }) => atMs)
  const firstOf = <T extends { readonly atMs: number }>(all: readonly T[], key: (one: T) => unknown): number[] => {
    const found = new Map<unknown, number>()
    for (const one of all) if (!found.has(key(one))) found.set(key(one), one.atMs)
    return [...found.values()]
  }
  const announced = firstOf(here(announcements), ({ address }) => address)
  const answered = firstOf(here(answers), ({ index }) => index)
  const first = Math.min(...added)
  return {
    addresses: added.length,
    announced: announced.length,
    asked_and_answered: answered.length === probed ? 'all' : `${answered.length} of ${probed}`,
    first_configured_after_deadtime_ms: tenths(first - dueMs),
    last_configured_ms: tenths(Math.max(...added) - first),
    last_announced_ms: tenths(Math.max(...announced) - first),
    last_answers_ms: tenths(Math.max(...answered) - first),
  }
}

export interface ManyPlan {
  readonly root: string
  readonly addresses: number
  readonly runs: number
  say(text: string): void
}

export async function runManyAddresses({ root, addresses, runs, say }: ManyPlan): Promise<readonly Row[]> {
  let testbed: Testbed | undefined
  closeOnSignal(async () => testbed?.close())
  const all = Array.from({ length: addresses }, (_, i) => addressOf(i))
  const rows: Row[] = []
  try {
    const cluster = await startCluster(root, specOf(all), opened => {
      testbed = opened
    })
    for (let i = 1; i <= runs; i++) {
      rows.push(await measureFailOver(cluster, all))
      say(`addresses1000 ${i}/${runs} ${JSON.stringify(rows.at(-1))}`)
    }
  } finally {
    await testbed?.close()
  }
  return rows
}

async function measureFailOver(cluster: MeasuredCluster, all: readonly string[]): Promise<Row> {
  const { testbed, product } = cluster
  const { observer } = testbed
  await waitUntilIdle(cluster)
  await until('every address to be on one host', 60_000, () =>
    all.every(address => observer.holders(address).length === 1),
  )
  const active = hostNamed(testbed, observer.holders(all[0]!)[0])
  const standby = otherThan(testbed, active)
  observer.forget()
  await sleep(1500 + random() * timing.keepaliveMs)
  product.release(active)
  const faultMs = note(cluster, `power loss of ${active.name}`, await crash(testbed, active))
  const onStandby = () => observer.holdings.filter(one => one.held && one.host === standby.name && one.atMs > faultMs)
  await until(`all addresses on ${standby.name}`, 3 * timing.deadtimeMs, () => onStandby().length >= all.length)
  const toStandby = observer.beats.filter(one => one.from === active.name && one.to === standby.name)
  const last = toStandby.findLast(one => one.atMs <= faultMs + 1)
  const sinceMs = nowMs()
  const probed = sampleOf(all).length
  const answeredBy = () => new Set(observer.answers.filter(one => one.host === standby.name).map(one => one.index)).size
  await until('an answer from each probed address', 10_000, () => answeredBy() === probed).catch(() => {})
  await sleep(Math.max(0, sinceMs + 700 - nowMs()))
  const after = <T extends { readonly atMs: number }>(list: readonly T[]) => list.filter(({ atMs }) => atMs > faultMs)
  const row = figuresOf(
    {
      holdings: after(observer.holdings),
      announcements: after(observer.announcements),
      answers: after(observer.answers),
    },
    standby.name,
    probed,
    (last?.atMs ?? Number.NaN) + timing.deadtimeMs,
  )
  await reboot(testbed, active)
  product.start(active)
  return row
}

/** Why the run failed. Undefined if it succeeded. */
export function wrongOf(row: Row, addresses: number): string | undefined {
  if (row['addresses'] !== addresses) return `${row['addresses']} of ${addresses} addresses were configured`
  if (row['announced'] !== addresses) return `${row['announced']} of ${addresses} addresses were announced`
  return row['asked_and_answered'] === 'all' ? undefined : `${row['asked_and_answered']} addresses answered`
}

/** For a thousand addresses. Other work only ever adds to the time, so the quickest run shows a step back best. */
const mostMs = 170

/** Why the runs were too slow. Undefined if they were not. */
export function whySlow(rows: readonly Row[], addresses: number): string | undefined {
  const ms = Math.min(...rows.map(row => Number(row['last_answers_ms'])))
  const limitMs = mostMs * Math.max(1, addresses / 1_000)
  return ms <= limitMs ? undefined : `in the quickest run, the last address answered after ${ms} ms, over ${limitMs}`
}
