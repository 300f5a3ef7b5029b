/** Tables without transactions, such as those of MyISAM. A dump reads them as they are when it gets to them, not as they were at its GTID. */

/** Selects the quoted name of each as `name`, and its engine. */
export const tablesWithoutTransactions = `SELECT CONCAT('\`', REPLACE(TABLE_SCHEMA, '\`', '\`\`'), '\`.\`', REPLACE(TABLE_NAME, '\`', '\`\`'), '\`') AS name, ENGINE AS engine
  FROM information_schema.TABLES
  WHERE ENGINE IN ('MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE')
    AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`

export const toConvert = (table: string): string => `ALTER TABLE ${table} ENGINE=InnoDB`
