/**
 * The record of a `tandem setup` or `tandem add`. It is written to disk before each step, so that the next call of the command
 * can undo the steps or finish them, whatever has ended this one.
 */
import * as v from 'valibot'
import { caught, failure } from '../../common/failure.ts'
import { setupRecordPath } from '../../common/folders.ts'
import { jsonText } from '../../common/jsonText.ts'
import type { Remote } from '../../remote/remote.ts'
import { parseJson } from '../../system/storedFile.ts'
import type { Terminal } from '../../system/terminal.ts'
import { shell } from './shell.ts'
import { readTexts, type Step, script, secretScript, writeFiles } from './steps.ts'

/** For files that must be gone after a boot. */
export const workDir = '/run/tandem-setup'

const Outline = v.object({
  group: v.string(),
  address: v.string(),
  units: v.array(v.string()),
  hasSwitches: v.boolean(),
  /** The other machine needs the password with which Debian's scripts log in to the database. */
  hasDebianPassword: v.optional(v.boolean()),
  /** Its database lets root in only with the password in root's files. */
  hasRootPassword: v.optional(v.boolean()),
  /** The units that stop with the service. They are started again when it runs. */
  dependents: v.optional(v.array(v.string())),
  disk: v.optional(
    v.object({
      /** Empty for a disk that the group had before. */
      resource: v.string(),
      mount: v.string(),
      bytes: v.number(),
      /** The original folders, under their new names. */
      kept: v.array(v.string()),
      /** The names that the copies get on a disk that the group had before. */
      copies: v.optional(v.array(v.string())),
    }),
  ),
  database: v.optional(
    v.object({ port: v.number(), unit: v.optional(v.string()), roundFloats: v.optional(v.boolean()) }),
  ),
})

/** What the last steps must know of the pair. */
export type Outline = v.InferOutput<typeof Outline>

export const hasData = ({ disk, database }: Outline): boolean => disk !== undefined || database !== undefined

/** For the steps that have begun, oldest first. */
export const Undos = v.array(v.object({ node: v.string(), says: v.string(), script: v.string() }))

const Addition = v.object({
  /** The texts of files in /etc/ha.d. Empty once the nodes have them. */
  edits: v.array(v.object({ name: v.string(), from: v.string(), to: v.string() })),
  /** The resources that the group gets. */
  words: v.array(v.string()),
  /** These units are stopped, and their group is in maintenance. */
  paused: v.array(v.string()),
})

export type Addition = v.InferOutput<typeof Addition>

const SetupRecord = v.object({
  /** Version 1 has only pairs with data, and no trial. Version 3 has `addition`. */
  version: v.picklist([1, 2, 3]),
  /** Of `tandem add`. */
  addition: v.optional(Addition),
  /** The other hosts, each with the word that ssh takes for it. The other node of the pair is the first. */
  hosts: v.array(v.object({ name: v.string(), target: v.string() })),
  outline: Outline,
  /** With data, set before tandemd starts. From then on the service may have run on its new data, so `undo` begins anew. */
  isHandedOver: v.boolean(),
  /** The pair is finished. `undo` removes what its test clients need. */
  isOnTrial: v.optional(v.boolean()),
  /** A script for this host that prints why an undo would lose data. If it fails, that is unknown. */
  mayUndo: v.optional(v.string()),
  undo: Undos,
})

export type SetupRecord = v.InferOutput<typeof SetupRecord>

/** Undefined if there is none. */
export async function readRecord(here: Remote): Promise<SetupRecord | undefined> {
  const [text] = await readTexts(here, [setupRecordPath])
  if (text === undefined) return undefined
  const record = parseJson(SetupRecord, text)
  if (record) return record
  throw failure`${setupRecordPath} is the record of a setup that is not finished, but it is damaged or from a later release\nFinish or undo that setup with its own release or by hand, then remove the file.`
}

export const saveRecord = (here: Remote, record: SetupRecord): Promise<void> =>
  writeFiles(here, [{ path: setupRecordPath, text: jsonText(record), mode: '600' }])

export const removeRecord = (here: Remote): Promise<void> =>
  script(here, `if [ -e "$1" ]; then rm "$1"; sync "\${1%/*}"; fi`, [setupRecordPath])

/** Whether Tandem has run on the node before. In doubt it has. */
export const hasState = async (remote: Remote, stateDir: string): Promise<boolean> =>
  (await remote.run(['sh', '-c', 'ls -A "$1" 2>/dev/null | grep -qvx -e setup.json -e boards', 'sh', stateDir]))
    .code !== 1

/** A second command would take the steps of a running one for leftovers, and undo them. */
export const claimHost = (here: Remote): Promise<void> => script(here, shell('claim-host'), [`${process.pid}`])

/** The same steps, but each adds its undo to `record`, and saves that before it begins. */
export const recorded = (
  steps: readonly Step[],
  record: Pick<SetupRecord, 'undo'>,
  save: () => Promise<void>,
): Step[] =>
  steps.map(({ node, says, undo, run }) => ({
    node,
    says,
    async run(interrupt) {
      if (undo === undefined) return run(interrupt)
      const entry = { node, says, script: undo.script() }
      record.undo.push(entry)
      const failed = await caught(save().then(() => run(interrupt)))
      const knowsMore = undo.script() !== entry.script
      entry.script = undo.script()
      const unsaved = knowsMore ? await caught(save()) : undefined
      if (failed || unsaved) throw failed ?? unsaved
    },
  }))

export async function runUndo(remote: Remote, step: SetupRecord['undo'][number], terminal: Terminal): Promise<void> {
  terminal.out(`${remote.name}: undo: ${step.says}\n`)
  // Without sync, a power cut could bring back a step that the record no longer has.
  const failed = await caught(secretScript(remote, `(${step.script}\n); sync`))
  if (failed) throw failure`this undo has failed on ${remote.name}: ${step.says}\n${failed.message}`
}

/**
 * Undoes the steps of one host, the newest first, and takes each out of `record`. It ends at the first failure, because an older
 * undo may be safe only after a newer one.
 * @param from the place of the oldest step to undo.
 */
export async function undoOn(remote: Remote, here: Remote, record: SetupRecord, terminal: Terminal, from = 0) {
  const steps = record.undo.slice(from).filter(({ node }) => node === remote.name)
  for (const step of steps.toReversed()) {
    await runUndo(remote, step, terminal)
    record.undo = record.undo.filter(one => one !== step)
    const unsaved = await caught(saveRecord(here, record))
    // A full disk must not keep the service down. Each undo may be repeated.
    if (unsaved) terminal.err(`tandem: ${setupRecordPath} cannot be written: ${unsaved.message}\n`)
  }
}
