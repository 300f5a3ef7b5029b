/** A MariaDB that has crashed takes its last commits back exactly, or changes nothing. A dump of its rows is the judge. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { readState } from '../../src/agents/mysql/server/databaseState.ts'
import { takeBackUnconfirmed } from '../../src/agents/mysql/upkeep/rejoin.ts'
import { pick, randomFor } from '../../src/forecast/hosts/random.ts'
import { seed } from '../seed.ts'
import type { Case } from './cases.ts'
import { type AgentNode, openAgentPair } from './pair.ts'
import type { Server } from './server.ts'

const schema = `CREATE DATABASE shop; USE shop
CREATE TABLE plain (id INT PRIMARY KEY AUTO_INCREMENT, n INT UNIQUE, text VARCHAR(300))
INSERT INTO plain SELECT seq, seq, REPEAT('é', 100) FROM seq_1_to_200
CREATE TABLE types (id INT PRIMARY KEY, f FLOAT, d DECIMAL(30,9), b LONGBLOB, j JSON, e ENUM('a','b'), s SET('a','b'), bits BIT(9), c CHAR(200) CHARSET utf8mb4, t TIME(3), y YEAR, u UUID, i INET6, changed TIMESTAMP(6) DEFAULT NOW(6) ON UPDATE NOW(6), hidden INT INVISIBLE DEFAULT 7)
INSERT INTO types SELECT seq, 1234567.1, -1.5, x'000a23232320205cff27', '[1]', 'a', 'a,b', 257, '😀', '-1:2:3.4', 2001, UUID(), '::1', NOW(6) FROM seq_1_to_3
CREATE TABLE keyless (n INT, f FLOAT); INSERT INTO keyless VALUES (1, 0.1), (1, 0.1), (2, NULL)
CREATE TABLE computed (id INT PRIMARY KEY, n INT, v INT AS (n + 1), s INT AS (n + 2) STORED, KEY (v)); INSERT INTO computed (id, n) VALUES (1, 1)
CREATE TABLE parted (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 3; INSERT INTO parted VALUES (1), (5)
CREATE TABLE parent (id INT PRIMARY KEY, n INT); INSERT INTO parent VALUES (1, 1), (2, 2)
CREATE TABLE child (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE); INSERT INTO child VALUES (1, 1), (2, 2)
CREATE TABLE owner (id INT PRIMARY KEY)
CREATE TABLE owned (id INT PRIMARY KEY, owner INT, FOREIGN KEY (owner) REFERENCES owner (id))
CREATE TABLE watched (id INT PRIMARY KEY, n INT); INSERT INTO watched VALUES (1, 1), (2, 2)
CREATE TABLE audit (id INT PRIMARY KEY AUTO_INCREMENT, n INT)
CREATE TRIGGER audits AFTER UPDATE ON watched FOR EACH ROW INSERT INTO audit (n) VALUES (NEW.n)
CREATE TABLE \`größe 1\` (id INT PRIMARY KEY)
CREATE TABLE places (id INT PRIMARY KEY, g POINT); INSERT INTO places VALUES (1, POINT(1,2))
CREATE TABLE versioned (id INT PRIMARY KEY) WITH SYSTEM VERSIONING
CREATE TABLE aria (id INT PRIMARY KEY) ENGINE=Aria`

const changes = [
  "INSERT INTO plain (text) VALUES ('a\\n###   @9=1'), (NULL)",
  'UPDATE plain SET n = n + 1 ORDER BY n DESC',
  'UPDATE plain SET id = id - 1, text = NULL ORDER BY id',
  'DELETE FROM plain WHERE id % 2 = 0',
  "REPLACE INTO plain VALUES (3, 5, 'two rows go')",
  "INSERT INTO plain VALUES (7, -7, '') ON DUPLICATE KEY UPDATE text = UUID()",
  "UPDATE types SET f = f * 2, d = NULL, b = REPEAT('x', 20000), e = 'b', c = '', hidden = 8",
  'DELETE FROM types LIMIT 1',
  'UPDATE keyless SET n = n + 1',
  'DELETE FROM keyless LIMIT 1',
  'UPDATE computed SET n = n + 1',
  'UPDATE parted SET id = id + 1',
  'INSERT IGNORE INTO owner VALUES (9); INSERT IGNORE INTO owned VALUES (9, 9)',
  'UPDATE parent SET n = n + 1',
  'UPDATE watched SET n = n + 1',
  "UPDATE plain, computed SET text = 'joined', computed.n = computed.n + 1",
  'INSERT IGNORE INTO `größe 1` VALUES (1)',
]

const insert = 'INSERT INTO keyless VALUES (5, 5)'

/** What happens before the crash, the reason, and what happens after the restart. */
const refused: readonly (readonly [string, RegExp, string?])[] = [
  ['DELETE FROM parent WHERE id = 1', /through a foreign key/],
  ['INSERT INTO parent VALUES (9, 9); INSERT INTO child VALUES (9, 9)', /through a foreign key/],
  ['CREATE TABLE later (id INT)', /not only changes of rows/],
  ['INSERT INTO aria VALUES (1)', /not only changes of rows/],
  ['INSERT INTO versioned VALUES (1)', /no plain table/],
  [`SET binlog_format = STATEMENT; ${insert}`, /not only changes of rows/],
  ['SET binlog_row_image = MINIMAL; DELETE FROM plain LIMIT 1', /columns/],
  ['SET binlog_row_image = NOBLOB; DELETE FROM types LIMIT 1', /columns/],
  [`XA START 'x'; ${insert}; XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'`, /not only changes of rows/],
  ["SET GLOBAL log_bin_compress = ON; UPDATE types SET b = REPEAT('z', 9000)", /not only changes of rows/],
  ["UPDATE types SET b = REPEAT('y', 600000)", /more than 1 MiB/],
  [`${insert}; ${insert}; ${insert}`, /have not waited/],
  [`${insert}; FLUSH BINARY LOGS`, /has run on/],
  ['UPDATE watched SET n = n + 1', /triggers/, 'SET GLOBAL slave_run_triggers_for_rbr = ENFORCE'],
  [insert, /after the crash/, insert],
  ['DO 1', /after the crash/, insert],
]

const statementsIn = (text: string): string[] => text.split(/; |\n/)

const contentOf = (server: Server) =>
  server.root(async session => {
    const tables: Record<string, unknown> = {}
    for (const row of await session.query('SHOW TABLES FROM shop')) {
      const name = `shop.\`${Object.values(row)[0]}\``
      const more = name.includes('types') ? ', hidden, CAST(f AS DOUBLE), HEX(b)' : ''
      tables[name] = (await session.query(`SELECT *${more} FROM ${name}`)).map(one => JSON.stringify(one)).sort()
    }
    return { tables, position: (await readState(session)).position }
  })

async function crashAfter({ server, pair }: AgentNode, statements: string, afterwards = 'DO 1') {
  await server.run('INSERT INTO shop.audit (n) VALUES (0)')
  const [{ committedTo, gtids }, before] = [await server.root(readState), await contentOf(server)]
  await server.run('USE shop', ...statementsIn(statements))
  await server.kill()
  await server.start()
  await server.run('USE shop', afterwards)
  const crashed = await contentOf(server)
  const why = await server.root(session => takeBackUnconfirmed(pair, session, committedTo!, gtids))
  return { why, before, crashed, after: await contentOf(server) }
}

const onShop = (name: string, work: (node: AgentNode) => Promise<void>): Case => ({
  name,
  only: /mariadb/,
  async run() {
    const { alpha, close } = await openAgentPair()
    try {
      await alpha.pair.memory.begin('replica')
      await alpha.server.run(...statementsIn(schema))
      await work(alpha)
    } finally {
      await close()
    }
  },
})

export const takeBack: readonly Case[] = [
  onShop('unconfirmed commits are taken back exactly, and the binary log is kept', async node => {
    const random = randomFor(seed, 'take back')
    const transaction = () => `BEGIN; ${[1, 2, 3].map(() => pick(random, changes)).join('; ')}; COMMIT`
    const all = [...changes, ...Array.from({ length: 12 }, () => `${transaction()}; ${transaction()}`)]
    for (const statements of all) {
      const { why, before, crashed, after } = await crashAfter(node, statements)
      assert.equal(why, undefined, `${statements}: ${why}`)
      assert.notDeepEqual(crashed.tables, before.tables, statements)
      assert.deepEqual(after, before, statements)
    }
    const kept = readdirSync(join(node.server.dir, 'data')).filter(name => /^tandem-.*-mysql-bin\.\d+$/.test(name))
    const names = kept.map(name => name.replace(/.*-mysql/, 'mysql'))
    assert.ok(names.length > all.length)
    assert.equal(new Set(names).size, names.length, 'two binary logs have had the same name')
    assert.ok(kept.some(name => readFileSync(join(node.server.dir, 'data', name)).includes('CREATE DATABASE shop')))
  }),
  onShop(
    'commits with geometry, which not each mariadb-binlog reads, are taken back exactly or not at all',
    async node => {
      const { why, before, crashed, after } = await crashAfter(node, 'UPDATE places SET g = POINT(3,4)')
      assert.deepEqual([after, node.pair.memory.memory().role], [why === undefined ? before : crashed, 'replica'])
    },
  ),
  onShop('no older row without a parent is deleted when the insert of that parent is taken back', async node => {
    await node.server.run('SET foreign_key_checks = 0', 'INSERT INTO shop.child VALUES (77, 77)')
    await crashAfter(node, 'INSERT INTO parent VALUES (77, 77)')
    assert.equal(await node.server.value('SELECT COUNT(*) FROM shop.child WHERE id = 77'), '1')
  }),
  onShop('commits that may be confirmed, or cannot be taken back exactly, stay as they are', async node => {
    for (const [statements, reason, afterwards] of refused) {
      const { why, crashed, after } = await crashAfter(node, statements, afterwards)
      assert.match(why ?? 'taken back', reason, `${statements}: ${why}`)
      assert.deepEqual(after, crashed, statements)
      assert.equal(node.pair.memory.memory().role, 'replica')
    }
  }),
]
