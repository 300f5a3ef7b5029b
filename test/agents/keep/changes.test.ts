/** What the real bin/keep-watch finds in a folder. */
import { chmodSync, closeSync, linkSync, mkdirSync, openSync, renameSync, rmSync, writeSync } from 'node:fs'
import { expect, test } from 'vitest'
import { changesOf } from '../../../src/agents/keep/changes.ts'
import type { Kept } from '../../../src/agents/keep/folder.ts'
import { type Depth, mostChanges } from '../../../src/agents/keep/watcher.ts'
import { keptHere, put } from './keptHere.ts'

function withFiles(...names: string[]): Kept {
  const kept = keptHere()
  for (const name of names) put(`${kept.path}/${name}`, name)
  return kept
}

async function changedBy(kept: Kept, work: () => void, depth?: Depth): Promise<string[] | undefined> {
  const changes = changesOf(kept)
  const { mark } = await changes.look('folder')
  work()
  await changes.look('folder', depth)
  const paths = changes.since(mark, 'folder')
  return paths && [...paths].sort()
}

test('only what has changed is named, also in a folder that was renamed before', async () => {
  const kept = withFiles('a/b/one', 'a/two', 'three')
  const at = (name: string): string => `${kept.path}/${name}`
  expect(await changedBy(kept, () => {}, 'all')).toEqual([])
  expect(await changedBy(kept, () => renameSync(at('a'), at('c')))).toEqual(['a', 'c'])
  expect(await changedBy(kept, () => put(at('c/b/one'), 'new'))).toEqual(['c/b/one'])
  expect(await changedBy(kept, () => chmodSync(at('c'), 0o700))).toEqual(['c/'])
  expect(await changedBy(kept, () => chmodSync(kept.path, 0o700))).toEqual([''])
  expect(await changedBy(kept, () => rmSync(at('c'), { recursive: true }))).toEqual(['c'])
  expect(await changesOf(kept).look('folder')).toMatchObject({ files: 1, folders: 0, bytes: 5 })
})

test('a write names all hard links of the file', async () => {
  const kept = withFiles('a/one', 'other')
  expect(await changedBy(kept, () => linkSync(`${kept.path}/a/one`, `${kept.path}/two`))).toEqual(['a/one', 'two'])
  expect(await changedBy(kept, () => put(`${kept.path}/two`, 'new'))).toEqual(['a/one', 'two'])
})

test('a write without an event is found by the pieces', async () => {
  const kept = withFiles(...Array.from({ length: 1_200 }, (_, at) => `${at % 2}/${at}`))
  const outside = `${kept.path}.link`
  linkSync(`${kept.path}/1/7`, outside)
  const found = [await changedBy(kept, () => put(outside, 'new'))]
  expect(found).toEqual([[]])
  for (let piece = 0; piece < 3; piece++) found.push(await changedBy(kept, () => {}, 'some'))
  expect(found.flat()).toEqual(['1/7'])
})

test('a written file may change through mmap until it is closed; one that is only opened has not changed', async () => {
  const kept = withFiles('f')
  expect(await changedBy(kept, () => closeSync(openSync(`${kept.path}/f`, 'r+')))).toEqual([])
  const file = openSync(`${kept.path}/f`, 'r+')
  expect(await changedBy(kept, () => writeSync(file, 'x'))).toEqual(['f'])
  expect(await changedBy(kept, () => {}, 'look,open')).toEqual(['f'])
  expect(await changedBy(kept, () => closeSync(file))).toEqual(['f'])
  expect(await changedBy(kept, () => {}, 'look,open')).toEqual([])
})

test('after too many changes nothing is known about them, and later ones are found again', async () => {
  const kept = withFiles('f')
  const flood = (): void => {
    for (let name = 0; name < 2 * mostChanges; name++) linkSync(`${kept.path}/f`, `${kept.path}/${name}`)
    put(`${kept.path}/late/one`)
  }
  expect(await changedBy(kept, flood)).toBeUndefined()
  expect(await changedBy(kept, () => {}, 'look,open')).toEqual([])
  expect(await changedBy(kept, () => put(`${kept.path}/late/one`, 'new'))).toEqual(['late/one'])
  expect(await changesOf(kept).look('folder')).toMatchObject({ files: 2 * mostChanges + 2 })
})

test('nothing is known about a folder that was put in the place of the watched one', async () => {
  const kept = withFiles('f')
  const replace = (): void => {
    rmSync(kept.path, { recursive: true })
    mkdirSync(kept.path)
  }
  expect(await changedBy(kept, replace)).toBeUndefined()
  expect(await changedBy(kept, () => put(`${kept.path}/g`))).toEqual(['g'])
})

test('refused content counts only while it is there', async () => {
  const kept = withFiles('f')
  const refusal = async (): Promise<string | undefined> => (await changesOf(kept).look('folder')).refusal
  expect(await refusal()).toBeUndefined()
  put(`${kept.path}/a/PG_VERSION`)
  expect(await refusal()).toContain('a/PG_VERSION belongs to a database')
  renameSync(`${kept.path}/a`, `${kept.path}.moved`)
  expect(await refusal()).toBeUndefined()
})

test.each(['shop', 'shop-journal'])('a write to %s tears the copy of a database of SQLite', async name => {
  const kept = withFiles('f')
  const database = 'SQLite format 3\0'.padEnd(512)
  put(`${kept.path}/shop`, database)
  const changes = changesOf(kept)
  const { mark } = await changes.look('folder')
  await changedBy(kept, () => put(`${kept.path}/f`, ' '.repeat(512)))
  expect(changes.whyTorn(mark)).toBeUndefined()
  await changedBy(kept, () => put(`${kept.path}/${name}`, database))
  expect(changes.whyTorn(mark)).toContain(`${kept.path}/shop is a database of SQLite`)
})
