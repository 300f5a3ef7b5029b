import { expect, test } from 'vitest'
import { readOptionFile } from '../../../../src/agents/mysql/config/optionFile.ts'

function readOptions(bytes: Buffer): ReadonlyMap<string, string> {
  const read = readOptionFile(bytes, [])
  if ('unreadable' in read) throw new Error(read.unreadable)
  return read.options
}

test.each([
  ['password = secret', 'secret'],
  ['password=a#b', 'a'],
  ['password = "a#b"', 'a#b'],
  ['password = a;b', 'a;b'],
  ["password = 'it''s'", "it''s"],
  ['password = "say \\"yes\\""', 'say "yes"'],
  ['password = a\\\\b\\s', 'a\\b '],
  ['password = \\w', '\\w'],
  ['password = first\npassword = last', 'last'],
  ['password = right\n[mysqld]\npassword = wrong', 'right'],
  ['; password = x\n# password = y', undefined],
  ['password', undefined],
])('%j: %j', (lines, password) => {
  expect(readOptions(Buffer.from(`[client]\n${lines}\n`)).get('password')).toBe(password)
})

test('names with "_" and "-" are the same, and a section may have a comment', () => {
  const text = '[tandem] # for Tandem\nreplication_password = x\n'
  expect([...readOptions(Buffer.from(text))]).toEqual([['replication-password', 'x']])
})

test('the case of a section name does not matter', () => {
  expect(readOptions(Buffer.from('[Client]\npassword = x\n')).get('password')).toBe('x')
})
