/** Checks that a test without daemons lies where its source lies: the tests of src/A/B/x.ts in test/A/B/. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { withDaemons } from '../vitest.config.ts'
import { installed } from './madeUpHost/host.ts'

installed({}) // vitest.config.ts loads a library that looks for ldd

/** The folders beside src whose tests lie in test/ under the same name. */
const besideSrc = ['bench', 'bin', 'docs', 'etc-examples', 'scripts']

/** What has no folder in the product, and why. */
const others: Readonly<Record<string, string>> = {
  'advice.test.ts': 'reads all of src',
  'layers.test.ts': 'reads all of src',
  'layout.test.ts': 'reads all of test',
  'rootPrograms.real.test.ts': 'reads all shell and Perl programs',
  'versions.test.ts': 'compares all files that state a version',
  chaos: 'the judges of that suite',
  exhaustive: 'a search over whole clusters',
  fencing: 'a simulation of whole fail-overs',
  generatedChanges: 'a simulation of whole pairs',
  install: 'the ways to install Tandem',
  machines: 'the settings of the virtual machines',
  madeUpHost: 'the host of the unit tests',
  model: 'the models of the protocols',
  mutants: 'the list of the mutants',
  mysql: 'the option files of that suite',
  networks: 'the generator and the laws of that suite',
  released: 'the whole product beside its releases',
  simulator: 'a simulation of whole clusters',
}

/** The files of src that a test imports, itself or through other files of test/. Types do not count. */
function sourcesOf(path: string, seen = new Set<string>()): string[] {
  if (seen.has(path) || !existsSync(path)) return []
  seen.add(path)
  if (path.startsWith('src/')) return [path]
  const imports = readFileSync(path, 'utf8').matchAll(/^import (?!type )[^']*'(\.[^']*)'/gm)
  return [...imports].flatMap(([, name = '']) => sourcesOf(join(dirname(path), name), seen))
}

/** @param path below test/. Returns why the test does not belong there. */
function fault(path: string, sources: readonly string[]): string | undefined {
  const [top = ''] = path.split('/')
  if (top in others || besideSrc.includes(top)) return undefined
  const folder = join('src', dirname(path))
  if (folder === 'src' || !existsSync(folder)) return `${path} lies in no folder that src has`
  // A test that only starts a program, or types a command, shows its subject by no import.
  if (sources.length === 0 || sources.includes('src/programs/commands.ts')) return undefined
  if (existsSync(join(folder, `${basename(path).split('.')[0]}.ts`))) return undefined
  const used = new Set(sources.map(dirname).filter(one => `${one}/`.startsWith(`${folder}/`)))
  if (used.has(folder) || used.size > 1) return undefined
  return used.size === 0 ? `${path} imports nothing from ${folder}` : `${path} tests only ${[...used][0]}`
}

const tests = readdirSync('test', { recursive: true, encoding: 'utf8' }).filter(
  path => path.endsWith('.test.ts') && !withDaemons.includes(path.split('/')[0]!),
)

test('each test lies where its source lies', () =>
  expect(tests.flatMap(path => fault(path, sourcesOf(`test/${path}`)) ?? [])).toEqual([]))

test('each exception is needed', () =>
  expect(
    Object.keys(others).filter(name => existsSync(`src/${name}`) || !tests.some(path => path.split('/')[0] === name)),
  ).toEqual([]))

test.each([
  ['clock.test.ts', 'system/clock.test.ts', 'lies in no folder that src has'],
  ['daemon/alerts/outbox.test.ts', 'features/alerts/outbox.test.ts', 'lies in no folder that src has'],
  ['agents/logs.test.ts', 'system/logs.test.ts', 'imports nothing from src/agents'],
  ['daemon/repeat.test.ts', 'daemon/resources/repeat.test.ts', 'tests only src/daemon/resources'],
])('%s would be in the wrong place', (wrong, right, why) =>
  expect(fault(wrong, sourcesOf(`test/${right}`))).toBe(`${wrong} ${why}`),
)
