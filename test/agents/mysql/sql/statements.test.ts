/** The form of the statements. `npm run suite -- mysql` runs them on real servers. */
import { describe, expect, test } from 'vitest'
import { stateOf } from '../../../../src/agents/mysql/server/databaseState.ts'
import { flavourOf, statementsFor, unsupported } from '../../../../src/agents/mysql/sql/statements.ts'

const source = { host: '10.0.0.1', port: 3306, user: 'repl', password: "it's" }
const mariadb = '10.11.19-MariaDB-0+deb12u1-log'

test.each([
  [mariadb, 'MariaDB'],
  ['11.8.2-MariaDB', 'MariaDB'],
  ['8.0.36', 'MySQL'],
  ['8.4.3-log', 'MySQL'],
])('%s is %s', (version, flavour) => expect(flavourOf(version)).toBe(flavour))

test.each([
  ['10.11.0-MariaDB', true],
  ['10.10.7-MariaDB', false],
  ['11.4.1-MariaDB', true],
  ['8.0.26', true],
  ['8.0.25', false],
  ['8.4.0', true],
  ['5.7.44', false],
  ['9.1.0', true],
])('%s is supported: %s', (version, supported) => expect(unsupported(version) === undefined).toBe(supported))

describe('statements', () => {
  const all = (version: string): string => {
    const { replicateFrom, readOnly, setHistory, ...rest } = statementsFor(version)
    return JSON.stringify([
      rest,
      replicateFrom(source, true),
      replicateFrom(source, false),
      readOnly(true),
      readOnly(false),
      setHistory('x'),
    ])
  }

  test('those for MySQL 8.4 contain no removed keywords', () => {
    for (const version of ['8.2.0', '8.4.3', '9.0.0']) expect(all(version)).not.toMatch(/MASTER|SLAVE/i)
  })

  test('those for MySQL 8.0 and 8.4 reset the binary log in different ways', () => {
    expect(statementsFor('8.0.36').resetAll).toContainEqual(['RESET MASTER'])
    expect(statementsFor('8.4.0').resetAll).toContainEqual(['RESET BINARY LOGS AND GTIDS'])
  })

  test('those for MariaDB contain no keywords that only MySQL has', () => {
    expect(all(mariadb)).not.toMatch(/super_read_only|CHANGE REPLICATION SOURCE|SOURCE_|BINARY LOGS AND GTIDS/)
  })

  test('pass the password as a value, never in the text', () => {
    for (const version of [mariadb, '8.4.3'])
      for (const [text, ...values] of statementsFor(version).replicateFrom(source, true)) {
        expect(text).not.toContain(source.password)
        expect(values).toEqual([source.host, source.port, source.user, source.password, '', '', ''])
        expect(text.split('?')).toHaveLength(values.length + 1)
      }
  })

  test('a former primary keeps its own transactions in its position', () => {
    expect(statementsFor(mariadb).replicateFrom(source, true)[0]![0]).toContain('MASTER_DEMOTE_TO_SLAVE=1')
    expect(statementsFor(mariadb).replicateFrom(source, false)[0]![0]).not.toContain('DEMOTE')
  })

  test('MySQL becomes read-only for privileged accounts too', () => {
    expect(statementsFor('8.4.3').readOnly(true)).toEqual([['SET GLOBAL super_read_only=ON']])
    expect(statementsFor('8.4.3').readOnly(false)).toEqual([['SET GLOBAL read_only=OFF']])
  })

  test('MySQL lets Tandem delete databases during a rebuild, and stays read-only for clients', () => {
    for (const version of ['8.0.36', '8.4.3']) {
      expect(statementsFor(version).resetAll[0]).toEqual(['SET GLOBAL super_read_only=OFF'])
      const variables = { version, read_only: 'ON', super_read_only: 'OFF' }
      expect(stateOf(new Map(Object.entries(variables)), [], new Map()).readOnly).toBe(true)
    }
  })
})
