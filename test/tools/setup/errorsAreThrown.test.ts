/**
 * A string has a length and can be iterated, so the compiler lets an error of that type pass for the lines of an answer. In
 * `tandem setup`, an error is a `Failure`.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'

const forms = [
  // The test that tells such an error from a result.
  /typeof [^=!]+ [!=]== '(string|object)'/,
  // A union with `string`, other than an optional text or a function that gives one.
  / \| string\b(?!\[)/,
  /\bstring \| (?!undefined\b|\(\(\) => string\))/,
  /\| Reason\b|\bReason \|/,
]

const hasForm = (line: string): boolean => forms.some(form => form.test(line))

test('no function of setup returns its error as a string', () => {
  const folder = 'src/tools/setup'
  const found = readdirSync(folder).flatMap(name =>
    readFileSync(`${folder}/${name}`, 'utf8')
      .split('\n')
      .flatMap((line, at) => (hasForm(line) ? `${name}:${at + 1}: ${line.trim()}` : [])),
  )
  expect(found).toEqual([])
})

test.each([
  'async function linesOn(remote: Remote): Promise<string[] | string> {',
  'function read(text: string): string | Network {',
  'async function find(): Promise<Disk | undefined | string> {',
  'async function find(): Promise<Disk | Reason> {',
  `if (typeof lines === 'string') return lines`,
  `const names = lists.filter(one => typeof one !== 'string')`,
])('the guard notices %s', line => expect(hasForm(line)).toBe(true))
