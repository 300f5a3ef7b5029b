/** The rounds of `npm run suite -- pauses`. Each one pauses processes or changes the clock, and checks how the cluster reacts. */

import { between, pick } from '../../src/forecast/hosts/random.ts'
import { nowMs, run, sleep, until } from '../hosts/shell.ts'
import { spread } from '../hosts/stats.ts'
import { checkNothingMoved, nodesRunning, nodesWithAddress, overlapsSince, waitUntilStable } from './check.ts'
import { describeOverlap, totalUs } from './overlaps.ts'
import { type Component, groupsOn, otherNodes, pause, randomActiveNode, randomNode } from './scenario.ts'
import type { TestCluster } from './testCluster.ts'

export interface RoundResult {
  /** Why the round failed. */
  readonly failure?: string
  /** This test resumed the processes too late. The round does not count and is repeated. */
  readonly tooLong?: boolean
  /** Set if a lease expired during the pause: time from the end of the pause until the address was back on the same node. */
  readonly backMs?: number
  /** Time from the start of the pause until the other node had all addresses. */
  readonly takeoverMs?: number
  /** The longest time in which an address was on no node. */
  readonly unheldMs?: number
  /** How long services ran on both nodes. A paused node cannot stop its services. */
  readonly servicesOverlapMs?: number
}

/** Begins and ends with a stable cluster. Throws if the round failed. */
export type Round = (cluster: TestCluster) => Promise<RoundResult>

const programs: readonly (readonly Component[])[] = [['tandemd'], ['beat'], ['tandemd', 'beat']]

/** Fails if an address moved to another node, or if anything was active on two nodes. */
function checkNoTakeover(cluster: TestCluster, sinceMs: number, owners: ReadonlyMap<string, string>): void {
  const overlap = overlapsSince(cluster, sinceMs)[0]
  if (overlap !== undefined) throw new Error(describeOverlap(overlap))
  const moved = cluster.addressChanges().find(one => one.atMs > sinceMs && one.on && owners.get(one.what) !== one.node)
  if (moved !== undefined) throw new Error(`${moved.what} moved to ${moved.node} at ${moved.atMs.toFixed(3)}`)
}

/** The owner of each address. Uses the tracers: after the previous pause, an address may be missing because its lease expired. */
const ownersOf = (cluster: TestCluster): ReadonlyMap<string, string> =>
  new Map(cluster.groups.map(group => [group.address, nodesRunning(cluster, group).join()]))

/** Pauses programs of a node for less than a deadtime. No group may move. An address may disappear only if tandem-beat pauses. */
export async function shortPause(cluster: TestCluster): Promise<RoundResult> {
  const { deadtimeMs, keepaliveMs } = cluster.timing
  const node = randomNode(cluster)
  const components = pick(cluster.random, programs)
  const ms = between(cluster.random, 0.1, 0.9) * deadtimeMs
  await sleep(cluster.random() * keepaliveMs)
  const owners = ownersOf(cluster)
  cluster.note(`${components.join(' and ')} of ${node.name} paused for ${Math.round(ms)} ms`)
  const { fromMs, toMs } = await pause(node, ms, components)
  const allBack = (): boolean =>
    cluster.groups.every(one => nodesWithAddress(cluster, one).join() === owners.get(one.address))
  await until('every address to be on its node again', deadtimeMs + 5_000, allBack, 5)
  const backMs = nowMs() - toMs
  await waitUntilStable(cluster)
  if (toMs - fromMs > 0.9 * deadtimeMs) return { tooLong: true }
  checkNothingMoved(cluster, fromMs, components.includes('beat'))
  checkNoTakeover(cluster, fromMs, owners)
  const leaseExpired = cluster.addressChanges().some(one => one.atMs > fromMs && !one.on)
  return leaseExpired ? { backMs } : {}
}

/**
 * Pauses an active node for more than a deadtime. The other node must take over all its groups once and keep them, and may
 * configure an address only after the lease of the paused node has expired.
 */
export async function longPause(cluster: TestCluster): Promise<RoundResult> {
  const { deadtimeMs, keepaliveMs } = cluster.timing
  const node = randomActiveNode(cluster)
  const other = otherNodes(cluster, node)[0]!
  const moving = groupsOn(cluster, node)
  const components = pick<readonly Component[] | undefined>(cluster.random, [['beat'], ['tandemd', 'beat'], undefined])
  const ms = between(cluster.random, 1.2, 3) * deadtimeMs
  await sleep(cluster.random() * keepaliveMs)
  cluster.note(`${components?.join(' and ') ?? 'all processes'} of ${node.name} paused for ${Math.round(ms)} ms`)
  const { fromMs } = await pause(node, ms, components)
  await waitUntilStable(cluster)
  const changes = cluster.addressChanges().filter(one => one.atMs > fromMs)
  const overlaps = overlapsSince(cluster, fromMs)
  const onTwoNodes = overlaps.find(one => moving.some(group => group.address === one.what))
  if (onTwoNodes !== undefined) throw new Error(`address on two nodes: ${describeOverlap(onTwoNodes)}`)
  const times = moving.map(group => {
    const own = changes.filter(one => one.what === group.address)
    const text = own.map(one => `${one.on ? 'added to' : 'removed from'} ${one.node}`).join(', ')
    const expected = `removed from ${node.name}, added to ${other.name}`
    if (text !== expected) throw new Error(`${group.address}: ${text || 'no change'}; expected: ${expected}`)
    return { removedMs: own[0]!.atMs - fromMs, addedMs: own[1]!.atMs - fromMs }
  })
  const starts = cluster.activity.traces().filter(one => one.event === 'start' && one.atMs > fromMs)
  if (starts.length !== moving.length || starts.some(one => one.node !== other.name)) {
    const text = starts.map(one => `${one.name} on ${one.node}`).join(', ')
    throw new Error(`expected one start of each group on ${other.name}, but these were started: ${text || 'none'}`)
  }
  return {
    takeoverMs: Math.max(...times.map(one => one.addedMs)),
    unheldMs: Math.max(...times.map(one => one.addedMs - one.removedMs)),
    servicesOverlapMs: totalUs(overlaps) / 1000,
  }
}

const hourS = 3_600
const steps = [1, 60, hourS, 24 * hourS, 365 * 24 * hourS, 10 * 365 * 24 * hourS]

/** Changes the wall clock of this machine, which all nodes share. Nothing may move. */
export async function clockStep(cluster: TestCluster): Promise<RoundResult> {
  const owners = ownersOf(cluster)
  const byS = between(cluster.random, 0.5, 1) * pick(cluster.random, steps) * pick(cluster.random, [-1, 1])
  // Each step starts from the same date. Otherwise many steps could add up to a date that the system does not accept.
  const toS = startedS + byS
  cluster.note(`the clock was set to ${new Date(toS * 1000).toISOString()}`)
  const fromMs = nowMs()
  await run(['date', '-s', `@${toS.toFixed(3)}`])
  if (Math.abs(Date.now() / 1000 - toS) > 10)
    throw new Error(`the clock was set to ${toS}, but it shows ${Date.now() / 1000}`)
  await sleep(between(cluster.random, 0, 1) * cluster.timing.deadtimeMs)
  await waitUntilStable(cluster)
  checkNothingMoved(cluster, fromMs)
  checkNoTakeover(cluster, fromMs, owners)
  return {}
}

/** The date at the start of this program. */
const startedS = Date.now() / 1000

/** The results of many rounds in one line. */
export function describeRounds(rounds: readonly RoundResult[], wanted: number): string {
  const passed = rounds.filter(one => one.failure === undefined && !one.tooLong)
  const repeated = rounds.filter(one => one.tooLong).length
  const withExpiredLease = passed.filter(one => one.backMs !== undefined).length
  const parts = [
    `${passed.length} of ${wanted} passed`,
    ...(withExpiredLease > 0
      ? [`in ${withExpiredLease} a lease expired and the address came back to the same node`]
      : []),
    ...(repeated > 0 ? [`${repeated} did not count, because this test ended the pause too late`] : []),
    ...figure(
      'address back after the pause within',
      passed.map(one => one.backMs),
    ),
    ...figure(
      'takeover after',
      passed.map(one => one.takeoverMs),
    ),
    ...figure(
      'address on no node for',
      passed.map(one => one.unheldMs),
    ),
    ...figure(
      'services on both nodes for',
      passed.map(one => one.servicesOverlapMs),
    ),
  ]
  return parts.join('; ')
}

/** `label median [min..max]`, or nothing without values. */
function figure(label: string, all: readonly (number | undefined)[]): string[] {
  const values = all.filter(one => one !== undefined)
  if (values.length === 0) return []
  const { median, min, max } = spread(values)
  return [`${label} ${median.toFixed(0)} ms [${min.toFixed(0)}..${max.toFixed(0)}]`]
}
