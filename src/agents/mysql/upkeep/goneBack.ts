/**
 * Notices a primary that has lost transactions, as when only its database is restored. It gives their GTIDs to new transactions, so
 * its replica skips those, and the positions of the two are soon equal again.
 */
import type { Mark } from '../pair/missingRows.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { formatGtids, hasReached, isWrittenBy, parseGtids, subtract } from '../sql/gtids.ts'
import type { Session } from '../sql/session.ts'

/** The position of the server when it began its present binary log, which each start does. Undefined: it does not tell. */
export async function readStartPosition(session: Session, { flavour }: DatabaseState): Promise<string | undefined> {
  const file = String((await session.query('SHOW BINARY LOGS')).at(-1)?.['Log_name'])
  if (flavour === 'MariaDB') {
    const [row] = await session.query('SELECT BINLOG_GTID_POS(?, 4) AS position', [file])
    return typeof row?.['position'] === 'string' ? row['position'] : undefined
  }
  const events = await session.query('SHOW BINLOG EVENTS IN ? LIMIT 2', [file])
  const previous = events.find(event => event['Event_type'] === 'Previous_gtids')
  // What a copy has brought along is in no binary log.
  const [row] = await session.query('SELECT @@GLOBAL.gtid_purged AS purged')
  return previous && `${previous['Info']},${row?.['purged']}`
}

/**
 * The transactions that a database has written itself and has lost since, if replication would not bring them back: a replica
 * skips events with its own server ID. Only MariaDB in strict mode takes them, and only with semi-sync.
 */
export function ownToSkip(state: DatabaseState, primary: DatabaseState, usesSemiSync: boolean): string | undefined {
  const { flavour, server, gtids, readOnly, values } = state
  if (!readOnly || (usesSemiSync && values.get('gtid_strict_mode') === 'ON')) return undefined
  const written = new Map([...subtract(primary.gtids, gtids)].filter(([name]) => isWrittenBy(flavour, name, server)))
  const text = formatGtids(flavour, written)
  return hasReached(flavour, formatGtids(flavour, gtids), text) ? undefined : text
}

/** @param primary the source of that replica */
export function markOf(primary: DatabaseState, { applied }: DatabaseState): Mark {
  const { flavour, server, position, startedAtS } = primary
  const own = [...parseGtids(flavour, applied)].filter(([name]) => isWrittenBy(flavour, name, server))
  return { server, startedAtS, position, applied: formatGtids(flavour, new Map(own)) }
}

/**
 * Whether the primary lacks, or has lacked, transactions of its own that the replica had at the mark.
 * @param atStart see `readStartPosition`; it shows a loss even if new transactions have made up for it since.
 */
export async function hasGoneBack(
  primary: DatabaseState,
  mark: Mark,
  atStart: () => Promise<string | undefined>,
): Promise<boolean> {
  const { flavour, position, readOnly, startedAtS } = primary
  const lacks = (at: string | undefined): boolean => at !== undefined && !hasReached(flavour, at, mark.applied)
  // MySQL sends a transaction before it lists it, so the replica of a writable primary can seem to be ahead.
  if (lacks(position) && (readOnly || !hasReached(flavour, position, mark.position))) return true
  return startedAtS !== mark.startedAtS && lacks(await atStart())
}
