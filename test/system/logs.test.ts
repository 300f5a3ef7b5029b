import { appendFileSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { fileName, longestLog, newTruncation } from '../../src/system/logs.ts'

let dir: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-logs-'))
})
afterEach(() => rmSync(dir, { recursive: true }))

const size = (name: string): number => statSync(join(dir, name)).size
const grow = (name: string, bytes: number): void => appendFileSync(join(dir, name), 'x'.repeat(bytes))

test('new and growing files are checked in each round', () => {
  const truncate = newTruncation(dir)
  for (let i = 0; i < 100; i += 1) writeFileSync(join(dir, `small${i}.log`), 'done')
  grow('growing.log', longestLog + 1)
  truncate()
  expect(size('growing.log')).toBe(0)
  for (let round = 0; round < 3; round += 1) {
    grow('growing.log', longestLog / 2)
    truncate()
  }
  expect([size('growing.log'), size('small0.log')]).toEqual([0, 4])
})

test('files that do not grow are checked in turn', () => {
  const truncate = newTruncation(dir)
  const names = Array.from({ length: 100 }, (_, i) => `unit${i}.log`)
  for (const name of names) writeFileSync(join(dir, name), '')
  for (let round = 0; round < 10; round += 1) truncate()
  for (const name of names) grow(name, longestLog + 1)
  truncate()
  const short = (): number => names.filter(name => size(name) === 0).length
  expect(short()).toBe(20)
  for (let round = 0; round < 4; round += 1) truncate()
  expect(short()).toBe(100)
})

test('a file may be removed between two rounds', () => {
  const truncate = newTruncation(dir)
  grow('gone.log', 1)
  truncate()
  rmSync(join(dir, 'gone.log'))
  truncate()
  grow('gone.log', longestLog + 1)
  truncate()
  expect(size('gone.log')).toBe(0)
})

test('long resources have different file names, also if they differ only at the end', () => {
  const long = `ocf::heartbeat:Dummy::${'x'.repeat(300)}`
  const names = [`${long}a`, `${long}b`].map(fileName)
  expect(names[0]).not.toBe(names[1])
  for (const name of names) expect(name).toMatch(/^ocf::heartbeat:Dummy::x.{100,160}$/)
})
