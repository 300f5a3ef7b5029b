/** SQL about the tables of the users. */
import { systemSchemas } from './statements.ts'

/** SQL for the quoted name that these columns of information_schema make together. */
export const nameFrom = (...columns: readonly string[]): string =>
  `CONCAT_WS('.', ${columns.map(column => `CONCAT('\`', REPLACE(${column}, '\`', '\`\`'), '\`')`).join()})`

export const table = nameFrom('TABLE_SCHEMA', 'TABLE_NAME')
export const isOfUsers = `TABLE_SCHEMA NOT IN (${systemSchemas.map(name => `'${name}'`).join()})`

/**
 * Selects `name` and `engine` of the tables without transactions, such as those of MyISAM. A dump reads them as they are when it
 * gets to them, not as they were at its GTID.
 */
export const tablesWithoutTransactions = `SELECT ${table} AS name, ENGINE AS engine FROM information_schema.TABLES
  WHERE ENGINE IN ('MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE') AND ${isOfUsers}`

export const toConvert = (name: string): string => `ALTER TABLE ${name} ENGINE=InnoDB`
