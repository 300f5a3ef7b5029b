/** The active node fails under load, by power loss or by reboot. All acknowledged records must still exist afterwards. */

import { seeded } from '../seed.ts'
import { nowMs, type Writer } from './client.ts'
import { deadtimeMs } from './files.ts'
import { type GuestName, guests, other } from './lab.ts'
import { checkJournal, ensure, type Pair, sleep, until, untilWell } from './pair.ts'

export interface NodeFailure {
  readonly what: 'power loss' | 'reboot'
  readonly node: GuestName
  /** Records that were acknowledged before the failure. */
  readonly acknowledged: number
  readonly records: number
  /** Time until DRBD on the other node noticed the loss of its peer. All times are in ms after the failure. */
  readonly noticedMs: number | undefined
  /** Time until the first acknowledgement of a record that was sent after the failure. For a reboot: the longest time without one. */
  readonly answerMs: number
  /** The limit for `answerMs`: deadtime + `noticedMs` + the longer `bootMs` of the two guests. */
  readonly limitMs: number | undefined
  /** Time until both nodes were healthy again. */
  readonly recoveredMs: number
}

/**
 * How long the last boot of the guest took. This is the measure for the start of DRBD, file system and services, which takes a quarter
 * of it on an idle machine. Other work on this machine makes both several times longer.
 */
async function bootMs({ lab }: Pair, guest: GuestName): Promise<number> {
  const command = 'systemctl is-system-running --wait >/dev/null; systemctl show --value -p FinishTimestampMonotonic'
  const ms = Number(await lab.sh(guest, command)) / 1_000
  ensure(ms > 0, `${guest} does not tell how long its boot took`)
  return ms
}

const random = seeded('moments of failures')

export async function powerLoss(pair: Pair, writer: Writer): Promise<NodeFailure> {
  const { lab } = pair
  const node = await untilWell(pair)
  const survivor = other(node)
  const peerLoss = watchPeerLoss(pair, survivor)
  await untilUnderLoad(writer)
  const failedMs = nowMs()
  await lab.control('crash', node)
  const acknowledged = [...writer.acknowledged].filter(([, ms]) => ms < failedMs).length
  const answerAtMs = await until('an answer of the other node', 240_000, async () => writer.firstAfter(failedMs + 50))
  const noticedAtMs = peerLoss.atMs()
  peerLoss.stop()
  await sleep(1_000)
  const records = await checkJournal(pair, survivor, [...writer.acknowledged.keys()])
  await lab.control('start', node)
  const active = await untilWell(pair)
  if (active !== survivor) throw new Error(`the group moved back to ${active} without an order`)
  const recoveredMs = nowMs() - failedMs
  const startMs = Math.max(...(await Promise.all(guests.map(guest => bootMs(pair, guest)))))
  const noticedMs = noticedAtMs === undefined ? undefined : noticedAtMs - failedMs
  return {
    what: 'power loss',
    node,
    acknowledged,
    records,
    noticedMs,
    answerMs: answerAtMs - failedMs,
    limitMs: noticedMs === undefined ? undefined : deadtimeMs + noticedMs + startMs,
    recoveredMs,
  }
}

export async function orderlyReboot(pair: Pair, writer: Writer): Promise<NodeFailure> {
  const { lab } = pair
  const node = await untilWell(pair)
  await untilUnderLoad(writer)
  const failedMs = nowMs()
  await lab.reboot(node)
  const active = await untilWell(pair)
  if (active === node) throw new Error(`the group did not leave ${node}`)
  const records = await checkJournal(pair, active, [...writer.acknowledged.keys()])
  return {
    what: 'reboot',
    node,
    acknowledged: [...writer.acknowledged].filter(([, ms]) => ms < failedMs).length,
    records,
    noticedMs: undefined,
    answerMs: longestGapMs([...writer.acknowledged.values()], failedMs),
    limitMs: undefined,
    recoveredMs: nowMs() - failedMs,
  }
}

/** Waits until records are being written, so that the failure finds unwritten data in the buffers. */
export async function untilUnderLoad(writer: Writer, records = 100): Promise<void> {
  const before = writer.acknowledged.size
  await until(`${records} acknowledged records`, 30_000, async () => writer.acknowledged.size > before + records)
  await sleep(500 * random())
}

export function longestGapMs(times: readonly number[], fromMs: number): number {
  const sorted = times.toSorted((a, b) => a - b)
  const after = sorted.slice(
    Math.max(
      0,
      sorted.findLastIndex(ms => ms < fromMs),
    ),
  )
  return Math.max(...after.slice(1).map((ms, nth) => ms - after[nth]!))
}

/** Follows the events of DRBD on that guest, and records when it loses the connection to its peer. */
function watchPeerLoss({ lab }: Pair, guest: GuestName): { atMs(): number | undefined; stop(): void } {
  const ended = new AbortController()
  let at: number | undefined
  const onStdout = (data: Buffer): void => {
    if (at === undefined && /^change connection .*connection:(?!Connected)\w/m.test(data.toString())) at = nowMs()
  }
  lab
    .exec(guest, ['drbdsetup', 'events2', 'r0'], { timeout: 600_000, onStdout, signal: ended.signal })
    .catch(() => undefined)
  return { atMs: () => at, stop: () => ended.abort() }
}
