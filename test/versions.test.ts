/** Checks that all files state the same version of Tandem, and that an installation gets exactly the tested dependencies. */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { needs } from './needs.ts'
import { history, latestRelease } from './released/releases.ts'

const read = (name: string): string => readFileSync(new URL(`../${name}`, import.meta.url), 'utf8')
const about = JSON.parse(read('package.json'))
const lock = JSON.parse(read('package-lock.json'))

/** The newest heading of the change log, as in `## 0.1.0 - 2026-11-20` or `## 0.2.0 - not yet released`. */
const newest = /^## (\d+\.\d+\.\d+) - (\d{4}-\d\d-\d\d|not yet released)$/m

describe('versions', () => {
  test('package.json, package-lock.json, CHANGELOG.md and debian/changelog agree', () => {
    const [, logged] = newest.exec(read('CHANGELOG.md')) ?? []
    const [, packaged] = /^tandem \((.*?)\)/.exec(read('debian/changelog')) ?? []
    expect({ logged, packaged, locked: lock.version, root: lock.packages[''].version }).toEqual({
      logged: about.version,
      packaged: about.version,
      locked: about.version,
      root: about.version,
    })
  })

  const released = (): string =>
    JSON.parse(execFileSync('git', ['show', `${latestRelease}:package.json`], { encoding: 'utf8' })).version

  test('the version is higher than that of the latest release', needs(history(latestRelease)), () => {
    expect(about.version.localeCompare(released(), 'en', { numeric: true })).toBe(1)
  })

  test('no program or script has the version written into it', () => {
    const files = ['src', 'scripts', 'rpm'].flatMap(folder =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(name => `${folder}/${name}`),
    )
    const written = new RegExp(`(?<![\\d.])${about.version.replaceAll('.', '\\.')}(?!\\.?\\d)`)
    expect(files.filter(name => /\.(tsx?|mjs|spec)$/.test(name) && written.test(read(name)))).toEqual([])
  })

  test.each([
    'docs/getting-started/new-pair.md',
    'docs/tasks/install.md',
    'docs/tasks/upgrade.md',
    'etc-examples/ansible/inventory.yml',
  ])('%s names the packages of this version', page => {
    const named = [...read(page).matchAll(/\btandem[a-z-]*[-_](\d+\.\d+\.\d+)\S*\.(?:deb|rpm|tgz)/g)]
    expect(new Set(named.map(([, version]) => version))).toEqual(new Set([about.version]))
  })

  test('every dependency is pinned exactly, and the lock file holds that version', () => {
    const wanted = about.devDependencies
    const locked = Object.keys(wanted).map(name => [name, lock.packages[`node_modules/${name}`]?.version])
    expect(Object.fromEntries(locked)).toEqual(wanted)
    for (const version of Object.values(wanted)) expect(version).toMatch(/^\d+\.\d+\.\d+$/)
  })

  test('the types of Node are those of the oldest version', () =>
    expect(about.devDependencies['@types/node'].split('.')[0]).toBe(about.engines.node.slice(2)))

  // A second ssh2 would skip each key that the first has parsed, and the program ssh would hide that by logging in.
  test('node-ssh has the same ssh2 as Tandem', () =>
    expect(Object.keys(lock.packages).filter(path => path.endsWith('node_modules/ssh2'))).toEqual([
      'node_modules/ssh2',
    ]))

  test('the README, the manual and the packages ask for the same Node.js on the servers', () => {
    const oldest = about.engines.node.slice(2)
    for (const page of ['README.md', 'docs/tasks/install.md']) expect(read(page)).toContain(`Node.js ${oldest}`)
    expect(read('debian/control')).toContain(`nodejs (>= ${oldest}`)
  })
})

test('the lock file names no host to fetch from, and a checksum for everything', () => {
  const packages = Object.entries<{ resolved?: string; integrity?: string }>(lock.packages).filter(
    ([path]) => path !== '',
  )
  expect(packages.length).toBeGreaterThan(50)
  expect(packages.filter(([, entry]) => entry.resolved !== undefined).map(([path]) => path)).toEqual([])
  expect(packages.filter(([, entry]) => !entry.integrity?.startsWith('sha512-')).map(([path]) => path)).toEqual([])
})
