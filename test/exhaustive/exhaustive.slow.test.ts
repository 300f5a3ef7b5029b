/**
 * Tests the exhaustive search, which tries the orders of events in a small cluster. It must find no violation in the real code,
 * find one if a safety rule is removed, and treat two states as equal only if they continue in the same way.
 */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'
import { compareEqualHashes } from './hashCheck.ts'
import { searches, searchFor } from './main.ts'
import { settings } from './setting.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))

const size = isLong ? 2_500 : 300

function expectViolation(mutant: string, setting: string, law: RegExp): void {
  const args = ['scripts/exhaustive.mjs', '--json', '--states', '20000', '--only', setting, '--mutant', mutant]
  const { status, stdout } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' })
  expect(status).toBe(1)
  const [{ text, story }] = (JSON.parse(stdout) as { results: [{ text: string; story: string }] }).results
  expect(text).toMatch(law)
  expect(story).toContain(`VIOLATION ${text}`)
}

describe('the search', () => {
  for (const { name } of searches) {
    test(`finds no violation: ${name}`, () => {
      const { text, story, states, recovered } = searchFor(name, size, 100)
      expect(text, story).toBeUndefined()
      expect(states).toBe(size)
      expect(recovered).toBeGreaterThan(0)
    })
  }

  test('does the same each time', needs('long form'), () => {
    expect(searchFor('disk', 1_500, 100)).toEqual(searchFor('disk', 1_500, 100))
  })
})

describe('the search detects a removed safety rule', needs('long form'), () => {
  const missing: readonly (readonly [mutant: string, setting: string, law: RegExp])[] = [
    ['a peer that still runs the group is no obstacle', 'disk', /^S2: /],
    ['the lower epoch wins', 'disk', /^L6: /],
    ['a peer is dead after half of deadtime', 'disk', /^S11: /],
    ['hand over at the first difference', 'service cables', /^S17: /],
  ]

  for (const [mutant, setting, law] of missing) test(mutant, () => expectViolation(mutant, setting, law))
})

describe('the search finds a lost write without a rule of the record', () => {
  const missing: readonly (readonly [mutant: string, setting: string])[] = [
    ['a node writes alone before a second host has the record', 'broken link and crash'],
    ['a host reports a record that it has not saved', 'broken link and blackout'],
    ['an in-sync check from before the request to write alone counts', 'late check'],
  ]

  for (const [mutant, setting] of missing) test(mutant, () => expectViolation(mutant, setting, /^D[12]: /))
})

describe('states with the same hash', needs('long form'), () => {
  for (const setting of settings) {
    test(`behave in the same way: ${setting.name}`, () => {
      const { pairs, unlike } = compareEqualHashes(setting, 10, 150)
      expect(unlike).toEqual([])
      expect(pairs).toBeGreaterThan(20)
    })
  }
})
