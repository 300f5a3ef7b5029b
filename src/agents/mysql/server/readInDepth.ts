/** Reads the state of a database together with what takes queries of its own: filters that are no variables, and its readers. */
import { isDeepStrictEqual } from 'node:util'
import { DatabaseError, type Row, type Session } from '../sql/session.ts'
import { isAtLeast } from '../sql/statements.ts'
import { type DatabaseState, type Readers, readState } from './databaseState.ts'
import { unlessRefused } from './processList.ts'

type Values = readonly (readonly [string, string])[]

/** Runs `work` in a second session with the same server. */
export type InSecondSession = <T>(work: (session: Session) => Promise<T>) => Promise<T>

/** Throws a DatabaseError if the server fails. */
export async function readInDepth(session: Session, inSecondSession: InSecondSession): Promise<DatabaseState> {
  const state = await readState(session)
  const ofLog = state.values.has('binlog_do_db') ? [] : await logFilters(session, state, inSecondSession)
  const waiting = state.flavour === 'MySQL' && state.replica === undefined ? await globalFilters(session) : []
  return {
    ...state,
    values: new Map([...state.values, ...waiting, ...(typeof ofLog === 'string' ? [] : ofLog)]),
    unread: typeof ofLog === 'string' ? ofLog : undefined,
    readers: !state.readOnly && (state.semiSync?.clients ?? 0) > 0 ? await readersOf(session, state) : undefined,
  }
}

/** Returns undefined if the server refuses the query. */
export const ifAllowed = (session: Session, query: string): Promise<readonly Row[] | undefined> =>
  unlessRefused<readonly Row[] | undefined>(session.query(query), undefined)

export const logStatus = ({ flavour, version }: DatabaseState): string =>
  flavour === 'MySQL' && isAtLeast(version, [8, 2]) ? 'SHOW BINARY LOG STATUS' : 'SHOW MASTER STATUS'

/** The filters of the binary log by server, for one run of it. They change only with a restart. */
const knownFilters = new Map<string, { readonly startedAtS: number; readonly values: Values }>()

/**
 * Returns the filters of the binary log, or why they cannot be read. The statement hangs while the disk of that log is full. So it
 * is sent once, in a session of its own, and not again while an earlier one waits.
 */
async function logFilters(
  session: Session,
  state: DatabaseState,
  inSecondSession: InSecondSession,
): Promise<Values | string> {
  const { startedAtS, values } = state
  const key = ['hostname', 'socket'].map(name => values.get(name)).join(' ')
  const known = knownFilters.get(key)
  if (known !== undefined && known.startedAtS === startedAtS) return known.values
  const statement = logStatus(state)
  const waiting = `SELECT ID FROM information_schema.PROCESSLIST WHERE INFO = '${statement}' AND TIME > 1`
  if ((await ifAllowed(session, waiting))?.length) return `${statement} hangs`
  try {
    const [row = {}] = await inSecondSession(other => other.query(statement, [], 2_000))
    const found = ['Binlog_Do_DB', 'Binlog_Ignore_DB'].map(
      name => [name.toLowerCase(), String(row[name] ?? '')] as const,
    )
    if (startedAtS !== undefined) knownFilters.set(key, { startedAtS, values: found })
    return found
  } catch (error) {
    if (error instanceof DatabaseError) return error.kind === 'error' ? error.message : `${statement} hangs`
    throw error
  }
}

/** MySQL: the filters that a server will have when it becomes a replica. With performance_schema off, they show only then. */
async function globalFilters(session: Session): Promise<Values> {
  const query = 'SELECT FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_global_filters'
  const rows = (await ifAllowed(session, query)) ?? []
  return rows.map(row => [String(row['FILTER_NAME']).toLowerCase(), String(row['FILTER_RULE'])])
}

/** The lists come from several queries, between which a reader can come or go. So more than a lone replica must be seen twice. */
async function readersOf(session: Session, state: DatabaseState): Promise<Readers> {
  let readers = await listReaders(session, state, state.semiSync!.clients)
  for (let left = 3; left > 0 && (readers.hosts.length > 1 || readers.registered?.length !== 1); left--) {
    const status = await session.query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync%'")
    const row = status.find(one => String(one['Variable_name']).toLowerCase() === state.semiSync!.names.clients)
    const before = readers
    readers = await listReaders(session, state, Number(row?.['Value'] ?? before.clients))
    if (isDeepStrictEqual(readers, before)) break
  }
  return readers
}

async function listReaders(session: Session, { flavour }: DatabaseState, clients: number): Promise<Readers> {
  const dumps =
    "SELECT ID AS id, HOST AS host, STATE AS state FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%' ORDER BY ID"
  const rows = (await ifAllowed(session, dumps)) ?? []
  const replicas = await ifAllowed(session, flavour === 'MariaDB' ? 'SHOW SLAVE HOSTS' : 'SHOW REPLICAS')
  const replaced = flavour === 'MySQL' && rows.length > 1 ? await replacedThreads(session, rows) : []
  // After a replica has connected again, MySQL counts its former connection for a second or two, while that ends.
  const living = rows.filter(
    ({ id, state }) => !replaced.includes(Number(id)) && state !== 'Waiting to finalize termination',
  )
  return {
    hosts: living.map(row => String(row['host']).replace(/:\d+$/, '')),
    clients: clients - (rows.length - living.length),
    registered: replicas?.map(row => {
      const id = String(row['Server_id'] ?? row['Server_Id'])
      return { id, server: String(row['Replica_UUID'] ?? id).toLowerCase() }
    }),
  }
}

/**
 * MySQL: the threads whose replica has a newer one. If a replica connects twice in a second, the server can fail to end one, which
 * then stays until it has something to send. With performance_schema off, none is found.
 */
async function replacedThreads(session: Session, dumps: readonly Row[]): Promise<number[]> {
  const query = `SELECT PROCESSLIST_ID AS id, CAST(VARIABLE_VALUE AS CHAR) AS uuid
    FROM performance_schema.user_variables_by_thread JOIN performance_schema.threads USING (THREAD_ID)
    WHERE VARIABLE_NAME IN ('replica_uuid', 'slave_uuid')`
  const all = ((await ifAllowed(session, query)) ?? [])
    .map(row => ({ id: Number(row['id']), uuid: row['uuid'] }))
    .filter(({ id, uuid }) => uuid && dumps.some(dump => Number(dump['id']) === id))
  return all.filter(one => all.some(({ id, uuid }) => uuid === one.uuid && id > one.id)).map(({ id }) => id)
}
