/** Option files must mean the same to Tandem as to the programs of MariaDB: `my_print_defaults` prints what these read. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fc, test as property } from '@fast-check/vitest'
import { afterAll, describe, expect } from 'vitest'
import { readOptionFile } from '../../../../src/agents/mysql/config/optionFile.ts'
import { needs } from '../../../needs.ts'

const dir = mkdtempSync(join(tmpdir(), 'tandem-options-'))
afterAll(() => rmSync(dir, { recursive: true }))

function readOptions(bytes: Buffer): ReadonlyMap<string, string> {
  const read = readOptionFile(bytes, [])
  if ('unreadable' in read) throw new Error(read.unreadable)
  return read.options
}

describe('my_print_defaults', needs('mariadb-client-core'), () => {
  const pieces = fc.constantFrom('a', 'é', 'à', '#', ';', '"', "'", '\\', ' ', '\t', '=', 'n', 's', '[', ']', '\u00a0')
  const values = fc.array(
    fc.array(pieces, { maxLength: 8 }).map(all => all.join('')),
    { minLength: 40, maxLength: 40 },
  )
  property.prop([values], { numRuns: 25 })('reads the same values', texts => {
    const file = join(dir, 'options.cnf')
    writeFileSync(file, `[client]\n${texts.map((text, at) => `v${at}=${text}\n`).join('')}`)
    const printed = execFileSync('my_print_defaults', [`--defaults-file=${file}`, 'client'])
    const ours = [...readOptions(readFileSync(file))]
    expect(ours.map(([name, value]) => `--${name}=${value}\n`).join('')).toBe(printed.toString())
  })
})
