import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { commandsIn } from './page.ts'

const text = readFileSync('docs/tasks/second-year.md', 'utf8')

test('each section with commands has a scene that types it', () => {
  const scenes = ['second-year', 'replace'].map(name => readFileSync(`test/recipes/${name}.test.ts`, 'utf8')).join()
  const sections = [...new Set(commandsIn(text).map(({ section }) => section))]
  expect(sections).toContain('A lost node')
  expect(sections.filter(section => !scenes.includes(`'${section}'`))).toEqual([])
})

test('each block begins with a host and a command, so that none escapes the tests', () => {
  expect(text.match(/^\S.*\n\n {4}(?!\w+# ).*|```/gm)).toBeNull()
})
