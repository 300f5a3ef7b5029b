/** Option files must mean the same to Tandem as to the programs of MariaDB: `my_print_defaults` prints what these read. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fc, test as property } from '@fast-check/vitest'
import { afterAll, describe, expect, test } from 'vitest'
import { readOptionFile } from '../../../src/agents/mysql/optionFile.ts'

const dir = mkdtempSync(join(tmpdir(), 'tandem-options-'))
afterAll(() => rmSync(dir, { recursive: true }))

function readOptions(bytes: Buffer): ReadonlyMap<string, string> {
  const read = readOptionFile(bytes, [])
  if ('unreadable' in read) throw new Error(read.unreadable)
  return read.options
}

test.each([
  ['password = secret', 'secret'],
  ['password=a#b', 'a'],
  ['password = "a#b"', 'a#b'],
  ['password = a;b', 'a;b'],
  ["password = 'it''s'", "it''s"],
  ['password = "say \\"yes\\""', 'say "yes"'],
  ['password = a\\\\b\\s', 'a\\b '],
  ['password = \\w', '\\w'],
  ['password = first\npassword = last', 'last'],
  ['password = right\n[mysqld]\npassword = wrong', 'right'],
  ['; password = x\n# password = y', undefined],
  ['password', undefined],
])('%j: %j', (lines, password) => {
  expect(readOptions(Buffer.from(`[client]\n${lines}\n`)).get('password')).toBe(password)
})

test('names with "_" and "-" are the same, and a section may have a comment', () => {
  const text = '[tandem] # for Tandem\nreplication_password = x\n'
  expect([...readOptions(Buffer.from(text))]).toEqual([['replication-password', 'x']])
})

test('the case of a section name does not matter', () => {
  expect(readOptions(Buffer.from('[Client]\npassword = x\n')).get('password')).toBe('x')
})

const lacksProgram = spawnSync('my_print_defaults', ['--version']).error !== undefined // of mariadb-client-core
describe.skipIf(lacksProgram)('my_print_defaults', () => {
  const pieces = fc.constantFrom('a', 'é', 'à', '#', ';', '"', "'", '\\', ' ', '\t', '=', 'n', 's', '[', ']', '\u00a0')
  const values = fc.array(
    fc.array(pieces, { maxLength: 8 }).map(all => all.join('')),
    { minLength: 40, maxLength: 40 },
  )
  property.prop([values], { numRuns: 25, seed: 1 })('reads the same values', texts => {
    const file = join(dir, 'options.cnf')
    writeFileSync(file, `[client]\n${texts.map((text, at) => `v${at}=${text}\n`).join('')}`)
    const printed = execFileSync('my_print_defaults', [`--defaults-file=${file}`, 'client'])
    const ours = [...readOptions(readFileSync(file))]
    expect(ours.map(([name, value]) => `--${name}=${value}\n`).join('')).toBe(printed.toString())
  })
})
