/** Copies all databases of the primary into the server of this node, with the dump program and the client. */
import type { ChildProcess } from 'node:child_process'
import { pause } from '../../../system/clock.ts'
import { findProgram, fixedEnvironment, startProcess } from '../../../system/program.ts'
import { whyNotAsRoot } from '../../../system/rootPrograms.ts'
import { type Pair, withDatabaseOf, withOwn } from '../pair/pair.ts'
import { accountOptions, clientMissing, loadOptions, passwordEnvironment } from '../server/clientPrograms.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { lacksOf, lacksText, toGrantAll } from '../server/privileges.ts'
import type { Session } from '../sql/session.ts'
import { dumpHistory, statementsFor } from '../sql/statements.ts'

interface Command {
  readonly file: string
  readonly args: readonly string[]
}

export interface Copy {
  /** The node of the primary, and the state of its database. */
  readonly primary: readonly [string, DatabaseState]
  readonly dump: Command
  readonly client: Command
  readonly env: Readonly<Record<string, string>>
}

export function prepareCopy(
  { settings }: Pair,
  own: DatabaseState,
  primary: Copy['primary'],
  skipHistory: boolean,
): Copy | { readonly why: string } {
  const [from, source] = primary
  const { programs, dumpOptions } = statementsFor(source.version)
  const [dump, client] = [programs.dump, programs.client].map(names => names.map(findProgram).find(Boolean))
  if (dump === undefined || client === undefined)
    return { why: clientMissing((dump ? programs.client : programs.dump)[0]!) }
  const unsafe = whyNotAsRoot(dump) ?? whyNotAsRoot(client)
  if (unsafe !== undefined) return { why: unsafe }
  const options = dumpOptions.filter(option => !(skipHistory && option === dumpHistory))
  return {
    primary,
    dump: { file: dump, args: [...accountOptions(settings, source, settings.addresses.get(from)!), ...options] },
    client: { file: client, args: loadOptions(settings, own) },
    env: fixedEnvironment(passwordEnvironment(settings)),
  }
}

/** Without these on the primary, the dump leaves out databases or triggers, and reports no error. */
const toRead = ['SELECT', 'SHOW VIEW', 'TRIGGER', 'EVENT']
const toLoad = [
  'CREATE',
  'DROP',
  'ALTER',
  'INSERT',
  'LOCK TABLES',
  'RELOAD',
  'CREATE VIEW',
  'CREATE ROUTINE',
  ...toRead,
]

/** Names the privileges that the copy needs and that no trial can show; undefined if the account has them on both servers. */
export async function findMissingPrivileges(pair: Pair, from: string): Promise<string | undefined> {
  const lacking = (node: string, needed: readonly string[]) => async (session: Session) => {
    const missing = await lacksOf(session, needed)
    return missing.length === 0 ? undefined : `${lacksText(pair.settings.user, node, missing)}: ${toGrantAll}`
  }
  return (await withDatabaseOf(pair, from, lacking(from, toRead))) ?? withOwn(pair, lacking(pair.node, toLoad))
}

/** The loaded rows stay out of the binary log. Strict mode would refuse old tables that work on the primary. */
const beforeLoad = (version: string): string =>
  `SET SESSION sql_log_bin=0, innodb_strict_mode=0; ${statementsFor(version).noTimeLimit};`

/**
 * Runs both programs as the copy will, except that the dump selects no rows and nothing is loaded. That proves the logins,
 * and that each table and view can be read. Returns why it failed, or undefined.
 */
export async function tryCopy({ dump, client, env, primary: [from, { version }] }: Copy): Promise<string | undefined> {
  const run = ({ file, args }: Command, more: string): Promise<string | undefined> =>
    endOf(startProcess(file, [...args, more], { env, cwd: '/', stdio: ['ignore', 'ignore', 'pipe'] }))
  const clientError = await run(client, `--execute=${beforeLoad(version)}`)
  if (clientError !== undefined) return `${client.file} could not load a copy: ${clientError}`
  const dumpError = await run(dump, '--where=0')
  return dumpError && `${dump.file} cannot copy the databases of ${from}: ${dumpError}`
}

/**
 * Waits until the lock with which the dump begins would be granted at once. Returns what is in the way if that takes longer than
 * `withinMs`.
 */
export async function untilUnblocked(
  pair: Pair,
  { primary: [from, { version }] }: Copy,
  withinMs: number,
  tell: (doing: string) => void,
): Promise<string | undefined> {
  if (!statementsFor(version).dumpLocks) return undefined
  const untilMs = pair.host.clock.nowMs() + withinMs
  for (;;) {
    const blocker = await withDatabaseOf(pair, from, session => findBlocker(pair, session))
    if (blocker === undefined) return undefined
    if (pair.host.clock.nowMs() >= untilMs)
      return `the copy begins with a short lock, and all writes on ${from} would wait for ${blocker}: type this command again when that has ended`
    tell(`waiting for ${blocker} on ${from}`)
  }
}

const runningStatements = `SELECT ID AS id, USER AS user, TIME AS seconds FROM information_schema.PROCESSLIST
  WHERE ID <> CONNECTION_ID() AND COMMAND IN ('Query', 'Execute', 'Connect') AND INFO IS NOT NULL AND USER <> 'system user'
  ORDER BY TIME DESC`

/** Names a long statement, or a table that a session has locked. Looks twice, because a statement that has just begun may be long. */
async function findBlocker(pair: Pair, session: Session): Promise<string | undefined> {
  const look = async () => ({
    statements: await session.query(runningStatements),
    tables: (await session.query('SHOW OPEN TABLES WHERE In_use > 0')).map(row => `${row['Database']}.${row['Table']}`),
  })
  const before = await look()
  if (before.statements.length === 0 && before.tables.length === 0) return undefined
  await pause(pair.host.clock, 1_000)
  const { statements, tables } = await look()
  const long = statements.find(
    ({ id, seconds }) => Number(seconds) >= 1 && before.statements.some(one => one['id'] === id),
  )
  if (long !== undefined) return `the long statement of ${long['user']} (session ${long['id']})`
  const locked = statements.length === 0 ? tables.find(table => before.tables.includes(table)) : undefined
  return locked && `the lock on the table ${locked}`
}

type Copied = { readonly bytes: number } | { readonly why: string }

/** Pipes a dump of the source into the database server of this node. Has no time limit, because a large database takes hours. */
export async function copyAll(
  { dump, client, env, primary: [, { version }] }: Copy,
  onBytes: (done: number) => void,
): Promise<Copied> {
  const source = startProcess(dump.file, dump.args, { env, cwd: '/', stdio: ['ignore', 'pipe', 'pipe'] })
  const target = startProcess(client.file, client.args, { env, cwd: '/', stdio: ['pipe', 'ignore', 'pipe'] })
  const [sourceEnd, targetEnd] = [endOf(source), endOf(target)]
  let bytes = 0
  target.stdin?.on('error', () => source.kill())
  target.stdin?.write(`${beforeLoad(version)}\n`)
  source.stdout?.on('data', (chunk: Buffer) => {
    bytes += chunk.length
    onBytes(bytes)
  })
  // `end: false` keeps the input of the client open if the dump program fails: at the end of its input, the client would commit the
  // incomplete dump. The input is closed below, only after the dump has succeeded.
  if (target.stdin) source.stdout?.pipe(target.stdin, { end: false })
  const sourceKilled = targetEnd.then(() => source.kill())
  const sourceError = await sourceEnd
  if (sourceError === undefined) target.stdin?.end()
  else target.kill()
  const targetError = await targetEnd
  await sourceKilled
  if (sourceError === undefined && targetError === undefined) return { bytes }
  const errors = [sourceError && `${dump.file}: ${sourceError}`, targetError && `${client.file}: ${targetError}`]
  return { why: `the copy failed (${errors.filter(Boolean).join('; ')}); type this command again` }
}

/** Waits for the program to end. Returns the last line of its error output; undefined if it succeeded. */
function endOf(child: ChildProcess): Promise<string | undefined> {
  let errors = ''
  child.stderr?.on('data', (chunk: Buffer) => {
    errors = (errors + chunk.toString()).slice(-2_000)
  })
  return new Promise(resolve => {
    child.once('error', error => resolve(error.message))
    child.once('close', (code, signal) =>
      resolve(
        code === 0 ? undefined : errors.trim().split('\n').at(-1) || `ended with ${signal ?? `exit code ${code}`}`,
      ),
    )
  })
}
