/** Tables without transactions, such as those of MyISAM. A dump reads them as they are when it gets to them, not as they were at its GTID. */
import { systemSchemas } from './statements.ts'

/** Selects the quoted name of each as `name`, and its engine. */
export const tablesWithoutTransactions = `SELECT CONCAT('\`', REPLACE(TABLE_SCHEMA, '\`', '\`\`'), '\`.\`', REPLACE(TABLE_NAME, '\`', '\`\`'), '\`') AS name, ENGINE AS engine
  FROM information_schema.TABLES
  WHERE ENGINE IN ('MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE')
    AND TABLE_SCHEMA NOT IN (${systemSchemas.map(name => `'${name}'`).join()})`

export const toConvert = (table: string): string => `ALTER TABLE ${table} ENGINE=InnoDB`
