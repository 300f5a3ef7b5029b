/** Has `spin` check the model of the record completely, and then once without each of its rules. */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, test } from 'vitest'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'

const model = readFileSync('test/model/record.pml', 'utf8')
const rules = [...model.matchAll(/^#define (\w+) +\(WITHOUT != (\d+)\)/gm)].map(([, name, number]) => [name, number])

/** Returns what the verifier prints. */
async function search(ballots: number, without: string | number, optimize: string): Promise<string> {
  const cwd = mkdtempSync(join(tmpdir(), 'tandem-model-'))
  const run = async (file: string, ...args: string[]) => (await promisify(execFile)(file, args, { cwd })).stdout
  try {
    writeFileSync(join(cwd, 'record.pml'), model)
    await run('spin', `-DBALLOTS=${ballots}`, `-DWITHOUT=${without}`, '-a', 'record.pml')
    await run('gcc', optimize, '-DSAFETY', '-DNOREDUCE', '-DNOFAIR', '-w', '-o', 'pan', 'pan.c')
    return await run('./pan', '-m10000', '-w24')
  } finally {
    rmSync(cwd, { recursive: true, force: true })
  }
}

describe('the model of the record', { ...needs('spin', 'gcc'), timeout: 600_000 }, () => {
  test('has at most 300 lines, and its rules are numbered', () => {
    expect(model.split('\n').length).toBeLessThanOrEqual(300)
    expect(rules.map(([, number]) => Number(number))).toEqual(Array.from({ length: 12 }, (_, at) => at + 1))
  })

  const ballots = isLong ? 4 : 3
  test(`loses no write in any order of events with ${ballots} ballots`, async () => {
    const told = await search(ballots, 0, '-O2')
    expect(told).toMatch(/errors: 0\b/)
    expect(told).not.toMatch(/Search not completed|depth too small|out of memory/)
    expect(Number(/(\d+) states, stored/.exec(told)?.[1])).toBeGreaterThan(100_000)
  })

  test.each(rules)('loses a write without %s', async (_, number) => {
    expect(await search(3, number!, '-O0')).toMatch(/assertion violated hasAll/)
  })
})
