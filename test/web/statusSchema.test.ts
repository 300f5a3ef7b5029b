import { readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { statusSchema } from '../../src/web/server/statusSchema.ts'

test('docs/status.schema.json is the schema that the server sends; RETELL=1 writes it', () => {
  const text = `${JSON.stringify(statusSchema, null, 2)}\n`
  if (process.env['RETELL']) writeFileSync('docs/status.schema.json', text)
  expect(readFileSync('docs/status.schema.json', 'utf8')).toBe(text)
})
