/** The list of features, as tandemd opens it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { ownAnswers } from '../../src/daemon/answers.ts'
import type { Daemon } from '../../src/daemon/feature.ts'
import { openFeatures } from '../../src/programs/features.ts'
import { verbs } from '../../src/protocol/requests.ts'

const settings = {
  self: 'alpha',
  nodes: ['alpha', 'beta', 'gamma'],
  pings: [],
  fences: new Map(),
  groups: [{ name: 'web', resources: [{ name: 'apache2' }] }],
  timing: { keepaliveMs: 1_000, warntimeMs: 5_000, deadtimeMs: 10_000, initdeadMs: 30_000 },
}

async function open(past: readonly object[] = []) {
  const stateDir = mkdtempSync(join(tmpdir(), 'tandem-features-'))
  writeFileSync(join(stateDir, 'records.jsonl'), past.map(record => `${JSON.stringify(record)}\n`).join(''))
  const daemon = { dirs: { stateDir, runDir: stateDir }, say: () => {}, settings: () => settings } as unknown as Daemon
  const features = await openFeatures(daemon)
  onTestFinished(async () => {
    await Promise.all(features.map(feature => feature.close?.()))
    rmSync(stateDir, { recursive: true })
  })
  return { daemon, features }
}

test('each request has exactly one answer', async () => {
  const { daemon, features } = await open()
  const all = [ownAnswers({} as never, daemon, undefined as never), ...features.map(({ answers }) => answers ?? {})]
  expect(all.flatMap(Object.keys).sort()).toEqual([...verbs].sort())
})

test('a feature that is opened after the history learns of the records from before the start', async () => {
  const job = { op: 'stop', ok: true, resources: ['apache2'], beganAtMs: 0 }
  const stamp = { v: 1, time: '2026-01-01T00:00:00.000Z', atMs: 60_000, boot: '01234567', node: 'alpha' }
  const { features } = await open([{ ...stamp, code: 'job-done', level: 'debug', text: 'stopped', group: 'web', job }])
  await expect
    .poll(() => features.flatMap(feature => feature.problems?.() ?? []))
    .toMatchObject([{ code: 'SLOW-STOP' }])
})
