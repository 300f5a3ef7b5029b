/** The compiler demands a row for each code, and its columns. incidents.slow.test.ts plays the alert of each row. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { rowOf, rows } from '../../src/protocol/findings.ts'

const codes = Object.keys(rows)

test('each row has a finding', () => {
  const sources = globSync('src/**/*.ts').filter(path => path !== 'src/protocol/findings.ts')
  const code = sources.map(path => readFileSync(path, 'utf8')).join()
  expect(codes.filter(one => !code.includes(`'${one}'`))).toEqual([])
})

test('each runbook exists', () =>
  expect(codes.filter(code => !existsSync(`docs/runbook/${rowOf(code).runbook ?? 'TandemFinding'}.md`))).toEqual([]))

test('the manual names each error that gets no alert, and each critical one', () => {
  const page = readFileSync('docs/reference/metrics.md', 'utf8')
  const named = (line: RegExp) =>
    line
      .exec(page)?.[1]
      ?.match(/[A-Z_-]{3,}/g)
      ?.sort()
  const errors = codes.filter(code => rowOf(code).severity !== 'notice').sort()
  expect(named(/^(.*) get no message/m)).toEqual(
    errors.filter(code => Object.hasOwn(Object(rowOf(code).alert), 'none')),
  )
  expect(named(/^\| critical \|.*\|(.*\|)$/m)).toEqual(errors.filter(code => rowOf(code).severity === 'critical'))
})
