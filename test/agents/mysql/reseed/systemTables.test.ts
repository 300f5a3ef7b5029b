import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { keepingTables, tablesToKeep } from '../../../../src/agents/mysql/reseed/systemTables.ts'

const table = (name: string) => `DROP TABLE IF EXISTS \`${name}\`;
CREATE TABLE \`${name}\` (a INT);
LOCK TABLES \`${name}\` WRITE;
/*!40000 ALTER TABLE \`${name}\` DISABLE KEYS */;
INSERT INTO \`${name}\` VALUES ('\xff${'x'.repeat(900)}');
/*!40000 ALTER TABLE \`${name}\` ENABLE KEYS */;
UNLOCK TABLES;
`
const before = `--\nUSE \`app\`;\n${table('db')}USE \`mysql\`;\n`
const after = `${table('unlike')}USE \`zoo\`;\n${table('global_priv')}-- end`
const dump = Buffer.from(before + table('db') + table('global_priv') + after, 'latin1')

async function changed(size: number): Promise<string> {
  const parts = Array.from({ length: Math.ceil(dump.length / size) }, (_, at) =>
    dump.subarray(at * size, (at + 1) * size),
  )
  return (await buffer(keepingTables(Readable.from(parts), new Set(['db', 'global_priv'])))).toString('latin1')
}

test('only the kept tables of the database mysql are changed: they are never dropped, and the accounts never empty', async () => {
  const text = await changed(dump.length)
  expect([text.startsWith(before), text.endsWith(after)]).toEqual([true, true])
  const lines = text.slice(before.length, -after.length).replace(/ VALUES.*/g, '')
  expect(lines.split('\n').filter(line => !/^$|LOCK TABLES/.test(line))).toEqual([
    'CREATE TABLE IF NOT EXISTS `db` (a INT);',
    'SET autocommit=0; DELETE FROM `db`;',
    'INSERT INTO `db`',
    'COMMIT; SET autocommit=1;',
    'CREATE TABLE IF NOT EXISTS `global_priv` (a INT);',
    "UPDATE `global_priv` SET Priv=JSON_SET(Priv, '$.tandem_old', 1);",
    'REPLACE INTO `global_priv`',
    "DELETE FROM `global_priv` WHERE JSON_EXISTS(Priv, '$.tandem_old');",
  ])
})

test.each([1, 7, 64, 499, 1_000])('parts of %i bytes give the same', async size =>
  expect(await changed(size)).toBe(await changed(dump.length)),
)

test('a table that differs in a column, or that one server lacks, is not kept', async () => {
  const side = (...columns: string[]) => ({ node: '', variables: new Map(), select: async () => columns })
  const source = side('db/1/a', 'user/1/a', 'user/2/b', 'new/1/a')
  expect([...(await tablesToKeep({ source, own: side('db/1/a', 'user/1/a', 'old/1/a') }))]).toEqual(['db'])
})
