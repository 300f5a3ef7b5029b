/** Checks a status against the published schema. */
import { readFileSync } from 'node:fs'
import { Ajv2020 } from 'ajv/dist/2020.js'

/** The published schema allows further fields, because later releases can add some. The tests do not, so that none is forgotten. */
const closed = JSON.parse(readFileSync('docs/status.schema.json', 'utf8'), (_, value) =>
  value?.type === 'object' && value.properties ? { ...value, additionalProperties: false } : value,
)
const formats = { 'date-time': /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/ }
const check = new Ajv2020({ allErrors: true, formats }).compile(closed)

export const schemaErrors = (status: unknown): readonly string[] =>
  check(status)
    ? []
    : check.errors!.map(({ instancePath, message, params }) => `${instancePath} ${message} ${JSON.stringify(params)}`)
