/** promtool reads the alert rules, and tries them on the metrics of simulated clusters. `TANDEM_PROMTOOL` may name its path. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { metricsText } from '../../src/views/metrics.ts'
import { needs, program } from '../needs.ts'
import { seriesOf, stepS } from './observed.ts'
import { promtool, root, rulesFile, run, scenarios } from './scenarios.ts'

const hasPromtool = spawnSync(promtool, ['--version']).status === 0

describe('promtool', needs(program(hasPromtool, 'promtool')), () => {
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
