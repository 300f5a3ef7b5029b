import { expect, test } from 'vitest'
import { fnv1a } from '../../src/common/digest.ts'
import { nodeFlags, type Report } from '../../src/common/types.ts'
import { reader, writer, written } from '../../src/membership/bytes.ts'
import { codebook } from '../../src/membership/codebook.ts'
import { readReport, sameReport, writeReport } from '../../src/membership/report.ts'
import { alpha, beta } from '../core/config.ts'
import { quiet } from './beat-world.ts'

const book = codebook('tandem', [alpha, beta], [], fnv1a)
const allFlags = Object.fromEntries(nodeFlags.map(flag => [flag, true]))

test.each([undefined, 2_000, 29_999])('a fence_turn of %s ms travels beside all flags', fenceTurnMs => {
  const report: Report = { ...quiet, ...allFlags, nodes: book.nodes, fenceTurnMs }
  const to = writer(200)
  writeReport(to, book, report)
  const from = reader(written(to))
  const read = readReport(from, book, book.nodes, alpha, undefined)
  expect([from.fault, read.fenceTurnMs, sameReport(read, report)]).toEqual([undefined, fenceTurnMs, true])
  expect(sameReport(read, { ...report, fenceTurnMs: 5_000 })).toBe(false)
})

test('the flags leave the bits of fence_turn free', () => expect(nodeFlags.length).toBeLessThan(32))
