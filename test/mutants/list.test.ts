import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { mutants, mutate, ruleLines } from './list.ts'

const labelled = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter(file => file.endsWith('.ts'))
  .flatMap(file => {
    const text = readFileSync(`src/${file}`, 'utf8')
    return [...text.matchAll(ruleLines)].map(([line, indent, code, rule]) => ({
      rule,
      line,
      code: `${indent}${code}`,
      text,
    }))
  })

test('each label occurs once in src, and a mutant uses it', () => {
  expect(labelled.map(({ rule }) => rule).toSorted()).toEqual([...new Set(mutants.map(({ rule }) => rule))].toSorted())
})

test('each mutant changes its line', () => {
  const same = mutants.filter(mutant =>
    labelled.some(({ rule, line, code }) => rule === mutant.rule && [line, code].includes(mutate(line, mutant))),
  )
  expect(same.map(({ name }) => name)).toEqual([])
})

/** A mutant with an outdated name would crash, and a crash counts as a failed seed although the rule was not tested. */
test('each mutant uses only names that the code has', () => {
  const all = new Set(labelled.flatMap(({ text }) => wordsOf(text)))
  const unknown = mutants.flatMap(mutant => {
    const { line, text } = labelled.find(({ rule }) => rule === mutant.rule)!
    const own = new Set([...wordsOf(text), ...Object.getOwnPropertyNames(globalThis), 'true', 'false'])
    const words = [...mutate(line, mutant).matchAll(/(['.]|\b)([a-z]\w*)(:?)/gi)]
    return words
      .filter(([, before, word = '', after]) => !(own.has(word) || ((before || after) && all.has(word))))
      .map(([, , word]) => `${mutant.name}: ${word}`)
  })
  expect(unknown).toEqual([])
})

const wordsOf = (text: string): readonly string[] => text.match(/\w+/g) ?? []

test('all mutants have different names', () => {
  expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length)
})
