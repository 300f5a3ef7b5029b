/** The SQL statements and client programs for each server: MariaDB 10.11 and later, MySQL 8.0.26 and later. */
import { escapeId, escape as escapeValue } from 'sql-escaper'
import type { DatabaseAddress, TlsFiles } from './session.ts'

export type Flavour = 'MariaDB' | 'MySQL'

/** A statement with the values for its question marks. */
export type Statement = readonly [text: string, ...values: readonly (string | number)[]]

export interface SourceAddress extends Pick<DatabaseAddress, 'host' | 'port' | 'user'> {
  readonly password: string
  /** Undefined: the source does not offer TLS. */
  readonly tls?: SourceTls | undefined
}

export interface SourceTls extends TlsFiles {
  /**
   * The client checks whose certificate it is: by its address, or with MariaDB 11.4 and later by the password of the account. Only
   * then does MariaDB refuse a server that offers no TLS.
   */
  readonly checksServer?: boolean
}

export const quotedName = (name: unknown): string => escapeId(String(name), true)

export const quotedText = (text: string): string => escapeValue(text)

export interface Statements {
  readonly flavour: Flavour
  /**
   * Returns one row with what SHOW cannot supply: complete GTID sets, which it cuts off after about 1024 characters, and the time at
   * which the server started.
   */
  readonly longValues: Statement
  /** Returns one row for each source; no row if the database is not a replica. */
  readonly replicaStatus: Statement
  readonly startReplica: Statement
  /** Starts only the thread that applies the relay log. */
  readonly startApplier: Statement
  /** Start and stop only the thread that fetches from the source. */
  readonly startReceiver: Statement
  readonly stopReceiver: Statement
  readonly stopReplica: Statement
  /** Makes a replica apply at once. MariaDB deletes its relay log with that, and MySQL does if it is not receiving. */
  readonly removeDelay: readonly Statement[]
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
  /** Options of the dump program for a consistent copy of all databases with its GTID position. */
  readonly dumpOptions: readonly string[]
  /** The dump begins with a global lock. While the lock waits for running statements, no client can write. */
  readonly dumpLocks: boolean
  /** Options of the client and the dump program for a connection with these files; undefined: one without TLS. */
  tlsOptions(tls: SourceTls | undefined): readonly string[]
  /** The longest password with which a replica can log in. */
  readonly mostPasswordBytes: number
  /** Frees a session from the server's time limit for statements. */
  readonly noTimeLimit: string
  /** After a copy: sets the GTID history of this server to `state`, so that it matches the server that was copied. */
  setHistory(state: string): readonly Statement[]
  readonly binlogs: Statement
  /** Names of client programs, the preferred one first. */
  readonly programs: {
    readonly client: readonly string[]
    readonly dump: readonly string[]
    readonly binlog: readonly string[]
  }
}

/** The names of the server variables for semi-synchronous replication. The last four are status variables, the others settings. */
export interface SemiSyncNames {
  readonly sourceEnabled: string
  readonly replicaEnabled: string
  readonly timeoutMs: string
  readonly waitPoint: string
  readonly waitNoReplica: string
  readonly sourceOn: string
  readonly clients: string
  readonly replicaOn: string
  readonly unacknowledged: string
}

/**
 * The names that a server knows. MariaDB and the older plugins of MySQL say master and slave, the newer plugins source and replica.
 * MySQL has one plugin for each side, so the two sides can differ.
 */
export function semiSyncNames(isKnown: (variable: string) => boolean): SemiSyncNames {
  const isOld = isKnown('rpl_semi_sync_master_enabled')
  const source = `rpl_semi_sync_${isOld ? 'master' : 'source'}`
  const replica = `rpl_semi_sync_${isKnown('rpl_semi_sync_slave_enabled') ? 'slave' : 'replica'}`
  return {
    sourceEnabled: `${source}_enabled`,
    replicaEnabled: `${replica}_enabled`,
    timeoutMs: `${source}_timeout`,
    waitPoint: `${source}_wait_point`,
    waitNoReplica: `${source}_wait_no_${isOld ? 'slave' : 'replica'}`,
    sourceOn: `${source}_status`,
    clients: `${source}_clients`,
    replicaOn: `${replica}_status`,
    unacknowledged: `${source}_no_tx`,
  }
}

/** Lets a session write to a MariaDB that is closed: see roles/closing.ts. */
export const liftProtection = 'SET SESSION TRANSACTION READ WRITE'

export const dumpHistory = '--dump-history'

export const dumpAll = [
  '--all-databases',
  '--single-transaction',
  '--flush-privileges',
  '--routines',
  '--events',
  '--triggers',
]

/** Within one statement, the clock and Uptime come from the same moment, so the difference is exact. */
const startedAt = (table: string): string =>
  `(SELECT UNIX_TIMESTAMP() - VARIABLE_VALUE FROM ${table} WHERE VARIABLE_NAME = 'Uptime') AS started_at`

const filesOf = ({ ca, cert, key }: TlsFiles = {}): (readonly [string, string])[] =>
  Object.entries({ ca, cert, key }).flatMap(([name, path]) => (path === undefined ? [] : [[name, path] as const]))

const fileOptions = (tls: TlsFiles): string[] => filesOf(tls).map(([name, path]) => `--ssl-${name}=${path}`)

/** The part of the statement that sets address, account and TLS. All of TLS is named: defaults differ, and MariaDB keeps former files. */
function changeSource(start: string, word: string, source: SourceAddress, more: readonly string[]): Statement {
  const { host, port, user, password, tls } = source
  const files = filesOf({ ca: tls?.ca ?? '', cert: tls?.cert ?? '', key: tls?.key ?? '' })
  const asked = ['HOST', 'PORT', 'USER', 'PASSWORD', ...files.map(([name]) => `SSL_${name.toUpperCase()}`)]
  const parts = [
    ...asked.map(name => `${word}_${name}=?`),
    `${word}_SSL=${tls === undefined ? 0 : 1}`,
    `${word}_SSL_VERIFY_SERVER_CERT=${tls?.checksServer ? 1 : 0}`,
    `${word}_CONNECT_RETRY=1`,
    ...more,
  ]
  return [`${start} TO ${parts.join(', ')}`, host, port, user, password, ...files.map(([, path]) => path)]
}

const mariadb: Statements = {
  flavour: 'MariaDB',
  longValues: [
    `SELECT @@GLOBAL.gtid_binlog_pos AS gtid_binlog_pos, @@GLOBAL.gtid_binlog_state AS gtid_binlog_state, @@GLOBAL.gtid_slave_pos AS gtid_slave_pos, ${startedAt('information_schema.GLOBAL_STATUS')}`,
  ],
  replicaStatus: ['SHOW ALL SLAVES STATUS'],
  startReplica: ['START SLAVE'],
  startApplier: ['START SLAVE SQL_THREAD'],
  startReceiver: ['START SLAVE IO_THREAD'],
  stopReceiver: ['STOP SLAVE IO_THREAD'],
  stopReplica: ['STOP SLAVE'],
  removeDelay: [['STOP SLAVE'], ['CHANGE MASTER TO MASTER_DELAY=0'], ['START SLAVE']],
  removeSource: ['RESET SLAVE ALL'],
  replicateFrom: (source, wasPrimary) => [
    changeSource('CHANGE MASTER', 'MASTER', source, [
      'MASTER_USE_GTID=slave_pos',
      ...(wasPrimary ? ['MASTER_DEMOTE_TO_SLAVE=1'] : []),
    ]),
  ],
  readOnly: on => [[`SET GLOBAL read_only=${on ? 'ON' : 'OFF'}`]],
  resetAll: [['STOP SLAVE'], ['RESET SLAVE ALL'], ['RESET MASTER'], ["SET GLOBAL gtid_slave_pos=''"]],
  dumpOptions: [...dumpAll, '--gtid', '--master-data=1', dumpHistory],
  dumpLocks: false,
  tlsOptions: tls =>
    tls === undefined
      ? ['--skip-ssl']
      : ['--ssl', `--${tls.checksServer ? '' : 'skip-'}ssl-verify-server-cert`, ...fileOptions(tls)],
  mostPasswordBytes: 96,
  noTimeLimit: 'SET SESSION max_statement_time=0',
  setHistory: state => [['SET GLOBAL gtid_binlog_state=?', state]],
  binlogs: ['SHOW BINARY LOGS'],
  programs: {
    client: ['mariadb', 'mysql'],
    dump: ['mariadb-dump', 'mysqldump'],
    binlog: ['mariadb-binlog', 'mysqlbinlog'],
  },
}

const noMysqlTimeLimit = 'SET SESSION max_execution_time=0'

const resetMysql = (resetLogs: string): readonly Statement[] => [
  ['SET GLOBAL super_read_only=OFF'],
  ['STOP REPLICA'],
  ['RESET REPLICA ALL'],
  [resetLogs],
]

/** The statements of MySQL 8.2 and later. They avoid the words MASTER and SLAVE, which MySQL 8.4 no longer accepts. */
const mysql: Statements = {
  flavour: 'MySQL',
  longValues: [`SELECT @@GLOBAL.gtid_executed AS gtid_executed, ${startedAt('performance_schema.global_status')}`],
  replicaStatus: ['SHOW REPLICA STATUS'],
  startReplica: ['START REPLICA'],
  startApplier: ['START REPLICA SQL_THREAD'],
  startReceiver: ['START REPLICA IO_THREAD'],
  stopReceiver: ['STOP REPLICA IO_THREAD'],
  stopReplica: ['STOP REPLICA'],
  removeDelay: [
    ['START REPLICA IO_THREAD'],
    ['STOP REPLICA SQL_THREAD'],
    ['CHANGE REPLICATION SOURCE TO SOURCE_DELAY=0'],
    ['START REPLICA SQL_THREAD'],
  ],
  removeSource: ['RESET REPLICA ALL'],
  // One attempt a second for a year. By default, MySQL 8.4 gives up after ten attempts.
  replicateFrom: source => [
    changeSource('CHANGE REPLICATION SOURCE', 'SOURCE', source, [
      'SOURCE_AUTO_POSITION=1',
      'GET_SOURCE_PUBLIC_KEY=1',
      'SOURCE_RETRY_COUNT=31536000',
    ]),
  ],
  // super_read_only=ON also sets read_only, and read_only=OFF also clears super_read_only.
  readOnly: on => [[on ? 'SET GLOBAL super_read_only=ON' : 'SET GLOBAL read_only=OFF']],
  resetAll: resetMysql('RESET BINARY LOGS AND GTIDS'),
  // With --set-gtid-purged, loading the dump also tells the server which transactions (GTIDs) the copy contains.
  // Early versions of mysqldump lack --init-command; with `loose` they ignore it.
  dumpOptions: [...dumpAll, '--set-gtid-purged=ON', `--loose-init-command=${noMysqlTimeLimit}`],
  dumpLocks: true,
  tlsOptions: tls =>
    tls === undefined
      ? ['--ssl-mode=DISABLED', '--get-server-public-key']
      : [`--ssl-mode=${tls.ca === undefined ? 'REQUIRED' : 'VERIFY_CA'}`, ...fileOptions(tls)],
  mostPasswordBytes: 32,
  noTimeLimit: noMysqlTimeLimit,
  setHistory: () => [],
  binlogs: ['SHOW BINARY LOGS'],
  programs: { client: ['mysql'], dump: ['mysqldump'], binlog: ['mysqlbinlog'] },
}

/** MySQL 8.0 and 8.1 use the same statements as 8.2, except that RESET MASTER deletes the binary logs. */
const mysql80: Statements = {
  ...mysql,
  resetAll: resetMysql('RESET MASTER'),
}

/** Before 8.0.32, the dump reads its GTIDs under the lock only with this option. Without the lock they may not match the data. */
const earlyMysql80: Statements = { ...mysql80, dumpOptions: [...mysql.dumpOptions, '--source-data=2'] }

/** The databases that each server has by itself. */
export const systemSchemas: readonly string[] = ['mysql', 'sys', 'information_schema', 'performance_schema']

export const flavourOf = (version: string): Flavour => (/mariadb/i.test(version) ? 'MariaDB' : 'MySQL')

/** The statements for a server, chosen by the value of its variable `version`. */
export function statementsFor(version: string): Statements {
  if (flavourOf(version) === 'MariaDB') return mariadb
  if (isAtLeast(version, [8, 2])) return mysql
  return isAtLeast(version, [8, 0, 32]) ? mysql80 : earlyMysql80
}

/** Why this version is not supported; undefined if it is. */
export function unsupported(version: string): string | undefined {
  const oldest = flavourOf(version) === 'MariaDB' ? [10, 11, 0] : [8, 0, 26]
  return isAtLeast(version, oldest)
    ? undefined
    : `version ${version} is too old; install ${flavourOf(version)} ${oldest.join('.')} or later`
}

export function isAtLeast(version: string, wanted: readonly number[]): boolean {
  const found = numbersOf(version)
  const differs = wanted.findIndex((number, at) => (found[at] ?? 0) !== number)
  return differs < 0 || (found[differs] ?? 0) > wanted[differs]!
}

const numbersOf = (version: string): number[] => (/^\d+(\.\d+)*/.exec(version)?.[0] ?? '').split('.').map(Number)
