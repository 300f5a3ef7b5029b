import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmdirSync, rmSync, statSync } from 'node:fs'
import * as promises from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { createHost } from '../../src/agents/host.ts'
import { writeDurably } from '../../src/system/durableFiles.ts'
import { installed } from '../madeUpHost/host.ts'

installed({})

const steps: string[] = []
/** The real functions; records syncs and renames in order. */
const files = {
  ...promises,
  async open(...args: Parameters<typeof promises.open>): Promise<promises.FileHandle> {
    const file = await promises.open(...args)
    const sync = file.sync.bind(file)
    file.sync = () => {
      steps.push(`sync ${basename(String(args[0]))}`)
      return sync()
    }
    return file
  },
  rename(...args: Parameters<typeof promises.rename>): Promise<void> {
    steps.push(`rename ${args.map(path => basename(String(path))).join(' ')}`)
    return promises.rename(...args)
  },
}

let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'tandem-durable-'))
  steps.length = 0
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

test('syncs the file, renames it, and syncs the folder', async () => {
  const path = join(folder, 'word')
  await writeDurably(path, 'old', undefined, files)
  await writeDurably(path, 'new', `${path}.7`, files)
  expect(steps).toEqual([
    'sync word.new',
    'rename word.new word',
    `sync ${basename(folder)}`,
    'sync word.7',
    'rename word.7 word',
    `sync ${basename(folder)}`,
  ])
  expect(readFileSync(path, 'utf8')).toBe('new')
  expect(statSync(path).mode & 0o777).toBe(0o600)
})

test('removes the temporary file after a failure', async () => {
  mkdirSync(join(folder, 'word'))
  await expect(writeDurably(join(folder, 'word'), 'new')).rejects.toThrow(/EISDIR|directory/)
  expect(readdirSync(folder)).toEqual(['word'])
})

test('if the run folder is full, a record is kept in memory', async () => {
  const notes: unknown[] = []
  const host = createHost({ runDir: folder, leaseSeconds: 0, report: told => notes.push(told) })
  onTestFinished(host.close)
  const { sinceBoot } = host
  const path = sinceBoot.path('word')
  await sinceBoot.write('word', 'old')
  rmSync(path)
  mkdirSync(path) // fails like a full disk
  await sinceBoot.write('word', 'new')
  await sinceBoot.write('word', 'newer')
  expect(sinceBoot.read('word')).toBe('newer')
  expect(notes).toEqual([
    {
      type: 'note',
      text: expect.stringMatching(/^cannot write .*\/word \(EISDIR.*\); Tandem keeps the text in memory$/),
    },
  ])
  rmdirSync(path)
  await sinceBoot.write('word', 'newer')
  expect(readFileSync(path, 'utf8')).toBe('newer')
  mkdirSync(sinceBoot.path('other'))
  await sinceBoot.write('other', 'text')
  rmdirSync(sinceBoot.path('other'))
  sinceBoot.remove('other')
  expect(sinceBoot.read('other')).toBeUndefined()
})
