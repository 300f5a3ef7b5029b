/**
 * The record of a `tandem setup` that carries data. It is written to disk before each step, so that the next call of the command
 * can undo the steps or finish them, whatever has ended this one.
 */
import * as v from 'valibot'
import { setupRecordPath } from '../../common/folders.ts'
import { jsonText } from '../../common/jsonText.ts'
import type { Remote } from '../../remote/remote.ts'
import type { Terminal } from '../../system/terminal.ts'
import { type Problem, patient, readTexts, script, writeFiles } from './steps.ts'

/** For files that must be gone after a boot. */
export const workDir = '/run/tandem-setup'

const Outline = v.object({
  group: v.string(),
  address: v.string(),
  units: v.array(v.string()),
  hasSwitches: v.boolean(),
  /** The other machine needs the password with which Debian's scripts log in to the database. */
  hasDebianPassword: v.optional(v.boolean()),
  /** `kept`: the original folders, under their new names. */
  disk: v.optional(v.object({ resource: v.string(), mount: v.string(), bytes: v.number(), kept: v.array(v.string()) })),
  database: v.optional(
    v.object({ port: v.number(), unit: v.optional(v.string()), roundFloats: v.optional(v.boolean()) }),
  ),
})

/** What the last steps must know of the pair. */
export type Outline = v.InferOutput<typeof Outline>

const SetupRecord = v.object({
  version: v.literal(1),
  /** The other hosts, each with the word that ssh takes for it. The other node of the pair is the first. */
  hosts: v.array(v.object({ name: v.string(), target: v.string() })),
  outline: Outline,
  /** Set before tandemd starts. From then on the service may have run on its new data, so `undo` is empty. */
  isHandedOver: v.boolean(),
  /** A script for this host that prints why an undo would lose data. If it fails, that is unknown. */
  mayUndo: v.optional(v.string()),
  /** For the steps that have begun, oldest first. */
  undo: v.array(v.object({ node: v.string(), says: v.string(), script: v.string() })),
})

export type SetupRecord = v.InferOutput<typeof SetupRecord>

/** Returns the record, undefined if there is none, or the problem. */
export async function readRecord(here: Remote): Promise<SetupRecord | undefined | string> {
  const texts = await readTexts(here, [setupRecordPath])
  if (typeof texts === 'string') return texts
  if (texts[0] === undefined) return undefined
  try {
    return v.parse(SetupRecord, JSON.parse(texts[0]))
  } catch {
    return `${setupRecordPath} is the record of a setup that is not finished, but it is damaged or from a later release\nFinish or undo that setup with its own release or by hand, then remove the file.`
  }
}

export const saveRecord = (here: Remote, record: SetupRecord): Promise<Problem> =>
  writeFiles(here, [{ path: setupRecordPath, text: jsonText(record), mode: '600' }])

export const removeRecord = (here: Remote): Promise<Problem> =>
  script(here, `if [ -e "$1" ]; then rm "$1"; sync "\${1%/*}"; fi`, [setupRecordPath])

/** A second command would take the steps of a running one for leftovers, and undo them. */
export const claimHost = (here: Remote): Promise<Problem> =>
  script(
    here,
    `mkdir -p -m 700 ${workDir}; exec 9>>${workDir}/pid; flock 9
if read -r pid <${workDir}/pid && [ "$pid" != "$1" ] && grep -qsxz setup "/proc/$pid/cmdline"; then
  echo "another setup runs on this host, as process $pid; wait until it has ended" >&2; exit 1
fi
echo "$1" >${workDir}/pid`,
    [`${process.pid}`],
  )

/**
 * Undoes the steps of one host, the newest first, and takes each out of the record. It ends at the first failure, because an older
 * undo may be safe only after a newer one. Returns the record that is left, and the problem.
 */
export async function undoOn(
  remote: Remote,
  here: Remote,
  record: SetupRecord,
  terminal: Terminal,
): Promise<readonly [SetupRecord, Problem]> {
  let left = record
  for (const step of record.undo.filter(({ node }) => node === remote.name).toReversed()) {
    terminal.out(`${step.node}: undo: ${step.says}\n`)
    // Without sync, a power cut could bring back a step that the record no longer has.
    const failed = await script(remote, `(${step.script}\n); sync`, [], patient)
    if (failed !== undefined) return [left, `this undo has failed on ${step.node}: ${step.says}\n${failed}`]
    left = { ...left, undo: left.undo.filter(one => one !== step) }
    const unsaved = await saveRecord(here, left)
    // A full disk must not keep the service down. Each undo may be repeated.
    if (unsaved !== undefined) terminal.err(`tandem: ${setupRecordPath} cannot be written: ${unsaved}\n`)
  }
  return [left, undefined]
}
