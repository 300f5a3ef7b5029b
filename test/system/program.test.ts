import { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test, vi } from 'vitest'
import { ownedOf } from '../../src/system/owners.ts'
import { startProcess } from '../../src/system/program.ts'

const dir = realpathSync(mkdtempSync(join(tmpdir(), 'tandem-owned-')))
afterAll(() => rmSync(dir, { recursive: true, force: true }))

test('ownedOf returns a file and all folders that lead to it, also through links', () => {
  for (const name of ['a', 'b', 'c']) mkdirSync(join(dir, name))
  writeFileSync(join(dir, 'c', 'script'), '', { mode: 0o600 })
  symlinkSync('../c/script', join(dir, 'b', 'link'))
  symlinkSync(join(dir, 'b', 'link'), join(dir, 'a', 'link'))
  const owned = ownedOf(join(dir, 'a', 'link'))
  expect(owned[0]).toMatchObject({ path: join(dir, 'c', 'script'), uid: process.getuid?.(), mode: 0o600 })
  const folders = owned.slice(1).map(({ path }) => path)
  expect(folders).toEqual(expect.arrayContaining([join(dir, 'a'), join(dir, 'b'), join(dir, 'c'), dir, '/']))
  expect(new Set(folders).size).toBe(folders.length)
})

test('ownedOf returns nothing for a missing file', () => expect(ownedOf(join(dir, 'nothing', 'here'))).toEqual([]))

test('a process for which there is no memory reports an error, and does not end the manager', async () => {
  // The function behind `spawn`; the types do not have it.
  const spawning = vi.spyOn(ChildProcess.prototype as unknown as { spawn(): void }, 'spawn')
  spawning.mockImplementationOnce(() => {
    throw new Error('spawn ENOMEM')
  })
  const child = startProcess('true', [], {})
  spawning.mockRestore()
  expect(child.kill()).toBe(false)
  expect(await once(child, 'error')).toEqual([new Error('spawn ENOMEM')])
})
