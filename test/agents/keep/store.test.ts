import { lstatSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { incomingOf, type Kept } from '../../../src/agents/keep/folder.ts'
import { exchange, openStore, recover, stampFolder } from '../../../src/agents/keep/store.ts'
import type { Stamp } from '../../../src/resources/keptCopy.ts'
import { context, keptHere, put } from './keptHere.ts'

const stamp = (number: number): Stamp => ({
  epoch: { counter: 1, minter: context.node },
  number,
  writer: context.node,
  madeAtMs: 0,
})

/** Copy number 1: a folder with the text 1 in the file `f`. */
async function withCopy(): Promise<Kept> {
  const kept = keptHere()
  await openStore(kept)
  put(`${incomingOf(kept)}/f`, '1')
  await exchange(kept, stamp(1), false)
  return kept
}

const textIn = (folder: string): string => readFileSync(`${folder}/f`, 'utf8')

describe('after a power loss during an exchange, folder and stamp belong to the same copy', () => {
  const steps: readonly ((kept: Kept) => void)[] = [
    ({ store }) => put(`${store}/incoming/f`, '2'),
    ({ store }) => renameSync(`${store}/incoming`, `${store}/next`),
    ({ store }) => {
      const record = { stamp: stamp(2), inode: lstatSync(`${store}/next`).ino, isEmpty: false, isOpen: false }
      writeFileSync(`${store}/record.json`, JSON.stringify(record))
    },
    ({ store, path }) => renameSync(path, `${store}/old`),
    ({ store, path }) => renameSync(`${store}/next`, path),
  ]
  test.each([1, 1, 2, 2, 2].map((number, at) => [at + 1, number]))('after step %i: copy %i', async (done, number) => {
    const kept = await withCopy()
    for (const step of steps.slice(0, done)) step(kept)
    expect((await recover(kept)).stamp).toEqual(stamp(number))
    expect(textIn(kept.path)).toBe(String(number))
  })
})

test('a replaced folder is saved on request', async () => {
  const kept = await withCopy()
  put(`${incomingOf(kept)}/f`, '2')
  await exchange(kept, stamp(2), true)
  expect([kept.path, `${kept.store}/replaced/files`].map(textIn)).toEqual(['2', '1'])
})

test('a copy that was emptied on a waiting node counts as no copy', async () => {
  const kept = await withCopy()
  rmSync(`${kept.path}/f`)
  expect(await recover(kept)).toEqual({ stamp: undefined, isRunning: false, isForeign: false })
})

test('a folder that was put in the place of the copy is foreign', async () => {
  const kept = await withCopy()
  renameSync(kept.path, `${kept.path}.old`)
  put(`${kept.path}/f`)
  expect(await recover(kept)).toEqual({ stamp: undefined, isRunning: false, isForeign: true })
})

test('a folder that was in use at a crash is newer than the last copy that was sent', async () => {
  const kept = await withCopy()
  await stampFolder(kept, stamp(5), true)
  expect([(await recover(kept)).stamp, (await recover(kept)).stamp]).toEqual([stamp(6), stamp(6)])
})
