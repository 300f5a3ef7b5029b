/** One regular check of the databases. Besides their states it reads what holds them up, and their scheduled events. */

import type { DataReport } from '../../base/agent.ts'
import type { Pair } from '../pair/pair.ts'
import { readWithAbort } from '../roles/aborts.ts'
import { readSchedule, type Schedule } from '../roles/events.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import {
  type Activity,
  findFullFolder,
  type HoldUp,
  holdUpProblem,
  holdUpsOf,
  holdUpText,
  readActivity,
  readFolders,
  type Watch,
} from '../server/holdUps.ts'
import { lacksForRoles } from '../server/privileges.ts'
import { findLargeTransaction, isLock, unlessRefused } from '../server/processList.ts'
import { DatabaseError, type Session } from '../sql/session.ts'
import { flavourOf } from '../sql/statements.ts'
import { readOpenAccounts } from './access.ts'

export interface Look {
  read(session: Session, node: string): Promise<DatabaseState>
  readonly holdUps: readonly HoldUp[]
  readonly schedules: ReadonlyMap<string, Schedule | undefined>
  /** Adds the hold-ups that were read to a report. */
  addTo(report: DataReport): DataReport
}

const nothing: Activity = { waits: [], holders: undefined }

export function newLook(pair: Pair, watch: Watch): Look {
  const { settings, host } = pair
  const holdUps: HoldUp[] = []
  const schedules = new Map<string, Schedule | undefined>()
  const versions = new Map<string, string>()
  let ofRollback: string | undefined
  let locked: HoldUp | undefined
  if (watch.since.size === 0 && pair.memory.sighting()?.wasHeldUp) watch.excused.add(pair.node)

  async function read(session: Session, node: string): Promise<DatabaseState> {
    const [about] = await session.query('SELECT @@version AS version')
    const version = String(about?.['version'] ?? '')
    versions.set(node, version)
    if (node === pair.node) watch.folders = await readFolders(session)
    const activity = {
      ...(await unlessRefused(readActivity(session, settings), nothing)),
      fullFolder: node === pair.node ? await findFullFolder(watch, settings) : undefined,
    }
    const note = (state: DatabaseState | undefined): void =>
      void holdUps.push(...holdUpsOf(watch, settings, [node, state], activity, host.clock.nowMs()))
    // MariaDB does not show its replication meanwhile, and each question would keep one of its connections.
    const isStuck = activity.waits.some(({ who, cause }) => who === 'replication' && cause === 'disk-space')
    if (isStuck && flavourOf(version) === 'MariaDB') {
      note(undefined)
      throw new DatabaseError('silent', 'its server does not tell its state while its replication waits for a disk')
    }
    // Before the state: a primary that is still writable then has not begun to stop its events.
    schedules.set(node, await readSchedule(session))
    const state = await readWithAbort(pair, session, node)
    note(state)
    // Too new to be a problem, but all that piles up behind it would be applied while clients are locked out.
    const wait = activity.waits.find(({ who, cause }) => who === 'replication' && isLock(cause) && cause !== 'row-lock')
    if (wait) locked = { node, who: 'replication', cause: wait.cause, forMs: 0, holders: activity.holders }
    const large = state.readOnly ? undefined : await findLargeTransaction(session)
    if (large !== undefined)
      ofRollback = `clients would wait for the rollback of ${large} on ${node}; wait for its end, or end it with KILL`
    const openAccounts = node === pair.node ? await readOpenAccounts(session, settings) : []
    return { ...state, openAccounts, lacksPrivileges: await lacksForRoles(session, version) }
  }

  function addTo(told: DataReport): DataReport {
    const report = watch.filling ? { ...told, problems: [...told.problems, watch.filling] } : told
    const ofReplica = holdUps.find(({ who }) => who === 'replication') ?? locked
    const why = ofReplica && `clients would wait until the replica has caught up (${holdUpText(ofReplica)})`
    const ofWait = why ?? ofRollback
    if (holdUps.length === 0) return { ...(ofWait && { delaysMove: ofWait }), ...report }
    const isUnprovable = ({ node, who, cause }: HoldUp): boolean =>
      who === 'commits' && cause === 'disk-space' && !settings.semiSync && flavourOf(versions.get(node)!) === 'MariaDB'
    const unproven = holdUps.some(isUnprovable)
      ? 'with a full disk and without semi-sync, MariaDB cannot show that the replica has all commits'
      : undefined
    const delaysMove = why ?? unproven ?? ofRollback
    return {
      ...report,
      problems: [...holdUps.map(one => holdUpProblem(one, settings, versions.get(one.node)!)), ...report.problems],
      waits: holdUps.map(({ node, who, cause, forMs }) => ({ node, who, cause, seconds: Math.round(forMs / 1_000) })),
      ...(delaysMove && { delaysMove }),
    }
  }

  return { read, holdUps, schedules, addTo }
}
