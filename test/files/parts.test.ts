import { chmodSync, mkdirSync, mkdtempSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { forbidsMove } from '../../src/features/sameSettings/groupParts.ts'
import { differencesInParts } from '../../src/files/differences.ts'
import { partsReader } from '../../src/files/parts.ts'
import { settingsOf } from '../config/reading.ts'
import { installed } from '../madeUpHost/host.ts'

installed({})

let site: string
beforeEach(() => {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-parts-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  site = join(dir, 'site')
  mkdirSync(join(site, 'deep/cache'), { recursive: true })
  write('deep/style.css', '#top { color: red }')
})

const write = (name: string, text: string) => writeFileSync(join(site, name), text)

/** Returns what differs after the change, which the reader must notice by itself. */
async function after(change: () => unknown) {
  const keys = { send: 1, secrets: new Map([[1, Buffer.from('key')]]) }
  const settings = { ...settingsOf({ haResources: 'alpha nginx\n' }), keys }
  const scope = { units: [], added: [], leftOut: [`${site}/deep/cache`], moving: [], hasNoData: true }
  const changed = vi.fn()
  const reader = partsReader(settings, { run: vi.fn() }, scope, changed)
  onTestFinished(reader.end)
  await reader.read([`path ${site}`])
  const before = await reader.read([`path ${site}`])
  change()
  await vi.waitFor(() => expect(changed).toHaveBeenCalled(), { timeout: 60_000 })
  const now = await reader.read([`path ${site}`])
  const found = differencesInParts({ node: 'alpha', inventory: now }, { node: 'beta', inventory: before })
  return found.map(({ text }) => text.replaceAll(site, '/site'))
}

test('a line of a site counts, also if it looks like a comment, and the file is named', async () =>
  expect(await after(() => write('deep/style.css', '#top { color: tan }'))).toEqual([
    '/site differs between alpha and beta; its last changed file is /site/deep/style.css, on alpha',
  ]))

test.for([
  ['a new file', () => write('deep/new', '')],
  ['a program', () => chmodSync(join(site, 'deep/style.css'), 0o755)],
  ['a renamed folder', () => renameSync(join(site, 'deep'), join(site, 'other'))],
] as const)('%s counts', async ([, change]) => expect(await after(change)).toHaveLength(1))

test('a site that is gone is missing', async () =>
  expect(await after(() => rmSync(site, { recursive: true }))).toEqual(['/site exists on beta but not on alpha']))

test('the time of a file, a backup and what is left out do not count', async () => {
  const change = () => {
    write('deep/cache/page', 'x')
    write('deep/style.css~', 'x')
    utimesSync(join(site, 'deep/style.css'), 1, 1)
  }
  expect(await after(change)).toEqual([])
})

test.for([
  ['a missing module', { 'package php-gd': ['1.0', ''] }, true],
  ['a missing account', { 'account anna': ['x', ''] }, true],
  ['a changed setting', { 'path /etc/php': ['a', 'b'] }, true],
  ['a newer package', { 'package php': ['8.4.9-1', '8.4.10-1'] }, false],
  ['the setting of a newer package', { 'package php': ['8.4.9-1', '8.4.10-1'], 'path /etc/php': ['a', 'b'] }, false],
  ['a missing module beside a newer package', { 'package php': ['1', '2'], 'package php-gd': ['1', ''] }, true],
  ['a module more', { 'package php-gd': ['', '1.0'] }, false],
  ['a part that the other node has not looked at', { 'package php-gd': ['1.0'] }, false],
] as const)('whether %s on the waiting node forbids a move', ([, parts, forbids]) => {
  const of = (at: number) => ({
    node: `n${at}`,
    inventory: new Map(Object.entries(parts).flatMap(([part, values]) => (at in values ? [[part, values[at]]] : []))),
  })
  expect(forbidsMove(differencesInParts(of(0), of(1)))).toBe(forbids)
})
