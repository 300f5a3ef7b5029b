/** Names in the configuration folder that are no ordinary files, and files beyond the limit. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { mostFileBytes } from '../../src/config/limits.ts'
import { readPresent } from '../../src/files/configuration.ts'

const cases: [string, (path: string) => unknown, RegExp][] = [
  ['a dead link', path => symlinkSync('/nowhere/file', path), /link to \/nowhere\/file, which does not exist/],
  ['a link to itself', path => symlinkSync(path, path), /leads in a circle/],
  ['a folder', path => mkdirSync(path), /a folder/],
  ['a pipe', path => execFileSync('mkfifo', [path]), /a pipe/],
  ['a link to a device', path => symlinkSync('/dev/zero', path), /a device/],
  ['a large file', path => writeFileSync(path, '\n'.repeat(mostFileBytes + 1)), /the limit is 1048576/],
]

test.each(cases)('%s is refused with its cause', (_, make, says) => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-files-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const paths = ['ha.cf', 'haresources', 'authkeys', 'agents.ini'].map(name => join(folder, name))
  for (const path of paths) make(path)
  const { problems } = readPresent(folder, 'alpha', undefined, true)
  const named = problems.filter(({ level, text, why }) => level === 'error' && says.test(text + why))
  expect(named.map(({ file }) => file)).toEqual(paths)
})
