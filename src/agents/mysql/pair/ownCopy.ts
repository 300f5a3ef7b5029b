/** Tells the manager when an invalid database has been replaced by a new copy; see `core/copies.ts`. */
import type { OwnCopy } from '../../base/clusterView.ts'
import { type DatabaseState, hasApplierFailed } from '../server/databaseState.ts'
import type { Session } from '../sql/session.ts'
import { listDatabases, type Pair } from './pair.ts'

export const copyOf = ({ host, resource }: Pair): OwnCopy | undefined => host.cluster?.copyOf?.(resource)

/** In the run folder, so that no backup has it. `tandem mysql reseed` may end before the next check, or while tandemd is stopped. */
const fileOf = ({ settings }: Pair): string => `mysqlrole-${settings.name}.copied`

export const noteNewCopy = (pair: Pair): Promise<void> => pair.host.sinceBoot.write(fileOf(pair), '\n')

/** A copy of files stops the server, and the manager must know of the mark all the same. */
export function tellHalfMade(pair: Pair): void {
  if (pair.memory.memory().isHalfMade) copyOf(pair)?.found('empty', false)
}

/** A server that does not run gets no writes, however long its node sends heartbeats. */
export function tellNotRunning(pair: Pair): void {
  const { isHalfMade, lacks } = pair.memory.memory()
  copyOf(pair)?.found(isHalfMade ? 'empty' : lacks === undefined ? 'whole' : 'partial', false)
}

export async function tellCopy(pair: Pair, session: Session, own: DatabaseState): Promise<void> {
  const { host, memory } = pair
  const copy = copyOf(pair)
  if (copy === undefined) return
  const { isHalfMade, isRestored, lacks } = memory.memory()
  const mayBeBare = isRestored === true || (copy.isInvalid() && own.gtids.size === 0)
  const isBare = mayBeBare && (await listDatabases(session)).length === 0
  const isCopied = host.sinceBoot.read(fileOf(pair)) !== undefined
  const isNew = (isCopied || isBare) && !isRestored
  const isFed = !own.readOnly || (own.replica?.receiver === 'running' && !hasApplierFailed(own.replica))
  const isUnfilled = lacks !== undefined && own.gtids.size === 0 && own.replica === undefined
  const isPartial = (isUnfilled || isBare) && own.readOnly
  copy.found(isHalfMade ? 'empty' : isNew ? 'copied' : isPartial ? 'partial' : 'whole', isFed)
  // Until the partner is heard, it may still show that this node has lost its state.
  if (isCopied && (copy.mayConnect() || !own.readOnly)) host.sinceBoot.remove(fileOf(pair))
}
