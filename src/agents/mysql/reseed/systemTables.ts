/**
 * A dump drops each table and creates it again. After a power loss in between, a server without one of its own tables would not start,
 * or know no account. So the dump is changed on its way: the tables of the database mysql stay, and only their rows are replaced.
 */
import type { Copying } from './way.ts'

/** A row for each column. The dump would create a trigger a second time. */
const columnsQuery = `SELECT CONCAT_WS('/', TABLE_NAME, ORDINAL_POSITION, COLUMN_NAME, COLUMN_TYPE, COLUMN_KEY) AS name
  FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = 'mysql' AND TABLE_NAME NOT IN
    (SELECT EVENT_OBJECT_TABLE FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'mysql')`

/** The tables that are alike on both servers. Only these can take the rows of the dump as they are. */
export async function tablesToKeep({ source, own }: Copying['sides']): Promise<ReadonlySet<string>> {
  const [theirs, ours] = [await source.select(columnsQuery), await own.select(columnsQuery)]
  const tableOf = (column: string): string => column.slice(0, column.indexOf('/'))
  const unlike = [...theirs.filter(one => !ours.includes(one)), ...ours.filter(one => !theirs.includes(one))].map(
    tableOf,
  )
  return new Set(ours.map(tableOf).filter(table => !unlike.includes(table)))
}

/** The beginnings of the lines that change. A row of data has no line break in it. */
const statement =
  /\n(?:USE `(.*)`;|(DROP TABLE IF EXISTS|CREATE TABLE|INSERT INTO|\/\*!40000 ALTER TABLE) `(\w+)`(;| (?:DIS|EN)ABLE KEYS \*\/;)?)/g
const longestStatement = 500

/** The accounts of MariaDB. That table has no transactions, so its old rows go only when the new ones are there. */
const accounts = 'global_priv'
const oldMark = "'$.tandem_old'"

/** Undefined: the statement stays. */
function inPlaceOf(verb: string, table: string, rest = ''): string | undefined {
  const name = `\`${table}\``
  if (verb.startsWith('DROP')) return ''
  if (verb.startsWith('CREATE')) return `CREATE TABLE IF NOT EXISTS ${name}`
  if (verb.startsWith('INSERT')) return table === accounts ? `REPLACE INTO ${name}` : undefined
  const isBeforeRows = rest.includes('DISABLE')
  if (table !== accounts) return isBeforeRows ? `SET autocommit=0; DELETE FROM ${name};` : 'COMMIT; SET autocommit=1;'
  return isBeforeRows
    ? `UPDATE ${name} SET Priv=JSON_SET(Priv, ${oldMark}, 1);`
    : `DELETE FROM ${name} WHERE JSON_EXISTS(Priv, ${oldMark});`
}

export async function* keepingTables(dump: AsyncIterable<Buffer>, tables: ReadonlySet<string>): AsyncGenerator<Buffer> {
  let database: string | undefined
  // Latin-1 keeps each byte.
  const changed = (text: string): Buffer =>
    Buffer.from(
      text.replace(statement, (whole, used?: string, verb = '', table = '', rest?: string) => {
        database = used ?? database
        const other = database === 'mysql' && tables.has(table) ? inPlaceOf(verb, table, rest) : undefined
        return other === undefined ? whole : `\n${other}`
      }),
      'latin1',
    )
  let held = ''
  for await (const part of dump) {
    const text = held + part.toString('latin1')
    const lastLine = text.lastIndexOf('\n')
    const end = lastLine >= 0 && text.length - lastLine < longestStatement ? lastLine : text.length
    held = text.slice(end)
    yield changed(text.slice(0, end))
  }
  yield changed(held)
}
