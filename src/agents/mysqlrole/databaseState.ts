/** The state that one database reports: version, read-only or not, transactions, replication and semi-sync. */
import { type Gtids, parseGtids, union } from './gtids.ts'
import type { Row, Session } from './session.ts'
import { type Flavour, flavourOf, type Statements, statementsFor } from './statements.ts'

export interface DatabaseState {
  readonly version: string
  readonly flavour: Flavour
  /** The server ID (MariaDB) or UUID (MySQL). It is part of the GTID of each transaction that this server wrote. */
  readonly server: string
  /** True if the server is read-only. Replication and privileged accounts can still write. */
  readonly readOnly: boolean
  /** The state of replication; undefined: the database is not a replica. */
  readonly replica: Replica | undefined
  /** The number of servers from which the database replicates. This agent supports one. */
  readonly sources: number
  /** All committed transactions. */
  readonly gtids: Gtids
  /** The last transaction of each GTID domain in the binary log (MariaDB), or all transactions (MySQL). */
  readonly position: string
  /** The GTID position up to which this server has applied the transactions that it received as a replica. */
  readonly applied: string
  /** The state of semi-synchronous replication; undefined if its plugin is not installed. */
  readonly semiSync: SemiSync | undefined
  /** Settings of the server that prevent a change of roles, each with what to write in my.cnf. */
  readonly wrongSettings: readonly string[]
}

export interface SemiSync {
  readonly sourceEnabled: boolean
  /** Semi-synchronous replication is active: each commit waits until a replica has received it. */
  readonly sourceOn: boolean
  readonly clients: number
  readonly replicaEnabled: boolean
  readonly replicaOn: boolean
}

export interface Replica {
  readonly sourceHost: string
  readonly sourcePort: number
  /** The state of the thread that fetches transactions from the source. `connecting` means that the source does not answer. */
  readonly receiver: 'running' | 'connecting' | 'stopped'
  /** The thread that applies the relay log. */
  readonly applier: 'running' | 'stopped'
  /** The server reports that all of the relay log is applied. */
  readonly idle: boolean
  /** The number of the last error of the thread that fetches transactions; 0 if there is none. */
  readonly receiverErrno: number
  readonly receiverError: string
  readonly applierErrno: number
  readonly applierError: string
  readonly usesGtid: boolean
  /** GTIDs of completely received transactions. */
  readonly received: string
  /** True if the replica has applied all that it has received, judging by positions in the binary log of the source. */
  readonly positionsEqual: boolean
  /**
   * The lag in seconds as the replica reports it; undefined while it is not connected. It can be 0 although transactions are
   * missing.
   */
  readonly behindS: number | undefined
}

const variableNames = [
  ...['version', 'server_id', 'server_uuid', 'read_only'],
  ...['log_bin', 'binlog_format', 'log_slave_updates', 'log_replica_updates', 'gtid_strict_mode', 'gtid_mode'],
  ...['gtid_binlog_pos', 'gtid_binlog_state', 'gtid_slave_pos', 'gtid_executed'],
  ...['rpl_semi_sync_master_enabled', 'rpl_semi_sync_slave_enabled'],
  ...['rpl_semi_sync_source_enabled', 'rpl_semi_sync_replica_enabled'],
]

/** Asks a database for its state. Throws a DatabaseError if that fails. */
export async function readState(session: Session): Promise<DatabaseState> {
  const names = variableNames.map(name => `'${name}'`).join(', ')
  const variables = byName(await session.query(`SHOW GLOBAL VARIABLES WHERE Variable_name IN (${names})`))
  const [replicaStatus] = statementsFor(variables.get('version') ?? '').replicaStatus
  const rows = await session.query(replicaStatus)
  const status = byName(await session.query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync%'"))
  return stateOf(variables, rows, status)
}

/**
 * Builds the state of a database from the results of its queries.
 * @param variables the system variables of the server, by name in lower case.
 * @param rows the result of SHOW REPLICA STATUS: one row for each source from which the database replicates.
 * @param status the status variables of the server, by name in lower case.
 */
export function stateOf(
  variables: ReadonlyMap<string, string>,
  rows: readonly Row[],
  status: ReadonlyMap<string, string>,
): DatabaseState {
  const version = variables.get('version') ?? ''
  const flavour = flavourOf(version)
  const statements = statementsFor(version)
  const text = (name: string): string => (variables.get(name) ?? '').replace(/\s+/g, '')
  const [row] = rows
  const own = flavour === 'MariaDB' ? [text('gtid_binlog_state'), text('gtid_slave_pos')] : [text('gtid_executed')]
  return {
    version,
    flavour,
    server: flavour === 'MariaDB' ? text('server_id') : text('server_uuid').toLowerCase(),
    readOnly: isOn(variables.get('read_only')),
    replica: row === undefined ? undefined : replicaOf(flavour, row),
    sources: rows.length,
    gtids: union(...own.map(one => parseGtids(flavour, one))),
    position: flavour === 'MariaDB' ? text('gtid_binlog_pos') : text('gtid_executed'),
    applied: flavour === 'MariaDB' ? text('gtid_slave_pos') : text('gtid_executed'),
    semiSync: semiSyncOf(statements, variables, status),
    wrongSettings: findWrongSettings(flavour, variables),
  }
}

function semiSyncOf(
  { semiSync }: Statements,
  variables: ReadonlyMap<string, string>,
  status: ReadonlyMap<string, string>,
): SemiSync | undefined {
  const enabled = variables.get(semiSync.sourceEnabled)
  if (enabled === undefined) return undefined
  return {
    sourceEnabled: isOn(enabled),
    sourceOn: isOn(status.get(semiSync.sourceOn.toLowerCase())),
    clients: Number(status.get(semiSync.clients.toLowerCase()) ?? 0),
    replicaEnabled: isOn(variables.get(semiSync.replicaEnabled)),
    replicaOn: isOn(status.get(semiSync.replicaOn.toLowerCase())),
  }
}

function findWrongSettings(flavour: Flavour, variables: ReadonlyMap<string, string>): string[] {
  const updates = variables.get('log_replica_updates') ?? variables.get('log_slave_updates')
  const format = variables.get('binlog_format')
  const gtid = flavour === 'MariaDB' ? 'gtid_strict_mode' : 'gtid_mode'
  return [
    ...(isOn(variables.get('log_bin')) ? [] : ['log_bin is off; write in my.cnf: log_bin = mysql-bin']),
    ...(isOn(updates) ? [] : ['log_slave_updates is off; write in my.cnf: log_slave_updates = ON']),
    ...(format === undefined || format === 'ROW'
      ? []
      : [`binlog_format is ${format}; write in my.cnf: binlog_format = ROW`]),
    ...(isOn(variables.get(gtid)) ? [] : [`${gtid} is off; write in my.cnf: ${gtid} = ON`]),
  ]
}

const isOn = (value: string | undefined): boolean => value !== undefined && /^(ON|1|YES)$/i.test(value)

const byName = (rows: readonly Row[]): Map<string, string> =>
  new Map(rows.map(row => [String(row['Variable_name']).toLowerCase(), String(row['Value'])]))

/** Parses a row of SHOW REPLICA STATUS, with the column names of MariaDB or MySQL. */
function replicaOf(flavour: Flavour, row: Row): Replica {
  const pick = (old: string, now: string): unknown => row[old] ?? row[now]
  const text = (old: string, now = old): string => String(pick(old, now) ?? '')
  const number = (old: string, now = old): number => Number(pick(old, now) ?? 0)
  const behind = pick('Seconds_Behind_Master', 'Seconds_Behind_Source')
  const state = text('Slave_SQL_Running_State', 'Replica_SQL_Running_State') || text('Slave_SQL_State')
  return {
    sourceHost: text('Master_Host', 'Source_Host'),
    sourcePort: number('Master_Port', 'Source_Port'),
    receiver: receiverOf(text('Slave_IO_Running', 'Replica_IO_Running')),
    applier: text('Slave_SQL_Running', 'Replica_SQL_Running') === 'Yes' ? 'running' : 'stopped',
    idle: /^(Slave|Replica) has read all relay log/.test(state),
    receiverErrno: number('Last_IO_Errno'),
    receiverError: text('Last_IO_Error'),
    applierErrno: number('Last_SQL_Errno'),
    applierError: text('Last_SQL_Error'),
    usesGtid: usesGtid(flavour, row),
    received: text('Gtid_IO_Pos', 'Retrieved_Gtid_Set'),
    positionsEqual:
      text('Master_Log_File', 'Source_Log_File') === text('Relay_Master_Log_File', 'Relay_Source_Log_File') &&
      number('Read_Master_Log_Pos', 'Read_Source_Log_Pos') === number('Exec_Master_Log_Pos', 'Exec_Source_Log_Pos'),
    behindS: behind === null || behind === undefined ? undefined : Number(behind),
  }
}

function receiverOf(word: string): Replica['receiver'] {
  if (word === 'Yes') return 'running'
  return word === 'Connecting' || word === 'Preparing' ? 'connecting' : 'stopped'
}

const usesGtid = (flavour: Flavour, row: Row): boolean =>
  flavour === 'MariaDB'
    ? /^(Slave_Pos|Current_Pos)$/i.test(String(row['Using_Gtid']))
    : Number(row['Auto_Position']) === 1

/**
 * Error numbers that a replica reports when its source is dead or unreachable. The replica then reconnects by itself. After any
 * other error, replication stays broken.
 */
const temporaryErrors = new Set([
  0, 1040, 1053, 1130, 1158, 1159, 1160, 1161, 1226, 1429, 2002, 2003, 2005, 2006, 2013, 2026, 2055,
])

/** Why replication cannot continue by itself; undefined if it can. A source that does not answer is not counted as a failure. */
export function replicationFailure(replica: Replica): string | undefined {
  if (replica.applierErrno !== 0)
    return `its replication stopped at a transaction that failed (${replica.applierErrno}: ${short(replica.applierError)})`
  if (replica.receiver === 'stopped' && !temporaryErrors.has(replica.receiverErrno))
    return `its replication stopped (${replica.receiverErrno}: ${short(replica.receiverError)})`
  return undefined
}

const short = (text: string): string => text.replace(/\s+/g, ' ').slice(0, 200)
