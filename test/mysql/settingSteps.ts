/** The steps that the tests of settings share. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { type DataReport, wholeProblem } from '../../src/agents/base/agent.ts'
import { type DatabaseState, readState } from '../../src/agents/mysql/server/databaseState.ts'
import { openDatabase } from '../../src/agents/mysql/sql/session.ts'
import { said } from '../agents/mysql/said.ts'
import { ensureOk, type TestPair, until, untilEqual, untilInSync } from './course.ts'
import type { AgentNode } from './pair.ts'
import { isMysql, product, programOf } from './products.ts'
import type { Server } from './server.ts'

export const stateOf = ({ server }: AgentNode): Promise<DatabaseState> => server.root(readState)

/** The statements that make a replica ignore these databases. */
export const ignoring = (databases: string): string[] => [
  'STOP SLAVE SQL_THREAD',
  isMysql()
    ? `CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (${databases})`
    : `SET GLOBAL replicate_ignore_db = '${databases}'`,
  'START SLAVE SQL_THREAD',
]

export async function crash(node: AgentNode): Promise<void> {
  await node.server.kill()
  node.stand = 'not-held'
}

export const newTables: readonly string[] = [
  'DROP TABLE IF EXISTS app.t, app.fresh, other.t, other.fresh',
  'CREATE TABLE app.t (id INT PRIMARY KEY, text VARCHAR(60))',
  'CREATE TABLE other.t LIKE app.t',
  "INSERT INTO app.t VALUES (0, 'first')",
  "INSERT INTO other.t VALUES (0, 'first')",
]

/** The other cure for missing rows, which is much faster here: makes the data equal, and types the commands that say so. */
export async function restoreByHand(pair: TestPair): Promise<void> {
  await pair.primary.server.run(...newTables)
  for (const node of [pair.primary, pair.replica]) {
    const steps = (await node.tend()).problems.flatMap(one => wholeProblem(one).commands ?? [])
    for (const { command, on } of steps)
      if (on === node.name && command?.startsWith('rm ')) execFileSync('sh', ['-c', command])
  }
}

export async function restart(pair: TestPair, node: AgentNode, options: readonly string[] = []): Promise<void> {
  // After a crash, only the binary log tells that the last transaction was committed. Without that log the server refuses to start.
  if (options.includes('--skip_log_bin')) await node.server.run('FLUSH LOCAL ENGINE LOGS')
  await node.server.kill()
  await node.server.startUnlisted(options)
  // MariaDB then has no GTIDs, and seems to be behind its replica.
  if (options.includes('--skip_log_bin') && !isMysql()) await node.accept('a test')
  if (node === pair.primary) ensureOk(await node.start(), 'the start after a restart')
  else await node.tend()
}

/** What both nodes say, after each has had the chance to act. The replica comes last. */
export async function reports({ primary, replica }: TestPair): Promise<DataReport[]> {
  await primary.tend()
  return [await primary.tend(), await replica.tend()]
}

export const problemsIn = (report: DataReport): string => said(report).join('\n')

/** Waits until commits wait for the replica, or until it is clear that they will not. */
export const untilSettled = (pair: TestPair): Promise<unknown> =>
  until('replication', async () => {
    await reports(pair)
    const [primary, { replica, semiSync }] = [await stateOf(pair.primary), await stateOf(pair.replica)]
    if (replica?.applier === 'stopped' || replica?.receiver === 'stopped')
      return replica.applierErrno + replica.receiverErrno > 0
    if (replica?.receiver !== 'running') return false
    return semiSync?.replicaOn && primary.semiSync?.sourceOn && primary.semiSync.clients > 0
  })

/** Writes as a client. When this returns, all is confirmed. */
export async function write({ host, port }: Server, first: readonly string[] = []): Promise<void> {
  const session = await openDatabase({ host, port, user: 'clerk', password: 'clerk-secret' }, 90_000)
  const inserts = Array.from({ length: 20 }, (_, at) => `INSERT INTO t VALUES (${at + 1}, UUID())`)
  const rest = ['UPDATE t SET text = UUID() WHERE id IN (0, 2)', 'DELETE FROM t WHERE id = 3']
  const table = ['CREATE TABLE fresh (id INT PRIMARY KEY)', 'INSERT INTO fresh VALUES (1)']
  try {
    for (const statement of ['USE app', ...first, ...inserts, ...rest, ...table]) await session.query(statement)
  } finally {
    session.close()
  }
}

export const rowsOn = ({ server }: AgentNode): Promise<string[]> =>
  server.root(async session => {
    const fresh = await session.query('SELECT id FROM app.fresh').catch(() => [])
    return [...(await session.query('SELECT * FROM app.t ORDER BY id')), ...fresh].map(row => JSON.stringify(row))
  })

/** Waits until the replica has dealt with all that it has received. */
export const untilDrained = ({ replica }: TestPair): Promise<unknown> =>
  until('the applier', async () => {
    const { applier, receiver, idle } = (await stateOf(replica)).replica!
    return applier === 'stopped' || receiver === 'stopped' || idle
  })

/** Types the commands for a database that the replica's node advises. */
export async function typeCures(pair: TestPair, others: readonly Server[] = []): Promise<void> {
  const steps = (await pair.replica.tend()).problems.flatMap(one => wholeProblem(one).commands ?? [])
  const client = isMysql() ? 'mysql' : 'mariadb'
  for (const { command, on } of steps) {
    if (!command?.startsWith(`${client} `)) continue
    const { socket } = [pair.primary.server, pair.replica.server].find(({ name }) => name === on) ?? others[0]!
    const asRoot = `${client}() { command '${programOf(product(), client)}' --no-defaults ${isMysql() ? '' : '--skip-ssl'} -uroot -S '${socket}' "$@"; }`
    execFileSync('sh', ['-c', `${asRoot}; ${command.replace(' -u tandem -p ', ' -u tandem -ptandem-secret ')}`], {
      stdio: 'pipe',
    })
  }
}

export async function rebuild(pair: TestPair): Promise<void> {
  const result = await pair.replica.reseed()
  assert.ok('from' in result, JSON.stringify(result))
}

/** The pair must be whole again: equal rows, no problem, and a promise on both nodes. Then the rows of the test are removed. */
export async function tidy(pair: TestPair): Promise<void> {
  await untilInSync(pair)
  await untilEqual(pair)
  for (const report of await reports(pair)) {
    assert.equal(problemsIn(report), '')
    assert.match(report.ifDies ?? report.lacking ?? '', /has every transaction that was acknowledged$/)
  }
  assert.deepEqual(await rowsOn(pair.replica), await rowsOn(pair.primary))
  await pair.primary.server.run(...newTables)
  await untilEqual(pair)
  await reports(pair)
}
