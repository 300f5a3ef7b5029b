/** The cases of demo and bench. Each one causes a fault, measures the reaction, and leaves a steady cluster. Times are in ms. */

import { type Host, processesOf } from '../test/hosts/host.ts'
import {
  beginMeasurement,
  changedAt,
  figures,
  type MeasuredCluster,
  type Measurement,
  note,
  tenths,
  waitUntilServedBy,
  waitUntilServing,
} from '../test/hosts/measuredCluster.ts'
import { nowMs, signal, sleep, until, wake } from '../test/hosts/shell.ts'
import type { Row } from '../test/hosts/stats.ts'
import { crash, reboot } from '../test/hosts/testbed.ts'

export type Case = (cluster: MeasuredCluster) => Promise<Row>

const programs = { manager: 'tandemd', beat: 'tandem-beat' } as const

/** The time limit for a takeover. */
const takeoverLimitMs = (cluster: MeasuredCluster): number => 2 * cluster.timing.deadtimeMs + 10_000

/** Power loss of the active host. */
export async function powerLoss(cluster: MeasuredCluster): Promise<Row> {
  const measurement = await beginMeasurement(cluster)
  const { active, standby } = measurement
  cluster.product.release(active)
  const faultMs = note(cluster, `power loss of ${active.name}`, await crash(cluster.testbed, active))
  await waitUntilServedBy(cluster, standby, takeoverLimitMs(cluster))
  await sleep(700)
  const { outage, overlapMs } = figures(cluster, measurement, faultMs)
  const { deadtimeMs, keepaliveMs } = cluster.timing
  const { beats } = cluster.testbed.observer
  const last = beats.findLast(beat => beat.from === active.name && beat.to === standby.name && beat.atMs <= faultMs + 1)
  const captured = last !== undefined && faultMs - last.atMs < deadtimeMs
  const sinceBeatMs = captured ? Math.max(0, faultMs - last.atMs) : keepaliveMs / 2 // if unknown, use the mean
  await bringBack(cluster, active)
  return {
    outage_ms: tenths(outage.ms),
    deadtime_ms: deadtimeMs,
    overhead_ms: tenths(outage.ms - deadtimeMs + sinceBeatMs),
    since_heartbeat_ms: tenths(sinceBeatMs),
    heartbeat_captured: captured,
    address_after_deadtime_ms: tenths(
      (changedAt(cluster, standby, true, faultMs) ?? 0) - faultMs + sinceBeatMs - deadtimeMs,
    ),
    overlap_ms: tenths(overlapMs),
  }
}

async function bringBack(cluster: MeasuredCluster, host: Host): Promise<void> {
  note(cluster, `${host.name} is switched on again`)
  await reboot(cluster.testbed, host)
  cluster.product.start(host)
  await waitUntilServing(cluster)
}

/** A user moves the service to the other host. */
export async function takeover(cluster: MeasuredCluster): Promise<Row> {
  const measurement = await beginMeasurement(cluster)
  const { standby } = measurement
  const orderMs = note(cluster, `on ${standby.name}: tandem takeover all`)
  const output = await cluster.product.takeover(standby)
  const commandMs = nowMs() - orderMs
  for (const line of output.trim().split('\n')) if (cluster.live) cluster.say(`  ${line}`)
  await waitUntilServedBy(cluster, standby, 30_000)
  await sleep(700)
  const { outage, overlapMs } = figures(cluster, measurement, orderMs)
  await waitUntilServing(cluster)
  return { outage_ms: tenths(outage.ms), command_ms: tenths(commandMs), overlap_ms: tenths(overlapMs) }
}

/** Kills tandemd, and later tandem-beat, on the active host. The service manager or tandemd starts them again. */
export async function daemonKill(cluster: MeasuredCluster): Promise<Row> {
  const measurement = await beginMeasurement(cluster)
  const { active, standby } = measurement
  const restart: Record<string, number> = {}
  for (const part of ['manager', 'beat'] as const) {
    const old = pidOf(cluster, part, active)
    const killedMs = note(cluster, `kill -9 of ${programs[part]} on ${active.name}`)
    signal(old, 'SIGKILL')
    await until(`a new process of ${programs[part]} on ${active.name}`, 10_000, () => {
      const pid = cluster.product[part](active)
      return pid !== undefined && pid !== old
    })
    restart[part] = nowMs() - killedMs
    await sleep(cluster.timing.deadtimeMs + 1000) // a peer that wrongly calls the node dead does so within this time
  }
  const { outage, overlapMs, answeredByTwo } = figures(cluster, measurement, measurement.fromMs)
  const moved = changedAt(cluster, standby, true, measurement.fromMs) !== undefined
  await waitUntilServing(cluster)
  return {
    outage_ms: tenths(outage.ms),
    duplicate: overlapMs > 0 || answeredByTwo > 0,
    moved,
    manager_back_ms: tenths(restart['manager'] ?? 0),
    beat_back_ms: tenths(restart['beat'] ?? 0),
  }
}

function pidOf(cluster: MeasuredCluster, part: 'manager' | 'beat', host: Host): number {
  const pid = cluster.product[part](host)
  if (pid === undefined) throw new Error(`${programs[part]} does not run on ${host.name}. Processes: ${list(host)}`)
  return pid
}

function list(host: Host): string {
  return processesOf(host)
    .map(one => `${one.pid} ${one.command}`)
    .join('; ')
}

/** Kills tandemd and tandem-beat at once, and does not start them again. Only the lease removes the address. */
export async function bothKilled(cluster: MeasuredCluster): Promise<Row> {
  const measurement = await beginMeasurement(cluster)
  const { active } = measurement
  const pids = [pidOf(cluster, 'manager', active), pidOf(cluster, 'beat', active)]
  cluster.product.release(active)
  const faultMs = note(cluster, `kill -9 of tandemd and tandem-beat on ${active.name}, which still has power`)
  for (const pid of pids) signal(pid, 'SIGKILL')
  return measureTakeover(cluster, measurement, faultMs, () => {
    note(cluster, `the service is started again on ${active.name}`)
    cluster.product.start(active)
  })
}

/** Pauses tandemd and tandem-beat at once with SIGSTOP. */
export function bothStopped(cluster: MeasuredCluster): Promise<Row> {
  return pauseParts(cluster, ['manager', 'beat'])
}

/** Pauses only tandem-beat. tandemd still runs, and must release the address before the other host takes it. */
export function beatStopped(cluster: MeasuredCluster): Promise<Row> {
  return pauseParts(cluster, ['beat'])
}

async function pauseParts(cluster: MeasuredCluster, parts: readonly ('manager' | 'beat')[]): Promise<Row> {
  const measurement = await beginMeasurement(cluster)
  const { active } = measurement
  const pids = parts.map(part => pidOf(cluster, part, active))
  const faultMs = note(
    cluster,
    `SIGSTOP of ${parts.map(part => programs[part]).join(' and ')} on ${active.name}, which still has power`,
  )
  try {
    for (const pid of pids) signal(pid, 'SIGSTOP')
    return await measureTakeover(cluster, measurement, faultMs, () => {
      note(cluster, `SIGCONT on ${active.name}`)
      pids.forEach(wake)
    })
  } finally {
    pids.forEach(wake)
  }
}

/** Waits until the other host has taken over, repairs the fault, and measures whether both hosts had the address at any time. */
async function measureTakeover(
  cluster: MeasuredCluster,
  measurement: Measurement,
  faultMs: number,
  repair: () => void,
): Promise<Row> {
  const { active, standby } = measurement
  await waitUntilServedBy(cluster, standby, takeoverLimitMs(cluster))
  await sleep(700)
  const releasedMs = changedAt(cluster, active, false, faultMs)
  const takenMs = changedAt(cluster, standby, true, faultMs)
  const { outage } = figures(cluster, measurement, faultMs)
  repair()
  await waitUntilServing(cluster)
  await sleep(1000)
  const { overlapMs, answeredByTwo } = figures(cluster, measurement, faultMs)
  return {
    outage_ms: tenths(outage.ms),
    overlap_ms: tenths(overlapMs),
    answered_by_both: answeredByTwo,
    released_ms: tenths((releasedMs ?? Number.NaN) - faultMs),
    taken_ms: tenths((takenMs ?? Number.NaN) - faultMs),
  }
}
