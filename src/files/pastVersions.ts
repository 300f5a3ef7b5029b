/**
 * The versions that the shared files of this node have had. From these lists of two nodes, `tandem push` finds out when a file was
 * last equal on both. tandemd keeps the lists, so they also cover files that were copied by hand.
 */

import { join } from 'node:path'
import * as v from 'valibot'
import { textFiles } from '../system/durableFiles.ts'
import { readStoredNow, type Say } from '../system/storedFile.ts'
import { presentVersions, type Versions } from './sharedFiles.ts'

/** The versions of each file, the oldest first. */
export type PastVersions = Readonly<Record<string, readonly string[]>>

const fileName = 'versions.json'
const mostVersions = 100

const Stored = v.record(v.string(), v.array(v.string()))

export function readPastVersions(stateDir: string, say: Say): PastVersions {
  const loss = '"tandem push" no longer knows when the files were last equal, and may refuse to overwrite one'
  return readStoredNow(join(stateDir, fileName), Stored, loss, say) ?? {}
}

/** Adds the versions that the files have now. Writes only if one is new. */
export async function notePresentVersions(configDir: string, stateDir: string, say: Say): Promise<void> {
  const present = await presentVersions(configDir)
  const past = readPastVersions(stateDir, say)
  const added = Object.entries(present)
    .filter(([name, version]) => past[name]?.at(-1) !== version)
    .map(([name, version]) => [name, [...(past[name] ?? []), version].slice(-mostVersions)])
  if (added.length > 0) await save(stateDir, { ...past, ...Object.fromEntries(added) })
}

/** Records that all nodes have these versions. Older ones no longer matter. */
export function noteEqualVersions(stateDir: string, versions: Versions, say: Say): Promise<void> {
  const lists = Object.entries(versions).map(([name, version]) => [name, [version]])
  return save(stateDir, { ...readPastVersions(stateDir, say), ...Object.fromEntries(lists) })
}

/** A version that a command has written and taken back was never meant to be there, and so is none that both nodes have had. */
export async function forgetUndone(stateDir: string, undone: Versions, restored: Versions): Promise<void> {
  const past = readPastVersions(stateDir, () => undefined)
  const lists = Object.entries(undone).flatMap(([name, version]) => {
    const list = past[name] ?? []
    const at = list.at(-1) === restored[name] ? list.length - 2 : list.length - 1
    return list[at] === version && version !== restored[name] ? [[name, list.toSpliced(at, 1)]] : []
  })
  if (lists.length > 0) await save(stateDir, { ...past, ...Object.fromEntries(lists) })
}

export const forgetVersions = (stateDir: string): void => textFiles(stateDir).remove(fileName)

const save = (stateDir: string, past: PastVersions): Promise<void> =>
  textFiles(stateDir).write(fileName, JSON.stringify(past))

interface FileOnNode {
  readonly now: string
  readonly past: readonly string[]
}

/**
 * Whether the file of the target may be replaced by that of the source, which differs. `unchanged`: the target still has the last
 * version that both had, or never had the file. `changed`: it has another one. `unknown`: the two never had the same version.
 */
export function sinceLastEqual(source: FileOnNode, target: FileOnNode): 'unchanged' | 'changed' | 'unknown' {
  const isCommon = (version: string): boolean => version === target.now || target.past.includes(version)
  // The source may have gone back to an earlier version. Then the version in between is the last common one.
  const last = source.past.findLast(version => version !== source.now && isCommon(version))
  if (last === target.now) return 'unchanged'
  if (last !== undefined || target.past.includes(source.now)) return 'changed'
  return target.now === 'missing' ? 'unchanged' : 'unknown'
}
