import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { fileErrorText } from '../../src/cli/frame/client.ts'
import type { GroupName } from '../../src/common/types.ts'
import { nothingSaved } from '../../src/core/state.ts'
import { savedForNext } from '../../src/daemon/reload/reload.ts'
import { heartbeatSettings } from '../../src/daemon/state/settingsFor.ts'
import { filesCopy, readPresent, settingsAtStart } from '../../src/files/configuration.ts'
import { settingsOf } from '../config/reading.ts'
import { installed } from '../madeUpHost/host.ts'

installed({})

let folder = ''
let [configDir, stateDir] = ['', '']
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'tandem-configuration-'))
  configDir = join(folder, 'ha.d')
  stateDir = join(folder, 'state')
  for (const made of [configDir, join(configDir, 'resource.d'), stateDir]) mkdirSync(made)
  write('ha.cf', 'node alpha beta\nbcast lo\nauto_failback off\ndeadtime 10\n')
  write('haresources', 'alpha web\n')
  write('resource.d/web', '#!/bin/sh\n', 0o755)
  write('authkeys', `auth 1\n1 sha256 ${'5'.repeat(64)}\n`)
})
afterEach(() => rmSync(folder, { recursive: true }))

const write = (file: string, text: string, mode = 0o600): void => writeFileSync(join(configDir, file), text, { mode })
const copy = () => filesCopy(stateDir)
const start = (node?: string, holdsResources = false, saved = nothingSaved) =>
  settingsAtStart(readPresent(configDir, node), copy(), node, holdsResources, saved)
/** The files as they are now take effect. */
const keep = () => {
  const { files, settings } = readPresent(configDir, 'alpha')
  return copy().save(files, settings!)
}

test('files without errors are used; with errors and without a copy the node does not start', async () => {
  expect(start('alpha')).toMatchObject({ from: 'new', settings: { timing: { deadtimeMs: 10_000 } } })
  write('ha.cf', 'node alpha beta\nbcast lo\ndeadtme 10\n')
  expect(start('alpha')).toBeUndefined()
  write('nodeinfo', 'alpha\n')
  expect(await fileErrorText(configDir)).toMatch(
    /its configuration files have errors: .*ha\.cf:3:1: .*; type "tandem check"/,
  )
})

test('the copy can be used although the files, a script and the node name have changed', async () => {
  await keep()
  rmSync(join(configDir, 'resource.d/web'))
  const settings = { self: 'alpha', timing: { deadtimeMs: 10_000 } }
  // The files are as they were: it is the host that lacks something.
  expect(start()).toMatchObject({ from: 'new', settings })
  expect(start()!.problems.some(({ level }) => level === 'error')).toBe(true)
  write('ha.cf', 'node alpha beta\nbcast lo7\ndeadtme 10\n')
  expect(start()).toMatchObject({ from: 'old', settings })
  expect(start()!.problems.some(({ level }) => level === 'error')).toBe(false)
})

test('keys are not copied: if authkeys has errors, the settings have no keys', async () => {
  await keep()
  expect(existsSync(join(stateDir, 'files', 'authkeys'))).toBe(false)
  write('haresources', 'alpha web,\nnobody web\n')
  expect(start('alpha')!.settings.keys.secrets.size).toBe(1)
  write('authkeys', 'auth 1\n')
  expect(start('alpha')!.settings.keys.secrets.size).toBe(0)
})

test('changed files or keys must wait while this node holds resources', async () => {
  await keep()
  expect(start('alpha', true)).toMatchObject({ from: 'new' })
  write('ha.cf', 'node alpha beta\nbcast lo\nauto_failback off\ndeadtime 20\n')
  expect(start('alpha', false)).toMatchObject({ from: 'new', settings: { timing: { deadtimeMs: 20_000 } } })
  expect(start('alpha', true)).toMatchObject({ from: 'changed', settings: { timing: { deadtimeMs: 10_000 } } })
  await keep()
  write('authkeys', `auth 1\n1 sha256 ${'6'.repeat(64)}\n`)
  const { settings, presentKeys, from } = start('alpha', true)!
  expect([from, settings.keys.secrets.size, presentKeys.secrets.size]).toEqual(['changed', 0, 1])
})

test('a stop that an operator has ended does not keep the former files, and its count follows the new name', async () => {
  write('resource.d/db', '#!/bin/sh\n', 0o755)
  write('haresources', 'alpha 10.0.0.9/24/lo db\n')
  await keep()
  const saved = { ...nothingSaved, operatorStops: new Map([['10.0.0.9/24/lo' as GroupName, { count: 2 }]]) }
  write('haresources', 'alpha db 10.0.0.9/24/lo\n')
  const { from, settings, formerGroups } = start('alpha', false, saved)!
  expect(from).toBe('new')
  expect(savedForNext(saved, { groups: formerGroups! }, settings).operatorStops.get('db' as GroupName)).toEqual({
    count: 2,
  })
})

test('changed files must wait if they would start a group that an operator has stopped', async () => {
  write('resource.d/db', '#!/bin/sh\n', 0o755)
  write('haresources', 'alpha 10.0.0.9/24/lo db\n')
  await keep()
  const operatorStops = new Map([['10.0.0.9/24/lo' as GroupName, { count: 1 }]])
  write('haresources', 'alpha IPaddr2::10.0.0.9/24/lo db\n')
  expect(start('alpha')).toMatchObject({ from: 'new' })
  expect(start('alpha', false, { ...nothingSaved, operatorStops })).toMatchObject({ from: 'changed' })
  write('haresources', 'alpha 10.0.0.9/24/lo db web\n')
  expect(start('alpha', false, { ...nothingSaved, operatorStops })).toMatchObject({ from: 'new' })
})

test('of two copies the later one stays; after a crash between two renames the former one', async () => {
  const { files, settings } = readPresent(configDir, 'alpha')
  const one = copy()
  await Promise.all([
    one.save(files, settings!),
    one.save({ ...files, haResources: { name: 'haresources', text: 'alpha later\n' } }, settings!),
  ])
  expect(readFileSync(join(stateDir, 'files', 'haresources'), 'utf8')).toBe('alpha later\n')
  renameSync(join(stateDir, 'files'), join(stateDir, 'files.old'))
  expect(copy().read()!.files.haResources.text).toBe('alpha later\n')
})

test('the heartbeat process gets the service addresses as the system shows them', () => {
  const haResources = 'alpha 10.0.0.9/24/eth0 IPv6addr::FD00:0::0009/64\n'
  expect(heartbeatSettings(settingsOf({ haResources }), 1, false).avoid).toEqual(['10.0.0.9', 'fd00::9'])
})
