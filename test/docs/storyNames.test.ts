import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'

test('each story that a comment in src names exists', () => {
  const named = readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.ts'))
    .flatMap(file => readFileSync(`src/${file}`, 'utf8').match(/test\/stories\/[\w-]+\.txt/g) ?? [])
  expect(named).not.toEqual([])
  expect(named.filter(story => !existsSync(story))).toEqual([])
})
