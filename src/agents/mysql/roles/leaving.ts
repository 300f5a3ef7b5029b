/**
 * The replica of a pair leaves in order, and returns. It first gives up its right to take over, and only then tells the primary not
 * to wait. The node of the primary lets commits wait again when the replica has caught up.
 */
import { ownMs, pause } from '../../../system/clock.ts'
import { execute, executeSlowly, type Pair, readOthers, withDatabaseOf, withOwn } from '../pair/pair.ts'
import { findPrimary, hasReceivedAll, type Situation, sourceNode } from '../pair/promotionRule.ts'
import { type DatabaseState, readState } from '../server/databaseState.ts'
import { ifDatabaseFails, type Session } from '../sql/session.ts'
import { statementsFor } from '../sql/statements.ts'
import { release, restoreTimeout } from './commitWaits.ts'

const checkAgainMs = 50
/** How long a node that has just given up the primary waits for the next one. */
const handOverMs = 5_000
/** A replica that needs longer to receive what the primary has would hold up commits. */
const caughtUpMs = 300

/** Whether this database is connected to the primary on `node`, and would confirm its commits. */
export const confirmsFor = (
  { node, settings }: Pick<Situation, 'node' | 'settings'>,
  { replica, semiSync }: DatabaseState,
): boolean =>
  replica?.receiver === 'running' && semiSync?.replicaEnabled === true && sourceNode({ settings }, replica) === node

/** Called when Tandem ends on a node without the group. With more than two databases, another replica relies on the wait. */
export async function leave(pair: Pair): Promise<void> {
  const { settings, host, resource, node, memory } = pair
  if (!settings.semiSync || settings.addresses.size > 2) return
  const own = await readOwn(pair)
  const primary = own?.readOnly === false ? undefined : await awaitPrimary(pair, own)
  if (primary?.[1].semiSync === undefined) return
  const [source] = primary
  try {
    await memory.leave(source)
  } catch (error) {
    return host.note(
      `${resource}: commits on ${source} go on waiting for ${node}, which cannot save that it leaves: ${(error as Error).message}`,
    )
  }
  await (own?.semiSync ? withOwn(pair, session => stopConfirming(pair, session, own, source)) : release(pair, source))
  host.note(
    `${resource}: commits on ${source} no longer wait for ${node}, so ${node} cannot take over until it has caught up`,
  )
}

/** Called when Tandem ends and leaves the primary running, as in maintenance. Nobody would end an endless wait. */
export async function leaveRunning(pair: Pair): Promise<void> {
  const own = await readOwn(pair)
  if (own?.semiSync?.isEndless) await withOwn(pair, session => restoreTimeout(pair, session, own))
}

/** Undefined if the server has ended before Tandem. */
const readOwn = (pair: Pair): Promise<DatabaseState | undefined> =>
  withOwn(pair, readState).catch(ifDatabaseFails(undefined, 'not-running'))

/** The next primary fetches the last commits from the former one, and then expects it to become its replica. */
async function awaitPrimary(pair: Pair, own: DatabaseState | undefined): Promise<ReturnType<typeof findPrimary>> {
  const untilMs = ownMs(pair.host.clock) + handOverMs
  for (;;) {
    const { others } = await readOthers(pair, readState)
    const primary = findPrimary(others)
    const mayCome = own !== undefined && own.replica === undefined && [...others.values()].some(Boolean)
    if (primary !== undefined || !mayCome || ownMs(pair.host.clock) >= untilMs) return primary
    await pause(pair.host.clock, checkAgainMs)
  }
}

/** Replication goes on. With semi-sync off here, the node of the primary does not begin to wait again. */
async function stopConfirming(pair: Pair, session: Session, own: DatabaseState, source: string): Promise<void> {
  const { stopReceiver, startReceiver } = statementsFor(own.version)
  await execute(session, [`SET GLOBAL ${own.semiSync!.names.replicaEnabled}=OFF`])
  try {
    await release(pair, source)
  } finally {
    // A receiver that has begun with semi-sync fails if it must connect again without it.
    if (own.replica !== undefined && own.replica.receiver !== 'stopped')
      await executeSlowly(pair, session, stopReceiver, startReceiver)
  }
  await release(pair, source) // a check on that node may have seen the replica just before, and switched the wait on again
}

/**
 * Whether commits can wait for a replica without being held up. The server waits from the moment at which it is told to, however
 * much the replica has still to fetch.
 * @param own the state of the primary, read after `others`.
 */
export async function isReplicaBack(pair: Pair, { own, others }: Situation): Promise<boolean> {
  const hasCaughtUp = async (session: Session): Promise<boolean> => {
    const untilMs = ownMs(pair.host.clock) + caughtUpMs
    for (;;) {
      const state = await readState(session)
      if (!confirmsFor(pair, state)) return false
      if (hasReceivedAll(state, own)) return true
      if (ownMs(pair.host.clock) >= untilMs) return false
      await pause(pair.host.clock, checkAgainMs)
    }
  }
  const replicas = [...others].flatMap(([node, state]) => (state && confirmsFor(pair, state) ? node : []))
  const answers = replicas.map(node => withDatabaseOf(pair, node, hasCaughtUp).catch(ifDatabaseFails(false)))
  return (await Promise.all(answers)).includes(true)
}
