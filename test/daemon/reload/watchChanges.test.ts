/** beta has the checked files of a `tandem push` that was typed on alpha, and alpha already uses them. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { watchChanges } from '../../../src/daemon/reload/watchChanges.ts'
import { saveChange } from '../../../src/files/change.ts'
import type { FileSet } from '../../../src/files/sharedFiles.ts'

let dir: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-catch-up-'))
})
afterEach(() => {
  vi.useRealTimers()
  rmSync(dir, { recursive: true })
})

async function interrupted(
  files: FileSet,
  reload: () => readonly object[] = () => [],
  isTakenBack = false,
  witness = '',
) {
  const nodes = ['alpha', 'beta']
  const digests = { nodeCount: 2, configDigest: 2, groupsDigest: 1 }
  const alpha = { node: 'alpha', health: 'up', boot: 'first', report: { ...digests, nodes } }
  const said: string[] = []
  vi.useFakeTimers()
  const watch = watchChanges({
    configDir: dir,
    stateDir: dir,
    settings: () => ({ nodes, witness, configDigest: 1, groupsDigest: 1 }) as never,
    state: () => ({ members: { peers: new Map([['alpha', alpha]]) } }) as never,
    reload: async () => ({ problems: reload() as never }),
    isTakenBack: () => isTakenBack,
    say: (_, text) => said.push(text),
  })
  const prepared = { files, from: {}, digests }
  await saveChange(dir, { id: '1', name: 'push', advice: '', by: 'alpha', time: '', prepared })
  await vi.advanceTimersByTimeAsync(10_000)
  return { alpha, said, watch }
}

test('beta leaves the change to the command, until alpha has restarted, also if it never seemed dead', async () => {
  const { alpha, said } = await interrupted({})
  expect(said).toEqual([])
  alpha.boot = 'second'
  await vi.advanceTimersByTimeAsync(2_000)
  expect(said).toEqual(['alpha uses the files of the interrupted change "push"; this node installs them too'])
})

test('beta does not try again what it has taken back', async () => {
  const { alpha, said } = await interrupted({}, undefined, true)
  alpha.boot = 'second'
  await vi.advanceTimersByTimeAsync(200_000)
  expect(said).toEqual([])
})

test('beta does not follow a witness', async () => {
  const { alpha, said } = await interrupted({}, undefined, false, 'alpha')
  alpha.boot = 'second'
  await vi.advanceTimersByTimeAsync(200_000)
  expect(said).toEqual([])
})

test('beta gets its files back if its release cannot read the new ones', async () => {
  const haCf = (): string => readFileSync(join(dir, 'ha.cf'), 'utf8')
  writeFileSync(join(dir, 'ha.cf'), 'old')
  const seen: string[] = []
  const { alpha } = await interrupted({ 'ha.cf': { base64: btoa('new'), mode: 0o644 } }, () => {
    seen.push(haCf())
    return [{ level: 'error' }]
  })
  alpha.boot = 'second'
  await vi.advanceTimersByTimeAsync(2_000)
  vi.useRealTimers()
  await vi.waitFor(() => expect([...seen, haCf()]).toEqual(['new', 'old']), 4_000)
})

test('a damaged record is logged once, and does not break the status', async () => {
  const { said, watch } = await interrupted({})
  writeFileSync(join(dir, 'change.json'), 'null')
  await vi.advanceTimersByTimeAsync(10_000)
  expect(watch.problems()).toEqual([])
  expect(said).toEqual([expect.stringContaining('change.json cannot be read')])
})
