import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { differencesOf } from '../../src/files/differences.ts'
import { inventoryReader } from '../../src/files/inventory.ts'
import { settingsOf } from '../config/reading.ts'
import { installed } from '../madeUpHost/host.ts'

installed({})

let dir: string
let packages: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-inventory-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  mkdirSync(join(dir, 'main'))
  write('pg_hba.conf', 'local all all peer\n')
  packages = 'installed postgresql-17 17.2-1\n'
})

const write = (name: string, text: string) => writeFileSync(join(dir, 'main', name), text)

async function take(
  node: string,
  { compare = dir, line = 'Filesystem::/dev/sdb::/data postgresql', key = 'one' } = {},
) {
  const settings = settingsOf({ haResources: `alpha ${line}\n`, agentsIni: `[postgresql]\ncompare = ${compare}\n` })
  const keys = { send: 1, secrets: new Map([[1, Buffer.from(key)]]) }
  const run = async () => ({ output: packages, end: { by: 'exit', code: 0 } })
  return { node, inventory: await inventoryReader({ ...settings, keys }, { run })() }
}

async function after(change: () => unknown, options = {}) {
  const alpha = await take('alpha', options)
  change()
  return differencesOf(alpha, await take('beta', options)).map(({ text, fix }) => `${text}; ${fix}`.replaceAll(dir, ''))
}

test('a changed file is named, with the command that copies it', async () =>
  expect(await after(() => write('pg_hba.conf', 'local all all md5\n'))).toEqual([
    '/main/pg_hba.conf differs between alpha and beta; to make beta like alpha, type: tandem sync; if a difference is meant, write its name with a ! into the key compare of agents.ini',
  ]))

test('so are a new file, a link and a package', async () => {
  expect(await after(() => write('new.conf', ''))).toEqual([
    expect.stringMatching(/exists on beta but not on alpha.*give it to alpha too/),
  ])
  expect(await after(() => symlinkSync('/nowhere', join(dir, 'link')))).toEqual([
    expect.stringContaining('/link exists on beta'),
  ])
  expect(await after(() => (packages = 'installed postgresql-17 17.4-1\n'))).toEqual([
    expect.stringContaining('postgresql-17 has version 17.2-1 on alpha and 17.4-1 on beta'),
  ])
})

test('a new folder is named once', async () => {
  const make = () => {
    mkdirSync(join(dir, 'main/second/conf.d'), { recursive: true })
    write('second/start.conf', 'auto')
  }
  expect(await after(make)).toEqual([expect.stringMatching(/^\/main\/second exists on beta/)])
})

test('the mode counts only if it decides who may read the file', async () => {
  const chmod = (mode: number) => () => chmodSync(join(dir, 'main/pg_hba.conf'), mode)
  chmod(0o644)()
  expect(await after(chmod(0o664))).toEqual([])
  expect(await after(chmod(0o600))).toEqual([expect.stringContaining('pg_hba.conf differs')])
})

test('the settings that setup has written count for a database on a disk', async () =>
  expect(await after(() => write('zz-tandem.cnf', 'x'))).toEqual([expect.stringContaining('zz-tandem.cnf exists')]))

test.for([
  ['pg_hba.conf', '# for all\n\nlocal all all peer\n'],
  ['pg_hba.conf', 'local all all peer\nserver-id = 2\n'],
  ...['pg_hba.conf~', 'a.conf.dpkg-old', 'a.before-tandem-20270101T101010.unedited', 'debian.cnf'].map(name => [
    name,
    'x',
  ]),
])('%s with %j is no difference', async ([name, text]) => expect(await after(() => write(name, text))).toEqual([]))

test.for([
  ['compare = off', () => ({ compare: 'off' })],
  ['a path with !', () => ({ compare: `${dir} !${dir}/main` })],
  ['a file on the disk of the group', () => ({ line: `Filesystem::/dev/sdb::${dir} postgresql` })],
] as const)('%s is not compared', async ([, options]) =>
  expect(await after(() => write('pg_hba.conf', 'x'), options())).toEqual([]),
)

test('the hashes depend on the key of the cluster, and those of two keys are not compared', async () => {
  const [one, other] = [await take('alpha'), await take('beta', { key: 'other' })]
  const item = `file ${dir}/main/pg_hba.conf`
  expect(one.inventory.get(item)).not.toBe(other.inventory.get(item))
  expect(differencesOf(one, other)).toEqual([])
})

test('a setting that chooses the data is in the inventory as it is, and no other one', async () => {
  write('start.conf', '# manual: never\nauto\n')
  write('postgresql.conf', "ssl_passphrase_command = 'echo secret'\ndata_directory = '/data/main' # here\n")
  const { inventory } = await take('alpha')
  expect([...inventory].filter(([item]) => item.startsWith(`choice ${dir}`)).map(([, choice]) => choice)).toEqual([
    'data_directory = /data/main',
    'auto',
  ])
})

test('the settings of a service without data are compared too, but not with a node that names none', async () => {
  const options = { line: '10.0.0.100 postgresql' }
  expect(await after(() => write('pg_hba.conf', 'other\n'), options)).toEqual([expect.stringContaining('differs')])
  expect(differencesOf(await take('alpha', options), { node: 'beta', inventory: new Map() })).toEqual([])
})
