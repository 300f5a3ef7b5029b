import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { forgetUndone, readPastVersions, sinceLastEqual } from '../../src/files/pastVersions.ts'

test.for(['ab', 'aba', 'a'])('after an undone push, a node that has noted %s takes the corrected file', async noted => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-versions-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'versions.json'), JSON.stringify({ haresources: [...noted] }))
  await forgetUndone(folder, { haresources: 'b' }, { haresources: 'a' })
  const past = readPastVersions(folder, expect.unreachable).haresources!
  expect(sinceLastEqual({ now: 'c', past: [...'abc'] }, { now: 'a', past })).toBe('unchanged')
})
