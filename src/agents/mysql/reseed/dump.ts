/** Copies all databases of the primary into the server of this node, with the dump program and the client. */

import type { ChildProcess } from 'node:child_process'
import { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { AdvisedFailure, failIf } from '../../../common/failure.ts'
import { printable } from '../../../common/untrustedText.ts'
import { pause } from '../../../system/clock.ts'
import { findProgram, fixedEnvironment, startProcess } from '../../../system/program.ts'
import { whyNotAsRoot } from '../../../system/rootPrograms.ts'
import { execute, type Pair, withDatabaseOf, withOwn } from '../pair/pair.ts'
import { readSchedule, stopEvents } from '../roles/events.ts'
import { accountOptions, clientMissing, loadOptions, passwordEnvironment } from '../server/clientPrograms.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { lacksOf, lacksText, toGrantAll } from '../server/privileges.ts'
import type { Session } from '../sql/session.ts'
import { dumpHistory, statementsFor } from '../sql/statements.ts'
import { tablesWithoutTransactions, toConvert } from '../sql/tables.ts'
import { enabledEvents, toInstallExtensions, whyFloatsAreRounded, whyHistoryIsLost } from './dumpLimits.ts'
import { type Side, settingOf } from './fileLimits.ts'
import { isNearlyFull, noRoomLeft } from './newFiles.ts'
import { preparedXa } from './preparedXa.ts'
import { openSpool } from './spool.ts'
import { keepingTables, tablesToKeep } from './systemTables.ts'
import type { Copying, OldCopy, WayOrWhyNot } from './way.ts'
import { executeOnReplica } from './writable.ts'

export interface DumpOptions {
  /** Continue even if the dump rounds numbers of the type FLOAT. */
  readonly roundFloats?: boolean | undefined
  /** Copy only the present rows of versioned tables. */
  readonly skipHistory?: boolean | undefined
}

interface Command {
  readonly file: string
  readonly args: readonly string[]
}

interface Copy {
  /** The node of the primary, and the state of its database. */
  readonly primary: readonly [string, DatabaseState]
  readonly dump: Command
  readonly client: Command
  readonly env: Readonly<Record<string, string>>
}

export async function planDump(copying: Copying, options: DumpOptions): Promise<WayOrWhyNot> {
  const { pair, session, own, primary, sides, room, tell } = copying
  const [from] = primary
  const prepared = prepareCopy(pair, own, primary, options.skipHistory === true)
  if ('why' in prepared) return prepared
  const copy = prepared
  const why =
    (await findMissingPrivileges(pair, from)) ??
    (await whyDumpDiffers(sides.source, options)) ??
    whyTablesAreRefused(sides) ??
    (await whyXaIsLost(pair, primary)) ??
    (await untilUnblocked(pair, copy, pair.settings.drainTimeoutMs, doing => tell({ doing }))) ??
    (await tryCopy(copy))
  if (why !== undefined) return { why }
  const datadir = settingOf(sides.own, 'datadir')

  /** @param take gets the dump, and must not take its end for that of a whole one. */
  async function dumpTo(take: (dump: Source) => Promise<void>): Promise<number> {
    const [size] = await sides.source.select('SELECT SUM(DATA_LENGTH) AS name FROM information_schema.TABLES')
    await untilUnblocked(pair, copy, Number.POSITIVE_INFINITY, doing => tell({ doing }))
    const before = await withoutTimeLimit(pair, copy, checksums)
    const dump = startDump(copy, await tablesToKeep(sides))
    let done = 0
    dump.output.on('data', (chunk: Buffer) => {
      done += chunk.length
      tell({ doing: `copying from ${from}`, bytes: { done, about: Number(size ?? 0) } })
    })
    await take(dump)
    const [changed] =
      [...(await withoutTimeLimit(pair, copy, checksums))].find(([name, sum]) => before.get(name) !== sum) ?? []
    if (changed === undefined) return done
    throw new AdvisedFailure(
      `the table ${changed} has no transactions and was written during the copy, so the copy may be wrong. Type this command again while nothing writes to it, or first type on ${from}: ${toConvert(changed)}`,
    )
  }

  async function beside(old: OldCopy): Promise<number> {
    const spool = await openSpool(datadir)
    try {
      const bytes = await dumpTo(async ({ output, ended, stop }) => {
        try {
          for await (const part of output) {
            if (isNearlyFull(datadir)) throw noRoomLeft(pair.node, datadir)
            await spool.write(part)
          }
        } catch (error) {
          stop()
          throw error
        }
        failIf(whyFailed(await ended))
      })
      await old.empty()
      await whileLoading(pair, session, own, () => {
        const kept = spool.read(done => tell({ doing: 'loading the dump', bytes: { done, about: bytes } }))
        const ended = failureOf(kept).then(why => why && `the kept dump: ${why}`)
        return loadFrom(copy, { output: kept, ended, stop: () => void kept.destroy() })
      })
      return bytes
    } finally {
      await spool.close()
    }
  }

  async function inPlace(old: OldCopy): Promise<number> {
    await old.empty()
    return whileLoading(pair, session, own, () => dumpTo(dump => loadFrom(copy, dump)))
  }

  return {
    how: 'by a dump',
    isBeside: room.isDumpBeside,
    async load(old) {
      const extensions = await withoutTimeLimit(pair, copy, there => toInstallExtensions(there, session, own.flavour))
      await executeOnReplica(pair, session, own, ...extensions)
      return { bytes: await (room.isDumpBeside ? beside(old) : inPlace(old)) }
    },
  }
}

/** With these, a server refuses to create tables that the primary has. */
const refusing = [
  'innodb_force_primary_key',
  'sql_require_primary_key',
  'disabled_storage_engines',
  'enforce_storage_engine',
]

function whyTablesAreRefused({ source, own }: Copying['sides']): string | undefined {
  const name = refusing.find(one => !['', 'OFF', settingOf(source, one)].includes(settingOf(own, one)))
  return (
    name &&
    `${name} is ${settingOf(own, name)} only on ${own.node}, which may refuse tables of the dump: give it the value that it has on ${source.node}`
  )
}

/** A dump has the GTID of such a transaction, but not its rows. */
async function whyXaIsLost(pair: Pair, [from, { flavour }]: Copy['primary']): Promise<string | undefined> {
  const [xid] = await withDatabaseOf(pair, from, session => preparedXa(session, flavour))
  return (
    xid &&
    `${from} has a prepared XA transaction (${printable(xid)}), which a dump would lack: type this command again when it has ended`
  )
}

/** A session on the primary for statements that read whole tables. */
const withoutTimeLimit = <T>(
  pair: Pair,
  { primary: [from, { version }] }: Copy,
  work: (session: Session) => Promise<T>,
): Promise<T> =>
  withDatabaseOf(pair, from, session => session.query(statementsFor(version).noTimeLimit).then(() => work(session)))

async function whyDumpDiffers(
  { node, select }: Side,
  { roundFloats, skipHistory }: DumpOptions,
): Promise<string | undefined> {
  const lost = skipHistory ? undefined : await whyHistoryIsLost(node, select)
  if (lost !== undefined) return `${lost}. Or copy only the present rows of all tables with the option --skip-history`
  return roundFloats ? undefined : whyFloatsAreRounded(node, select)
}

/**
 * Runs `load` while no scheduled event can write, because a copy brings the events of the primary along as enabled, and while the
 * server accepts rows of any size and each function of the primary. Afterwards the server is read-only for all.
 */
async function whileLoading<T>(pair: Pair, session: Session, own: DatabaseState, load: () => Promise<T>): Promise<T> {
  const [row] = await session.query(
    'SELECT @@GLOBAL.event_scheduler AS scheduler, @@GLOBAL.max_allowed_packet AS packet, @@GLOBAL.log_bin_trust_function_creators + 0 AS trust',
  )
  const isOn = row?.['scheduler'] === 'ON'
  if (isOn) await session.query('SET GLOBAL event_scheduler=OFF', [], 600_000)
  await session.query('SET GLOBAL max_allowed_packet=1073741824, GLOBAL log_bin_trust_function_creators=1')
  try {
    return await load()
  } finally {
    await execute(
      session,
      ['SET GLOBAL max_allowed_packet=?', Number(row?.['packet'])],
      ['SET GLOBAL log_bin_trust_function_creators=?', Number(row?.['trust'])],
      ...statementsFor(own.version).readOnly(true),
    )
    // Events run as soon as the server starts, before Tandem can close it to them.
    if (own.flavour === 'MySQL' && (await session.query(enabledEvents)).length > 0)
      await session.query('SET PERSIST super_read_only=ON')
    await stopEvents(pair, own, await readSchedule(session))
    if (isOn) await session.query('SET GLOBAL event_scheduler=ON')
  }
}

/** Of the tables that the snapshot of a dump does not cover. */
async function checksums(session: Session): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>()
  for (const { name } of await session.query(tablesWithoutTransactions, [], 600_000)) {
    const [row] = await session.query(`CHECKSUM TABLE ${name}`, [], 3_600_000)
    found.set(String(name), String(row?.['Checksum']))
  }
  return found
}

function prepareCopy(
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
async function findMissingPrivileges(pair: Pair, from: string): Promise<string | undefined> {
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
async function tryCopy({ dump, client, env, primary: [from, { version }] }: Copy): Promise<string | undefined> {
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
async function untilUnblocked(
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

/** A dump on its way. */
interface Source {
  readonly output: Readable
  /** Says why it is not whole. */
  readonly ended: Promise<string | undefined>
  stop(): void
}

const failureOf = (stream: Readable): Promise<string | undefined> =>
  finished(stream).then(
    () => undefined,
    (error: Error) => error.message,
  )

/** Has no time limit, because a large database takes hours. */
function startDump({ dump, env }: Copy, kept: ReadonlySet<string>): Source {
  const child = startProcess(dump.file, dump.args, { env, cwd: '/', stdio: ['ignore', 'pipe', 'pipe'] })
  const output = Readable.from(keepingTables(child.stdout!, kept), { objectMode: false })
  // The program ends before the last part of its output has passed.
  const ended = Promise.all([endOf(child), failureOf(output)]).then(([error, cut]) => {
    const why = error ?? cut
    return why && `${dump.file}: ${why}`
  })
  function stop(): void {
    child.kill()
    child.stdout?.destroy()
    output.destroy()
  }
  return { output, ended, stop }
}

function whyFailed(...errors: readonly (string | undefined)[]): string | undefined {
  const said = errors.filter(Boolean).join('; ')
  return said === '' ? undefined : `the copy failed (${said})`
}

/** Pipes a dump into the database server of this node. */
async function loadFrom({ client, env, primary: [, { version }] }: Copy, source: Source): Promise<void> {
  const target = startProcess(client.file, client.args, { env, cwd: '/', stdio: ['pipe', 'ignore', 'pipe'] })
  const targetEnd = endOf(target)
  target.stdin?.on('error', source.stop)
  target.stdin?.write(`${beforeLoad(version)}\n`)
  // `end: false` keeps the input of the client open if the dump program fails: at the end of its input, the client would commit the
  // incomplete dump. The input is closed below, only after the dump has succeeded.
  if (target.stdin) source.output.pipe(target.stdin, { end: false })
  const sourceStopped = targetEnd.then(source.stop)
  const sourceError = await source.ended
  if (sourceError === undefined) target.stdin?.end()
  else target.kill()
  const targetError = await targetEnd
  await sourceStopped
  failIf(whyFailed(sourceError, targetError && `${client.file}: ${targetError}`))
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
