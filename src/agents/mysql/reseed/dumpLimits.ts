/** What a dump does not carry, although it reports no error. */

import { listed } from '../../../common/words.ts'
import type { Session } from '../sql/session.ts'
import { type Flavour, quotedName, type Statement } from '../sql/statements.ts'
import { isOfUsers, nameFrom, table } from '../sql/tables.ts'

export const enabledEvents = "SELECT 1 AS name FROM information_schema.EVENTS WHERE STATUS = 'ENABLED' LIMIT 1"

const tablesVersionedById = `SELECT ${table} AS name FROM information_schema.COLUMNS
  WHERE GENERATION_EXPRESSION = 'ROW START' AND DATA_TYPE = 'bigint'`

const floatColumns = `SELECT ${nameFrom('TABLE_SCHEMA', 'TABLE_NAME', 'COLUMN_NAME')} AS name FROM information_schema.COLUMNS
  WHERE DATA_TYPE = 'float' AND EXTRA NOT LIKE '%GENERATED' AND ${isOfUsers} AND (TABLE_SCHEMA, TABLE_NAME) NOT IN
    (SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.VIEWS)`

/** The server prints a FLOAT with six digits, but stores about seven. */
const findRounded = (column: string): string =>
  `SELECT 1 AS name FROM ${column.replace(/\.`([^`]|``)*`$/, '')} WHERE ${column} <> CAST(CAST(${column} AS CHAR) AS FLOAT) LIMIT 1`

/** Returns the values of a query with one column, which is called `name`. */
export type Select = (query: string) => Promise<readonly string[]>

/** Why a dump cannot copy the history of all versioned tables; undefined if it can. */
export async function whyHistoryIsLost(node: string, select: Select): Promise<string | undefined> {
  const versioned = await select(tablesVersionedById)
  if (versioned.length === 0) return undefined
  return `a dump cannot copy the history of ${listed(versioned)} on ${node}, which goes by transaction ids. Use timestamps for its versions, or drop its versioning`
}

/** Why a dump would round numbers; undefined if it would not. It reads each table that has a FLOAT. */
export async function whyFloatsAreRounded(node: string, select: Select): Promise<string | undefined> {
  const columns = await select(floatColumns)
  for (const column of columns) {
    if ((await select(findRounded(column))).length > 0)
      return `the FLOAT column ${column} on ${node} has numbers that a dump rounds to six digits, as 1234567 to 1234570. Change its type to DOUBLE. Or accept rounded numbers in the copy with the option --round-floats; then give each table with a FLOAT a primary key of another type, or its replication can stop`
  }
  return undefined
}

/** What installs on the replica the plugins and functions of the primary. A dump copies the lists, but a server reads them only at its start. */
export async function toInstallExtensions(primary: Session, replica: Session, flavour: Flavour): Promise<Statement[]> {
  const statements: Statement[] = []
  /** The rows of `wanted` on the primary whose name is not in `present` on the replica. */
  async function lacking(wanted: string, present = wanted) {
    const names = new Set((await replica.query(present)).map(({ name }) => String(name).toLowerCase()))
    return (await primary.query(wanted)).filter(({ name }) => !names.has(String(name).toLowerCase()))
  }
  const loaded = 'SELECT PLUGIN_NAME AS name FROM information_schema.PLUGINS'
  const works = new Set((await primary.query(loaded)).map(({ name }) => String(name).toLowerCase()))
  // The plugins of semi-sync have two sets of names, which exclude each other. Either will do.
  const plugins = "SELECT name, dl FROM mysql.plugin WHERE name NOT LIKE 'rpl_semi_sync%'"
  for (const { name, dl } of await lacking(plugins, loaded)) {
    if (!works.has(String(name).toLowerCase())) continue // left over from an upgrade
    statements.push(
      ['DELETE FROM mysql.plugin WHERE name = ?', String(name)],
      [`INSTALL PLUGIN ${quotedName(String(name))} SONAME ?`, String(dl)],
    )
  }
  if (flavour === 'MySQL')
    for (const { name } of await lacking('SELECT component_urn AS name FROM mysql.component'))
      statements.push(['INSTALL COMPONENT ?', String(name)])
  for (const { name, ret, dl, type } of await lacking('SELECT name, ret, dl, type FROM mysql.func')) {
    const result = ['STRING', 'REAL', 'INT', '', 'DECIMAL'][Number(ret)]
    const kind = type === 'aggregate' ? 'AGGREGATE FUNCTION' : 'FUNCTION'
    statements.push([`CREATE ${kind} ${quotedName(String(name))} RETURNS ${result} SONAME ?`, String(dl)])
  }
  return statements
}
