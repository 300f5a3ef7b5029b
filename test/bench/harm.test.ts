/** The pure parts of `npm run bench -- --cases harm`. */
import { describe, expect, test } from 'vitest'
import { lossIn } from '../../bench/harm/gaps.ts'
import { chosenTroubles } from '../../bench/harm/harm.ts'
import { harmReport, type Result } from '../../bench/harm/report.ts'
import type { Round } from '../../bench/harm/rounds.ts'
import type { Limit } from '../../bench/harm/troubles.ts'

describe('the loss of a client', () => {
  type Silence = readonly [fromMs: number, toMs: number]
  /** A second of probes. alpha serves until `movedMs`. The fixed address of beta always answers. */
  function loss(service: Silence, ofAlpha: Silence = [0, 0], movedMs = 1000) {
    const answers = Array.from({ length: 100 }, (_, question) => {
      const atMs = question * 10
      const answer = (index: number, host: string, [fromMs, toMs]: Silence) =>
        atMs > fromMs && atMs < toMs ? [] : [{ atMs, askedMs: atMs, question, index, host }]
      const holder = atMs < movedMs ? 'alpha' : 'beta'
      return [...answer(0, holder, service), ...answer(1, 'alpha', ofAlpha), ...answer(2, 'beta', [0, 0])]
    })
    return lossIn(answers.flat(), 990)
  }

  test('is nothing if each probe is answered', () => {
    expect(loss([0, 0])).toEqual({ longestGapMs: 10, lostMs: 0, drops: 0, moves: 0 })
  })

  test('counts a gap from 60 ms, and a shorter one only as a drop', () => {
    expect(loss([100, 160])).toEqual({ longestGapMs: 60, lostMs: 60, drops: 1, moves: 0 })
    expect(loss([100, 150])).toEqual({ longestGapMs: 50, lostMs: 0, drops: 1, moves: 0 })
  })

  test('leaves out the part in which the fixed address of the same host is silent too', () => {
    expect(loss([100, 600], [100, 600])).toEqual({ longestGapMs: 10, lostMs: 0, drops: 0, moves: 0 })
    expect(loss([100, 800], [100, 600])).toMatchObject({ lostMs: 210, drops: 1 })
  })

  test('counts a gap that has not ended', () => {
    expect(loss([700, 2000]).lostMs).toBe(290)
  })

  test('counts a move without a gap', () => {
    expect(loss([0, 0], [0, 0], 500)).toMatchObject({ lostMs: 0, moves: 1 })
  })
})

describe('the limits', () => {
  const well: Round = { longestGapMs: 10, lostMs: 0, drops: 0, moves: 0, twoHoldersMs: 0 }
  const result = (name: string, limit: Limit, ours: Partial<Round>, theirs: Partial<Round> = {}): Result => ({
    name,
    what: name,
    limit,
    pairs: { tandem1: [well, { ...well, ...ours }], keepalived: [well, { ...well, ...theirs }] },
  })
  const failures = (...results: Result[]) => harmReport(results, ['tandem1']).failures
  const takeover = (outageMs: number, afterMs = outageMs) => ({ takeover: { outageMs, afterMs, twoHoldersMs: 0 } })
  const crash = result('crash', 'none', takeover(1000))

  test('apply only to the pairs of this tree', () => {
    expect(failures(result('kill', 'noGap', {}, { lostMs: 3000, moves: 1, twoHoldersMs: 500 }))).toEqual([])
  })

  test.each<[Limit, Partial<Round>, string]>([
    ['noGap', { lostMs: 60, longestGapMs: 60 }, 'a gap of 60 ms'],
    ['noGap', { moves: 1 }, 'moves: 1'],
    ['noGap', { failure: 'no steady answers' }, 'no steady answers'],
    ['noDrop', { drops: 1 }, 'drops: 1'],
    ['asKeepalived', { moves: 1 }, 'moves: 1'],
    ['none', { twoHoldersMs: 5 }, 'two holders for 5 ms'],
  ])('%s is missed with %j', (limit, round, miss) => {
    expect(failures(result('it', limit, round))).toEqual([`it, tandem1: ${miss}`])
  })

  test('a load may cost as much as it costs keepalived', () => {
    expect(failures(result('backup', 'asKeepalived', { lostMs: 120 }, { lostMs: 120 }))).toEqual([])
    expect(failures(result('backup', 'asKeepalived', { lostMs: 121 }, { lostMs: 120 }))).toHaveLength(1)
  })

  test('a take-over may come after 20 s, with 1.2 times the outage of a crash', () => {
    expect(failures(crash, result('dead', 'takeover', takeover(1200, 20_000)))).toEqual([])
    expect(failures(crash, result('dead', 'takeover', takeover(1210, 20_001)))).toHaveLength(2)
    expect(failures(result('dead', 'takeover', takeover(1000)))).toHaveLength(1)
  })
})

describe('the chosen troubles', () => {
  const names = (plan: Parameters<typeof chosenTroubles>[0]) => chosenTroubles(plan).map(([name]) => name)

  test('include the crash that a limit needs', () => {
    expect(names({ troubles: ['dead'] })).toEqual(['crash', 'dead'])
  })

  test('are only the watch with --minutes', () => {
    expect(names({ minutes: 2 })).toEqual(['watch'])
  })

  test('have no load under systemd', () => {
    expect(names({ isSystemd: true })).not.toContain('backup')
    expect(() => names({ isSystemd: true, troubles: ['backup'] })).toThrow('leave out --systemd')
  })
})
