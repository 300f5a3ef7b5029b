import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { newRecentHistory, recentCodes } from '../../../src/features/history/recentHistory.ts'
import type { HistoryRecord } from '../../../src/protocol/record.ts'
import type { Status } from '../../../src/protocol/status.ts'
import { timelineOf } from '../../../src/protocol/timeline.ts'

const story = (name: string): { event: string; records: HistoryRecord[] } =>
  JSON.parse(readFileSync(`test/features/history/stories/${name}.json`, 'utf8'))

function after(records: readonly HistoryRecord[]) {
  const recent = newRecentHistory()
  for (const record of records) {
    recent.add(record)
    recent.lastMove() // a timeline that is computed early must not stay
  }
  return {
    move: recent.lastMove(),
    failover: recent.withFailover({} as Status).lastFailover,
    records: recent.records(),
  }
}

test.each(['crash', 'fenced', 'takeover', 'given'])('%s: the last move is that of tandem timeline', name => {
  const { records, event } = story(name)
  expect(after(records).move).toEqual(timelineOf(records, event))
  // After a restart, tandemd reads only the records with these codes.
  expect(after(records.filter(({ code }) => recentCodes.includes(code))).move).toEqual(timelineOf(records, event))
})

const crash = story('crash')
const ofMove = crash.records.filter(({ event }) => event === crash.event)
const tookS = Math.round(timelineOf(crash.records, crash.event)!.totalMs / 100) / 10
/** The same move of another group, this much later. */
const again = (laterMs: number): HistoryRecord[] =>
  ofMove.map(record => ({ ...record, group: 'other', event: 'other/1.beta', atMs: record.atMs + laterMs }))

test('an order is a move, but no fail-over', () => {
  expect(after(story('takeover').records).failover).toBeUndefined()
  const ordered = again(60_000).map(record => ({
    ...record,
    ...(record.move && { move: { ...record.move, rule: 'moved' as const } }),
  }))
  expect(after([...crash.records, ...ordered])).toMatchObject({
    move: { group: 'other' },
    failover: { groups: [ofMove[0]!.group], tookS },
  })
})

test('groups that leave a node together are one fail-over, which takes as long as the slowest', () => {
  expect(after([...crash.records, ...again(2_000)]).failover).toMatchObject({
    groups: [ofMove[0]!.group, 'other'],
    tookS: expect.closeTo(tookS + 2),
  })
  expect(after([...crash.records, ...again(2_000).slice(0, 1)]).failover).not.toHaveProperty('tookS')
  expect(after([...crash.records, ...again(60_000)]).failover).toMatchObject({ groups: ['other'] })
})

test('a fail-over while this node was away has no times', () => {
  const { move, failover } = after(
    crash.records.map(one => ({ ...one, ...(one.move && { move: { ...one.move, earlier: true } }) })),
  )
  expect([move, failover?.earlier, failover?.tookS]).toEqual([undefined, true, undefined])
})

test('only the newest records are kept', () => {
  const many = Array.from({ length: 50 }, (_, at) => ({ ...crash.records[0]!, level: 'info' as const, text: `${at}` }))
  expect(
    after(many)
      .records.map(({ text }) => text)
      .join(),
  ).toBe('42,43,44,45,46,47,48,49')
})

test('ten groups that stop together take one line, so the death before them stays', () => {
  const death = crash.records.find(({ code }) => code === 'node-dead')!
  const stopped = Array.from({ length: 10 }, (_, at) => ({
    ...death,
    ...{ code: 'claim', claim: 'stopped', group: `g${at}`, text: `g${at} is stopped on alpha` },
  }))
  expect(after([death, ...stopped]).records.map(({ text }) => text)).toEqual([
    death.text,
    'g0 is stopped on alpha; likewise for g1, g2, g3 and 6 more',
  ])
})
