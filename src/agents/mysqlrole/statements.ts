/**
 * The SQL statements and client programs for each server: MariaDB 10.11 and later, MySQL 8.0.22 and later. `npm run test:mysql`
 * tests the statements for MariaDB. Those for MySQL follow its manual, but were never tested against a real server.
 */
export type Flavour = 'MariaDB' | 'MySQL'

/** A statement with the values for its question marks. */
export type Statement = readonly [text: string, ...values: readonly (string | number)[]]

export interface SourceAddress {
  readonly host: string
  readonly port: number
  readonly user: string
  readonly password: string
}

export interface Statements {
  /** Returns one row for each source; no row if the database is not a replica. */
  readonly replicaStatus: Statement
  readonly startReplica: Statement
  /** Starts only the thread that applies the relay log. */
  readonly startApplier: Statement
  /** Stops only the thread that fetches from the source. */
  readonly stopReceiver: Statement
  readonly stopReplica: Statement
  /** Removes the replication settings: the database is no longer a replica. Its data stay. */
  readonly removeSource: Statement
  /**
   * Makes the server a replica of `source`.
   * @param wasPrimary true: the transactions that this server wrote itself become part of its position as a replica.
   */
  replicateFrom(source: SourceAddress, wasPrimary: boolean): readonly Statement[]
  readOnly(on: boolean): readonly Statement[]
  /**
   * Removes replication settings, binary logs and GTIDs before `tandem mysql reseed` loads a copy. After that, only privileged
   * accounts can write.
   */
  readonly resetAll: readonly Statement[]
  /** Options of the dump program for a consistent copy of all databases with its GTID position, without locks. */
  readonly dumpOptions: readonly string[]
  /** Sent to the server before a dump is loaded, in the same session: keeps the loaded rows out of the binary log. */
  readonly disableBinlog: string
  /** After a dump was loaded: sets the GTID history of this server to `state`, so that it matches the server that was copied. */
  setHistory(state: string): readonly Statement[]
  readonly binlogs: Statement
  readonly semiSync: SemiSyncNames
  /** Names of client programs, the preferred one first. */
  readonly programs: {
    readonly client: readonly string[]
    readonly dump: readonly string[]
    readonly binlog: readonly string[]
  }
}

/** The names of the server variables for semi-synchronous replication. The last three are status variables, the others settings. */
export interface SemiSyncNames {
  readonly sourceEnabled: string
  readonly replicaEnabled: string
  readonly timeoutMs: string
  readonly waitPoint: string
  readonly waitNoReplica: string
  readonly sourceOn: string
  readonly clients: string
  readonly replicaOn: string
}

const dumpAll = [
  '--all-databases',
  '--single-transaction',
  '--flush-privileges',
  '--routines',
  '--events',
  '--triggers',
]

const mariadb: Statements = {
  replicaStatus: ['SHOW ALL SLAVES STATUS'],
  startReplica: ['START SLAVE'],
  startApplier: ['START SLAVE SQL_THREAD'],
  stopReceiver: ['STOP SLAVE IO_THREAD'],
  stopReplica: ['STOP SLAVE'],
  removeSource: ['RESET SLAVE ALL'],
  replicateFrom: ({ host, port, user, password }, wasPrimary) => [
    [
      `CHANGE MASTER TO MASTER_HOST=?, MASTER_PORT=?, MASTER_USER=?, MASTER_PASSWORD=?, MASTER_USE_GTID=slave_pos, MASTER_CONNECT_RETRY=1${wasPrimary ? ', MASTER_DEMOTE_TO_SLAVE=1' : ''}`,
      host,
      port,
      user,
      password,
    ],
  ],
  readOnly: on => [[`SET GLOBAL read_only=${on ? 'ON' : 'OFF'}`]],
  resetAll: [['STOP SLAVE'], ['RESET SLAVE ALL'], ['RESET MASTER'], ["SET GLOBAL gtid_slave_pos=''"]],
  dumpOptions: [...dumpAll, '--gtid', '--master-data=1'],
  disableBinlog: 'SET SESSION sql_log_bin=0;',
  setHistory: state => [['SET GLOBAL gtid_binlog_state=?', state]],
  binlogs: ['SHOW BINARY LOGS'],
  semiSync: {
    sourceEnabled: 'rpl_semi_sync_master_enabled',
    replicaEnabled: 'rpl_semi_sync_slave_enabled',
    timeoutMs: 'rpl_semi_sync_master_timeout',
    waitPoint: 'rpl_semi_sync_master_wait_point',
    waitNoReplica: 'rpl_semi_sync_master_wait_no_slave',
    sourceOn: 'Rpl_semi_sync_master_status',
    clients: 'Rpl_semi_sync_master_clients',
    replicaOn: 'Rpl_semi_sync_slave_status',
  },
  programs: {
    client: ['mariadb', 'mysql'],
    dump: ['mariadb-dump', 'mysqldump'],
    binlog: ['mariadb-binlog', 'mysqlbinlog'],
  },
}

const resetMysql = (resetLogs: string): readonly Statement[] => [
  ['SET GLOBAL super_read_only=OFF'],
  ['STOP REPLICA'],
  ['RESET REPLICA ALL'],
  [resetLogs],
]

/** The statements of MySQL 8.2 and later. They avoid the words MASTER and SLAVE, which MySQL 8.4 no longer accepts. */
const mysql: Statements = {
  replicaStatus: ['SHOW REPLICA STATUS'],
  startReplica: ['START REPLICA'],
  startApplier: ['START REPLICA SQL_THREAD'],
  stopReceiver: ['STOP REPLICA IO_THREAD'],
  stopReplica: ['STOP REPLICA'],
  removeSource: ['RESET REPLICA ALL'],
  replicateFrom: ({ host, port, user, password }) => [
    [
      'CHANGE REPLICATION SOURCE TO SOURCE_HOST=?, SOURCE_PORT=?, SOURCE_USER=?, SOURCE_PASSWORD=?, SOURCE_AUTO_POSITION=1, GET_SOURCE_PUBLIC_KEY=1, SOURCE_CONNECT_RETRY=1',
      host,
      port,
      user,
      password,
    ],
  ],
  // super_read_only=ON also sets read_only, and read_only=OFF also clears super_read_only.
  readOnly: on => [[on ? 'SET GLOBAL super_read_only=ON' : 'SET GLOBAL read_only=OFF']],
  resetAll: resetMysql('RESET BINARY LOGS AND GTIDS'),
  // With --set-gtid-purged, loading the dump also tells the server which transactions (GTIDs) the copy contains.
  dumpOptions: [...dumpAll, '--set-gtid-purged=ON'],
  disableBinlog: 'SET SESSION sql_log_bin=0;',
  setHistory: () => [],
  binlogs: ['SHOW BINARY LOGS'],
  semiSync: {
    sourceEnabled: 'rpl_semi_sync_source_enabled',
    replicaEnabled: 'rpl_semi_sync_replica_enabled',
    timeoutMs: 'rpl_semi_sync_source_timeout',
    waitPoint: 'rpl_semi_sync_source_wait_point',
    waitNoReplica: 'rpl_semi_sync_source_wait_no_replica',
    sourceOn: 'Rpl_semi_sync_source_status',
    clients: 'Rpl_semi_sync_source_clients',
    replicaOn: 'Rpl_semi_sync_replica_status',
  },
  programs: { client: ['mysql'], dump: ['mysqldump'], binlog: ['mysqlbinlog'] },
}

/** MySQL 8.0 and 8.1 use the same statements as 8.2, except that RESET MASTER deletes the binary logs. */
const mysql80: Statements = { ...mysql, resetAll: resetMysql('RESET MASTER') }

export const flavourOf = (version: string): Flavour => (/mariadb/i.test(version) ? 'MariaDB' : 'MySQL')

/** The statements for a server, chosen by the value of its variable `version`. */
export function statementsFor(version: string): Statements {
  if (flavourOf(version) === 'MariaDB') return mariadb
  const [major = 0, minor = 0] = numbersOf(version)
  return major === 8 && minor < 2 ? mysql80 : mysql
}

/** Why this version is not supported; undefined if it is. */
export function unsupported(version: string): string | undefined {
  const oldest = flavourOf(version) === 'MariaDB' ? [10, 11, 0] : [8, 0, 22]
  const found = numbersOf(version)
  const differs = oldest.findIndex((number, at) => (found[at] ?? 0) !== number)
  return differs >= 0 && (found[differs] ?? 0) < oldest[differs]!
    ? `version ${version} is too old; install ${flavourOf(version)} ${oldest.join('.')} or later`
    : undefined
}

const numbersOf = (version: string): number[] => (/^\d+(\.\d+)*/.exec(version)?.[0] ?? '').split('.').map(Number)
