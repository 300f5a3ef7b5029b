/**
 * What each node does regularly with its own database. If the database is not the primary, the node keeps it read-only and
 * replicating, and records the state of the primary.
 */

import { advise, toType } from '../../../common/advice.ts'
import type { NodeId } from '../../../common/types.ts'
import type { DataProblem, DataReport, GroupPresence } from '../../base/agent.ts'
import { watchCount } from '../pair/dataCount.ts'
import { tellInherited } from '../pair/inherited.ts'
import { plainRisk, risksFor, statesOf } from '../pair/judgeRisks.ts'
import type { Sighting } from '../pair/memory.ts'
import { notCopied, noteIfWithoutGtids } from '../pair/oldTables.ts'
import { tellCopy, tellHalfMade, tellNotRunning } from '../pair/ownCopy.ts'
import {
  execute,
  executeSlowly,
  type Pair,
  readOthers,
  recorded,
  situationOf,
  whyNotRecorded,
  withOwn,
} from '../pair/pair.ts'
import {
  errantIn,
  findPrimary,
  hasReceivedCommits,
  livingNodes,
  type Situation,
  sourceNode,
} from '../pair/promotionRule.ts'
import { sourceAddress, tryReplicationLogin, whyNoReturn, whyPasswordIsTooLong } from '../pair/replicationAccount.ts'
import { noteRole } from '../pair/turnedAway.ts'
import { awaitsUpgrade, closeReplica, dropOldPositions, restorePosition, startApplying } from '../roles/closing.ts'
import { hasRecord, recordOf, semiSyncOfPrimary } from '../roles/commitWaits.ts'
import { demote } from '../roles/demote.ts'
import { eventProblems, followEvents, runEvents, unableServers } from '../roles/events.ts'
import { confirmsFor, isReplicaBack } from '../roles/leaving.ts'
import { toReseed } from '../server/adviceCommands.ts'
import { type DatabaseState, hasApplierFailed, type Replica, reportedFailure } from '../server/databaseState.ts'
import { causeText, findFullFolder, stopsAllCommits, type Watch } from '../server/holdUps.ts'
import { formatGtids, type Gtids, hasReached, parseGtids, subtract } from '../sql/gtids.ts'
import { DatabaseError, ifDatabaseFails, type Session } from '../sql/session.ts'
import { type Statement, statementsFor } from '../sql/statements.ts'
import { accessProblems } from './access.ts'
import { saveErrant } from './errant.ts'
import { frailTables } from './frailTables.ts'
import { ownToSkip } from './goneBack.ts'
import { type Look, newLook } from './look.ts'
import { rejoinIfUnconfirmed, undoneWarning } from './rejoin.ts'
import { notCopiedText, statusOf, statusWithoutAnswer } from './status.ts'
import { recordRisks, setBack } from './watchSettings.ts'

export type Task =
  | { readonly do: 'nothing' }
  /** The database accepts writes, but its group does not run here. */
  | { readonly do: 'make-read-only' }
  | { readonly do: 'start-replica' }
  /** One of the two copies is invalid. */
  | { readonly do: 'stop-receiver' }
  /** The source refuses the replica, perhaps because the password or its use of TLS has changed; or the replica tries too seldom. */
  | { readonly do: 'log-in-again'; readonly source: string }
  | {
      readonly do: 'replicate'
      readonly source: string
      /** The database was not a replica before. */
      readonly wasPrimary: boolean
      /** The database has no transactions, so GTIDs cannot show whether it is a copy of the source. */
      readonly isEmpty: boolean
    }
  /** The database has transactions that the primary does not have: it must not become a replica. */
  | { readonly do: 'save-errant'; readonly source: string; readonly gtids: Gtids }
  /** The primary has those transactions after all. */
  | { readonly do: 'forget-errant' }
  /** A replica has connected: commits wait for it as soon as it has caught up. */
  | { readonly do: 'enable-semi-sync' }

const nothing: Task = { do: 'nothing' }

export function nextTask(situation: Situation, stand: GroupPresence, pauseLimitMs = 0): Task {
  const { own, node, holdUps = [] } = situation
  if (stand === 'leave-alone') return nothing
  if (stand === 'held') return own.readOnly ? nothing : taskOfPrimary(situation)
  if (!own.readOnly) return { do: 'make-read-only' }
  if (situation.isInvalid || situation.isPartnersInvalid) return taskWhileApart(situation)
  const primary = situation.mayConnect === false ? undefined : findPrimary(situation.others)
  const task = primary === undefined ? nothing : taskOfReplica(situation, ...primary)
  const mayPause = holdUps.some(one => one.node === node && one.cause === 'pause' && one.forMs < pauseLimitMs)
  // An applier that has ended by itself would do so again at each check.
  const { receiver, abortedForMs = pauseLimitMs } = own.replica ?? {}
  const hasJustAborted = receiver !== 'stopped' && abortedForMs < pauseLimitMs
  return task.do === 'start-replica' && (mayPause || hasJustAborted) ? nothing : task
}

/** One of the two copies is invalid, so nothing is replicated. What only this one has is saved all the same. */
function taskWhileApart(situation: Situation): Task {
  if ((situation.own.replica?.receiver ?? 'stopped') !== 'stopped') return { do: 'stop-receiver' }
  const primary = situation.isInvalid ? findPrimary(situation.others) : undefined
  const task = primary && taskOfReplica(situation, ...primary)
  return task?.do === 'save-errant' ? task : nothing
}

function taskOfPrimary(situation: Situation): Task {
  const { own, others, settings } = situation
  if (!settings.semiSync || own.semiSync === undefined || own.semiSync.sourceEnabled) return nothing
  return [...others.values()].some(other => other && confirmsFor(situation, other))
    ? { do: 'enable-semi-sync' }
    : nothing
}

function taskOfReplica(situation: Situation, source: string, primary: DatabaseState): Task {
  const { own, memory } = situation
  const hasSource = own.replica !== undefined && sourceNode(situation, own.replica) === source
  if (memory.isHalfMade || memory.isRestored || memory.damaged !== undefined) return nothing
  const isRefused =
    hasSource && (isLoginRefused(own.replica!) || isSlowToConnect(own.replica!) || lacksAuthority(situation))
  // The primary was read first, so its replica can seem to be ahead of it.
  const errant = hasSource ? errantIn(own, primary.gtids, primary.server) : subtract(own.gtids, primary.gtids)
  if (hasSource && !isRefused && own.replica!.receiver !== 'stopped' && own.replica!.applier === 'running')
    return memory.errant !== undefined && errant.size === 0 ? { do: 'forget-errant' } : nothing
  if (errant.size > 0) return { do: 'save-errant', source, gtids: errant }
  if (ownToSkip(own, primary, situation.settings.semiSync) !== undefined) return nothing
  if (isRefused) return { do: 'log-in-again', source }
  if (!hasSource)
    return { do: 'replicate', source, wasPrimary: own.replica === undefined, isEmpty: own.gtids.size === 0 }
  return reportedFailure(own.replica!) === undefined ? { do: 'start-replica' } : nothing
}

/** Errors of a login: a wrong password, a blocked host or account, and TLS that one side demands and the other does not use. */
const loginErrors = new Set([1045, 1129, 1698, 1862, 2026, 2061, 3118, 3159, 4151])

const isLoginRefused = (replica: Replica): boolean =>
  replica.receiver !== 'running' && loginErrors.has(replica.receiverErrno) && !hasApplierFailed(replica)

/** Only once it is stopped anyway, as after a restart of its server: new settings delete the relay log. */
const lacksAuthority = ({ own: { replica }, settings: { tls } }: Situation): boolean =>
  replica?.receiver === 'stopped' &&
  replica.applier === 'stopped' &&
  tls?.ca !== undefined &&
  replica.authority !== tls.ca &&
  reportedFailure(replica) === undefined

/** A replica that was set up by hand tries once a minute, and meanwhile commits wait for it. */
const isSlowToConnect = (replica: Replica): boolean =>
  replica.receiver === 'connecting' && replica.receiverErrno !== 0 && replica.retryS > 1 && !hasApplierFailed(replica)

/** The state of the primary as this node has just seen it, to be saved for a later promotion. Undefined: keep the saved state. */
export function sightingOf(situation: Situation, nowMs: number): Sighting | undefined {
  const { own, others, sighting } = situation
  const primary = findPrimary(others)
  if (own.replica === undefined || primary === undefined) return sightingOfLost(situation, nowMs)
  const [source, state] = primary
  if (sourceNode(situation, own.replica) !== source)
    return sighting?.source === source ? undefined : sightingOfLost(situation, nowMs)
  const receiving = own.replica.receiver === 'running'
  const wasHeldUp = receiving && situation.excused?.has(situation.node)
  return {
    source,
    writer: state.server,
    atMs: nowMs,
    receiving,
    inSync:
      receiving &&
      state.semiSync?.sourceOn === true &&
      own.semiSync?.replicaOn === true &&
      !situation.alone?.includes(source),
    ...(state.semiSync?.isEndless && { isEndless: true }),
    lagMs: wasHeldUp ? 0 : lagOf(situation, state, nowMs),
    ...(wasHeldUp && { wasHeldUp }),
    has: [...state.gtids].flatMap(([name, all]) => all.map(one => formatInterval(state, name, one))).join(','),
    needs: neededOf(own.replica, state),
    replicaStartedAtS: own.startedAtS,
    risks: risksFor(situation, situation.node).map(plainRisk),
  }
}

/**
 * MariaDB: the position that covers all commits which clients of the primary have seen. If the replica has received them, anything
 * beyond its position is still on its way, and a crash at this moment must not prevent the takeover.
 */
function neededOf(replica: Replica, primary: DatabaseState): string | undefined {
  if (primary.committedTo === undefined) return undefined
  return hasReceivedCommits(replica, primary) ? replica.received : primary.position
}

const formatInterval = ({ flavour }: DatabaseState, name: string, [first, last]: readonly [number, number]): string =>
  flavour === 'MariaDB' ? `${name}-${last}` : `${name}:${first}-${last}`

/**
 * Updates the record of a primary that is no longer seen writable. If it does not answer, it may still accept writes. If it
 * answers with an error, it is alive now. If it is read-only or stopped, it may have accepted writes until now, but accepts no more.
 */
function sightingOfLost(situation: Situation, nowMs: number): Sighting | undefined {
  const { others, notRunning, errors } = situation
  if (situation.sighting === undefined) return undefined
  const sighting = withReceived(situation, situation.sighting)
  const { source, lostAtMs = nowMs } = sighting
  if (notRunning.has(source) || others.get(source)?.readOnly === true)
    return { ...sighting, lostAtMs: sighting.lost === 'silent' ? nowMs : lostAtMs, closedAtMs: nowMs, lost: 'closed' }
  if (errors?.has(source)) {
    const { closedAtMs: _, ...open } = sighting
    return { ...open, lostAtMs: nowMs, lost: 'silent' }
  }
  return situation.sighting === sighting && sighting.lost === 'silent'
    ? undefined
    : { ...sighting, lostAtMs, lost: 'silent' }
}

/** The last commits came after the last check of the primary. If somebody deletes the relay log now, only this shows their loss. */
function withReceived(situation: Situation, sighting: Sighting): Sighting {
  const { flavour, replica } = situation.own
  const needs = sighting.needs ?? sighting.has
  const isOfSource = replica?.usesGtid && sourceNode(situation, replica) === sighting.source
  if (!isOfSource || hasReached(flavour, needs, replica.received)) return sighting
  return { ...sighting, needs: formatGtids(flavour, parseGtids(flavour, `${needs},${replica.received}`)) }
}

/**
 * How far this replica is behind the primary. The server reports its lag only while it is connected. If it is disconnected and
 * lacks transactions, the lag is that of the previous check plus the time since then.
 */
function lagOf({ own, sighting }: Situation, primary: DatabaseState, nowMs: number): number {
  const replica = own.replica!
  const reportedMs = (replica.behindS ?? 0) * 1_000
  if (replica.receiver === 'running' || subtract(primary.gtids, own.gtids).size === 0) return reportedMs
  return Math.max(reportedMs, (sighting?.lagMs ?? 0) + (nowMs - (sighting?.atMs ?? nowMs)))
}

/**
 * Checks all databases, does what the database of this node needs next, and returns the status, including database errors.
 * @param stand tells whether the group runs on this node. It is a function so that it can be asked after the databases have
 * answered: the group might start or stop while they are being read.
 */
export async function tend(pair: Pair, stand: () => GroupPresence, watch: Watch): Promise<DataReport> {
  const look = newLook(pair, watch)
  watch.stuck = undefined
  tellInherited(pair)
  tellHalfMade(pair)
  try {
    return await withOwn(pair, async session => {
      const others = await readOthers(pair, look.read)
      const own = await setBack(pair, session, await look.read(session, pair.node), others.others, stand())
      watch.silentSinceMs = undefined
      await noteRole(pair, own)
      await replaceDamagedMemory(pair, own, stand())
      await watchCount(pair, own, others.others, stand(), watch)
      await tellCopy(pair, session, own)
      const seen = await recordRisks(pair, situationOf(pair, own, others))
      const situation = { ...seen, holdUps: look.holdUps, excused: watch.excused, earlier: watch.states }
      watch.states = statesOf(situation)
      const sighting = sightingOf(situation, pair.host.clock.nowMs())
      if (sighting !== undefined) await pair.memory.saveSighting(sighting)
      const unrecorded = await whyNotRecorded(recordSuccessors(pair, situation, stand()))
      const isInUse = own.replica ? own.replica.receiver === 'running' : stand() === 'held' && !own.readOnly
      if (isInUse || own.gtids.size > 0) await noteIfWithoutGtids(pair, own)
      const ofWriters = await keepClosed(pair, session, situation, stand, watch)
      const now = stand()
      const task = nextTask(situation, now, pair.settings.pauseLimitMs)
      const failure = await perform(pair, session, situation, task)
      if (task.do === 'nothing' && stand() === 'not-held' && goesOn(situation))
        await dropOldPositions(pair, session, own, watch)
      if (task.do === 'save-errant' && stand() === 'not-held' && !situation.isInvalid)
        await rejoinIfUnconfirmed(pair, session, situation, watch)
      const ofEvents = await tendEvents(pair, session, situation, look, stand())
      const told = statusOf({ ...situation, memory: pair.memory.memory() }, now)
      const stuck = look.holdUps.find(one => one.node === pair.node && stopsAllCommits(one))
      if (stuck && told.ifDies !== undefined) watch.stuck = `commits wait for ${causeText(stuck)}`
      const failures = [failure, unrecorded, watch.notAlone].flatMap(why =>
        why === undefined ? [] : `${pair.node}: ${why}`,
      )
      const replicas = [...others.others].flatMap(([node, state]) => (state?.replica ? node : []))
      const isPrimary = now === 'held' && !own.readOnly
      const noReturn = isPrimary ? await whyNoReturn(pair, replicas, watch) : []
      const ofReturn = noReturn.map((why): DataProblem => ({ level: 'warning', text: `after a move, ${why}` }))
      const delaysMove = told.delaysMove ?? (noReturn.length < replicas.length ? undefined : noReturn[0])
      const ofCopies = isPrimary ? await missingCopies(pair, situation) : []
      const warnings = [
        ...ofReturn,
        ...undoneWarning(pair),
        ...ofWriters,
        ...(isPrimary ? frailTables(pair, watch) : []),
      ]
      const problems = [
        ...failures,
        ...told.problems,
        ...ofCopies,
        ...ofEvents,
        ...accessProblems(pair, own),
        ...warnings,
      ]
      return look.addTo({ ...told, problems, ...(delaysMove && { delaysMove }) })
    })
  } catch (error) {
    if (!(error instanceof DatabaseError)) throw error
    if (error.kind !== 'silent') watch.silentSinceMs = undefined
    if (error.kind === 'not-running') tellNotRunning(pair)
    return look.addTo(
      statusWithoutAnswer({ ...pair, memory: pair.memory.memory() }, error, await findFullFolder(watch, pair.settings)),
    )
  }
}

async function tendEvents(
  pair: Pair,
  session: Session,
  { own, others }: Situation,
  { schedules }: Look,
  stand: GroupPresence,
): Promise<readonly DataProblem[]> {
  try {
    if (stand === 'held' && !own.readOnly)
      return [
        ...eventProblems(pair, pair.node, own, await runEvents(pair, session, own, schedules)),
        ...unableServers(pair, schedules),
      ]
    const primary = findPrimary(others)
    if (primary === undefined || !own.readOnly) return []
    const mayChange = stand === 'not-held' && !pair.memory.memory().isHalfMade
    await followEvents(pair, mayChange ? own : undefined, primary, schedules)
    return [...eventProblems(pair, ...primary, schedules.get(primary[0])), ...unableServers(pair, schedules)]
  } catch (error) {
    if (!(error instanceof DatabaseError) || error.kind !== 'error') throw error
    return [`${pair.node}: its scheduled events cannot be switched: ${error.message}`]
  }
}

/** Closes a database that is not the primary to privileged accounts too. Returns why it stays open. */
async function keepClosed(
  pair: Pair,
  session: Session,
  { own, memory, others }: Situation,
  stand: () => GroupPresence,
  watch: Watch,
): Promise<DataProblem[]> {
  const { node } = pair
  const isKeptOpen = await awaitsUpgrade(pair, session, own, watch)
  const isSecond = own.replica !== undefined || findPrimary(others) !== undefined
  if (stand() !== 'not-held' || !isSecond || !own.readOnly || !own.letsPrivilegedWrite) return []
  // A copy must write, and has its own protection: see `closeForCopy`.
  if (memory.isHalfMade && own.flavour === 'MySQL') return []
  if (isKeptOpen) {
    const text = `${node}: privileged accounts can write to its database until mariadb-upgrade has run`
    return [
      { level: 'warning', code: 'WRITERS', text, ...advise(toType('if it does not run', 'mariadb-upgrade', node)) },
    ]
  }
  if (own.flavour === 'MySQL' || own.replica || !own.semiSync?.sourceEnabled) await closeReplica(pair, session, own)
  else {
    const outcome = await demote(pair)
    if (!outcome.ok) return [`${node}: ${outcome.why}`]
  }
  return []
}

/** The stop of an applier would wait for a long statement. */
const goesOn = ({ own, node, earlier }: Situation): boolean =>
  own.replica?.idle === true || own.applied !== earlier?.get(node)?.applied

/** Replaces a damaged record if the role is plain to see. A half rebuilt database is neither a replica nor writable. */
async function replaceDamagedMemory(pair: Pair, own: DatabaseState, stand: GroupPresence): Promise<void> {
  const { damaged } = pair.memory.memory()
  const isPrimary = stand === 'held' && !own.readOnly
  if (damaged === undefined || (!isPrimary && own.replica === undefined)) return
  pair.host.note(`${pair.resource}: ${damaged} was damaged; Tandem writes it again from the state of the database`)
  // `recordSuccessors` makes it `primary`, together with the nodes that could take over.
  await recorded(pair, pair.memory.begin(isPrimary ? 'unknown' : 'replica'))
}

/**
 * While this node runs the primary, records which other nodes could take over if it crashed. After a crash, this node is not
 * promoted again until their databases answer, because they might have newer data. A node stays in the record for twice
 * semi_sync_timeout after its last answer: its replica refuses to take over after one such timeout, and the second is a margin.
 * While commits wait without a timeout, the replica may take over however long it has been silent.
 * A node that was shut down, and for which commits do not wait, leaves the record at once.
 */
async function recordSuccessors({ memory, settings, host }: Pair, situation: Situation, stand: GroupPresence) {
  const { own, others } = situation
  if (stand === 'not-held' && memory.memory().role === 'primary' && findPrimary(others) !== undefined)
    return memory.remember({ role: 'unknown' })
  if (stand !== 'held' || own.readOnly) return
  const nowMs = host.clock.nowMs()
  const isEndless = own.semiSync?.sourceOn && own.semiSync.isEndless
  const answering = (isEndless ? [...others.keys()] : livingNodes(situation)).map(node => [node, nowMs] as const)
  const isGone = (node: string, state: DatabaseState | undefined): boolean =>
    host.cluster?.hasLeft(node as NodeId) === true && !(state && confirmsFor(situation, state))
  const isAlone = settings.semiSync && own.semiSync?.sourceEnabled === false
  const gone = isAlone ? [...others].filter(other => isGone(...other)) : []
  const longAgo = gone.map(([node]) => [node, Number.MIN_SAFE_INTEGER] as const)
  const answers = { ...memory.answers(), ...Object.fromEntries([...answering, ...longAgo]) }
  await memory.saveAnswers(answers)
  const isRecent = (node: string): boolean => nowMs - answers[node]! <= 2 * settings.semiSyncTimeoutMs
  // Save the role with each check, because saving it during the promotion might have failed on a full disk.
  await memory.remember({ role: 'primary', successors: Object.keys(answers).filter(isRecent) })
}

/** Performs the task. Returns why it failed, for `tandem status`, or undefined. */
async function perform(pair: Pair, session: Session, situation: Situation, task: Task): Promise<string | undefined> {
  const { own, memory, others } = situation
  const { host, resource } = pair
  const statements = statementsFor(own.version)
  switch (task.do) {
    case 'nothing':
      return
    case 'make-read-only': {
      host.note(
        `${resource}: the database of ${pair.node} accepted writes, but its group does not run there: Tandem makes it read-only`,
      )
      const outcome = await demote(pair)
      return outcome.ok ? undefined : outcome.why
    }
    case 'start-replica':
      if (own.replica!.receiverErrno === 0) host.note(`${resource}: ${startAgainText(pair.node, own.replica!)}`)
      await restorePosition(session, own)
      await execute(session, ...semiSyncOfReplica(pair, own))
      await startApplying(pair, session, statements.startReplica).catch((error: unknown) => {
        if (!(error instanceof DatabaseError && error.errno === damagedSourceFiles)) throw error
        // The next check sets the source anew, and the primary sends again what the relay log had.
        return executeSlowly(pair, session, statements.removeSource)
      })
      // The primary has them after all: MySQL lists a transaction only when its commit has stopped waiting for a replica.
      if (memory.errant !== undefined) await recorded(pair, pair.memory.begin('replica'))
      return
    case 'stop-receiver':
      host.note(`${resource}: one of the two copies is invalid, so Tandem stops the replication on ${pair.node}`)
      await executeSlowly(pair, session, statements.stopReceiver)
      return
    case 'forget-errant':
      await recorded(pair, pair.memory.begin('replica'))
      return
    case 'enable-semi-sync':
      // The guard would end the wait for a node without Tandem again.
      if ((hasRecord(pair) && recordOf(pair)!.isPartnerGone()) || !(await isReplicaBack(pair, situation))) return
      await execute(session, ...semiSyncOfPrimary(pair, own.semiSync!.names, true))
      host.note(`${resource}: a replica has caught up, so commits wait from now on until a replica has received them`)
      return
    case 'save-errant': {
      const gtids = formatGtids(own.flavour, task.gtids)
      if (memory.errant?.gtids === gtids && 'file' in memory.errant) return
      const saved = await saveErrant(pair, session, own, task.gtids)
      // That has taken a while.
      if (pair.memory.memory().isHalfMade) return
      await pair.memory.remember({ role: 'replica', errant: { gtids, ...saved } })
      if ('file' in saved)
        host.note(
          `${resource}: the database has transactions that ${task.source} lacks (${gtids}), so it is not made a replica; they are saved in ${saved.file}`,
        )
      return
    }
    case 'log-in-again': {
      const failure = whyPasswordIsTooLong(pair.settings, own) ?? (await tryReplicationLogin(pair, task.source))
      if (failure !== undefined) return failure
      const source = sourceAddress(pair.settings, own, [task.source, others.get(task.source)!])
      await executeSlowly(pair, session, statements.stopReplica)
      await execute(session, ...semiSyncOfReplica(pair, own), ...statements.replicateFrom(source, false))
      await startApplying(pair, session, statements.startReplica)
      return
    }
    case 'replicate':
      return replicate(pair, session, own, others.get(task.source)!, task)
  }
}

/** The error of a MariaDB that cannot read master.info or relay-log.info, as after a power loss. */
const damagedSourceFiles = 1201

const startAgainText = (node: string, replica: Replica): string =>
  replica.receiver !== 'stopped'
    ? `the applier of ${node} has ${replica.applierErrno ? 'stopped' : 'been stopped for longer than pause_limit'}: Tandem starts it`
    : `replication on ${node} is stopped: Tandem starts it. A backup may stop only the applier (SQL_THREAD), or use "tandem maintenance"`

/** The semi-sync settings of a replica. They are sent at each start of replication, because a server restart resets them. */
function semiSyncOfReplica({ settings }: Pair, own: DatabaseState): readonly Statement[] {
  if (own.semiSync === undefined) return []
  const semiSync = own.semiSync.names
  return [
    [`SET GLOBAL ${semiSync.sourceEnabled}=OFF`],
    [`SET GLOBAL ${semiSync.replicaEnabled}=${settings.semiSync ? 'ON' : 'OFF'}`],
  ]
}

async function replicate(
  pair: Pair,
  session: Session,
  own: DatabaseState,
  primary: DatabaseState,
  { source, wasPrimary, isEmpty }: Extract<Task, { do: 'replicate' }>,
): Promise<string | undefined> {
  const { host, resource, memory, settings } = pair
  const missing = isEmpty ? await notCopied(pair, pair.node, source, memory.memory().isWholeWithoutGtids === true) : ''
  if (memory.memory().isHalfMade) return undefined // a copy has begun during this check
  if (missing !== '') {
    await memory.remember({ lacks: { source, databases: missing } })
    return undefined
  }
  const tooLong = whyPasswordIsTooLong(settings, own)
  if (tooLong !== undefined) return tooLong
  const statements = statementsFor(own.version)
  // Also if the server shows no source: a power loss can leave an empty master.info, with which MariaDB accepts no new one.
  await executeSlowly(pair, session, statements.stopReplica, statements.removeSource)
  await execute(session, ...semiSyncOfReplica(pair, own))
  const account = sourceAddress(settings, own, [source, primary])
  await execute(session, ...statements.replicateFrom(account, wasPrimary))
  await startApplying(pair, session, statements.startReplica)
  await recorded(pair, memory.begin('replica'))
  host.note(`${resource}: the database of ${pair.node} is now a replica of ${source}`)
  return undefined
}

/** What the node of an empty database says about it, for the status on the node of the primary. */
async function missingCopies(pair: Pair, { others, earlier }: Situation): Promise<DataProblem[]> {
  const found: DataProblem[] = []
  const isApart = (state?: DatabaseState): boolean =>
    state?.readOnly === true && !state.replica && state.gtids.size === 0
  for (const [node, state] of others) {
    if (!isApart(state)) continue
    // A former primary is a replica by the next check.
    const mayBeWhole = !isApart(earlier?.get(node))
    const missing = await notCopied(pair, node, pair.node, mayBeWhole).catch(ifDatabaseFails(''))
    const advice = advise('wait if a copy is being made', toReseed(pair.settings, node))
    if (missing !== '') found.push({ level: 'warning', text: notCopiedText(node, pair.node, missing), ...advice })
  }
  return found
}
