/** The state that one database reports: version, read-only or not, transactions, replication and semi-sync. */
import { withoutSecrets } from '../../../common/secretText.ts'
import { monotonicClock, pause } from '../../../system/clock.ts'
import { type Gtids, parseGtids, union } from '../sql/gtids.ts'
import { riskyNames } from '../sql/riskySettings.ts'
import type { Row, Session } from '../sql/session.ts'
import {
  type Flavour,
  flavourOf,
  liftProtection,
  type SemiSyncNames,
  semiSyncNames,
  statementsFor,
} from '../sql/statements.ts'

export interface DatabaseState {
  readonly version: string
  readonly flavour: Flavour
  /** The server ID (MariaDB) or UUID (MySQL). It is part of the GTID of each transaction that this server wrote. */
  readonly server: string
  /** True if the server is read-only. Replication and privileged accounts can still write. */
  readonly readOnly: boolean
  /** Privileged accounts can write even if the server is read-only: see roles/closing.ts. */
  readonly letsPrivilegedWrite: boolean
  /** When the server process started, by its own clock. No two runs that `readState` has seen have the same value. */
  readonly startedAtS: number | undefined
  readonly uptimeS: number | undefined
  /** relay_log_recovery: at its start, the server gives up the transactions that it had received but not applied. */
  readonly dropsRelayLog: boolean
  /** Whether the server offers TLS. `generated`: with a certificate that MariaDB makes at each start. */
  readonly tls: 'none' | 'configured' | 'generated'
  /** MariaDB: the end of the last committed transaction in the binary log. Later ones are in `gtids`, but no client has seen them. */
  readonly committedTo: LogPosition | undefined
  /** The state of replication; undefined: the database is not a replica. */
  readonly replica: Replica | undefined
  /** How many statements have started and stopped replication threads since the start of the server. */
  readonly orders: { readonly starts: number; readonly stops: number } | undefined
  /** The number of servers from which the database replicates. This agent supports one. */
  readonly sources: number
  /** All committed transactions. */
  readonly gtids: Gtids
  /** The last transaction of each GTID domain in the binary log (MariaDB), or all transactions (MySQL). */
  readonly position: string
  /** The GTID position up to which this server has applied the transactions that it received as a replica. */
  readonly applied: string
  /** Only from the regular checks: what Tandem's account lacks there for a change of roles. */
  readonly lacksPrivileges?: readonly string[]
  /** Only from the regular checks of the own server: those of Tandem's accounts that may come from any host. */
  readonly openAccounts?: readonly string[]
  /** The state of semi-synchronous replication; undefined if its plugin is not installed. */
  readonly semiSync: SemiSync | undefined
  /** Settings of the server that prevent a change of roles, each with what to write in my.cnf. */
  readonly wrongSettings: readonly string[]
  /** The first of `wrongSettings` with which the server cannot replicate with GTIDs at all. */
  readonly cannotReplicate: string | undefined
  /** What to write in my.cnf to get semi-synchronous replication; undefined if the server has it. */
  readonly semiSyncAdvice: string | undefined
  /** The variables that were read, and the settings of its replication, by name in lower case. */
  readonly values: ReadonlyMap<string, string>
  /** Only from `readInDepth`: who reads the binary log of a primary with semi-sync. */
  readonly readers?: Readers | undefined
  /** Only from `readInDepth`: why the filters of the binary log are unknown. */
  readonly unread?: string | undefined
}

export interface Readers {
  /** The host of each connection that reads the binary log. */
  readonly hosts: readonly string[]
  /** How many of them use semi-sync. */
  readonly clients: number
  /** Those that have registered as replicas, with `server` as in `DatabaseState`. Undefined: the server does not tell. */
  readonly registered: readonly { readonly id: string; readonly server: string }[] | undefined
}

export interface LogPosition {
  readonly file: string
  readonly offset: number
}

/** The longest timeout that MySQL documents: 49 days. */
export const endlessMs = 2 ** 32 - 1

export interface SemiSync {
  readonly names: SemiSyncNames
  readonly sourceEnabled: boolean
  /** Semi-synchronous replication is active: each commit waits until a replica has received it. */
  readonly sourceOn: boolean
  /** The server does not end that wait by itself: see roles/commitWaits.ts. */
  readonly isEndless: boolean
  readonly clients: number
  /** How many commits the server has let go without an acknowledgement, while semi-sync was enabled. */
  readonly unacknowledged: number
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
  /** Only from `readWithAbort`: the applier has ended by itself this long ago, without an error number. */
  readonly abortedForMs?: number | undefined
  readonly usesGtid: boolean
  /** How far the replica has read the binary log of its source. */
  readonly readTo: LogPosition
  /** The file of the relay log that the applier has reached, without its folder. */
  readonly relayFile: string
  /** GTIDs of completely received transactions. */
  readonly received: string
  /** True if the replica has applied all that it has received, judging by positions in the binary log of the source. */
  readonly positionsEqual: boolean
  /**
   * The lag in seconds as the replica reports it; undefined while it is not connected. It can be 0 although transactions are
   * missing.
   */
  readonly behindS: number | undefined
  /** It applies each transaction only this long after its commit. */
  readonly delayS: number
  /** The pause between its attempts to connect. Tandem sets one second. */
  readonly retryS: number
  /** The file with which it checks the certificate of its source; empty if it does not. */
  readonly authority?: string
  /** MariaDB: the name of the connection. The statements of Tandem reach only the one without a name. */
  readonly connection: string
}

/** Variables that keep clients from writing although read_only is off. `tx_read_only` is the older name. */
const closingNames = ['offline_mode', 'transaction_read_only', 'tx_read_only']

export const closedBy = (values: ReadonlyMap<string, string>): readonly string[] =>
  closingNames.filter(
    name => isOn(values.get(name)) && !(name === 'tx_read_only' && values.has('transaction_read_only')),
  )

/** Whether new sessions begin with read-only transactions. */
export const isClosed = (values: ReadonlyMap<string, string>): boolean =>
  isOn(values.get('transaction_read_only') ?? values.get('tx_read_only'))

/** A replica of MariaDB that stops receiving first logs in to its source, and waits this many seconds for a dead one. 0 is no limit. */
export const goodbyeTimeout = 'rpl_semi_sync_slave_kill_conn_timeout'

const variableNames = [
  ...['version', 'server_id', 'server_uuid', 'read_only', 'super_read_only', 'relay_log_recovery', 'ssl_cert'],
  ...['log_bin', 'binlog_format', 'log_slave_updates', 'log_replica_updates', 'gtid_strict_mode', 'gtid_mode'],
  ...['gtid_binlog_pos', 'gtid_binlog_state', 'gtid_slave_pos', 'gtid_executed'],
  ...['rpl_semi_sync_master_enabled', 'rpl_semi_sync_slave_enabled'],
  ...['rpl_semi_sync_source_enabled', 'rpl_semi_sync_replica_enabled'],
  goodbyeTimeout,
  ...['datadir', 'init_slave', 'slave_parallel_threads'],
  ...['hostname', 'socket', 'bind_address', 'performance_schema', ...riskyNames, ...closingNames],
]

/** Asks a database for its state. Throws a DatabaseError if that fails. */
export async function readState(session: Session): Promise<DatabaseState> {
  const state = await queryState(session)
  if (state.uptimeS !== 0) return state
  // A restart shows only in `startedAtS`. Until that second is over, the next run of the server could get the same value.
  await pause(monotonicClock, 1_000)
  return queryState(session)
}

async function queryState(session: Session): Promise<DatabaseState> {
  const names = variableNames.map(name => `'${name}'`).join(', ')
  const variables = byName(await session.query(`SHOW GLOBAL VARIABLES WHERE Variable_name IN (${names})`))
  const { longValues, replicaStatus } = statementsFor(variables.get('version') ?? '')
  const [whole = {}] = await session.query(longValues[0])
  for (const [name, value] of Object.entries(whole)) if (value !== null) variables.set(name, String(value))
  const rows = await session.query(replicaStatus[0])
  const status = byName(await session.query(statusQuery))
  return stateOf(variables, rows, status, session.isEncrypted)
}

const counters = {
  starts: ['Com_replica_start', 'Com_start_slave', 'Com_start_all_slaves'],
  stops: ['Com_replica_stop', 'Com_stop_slave', 'Com_stop_all_slaves'],
}

const statusQuery = `SHOW GLOBAL STATUS WHERE Variable_name LIKE 'Rpl_semi_sync%' OR Variable_name LIKE 'Binlog_snapshot%'
  OR Variable_name IN ('${['Uptime', ...counters.starts, ...counters.stops].join("', '")}')`

function ordersOf(status: ReadonlyMap<string, string>): DatabaseState['orders'] {
  const sum = (names: readonly string[]): number =>
    names.reduce((total, name) => total + Number(status.get(name.toLowerCase()) ?? 0), 0)
  const isCounted = counters.stops.some(name => status.has(name.toLowerCase()))
  return isCounted ? { starts: sum(counters.starts), stops: sum(counters.stops) } : undefined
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
  offersTls = false,
): DatabaseState {
  const version = variables.get('version') ?? ''
  const flavour = flavourOf(version)
  const names = semiSyncNames(name => variables.has(name))
  const certificate = flavour === 'MariaDB' && !variables.get('ssl_cert') ? 'generated' : 'configured'
  const file = status.get('binlog_snapshot_file')
  const text = (name: string): string => (variables.get(name) ?? '').replace(/\s+/g, '')
  const wrongSettings = findWrongSettings(flavour, variables)
  const [row] = rows
  const own = flavour === 'MariaDB' ? [text('gtid_binlog_state'), text('gtid_slave_pos')] : [text('gtid_executed')]
  return {
    version,
    flavour,
    server: flavour === 'MariaDB' ? text('server_id') : text('server_uuid').toLowerCase(),
    readOnly: meansReadOnly(variables.get('read_only') ?? 'OFF'),
    letsPrivilegedWrite:
      flavour === 'MySQL'
        ? !meansReadOnly(variables.get('super_read_only') ?? 'ON')
        : variables.has('init_slave') &&
          !(isClosed(variables) && variables.get('init_slave')!.includes(liftProtection)),
    startedAtS: numberOf(variables.get('started_at')),
    uptimeS: numberOf(status.get('uptime')),
    dropsRelayLog: isOn(variables.get('relay_log_recovery')),
    tls: offersTls ? certificate : 'none',
    committedTo: file ? { file, offset: Number(status.get('binlog_snapshot_position')) } : undefined,
    replica: row === undefined ? undefined : replicaOf(flavour, row),
    orders: ordersOf(status),
    sources: rows.length,
    gtids: union(...own.map(one => parseGtids(flavour, one))),
    position: flavour === 'MariaDB' ? text('gtid_binlog_pos') : text('gtid_executed'),
    applied: flavour === 'MariaDB' ? text('gtid_slave_pos') : text('gtid_executed'),
    semiSync: semiSyncOf(names, variables, status),
    semiSyncAdvice: adviseSemiSync(names, variables),
    wrongSettings,
    values: new Map([...variables, ...channelSettings(row)]),
    cannotReplicate: wrongSettings.find(advice => /^(log_bin|gtid_mode) /.test(advice)),
  }
}

/** These take the place of variables with the same names, because a channel can have filters of its own. */
const channelSettings = (row: Row = {}): [string, string][] =>
  Object.entries(row)
    .filter(([name]) => /^(Replicate_|Skip_Counter$|Auto_Position$|Until_Condition$)/.test(name))
    .map(([name, value]) => [name.toLowerCase(), String(value ?? '')])

function semiSyncOf(
  names: SemiSyncNames,
  variables: ReadonlyMap<string, string>,
  status: ReadonlyMap<string, string>,
): SemiSync | undefined {
  if (!variables.has(names.sourceEnabled) || !variables.has(names.replicaEnabled)) return undefined
  return {
    names,
    sourceEnabled: isOn(variables.get(names.sourceEnabled)),
    // The status is read after the GTIDs. Had the wait begun in between, they could lack commits that did not wait.
    sourceOn: isOn(status.get(names.sourceOn)) && isOn(variables.get(names.sourceEnabled)),
    isEndless: Number(variables.get(names.timeoutMs)) === endlessMs,
    clients: Number(status.get(names.clients) ?? 0),
    unacknowledged: Number(status.get(names.unacknowledged) ?? 0),
    replicaEnabled: isOn(variables.get(names.replicaEnabled)),
    replicaOn: isOn(status.get(names.replicaOn)),
  }
}

const write = (...lines: readonly string[]): string => `write in my.cnf: ${lines.join(' and ')}`

function adviseSemiSync(names: SemiSyncNames, variables: ReadonlyMap<string, string>): string | undefined {
  const lines = [
    ...(variables.has(names.sourceEnabled) ? [] : ['plugin_load_add = semisync_source.so']),
    ...(variables.has(names.replicaEnabled)
      ? []
      : ['plugin_load_add = semisync_replica.so', 'rpl_semi_sync_replica_enabled = ON']),
  ]
  return lines.length === 0 ? undefined : `semi-sync is not installed; ${write(...lines)}`
}

function findWrongSettings(flavour: Flavour, variables: ReadonlyMap<string, string>): string[] {
  const updates = variables.has('log_replica_updates') ? 'log_replica_updates' : 'log_slave_updates'
  const format = variables.get('binlog_format')
  // MySQL does not start with gtid_mode alone.
  const [gtid, ...withGtid] =
    flavour === 'MariaDB' ? ['gtid_strict_mode'] : ['gtid_mode', 'enforce_gtid_consistency = ON']
  return [
    ...(isOn(variables.get('log_bin')) ? [] : [`log_bin is off; ${write('log_bin = mysql-bin')}`]),
    ...(isOn(variables.get(updates)) ? [] : [`${updates} is off; ${write(`${updates} = ON`)}`]),
    ...(format === undefined || format === 'ROW'
      ? []
      : [`binlog_format is ${format}; ${write('binlog_format = ROW')}`]),
    ...(isOn(variables.get(gtid)) ? [] : [`${gtid} is off; ${write(`${gtid} = ON`, ...withGtid)}`]),
    ...(meansReadOnly(variables.get('read_only') ?? 'OFF') ? [] : closedBy(variables)).map(
      name => `${name} is on, so clients cannot write; type in that database: SET GLOBAL ${name} = OFF`,
    ),
    ...(isOn(variables.get('relay_log_recovery'))
      ? [
          `relay_log_recovery is on, so this server cannot take over if it restarts after the primary has died; ${write('relay_log_recovery = OFF')}`,
        ]
      : []),
  ]
}

/** The settings of a server that the operator should change, each with what to write. */
export const adviceFor = ({ wrongSettings, semiSyncAdvice }: DatabaseState, wantsSemiSync: boolean): string[] => [
  ...wrongSettings,
  ...(wantsSemiSync && semiSyncAdvice !== undefined ? [semiSyncAdvice] : []),
]

/** The time by the clock of the server, in seconds. */
export const timeOf = ({ startedAtS, uptimeS = 0 }: DatabaseState): number | undefined =>
  startedAtS === undefined ? undefined : startedAtS + uptimeS

/** Judges a value of read_only. MariaDB 12 has more values than ON, such as NO_LOCK. */
export const meansReadOnly = (value: string): boolean => !/^(OFF|0)$/i.test(value)

const numberOf = (value: string | undefined): number | undefined => (value === undefined ? undefined : Number(value))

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
    receiverError: withoutSecrets(text('Last_IO_Error')),
    applierErrno: number('Last_SQL_Errno'),
    // The server quotes the statement that has failed, with its password.
    applierError: withoutSecrets(text('Last_SQL_Error')).replace(/\b(IDENTIFIED|SET PASSWORD)\b.*/is, '$1 ...'),
    usesGtid: usesGtid(flavour, row),
    readTo: {
      file: text('Master_Log_File', 'Source_Log_File'),
      offset: number('Read_Master_Log_Pos', 'Read_Source_Log_Pos'),
    },
    relayFile: text('Relay_Log_File'),
    received: text('Gtid_IO_Pos', 'Retrieved_Gtid_Set'),
    positionsEqual:
      text('Master_Log_File', 'Source_Log_File') === text('Relay_Master_Log_File', 'Relay_Source_Log_File') &&
      number('Read_Master_Log_Pos', 'Read_Source_Log_Pos') === number('Exec_Master_Log_Pos', 'Exec_Source_Log_Pos'),
    behindS: behind === null || behind === undefined ? undefined : Number(behind),
    delayS: number('SQL_Delay'),
    retryS: number('Connect_Retry'),
    authority:
      text('Master_SSL_Allowed', 'Source_SSL_Allowed') === 'Yes'
        ? text('Master_SSL_CA_File', 'Source_SSL_CA_File')
        : '',
    connection: text('Connection_name'),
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

/**
 * MySQL reports this if it was stopped while its relay log ended inside a transaction. It has rolled that transaction back, and no
 * client was told of it, because the replica never had all of it.
 */
const stoppedInsideTransaction = 1756

/** Somebody has started the workers of a closed MariaDB by hand. They go on when Tandem starts them. */
const inReadOnlyTransaction = 1792

export const hasApplierFailed = ({ applierErrno }: Replica): boolean =>
  ![0, stoppedInsideTransaction, inReadOnlyTransaction].includes(applierErrno)

export const abortText = 'its replication stopped by itself, without an error number'

/** Why replication cannot continue by itself; undefined if it can. A source that does not answer is not counted as a failure. */
export const replicationFailure = (replica: Replica): string | undefined =>
  reportedFailure(replica) ?? (replica.abortedForMs === undefined ? undefined : abortText)

/** As `replicationFailure`, but only what the server tells. */
export function reportedFailure(replica: Replica): string | undefined {
  if (hasApplierFailed(replica))
    return `its replication stopped at a transaction that failed (${replica.applierErrno}: ${short(replica.applierError)})`
  if (replica.receiver === 'stopped' && !temporaryErrors.has(replica.receiverErrno))
    return `its replication stopped (${replica.receiverErrno}: ${short(replica.receiverError)})`
  return undefined
}

/** An error of a server as one line. A long one ends after a whole sentence or word. */
export function short(text: string): string {
  const line = text.replace(/\s+/g, ' ').trim()
  if (line.length <= 240) return line
  const start = line.slice(0, 241)
  const end = start.lastIndexOf('. ')
  return end > 60 ? start.slice(0, end) : `${start.replace(/\s*\S*$/, '')} ...`
}
