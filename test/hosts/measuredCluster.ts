/** The cluster that is measured, and the steps that all cases share. */

import { seeded } from '../seed.ts'
import type { Host } from './host.ts'
import { answeredByTwo, type Gap, longestGap, overlapMs, steady } from './observer.ts'
import type { Product, Timing } from './product.ts'
import { nowMs, sleep, until } from './shell.ts'
import { forget, hostNamed, otherThan, type Testbed } from './testbed.ts'

const random = seeded('the moment of a fault')

export interface MeasuredCluster {
  readonly testbed: Testbed
  /** Controls Tandem on the hosts. */
  readonly product: Product
  readonly timing: Timing
  /** The service address that the client probes. */
  readonly address: string
  /** Prints a line about the progress. */
  say(text: string): void
  /** Print each change of a node's state while a case waits. */
  readonly live: boolean
}

/** Starts the probes of the client and Tandem on all hosts. Waits until the service is available. */
export async function startServing(cluster: MeasuredCluster): Promise<void> {
  cluster.testbed.observer.probe(5, cluster.address)
  for (const host of cluster.testbed.hosts) cluster.product.start(host)
  await waitUntilServing(cluster)
}

/** Waits until every node reports all nodes as up, one host has the address, and the client gets steady answers. */
export async function waitUntilServing(cluster: MeasuredCluster, limitMs = 60_000): Promise<void> {
  const { testbed, product, address } = cluster
  let lastState = 'no status'
  const isReady = async () => {
    const holders = testbed.observer.holders(address)
    for (const host of testbed.hosts) {
      const status = await product.status(host)
      lastState = status ? `${host.name} reports "${status.headline}"` : `no status from ${host.name}`
      const up = status?.nodes.filter(node => node.state === 'up').length
      if (up !== testbed.hosts.length) return false
      if (status?.groups.some(group => group.owner !== holders[0])) return false
    }
    lastState = `address on ${holders.join(' and ') || 'no host'}`
    return holders.length === 1 && steady(testbed.observer.answers, 500, holders[0])
  }
  await until('a steady cluster', limitMs, isReady, 50).catch(error => {
    throw new Error(`${(error as Error).message} (${lastState})`)
  })
}

/** `active`: the host with the service address. `standby`: the other host. */
export function roles(cluster: MeasuredCluster): { active: Host; standby: Host } {
  const active = hostNamed(cluster.testbed, cluster.testbed.observer.holders(cluster.address)[0])
  return { active, standby: otherThan(cluster.testbed, active) }
}

/** The start of a measurement. */
export interface Measurement {
  readonly active: Host
  readonly standby: Host
  readonly fromMs: number
  readonly holders: readonly string[]
}

/** Waits for a steady cluster and for a random part of a heartbeat interval. Then starts a measurement. */
export async function beginMeasurement(cluster: MeasuredCluster): Promise<Measurement> {
  await waitUntilServing(cluster)
  forget(cluster.testbed)
  const fromMs = nowMs()
  const holders = cluster.testbed.observer.holders(cluster.address)
  await sleep(300 + random() * cluster.timing.keepaliveMs)
  return { ...roles(cluster), fromMs, holders }
}

/** Writes an event to the records and prints it. Returns its time. */
export function note(cluster: MeasuredCluster, text: string, atMs = nowMs()): number {
  cluster.testbed.record(`N ${atMs.toFixed(3)} ${text}`)
  cluster.say(text)
  return atMs
}

/** Waits until all answers of the last 300 ms are from this host. If `live` is set, prints state changes in the meantime. */
export async function waitUntilServedBy(cluster: MeasuredCluster, by: Host, limitMs: number): Promise<void> {
  const printer = cluster.live ? printStateChanges(cluster, by) : undefined
  try {
    await until(`${by.name} to serve ${cluster.address}`, limitMs, () =>
      steady(cluster.testbed.observer.answers, 300, by.name),
    )
  } finally {
    printer?.stop()
  }
}

/** Prints each change of a node's state, as this host reports it. */
function printStateChanges(cluster: MeasuredCluster, host: Host): { stop(): void } {
  const known = new Map<string, string>()
  const timer = setInterval(async () => {
    const status = await cluster.product.status(host)
    for (const node of status?.nodes ?? []) {
      const before = known.get(node.name)
      known.set(node.name, node.state)
      if (before !== undefined && before !== node.state)
        cluster.say(`${host.name} reports: ${node.name} is ${node.state}`)
    }
  }, 100)
  return { stop: () => clearInterval(timer) }
}

export interface Figures {
  readonly outage: Gap
  /** How long the address was on both hosts since the start of the measurement. Disconnected hosts do not count. */
  readonly overlapMs: number
  /** The number of ARP requests that both hosts answered. */
  readonly answeredByTwo: number
}

export function figures(cluster: MeasuredCluster, { holders, fromMs }: Measurement, sinceMs: number): Figures {
  const { observer, cuts } = cluster.testbed
  const holdings = observer.holdings.filter(change => change.address === cluster.address)
  return {
    outage: longestGap(observer.answers, sinceMs),
    overlapMs: overlapMs(holders, holdings, cuts, fromMs, nowMs()),
    answeredByTwo: answeredByTwo(observer.whoHas),
  }
}

/** The first time after `sinceMs` at which the address was added to the host (`held`) or removed from it. */
export function changedAt(cluster: MeasuredCluster, host: Host, held: boolean, sinceMs: number): number | undefined {
  const all = cluster.testbed.observer.holdings
  return all.find(
    one => one.host === host.name && one.address === cluster.address && one.held === held && one.atMs >= sinceMs,
  )?.atMs
}

/** Rounds ms to one decimal place. */
export function tenths(ms: number): number {
  return Math.round(ms * 10) / 10
}
