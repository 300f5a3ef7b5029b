/** What holds up a database: commits that wait on the primary, and replication that waits on a replica. */
import { statfs } from 'node:fs/promises'
import { dirname } from 'node:path'
import { type AdviceStep, advise, toType } from '../../../common/advice.ts'
import { exactSpan } from '../../../common/duration.ts'
import { shellWord } from '../../../common/shellWord.ts'
import type { DataProblem } from '../../base/agent.ts'
import { roomProblem } from '../../base/room.ts'
import type { MysqlSettings } from '../config/settings.ts'
import type { Row, Session } from '../sql/session.ts'
import { statementsFor } from '../sql/statements.ts'
import { toRun } from './adviceCommands.ts'
import type { DatabaseState, Replica } from './databaseState.ts'
import { type Cause, clientsText, type Holders, isLock, readHolders, readWaits, type Wait } from './processList.ts'

export interface HoldUp {
  readonly node: string
  readonly who: 'commits' | 'replication'
  /** `pause`: somebody has stopped the applier. `delay`: it is set to apply late. */
  readonly cause: Cause | 'pause' | 'delay'
  readonly forMs: number
  readonly holders?: Holders | undefined
  /** The folder whose disk is full. Only the node itself can tell. */
  readonly folder?: string | undefined
}

export interface Activity {
  readonly waits: readonly Wait[]
  readonly holders: Holders | undefined
  readonly fullFolder?: string | undefined
}

export async function readActivity(session: Session, settings: MysqlSettings): Promise<Activity> {
  const waits = (await readWaits(session, settings)).filter(({ who }) => who !== 'tandem')
  const isLocked = waits.some(({ cause }) => isLock(cause))
  return { waits, holders: isLocked ? await readHolders(session, settings, waits) : undefined }
}

/** What a node remembers from one check of the databases to the next. */
export interface Watch {
  /** Why the record does not let commits go on without a missing replica. */
  notAlone?: string | undefined
  /** When the guard last reached the primary on this node, a commit had waited for the replica for a second or more. */
  wasHeldUp?: boolean
  /** The saved transactions that could not be taken back. */
  notTakenBack?: string
  /** The start of the server, once that run is known to need no mariadb-upgrade. */
  upgradedAtS?: number | undefined
  /** For `watchCount`: it is under way, the start of the server that it last saw, and when it is due. */
  isCounting?: boolean
  countedAtS?: number | undefined
  countsFromMs?: number
  /** When a stop found the server silent, unless it has answered or ended since. */
  silentSinceMs?: number | undefined
  /** `dropOldPositions` does nothing before this time. */
  cleansFromMs?: number
  /** What `frailTables` has found, and when it looks again. */
  tables?: readonly Row[]
  tablesFromMs?: number
  /** When each wait was first seen, by node. */
  readonly since: Map<string, ReadonlyMap<string, number>>
  /** The replicas that are behind only because they are, or were, held up. */
  readonly excused: Set<string>
  /** The folders of the data and logs of this node's server, as it last told them. */
  folders: readonly string[]
  isAskingDisks: boolean
  /** The warning about the first of those disks that fills up. */
  filling?: DataProblem | undefined
  /** Why the primary on this node should give the group away. */
  stuck: string | undefined
  /** The databases that answered at the last check. */
  states: ReadonlyMap<string, DatabaseState>
  /** The last trial of the replication account on each other node. */
  readonly trials: Map<string, { readonly atMs: number; readonly why: string | undefined }>
}

export const newWatch = (): Watch => ({
  since: new Map(),
  excused: new Set(),
  folders: [],
  isAskingDisks: false,
  stuck: undefined,
  states: new Map(),
  trials: new Map(),
})

export async function readFolders(session: Session): Promise<readonly string[]> {
  const [{ data, ...logs } = {}] = await session.query(
    'SELECT @@log_bin_basename AS binlog, @@relay_log_basename AS relay, @@datadir AS data',
  )
  const folders = Object.values(logs).flatMap(path => (path ? dirname(String(path)) : []))
  return [...new Set([...folders, ...(data ? [String(data).replace(/(?<=.)\/$/, '')] : [])])]
}

const leastFreeBytes = 1_048_576

/** A server tells of a full disk only while a session waits for it, and MySQL not even then. */
export async function findFullFolder(
  watch: Watch,
  { answerWithinMs: withinMs, warnPercent }: MysqlSettings,
): Promise<string | undefined> {
  if (watch.isAskingDisks || watch.folders.length === 0) return undefined // each question to a hanging disk would cost a thread
  watch.isAskingDisks = true
  const find = async (): Promise<string | undefined> => {
    let full: string | undefined
    let filling: DataProblem | undefined
    for (const folder of watch.folders) {
      const disk = await statfs(folder).catch(() => undefined)
      if (disk === undefined || disk.blocks === 0) continue
      if (disk.bavail * disk.bsize < leastFreeBytes) full ??= folder
      filling ??= roomProblem(folder, disk, warnPercent)
    }
    watch.filling = full === undefined ? filling : undefined // a full one is a hold-up
    return full
  }
  const found = find().finally(() => {
    watch.isAskingDisks = false
  })
  return Promise.race([found, new Promise<undefined>(end => setTimeout(end, withinMs, undefined).unref())])
}

/** Only the applier was stopped, as backup programs do. The replica still receives every commit. */
export const isPaused = ({ receiver, applier, applierErrno, abortedForMs }: Replica): boolean =>
  receiver !== 'stopped' && applier === 'stopped' && applierErrno === 0 && abortedForMs === undefined

/**
 * The hold-ups of one database, given what was seen of it before. A wait counts once it has lasted for `wait_limit`.
 * @param state undefined if the database has told only its activity.
 */
export function holdUpsOf(
  watch: Watch,
  { waitLimitMs, maxLagMs }: Pick<MysqlSettings, 'waitLimitMs' | 'maxLagMs'>,
  [node, state]: readonly [string, DatabaseState | undefined],
  { waits, holders, fullFolder }: Activity,
  nowMs: number,
): readonly HoldUp[] {
  const [before, since] = [watch.since.get(node), new Map<string, number>()]
  const lasted = (key: string): number => {
    since.set(key, before?.get(key) ?? nowMs)
    return nowMs - since.get(key)!
  }
  const role = state?.readOnly === false ? 'commits' : 'replication'
  const found: HoldUp[] = []
  if (fullFolder !== undefined)
    found.push({ node, who: role, cause: 'disk-space', forMs: lasted('full'), folder: fullFolder })
  // One session waits for the replica, and the commits behind it look as if they waited for the disk.
  const isQueue = waits.some(({ who, cause, seconds }) => who === 'commits' && cause === 'replica' && seconds >= 1)
  for (const { who, cause, session, seconds } of waits) {
    if (cause === 'disk' && isQueue) continue
    // Each commit waits a moment for the disk and the replica, so there it must be one statement all the time.
    const isUsual = cause === 'disk' || cause === 'replica'
    if (who !== role || (isUsual && (who === 'replication' || seconds < 1))) continue
    const forMs = Math.min(lasted(isUsual ? `${cause} ${session}` : cause), isUsual ? (seconds + 1) * 1_000 : Infinity)
    const isExplained = found.some(one => one.cause === cause || (one.cause === 'disk-space' && cause === 'disk'))
    if ((forMs >= waitLimitMs || cause === 'disk-space') && !isExplained)
      found.push({ node, who: role, cause, forMs, holders: isLock(cause) ? holders : undefined })
  }
  const replica = state?.replica
  if (replica && isPaused(replica)) found.push({ node, who: 'replication', cause: 'pause', forMs: lasted('pause') })
  if (replica?.delayS) found.push({ node, who: 'replication', cause: 'delay', forMs: replica.delayS * 1_000 })
  watch.since.set(node, since)
  const isHeld = found.length > 0 || waits.some(({ who, cause }) => who === 'replication' && isLock(cause))
  if (replica !== undefined && isHeld) watch.excused.add(node)
  else if (state !== undefined && (replica?.behindS ?? 0) * 1_000 <= maxLagMs) watch.excused.delete(node)
  return found
}

const waitsFor: Readonly<Record<HoldUp['cause'], string>> = {
  'disk-space': 'room on a disk',
  disk: 'the disk',
  replica: 'the replica',
  'global-lock': 'a global lock, as backups take it',
  'table-lock': 'the lock of a table',
  'row-lock': 'the lock of a row',
  pause: 'the start of its applier',
  delay: 'the end of its delay',
}

/** The words after "waits for". */
export function causeText({ cause, holders, folder }: HoldUp): string {
  if (folder !== undefined) return `room on the disk of ${folder}, which is full`
  if (holders === undefined || holders.clients.length === 0) return waitsFor[cause]
  const sessions = holders.clients.length === 1 ? 'session' : holders.areKnown ? 'sessions' : 'one of the sessions'
  return `${waitsFor[cause]}, held by ${sessions} ${clientsText(holders.clients)}`
}

export const holdUpText = (one: HoldUp): string =>
  `${one.node}: ${one.who === 'commits' ? 'commits wait' : 'its replication waits'} for ${causeText(one)}`

/** Whether another node would do better. A lock of one table is the business of its application. */
export const stopsAllCommits = ({ who, cause }: HoldUp): boolean =>
  who === 'commits' && ['disk-space', 'disk', 'global-lock'].includes(cause)

/** A take-over ends all other hold-ups of a replica. */
export const preventsPromotion = ({ who, cause }: HoldUp): boolean => who === 'replication' && cause === 'disk-space'

export function holdUpProblem(one: HoldUp, settings: MysqlSettings, version: string): DataProblem {
  const isError = one.who === 'commits' || preventsPromotion(one)
  return {
    level: isError ? 'error' : 'warning',
    code: one.who === 'commits' ? 'COMMITS-WAIT' : 'REPLICA-WAITS',
    about: one.node,
    text: holdUpText(one),
    ...advise(...cure(one, settings, version), ...(isError ? [] : ['a take-over does that by itself'])),
  }
}

function cure(one: HoldUp, settings: MysqlSettings, version: string): readonly (AdviceStep | string)[] {
  const { node, cause, holders, folder } = one
  const { flavour, startApplier, removeDelay } = statementsFor(version)
  const run = (purpose: string, ...sql: readonly string[]): AdviceStep =>
    toRun(purpose, settings, node, flavour, ...sql)
  if (cause === 'pause')
    return [
      `Tandem leaves it stopped for ${exactSpan(settings.pauseLimitMs)} (pause_limit)`,
      run('to start it now', startApplier[0]),
    ]
  if (cause === 'delay') return [run('to remove the delay', ...removeDelay.map(([text]) => text))]
  if (cause === 'replica')
    return [
      'see the state of the replica; commits go on without it after semi_sync_timeout, with a witness only if a second host can save that',
    ]
  if (!isLock(cause))
    return [
      toType(
        cause === 'disk' ? 'to see whether a disk is full' : 'to see the disks',
        `df -h ${shellWord(folder ?? '')}`.replace(" ''", ''),
        node,
      ),
      'make room there; the server may need a minute to notice that',
    ]
  const isSure = holders !== undefined && (holders.areKnown ? holders.clients.length > 0 : holders.clients.length === 1)
  return isSure
    ? [run('to end the lock with its session', ...holders.clients.map(({ id }) => `KILL ${id}`))]
    : [run('to see the sessions', 'SHOW FULL PROCESSLIST'), 'end the one that has the lock']
}
