import { readFileSync, writeFileSync } from 'node:fs'
import { type JsonSchema, toJsonSchema } from '@valibot/to-json-schema'
import { expect, test } from 'vitest'
import { isStatus, StatusSchema } from '../../src/protocol/status.ts'

/** Puts the description first, and writes each choice as a plain `enum`. */
function plain({ description, type, required, propertyNames: _, const: only, ...rest }: JsonSchema): JsonSchema {
  const words = only === undefined ? rest.enum : [only]
  return (words === undefined ? { description, type, required, ...rest } : { description, enum: words }) as JsonSchema
}

function publishedSchema() {
  const {
    $schema,
    description: _,
    ...fields
  } = toJsonSchema(StatusSchema, {
    target: 'draft-2020-12',
    overrideSchema: ({ jsonSchema }) => plain(jsonSchema),
    overrideAction: ({ valibotAction, jsonSchema }) =>
      'metadata' in valibotAction ? { ...jsonSchema, ...(valibotAction.metadata as object) } : undefined,
  })
  return {
    $schema,
    $id: 'urn:tandem:status:v1',
    title: 'The status of a Tandem cluster, as one node sees it',
    description:
      'A name that ends in S is a duration in seconds, and one that ends in Ms in milliseconds. Later releases can add fields.',
    ...fields,
  }
}

test('docs/status.schema.json, which the web server sends, is made from the schema; RETELL=1 writes it', () => {
  const text = `${JSON.stringify(publishedSchema(), null, 2)}\n`
  if (process.env['RETELL']) writeFileSync('docs/status.schema.json', text)
  expect(readFileSync('docs/status.schema.json', 'utf8')).toBe(text)
})

test('a command takes the status of another version, which can lack fields or have new ones', () => {
  const schema = 'tandem/status/v1'
  expect(isStatus({ schema, nodes: [{ name: 'alpha' }], groups: [] })).toBe(true)
  expect(isStatus({ schema, nodes: [{ name: 'alpha', state: 'asleep' }], groups: [], colour: 'red' })).toBe(true)
})

test.each([
  undefined,
  { schema: 'tandem/status/v2', nodes: [], groups: [] },
  { schema: 'tandem/status/v1', nodes: [] },
  { schema: 'tandem/status/v1', nodes: {}, groups: [] },
])('%j is no status', value => expect(isStatus(value)).toBe(false))
