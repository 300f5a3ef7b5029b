/** Reads the last transactions in the binary log of MariaDB, and judges whether their row images are enough to take them back. */
import type { LogPosition } from '../server/databaseState.ts'
import type { Row, Session } from '../sql/session.ts'

export interface LogTail {
  readonly gtids: readonly string[]
  readonly end: number
  /** The number of columns of each changed table, by DATABASE.TABLE. */
  readonly columns: ReadonlyMap<string, number>
}

const mostEvents = 10_000
/** The manager reads the rows as text. */
const mostBytes = 2 ** 20
/** One group of commits waits for the replica, and holds up the next. A third is logged only after the first was confirmed. */
const mostGroups = 2

const ofRows = /^(Write|Update|Delete)_rows(_v1)?$/
const framing = ['Gtid', 'Annotate_rows', 'Table_map', 'Xid']

interface Event {
  readonly type: string
  readonly info: string
}

/** Returns the tail, or why it cannot be taken back. */
export async function readLogTail(session: Session, { file, offset }: LogPosition): Promise<LogTail | string> {
  const logs = await session.query('SHOW BINARY LOGS')
  const at = logs.findIndex(log => log['Log_name'] === file)
  if (at < 0) return `the binary log ${file} is gone`
  // Until its end, a server confirms the writes of privileged accounts.
  if (at === logs.length - 1) return 'the server has run on after them'
  if (Number(logs[at]!['File_size']) - offset > mostBytes) return 'they have more than 1 MiB'
  const rows = await session.query('SHOW BINLOG EVENTS IN ? FROM ? LIMIT ?', [file, offset, mostEvents])
  if (rows.length === mostEvents) return 'they have too many statements'
  const events = rows
    .map(row => ({ type: String(row['Event_type']), info: String(row['Info']) }))
    .filter(({ type }) => type !== 'Binlog_checkpoint')
  const why = whyNotPlain(events)
  if (why !== undefined) return why
  const columns = new Map<string, number>()
  for (const [name, changes] of changesIn(events)) {
    const count = await columnsOf(session, name, changes)
    if (typeof count === 'string') return `the table ${name} ${count}`
    columns.set(name, count)
  }
  const gtids = events.flatMap(({ type, info }) => (type === 'Gtid' ? /\d+-\d+-\d+/.exec(info)![0] : []))
  return { gtids, end: Number(rows.at(-1)!['End_log_pos']), columns }
}

function whyNotPlain(events: readonly Event[]): string | undefined {
  const odd = events.find(({ type }) => !ofRows.test(type) && !framing.includes(type))
  if (odd?.type === 'Rotate' || odd?.type === 'Stop') return 'the server has run on after them'
  if (odd !== undefined) return `they are not only changes of rows in InnoDB (the binary log has an event ${odd.type})`
  if (events.length === 0) return 'they were written after the crash'
  if (events[0]!.type !== 'Gtid' || events.at(-1)!.type !== 'Xid') return 'one was sent or logged only in part'
  const groups = events.flatMap(({ type, info }) => (type === 'Gtid' ? (/cid=\d+/.exec(info)?.[0] ?? info) : []))
  return new Set(groups).size > mostGroups ? 'some have not waited for the replica' : undefined
}

/** For each table, which of Write, Update and Delete has happened to its rows. */
function changesIn(events: readonly Event[]): ReadonlyMap<string, ReadonlySet<string>> {
  const names = new Map<string, string>()
  const changes = new Map<string, Set<string>>()
  for (const { type, info } of events) {
    const [, id = '', mapped = ''] = /^table_id: (\d+)(?: \((.*)\)$)?/s.exec(info) ?? []
    if (type === 'Table_map') names.set(id, mapped)
    const [change, name = ''] = [ofRows.exec(type)?.[1], names.get(id)]
    if (change !== undefined) changes.set(name, (changes.get(name) ?? new Set<string>()).add(change))
  }
  return changes
}

const where = 'WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?'
/** To find who refers to a table, the server opens all tables. */
const searchMs = 60_000

/** Returns the number of columns, or why the changes of that table cannot be taken back. */
async function columnsOf(session: Session, name: string, changes: ReadonlySet<string>): Promise<number | string> {
  const parts = name.split('.')
  if (parts.length !== 2) return 'has a dot in its name'
  const [table] = await session.query(`SELECT ENGINE, TABLE_TYPE FROM information_schema.TABLES ${where}`, parts)
  if (table?.['ENGINE'] !== 'InnoDB' || table['TABLE_TYPE'] !== 'BASE TABLE') return 'is no plain table of InnoDB'
  const firing = await session.query(
    "SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ? AND @@slave_run_triggers_for_rbr <> 'NO'",
    parts,
  )
  if (firing.length > 0) return 'has triggers, which slave_run_triggers_for_rbr would run again'
  // An insert is undone by a delete, which would also reach older rows that had no parent.
  const rules = await session.query(
    'SELECT UPDATE_RULE AS `Update`, DELETE_RULE AS `Delete`, DELETE_RULE AS `Write` FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE UNIQUE_CONSTRAINT_SCHEMA = ? AND REFERENCED_TABLE_NAME = ?',
    parts,
    searchMs,
  )
  const spreads = (rule: Row): boolean => [...changes].some(change => /^(CASCADE|SET)/.test(String(rule[change])))
  if (rules.some(spreads)) return 'can change other rows through a foreign key, and the binary log lacks those'
  return (await session.query(`SELECT 1 FROM information_schema.COLUMNS ${where}`, parts)).length
}

/**
 * Whether each row in the output of `mariadb-binlog --verbose` has all its columns. Each session can choose its own
 * binlog_row_image.
 */
export function hasWholeRows(text: string, { columns }: LogTail): boolean {
  const images: { readonly wanted: number | undefined; found: number }[] = []
  let wanted: number | undefined
  for (const line of text.split('\n')) {
    const [, database, table] = /^### (?:INSERT INTO|UPDATE|DELETE FROM) `(.*)`\.`(.*)`$/.exec(line) ?? []
    if (table !== undefined) wanted = columns.get(`${database}.${table}`)
    else if (/^### (SET|WHERE)/.test(line)) images.push({ wanted, found: 0 })
    else if (line.startsWith('###   @') && images.length > 0) images.at(-1)!.found += 1
  }
  return images.length > 0 && images.every(image => image.found === image.wanted)
}
