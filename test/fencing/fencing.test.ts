/** Plays two seeds of the simulation of fencing. fencing.slow.test.ts plays more. */
import { expect, test } from 'vitest'
import { nothing, playSeed } from './main.ts'

test('a seed gives the same log each time', async () => {
  const logs: string[][] = [[], []]
  for (const lines of logs) await playSeed(2, nothing(), { log: line => lines.push(line) })
  expect(logs[0]!.join()).toContain('was fenced')
  expect(logs[1]).toEqual(logs[0])
})

test('a device that only pretends to switch off deceives the fencer, and the rules notice two holders', async () => {
  const sum = nothing()
  await playSeed(1, sum, { forced: 'pretends' })
  expect(sum.violations).toEqual([{ seed: 1, text: expect.stringMatching(/^S1: .* is live on \w+ and \w+/) }])
})
