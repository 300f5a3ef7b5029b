import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { commandsIn } from './page.ts'
import { path, players } from './troubleshooting.ts'

const text = readFileSync(path, 'utf8')

test('each section with commands has a test that plays it', () => {
  expect(new Set(commandsIn(text).map(({ section }) => section))).toEqual(new Set(Object.keys(players)))
  for (const [section, file] of Object.entries(players))
    expect(readFileSync(file, 'utf8').replace(/\(\s+/g, '('), file).toContain(`playSection('${section}'`)
})

test('each block begins with a host and a command, so that none escapes the tests', () => {
  expect(text.match(/^\S.*\n\n {4}(?!\w+# ).*|```/gm)).toBeNull()
})
