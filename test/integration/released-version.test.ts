/** The version of package.json is in all that is built, and the package managers see an upgrade from the latest release. */
import { execFileSync, spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { needs, program } from '../needs.ts'
import { history, latestRelease } from '../released/releases.ts'

const output = (file: string, ...words: string[]): string => execFileSync(file, words, { encoding: 'utf8' }).trim()
const installed = (name: string) => program(spawnSync(name, ['--version']).status === 0, name)
const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
const released = (): string => JSON.parse(output('git', 'show', `${latestRelease}:package.json`)).version

test.each(['tandem', 'tandemd'])('%s --version prints it', name => {
  expect(output(`bin/${name}`, '--version').split(' ').at(-1)).toBe(version)
})

test('each manual page has it', () => {
  const pages = readdirSync('dist/pages').filter(name => /\.\d/.test(name))
  expect(pages.length).toBeGreaterThan(5)
  for (const name of pages) expect(readFileSync(`dist/pages/${name}`, 'utf8')).toContain(`"Tandem ${version}"`)
})

// A package with Node.js has the version of that after its own.
const withNode = (): string[] => [released(), `${released()}+node24.0.0`]

test('apt sees an upgrade', needs(history(latestRelease), installed('dpkg')), () => {
  for (const old of withNode()) expect(spawnSync('dpkg', ['--compare-versions', version, 'gt', old]).status).toBe(0)
})

test('dnf sees an upgrade', needs(history(latestRelease), installed('rpm')), () => {
  for (const old of withNode())
    expect(output('rpm', '--eval', `%{lua:print(rpm.vercmp("${version}", "${old}"))}`)).toBe('1')
})
