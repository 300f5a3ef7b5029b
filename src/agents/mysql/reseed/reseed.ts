/** Replaces the data of this node's database by a copy of the primary: `tandem mysql reseed`. */

import { exactSeconds } from '../../../common/duration.ts'
import { shellWord } from '../../../common/shellWord.ts'
import { pause } from '../../../system/clock.ts'
import type { Progress } from '../../../system/progress.ts'
import { noteNewCopy } from '../pair/ownCopy.ts'
import {
  execute,
  executeSlowly,
  listDatabases,
  type Pair,
  readOthers,
  recorded,
  withDatabaseOf,
  withOwn,
} from '../pair/pair.ts'
import { findPrimary, needsRelayFiles } from '../pair/promotionRule.ts'
import { sourceAddress, tryReplicationLogin, whyPasswordIsTooLong } from '../pair/replicationAccount.ts'
import { release } from '../roles/commitWaits.ts'
import { readSchedule, stopEvents } from '../roles/events.ts'
import { type DatabaseState, readState, short } from '../server/databaseState.ts'
import { keepBinaryLog, keepRelayLog, withNextLogNumber } from '../server/logFiles.ts'
import { binlogState, formatGtids, type Gtids, hasReached, parseGtids, subtract, union } from '../sql/gtids.ts'
import { DatabaseError, type Session } from '../sql/session.ts'
import { quotedName, statementsFor, unsupported } from '../sql/statements.ts'
import { saveErrant } from '../upkeep/errant.ts'
import { forgetGaps } from '../upkeep/watchSettings.ts'
import { type Copy, copyAll, findMissingPrivileges, prepareCopy, tryCopy, untilUnblocked } from './copy.ts'
import {
  installExtensions,
  tablesWithoutTransactions,
  toConvert,
  whyFloatsAreRounded,
  whyHistoryIsLost,
} from './dumpLimits.ts'

export type Rebuilt =
  | { readonly from: string; readonly bytes: number; readonly tookMs: number }
  /** The rebuild has failed. If `isBegun` is set, the old data are already deleted; otherwise nothing has changed. */
  | { readonly why: string; readonly isBegun?: true }
  /** The result of a dry run: what the command would do. */
  | { readonly plan: string }

export interface ReseedOptions {
  /** Continue even if transactions that exist only on this node are lost. */
  readonly acceptDataLoss: boolean
  /** Continue even if the dump rounds numbers of the type FLOAT. */
  readonly roundFloats?: boolean | undefined
  /** Copy only the present rows of versioned tables. */
  readonly skipHistory?: boolean | undefined
  /** The manager says that this copy is invalid. Its GTIDs then do not show what only it has. */
  readonly isInvalid?: boolean | undefined
  /** Only report what would be done. */
  readonly dryRun: boolean
  tell(progress: Progress): void
}

/**
 * Replaces the data of this database by a copy of the primary. Refuses this if the database accepts writes. Throws a DatabaseError.
 * If the copy fails half way, this database cannot be promoted unless an operator accepts the loss of data.
 */
export function reseed(pair: Pair, options: ReseedOptions): Promise<Rebuilt> {
  const { acceptDataLoss, isInvalid, dryRun, tell } = options
  const { node, resource } = pair
  return withOwn(pair, async session => {
    const own = await readState(session)
    const replicas = [...pair.settings.addresses.keys()].filter(other => other !== node).join(' or ')
    if (!own.readOnly)
      return {
        why: `the database of ${node} is writable, so this command does not replace its data. If the replica on ${replicas} needs a new copy, type the command there: it deletes all databases there, and copies those of the primary`,
      }
    const { others, errors } = await readOthers(pair)
    const primary = findPrimary(others)
    const [refusing] = errors ?? []
    if (primary === undefined && refusing !== undefined)
      return { why: `the database of ${refusing[0]} answers with an error: ${refusing[1]}` }
    if (primary === undefined)
      return {
        why: 'there is no primary to copy from: start the group of the database first; to see why it does not run, type: tandem status',
      }
    const [from, source] = primary
    if (source.flavour !== own.flavour)
      return { why: `${from} runs ${source.flavour} but ${node} runs ${own.flavour}: install the same server on both` }
    const lost = lostTransactions(pair, own, source)
    if (lost !== undefined && !acceptDataLoss && !isInvalid)
      return {
        why: `the transactions ${lost} exist only on ${node} and would be lost. To accept that, type on ${node}: tandem mysql reseed ${shellWord(resource)} --accept-data-loss --reason WHY`,
      }
    const copy = prepareCopy(pair, own, primary, options.skipHistory === true)
    if ('why' in copy) return copy
    const obstacle = await findObstacle(pair, own, copy, options)
    if (obstacle !== undefined) return { why: `${obstacle}; nothing has changed` }
    const givenUp = sayGivenUp(node, await listDatabases(session), own, isInvalid ? undefined : source)
    if (dryRun)
      return {
        plan: `nothing was changed; without --dry-run, this command deletes all databases of ${node} and copies those of ${from}\n${givenUp}`,
      }
    const saved = await saveOwn(pair, session, own, source)
    pair.host.note([givenUp, ...saved, ...(isInvalid ? [await keepBinaryLog(pair, session)] : [])].join('; '))
    // The trials may have taken a while.
    if (!(await readState(session)).readOnly)
      return { why: `the database of ${node} has become the primary; nothing has changed` }
    return rebuild(pair, session, own, copy, tell)
  })
}

/** Tries all that a rebuild needs, before anything is deleted. Returns what would make it fail, or undefined. */
async function findObstacle(
  pair: Pair,
  own: DatabaseState,
  copy: Copy,
  options: ReseedOptions,
): Promise<string | undefined> {
  const [from, source] = copy.primary
  const [setting] = [[pair.node, own] as const, [from, source] as const].flatMap(([name, { cannotReplicate }]) =>
    cannotReplicate === undefined ? [] : `${name}: ${cannotReplicate}`,
  )
  return (
    unsupported(own.version) ??
    setting ??
    whyPasswordIsTooLong(pair.settings, own) ??
    (await tryReplicationLogin(pair, from)) ??
    (await findMissingPrivileges(pair, from)) ??
    (await withoutTimeLimit(pair, copy, there => whyDumpDiffers(from, there, options))) ??
    (await untilUnblocked(pair, copy, pair.settings.drainTimeoutMs, doing => options.tell({ doing }))) ??
    (await tryCopy(copy))
  )
}

/** A session on the primary for statements that read whole tables. */
const withoutTimeLimit = <T>(
  pair: Pair,
  { primary: [from, { version }] }: Copy,
  work: (session: Session) => Promise<T>,
): Promise<T> =>
  withDatabaseOf(pair, from, session => session.query(statementsFor(version).noTimeLimit).then(() => work(session)))

async function whyDumpDiffers(
  node: string,
  session: Session,
  { roundFloats, skipHistory }: ReseedOptions,
): Promise<string | undefined> {
  const select = async (query: string): Promise<string[]> =>
    (await session.query(query, [], 3_600_000)).map(row => String(Object.values(row)[0]))
  const lost = skipHistory ? undefined : await whyHistoryIsLost(node, select)
  if (lost !== undefined) return `${lost}. Or copy only the present rows of all tables with the option --skip-history`
  return roundFloats ? undefined : whyFloatsAreRounded(node, select)
}

/** The transactions that only this node has, applied or in its relay log. */
const onlyHere = ({ flavour, gtids, replica }: DatabaseState, source: DatabaseState): Gtids =>
  subtract(union(gtids, parseGtids(flavour, replica?.usesGtid ? replica.received : '')), source.gtids)

/** The file that has these transactions; undefined if they are not saved. */
function fileWith({ memory }: Pair, gtids: string): string | undefined {
  const { errant } = memory.memory()
  return errant !== undefined && 'file' in errant && errant.gtids === gtids ? errant.file : undefined
}

/** Finds the transactions that a rebuild would lose: neither the primary nor a saved file has them. */
function lostTransactions(pair: Pair, own: DatabaseState, source: DatabaseState): string | undefined {
  const only = formatGtids(own.flavour, onlyHere(own, source))
  return only === '' || fileWith(pair, only) !== undefined ? undefined : only
}

/** @param source undefined: the GTIDs of the two cannot be compared. */
function sayGivenUp(node: string, databases: readonly string[], own: DatabaseState, source?: DatabaseState): string {
  const only = source && formatGtids(own.flavour, onlyHere(own, source))
  const lacks = only === '' ? 'the primary has all its GTIDs' : `the primary lacks its transactions ${only}`
  const rest = source === undefined ? 'this copy is invalid, so its GTIDs do not show what the primary lacks' : lacks
  return `this order gives up the databases of ${node} (${short(databases.join(', ')) || 'none'}); ${rest}`
}

/** Saves what the primary lacks, as far as that is possible. Returns sentences about that. */
async function saveOwn(pair: Pair, session: Session, own: DatabaseState, source: DatabaseState): Promise<string[]> {
  const { flavour, gtids, replica } = own
  const said: string[] = []
  const applied = subtract(gtids, source.gtids)
  if (applied.size > 0) {
    const file = fileWith(pair, formatGtids(flavour, applied))
    const saved = file === undefined ? await saveErrant(pair, session, own, applied) : { file }
    said.push('file' in saved ? `they are saved in ${saved.file}` : `they are NOT saved (${saved.unsaved})`)
  }
  // A MariaDB that has restarted does not tell what it has received.
  const mayHaveMore = replica !== undefined && needsRelayFiles(own, replica) && replica.received === ''
  if (mayHaveMore || subtract(onlyHere(own, source), gtids).size > 0)
    said.push(await keepRelayLog(pair, session, replica!))
  return said
}

async function rebuild(
  pair: Pair,
  session: Session,
  own: DatabaseState,
  copy: Copy,
  tell: (progress: Progress) => void,
): Promise<Rebuilt> {
  const { settings, memory, host } = pair
  const [from] = copy.primary
  const statements = statementsFor(own.version)
  const beganMs = host.clock.nowMs()
  await session.query(statements.noTimeLimit)
  const { about, state } = await withoutTimeLimit(pair, copy, there => measure(there, own.version))
  await memory.remember({ role: 'rebuilding' })
  await noteNewCopy(pair)
  memory.forgetSighting()
  try {
    const copied = await whileLoading(pair, session, own, async () => {
      tell({ doing: 'deleting the old data' })
      await executeSlowly(pair, session, statements.stopReplica)
      await releaseCommits(pair, session, own, copy.primary)
      await withNextLogNumber(pair, session, () => executeSlowly(pair, session, ...statements.resetAll))
      await withoutTimeLimit(pair, copy, there => installExtensions(there, session, own.flavour))
      await dropAll(session)
      await untilUnblocked(pair, copy, Number.POSITIVE_INFINITY, doing => tell({ doing }))
      const before = await withoutTimeLimit(pair, copy, checksums)
      const result = await copyAll(copy, done => tell({ doing: `copying from ${from}`, bytes: { done, about } }))
      if ('why' in result) return result
      const [changed] =
        [...(await withoutTimeLimit(pair, copy, checksums))].find(([name, sum]) => before.get(name) !== sum) ?? []
      if (changed === undefined) return result
      return {
        why: `the table ${changed} has no transactions and was written during the copy, so the copy may be wrong. Type this command again while nothing writes to it, or first type on ${from}: ${toConvert(changed)}`,
      }
    })
    if ('why' in copied) return { ...copied, isBegun: true }
    // `copyTime` has whole seconds. Rows that go missing later in the same second would count as copied.
    await executeSlowly(pair, session, ['DO SLEEP(1 - MICROSECOND(NOW(6)) / 1000000)'])
    await forgetGaps(pair)
    tell({ doing: 'starting replication' })
    const after = await readState(session)
    const history = statements.setHistory(binlogState(state, after.applied))
    await withNextLogNumber(pair, session, () => execute(session, ...history))
    if (after.semiSync !== undefined) {
      const { sourceEnabled, replicaEnabled } = after.semiSync.names
      await execute(
        session,
        [`SET GLOBAL ${sourceEnabled}=OFF`],
        [`SET GLOBAL ${replicaEnabled}=${settings.semiSync ? 'ON' : 'OFF'}`],
      )
    }
    const source = sourceAddress(settings, own, copy.primary)
    await execute(session, ...statements.replicateFrom(source, false), statements.startReplica)
    // The copy is complete, so the role `rebuilding` need no longer prevent a promotion. The usual checks of a replica apply instead.
    await recorded(pair, memory.begin('replica'))
    const failure = await catchUp(pair, session, from, tell)
    if (failure !== undefined) return { why: `the data were copied, but ${failure}`, isBegun: true }
    return { from, bytes: copied.bytes, tookMs: host.clock.nowMs() - beganMs }
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error
    return { why: `${error.message}; when that is corrected, type this command again`, isBegun: true }
  }
}

/**
 * Tells the primary not to wait for its only replica, which has stopped. Otherwise all commits would hang for semi_sync_timeout. The
 * node of the primary switches semi-sync on again when the replica is back.
 */
async function releaseCommits(
  pair: Pair,
  session: Session,
  own: DatabaseState,
  [from]: Copy['primary'],
): Promise<void> {
  if (pair.settings.addresses.size > 2) return
  if (own.semiSync !== undefined) {
    const { sourceEnabled, replicaEnabled } = own.semiSync.names
    await execute(session, [`SET GLOBAL ${sourceEnabled}=OFF`], [`SET GLOBAL ${replicaEnabled}=OFF`])
  }
  await release(pair, from)
}

/**
 * Runs `load` while no scheduled event can write, because a copy brings the events of the primary along as enabled, and while the
 * server accepts rows of any size and each function of the primary. Afterwards the server is read-only for all.
 */
async function whileLoading<T>(pair: Pair, session: Session, own: DatabaseState, load: () => Promise<T>): Promise<T> {
  const [row] = await session.query(
    'SELECT @@GLOBAL.event_scheduler AS scheduler, @@GLOBAL.max_allowed_packet AS packet, @@GLOBAL.log_bin_trust_function_creators + 0 AS trust',
  )
  const isOn = row?.['scheduler'] === 'ON'
  if (isOn) await session.query('SET GLOBAL event_scheduler=OFF', [], 600_000)
  await session.query('SET GLOBAL max_allowed_packet=1073741824, GLOBAL log_bin_trust_function_creators=1')
  try {
    return await load()
  } finally {
    await execute(
      session,
      ['SET GLOBAL max_allowed_packet=?', Number(row?.['packet'])],
      ['SET GLOBAL log_bin_trust_function_creators=?', Number(row?.['trust'])],
      ...statementsFor(own.version).readOnly(true),
    )
    // Events run as soon as the server starts, before Tandem can close it to them.
    if (own.flavour === 'MySQL' && (await session.query(enabledEvents)).length > 0)
      await session.query('SET PERSIST super_read_only=ON')
    await stopEvents(pair, own, await readSchedule(session))
    if (isOn) await session.query('SET GLOBAL event_scheduler=ON')
  }
}

const enabledEvents = "SELECT 1 FROM information_schema.EVENTS WHERE STATUS = 'ENABLED' LIMIT 1"

async function measure(session: Session, version: string): Promise<{ about: number; state: string }> {
  const [size] = await session.query('SELECT SUM(DATA_LENGTH) AS bytes FROM information_schema.TABLES', [], 60_000)
  const [values] = await session.query(statementsFor(version).longValues[0])
  return { about: Number(size?.['bytes'] ?? 0), state: String(values?.['gtid_binlog_state'] ?? '') }
}

/** Of the tables that the snapshot of a dump does not cover. */
async function checksums(session: Session): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>()
  for (const { name } of await session.query(tablesWithoutTransactions, [], 600_000)) {
    const [row] = await session.query(`CHECKSUM TABLE ${name}`, [], 3_600_000)
    found.set(String(name), String(row?.['Checksum']))
  }
  return found
}

/** Deletes all databases except the system schemas. Loading the dump alone would keep databases that the primary does not have. */
async function dropAll(session: Session): Promise<void> {
  await session.query('SET SESSION sql_log_bin=0, foreign_key_checks=0') // a table may refer to one in another database
  for (const name of await listDatabases(session)) await session.query(`DROP DATABASE ${quotedName(name)}`, [], 600_000)
}

/**
 * Waits until this replica reaches the position that the primary had when the copy ended. It does not wait for the current
 * position, because a busy primary may always be ahead.
 */
async function catchUp(
  pair: Pair,
  session: Session,
  from: string,
  tell: (progress: Progress) => void,
): Promise<string | undefined> {
  const { position } = await withDatabaseOf(pair, from, readState)
  const limitMs = Math.max(pair.settings.drainTimeoutMs, 60_000)
  const untilMs = pair.host.clock.nowMs() + limitMs
  for (;;) {
    const { replica, flavour, applied } = await readState(session)
    if (replica?.receiver === 'running' && hasReached(flavour, applied, position)) return undefined
    const error = replica?.applierError || replica?.receiverError
    if (error) return `replication does not work: ${error}`
    if (pair.host.clock.nowMs() >= untilMs)
      return `this replica has not caught up within ${exactSeconds(limitMs)}; to see how far it is behind, type: tandem status`
    tell({ doing: 'catching up' })
    await pause(pair.host.clock, 200)
  }
}
