import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { alerts, root, rules, scenarios } from './scenarios.ts'

describe('each alert has a page', () => {
  const pages = readdirSync(join(root, 'docs/runbook')).map(name => name.replace(/\.md$/, ''))

  test('and each page has an alert', () => expect(pages.sort()).toEqual([...alerts].sort()))

  test('that it names', () => {
    const urls = [...rules.matchAll(/runbook_url: (.*)/g)].map(([, url]) => url)
    expect(urls).toEqual(alerts.map(name => `/usr/share/doc/tandem/runbook/${name}.md`))
  })

  test.each(alerts)('%s', name => {
    const page = readFileSync(join(root, 'docs/runbook', `${name}.md`), 'utf8')
    expect(page.split('\n')[0]).toBe(`# ${name}`)
    expect([...page.matchAll(/^## (.*)$/gm)].map(([, title]) => title)).toEqual([
      'Meaning',
      'Impact',
      'Diagnosis',
      'Remedy',
    ])
    expect(page.trimEnd().split('\n').length).toBeLessThanOrEqual(40)
  })
})

test('each alert fires in a scenario', () => {
  const firing = Object.values(scenarios).flatMap(([, at]) => Object.values(at).flat())
  expect([...new Set(firing)].sort()).toEqual([...alerts].sort())
})
