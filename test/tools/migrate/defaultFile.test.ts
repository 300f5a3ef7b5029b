/** Without `-f`, keepalived reads the file whose path was compiled into it. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { defaultFileOf, usualFile } from '../../../src/tools/migrate/keepalivedProcesses.ts'

test('a keepalived with another prefix has its file there, if that exists', () => {
  const prefix = mkdtempSync(join(tmpdir(), 'tandem-prefix-'))
  onTestFinished(() => rmSync(prefix, { recursive: true }))
  const [program, file] = [join(prefix, 'keepalived'), join(prefix, 'etc/keepalived/keepalived.conf')]
  writeFileSync(program, `\x7fELF\0${usualFile}\0%s/keepalived.conf.%d\0${file}\0`)
  expect(defaultFileOf(program)).toBe(usualFile)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, '')
  expect(defaultFileOf(program)).toBe(file)
  expect(defaultFileOf(join(prefix, 'missing'))).toBe(usualFile)
})

test('the file in which keepalived 2.3 names its address protocol for iproute2 is not its configuration', () => {
  const prefix = mkdtempSync(join(tmpdir(), 'tandem-prefix-'))
  onTestFinished(() => rmSync(prefix, { recursive: true }))
  const [program, file] = [join(prefix, 'keepalived'), join(prefix, 'etc/iproute2/rt_addrprotos.d/keepalived.conf')]
  writeFileSync(program, `\x7fELF\0${usualFile}\0${file}\0`)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, '')
  expect(defaultFileOf(program)).toBe(usualFile)
})
