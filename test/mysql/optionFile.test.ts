/** The test servers are those of users, except for the listed settings. */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import {
  departures,
  ensureListed,
  linesOfPlace,
  linesOfProgram,
  linesOfUsers,
  namesIn,
  ofEachServer,
  ofSomeTests,
} from './optionFile.ts'

test('the settings that each server gets are exactly the listed ones', () => {
  const programs = (['MariaDB', 'MySQL'] as const).flatMap(flavour => linesOfProgram({ flavour, home: '/opt' }, 'root'))
  expect(departures([], [...programs, ...linesOfPlace('/db', '::1', 1)])).toEqual(namesIn(ofEachServer).sort())
})

test('each setting that is listed for some tests is named by one', () => {
  const ofPartSettings = /^(optionFile|inventory|plays|setting)/
  const files = readdirSync('test/mysql').filter(name => name.endsWith('.ts') && !ofPartSettings.test(name))
  const code = files.map(name => readFileSync(`test/mysql/${name}`, 'utf8').replaceAll('-', '_')).join()
  expect(namesIn(ofSomeTests).filter(name => !RegExp(`\\b${name}\\b`).test(code))).toEqual([])
})

test.for(['setup', 'recipe'] as const)('no server starts with an unlisted departure from the file of %s', origin => {
  const lines = linesOfUsers(origin, { flavour: 'MariaDB' }, 2)
  const without = lines.filter(line => !line.startsWith('sync_binlog'))
  expect(() => ensureListed(lines, [...lines, 'port=1'])).not.toThrow()
  expect(() => ensureListed(lines, [...lines, '--slave-net-timeout=5'])).toThrow('slave_net_timeout')
  expect(() => ensureListed(lines, [...lines, 'sync_binlog = 0'])).toThrow('sync_binlog')
  expect(() => ensureListed(lines, without)).toThrow('sync_binlog')
})
