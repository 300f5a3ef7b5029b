/** States of databases for tests. Each test sets only what matters to it. */
import type { Sighting } from '../../../src/agents/mysql/pair/memory.ts'
import type { Situation } from '../../../src/agents/mysql/pair/promotionRule.ts'
import { type DatabaseState, stateOf } from '../../../src/agents/mysql/server/databaseState.ts'
import type { Row } from '../../../src/agents/mysql/sql/session.ts'

export interface Options {
  readonly id?: number
  readonly readOnly?: boolean
  /** gtid_binlog_state: the transactions in its own log. */
  readonly state?: string
  readonly at?: string
  readonly applied?: string
  readonly semiSync?: Readonly<Record<string, string>>
  readonly variables?: Readonly<Record<string, string>>
  /** A row of SHOW ALL SLAVES STATUS; left out: it is not a replica. */
  readonly replica?: Row
}

export const goodVariables: Readonly<Record<string, string>> = {
  version: '10.11.19-MariaDB-log',
  log_bin: 'ON',
  log_slave_updates: 'ON',
  binlog_format: 'ROW',
  gtid_strict_mode: 'ON',
  rpl_semi_sync_master_enabled: 'OFF',
  rpl_semi_sync_slave_enabled: 'ON',
}

export function mariadb({
  id = 1,
  readOnly = true,
  state = '',
  at,
  applied = '',
  ...more
}: Options = {}): DatabaseState {
  const variables = {
    ...goodVariables,
    server_id: String(id),
    read_only: readOnly ? 'ON' : 'OFF',
    gtid_binlog_state: state,
    gtid_binlog_pos: at ?? state,
    gtid_slave_pos: applied,
    rpl_semi_sync_master_enabled: more.semiSync?.['rpl_semi_sync_master_status'] ?? 'OFF',
    ...more.variables,
  }
  const rows = more.replica === undefined ? [] : [more.replica]
  return stateOf(new Map(Object.entries(variables)), rows, new Map(Object.entries(more.semiSync ?? {})))
}

/** A row of SHOW ALL SLAVES STATUS: a healthy replica of alpha. */
export const healthyRow: Row = {
  Master_Host: '10.0.0.1',
  Master_Port: 3306,
  Slave_IO_Running: 'Yes',
  Slave_SQL_Running: 'Yes',
  Slave_SQL_Running_State: 'Slave has read all relay log; waiting for more updates',
  Last_IO_Errno: 0,
  Last_SQL_Errno: 0,
  Using_Gtid: 'Slave_Pos',
  Gtid_IO_Pos: '0-1-50',
  Master_Log_File: 'mysql-bin.000001',
  Relay_Master_Log_File: 'mysql-bin.000001',
  Read_Master_Log_Pos: 400,
  Exec_Master_Log_Pos: 400,
  Seconds_Behind_Master: 0,
}

/** The same after its source has died. */
export const orphanRow: Row = {
  ...healthyRow,
  Slave_IO_Running: 'Connecting',
  Last_IO_Errno: 2003,
  Last_IO_Error: 'error connecting',
  Seconds_Behind_Master: null,
}

export const healthySighting: Sighting = {
  source: 'alpha',
  writer: '1',
  atMs: 1_000,
  lostAtMs: 3_000,
  lost: 'silent',
  inSync: true,
  receiving: true,
  lagMs: 0,
  has: '0-1-48',
}

/** Of beta, a replica of alpha, which does not answer. */
export function situation(changes: Partial<Situation> = {}): Situation {
  return {
    node: 'beta',
    own: mariadb({ id: 2, state: '0-1-50', applied: '0-1-50', replica: orphanRow }),
    others: new Map([['alpha', undefined]]),
    notRunning: new Set(),
    aliveUntilMs: new Map(),
    memory: { role: 'replica' },
    sighting: healthySighting,
    settings: {
      addresses: new Map([
        ['alpha', { host: '10.0.0.1', port: 3306 }],
        ['beta', { host: '10.0.0.2', port: 3306 }],
      ]),
      maxLagMs: 60_000,
      semiSync: true,
      semiSyncTimeoutMs: 10_000,
    },
    ...changes,
  }
}

interface MysqlOptions {
  readonly variables?: Readonly<Record<string, string>>
  readonly status?: Readonly<Record<string, string>>
  readonly row?: Row
}

/** A MySQL replica of alpha, which has died. */
export function mysqlReplica(executed: string, { variables, status = {}, row }: MysqlOptions = {}): DatabaseState {
  const all = { version: '8.4.2', server_uuid: 'b', read_only: 'ON', gtid_executed: executed, ...variables }
  const replica = {
    Source_Host: '10.0.0.1',
    Source_Port: 3306,
    Replica_IO_Running: 'Connecting',
    Replica_SQL_Running: 'Yes',
    Last_IO_Errno: 2003,
    Auto_Position: 1,
    ...row,
  }
  return stateOf(new Map(Object.entries(all)), [replica], new Map(Object.entries(status)))
}
