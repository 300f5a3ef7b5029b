/**
 * The record of a change that has begun and is not finished: `tandem push`, `tandem node` or `tandem key rotate`. The command
 * saves it on all nodes before its first step, and removes it after its last. So after an interruption `tandem status` can say on
 * each node which state the cluster is in, and the command can go on where it stopped.
 */

import { join } from 'node:path'
import * as v from 'valibot'
import { advise } from '../common/advice.ts'
import type { Folders } from '../common/folders.ts'
import { keyNumberOf } from '../common/keyIds.ts'
import { listed } from '../common/words.ts'
import type { Keys } from '../config/settings.ts'
import type { Finding } from '../protocol/status.ts'
import { textFiles } from '../system/durableFiles.ts'
import { readStoredNow, type Say } from '../system/storedFile.ts'
import { type FileSet, isScript, type Versions, writeShared } from './sharedFiles.ts'

/** What heartbeats tell about the files of their sender. */
export interface Digests {
  readonly nodeCount: number
  readonly configDigest: number
  readonly groupsDigest: number
}

export interface FileChange {
  /** Differs each time the command is typed. A node refuses the steps of any other command. */
  readonly id: string
  /** The command without options, such as `node add gamma`. */
  readonly name: string
  /** How to finish the change: `type: COMMAND` or `type on BY: COMMAND`. One text, as all releases store it. */
  readonly advice: string
  /** The node where the command was typed, and when (ISO 8601). */
  readonly by: string
  readonly time: string
  /** The node that is added, removed or replaced. */
  readonly node?: string | undefined
  /** The number of the new key. */
  readonly key?: number | undefined
  /** The witness gets a key of its own, and has not been told the new key of the nodes. */
  readonly witnessKey?: boolean | undefined
  /** The versions that the files of this node have in the new state. */
  readonly wanted?: Versions | undefined
  /** The checked files for this node, and the versions that they replace. Only if heartbeats show whether a node uses them. */
  readonly prepared?: { readonly files: FileSet; readonly from: Versions; readonly digests: Digests } | undefined
}

const StoredFiles = v.record(v.string(), v.nullable(v.object({ base64: v.string(), mode: v.number() })))
const StoredVersions = v.record(v.string(), v.string())
const StoredDigests = v.object({ nodeCount: v.number(), configDigest: v.number(), groupsDigest: v.number() })
/** The command of a later release may store more fields, and must get them back. */
const StoredChange = v.looseObject({
  ...v.entriesFromList(['id', 'name', 'advice', 'by', 'time'], v.string()),
  node: v.optional(v.string()),
  key: v.optional(v.number()),
  witnessKey: v.optional(v.boolean()),
  wanted: v.optional(StoredVersions),
  prepared: v.optional(v.looseObject({ files: StoredFiles, from: StoredVersions, digests: StoredDigests })),
})

const fileName = 'change.json'

export function readChange(stateDir: string, say: Say): FileChange | undefined {
  const loss = 'this node no longer knows which change is unfinished, until its command is typed again'
  return readStoredNow(join(stateDir, fileName), StoredChange, loss, say)
}

export const saveChange = (stateDir: string, change: FileChange): Promise<void> =>
  textFiles(stateDir).write(fileName, JSON.stringify(change))

export function removeChange(stateDir: string): void {
  for (const name of [fileName, scriptsFile]) textFiles(stateDir).remove(name)
}

const scriptsFile = 'former-scripts.json'
const StoredScripts = v.object({ id: v.string(), files: StoredFiles })

/** Keeps the scripts among the files that a change replaces. The former lines may not run with the new ones. */
export async function keepScripts(stateDir: string, id: string, present: FileSet): Promise<void> {
  const files = Object.entries(present).filter(([name, file]) => isScript(name) && file !== null)
  await textFiles(stateDir).write(scriptsFile, JSON.stringify({ id, files: Object.fromEntries(files) }))
}

export async function restoreScripts(
  { stateDir, configDir }: Pick<Folders, 'stateDir' | 'configDir'>,
  id: string,
  say: Say,
): Promise<void> {
  const kept = readStoredNow(join(stateDir, scriptsFile), StoredScripts, 'the new scripts stay in resource.d', say)
  if (kept?.id === id) await writeShared(configDir, kept.files)
}

export const sameDigests = (a: Digests, b: Digests): boolean =>
  a.nodeCount === b.nodeCount && a.configDigest === b.configDigest && a.groupsDigest === b.groupsDigest

export interface ChangeFacts {
  readonly self: string
  readonly keys: Keys
  /** The versions of the files that this node uses. */
  readonly inUse: Versions
  /** The peers that this node hears. */
  readonly peers: ReadonlyMap<string, Digests>
}

/** What `tandem status` says about the change. */
export function changeProblem(change: FileChange, facts: ChangeFacts): Finding {
  const state = change.key === undefined ? filesState(change, facts) : keyState(change.key, facts)
  const [words, ...command] = change.advice.split(': ')
  return {
    level: 'warning',
    code: 'CHANGE',
    text: `the change "${change.name}", typed on ${change.by}, is not finished: ${state}`,
    ...advise({
      text: `unless the command still runs, ${words}`,
      command: command.join(': '),
      ...(words !== 'type' && { on: change.by }),
    }),
  }
}

function filesState({ name, wanted, prepared, node }: FileChange, { self, inUse, peers }: ChangeFacts): string {
  const hasFiles = wanted !== undefined && Object.keys(wanted).every(file => inUse[file] === wanted[file])
  // A replacement may need no new files here. It has happened when the new machine is heard.
  const awaitsMachine = name.startsWith('node replace') && node !== self && !peers.has(node!)
  const isNew = new Map([[self, hasFiles && !awaitsMachine]])
  if (prepared !== undefined)
    for (const [peer, digests] of peers) if (peer !== node) isNew.set(peer, sameDigests(digests, prepared.digests))
  return (['new', 'old'] as const)
    .flatMap(state => {
      const nodes = [...isNew.keys()].filter(one => isNew.get(one) === (state === 'new')).sort()
      return nodes.length === 0 ? [] : `${listed(nodes)} ${nodes.length === 1 ? 'is' : 'are'} in the ${state} state`
    })
    .join('; ')
}

function keyState(key: number, { self, keys: { send, secrets } }: ChangeFacts): string {
  if (keyNumberOf(send) !== key)
    return `${self} is in the old state: it signs with the old key${[...secrets.keys()].map(keyNumberOf).includes(key) ? ', and accepts the new one too' : ''}`
  return `${self} is in the new state: it signs with the new key${secrets.size > 1 ? ', and still accepts the old one' : ''}`
}
