/** The alert rules for Prometheus: promtool reads them, and tries them on the metrics of simulated clusters. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { metricsText } from '../../src/views/metrics.ts'
import { type Events, seriesOf, stepS } from './observed.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const rulesFile = join(root, 'etc-examples/prometheus/tandem.rules.yml')
const rules = readFileSync(rulesFile, 'utf8')
const alerts = [...rules.matchAll(/- alert: (\w+)/g)].map(([, name]) => name!)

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

const promtool = process.env['TANDEM_PROMTOOL'] ?? 'promtool'
const lacksPromtool = spawnSync(promtool, ['--version']).status !== 0

/** @param input for its standard input. */
function run(args: readonly string[], input = ''): string {
  const { status, stdout, stderr } = spawnSync(promtool, args, { encoding: 'utf8', input })
  return status === 0 ? 'accepted' : `${stdout}${stderr}`
}

/** All alerts that fire at a time, in minutes after the start. */
type Firing = Readonly<Record<number, readonly string[]>>
const silentAlpha = ['TandemDown', 'TandemNodeSilent']

const scenarios: Readonly<Record<string, readonly [Events, Firing]>> = {
  'all is well, and an operator moves a group': [[[300, 'order alpha move web beta']], { 2: [], 6: [], 7: [], 20: [] }],
  'an operator stops a group': [[[300, 'order alpha stop web']], { 7: [], 15: [] }],
  'alpha loses its power, and is back after 15 minutes': [
    [
      [300, 'crash alpha'],
      [1200, 'start alpha'],
    ],
    {
      5: [],
      7: ['TandemDown', 'TandemTakeover'],
      9: [...silentAlpha, 'TandemTakeover'],
      12: [...silentAlpha, 'TandemNoTakeover', 'TandemTakeover'],
      23: [],
    },
  ],
  'the daemons of alpha end, and its last figures stay': [
    [[300, 'kill node alpha good']],
    { 9: [...silentAlpha, 'TandemTakeover'], 20: [...silentAlpha, 'TandemNoTakeover'] },
  ],
  'an operator shuts the daemon of alpha down': [[[300, 'leave alpha']], { 6: [], 9: silentAlpha }],
  'a group starts on no node': [
    [
      [300, 'agents all start-fails'],
      [301, 'order alpha move web beta'],
    ],
    { 5: [], 8: ['TandemGroupDown'] },
  ],
  'all links are cut, so both nodes run both groups': [
    [
      [300, 'cut alpha beta'],
      [600, 'mend alpha beta'],
    ],
    { 7: ['TandemTakeover'], 9: ['TandemGroupTwice', 'TandemNodeSilent', 'TandemTakeover'], 18: [] },
  ],
  'one of two links is cut': [[[300, 'cut alpha beta eth1']], { 14: [], 17: ['TandemLinkDown'] }],
  'the power switches do not answer': [[[300, 'break power switches']], { 14: [], 17: ['TandemPowerSwitch'] }],
  'the files of beta differ': [
    [
      [300, 'config beta differs'],
      [301, 'reload beta'],
    ],
    { 19: [], 22: ['TandemFilesDiffer'] },
  ],
  'beta is left in standby': [[[300, 'order beta standby']], { 9: [], 12: ['TandemNoTakeover'] }],
  'beta is sick for ten minutes': [
    [
      [300, 'sick beta'],
      [900, 'healthy beta'],
    ],
    { 8: [], 10: ['TandemNodeSick'], 12: ['TandemNodeSick', 'TandemNoTakeover'], 19: [] },
  ],
  'a check on beta fails and passes in turns': [
    Array.from({ length: 20 }, (_, at) => [300 + 60 * at, `${at % 2 === 0 ? 'sick' : 'healthy'} beta`] as const),
    { 8: [], 12: ['TandemNodeSick'], 13: ['TandemNodeSick'], 23: ['TandemNodeSick'], 28: [] },
  ],
  'both nodes are sick': [
    [
      [300, 'sick beta'],
      [330, 'sick alpha'],
    ],
    { 5: [], 8: ['TandemGroupSick'], 12: ['TandemGroupSick', 'TandemNodeSick', 'TandemNoTakeover'] },
  ],
  'a check fails during maintenance': [
    [
      [300, 'order alpha maintenance-on * 3600'],
      [330, 'sick alpha'],
    ],
    { 15: [] },
  ],
  'maintenance is not ended': [
    [[300, 'order alpha maintenance-on * 80000']],
    { 30: [], 240: [], 247: ['TandemLeftInMaintenance'] },
  ],
}

test('each alert fires in a scenario', () => {
  const firing = Object.values(scenarios).flatMap(([, at]) => Object.values(at).flat())
  expect([...new Set(firing)].sort()).toEqual([...alerts].sort())
})

describe.skipIf(lacksPromtool)('promtool (Debian package prometheus, or its path in TANDEM_PROMTOOL)', () => {
  test('accepts the rules', () => expect(run(['check', 'rules', rulesFile])).toBe('accepted'))

  test('accepts the metrics', () => {
    const story = readFileSync(join(root, 'test/cli/status/stories/all-well.json'), 'utf8')
    expect(run(['check', 'metrics'], metricsText(JSON.parse(story)))).toBe('accepted')
  })

  test.each(Object.entries(scenarios))('%s', (_, [events, firing]) => {
    const dir = mkdtempSync(join(tmpdir(), 'tandem-alerts-'))
    try {
      const promql_expr_test = Object.entries(firing).map(([minute, names]) => ({
        expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: `${minute}m`,
        exp_samples: names.map(alertname => ({ labels: `{alertname="${alertname}"}`, value: 1 })),
      }))
      const input_series = seriesOf(events, 60 * Math.max(...Object.keys(firing).map(Number)))
      const tests = [{ interval: `${stepS}s`, input_series, promql_expr_test }]
      const file = join(dir, 'test.yml') // YAML includes JSON
      writeFileSync(file, JSON.stringify({ rule_files: [rulesFile], evaluation_interval: `${stepS}s`, tests }))
      expect(run(['test', 'rules', file])).toBe('accepted')
    } finally {
      rmSync(dir, { recursive: true })
    }
  })
})
