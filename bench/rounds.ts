/** Cases that must succeed every time: one round of each, and the rule for its success. Times are in ms. */

import type { HistoryRecord } from '../src/protocol/record.ts'
import type { Host } from '../test/hosts/host.ts'
import { changedAt, type MeasuredCluster, note, roles, tenths } from '../test/hosts/measuredCluster.ts'
import { answeredByTwo, longestGap, overlapMs } from '../test/hosts/observer.ts'
import { history, type Timing } from '../test/hosts/product.ts'
import { nowMs, sleep, until } from '../test/hosts/shell.ts'
import type { Row } from '../test/hosts/stats.ts'
import {
  clientAddress,
  crash,
  cut,
  cutHeartbeatLink,
  forget,
  heal,
  healHeartbeatLink,
  otherThan,
  reboot,
} from '../test/hosts/testbed.ts'
import { seeded } from '../test/seed.ts'
import { type ClusterSpec, timingLines, waitUntilIdle } from './clusterSpec.ts'

const random = seeded('bench rounds')

export interface Round {
  readonly spec: ClusterSpec
  run(cluster: MeasuredCluster): Promise<Row>
  /** Why the round failed. Undefined if it succeeded. */
  wrong(row: Row): string | undefined
}

const leased: Timing = { keepaliveMs: 200, warntimeMs: 1000, deadtimeMs: 4000 }
const quick: Timing = { keepaliveMs: 100, warntimeMs: 500, deadtimeMs: 1000 }
const address = '10.77.0.100'

/**
 * Two nodes. The service address and the ping node, if any, are on eth0. Heartbeats use ucast: to check a silent peer, a node
 * must know its address, and bcast does not configure it.
 */
function pair(timing: Timing, link: 'eth0' | 'eth1', pinged: boolean): ClusterSpec {
  const net = link === 'eth0' ? '10.77.0' : '10.78.0'
  const links = `ucast ${link} ${net}.1\nucast ${link} ${net}.2\n`
  const ping = pinged ? `ping ${clientAddress}\nsplit_policy ask\n` : 'split_policy take\n'
  const haCf = `${timingLines(timing)}initdead 10\n${links}auto_failback off\nnode alpha beta\n${ping}`
  return {
    names: ['alpha', 'beta'],
    timing,
    files: { haCf, haresources: `alpha IPaddr2::${address}/24/eth0\n` },
    address,
    probeMs: 20,
    ...(link === 'eth0' ? {} : { heartbeatLink: true }),
  }
}

/** Waits for an idle cluster and a random part of a heartbeat interval. */
async function begin(cluster: MeasuredCluster): Promise<{ active: Host; standby: Host; fromMs: number }> {
  await waitUntilIdle(cluster)
  await until('one holder', 5000, () => cluster.testbed.observer.holders(cluster.address).length === 1)
  forget(cluster.testbed)
  const fromMs = nowMs()
  await sleep(300 + random() * cluster.timing.keepaliveMs)
  return { ...roles(cluster), fromMs }
}

/** Disconnects the active node. It reaches neither its peer nor the ping node, so it must release the address before the takeover. */
const cutOff: Round = {
  spec: pair(leased, 'eth0', true),
  async run(cluster) {
    const { active, standby, fromMs } = await begin(cluster)
    const { testbed } = cluster
    const cutMs = note(cluster, `${active.name} is disconnected; its link stays up`, await cut(testbed, active))
    const limitMs = 2 * cluster.timing.deadtimeMs + 5000
    await until(`the address on ${standby.name}`, limitMs, () => changedAt(cluster, standby, true, cutMs) !== undefined)
    await sleep(500)
    const takenMs = changedAt(cluster, standby, true, cutMs)!
    const releasedMs = changedAt(cluster, active, false, cutMs)
    // Pass no cuts: here the address must not be on two hosts even if one of them is disconnected.
    const bothMs = overlapMs([active.name], testbed.observer.holdings, [], fromMs, nowMs())
    const { ms: outageMs } = longestGap(testbed.observer.answers, cutMs)
    await heal(testbed, active)
    const healMs = nowMs()
    await waitUntilIdle(cluster)
    await sleep(500)
    return {
      released_ms: tenths((releasedMs ?? Number.POSITIVE_INFINITY) - cutMs),
      taken_ms: tenths(takenMs - cutMs),
      margin_ms: tenths(takenMs - (releasedMs ?? Number.POSITIVE_INFINITY)),
      both_ms: tenths(bothMs),
      outage_ms: tenths(outageMs),
      moves_after_heal: testbed.observer.holdings.filter(({ atMs }) => atMs > healMs).length,
      answered_by_both: answeredByTwo(testbed.observer.whoHas),
    }
  },
  wrong({ margin_ms, both_ms, taken_ms, moves_after_heal, answered_by_both }) {
    if (!(Number(margin_ms) > 0)) return `released ${margin_ms} ms before the takeover`
    if (both_ms !== 0 || answered_by_both !== 0) return `on both hosts for ${both_ms} ms`
    if (Number(taken_ms) > leased.deadtimeMs + 1000) return `takeover ${taken_ms} ms after the cut`
    return moves_after_heal === 0 ? undefined : `${moves_after_heal} changes of the address after the cut`
  },
}

/** Disconnects only the heartbeat link. Both nodes still reach the ping node and each other on eth0, so nothing may move. */
const linkCut: Round = {
  spec: pair(leased, 'eth1', true),
  async run(cluster) {
    const { active, standby } = await begin(cluster)
    const { testbed, timing } = cluster
    const cutMs = note(cluster, 'only the heartbeat link is disconnected', await cutHeartbeatLink(testbed, active))
    const recordsOf = async (host: Host): Promise<readonly HistoryRecord[]> =>
      (await history(host, ['node-dead', 'assigned', 'isolated'])).filter(({ atMs }) => atMs >= cutMs)
    const first = (records: readonly HistoryRecord[], code: string) => records.find(one => one.code === code)
    const dead: HistoryRecord[] = []
    for (const host of [active, standby]) {
      await until(`${host.name} calls the other dead`, 2 * timing.deadtimeMs, async () => {
        const record = first(await recordsOf(host), 'node-dead')
        if (record) dead.push(record)
        return record !== undefined
      })
    }
    await sleep(timing.deadtimeMs) // time for a wrong move
    await healHeartbeatLink(testbed, active)
    await waitUntilIdle(cluster)
    await sleep(500)
    const records = [...(await recordsOf(active)), ...(await recordsOf(standby))]
    const count = (code: string) => records.filter(one => one.code === code).length
    return {
      dead_ms: tenths(Math.max(...dead.map(({ atMs }) => atMs)) - cutMs),
      moves: count('assigned'),
      isolated: count('isolated'),
      changes: testbed.observer.holdings.length,
      outage_ms: tenths(longestGap(testbed.observer.answers, cutMs).ms),
      answered_by_both: answeredByTwo(testbed.observer.whoHas),
    }
  },
  wrong({ moves, isolated, changes, answered_by_both }) {
    if (answered_by_both !== 0) return 'both hosts answered for the address'
    if (moves !== 0) return `${moves} groups moved`
    if (isolated !== 0) return 'a node called itself isolated'
    return changes === 0 ? undefined : `${changes} changes of the address`
  },
}

interface Detection {
  /** Time of the history record, in ms after the last heartbeat plus deadtime. The survivor recorded the time of that heartbeat. */
  readonly byRecordMs: number
  /** The same, but with the time at which the observer saw the last heartbeat at the switch. */
  readonly byWireMs: number
  /** The history record that explains a delay of the takeover, or `none`. */
  readonly obstacle: string
}

const obstacles = ['split', 'unable-to-ask']

/** Cuts the power of `failedNode` and measures when the survivor writes a record with this code. Then repairs the cluster. */
async function measureDetection(
  cluster: MeasuredCluster,
  failedNode: Host,
  code: 'node-dead' | 'assigned',
): Promise<Detection> {
  const { testbed, timing, product } = cluster
  const survivor = otherThan(testbed, failedNode)
  product.release(failedNode)
  const faultMs = note(cluster, `power loss of ${failedNode.name}`, await crash(testbed, failedNode))
  let found: readonly HistoryRecord[] = []
  await until(`the record ${code} on ${survivor.name}`, 2 * timing.deadtimeMs + 5000, async () => {
    found = (await history(survivor, ['node-dead', ...obstacles, code])).filter(({ atMs }) => atMs > faultMs)
    return found.some(one => one.code === code)
  })
  const dead = found.find(one => one.code === 'node-dead')!
  const { atMs } = found.find(one => one.code === code)!
  const toSurvivor = testbed.observer.beats.filter(one => one.from === failedNode.name && one.to === survivor.name)
  const last = toSurvivor.findLast(beat => beat.atMs <= faultMs + 1)
  await reboot(testbed, failedNode)
  product.start(failedNode)
  await waitUntilIdle(cluster)
  return {
    byRecordMs: atMs - dead.lastHeardAtMs! - timing.deadtimeMs,
    byWireMs: atMs - (last?.atMs ?? Number.NaN) - timing.deadtimeMs,
    obstacle: found.find(one => obstacles.includes(one.code) && one.atMs <= atMs)?.text ?? 'none',
  }
}

/** The observer may record a heartbeat up to this much too late, because its process has to wait for a processor. */
const observerDelayMs = 2
const within = (ms: number, fromMs: number, toMs: number): boolean => ms >= fromMs && ms <= toMs

/** Power loss of one of the two nodes, chosen at random. Measures when the other node calls it dead. */
const detection: Round = {
  spec: pair(quick, 'eth0', false),
  async run(cluster) {
    const { active, standby } = await begin(cluster)
    const { byRecordMs, byWireMs } = await measureDetection(cluster, random() < 0.5 ? active : standby, 'node-dead')
    return { after_deadtime_ms: tenths(byRecordMs), after_deadtime_by_wire_ms: tenths(byWireMs) }
  },
  wrong({ after_deadtime_ms, after_deadtime_by_wire_ms }) {
    if (!within(Number(after_deadtime_ms), 0, 50)) return `detected ${after_deadtime_ms} ms after deadtime`
    if (within(Number(after_deadtime_by_wire_ms), -observerDelayMs, 50)) return undefined
    return `detected ${after_deadtime_by_wire_ms} ms after deadtime, as measured on the wire`
  },
}

/** Power loss of the active node. Its peer gets no answer from it, and takes over. */
const deadPeer: Round = {
  spec: pair(leased, 'eth0', true),
  async run(cluster) {
    const { active } = await begin(cluster)
    const { byRecordMs, byWireMs, obstacle } = await measureDetection(cluster, active, 'assigned')
    return { after_deadtime_ms: tenths(byRecordMs), after_deadtime_by_wire_ms: tenths(byWireMs), obstacle }
  },
  wrong({ after_deadtime_ms, after_deadtime_by_wire_ms }) {
    const maxMs = 2 * leased.keepaliveMs
    if (!within(Number(after_deadtime_ms), 0, maxMs)) return `takeover ${after_deadtime_ms} ms after deadtime`
    if (within(Number(after_deadtime_by_wire_ms), -observerDelayMs, maxMs)) return undefined
    return `takeover ${after_deadtime_by_wire_ms} ms after deadtime, as measured on the wire`
  },
}

export const rounds: Readonly<Record<string, Round>> = { cutOff, linkCut, deadPeer, detection }
