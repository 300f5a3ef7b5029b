/** The real keepalived.conf comes back after the stand-in, as it was. */
import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { withText } from '../../../src/tools/migrate/keepalivedService.ts'

test('a link stays a link, and no other file is touched, also if keepalived fails', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-stand-in-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'k.conf')
  writeFileSync(`${file}.new`, 'real')
  symlinkSync('k.conf.new', file)
  const fail = () => Promise.reject(new Error(readFileSync(file, 'utf8')))
  await expect(withText(file, 'stand-in', fail)).rejects.toThrow('stand-in')
  expect([readlinkSync(file), readFileSync(file, 'utf8')]).toEqual(['k.conf.new', 'real'])
  expect(readdirSync(folder)).toEqual(['k.conf', 'k.conf.new'])
})
