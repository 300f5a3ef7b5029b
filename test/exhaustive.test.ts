import { expect, test } from 'vitest'
import { choiceOf, choices, happen, wordsOf } from './exhaustive/choices.ts'
import { searchFor } from './exhaustive/main.ts'
import { rootsOf } from './exhaustive/search.ts'
import { settings } from './exhaustive/setting.ts'
import { Table } from './exhaustive/table.ts'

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

test('a small search finds no violation', () => {
  const { text, story, states } = searchFor('disk', 300, 100)
  expect(text, story).toBeUndefined()
  expect(states).toBe(300)
})
