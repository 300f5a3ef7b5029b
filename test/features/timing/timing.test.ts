/** `tandem timing` in virtual time: heartbeats go into the meter, and advice comes out. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { GroupName, NodeId } from '../../../src/common/types.ts'
import type { Entry } from '../../../src/config/entries.ts'
import { newDiagnostics } from '../../../src/config/problem.ts'
import { lateStop, readTiming } from '../../../src/config/timing.ts'
import { timingReport } from '../../../src/features/timing/advice.ts'
import { renderTiming } from '../../../src/features/timing/command.ts'
import { type GapMeter, openGapMeter } from '../../../src/features/timing/gapMeter.ts'
import { dayMs } from '../../../src/features/timing/gaps.ts'
import type { Heard } from '../../../src/membership/membership.ts'

const [alpha, beta] = ['alpha', 'beta'] as [NodeId, NodeId]
const timing = { keepaliveMs: 1_000, warntimeMs: 5_000, deadtimeMs: 30_000, initdeadMs: 60_000 }
const groups = [{ name: 'web' as GroupName, homes: [alpha, beta], resources: [] }]
const router = [{ name: 'router', addresses: ['10.0.0.254'] }]

let folder: string
let nowMs: number
let meter: GapMeter
const open = () =>
  openGapMeter(
    folder,
    () => nowMs,
    () => Date.parse('2026-11-21T08:00Z') + nowMs,
  )

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'tandem-gaps-'))
  nowMs = 0
  meter = open()
  hear(0)
})
afterEach(async () => {
  await meter.save()
  rmSync(folder, { recursive: true })
})

function hear(gapMs: number, count = 1, boot = 'first'): void {
  for (let at = 0; at < count; at += 1) {
    nowMs += gapMs
    meter.see({ type: 'heard', heard: { from: beta, boot, atMs: nowMs } as Heard }, timing, () => [])
  }
}

function turn(lateMs: number, waitedMs: number): void {
  const link = (name: string, longestGapS: number) =>
    ({ name, state: 'up', received: 1, lost: 0, longestGapS }) as const
  meter.see({ type: 'readMark', atMs: nowMs - waitedMs, lateMs }, timing, () => [link('eth0', 1.02), link('eth1', 6)])
}

const report = ({
  pings = [] as typeof router,
  stopMs = undefined as number | undefined,
  days = 30,
  times = timing,
} = {}) =>
  timingReport(
    { self: alpha, nodes: [alpha, beta], pings, fences: new Map(), timing: times, groups },
    meter.days(days, times.keepaliveMs),
    () => stopMs,
  )

test('less than an hour of heartbeats gives no advice', () => {
  hear(1_000, 3_599)
  expect(report()).toMatchObject({ verdict: 'unknown', measuredS: 3_599 })
  expect(report().advice).toBeUndefined()
  hear(1_000)
  expect(report()).toMatchObject({ verdict: 'safe', advice: { warntimeS: 3, deadtimeS: 7 } })
})

test('a long gap shows at once that deadtime is too short', () => {
  hear(16_000)
  expect(report()).toMatchObject({ verdict: 'too-short', advice: { warntimeS: 24, deadtimeS: 32 } })
})

test('the longest gap, the delays and the stop each raise the advice', () => {
  hear(1_000, 3_600)
  hear(4_200)
  expect(report().advice).toEqual({ warntimeS: 7, deadtimeS: 9 })
  turn(2_000, 0)
  expect(report().advice?.deadtimeS).toBe(11)
  turn(0, 7_500)
  expect(report().advice?.deadtimeS).toBe(15)
  expect(report({ pings: router, stopMs: 8_000 }).advice?.deadtimeS).toBe(17)
  expect(report({ stopMs: 8_000 }).advice?.deadtimeS, 'without a ping node no stop has a time limit').toBe(15)
})

test('a stop that counts and was never measured prevents advice', () => {
  hear(1_000, 3_600)
  expect(report({ pings: router })).toMatchObject({ verdict: 'unknown', unmeasuredGroups: ['web'] })
})

test.each([0, 900, 7_300])('tandem check accepts the advice for a stop of %i ms without a warning', stopMs => {
  hear(1_000, 3_600)
  const { warntimeS, deadtimeS } = report({ pings: router, stopMs }).advice!
  const entries = Object.entries({ keepalive: 1, warntime: warntimeS, deadtime: deadtimeS }).map(
    ([directive, value]) => ({ directive, isValid: true, values: [{ text: `${value}` }] }) as unknown as Entry,
  )
  const diagnostics = newDiagnostics('ha.cf')
  const read = readTiming(entries, true, diagnostics)
  expect([read.deadtimeMs, diagnostics.problems, lateStop(read, stopMs)]).toEqual([deadtimeS * 1000, [], undefined])
})

test('an outage and a restart of the peer are no gaps', () => {
  hear(1_000, 3_600)
  hear(45_000)
  hear(20_000, 1, 'second')
  expect(report().peers).toMatchObject([{ longest: { gapS: 1 }, outages: 1, longestOutageS: 45 }])
})

test('measurements survive a restart, and expire with time or with another keepalive', async () => {
  hear(4_000)
  await meter.save()
  nowMs += 2 * dayMs
  meter = open()
  hear(1_000, 2)
  expect(report().peers[0]?.longest).toEqual({ gapS: 4, day: '2026-11-21' })
  expect(report({ days: 2 }).peers[0]?.longest?.gapS).toBe(1)
  expect(report({ times: { ...timing, keepaliveMs: 500 } }).measuredS).toBe(0)
})

test('the text', () => {
  hear(1_000, 12_000)
  hear(1_100)
  hear(2_400)
  hear(45_000)
  turn(12, 40)
  expect(`\n${renderTiming(report({ pings: router, stopMs: 1_300 }), 100)}`).toMatchInlineSnapshot(`
    "
    alpha has measured for 3 h 20 min. ha.cf has keepalive 1 s, warntime 5 s, deadtime 30 s.

    heartbeats from  longest gap
    beta             2.40 s       on 2026-11-21; 99.99 % of 12002 within 1.10 s
      eth0           1.02 s       this link alone needs deadtime 2.1 s
      eth1           6.00 s       this link alone needs deadtime 12.0 s

    measurement           value   needs deadtime
    longest gap           2.40 s  4.8 s           twice the gap
    delay of tandem-beat  12 ms   1.1 s           5 times the delay, plus keepalive
    delay of tandemd      40 ms   6.6 s           for a lease, and a grace of twice the delay
    stop of web           1.30 s  7.3 s           warntime, 2 keepalives and the stop

    deadtime 30 s is safe here. The shortest safe times are:

        keepalive 1
        warntime 4
        deadtime 8

    Type the command on the other nodes too, and write the longest times in ha.cf on all nodes.
    Less than a week is measured: a backup or a snapshot may still cause a longer gap.
    Not counted: beta was silent for longer than deadtime once, for up to 45 s. If that was no drill and
    no real failure, deadtime must be longer than that.
    "
  `)
})
