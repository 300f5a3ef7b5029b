/** Makes a primary read-only for every account, so that no transaction is added after the demotion. */
import type { Outcome } from '../../../common/types.ts'
import { ownMs, pause } from '../../../system/clock.ts'
import { done, failed } from '../../base/results.ts'
import { executeSlowly, type Pair, readOthers, recorded, withOwn } from '../pair/pair.ts'
import { livingNodes } from '../pair/promotionRule.ts'
import { type DatabaseState, readState } from '../server/databaseState.ts'
import { endClients, readClients, unlessRefused } from '../server/processList.ts'
import { formatGtids, isWrittenBy } from '../sql/gtids.ts'
import { DatabaseError, type Session } from '../sql/session.ts'
import { type Statements, statementsFor } from '../sql/statements.ts'
import { readSchedule, recordOwn, stopEvents } from './events.ts'

const checks = 40
const checkAgainMs = 100
/** How long running statements of clients can delay the switch to read-only before Tandem kills the sessions of all clients. */
const patienceMs = 1_000

/**
 * Makes the database of this node read-only. Also succeeds if no database server runs. Fails if the server does not answer, because
 * it might accept writes again later. Throws a DatabaseError if the server reports an error.
 */
export async function demote(pair: Pair): Promise<Outcome> {
  const { host, node, resource, settings } = pair
  let cutOffAtMs: number | undefined
  for (;;) {
    try {
      return await withOwn(pair, session => demoteWith(pair, session))
    } catch (error) {
      if (!(error instanceof DatabaseError) || error.kind === 'error') throw error
      if (error.kind === 'not-running') {
        if (cutOffAtMs !== undefined) host.note(`${resource}: ${endedText(node)}`)
        return done
      }
      if (error.isCutOff) cutOffAtMs ??= ownMs(host.clock)
      if (cutOffAtMs === undefined || ownMs(host.clock) - cutOffAtMs >= settings.answerWithinMs)
        return failed(
          `${error.message}. The database may accept writes when it answers again, so kill its process on ${node}: systemctl kill -s KILL mariadb (or mysql)`,
        )
      await pause(host.clock, checkAgainMs)
    }
  }
}

const endedText = (node: string): string =>
  `the database server of ${node} has ended during its demotion. MySQL does that if a commit is ended that waits for room in the binary log (binlog_error_action); no client was told of such a commit`

async function demoteWith(pair: Pair, session: Session): Promise<Outcome> {
  const before = await readState(session)
  // A read-only replica needs no demotion. A read-only database that is not a replica does: an earlier stop might have failed
  // before it disconnected the privileged clients, which can still write.
  if (before.readOnly && before.replica !== undefined) return done
  await setReadOnly(pair, statementsFor(before.version))
  await killClients(pair, session)
  const schedule = await readSchedule(session)
  await recordOwn(pair, before, schedule)
  // If that fails, the checks below still find an event that writes.
  await unlessRefused(stopEvents(pair, before, schedule), undefined)
  let last: string | undefined
  for (let check = 0; check < checks; check += 1) {
    const state = await readState(session)
    const written = writtenHere(state)
    if (state.readOnly && written === last) return finish(pair)
    if (last !== undefined) await killClients(pair, session)
    last = written
    await pause(pair.host.clock, checkAgainMs)
  }
  return failed(
    `clients still write although the database is read-only: ${await nameClients(pair, session)}; stop them, or revoke READ_ONLY ADMIN from their accounts`,
  )
}

/** The transactions that this server wrote itself, not those that it received as a replica. */
function writtenHere({ flavour, gtids, server }: DatabaseState): string {
  return formatGtids(flavour, new Map([...gtids].filter(([name]) => isWrittenBy(flavour, name, server))))
}

/**
 * Ends a demotion. If another database answers, that one might be promoted next and get newer data. So this node then changes the
 * recorded role of its own database from `primary` to `unknown`.
 */
async function finish(pair: Pair): Promise<Outcome> {
  if (livingNodes(await readOthers(pair)).length > 0) await recorded(pair, pair.memory.remember({ role: 'unknown' }))
  return done
}

/**
 * Makes the server read-only. The server first waits for running statements; if they take too long, this kills the client sessions.
 */
async function setReadOnly(pair: Pair, statements: Statements): Promise<void> {
  const setting = withOwn(pair, session => executeSlowly(pair, session, ...statements.readOnly(true)))
  const ended = setting.then(
    () => true,
    () => true, // `await setting` below throws the error
  )
  const inTime = await Promise.race([ended, pause(pair.host.clock, patienceMs).then(() => false)])
  if (!inTime) await withOwn(pair, session => killClients(pair, session))
  await setting
}

/** Ends the sessions of all clients: privileged accounts can write to a read-only database, and commit open transactions. */
const killClients = async ({ settings }: Pair, session: Session): Promise<void> =>
  endClients(session, await readClients(session, settings))

async function nameClients({ settings }: Pair, session: Session): Promise<string> {
  const names = new Set((await readClients(session, settings)).map(({ account }) => account))
  return [...names].slice(0, 3).join(', ') || 'none is connected now'
}
