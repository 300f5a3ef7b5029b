/** Tests the parts of the simulator, and plays a few seeds. sim.slow.test.ts plays many. */
import { expect, test } from 'vitest'
import { EventQueue } from '../../src/forecast/hosts/virtualTime.ts'
import { readFault, writeFault } from './faults.ts'
import { nothing, playSeed } from './main.ts'
import { scheduleOf } from './schedule.ts'

test('faults are written and read back', () => {
  for (const fault of scheduleOf(7).faults) expect(readFault(writeFault(fault))).toEqual(fault)
})

test('the queue sorts by time, and keeps the order of entries with equal times', () => {
  const queue = new EventQueue()
  const said: string[] = []
  for (const [atMs, name] of [
    [5, 'c'],
    [1, 'a'],
    [5, 'd'],
    [3, 'b'],
    [9, 'f'],
    [5, 'e'],
  ] as const)
    queue.add(atMs, () => said.push(name))
  while (queue.next !== undefined) queue.take().run()
  expect(said.join('')).toBe('abcdef')
})

test('a few seeds violate no rule', () => {
  const sum = nothing()
  for (const seed of [1, 2, 3]) playSeed(seed, sum)
  expect(sum).toMatchObject({ seeds: 3, violations: [] })
})
