import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { openAlertFile } from '../../../src/features/alerts/outbox.ts'
import { eventually } from '../../eventually.ts'

let dir: string
let said: string[]
const open = (name: string) => openAlertFile(join(dir, name), text => said.push(text))
const message = { id: '1', type: 'failure', subject: 'web is DOWN', body: 'x\n', atMs: 0, about: ['web'] } as const
const content = { queued: [{ message, by: 'beta' }], told: [] }
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-alert-file-'))
  said = []
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

test('waiting messages survive a restart', async () => {
  expect(await open('alerts.json').load()).toEqual({ queued: [], told: [] })
  open('alerts.json').save(content)
  await eventually(async () => expect(await open('alerts.json').load()).toEqual({ version: 1, ...content }))
  expect(said).toEqual([])
})

test('a damaged file and a folder that cannot be written are logged, once', async () => {
  writeFileSync(join(dir, 'alerts.json'), '{"version":1,"que')
  expect(await open('alerts.json').load()).toEqual({ queued: [], told: [] })
  expect(said).toEqual([expect.stringContaining('cannot be read')])
  const file = open('missing/alerts.json')
  // Each write turns the content into text when it begins, which is after the failure of the one before.
  let begun = 0
  const counted = { ...content, toJSON: () => ({ ...content, number: ++begun }) }
  for (let i = 1; i <= 3; i++) {
    file.save(counted)
    await eventually(() => expect(begun).toBe(i))
  }
  expect(said.slice(1)).toEqual([expect.stringContaining('a restart of tandemd loses undelivered alerts')])
})
