/** What an installation does with the option file that `tandem setup` 0.5.0 has written for a pair. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { settingsFile } from '../../../src/tools/setup/database.ts'

const written = (version: string, hasInitFile: boolean) =>
  settingsFile(
    {
      version,
      serverId: 1,
      otherId: 2,
      hasBinlog: false,
      lastFile: '',
      hasInitFile,
      addresses: ['127.0.0.1'],
      getsCertificate: false,
    },
    0,
  ).text

const [former, present] = [written('MariaDB', true), written('MariaDB', false)]
const commented = present.replace('!include', '# !include')

test.for([
  ['MariaDB gets the line that setup writes now, once', former, '#init_file = /x.sql', present],
  ['a server with its own init_file keeps that', former, 'init-file = /x.sql', former],
  ['a line that a person has made a comment stays so', commented, '', commented],
  ['MySQL needs no line', written('8.4.2', false), '', written('8.4.2', false)],
])('%s', ([, before, other, after]) => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-mend-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'zz-tandem.cnf')
  writeFileSync(file, before, { mode: 0o644 })
  writeFileSync(join(folder, '50-server.cnf'), `[mysqld]\n${other}\n`)
  for (const _ of [1, 2])
    execFileSync('sh', ['-e', 'mend-options.sh', folder, join(folder, 'missing')], { cwd: 'bin/setup' })
  expect([readFileSync(file, 'utf8'), statSync(file).mode & 0o777]).toEqual([after, 0o644])
})
