/**
 * Tests the exhaustive search, which tries every order of events in a small cluster. It must find no violation in the real code,
 * find one if a safety rule is removed, and treat two states as equal only if they continue in the same way.
 */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { choiceOf, choices, happen, wordsOf } from './exhaustive/choices.ts'
import { compareEqualHashes } from './exhaustive/hashCheck.ts'
import { searches, searchFor } from './exhaustive/main.ts'
import { rootsOf } from './exhaustive/search.ts'
import { settings } from './exhaustive/setting.ts'
import { Table } from './exhaustive/table.ts'

const root = fileURLToPath(new URL('..', import.meta.url))

describe('the search', () => {
  for (const { name } of searches) {
    test(`finds no violation: ${name}`, () => {
      const { text, story, states, recovered } = searchFor(name, 2_500, 100)
      expect(text, story).toBeUndefined()
      expect(states).toBe(2_500)
      expect(recovered).toBeGreaterThan(0)
    })
  }

  test('does the same each time', () => {
    expect(searchFor('disk', 1_500, 100)).toEqual(searchFor('disk', 1_500, 100))
  })
})

describe('the search detects a removed safety rule', () => {
  const missing: readonly (readonly [mutant: string, setting: string, law: RegExp])[] = [
    ['a peer that still runs the group is no obstacle', 'disk', /^S2: /],
    ['the lower epoch wins', 'disk', /^L6: /],
    ['a peer is dead after half of deadtime', 'disk', /^S11: /],
    ['hand over at the first difference', 'service cables', /^S17: /],
  ]

  for (const [mutant, setting, law] of missing) {
    test(mutant, () => {
      const args = ['scripts/exhaustive.mjs', '--json', '--states', '20000', '--only', setting, '--mutant', mutant]
      const { status, stdout } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' })
      expect(status).toBe(1)
      const [{ text, story }] = (JSON.parse(stdout) as { results: [{ text: string; story: string }] }).results
      expect(text).toMatch(law)
      expect(story).toContain(`VIOLATION ${text}`)
    })
  }
})

describe('states with the same hash', () => {
  for (const setting of settings) {
    test(`behave in the same way: ${setting.name}`, () => {
      const { pairs, unlike } = compareEqualHashes(setting, 10, 150)
      expect(unlike).toEqual([])
      expect(pairs).toBeGreaterThan(20)
    })
  }
})

test('a choice can be read back from its text, and the number of faults is limited', () => {
  const [setting] = settings
  const [{ world }] = rootsOf(setting!) as [ReturnType<typeof rootsOf>[number]]
  for (const withFaults of [false, true]) {
    for (const choice of choices(setting!, world, withFaults)) expect(choiceOf(wordsOf(choice))).toBe(choice)
  }
  const cut = choiceOf('the cable is cut')
  const mended = happen(setting!, happen(setting!, world, cut), choiceOf('the cable is mended'))
  expect(choices(setting!, world, true)).toContain(cut)
  expect(choices(setting!, mended, true)).not.toContain(cut)
})

test('the hash table stores each hash once, and grows when it is full', () => {
  const table = new Table(4)
  for (let n = 0; n < 1_000; n++) expect(table.add(n % 7, n)).toBe(true)
  for (let n = 0; n < 1_000; n++) expect(table.add(n % 7, n)).toBe(false)
  expect(table.size).toBe(1_000)
})
