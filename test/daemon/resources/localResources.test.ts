import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { keys } from '../../../src/agents/mysql/config/settings.ts'
import type { GroupName } from '../../../src/common/types.ts'
import { openLocalResources, safely } from '../../../src/daemon/resources/localResources.ts'
import { settingsOf } from '../../config/reading.ts'
import { installed } from '../../madeUpHost/host.ts'

installed({})

test('an operation is ended after the time limit in agents.ini', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-machine-'))
  mkdirSync(join(dir, 'resource.d'))
  writeFileSync(join(dir, 'resource.d/slow'), '#!/bin/sh\ncase $1 in start) exec sleep 60;; esac\n')
  chmodSync(join(dir, 'resource.d/slow'), 0o755)
  const settings = settingsOf({ haResources: 'alpha slow\n', agentsIni: '[slow]\nstart_timeout = 600ms\n' })
  const lapsed: unknown[] = []
  const machine = openLocalResources(settings, { configDir: dir, runDir: join(dir, 'run') }, () => undefined, {
    onLapsed: (...told) => lapsed.push(told),
  })
  try {
    const job = { id: 1, group: 'slow' as GroupName, op: 'start', first: 0, last: 0, holdUntilMs: undefined } as const
    const outcome = await machine.perform(job)
    expect(outcome).toMatchObject({ ok: false, why: expect.stringContaining('still running after 600 ms, killed') })
    expect(lapsed).toEqual([['slow', false, false]]) // after each job: no address is missing
  } finally {
    machine.close()
    rmSync(dir, { recursive: true, force: true })
  }
})

test('the way to stop a script is reused on request, until its own group has a job', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-machine-'))
  mkdirSync(join(dir, 'resource.d'))
  const [one, other] = ['one', 'other'] as [GroupName, GroupName]
  for (const name of [one, other]) writeFileSync(join(dir, 'resource.d', name), '#!/bin/sh\n', { mode: 0o755 })
  const settings = settingsOf({ haResources: 'alpha one\nalpha other\n' })
  const machine = openLocalResources(settings, { configDir: dir, runDir: join(dir, 'run') }, () => undefined)
  const start = (group: GroupName) =>
    machine.perform({ id: 1, group, op: 'start', first: 0, last: 0, holdUntilMs: undefined })
  try {
    const [first] = machine.lastStops(one, true)
    await start(other)
    expect(machine.lastStops(one, true)[0]).toBe(first)
    const started = start(one)
    const [during] = machine.lastStops(one, true)
    await started
    const later = [...machine.lastStops(one, true), ...machine.lastStops(one)]
    expect(new Set([first, during, ...later]).size).toBe(4)
  } finally {
    machine.close()
    rmSync(dir, { recursive: true, force: true })
  }
})

const broken = (why: string): string => `broken: ${why}`

test.each([
  [
    'at once',
    () => {
      throw new Error('no luck')
    },
    'broken: no luck',
  ],
  ['later', () => Promise.reject(new Error('no luck')), 'broken: no luck'],
  ['not at all', () => 'well', 'well'],
])('an exception in an agent (%s) becomes a result', async (_when, work: () => string | Promise<string>, told) =>
  expect(await safely(work, broken)).toBe(told),
)

test('at a shutdown of the host, the database server stops after tandemd', () => {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-machine-'))
  const agentsIni = '[mysqlrole::main]\ndatabases = alpha=10.0.0.1, beta=10.0.0.2\n'
  const haCf = 'node alpha beta\nbcast eth0\nauto_failback off\nunfenced_takeover no\n'
  const settings = settingsOf({ haResources: 'alpha mysqlrole::main\n', agentsIni, haCf }, { agentKeys: () => keys })
  const machine = openLocalResources(settings, { configDir: dir, runDir: join(dir, 'run') }, () => undefined)
  try {
    expect(machine.systemdUnits()).toEqual(['mariadb.service', 'mysql.service', 'mysqld.service'])
  } finally {
    machine.close()
    rmSync(dir, { recursive: true, force: true })
  }
})
