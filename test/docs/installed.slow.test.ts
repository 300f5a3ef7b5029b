/** The manual as the packages install it. The suites of the packages check the same in what they have built. */
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { writeInstalledManual } from '../../scripts/manual/installed.ts'
import { deadLinksBelow } from './links.ts'

const folder = mkdtempSync(join(tmpdir(), 'tandem-manual-'))
beforeAll(() => writeInstalledManual('.', folder))
afterAll(() => rmSync(folder, { recursive: true }))

const title = path => readFileSync(path, 'utf8').split('\n')[0]

test('each link leads to a file, and to its heading', () => expect(deadLinksBelow(folder)).toEqual([]))

test('README.md is the index, and the files are where messages name them', () => {
  expect(title(join(folder, 'README.md'))).toBe(title('docs/README.md'))
  const named = ['CHANGES.md', 'tasks/install.md', 'runbook/TandemDown.md', 'examples/ha.cf', 'project/README.md']
  expect(named.filter(path => !existsSync(join(folder, path)))).toEqual([])
})

test('a script of the examples stays executable', () => {
  const script = 'routed-address/routed-address'
  expect(statSync(join(folder, 'examples', script)).mode & 0o100).toBe(0o100)
})
