/** Plays seeds of simulated fail-overs with faulty power switches. No rule of fencing may break. */
import { expect, test } from 'vitest'
import * as changingTurns from './changingTurns.ts'
import { failures, lies } from './devices.ts'
import { nothing, playSeed, type Sum } from './main.ts'
import { incidents, twists } from './round.ts'

test('fail-overs with each kind of faulty device break no rule', async () => {
  const sum = nothing()
  for (let seed = 1; seed <= 15; seed++) await playSeed(seed, sum)
  expect(sum.violations).toEqual([])
  expect(sum.rows['any faulty device']?.['fail-over']).toBeGreaterThan(15)
  const kinds = Object.keys(sum.rows).map(key => key.replace(/.*: /, ''))
  expect(kinds).toEqual(expect.arrayContaining([...failures, ...lies, ...incidents, ...twists]))
})

test('fail-overs with the advised fence_turn break no rule', async () => {
  const sum = nothing()
  for (let seed = 1; seed <= 8; seed++) await playSeed(seed, sum, { isShort: true })
  expect(sum.violations).toEqual([])
  expect(sum.rows['cluster: pair']?.['fail-over']).toBeGreaterThan(15)
})

test('the orders of two nodes never overlap, although fence_turn changes while the links fail', async () => {
  const [sum, lines] = [nothing(), []] as [Sum, string[]]
  for (let seed = 1; seed <= 8; seed++) await changingTurns.playSeed(seed, sum, { log: line => lines.push(line) })
  expect(sum.violations).toEqual([])
  expect(lines.join('\n')).toMatch(/Resetting node .*\(in (\d|1\d)(\.\d)? s/)
})

test.each([
  [101_447, 'a test that waits for a dead device does not delay the test of a rebooted node'],
  [101_420, 'a node is switched off just after its boot, so an operator has to confirm it'],
  [105_509, 'a lying device is named, although another device of the node does not answer'],
  [8_976, 'a repaired device is trusted again, although an older wrong answer is judged during its test'],
  [115_642, 'the same, if the node fails before the test of the repaired device is judged'],
  [22_396, 'the late result of an earlier test does not hide a lying device'],
  [5_968, 'of three nodes one is deaf and one is fenced, so the last one has no quorum'],
])('seed %i: %s', async seed => {
  const sum = nothing()
  await playSeed(seed, sum)
  expect(sum.violations).toEqual([])
})
