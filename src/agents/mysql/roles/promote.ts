/** Makes the database of this node the primary, or returns why not. */
import { advise, toType } from '../../../common/advice.ts'
import { exactSpan } from '../../../common/duration.ts'
import { shellWord } from '../../../common/shellWord.ts'
import type { NodeId, Outcome } from '../../../common/types.ts'
import { ownMs, pause } from '../../../system/clock.ts'
import { done, failed } from '../../base/results.ts'
import { acceptRestore, isRestoredAtStart } from '../pair/dataCount.ts'
import { forgetInherited, rememberInherited } from '../pair/inherited.ts'
import { noteIfWithoutGtids } from '../pair/oldTables.ts'
import { copyOf } from '../pair/ownCopy.ts'
import {
  execute,
  executeSlowly,
  listDatabases,
  type Pair,
  readOthers,
  recorded,
  situationOf,
  withDatabaseOf,
  withOwn,
} from '../pair/pair.ts'
import {
  canBeOverridden,
  decidePromotion,
  hasAllConfirmed,
  hasAppliedAll,
  needsRelayFiles,
  type Promotion,
  type PromotionRefusal,
  refuseIfBehind,
  sourceNode,
  whatIsMissing,
} from '../pair/promotionRule.ts'
import {
  abortText,
  type DatabaseState,
  goodbyeTimeout,
  hasApplierFailed,
  type Replica,
  readState,
  replicationFailure,
} from '../server/databaseState.ts'
import { keepRelayLog } from '../server/logFiles.ts'
import { hasReached, includesAll, isSamePosition } from '../sql/gtids.ts'
import { ifDatabaseFails, type Session } from '../sql/session.ts'
import { statementsFor, unsupported } from '../sql/statements.ts'
import { hasAbortedSince } from './aborts.ts'
import { openToClients, startApplying } from './closing.ts'
import { semiSyncOfPrimary, standingOf, untilAlone } from './commitWaits.ts'
import { untilWritesPass, whileEndingBlockers } from './endBlockers.ts'
import { logFilteredTail } from './filteredTail.ts'
import { applyFiles } from './relayFiles.ts'

/** Promotes the database of this node, or returns why that is refused. Throws a DatabaseError if the database reports an error. */
export function promote(pair: Pair): Promise<Outcome> {
  return withOwn(pair, async session => {
    // Read this database first. Otherwise a transaction replicated between the two reads would seem to exist only here.
    const own = await readState(session)
    const old = unsupported(own.version)
    if (old !== undefined) return failed(old)
    const decision = await decide(pair, own)
    return whileEndingBlockers(pair, () => perform(pair, session, own, decision))
  })
}

/**
 * Decides on the promotion. Retries for up to drain_timeout while another database does not answer (it might still be starting
 * after a power loss), or still accepts writes (its node might still be stopping the group).
 */
async function decide(pair: Pair, own: DatabaseState): Promise<Promotion> {
  const untilMs = ownMs(pair.host.clock) + pair.settings.drainTimeoutMs
  for (;;) {
    const seen = await readOthers(pair)
    // The state folder may have no room for that fact.
    const isRestored = (await isRestoredAtStart(pair, own, seen.others)) || undefined
    const situation = situationOf(pair, own, seen)
    const decision = decidePromotion({ ...situation, memory: { ...situation.memory, isRestored } })
    if ('applyFirst' in decision && typeof decision.applyFirst === 'object')
      return {
        ...decision,
        applyFirst: { ...decision.applyFirst, state: seen.others.get(decision.applyFirst.source)! },
      }
    const why = 'refused' in decision ? decision.refused : undefined
    const isAccepted = pair.memory.accepted() !== undefined || areOthersLost(pair) || isChosen(pair)
    const waits = why === 'two-primaries' || (why === 'silent' && !isAccepted)
    if (!waits || ownMs(pair.host.clock) >= untilMs) return decision
    await pause(pair.host.clock, 500)
  }
}

/** `tandem takeover all --accept-lost-nodes` gives up the writes that only the other nodes have. */
const areOthersLost = ({ settings, node, host }: Pair): boolean =>
  [...settings.addresses.keys()].every(one => one === node || host.cluster?.isLost(one as NodeId))

/** An order that accepts a stale copy covers each loss, but not a database that is half made. */
function isChosen(pair: Pair): boolean {
  const { isHalfMade, lacks, damaged } = pair.memory.memory()
  return copyOf(pair)?.isChosen() === true && !isHalfMade && lacks === undefined && damaged === undefined
}

/** Whether the database is a whole copy that may be old. That order does not cover one with gaps, or one that was never filled. */
const lacksOnlyNewest = ({ memory }: Pair, own: DatabaseState, refusal: PromotionRefusal): boolean =>
  ['silent', 'not-in-sync', 'lagging', 'broken'].includes(refusal) &&
  own.gtids.size > 0 &&
  memory.memory().lacks === undefined

async function perform(pair: Pair, session: Session, own: DatabaseState, decision: Promotion): Promise<Outcome> {
  if ('refused' in decision) {
    if (!canBeOverridden(decision.refused)) return failed(decision.why)
    // That order belongs on the other node, if on any.
    const isOtherBetter =
      (decision.refused === 'behind' && !copyOf(pair)?.isPartnersInvalid()) ||
      (decision.refused === 'restored' && copyOf(pair) !== undefined)
    if (isOtherBetter && pair.memory.accepted() === undefined && !isChosen(pair))
      return failed(`the database of ${pair.node} is not promoted: ${decision.why}`)
    if (!areOthersLost(pair) || !lacksOnlyNewest(pair, own, decision.refused))
      return promoteIfAccepted(pair, session, own, decision.why, false, decision.missing as NodeId | undefined)
    const failure = own.replica && (await applyRelayLog(pair, session, 'received'))
    if (failure !== undefined) return promoteIfAccepted(pair, session, own, failure, true)
    pair.host.note(`${pair.resource}: promoted although ${decision.why}; an operator has declared the other nodes lost`)
    return takeRole(pair, session, { mayMissData: true })
  }
  if (decision.do === 'nothing') {
    const why = own.semiSync?.sourceOn ? undefined : await untilAlone(pair)
    if (why !== undefined) return failed(why)
    await openToClients(pair, session, own)
    await recorded(pair, pair.memory.remember({ role: 'primary' }))
    return done
  }
  const { applyFirst } = decision
  if (applyFirst === 'nothing') {
    const missing = own.gtids.size === 0 ? await findFilledDatabase(pair, session) : undefined
    if (missing !== undefined) return promoteIfAccepted(pair, session, own, missing)
    return takeRole(pair, session, { replicaComes: await hasReplica(pair) })
  }
  const failure = await applyRelayLog(pair, session, typeof applyFirst === 'string' ? 'received' : applyFirst)
  if (failure !== undefined) return promoteIfAccepted(pair, session, own, failure, true)
  if (applyFirst === 'received') return takeRole(pair, session)
  if (applyFirst === 'received, and compare') {
    const behind = refuseIfBehind(situationOf(pair, await readState(session), await readOthers(pair, readState)))
    if (behind === undefined || !('why' in behind)) return takeRole(pair, session, { isSourceOld: true })
    return promoteIfAccepted(pair, session, own, behind.why, true)
  }
  const difference = await compareWithSource(pair, session, applyFirst)
  return typeof difference === 'string' ? failed(difference) : takeRole(pair, session, difference)
}

/**
 * Returns a reason to refuse the promotion if another server has databases that this one lacks. Used if this server has no GTIDs:
 * comparing GTIDs cannot reveal data that were written before the binary log was enabled.
 */
async function findFilledDatabase(pair: Pair, session: Session): Promise<string | undefined> {
  const { lacks } = pair.memory.memory()
  if (lacks !== undefined)
    return `it is not a copy of the database of ${lacks.source} (${lacks.databases}): start the group on ${lacks.source}`
  const here = await listDatabases(session)
  for (const node of pair.settings.addresses.keys()) {
    if (node === pair.node) continue
    const there = await withDatabaseOf(pair, node, listDatabases).catch(ifDatabaseFails([]))
    const missing = there.filter(name => !here.includes(name))
    if (missing.length > 0)
      return `the server of ${node} has databases that are missing on ${pair.node} (${missing.join(', ')}): start the group on ${node}`
  }
  return undefined
}

/** Checks that the old primary is still read-only and at the same position as this database. If not, returns what is wrong. */
async function compareWithSource(
  pair: Pair,
  session: Session,
  { source, to }: { readonly source: string; readonly to: string },
): Promise<string | TakeOptions> {
  const own = await readState(session)
  const old = await withDatabaseOf(pair, source, readState)
  if (!old.readOnly)
    return `the database of ${source} accepts writes again: make it read-only (SET GLOBAL read_only = ON), or stop it`
  if (isSamePosition(own.flavour, own.position, old.position)) return { replicaComes: true }
  if (old.position === to && includesAll(old.gtids, own.gtids) && hasAllConfirmed(own, old)) {
    pair.host.note(
      `${pair.resource}: ${source} is at ${to}, but sends nothing after ${own.position}; no client was told of the rest`,
    )
    return { unconfirmedTo: to }
  }
  return `replication has caught up, but ${source} is at ${old.position} and ${pair.node} at ${own.position}: a client writes although both databases are read-only; find it with SHOW PROCESSLIST on both nodes`
}

/** After a restart in place, the replica still takes each commit for one that has waited for it, unless it had left. */
async function hasReplica(pair: Pair): Promise<boolean> {
  const { successors } = pair.memory.memory()
  const follows = ({ replica, semiSync }: DatabaseState): boolean =>
    replica !== undefined &&
    sourceNode(pair, replica) === pair.node &&
    replicationFailure(replica) === undefined &&
    semiSync?.replicaEnabled === true
  if (copyOf(pair)?.isPartnersInvalid()) return false
  const { others } = await readOthers(pair)
  return [...others].some(([node, other]) => other && follows(other) && successors?.includes(node) !== false)
}

/**
 * Promotes in spite of the refusal if an operator has accepted a loss of data.
 * @param lastOn the node of the former primary, if the refusal ends when that server answers.
 */
async function promoteIfAccepted(
  pair: Pair,
  session: Session,
  own: DatabaseState,
  refusal: string,
  hasTriedToApply = false,
  lastOn?: NodeId,
): Promise<Outcome> {
  const { memory, resource, host, node } = pair
  const accepted = memory.accepted()
  // The other database has the data, so no order is named for this one.
  if (accepted === undefined && memory.memory().isHalfMade)
    return failed(`the database of ${node} is not promoted: ${refusal}`)
  if (accepted === undefined && !isChosen(pair)) {
    const command = `tandem mysql promote ${shellWord(resource)} --accept-data-loss --reason WHY`
    const { fix, commands } = lastOn
      ? advise(
          `Start the database server of ${lastOn}, which was the primary`,
          toType('to do without it, although data may be lost', command, node),
        )
      : advise(toType('To promote it although data may be lost', command, node))
    const why = `the database of ${node} is not promoted: ${refusal}. ${fix}`
    return { ok: false, why, commands, ...(lastOn && { lastOn }) }
  }
  host.note(
    `${resource}: promoted although ${refusal}; an operator accepted this${accepted ? `: ${accepted.reason}` : ''}`,
  )
  const isApplied = own.replica === undefined || (!hasTriedToApply && (await appliesAll(pair, session, own.replica)))
  const kept = isApplied ? undefined : await keepRelayLog(pair, session, own.replica!)
  if (kept !== undefined) host.note(`${resource}: ${node} may not have applied all that it has received; ${kept}`)
  const outcome = await takeRole(pair, session, { mayMissData: true, isAccepted: accepted !== undefined })
  if (!outcome.ok || accepted === undefined) return outcome
  memory.clearAcceptance()
  await recorded(pair, memory.remember({ forced: { ...accepted, refusal: kept ? `${refusal}; ${kept}` : refusal } }))
  return outcome
}

async function appliesAll(pair: Pair, session: Session, replica: Replica): Promise<boolean> {
  if (hasApplierFailed(replica)) return false
  const failure = await applyRelayLog(pair, session, 'received')
  if (failure !== undefined) pair.host.note(`${pair.resource}: ${failure}`)
  return failure === undefined
}

interface TakeOptions {
  /** An operator has accepted that transactions are missing. */
  readonly mayMissData?: boolean
  /** By `tandem mysql promote`, which alone also accepts a database that is half made. */
  readonly isAccepted?: boolean
  /** True if the old primary answers and will soon be a replica. The new primary then makes commits wait for it from the start. */
  readonly replicaComes?: boolean
  /** The old primary has gone back in time, so its binary log is not the one that this replica has read. */
  readonly isSourceOld?: boolean
  /** What the old primary counts up to this position and has not sent, it has confirmed to no client. */
  readonly unconfirmedTo?: string
}

/**
 * Makes the database writable. Before that, stops replication from the old primary, and checks again that all received
 * transactions are applied: more of them may have arrived meanwhile.
 */
async function takeRole(
  pair: Pair,
  session: Session,
  {
    mayMissData = false,
    isAccepted = false,
    replicaComes = false,
    isSourceOld = false,
    unconfirmedTo,
  }: TakeOptions = {},
): Promise<Outcome> {
  const { host, resource, memory } = pair
  const before = await readState(session)
  const statements = statementsFor(before.version)
  const inherits =
    before.flavour === 'MariaDB' && standingOf(pair) === 'both' && !mayMissData && !replicaComes && !isSourceOld
  forgetInherited(pair)
  if (before.replica !== undefined) {
    if ((before.values.get(goodbyeTimeout) ?? '1') !== '1') await execute(session, [`SET GLOBAL ${goodbyeTimeout}=1`])
    if (before.replica.receiver !== 'stopped') await executeSlowly(pair, session, statements.stopReceiver)
    const rest = mayMissData ? 'applied' : await applyRest(pair, session)
    if (rest === 'late')
      return failed(
        'the database received more transactions just before its promotion and still applies them: try again',
      )
    if (rest !== 'applied') return promoteIfAccepted(pair, session, before, rest.failure, true)
    const missing = mayMissData ? undefined : await findMissing(pair, session, unconfirmedTo)
    if (missing !== undefined) return promoteIfAccepted(pair, session, before, missing, true)
  }
  // The former primary gets no acknowledgement from here any more, and a refusal still leaves a replica behind.
  const why = replicaComes && before.semiSync !== undefined ? undefined : await untilAlone(pair)
  if (why !== undefined) return failed(why)
  if (before.replica !== undefined) {
    const { sourceHost, sourcePort, received } = before.replica
    await stopReplica(pair, session, before)
    host.note(
      `${resource}: the database is no longer a replica of ${sourceHost}:${sourcePort}; it had received ${received} and applied ${before.applied}`,
    )
    if (inherits && !areOthersLost(pair)) await recorded(pair, rememberInherited(pair, await readState(session)))
    await executeSlowly(pair, session, statements.removeSource)
    if (before.flavour === 'MariaDB') await logFilteredTail(pair, await readState(session))
  }
  if (before.semiSync !== undefined)
    await execute(session, ...semiSyncOfPrimary(pair, before.semiSync.names, replicaComes))
  if (memory.memory().isHalfMade && !isAccepted) return failed(`a new copy of the database of ${pair.node} has begun`)
  await acceptRestore(pair, before)
  await openToClients(pair, session, before)
  await execute(session, ...statements.readOnly(false))
  const after = await readState(session)
  if (after.readOnly || after.replica !== undefined)
    return failed(
      `the database is still ${after.readOnly ? 'read-only' : 'a replica'} after the promotion: read the log of the server`,
    )
  if (before.replica !== undefined) await untilWritesPass(pair, session, before.flavour)
  await recorded(pair, isAccepted ? memory.endCopy('primary') : memory.begin('primary'))
  await noteIfWithoutGtids(pair, after)
  memory.forgetSighting()
  return done
}

/** The last proof before a promotion: the database has applied all that this node saw on its source. If not, returns what it lacks. */
async function findMissing(pair: Pair, session: Session, unconfirmedTo?: string): Promise<string | undefined> {
  const sighting = pair.memory.sighting()
  const own = await readState(session)
  const isOfSource = own.replica !== undefined && sourceNode(pair, own.replica) === sighting?.source
  return sighting !== undefined && isOfSource ? whatIsMissing(own, sighting, unconfirmedTo) : undefined
}

/** Stops replication. If that takes long, the log says why. */
async function stopReplica(pair: Pair, session: Session, { version, flavour }: DatabaseState): Promise<void> {
  const why = `${pair.resource}: replication is still stopping; if the primary died while it sent a transaction, MySQL waits 60 s for the rest`
  const cancel = flavour === 'MySQL' ? pair.host.clock.after(5_000, () => pair.host.note(why)) : undefined
  await executeSlowly(pair, session, statementsFor(version).stopReplica).finally(cancel)
}

/**
 * Waits until the replica has applied all received transactions. If `applyFiles` has applied the relay log, nothing is left to wait
 * for.
 */
async function applyRest(pair: Pair, session: Session): Promise<'applied' | 'late' | { readonly failure: string }> {
  const untilMs = ownMs(pair.host.clock) + pair.settings.drainTimeoutMs
  for (;;) {
    const state = await readState(session)
    const { replica } = state
    if (replica === undefined || hasAppliedAll(state, replica)) return 'applied'
    if (hasApplierFailed(replica)) return { failure: replicationFailure(replica)! }
    if (replica.applier === 'stopped') return needsRelayFiles(state, replica) ? 'applied' : 'late'
    if (ownMs(pair.host.clock) >= untilMs) return 'late'
    await pause(pair.host.clock, 20)
  }
}

/** How far to apply the relay log: to a position of the source or, if the source does not answer, to the end (`received`). */
export type Target = { readonly to: string; readonly state?: DatabaseState } | 'received'

/**
 * The next step in applying the relay log, which holds the transactions that a replica has received. They must all be applied
 * before the promotion, which deletes that log. `apply-files` applies the log files with mariadb-binlog.
 */
export type RelayStep =
  | 'done'
  | 'wait'
  | 'start-applier'
  | 'start-replica'
  | 'apply-files'
  | 'remove-delay'
  | 'stop-replica'
  | { readonly failed: string }

/** Decides on the next step in applying the relay log. Only a delay is a reason to stop a running replication thread. */
export function nextStep(state: DatabaseState, replica: Replica, target: Target): RelayStep {
  // What has been received can be applied, whatever has stopped the receiver.
  const failure = replicationFailure(target === 'received' ? { ...replica, receiverErrno: 0 } : replica)
  if (failure !== undefined) return { failed: failure }
  if (target !== 'received') {
    if (hasReached(state.flavour, state.position, target.to)) return 'done'
    if (replica.delayS > 0) return 'remove-delay'
    if (replica.receiver === 'stopped') return 'start-replica'
    return replica.applier === 'stopped' ? 'start-applier' : 'wait'
  }
  if (needsRelayFiles(state, replica)) return 'apply-files'
  // A stopped MySQL knows what its relay log holds. Started again, it might wait for the rest of an incomplete transaction.
  if (hasAppliedAll(state, replica) && (replica.applier === 'running' || state.flavour === 'MySQL')) return 'done'
  // MariaDB cannot remove the delay and keep its relay log. Once it has stopped, the log is applied from its files.
  if (replica.delayS > 0 && replica.usesGtid) return state.flavour === 'MySQL' ? 'remove-delay' : 'stop-replica'
  return replica.applier === 'stopped' ? 'start-applier' : 'wait'
}

const checkAgainMs = 50
/** A source that sends nothing for so long has no more. */
const drainedMs = 2_000

/** Makes the replica apply its relay log up to `target`. Returns why that failed, or undefined. */
export async function applyRelayLog(pair: Pair, session: Session, target: Target): Promise<string | undefined> {
  const untilMs = ownMs(pair.host.clock) + pair.settings.drainTimeoutMs
  let last = { offset: -1, atMs: 0 }
  let beforeStart: DatabaseState | undefined
  for (;;) {
    const state = await readState(session)
    if (state.replica === undefined) return 'another program has removed the replication settings of the database'
    const step = nextStep(state, state.replica, target)
    if (step === 'done') return undefined
    const [{ offset }, nowMs] = [state.replica.readTo, ownMs(pair.host.clock)]
    if (offset !== last.offset) last = { offset, atMs: nowMs }
    const source = target === 'received' ? undefined : target.state
    if (source && nowMs - last.atMs >= drainedMs && hasAllConfirmed(state, source)) return undefined
    if (typeof step === 'object') return step.failed
    const statements = statementsFor(state.version)
    if (step === 'apply-files') return applyFiles(pair, session, state)
    if (step === 'start-applier') {
      if (beforeStart && hasAbortedSince(beforeStart, state)) return `${abortText}: read the error log of the server`
      beforeStart = state
      await startApplying(pair, session, statements.startApplier)
    }
    if (step === 'start-replica') await startApplying(pair, session, statements.startReplica)
    if (step === 'remove-delay' || step === 'stop-replica') {
      pair.host.note(
        `${pair.resource}: the replica has a delay of ${state.replica.delayS} s; it applies the rest at once`,
      )
      await executeSlowly(
        pair,
        session,
        ...(step === 'stop-replica' ? [statements.stopReplica] : statements.removeDelay),
      )
    }
    if (ownMs(pair.host.clock) >= untilMs) return explainTimeout(pair, state, target)
    await pause(pair.host.clock, checkAgainMs)
  }
}

function explainTimeout({ settings }: Pair, { applied, replica }: DatabaseState, target: Target): string {
  const goal = target === 'received' ? replica!.received : target.to
  return `the replica needs longer than drain_timeout (${exactSpan(settings.drainTimeoutMs)}) to apply what it has received (it is at ${applied || 'the beginning'} and must reach ${goal}); no transaction is lost, and it goes on until the next attempt`
}
