/**
 * With meta data for one peer, DRBD 9.3.3 does not save the activity log of a secondary. The extents that are active at a promotion
 * thus stay off the disk. If the node then writes to them alone and crashes, the resync leaves those writes out, and both copies are
 * UpToDate. A new size empties the log in memory, so that each extent is saved before its next write.
 */
import { type DrbdOperation, explainFailure, runCommand } from './commands.ts'

/** The least value of `al-extents`. */
const fewestExtents = 67

/** In the output of `drbdsetup show`: the minor number of each volume with a disk, and the size of its log. */
const sizes = /\bminor (\d+);(?:(?!\bminor \d+;).)*?\bal-extents\s+(\d+);/gs

/** Call this only just after a promotion: later it would drop extents whose bitmap has not been written. */
export async function emptyActivityLog(operation: DrbdOperation, name: string): Promise<void> {
  const why = await resize(operation, name)
  if (why === undefined) return
  operation.host.note(
    `${operation.resource}: cannot renew the activity log of ${name} (${why}); if this node crashes before its next start of ${name}, wait until the copies are connected again, and type on the secondary: drbdadm invalidate ${name}`,
  )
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
