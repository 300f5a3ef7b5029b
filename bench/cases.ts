/** The cases of demo and bench. Each one causes a fault, measures the reaction, and leaves a steady cluster. Times are in ms. */

import { type Host, processesOf } from '../test/hosts/host.ts'
import { crash, reboot } from '../test/hosts/lab.ts'
import { nowMs, signal, sleep, until, wake } from '../test/hosts/shell.ts'
import type { Row } from '../test/hosts/stats.ts'
import {
  beginMeasurement,
  changedAt,
  figures,
  type Measurement,
  note,
  type Testbed,
  tenths,
  waitUntilServedBy,
  waitUntilServing,
} from '../test/hosts/testbed.ts'

export type Case = (testbed: Testbed) => Promise<Row>

const programs = { manager: 'tandemd', beat: 'tandem-beat' } as const

/** The time limit for a takeover. */
const takeoverLimitMs = (testbed: Testbed): number => 2 * testbed.timing.deadtimeMs + 10_000

/** Power loss of the active host. */
export async function powerLoss(testbed: Testbed): Promise<Row> {
  const measurement = await beginMeasurement(testbed)
  const { active, standby } = measurement
  testbed.product.release(active)
  const faultMs = note(testbed, `power loss of ${active.name}`, await crash(testbed.lab, active))
  await waitUntilServedBy(testbed, standby, takeoverLimitMs(testbed))
  await sleep(700)
  const { outage, overlapMs } = figures(testbed, measurement, faultMs)
  const { deadtimeMs, keepaliveMs } = testbed.timing
  const { beats } = testbed.lab.observer
  const last = beats.findLast(beat => beat.from === active.name && beat.to === standby.name && beat.atMs <= faultMs + 1)
  const captured = last !== undefined && faultMs - last.atMs < deadtimeMs
  const sinceBeatMs = captured ? Math.max(0, faultMs - last.atMs) : keepaliveMs / 2 // if unknown, use the mean
  await bringBack(testbed, active)
  return {
    outage_ms: tenths(outage.ms),
    deadtime_ms: deadtimeMs,
    overhead_ms: tenths(outage.ms - deadtimeMs + sinceBeatMs),
    since_heartbeat_ms: tenths(sinceBeatMs),
    heartbeat_captured: captured,
    address_after_deadtime_ms: tenths(
      (changedAt(testbed, standby, true, faultMs) ?? 0) - faultMs + sinceBeatMs - deadtimeMs,
    ),
    overlap_ms: tenths(overlapMs),
  }
}

async function bringBack(testbed: Testbed, host: Host): Promise<void> {
  note(testbed, `${host.name} is switched on again`)
  await reboot(testbed.lab, host)
  testbed.product.start(host)
  await waitUntilServing(testbed)
}

/** A user moves the service to the other host. */
export async function takeover(testbed: Testbed): Promise<Row> {
  const measurement = await beginMeasurement(testbed)
  const { standby } = measurement
  const orderMs = note(testbed, `on ${standby.name}: tandem takeover all`)
  const output = await testbed.product.takeover(standby)
  const commandMs = nowMs() - orderMs
  for (const line of output.trim().split('\n')) if (testbed.live) testbed.say(`  ${line}`)
  await waitUntilServedBy(testbed, standby, 30_000)
  await sleep(700)
  const { outage, overlapMs } = figures(testbed, measurement, orderMs)
  await waitUntilServing(testbed)
  return { outage_ms: tenths(outage.ms), command_ms: tenths(commandMs), overlap_ms: tenths(overlapMs) }
}

/** Kills tandemd, and later tandem-beat, on the active host. The service manager or tandemd starts them again. */
export async function daemonKill(testbed: Testbed): Promise<Row> {
  const measurement = await beginMeasurement(testbed)
  const { active, standby } = measurement
  const restart: Record<string, number> = {}
  for (const part of ['manager', 'beat'] as const) {
    const old = pidOf(testbed, part, active)
    const killedMs = note(testbed, `kill -9 of ${programs[part]} on ${active.name}`)
    signal(old, 'SIGKILL')
    await until(`a new process of ${programs[part]} on ${active.name}`, 10_000, () => {
      const pid = testbed.product[part](active)
      return pid !== undefined && pid !== old
    })
    restart[part] = nowMs() - killedMs
    await sleep(testbed.timing.deadtimeMs + 1000) // a peer that wrongly calls the node dead does so within this time
  }
  const { outage, overlapMs, answeredByTwo } = figures(testbed, measurement, measurement.fromMs)
  const moved = changedAt(testbed, standby, true, measurement.fromMs) !== undefined
  await waitUntilServing(testbed)
  return {
    outage_ms: tenths(outage.ms),
    duplicate: overlapMs > 0 || answeredByTwo > 0,
    moved,
    manager_back_ms: tenths(restart['manager'] ?? 0),
    beat_back_ms: tenths(restart['beat'] ?? 0),
  }
}

function pidOf(testbed: Testbed, part: 'manager' | 'beat', host: Host): number {
  const pid = testbed.product[part](host)
  if (pid === undefined) throw new Error(`${programs[part]} does not run on ${host.name}. Processes: ${list(host)}`)
  return pid
}

function list(host: Host): string {
  return processesOf(host)
    .map(one => `${one.pid} ${one.command}`)
    .join('; ')
}

/** Kills tandemd and tandem-beat at once, and does not start them again. Only the lease removes the address. */
export async function bothKilled(testbed: Testbed): Promise<Row> {
  const measurement = await beginMeasurement(testbed)
  const { active } = measurement
  const pids = [pidOf(testbed, 'manager', active), pidOf(testbed, 'beat', active)]
  testbed.product.release(active)
  const faultMs = note(testbed, `kill -9 of tandemd and tandem-beat on ${active.name}, which still has power`)
  for (const pid of pids) signal(pid, 'SIGKILL')
  return measureTakeover(testbed, measurement, faultMs, () => {
    note(testbed, `the service is started again on ${active.name}`)
    testbed.product.start(active)
  })
}

/** Pauses tandemd and tandem-beat at once with SIGSTOP. */
export function bothStopped(testbed: Testbed): Promise<Row> {
  return pauseParts(testbed, ['manager', 'beat'])
}

/** Pauses only tandem-beat. tandemd still runs, and must release the address before the other host takes it. */
export function beatStopped(testbed: Testbed): Promise<Row> {
  return pauseParts(testbed, ['beat'])
}

async function pauseParts(testbed: Testbed, parts: readonly ('manager' | 'beat')[]): Promise<Row> {
  const measurement = await beginMeasurement(testbed)
  const { active } = measurement
  const pids = parts.map(part => pidOf(testbed, part, active))
  const faultMs = note(
    testbed,
    `SIGSTOP of ${parts.map(part => programs[part]).join(' and ')} on ${active.name}, which still has power`,
  )
  try {
    for (const pid of pids) signal(pid, 'SIGSTOP')
    return await measureTakeover(testbed, measurement, faultMs, () => {
      note(testbed, `SIGCONT on ${active.name}`)
      pids.forEach(wake)
    })
  } finally {
    pids.forEach(wake)
  }
}

/** Waits until the other host has taken over, repairs the fault, and measures whether both hosts had the address at any time. */
async function measureTakeover(
  testbed: Testbed,
  measurement: Measurement,
  faultMs: number,
  repair: () => void,
): Promise<Row> {
  const { active, standby } = measurement
  await waitUntilServedBy(testbed, standby, takeoverLimitMs(testbed))
  await sleep(700)
  const releasedMs = changedAt(testbed, active, false, faultMs)
  const takenMs = changedAt(testbed, standby, true, faultMs)
  const { outage } = figures(testbed, measurement, faultMs)
  repair()
  await waitUntilServing(testbed)
  await sleep(1000)
  const { overlapMs, answeredByTwo } = figures(testbed, measurement, faultMs)
  return {
    outage_ms: tenths(outage.ms),
    overlap_ms: tenths(overlapMs),
    answered_by_both: answeredByTwo,
    released_ms: tenths((releasedMs ?? Number.NaN) - faultMs),
    taken_ms: tenths((takenMs ?? Number.NaN) - faultMs),
  }
}
