/**
 * Finds out whether a replica that had stopped went on behind the transaction at which it stood. The settings that make it skip
 * are used up at once, so no check sees them. But its own binary log shows what it has really applied.
 */

import type { ReplicaHalt } from '../pair/missingRows.ts'
import { type DatabaseState, readState, timeOf } from '../server/databaseState.ts'
import { ifAllowed, logStatus } from '../server/readInDepth.ts'
import {
  formatGtids,
  type Gtids,
  includesAll,
  isWrittenBy,
  numbersByDomain,
  parseGtids,
  subtract,
} from '../sql/gtids.ts'
import type { Row, Session } from '../sql/session.ts'
import { quotedText } from '../sql/statements.ts'

export const hasHalted = ({ replica }: DatabaseState): boolean =>
  replica !== undefined && (replica.applier === 'stopped' || (replica.receiver === 'stopped' && replica.idle))

/** Where a replica stands; undefined if it does not log what it applies. */
export async function readHalt(session: Session, state: DatabaseState): Promise<ReplicaHalt | undefined> {
  if ((state.values.get('log_replica_updates') ?? state.values.get('log_slave_updates')) !== 'ON') return undefined
  // In this order, each transaction that is not in `gtids` comes after the offset.
  const [row] = await session.query(logStatus(state), [], 2_000)
  const now = await readState(session)
  if (row === undefined) return undefined
  const gtids = formatGtids(now.flavour, now.gtids)
  return { file: String(row['File']), offset: Number(row['Position']), gtids, atS: timeOf(now) ?? 0 }
}

export const doneSince = ({ flavour, gtids }: DatabaseState, halt: ReplicaHalt): Gtids =>
  subtract(gtids, parseGtids(flavour, halt.gtids))

/** A skip comes first, so a few events are enough. */
const mostEvents = 500

/** The GTIDs of transactions that the replica has passed over since `halt`; undefined if it has applied them. */
export async function findSkipped(
  session: Session,
  state: DatabaseState,
  halt: ReplicaHalt,
): Promise<string | undefined> {
  // `tandem mysql forget` has taken transactions out of its history, and the binary log with them.
  if (!includesAll(state.gtids, parseGtids(state.flavour, halt.gtids))) return undefined
  const events = await eventsSince(session, halt)
  const skipped =
    state.flavour === 'MySQL'
      ? skippedByMysql(state, halt, events ?? [])
      : events && skippedByMariadb(state, halt, events)
  return skipped || undefined
}

async function eventsSince(session: Session, { file, offset }: ReplicaHalt): Promise<Row[] | undefined> {
  const logs = (await session.query('SHOW BINARY LOGS')).map(row => String(row['Log_name']))
  const events: Row[] = []
  for (const log of logs.slice(Math.max(0, logs.indexOf(file)))) {
    const place = `IN ${quotedText(log)}${log === file ? ` FROM ${offset}` : ''}`
    const more = await ifAllowed(session, `SHOW BINLOG EVENTS ${place} LIMIT ${mostEvents - events.length}`)
    if (more === undefined) return undefined
    events.push(...more)
    if (events.length === mostEvents) break
  }
  return events
}

const gtidsIn = (events: readonly Row[], pattern: RegExp): string[] =>
  events.flatMap(
    ({ Event_type, Info }) => (/^Gtid(_tagged)?/.test(String(Event_type)) && pattern.exec(String(Info))?.[1]) || [],
  )

/** MySQL skips by an empty transaction that the replica itself commits under a foreign GTID, or by gtid_purged. */
function skippedByMysql(state: DatabaseState, halt: ReplicaHalt, events: readonly Row[]): string {
  const own = events.filter(({ Server_id }) => String(Server_id) === state.values.get('server_id'))
  const unapplied = parseGtids('MySQL', [...gtidsIn(own, /'(.+)'/), state.values.get('gtid_purged')].join(','))
  const done = doneSince(state, halt)
  const both = subtract(done, subtract(done, unapplied))
  return formatGtids('MySQL', new Map([...both].filter(([name]) => !isWrittenBy('MySQL', name, state.server))))
}

/** MariaDB numbers the transactions of a domain one by one, and logs none that it skips. */
function skippedByMariadb(state: DatabaseState, halt: ReplicaHalt, events: readonly Row[]): string {
  const logged = gtidsIn(events, /GTID (\d+-\d+-\d+)/)
  const before = numbersByDomain(halt.gtids)
  return [...numbersByDomain(formatGtids('MariaDB', doneSince(state, halt)))]
    .flatMap(([domain, last]) => {
      const stood = before.get(domain)
      const first = logged.map(gtid => numbersByDomain(gtid).get(domain) ?? 0).find(number => number > (stood ?? 0))
      if (stood === undefined || last <= stood || first === stood + 1) return []
      return first === undefined && events.length === mostEvents
        ? []
        : `number ${stood + 1} of the GTID domain ${domain}`
    })
    .join(', ')
}
