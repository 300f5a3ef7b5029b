/** Replaces the data of this node's database by a copy of the primary: `tandem mysql reseed`. */

import { exactSpan } from '../../../common/duration.ts'
import { AdvisedFailure, Failure, failIf, failure } from '../../../common/failure.ts'
import { pause } from '../../../system/clock.ts'
import type { Progress } from '../../../system/progress.ts'
import { noteNewCopy } from '../pair/ownCopy.ts'
import {
  execute,
  executeSlowly,
  listDatabases,
  type Pair,
  readOthers,
  recorded,
  withAny,
  withDatabaseOf,
  withOwn,
} from '../pair/pair.ts'
import { findPrimary } from '../pair/promotionRule.ts'
import { sourceAddress } from '../pair/replicationAccount.ts'
import { closeForCopy, startApplying } from '../roles/closing.ts'
import { release } from '../roles/commitWaits.ts'
import { type DatabaseState, readState } from '../server/databaseState.ts'
import { withNextLogNumber } from '../server/logFiles.ts'
import { binlogState, hasReached, parseGtids, subtract } from '../sql/gtids.ts'
import { DatabaseError, type Session } from '../sql/session.ts'
import { quotedName, statementsFor } from '../sql/statements.ts'
import { forgetGaps } from '../upkeep/watchSettings.ts'
import { type BackupTools, newFolder, planBackup } from './backup.ts'
import { endFormerClone, planClone } from './clone.ts'
import { type DumpOptions, planDump } from './dump.ts'
import { measureRoom, type Side, settingOf, whyNoFiles } from './fileLimits.ts'
import {
  acceptSource,
  type Consent,
  type Holdings,
  keepLastWrites,
  markHalfMade,
  markWhole,
  readHoldings,
  removeLastWrites,
  saveOwn,
  sayGivenUp,
  whyLost,
} from './losses.ts'
import { forgetNewFiles, freeBytesIn, removeFormerFiles } from './newFiles.ts'
import { whyNoReplica, whyNotTaken } from './obstacles.ts'
import { preparedXa } from './preparedXa.ts'
import { findOwnServer, forgetRestart, type OwnServer, restart, unfinishedRestart } from './restart.ts'
import type { Copying, Way, WayOrWhyNot } from './way.ts'
import { executeOnReplica } from './writable.ts'

export type Rebuilt =
  | { readonly from: string; readonly bytes: number; readonly tookMs: number }
  /** The rebuild has failed. If `isBegun` is set, the old data are given up; otherwise nothing has changed. */
  | { readonly why: string; readonly isBegun?: true }
  /** The result of a dry run: what the command would do. */
  | { readonly plan: string }

export interface ReseedOptions extends DumpOptions, Consent {
  /** Copy by a dump, even if files would do. */
  readonly dump?: boolean | undefined
  /** What a copy of files needs. Without it, the copy is a dump. */
  readonly files?: BackupTools | undefined
  /** Only report what would be done. */
  readonly dryRun: boolean
  tell(progress: Progress): void
}

/**
 * Replaces the data of this database by a copy of the primary. Refuses this if the database accepts writes. Throws a DatabaseError.
 * If the copy fails after the old data were given up, this database cannot be promoted unless an operator accepts the loss of data.
 */
export async function reseed(pair: Pair, options: ReseedOptions): Promise<Rebuilt> {
  const { files, dryRun, tell } = options
  const { node } = pair
  const unfinished = await recover(pair, options)
  if (unfinished !== undefined) return unfinished
  return withOwn(pair, async session => {
    const own = await readState(session)
    const replicas = [...pair.settings.addresses.keys()].filter(other => other !== node).join(' or ')
    if (!own.readOnly)
      return {
        why: `the database of ${node} is writable, so this command does not replace its data. If the replica on ${replicas} needs a new copy, type the command there: it deletes all databases there, and copies those of the primary`,
      }
    const { others, errors } = await readOthers(pair)
    const primary = findPrimary(others)
    const [refusing] = errors ?? []
    if (primary === undefined && refusing !== undefined)
      return { why: `the database of ${refusing[0]} answers with an error: ${refusing[1]}` }
    if (primary === undefined)
      return {
        why: 'there is no primary to copy from: start the group of the database first; to see why it does not run, type: tandem status',
      }
    const [from, source] = primary
    if (source.flavour !== own.flavour)
      return { why: `${from} runs ${source.flavour} but ${node} runs ${own.flavour}: install the same server on both` }
    await freeOfLimits(session, own)
    const first = await compare(pair, session, from, options)
    if ('why' in first) return first
    const noReplica = await whyNoReplica(pair, own, primary)
    if (noReplica !== undefined) return unchanged(noReplica)
    const sides = { source: await sideOf(pair, from, source), own: await sideOf(pair, node, own) }
    const notTaken = await whyNotTaken(sides)
    if (notTaken !== undefined) return unchanged(notTaken)
    const server = files && (await findOwnServer(pair, files.here))
    if (server && 'unit' in server && !dryRun) await removeFormerFiles(pair, files.here, server, newFolder(sides.own))
    const room = await measureRoom(sides.source, sides.own, freeBytesIn(settingOf(sides.own, 'datadir')))
    const copying = { pair, session, own, primary, sides, room, dryRun, tell }
    const way = await chooseWay(copying, server, options)
    if ('why' in way) return unchanged(way.why)
    // The checks may have taken a while, or waited for a password.
    const both = await compare(pair, session, from, options)
    if ('why' in both) return both
    const order = way.isBeside
      ? `${node} keeps its data until the copy has arrived`
      : `${node} has no room for both where the copy must go, so it deletes its data first`
    const about = [order, ...(way.notice === undefined ? [] : [way.notice])]
    if (dryRun) {
      const what = `nothing was changed; without --dry-run, this command deletes all databases of ${node} and copies those of ${from} ${way.how}`
      return { plan: [what, ...about, sayGivenUp(both.own, both.source, options)].join('\n') }
    }
    pair.host.note([`the databases are copied ${way.how}`, ...about].join('; '))
    return rebuild(copying, way, both.own, options)
  })
}

const unchanged = (why: string): { readonly why: string } => ({ why: `${why}; nothing has changed` })

/** What the two servers have now, or why the data of this node must stay. */
async function compare(
  pair: Pair,
  session: Session,
  from: string,
  consent: Consent,
): Promise<{ readonly own: Holdings; readonly source: Holdings } | { readonly why: string }> {
  const own = await readHoldings(session, pair.node)
  if (!own.state.readOnly) return unchanged(`the database of ${pair.node} has become the primary`)
  const readSource = () => withDatabaseOf(pair, from, there => readHoldings(there, from))
  let source = await readSource()
  if (own.state.replica?.receiver === 'running' && whyLost(pair, own, source, consent) !== undefined) {
    // A primary sends a transaction before it lists it, so its replica can seem to be ahead.
    await pause(pair.host.clock, 1_000)
    source = await readSource()
  }
  if (source.state.readOnly) return unchanged(`${from} is no longer the primary`)
  const why = whyLost(pair, own, source, consent)
  return why === undefined ? { own, source } : { why }
}

/** An error that the administrator can correct. */
function messageOf(error: unknown): string {
  if (error instanceof DatabaseError || error instanceof Failure) return error.message
  throw error
}

function begunBut(error: unknown): Rebuilt {
  const again = error instanceof AdvisedFailure ? '' : '; when that is corrected, type this command again'
  return { why: `${messageOf(error)}${again}`, isBegun: true }
}

/** Brings the server back from a copy of files that was broken off. Returns a result if the command cannot go on. */
async function recover(pair: Pair, { files, dryRun, tell }: ReseedOptions): Promise<Rebuilt | undefined> {
  if (!dryRun) await endFormerClone(pair)
  const plan = await unfinishedRestart(pair)
  if (plan === undefined || files === undefined) return undefined
  if (dryRun)
    return { plan: `nothing was changed; without --dry-run, this command starts ${plan.unit}, and copies anew` }
  tell({ doing: `starting ${plan.unit}, which the last copy has left stopped` })
  return restart(pair, files.here, plan)
    .then(() => withOwn(pair, closeToWrites))
    .then(() => undefined, begunBut)
}

/** The option files of a server may lack read_only. */
async function closeToWrites(session: Session): Promise<void> {
  await execute(session, ...statementsFor((await readState(session)).version).readOnly(true))
}

/** For a session that waits during the copy, and runs statements that read whole tables. */
async function freeOfLimits(session: Session, { version }: DatabaseState): Promise<void> {
  await execute(session, [statementsFor(version).noTimeLimit], ['SET SESSION wait_timeout=31536000'])
}

/** Each question has a new session, because hours may lie between two of them. */
async function sideOf(pair: Pair, node: string, { version }: DatabaseState): Promise<Side> {
  const ask = (query: string) =>
    withAny(pair, node, async session => {
      await session.query(statementsFor(version).noTimeLimit)
      return (await session.query(query, [], 3_600_000)).map(row => Object.values(row).map(one => String(one ?? '')))
    })
  return {
    node,
    variables: new Map((await ask('SHOW GLOBAL VARIABLES')) as [string, string][]),
    select: async query => (await ask(query)).map(([first = '']) => first),
  }
}

/** Tries all that the copy needs, before anything is deleted. */
async function chooseWay(
  copying: Copying,
  server: OwnServer | { readonly why: string } | undefined,
  options: ReseedOptions,
): Promise<WayOrWhyNot> {
  const { sides, own, room } = copying
  const { files } = options
  async function planFiles(): Promise<WayOrWhyNot> {
    if (server === undefined || options.dump) return { why: 'you have asked for one' }
    if ('why' in server) return server
    const why = (await whyNoFiles(sides.source, sides.own)) ?? room.whyNoFiles
    if (why !== undefined) return { why }
    return own.flavour === 'MariaDB' ? planBackup(copying, files!, server) : planClone(copying, files!.here, server)
  }
  const ofFiles = await planFiles()
  if ('load' in ofFiles) return ofFiles
  if (room.whyNoDump !== undefined) return { why: `${room.whyNoDump}: make room there` }
  const dump = await planDump(copying, options)
  const because = ofFiles.why.replaceAll('\n', '. ')
  if ('why' in dump) return { why: `${dump.why}. The copy would be a dump, because ${because}` }
  return { ...dump, how: `${dump.how}, which is much slower than a copy of files, because ${because}` }
}

/** Lets the way fill the server. It gives up the old data as late as it can. */
async function rebuild(copying: Copying, way: Way, own: Holdings, consent: Consent): Promise<Rebuilt> {
  const { pair, primary, tell } = copying
  const beganMs = pair.host.clock.nowMs()
  const before = await withDatabaseOf(pair, primary[0], there => readHoldings(there, primary[0]))
  let refusal: { readonly why: string } | undefined
  let isBegun = false

  async function giveUp(): Promise<void> {
    refusal = await whyStay(copying, before.state, consent)
    failIf(refusal?.why)
    forgetRestart(pair)
    await pair.memory.beginCopy()
    isBegun = true
    await noteNewCopy(pair)
    pair.memory.forgetSighting()
    tell({ doing: 'giving up the old data' })
    await endReplication(copying, way)
  }
  async function empty(): Promise<void> {
    await giveUp()
    tell({ doing: 'deleting the old data' })
    await dropAll(copying)
  }

  try {
    const isWorthKeeping = own.databases.length > 0 && !pair.memory.memory().isHalfMade
    const { bytes, position } = await way.load({ isWorthKeeping, giveUp, empty })
    forgetNewFiles(pair)
    const behind = await attach(copying, way, before, position)
    if (behind !== undefined) return { why: `the data were copied, but ${behind}`, isBegun: true }
    return { from: primary[0], bytes, tookMs: pair.host.clock.nowMs() - beganMs }
  } catch (error) {
    return isBegun ? begunBut(error) : (refusal ?? unchanged(messageOf(error)))
  }
}

/** The last look before the old data are given up, hours after the first one. It also saves what the primary lacks. */
async function whyStay(
  { pair, session, primary: [from] }: Copying,
  before: DatabaseState,
  consent: Consent,
): Promise<{ readonly why: string } | undefined> {
  const both = await compare(pair, session, from, consent)
  if ('why' in both) return both
  const { own, source } = both
  // It may have other data than those that it has sent.
  if (source.state.startedAtS !== before.startedAtS)
    return unchanged(`the server of ${from} has restarted during the copy`)
  const saved = await saveOwn(pair, session, own.state, source.state, consent)
  const lost = whyLost(pair, own, source, consent, saved)
  if (lost !== undefined) return { why: lost }
  pair.host.note([sayGivenUp(own, source, consent), ...saved.sentences].join('; '))
  // Saving may have taken minutes.
  const isPrimary = !(await withDatabaseOf(pair, from, readState)).readOnly
  if (!(await readState(session)).readOnly) return unchanged(`the database of ${pair.node} has become the primary`)
  return isPrimary ? undefined : unchanged(`${from} is no longer the primary`)
}

const resetAll = (pair: Pair, session: Session, { version }: DatabaseState): Promise<void> =>
  withNextLogNumber(pair, session, () => executeSlowly(pair, session, ...statementsFor(version).resetAll))

async function endReplication({ pair, session, own, primary }: Copying, { isBeside }: Way): Promise<void> {
  const statements = statementsFor(own.version)
  // A backup or a forgotten transaction may have a lock for which the next steps would wait.
  await closeForCopy(pair, session, own)
  await executeSlowly(pair, session, statements.stopReplica)
  if (isBeside) await keepLastWrites(pair, session)
  await releaseCommits(pair, session, own, primary)
  await withNextLogNumber(pair, session, () => executeOnReplica(pair, session, own, ...statements.resetAll))
  if (pair.settings.addresses.size === 2) await withDatabaseOf(pair, primary[0], forgetFormerSource)
}

/**
 * Makes the filled server a replica. Returns why it has not caught up, or undefined.
 * @param before the primary before the copy.
 */
function attach(
  { pair, own, primary, tell }: Copying,
  { isBeside }: Way,
  before: Holdings,
  position?: string,
): Promise<string | undefined> {
  const { settings, memory } = pair
  const [from] = primary
  const statements = statementsFor(own.version)
  // The server may have restarted.
  return withOwn(pair, async session => {
    tell({ doing: 'starting replication' })
    await closeToWrites(session)
    await freeOfLimits(session, own)
    if (position !== undefined) {
      // Its binary log was empty before the restart. The next statement would hide such a write, and keep its rows.
      if ((await readState(session)).position !== '')
        throw failure`something has written to the server of ${pair.node} since its restart, so the copy is not exact. Write read_only = ON in its my.cnf, and stop the jobs of root that write to it; or add --dump`
      await resetAll(pair, session, own)
      await executeSlowly(pair, session, ['SET GLOBAL gtid_slave_pos=?', position])
    }
    await markAsCopied(pair, session, own)
    const after = await readState(session)
    const state = binlogState(before.state.values.get('gtid_binlog_state') ?? '', after.applied)
    await withNextLogNumber(pair, session, () => executeSlowly(pair, session, ...statements.setHistory(state)))
    if (after.semiSync !== undefined) {
      const { sourceEnabled, replicaEnabled } = after.semiSync.names
      await execute(
        session,
        [`SET GLOBAL ${sourceEnabled}=OFF`],
        [`SET GLOBAL ${replicaEnabled}=${settings.semiSync ? 'ON' : 'OFF'}`],
      )
    }
    const source = sourceAddress(settings, own, primary)
    // The files of MySQL have the sources of the primary in a table.
    await execute(session, statements.removeSource, ...statements.replicateFrom(source, false))
    await startApplying(pair, session, statements.startReplica)
    // The old copy had confirmed commits while this one was on its way, and the record may still say that this node has them.
    const lacking = isBeside ? await catchUp(pair, session, from, tell, Number.POSITIVE_INFINITY) : undefined
    if (lacking !== undefined) return `${lacking}; when that is corrected, type this command again`
    await removeLastWrites(pair, session)
    // The copy is complete, so its mark need no longer prevent a promotion. The usual checks of a replica apply instead.
    await recorded(pair, memory.endCopy('replica'))
    await acceptSource(pair, before)
    return isBeside ? undefined : catchUp(pair, session, from, tell, Math.max(settings.drainTimeoutMs, 60_000))
  })
}

/** Errors of MariaDB for a position that is older than its binary log. */
const behindBinlog = [1947, 1948]

/**
 * A MariaDB that was once a replica keeps that position, even if its binary log never had it. No copy has those GTIDs, so the primary
 * would count as diverged after the next move. Nor can a copy take them over: the primary drops them as soon as it replicates.
 */
async function forgetFormerSource(session: Session): Promise<void> {
  const { flavour, applied, values } = await readState(session)
  if (flavour !== 'MariaDB') return
  const logged = parseGtids(flavour, values.get('gtid_binlog_state') ?? '')
  if (subtract(parseGtids(flavour, applied), logged).size === 0) return
  for (let tries = 1; ; tries += 1) {
    try {
      return await execute(session, ['SET GLOBAL gtid_slave_pos=@@GLOBAL.gtid_binlog_pos'])
    } catch (error) {
      // A commit has come in between.
      if (!(error instanceof DatabaseError && behindBinlog.includes(error.errno)) || tries === 1_000) throw error
    }
  }
}

/** The other nodes see a new copy by the time at which the table mysql.db was made: see `copyTime`. Files keep the former time. */
async function markAsCopied(pair: Pair, session: Session, own: DatabaseState): Promise<void> {
  await executeOnReplica(pair, session, own, markWhole, ['ALTER TABLE mysql.db FORCE'])
  // That time has whole seconds. Rows that go missing later in the same second would count as copied.
  await executeSlowly(pair, session, ['DO SLEEP(1 - MICROSECOND(NOW(6)) / 1000000)'])
  await forgetGaps(pair)
}

/**
 * Tells the primary not to wait for its only replica, which has stopped. Otherwise all commits would hang for semi_sync_timeout. The
 * node of the primary switches semi-sync on again when the replica is back.
 */
async function releaseCommits(
  pair: Pair,
  session: Session,
  own: DatabaseState,
  [from]: Copying['primary'],
): Promise<void> {
  if (pair.settings.addresses.size > 2) return
  if (own.semiSync !== undefined) {
    const { sourceEnabled, replicaEnabled } = own.semiSync.names
    await execute(session, [`SET GLOBAL ${sourceEnabled}=OFF`], [`SET GLOBAL ${replicaEnabled}=OFF`])
  }
  await release(pair, from)
}

/** MariaDB takes each folder of its datadir for a database, also one with logs or keys. Its tables are gone after this error. */
const hasOtherFiles = 1010

/** Deletes all databases except the system schemas. Loading the dump alone would keep databases that the primary does not have. */
async function dropAll({ pair, session, own }: Copying): Promise<void> {
  await session.query('SET SESSION sql_log_bin=0, foreign_key_checks=0') // a table may refer to one in another database
  if (own.flavour === 'MySQL') await execute(session, ['SET GLOBAL super_read_only=OFF'])
  await executeSlowly(pair, session, markHalfMade)
  // Each keeps the locks of its tables, also over a restart.
  for (const xid of await preparedXa(session, own.flavour)) await session.query(`XA ROLLBACK ${xid}`, [], 3_600_000)
  for (const name of await listDatabases(session))
    await session.query(`DROP DATABASE ${quotedName(name)}`, [], 600_000).catch((error: unknown) => {
      if (!(error instanceof DatabaseError && error.errno === hasOtherFiles)) throw error
    })
  // A scheduled event may have written until it was deleted.
  await resetAll(pair, session, own)
}

/**
 * Waits until this replica reaches the position that the primary had when the copy ended. It does not wait for the current
 * position, because a busy primary may always be ahead.
 */
async function catchUp(
  pair: Pair,
  session: Session,
  from: string,
  tell: (progress: Progress) => void,
  limitMs: number,
): Promise<string | undefined> {
  const { position } = await withDatabaseOf(pair, from, readState)
  let [untilMs, last] = [0, undefined as string | undefined]
  for (;;) {
    const { replica, flavour, applied } = await readState(session)
    // The writes of a long copy take long to apply.
    if (applied !== last) [untilMs, last] = [pair.host.clock.nowMs() + limitMs, applied]
    if (replica?.receiver === 'running' && hasReached(flavour, applied, position)) return undefined
    const error = replica?.applierError || replica?.receiverError
    if (error) return `replication does not work: ${error}`
    if (limitMs === Number.POSITIVE_INFINITY && (replica?.applier !== 'running' || replica.receiver === 'stopped'))
      return 'replication has been stopped'
    if (pair.host.clock.nowMs() >= untilMs)
      return `this replica has not caught up within ${exactSpan(limitMs)}; to see how far it is behind, type: tandem status`
    tell({ doing: 'catching up' })
    await pause(pair.host.clock, 200)
  }
}
