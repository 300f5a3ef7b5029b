/** No error of `tandem status` may be added without a decision on its alert. incidents.slow.test.ts plays each row. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { errorRules } from '../../../src/features/alerts/errorRules.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))

/** The codes that a source gives to problems, except those that stand just after the level of a warning. */
function codesIn(source: string): readonly string[] {
  const text = source.replace(/level: 'warning',\s+code: '[^']+'/g, '')
  const places = text.match(/\bcode(?::| =) [^,\n]*|[pP]roblem\(\s*'[^']*'/g) ?? []
  return places.flatMap(place => place.match(/(?<=')[A-Z][A-Z_-]+(?=')/g) ?? [])
}

/** Warnings whose level is written elsewhere. */
const warnings = ['CARRIER', 'PINGS']

test('the search finds a code however it is written', () => {
  const source = `{ level: 'error', code: 'A-A' }, { code: 'BB', level }, { level, code: is ? 'CC' : 'D_D', text: 'NO' }
    problem(\n'EE', text), { level: 'warning',\n code: 'NO' }, { level: is ? 'error' : 'warning', code: 'FF' }, { code: 'HA004' }`
  expect(codesIn(source)).toEqual(['A-A', 'BB', 'CC', 'D_D', 'EE', 'FF'])
})

test('each error has a row in src/features/alerts/errorRules.ts, with its alert or the reason against one', () => {
  const found = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
    .filter(name => name.endsWith('.ts') && name !== 'views/causes.ts') // causes explain errors and states, and are none
    .flatMap(name => codesIn(readFileSync(join(root, 'src', name), 'utf8')))
  const errors = [...new Set(found)].filter(code => !warnings.includes(code))
  expect(Object.keys(errorRules).sort()).toEqual(errors.sort())
})

test('the manual names each error that gets no alert', () => {
  const page = readFileSync(join(root, 'docs/reference/metrics.md'), 'utf8')
  const without = Object.entries(errorRules).flatMap(([code, rule]) => ('noAlert' in rule ? code : []))
  expect(
    /^(.*) get no message/m
      .exec(page)?.[1]
      ?.match(/[A-Z_-]{3,}/g)
      ?.sort(),
  ).toEqual(without)
})
