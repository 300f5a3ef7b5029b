/** A trial of changed lines that has not ended. It is stored with the copy of the files, so that it outlasts a restart of tandemd. */
import * as v from 'valibot'
import { group as groupName } from '../protocol/requests.ts'
import { readIfThere } from '../system/optionalFiles.ts'
import { parseJson } from '../system/storedFile.ts'

const Stored = v.object({
  version: v.literal(1),
  /** The texts of the files to which a failure returns. */
  former: v.object({ haCf: v.string(), haResources: v.string(), agentsIni: v.optional(v.string()) }),
  /** See `NewLine`. */
  lines: v.array(v.object({ group: groupName, starts: v.pipe(v.array(v.string()), v.readonly()), isOwn: v.boolean() })),
})

export type OpenTrial = v.InferOutput<typeof Stored>

/** A group may have left this node since the reload. */
export const stillHeld = (trial: OpenTrial, held: readonly string[]): OpenTrial => ({
  ...trial,
  lines: trial.lines.map(line => ({ ...line, isOwn: line.isOwn && held.includes(line.group) })),
})

/** Without a readable file, a new line that fails is like any other failure. */
export const readOpenTrial = (path: string): OpenTrial | undefined => parseJson(Stored, readIfThere(path))
