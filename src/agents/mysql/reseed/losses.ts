/** What a new copy would destroy on this node, and the order that it therefore needs. Each way to copy asks this, and nothing else. */
import { dirname, join } from 'node:path'
import { printable } from '../../../common/untrustedText.ts'
import { listed } from '../../../common/words.ts'
import type { SavedTransactions } from '../pair/memory.ts'
import { executeSlowly, listDatabases, type Pair, withDatabaseOf } from '../pair/pair.ts'
import { needsRelayFiles } from '../pair/promotionRule.ts'
import { mysqlCommand } from '../server/adviceCommands.ts'
import { type DatabaseState, readState, short } from '../server/databaseState.ts'
import { keepBinaryLog, keepLog, keepRelayLog, runScript } from '../server/logFiles.ts'
import { formatGtids, type Gtids, includesAll, parseGtids, subtract, union } from '../sql/gtids.ts'
import type { Session } from '../sql/session.ts'
import type { Statement } from '../sql/statements.ts'
import { isOfUsers } from '../sql/tables.ts'
import { saveErrant } from '../upkeep/errant.ts'

export interface Consent {
  /** Continue even if transactions that exist only on this node are lost. */
  readonly acceptDataLoss: boolean
  /** The databases that may be deleted although the primary lacks them. */
  readonly dropDatabase?: readonly string[] | undefined
  /** The manager says that this copy is invalid. It may then have more than its GTIDs show. */
  readonly isInvalid?: boolean | undefined
}

/** What one server has. */
export interface Holdings {
  readonly node: string
  readonly state: DatabaseState
  /** Those with a table or a stored program. MariaDB takes each folder of its datadir for a database. */
  readonly databases: readonly string[]
  readonly isHalfMade: boolean
}

/**
 * A server has this table while it lacks parts of its data. The mark in the state folder ends with an order that promotes the
 * server, and no other node can read it.
 */
export const halfMadeTable = 'tandem_half_made'
export const markHalfMade: Statement = [`CREATE TABLE IF NOT EXISTS mysql.${halfMadeTable} (id INT PRIMARY KEY)`]
export const markWhole: Statement = [`DROP TABLE IF EXISTS mysql.${halfMadeTable}`]

/** DISTINCT would take `App` and `app` for one name. */
const withContent = `SELECT TABLE_SCHEMA AS name FROM (SELECT TABLE_SCHEMA FROM information_schema.TABLES
  UNION ALL SELECT ROUTINE_SCHEMA FROM information_schema.ROUTINES) AS t WHERE ${isOfUsers}`

export async function readHoldings(session: Session, node: string): Promise<Holdings> {
  const rows = await session.query(withContent, [], 3_600_000)
  const known = new Set(rows.map(({ name }) => String(name)))
  return {
    node,
    databases: (await listDatabases(session)).filter(name => known.has(name)),
    isHalfMade: (await session.query(`SHOW TABLES FROM mysql LIKE '${halfMadeTable}'`)).length > 0,
    state: await readState(session),
  }
}

/** After a copy by order, both servers of a pair have the same data, so no better copy is left to protect. */
export async function acceptSource(pair: Pair, source: Holdings): Promise<void> {
  if (!source.isHalfMade || pair.settings.addresses.size > 2) return
  await withDatabaseOf(pair, source.node, session =>
    executeSlowly(pair, session, ['SET SESSION sql_log_bin=0'], markWhole),
  )
}

/** The transactions that only this node has, applied or in its relay log. */
const onlyHere = ({ flavour, gtids, replica }: DatabaseState, source: DatabaseState): Gtids =>
  subtract(union(gtids, parseGtids(flavour, replica?.usesGtid ? replica.received : '')), source.gtids)

/** The file that has these transactions; undefined if they are not saved. */
function fileWith({ memory }: Pair, gtids: string): string | undefined {
  const { errant } = memory.memory()
  return errant !== undefined && 'file' in errant && errant.gtids === gtids ? errant.file : undefined
}

const names = (databases: readonly string[]): string => short(printable(listed(databases)))

/**
 * Why the copy `own` must not be replaced by one of `source`, with the order that allows it; undefined if it may.
 * @param saved the result of `saveOwn`. Without it, the transactions of an invalid copy count as saved, because the manager may not
 * have tried that yet.
 */
export function whyLost(
  pair: Pair,
  own: Holdings,
  source: Holdings,
  consent: Consent,
  saved?: Saved,
): string | undefined {
  const { acceptDataLoss, dropDatabase = [], isInvalid } = consent
  const lacked = own.databases.filter(name => source.isHalfMade || !source.databases.includes(name))
  const order = mysqlCommand(
    'reseed',
    pair.settings,
    '--accept-data-loss',
    ...lacked.flatMap(name => ['--drop-database', printable(name)]),
    ...['--reason', 'WHY'],
  )
  const refusal = (why: string): string => `${why}. To accept that, type on ${own.node}: ${order}`
  const ofOnlyCopy = `${own.node} may have the only real data, so save them first: a new copy deletes them`
  if (lacked.some(name => !dropDatabase.includes(name)))
    return refusal(
      source.isHalfMade
        ? `the copy on ${source.node} was never finished, so it may lack parts of ${names(lacked)}. ${ofOnlyCopy}`
        : `${source.node} lacks the data of ${names(lacked)}. ${ofOnlyCopy}`,
    )
  if (acceptDataLoss) return undefined
  const only = onlyHere(own.state, source.state)
  // A saved file would not have the rows that are older than the binary log.
  if (own.databases.length > 0 && own.state.gtids.size > 0 && includesAll(only, own.state.gtids))
    return refusal(`${source.node} has none of the transactions of ${own.node}. ${ofOnlyCopy}`)
  const lost = formatGtids(own.state.flavour, only)
  const isSaved = fileWith(pair, lost) !== undefined || (saved?.isWhole ?? isInvalid)
  return lost === '' || isSaved
    ? undefined
    : refusal(`the transactions ${lost} exist only on ${own.node} and would be lost`)
}

export function sayGivenUp(own: Holdings, source: Holdings, { isInvalid }: Consent): string {
  const only = formatGtids(own.state.flavour, onlyHere(own.state, source.state))
  const lacks = only === '' ? 'the primary has all its GTIDs' : `the primary lacks its transactions ${only}`
  const rest = isInvalid ? 'this copy is invalid, so its GTIDs do not show what the primary lacks' : lacks
  return `this order gives up the databases of ${own.node} (${short(own.databases.join(', ')) || 'none'}); ${rest}`
}

export interface Saved {
  /** All committed transactions that the primary lacks are in a file. */
  readonly isWhole: boolean
  readonly sentences: readonly string[]
}

/** Saves what the primary lacks, as far as that is possible. */
export async function saveOwn(
  pair: Pair,
  session: Session,
  own: DatabaseState,
  source: DatabaseState,
  { isInvalid }: Consent,
): Promise<Saved> {
  const { flavour, gtids, replica } = own
  const sentences: string[] = []
  const applied = subtract(gtids, source.gtids)
  let saved: SavedTransactions | undefined
  if (applied.size > 0) {
    const file = fileWith(pair, formatGtids(flavour, applied))
    saved = file === undefined ? await saveErrant(pair, session, own, applied) : { file }
    sentences.push('file' in saved ? `they are saved in ${saved.file}` : `they are NOT saved (${saved.unsaved})`)
  }
  // A MariaDB that has restarted does not tell what it has received.
  const mayHaveMore = replica !== undefined && needsRelayFiles(own, replica) && replica.received === ''
  if (mayHaveMore || subtract(onlyHere(own, source), gtids).size > 0)
    sentences.push(await keepRelayLog(pair, session, replica!))
  if (isInvalid) sentences.push(await keepBinaryLog(pair, session))
  return { isWhole: isInvalid === true && (saved === undefined || 'file' in saved), sentences }
}

const exchangePrefix = 'tandem-exchange-'

const binaryLogOf = async (session: Session): Promise<string> =>
  String((await session.query('SELECT @@log_bin_basename AS base'))[0]?.['base'])

/** The new copy lacks what was written while it was on its way. If the primary is lost before it has caught up, only this log has that. */
export async function keepLastWrites(pair: Pair, session: Session): Promise<void> {
  const base = await binaryLogOf(session)
  if ((await keepLog(pair, base, exchangePrefix)) === undefined)
    pair.host.note(
      `until the copy has caught up, the former binary log is kept as ${join(dirname(base), exchangePrefix)}*`,
    )
}

export async function removeLastWrites(pair: Pair, session: Session): Promise<void> {
  const files = join(dirname(await binaryLogOf(session)), exchangePrefix)
  const why = await runScript(pair, 'rm', `as_server sh -c 'rm -f -- "$1"*' sh "$1"`, [files])
  if (why !== undefined) pair.host.note(`delete the files ${files}*, which nothing needs any more (${why})`)
}
