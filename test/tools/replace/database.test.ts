import { expect, test } from 'vitest'
import { withDatabaseAt } from '../../../src/tools/replace/database.ts'

test.each([
  ['alpha=10.0.0.20:3306, beta=10.0.0.2:3306', '10.0.0.2', '10.0.0.9', 'alpha=10.0.0.20:3306, beta=10.0.0.9:3306'],
  ['Beta=10.0.0.2 alpha=10.0.0.1', '10.0.0.2', '10.0.0.9', 'Beta=10.0.0.9 alpha=10.0.0.1'],
  ['alpha=[fd00::1]:3306,beta=[fd00::2]:3306', 'fd00::2', 'fd00::9', 'alpha=[fd00::1]:3306,beta=[fd00::9]:3306'],
])('the database of beta moves in %s', (before, old, now, after) =>
  expect(withDatabaseAt(`[x]\ndatabases = ${before}\n`, 'beta', [old, now])).toBe(`[x]\ndatabases = ${after}\n`),
)
