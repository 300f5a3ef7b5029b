/**
 * With meta data for one peer, DRBD 9.3.3 does not save the activity log of a secondary. The extents that are active at a promotion
 * thus stay off the disk. If the node then writes to them alone and crashes, the resync leaves those writes out, and both copies are
 * UpToDate. A new size empties the log in memory, so that each extent is saved before its next write.
 */

import { advise } from '../../common/advice.ts'
import type { Finding } from '../../protocol/status.ts'
import type { Host } from '../base/host.ts'
import { type DrbdOperation, explainFailure, runCommand } from './commands.ts'
import type { DrbdState } from './state.ts'

/** The least value of `al-extents`. */
const fewestExtents = 67

/** In the output of `drbdsetup show`: the minor number of each volume with a disk, and the size of its log. */
const sizes = /\bminor (\d+);(?:(?!\bminor \d+;).)*?\bal-extents\s+(\d+);/gs

/** Says why the log was not emptied at the last promotion. */
const fileOf = (name: string): string => `drbd-${name}.activity-log`

/** Call this only just after a promotion: later it would drop extents whose bitmap has not been written. */
export async function emptyActivityLog(operation: DrbdOperation, name: string): Promise<void> {
  const why = await resize(operation, name)
  if (why === undefined) return operation.host.sinceBoot.remove(fileOf(name))
  await operation.host.sinceBoot.write(fileOf(name), why).catch(() => undefined) // the log has it too
  operation.host.note(
    `${operation.resource}: cannot renew the activity log of ${name} (${why}); if this node crashes before its next start of ${name}, wait until the copies are connected again, and type on the secondary: drbdadm invalidate ${name}`,
  )
}

export function activityLogProblem(
  { sinceBoot }: Pick<Host, 'sinceBoot'>,
  name: string,
  { role }: DrbdState,
): Finding | undefined {
  const why = role === 'Primary' ? sinceBoot.read(fileOf(name)) : undefined
  if (!why) return undefined
  return {
    level: 'warning',
    code: 'DRBD',
    text: `the activity log of ${name} could not be renewed (${why}), so the resync after a crash of this node may leave out writes`,
    ...advise('move the group to the other node and back; each start renews the log'),
  }
}

/** Returns why it has failed. */
async function resize(operation: DrbdOperation, name: string): Promise<string | undefined> {
  const shown = await runCommand(operation, 'drbdsetup', ['show', '--show-defaults', name], 5_000)
  if (!shown.ok) return explainFailure(shown, name)
  const volumes = [...shown.output.matchAll(sizes)]
  if (volumes.length === 0) return `${shown.command} shows no al-extents`
  for (const [, minor, size] of volumes) {
    const usual = Number(size)
    for (const extents of [usual > fewestExtents ? usual - 1 : usual + 1, usual]) {
      const ran = await runCommand(operation, 'drbdsetup', ['disk-options', minor!, `--al-extents=${extents}`], 5_000)
      if (!ran.ok) return explainFailure(ran, name)
    }
  }
  return undefined
}
