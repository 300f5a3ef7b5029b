import { expect, test } from 'vitest'
import { parseGtids } from '../../../../src/agents/mysql/sql/gtids.ts'
import { changesNoRow, transactionsIn } from '../../../../src/agents/mysql/upkeep/errant.ts'

const logOf = (gtid: string, statement: string): string =>
  [
    `#261228  4:36:44 server id 2  end_log_pos 8152 CRC32 0xe7d699b9 \tGTID ${gtid} ddl`,
    '/*M!100001 SET @@session.server_id=2*//*!*/;',
    'SET TIMESTAMP=1798432604/*!*/;',
    statement,
    '/*!*/;',
  ].join('\n')

const read = (statement: string) =>
  transactionsIn(
    'MariaDB',
    `${logOf('0-1-9', 'DROP DATABASE a')}\n${logOf('0-2-10', statement)}`,
    parseGtids('MariaDB', '0-2-10'),
  )

test.each([
  ['FLUSH PRIVILEGES', true],
  ['CREATE DATABASE scratch', true],
  ['CREATE OR REPLACE TABLE t (id INT)', false],
  ['/*!40000 DROP TABLE t */', false],
  ['TRUNCATE t', false],
  ['### DELETE FROM `app`.`t`', false],
])('%s changes no row: %s', (statement, isHarmless) => expect(read(statement).map(changesNoRow)).toEqual([isHarmless]))

test('a password is not shown', () =>
  expect(read("CREATE USER me IDENTIFIED BY 'secret'")).toEqual([
    { gtid: '0-2-10', lines: ['CREATE USER me IDENTIFIED ...'] },
  ]))

test('the lines that end the output belong to no transaction', () => {
  const end = 'DELIMITER ;\n# End of log file\n/*!50003 SET COMPLETION_TYPE=@OLD_COMPLETION_TYPE*/;\n'
  const found = transactionsIn('MariaDB', `${logOf('0-2-10', 'FLUSH LOGS')}\n${end}`, parseGtids('MariaDB', '0-2-10'))
  expect(found).toEqual([{ gtid: '0-2-10', lines: ['FLUSH LOGS'] }])
})
