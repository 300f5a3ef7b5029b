/** When a node uses a short turn. test/fencing/changingTurns.ts plays the same rules on both nodes. */
import { expect, test } from 'vitest'
import type { Report } from '../../src/common/types.ts'
import { turnInForce } from '../../src/core/fenceTurn.ts'
import { db, groups, newCore, web } from '../daemon/cores.ts'

const confirmed = { fenceTurnMs: 8_000, sharesTurn: true }

/** alpha hears beta for some seconds. @param holder the node with the only group. */
function pairWith(holder: 'alpha' | 'beta', fenceTurnMs: number | undefined, there: Partial<Report>, seconds = 5) {
  const only = groups.filter(({ name }) => name === (holder === 'alpha' ? web : db))
  const core = newCore([], { fencing: true, fenceTurnMs, groups: only })
  for (let second = 0; second < seconds; second++) core.hear({}, there)
  return core
}

/** The turns that alpha asks for while beta is silent: `8+8` begins 8 s after deadtime, and lasts 8 s. */
function turnsOf(core: ReturnType<typeof pairWith>, seconds: number): string[] {
  const zeroMs = core.nowMs() + 10_000
  const turns = new Set<string>()
  for (let half = 0; half < 2 * seconds; half++) {
    const done = core.effects.length
    core.silence(500)
    core.post({ type: 'tick' })
    for (const effect of core.effects.slice(done))
      if (effect.type === 'fence') {
        const beginS = Math.round((core.nowMs() + effect.holdOffMs - zeroMs) / 1_000) + 0
        turns.add(`${beginS}+${(effect.shortMs ?? 30_000) / 1_000}`)
      }
  }
  return [...turns]
}

test.each([
  ['the holder goes first', 'alpha', 8_000, confirmed, ['0+8', '120+30']],
  ['the other node follows, and then has its usual turn', 'beta', 8_000, confirmed, ['8+8', '30+30', '150+30']],
  [
    'a short turn is not ended by the usual one',
    'beta',
    20_000,
    { ...confirmed, fenceTurnMs: 20_000 },
    ['20+20', '30+30', '150+30'],
  ],
  ['beside an older node the holder has 30 s', 'alpha', 8_000, {}, ['0+30', '120+30']],
  ['beside an older node the other one waits 30 s', 'beta', 8_000, {}, ['30+30', '150+30']],
  ['the peer states another length', 'beta', 8_000, { fenceTurnMs: 9_000 }, ['30+30', '150+30']],
  ['only the peer states a length', 'alpha', undefined, { fenceTurnMs: 8_000 }, ['0+30', '120+30']],
  ['the peer has not confirmed it', 'beta', 8_000, { fenceTurnMs: 8_000 }, ['30+30', '150+30']],
  ['the confirmation may have been lost', 'alpha', 8_000, { fenceTurnMs: 8_000 }, ['60+30']],
  ['the peer still counts on a line that was removed here', 'alpha', undefined, confirmed, ['60+30']],
] as const)('%s', (_what, holder, here, there, turns) => {
  expect(turnsOf(pairWith(holder, here, there), 80)).toEqual(turns)
})

test('a confirmation counts only after the peer has acknowledged this manager', () => {
  expect(turnsOf(pairWith('beta', 8_000, confirmed, 1), 20)).toEqual(['30+30'])
  expect(turnsOf(pairWith('alpha', undefined, { fenceTurnMs: 8_000 }, 1), 20)).toEqual(['60+30'])
})

test('a peer that was never heard gets no turn', () => {
  expect(turnsOf(pairWith('beta', 8_000, {}, 0), 80)).toEqual(['Infinity+30'])
})

test('the report states the length, and confirms it only while the peer states the same', () => {
  const core = pairWith('alpha', 8_000, {})
  const confirms = (there: Partial<Report>) => {
    core.hear({}, there)
    return core.cluster().lastReport!.sharesTurn
  }
  expect([{}, { fenceTurnMs: 8_000 }, { fenceTurnMs: 9_000 }].map(confirms)).toEqual([false, true, false])
  expect(core.cluster().lastReport!.fenceTurnMs).toBe(8_000)
})

test.each([
  [undefined, confirmed, { ms: 30_000 }],
  [8_000, confirmed, { ms: 8_000, statedMs: 8_000 }],
  [8_000, {}, { ms: 30_000, statedMs: 8_000, why: expect.stringContaining('has no fence_turn') }],
  [8_000, { fenceTurnMs: 9_000 }, { ms: 30_000, statedMs: 8_000, why: 'beta has a fence_turn of 9 s' }],
])('the turn in force with %s here and %j there', (here, there, found) => {
  expect(turnInForce(pairWith('alpha', here, there).cluster())).toEqual(found)
})
