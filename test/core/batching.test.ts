/** The real core behind the real queue of lines, at the times of setup: skipping saves wake-ups, and costs neither lease nor time. */
import { describe, expect, test } from 'vitest'
import { type FromBeat, newHeard, newLineQueue, newLines } from '../../src/beat/lines.ts'
import type { Group, LinkName } from '../../src/common/types.ts'
import { mayBatch, skipUntilMs } from '../../src/core/batching.ts'
import type { ClusterConfig, Event } from '../../src/core/events.ts'
import { nothingSaved } from '../../src/core/state.ts'
import { boot, nextStepMs, step } from '../../src/core/step.ts'
import { newSkipping, pingsWaiting } from '../../src/daemon/heartbeat/readMarkSkipping.ts'
import type { Heard } from '../../src/membership/membership.ts'
import { quiet } from '../membership/beat-world.ts'
import { alpha, beta, pair } from './config.ts'

const timing = { keepaliveMs: 100, warntimeMs: 500, deadtimeMs: 1_000, initdeadMs: 30_000, exactLease: true as const }
const resources = [{ name: 'IPaddr::10.0.0.9', agent: 'IPaddr', args: ['10.0.0.9'], address: true }]
const groups = [{ name: 'web', homes: [alpha, beta], resources } as unknown as Group]
const config: ClusterConfig = { ...pair, self: alpha, timing, groups, pings: ['router'], deadpingMs: 1_000 }
const [faultMs, endMs] = [19_000, 22_000]

/** Plays alpha, which runs the group. `fault`: what ends at about `faultMs`. Returns what has happened in the last 12 s. */
function play(maySkip: boolean, phaseMs: number, fault?: 'peer' | 'ping') {
  let nowMs = 0
  let c = boot(config, { ...nothingSaved, epochCeiling: 16 }, nowMs)
  let heldUntilMs = 0
  const seen = { wakes: 0, leastLeftMs: Number.POSITIVE_INFINITY, changes: [] as string[] }
  const [queue, lineOf, heardOf, skipping] = [newLineQueue(), newLines(), newHeard(), newSkipping(() => nowMs)]
  const view = (): string => `${c.members.peers.get(beta)!.health}, ${c.connectivity.pings} pings, ${c.lagging}`

  function feed(event: Event): void {
    const before = view()
    const [next, effects] = step(c, event, nowMs)
    c = next
    if (nowMs > 10_000 && view() !== before) seen.changes.push(`${nowMs}: ${view()}`)
    for (const effect of effects) {
      if (effect.type === 'hold') heldUntilMs = effect.untilMs
      if (effect.type === 'save') feed({ type: 'saved', saved: effect.saved })
      if (effect.type === 'run') feed({ type: 'done', job: effect.job.id, outcome: { ok: true } } as Event)
    }
  }
  const post = pingsWaiting(feed, () => nowMs < skipping.untilMs() + timing.keepaliveMs)

  function deliver(lines: readonly FromBeat[]): void {
    if (lines.length > 0 && nowMs > 10_000) seen.wakes++
    for (const line of lines) {
      if (line.type === 'heard') post({ type: 'heard', heard: heardOf(line.heard)! })
      if (line.type !== 'readMark') continue
      post(line)
      const untilMs = skipping.begin(skipUntilMs(c))
      const order = untilMs === undefined ? undefined : { untilMs, keepaliveMs: timing.keepaliveMs }
      deliver(queue.allowWaiting(maySkip && mayBatch(c) ? timing.warntimeMs : undefined, order))
      if (!maySkip || !mayBatch(c)) skipping.stir()
    }
  }

  function heartbeat(): Heard {
    const { claims, nodes, configDigest, groupsDigest, splitPolicy } = c.lastReport!
    const stopped = new Map([...claims].map(([name, claim]) => [name, { ...claim, state: 'stopped' as const }]))
    const report = { ...quiet, nodes, configDigest, groupsDigest, splitPolicy, pings: 1, claims: stopped }
    const times = { atMs: nowMs, saidAtMs: nowMs, echoedSentAtMs: nowMs - phaseMs, managerAgeMs: 0, ...timing }
    return { from: beta, gen: 1, boot: 'b', seq: nowMs, link: 'eth0' as LinkName, realtime: true, report, ...times }
  }

  for (nowMs = 0; nowMs < endMs; nowMs++) {
    const goesOn = (what: typeof fault): boolean => fault !== what || nowMs < faultMs + 3 * phaseMs
    if (nowMs % 100 === 0) deliver(queue.add({ type: 'readMark', atMs: nowMs, lateMs: 0 }))
    if (nowMs % 100 === phaseMs && goesOn('peer')) deliver(queue.add(lineOf({ type: 'heard', heard: heartbeat() })))
    if (nowMs % 200 === 2 * phaseMs && goesOn('ping')) post({ type: 'ping', name: 'router', atMs: nowMs })
    if (nextStepMs(c) <= nowMs) feed({ type: 'tick' })
    if (nowMs > 10_000) seen.leastLeftMs = Math.min(seen.leastLeftMs, heldUntilMs - nowMs)
  }
  return seen
}

describe.each([5, 45, 95])('with the heartbeats of the peer %d ms after its own, a skipping manager', phaseMs => {
  test('wakes up for one line of six, and keeps the reserve of its lease', () => {
    const [awake, asleep] = [play(false, phaseMs), play(true, phaseMs)]
    expect(asleep.changes).toEqual([])
    expect(asleep.wakes).toBeLessThanOrEqual(Math.ceil(awake.wakes / 6))
    expect(asleep.leastLeftMs).toBeGreaterThanOrEqual(Math.max(550, awake.leastLeftMs))
  })

  test.each(['peer', 'ping'] as const)('notices a silent %s in the same millisecond', fault => {
    const { changes } = play(true, phaseMs, fault)
    expect(changes).not.toEqual([])
    expect(changes).toEqual(play(false, phaseMs, fault).changes)
  })
})

test('a manager that was slow skips no read marks for a while', () => {
  let nowMs = 0
  const skipping = newSkipping(() => nowMs)
  const skipsAt = (atMs: number): boolean => {
    nowMs = atMs
    return skipping.begin(atMs + 200) !== undefined
  }
  expect([0, 3_000].map(skipsAt)).toEqual([false, true])
  skipping.delay()
  expect([3_100, 12_000, 14_000].map(skipsAt)).toEqual([false, false, true])
})
