/** STATE_DIR/drills.json: the results of past drills, and what must be undone if tandemd restarts during a drill. */
import { join } from 'node:path'
import * as v from 'valibot'
import { type DrillRecord, DrillRecordSchema, drillKinds } from '../../protocol/drill.ts'
import type { TypeOf } from '../../protocol/fields.ts'
import { withTimeLimit } from '../../system/clock.ts'
import { writeDurably } from '../../system/durableFiles.ts'
import { readStored } from '../../system/storedFile.ts'

const Unfinished = v.object({
  time: v.string(),
  kind: v.picklist(drillKinds),
  /** The node that the drill makes silent or switches off. */
  target: v.optional(v.string()),
  /** Where the groups were before the drill. */
  owners: v.array(v.object({ group: v.string(), owner: v.string() })),
})
export type Unfinished = v.InferOutput<typeof Unfinished>

const Content = v.object({ drills: v.array(DrillRecordSchema), unfinished: v.optional(Unfinished) })

const mostDrills = 100
const writeLimitMs = 10_000

export function openDrillFile(stateDir: string, say: (text: string) => void) {
  const path = join(stateDir, 'drills.json')
  let content: TypeOf<typeof Content> = { drills: [] }

  /** Returns the error if the text is not on disk. */
  function save(next: typeof content): Promise<string | undefined> {
    content = next
    return withTimeLimit(writeDurably(path, `${JSON.stringify(next)}\n`), writeLimitMs, 'the disk hangs').then(
      () => undefined,
      (error: Error) => `${path} cannot be written (${error.message})`,
    )
  }

  return {
    /** Resolves when the file is read, with the drill that has begun and not ended. A missing or damaged file counts as empty. */
    loaded: readStored(path, Content, 'the list of drills begins anew', say).then(found => {
      content = found ?? content
      return found?.unfinished
    }),
    drills: (): readonly DrillRecord[] => content.drills,
    begin: (unfinished: Unfinished) => save({ drills: content.drills, unfinished }),
    end: (record: DrillRecord) => save({ drills: [...content.drills, record].slice(-mostDrills) }),
  }
}
