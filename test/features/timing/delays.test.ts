/** A slow tandemd in the log, the status and `tandem timing`. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { renderTiming } from '../../../src/features/timing/command.ts'
import { timingFeature } from '../../../src/features/timing/daemon.ts'
import type { TimingReport } from '../../../src/protocol/timing.ts'
import { nowMs } from '../../../src/system/clock.ts'

function open({ exactLease = true } = {}) {
  vi.useFakeTimers({ toFake: ['hrtime', 'Date'], now: Date.parse('2026-11-21T08:00Z') })
  const stateDir = mkdtempSync(join(tmpdir(), 'tandem-delays-'))
  const timing = {
    keepaliveMs: 100,
    warntimeMs: 500,
    deadtimeMs: 1_000,
    initdeadMs: 8_000,
    ...(exactLease && { exactLease }),
  }
  const settings = { self: 'alpha', nodes: ['alpha', 'beta'], pings: [], fences: new Map(), groups: [], timing }
  const state = { config: { timing } }
  const node = { state: () => state, pingGaps: () => undefined }
  const said: string[] = []
  const say = (_: string, text: string) => said.push(text)
  const daemon = { dirs: { stateDir }, say, settings: () => settings, node: () => node }
  const feature = timingFeature(daemon as never, { giveAll() {} } as never)
  onTestFinished(async () => {
    vi.useRealTimers()
    await feature.close!()
    rmSync(stateDir, { recursive: true })
  })
  const reload = () => feature.join!({ settings, heartbeat: { links: () => [] } } as never)
  let hooks = reload()
  const readMark = (atMs: number) => hooks.fromBeat!({ type: 'readMark', atMs, lateMs: 0 })
  return {
    said,
    readMark,
    problems: () => feature.problems!(),
    manager: () => hooks.status!({} as never).manager,
    report: () => (feature.answers!.timing as (request: object) => { timing: TimingReport })({ days: 30 }).timing,
    reload: () => (hooks = reload()),
    /** All read marks of that time arrive at its end. */
    stall(ms: number) {
      vi.advanceTimersByTime(ms)
      for (let waitedMs = ms; waitedMs >= 0; waitedMs -= 100) readMark(nowMs() - waitedMs)
    },
  }
}

test('a delay is counted and logged once, outlives a reload, and is shown for an hour', () => {
  const { stall, reload, manager, problems, said } = open()
  stall(4_000)
  reload()
  const longestDelay = { seconds: 4, time: '2026-11-21T08:00:00.000Z' }
  expect(manager()).toEqual({ graceS: 14, delays: { count: 1, totalS: 4 }, longestDelay })
  expect(said).toEqual(['tandemd did not run for 4.0 s: it was stopped, or this host is overloaded'])
  const text =
    'tandemd did not run for 4.0 s at 08:00:00, its longest delay in the last hour; this node gives up its groups if it is away for more than 14 s'
  expect(problems()).toMatchObject([{ level: 'warning', code: 'SLOW-MANAGER', text }])
  vi.advanceTimersByTime(1_800_000)
  stall(2_000)
  expect(manager()?.longestDelay).toEqual(longestDelay)
  vi.advanceTimersByTime(1_800_000)
  expect(manager()?.longestDelay?.seconds).toBe(2)
  vi.advanceTimersByTime(1_800_000)
  expect([manager(), problems()]).toEqual([{ graceS: 14, delays: { count: 2, totalS: 6 } }, []])
})

test('delays below a second are only counted', () => {
  const { stall, manager, problems, said } = open()
  for (const ms of [200, 700, 700]) stall(ms)
  expect([manager()?.delays, problems(), said]).toEqual([{ count: 2, totalS: 1.4 }, [], []])
})

test('a read mark from before the start of the node is no delay', () => {
  const { readMark, manager, report } = open()
  readMark(nowMs() - 5_000)
  expect([manager()?.delays.count, report().manager]).toEqual([0, { graceS: 14 }])
})

test.each([
  ['the addresses have a lease', {}, 14, 'more than 14 s'],
  ['the addresses have no lease', { exactLease: false }, undefined, 'no failure meanwhile'],
])('the grace if %s', (_, changes, graceS, words) => {
  const { stall, manager, problems, report } = open(changes)
  stall(3_000)
  expect(manager()?.graceS).toBe(graceS)
  expect(problems()[0]?.text).toContain(words)
  expect(report().manager).toEqual({ graceS, longestDelay: { seconds: 3, day: '2026-11-21' } })
  expect(renderTiming(report(), 200)).toMatch(RegExp(`tandemd was 3.00 s, on 2026-11-21.*${words}`))
})
