/**
 * Decides whether a database may become the primary. This depends on the state of all databases, and on what this node last saw
 * of the old primary.
 */
import { exactSpan, seconds } from '../../../common/duration.ts'
import type { HostPort, MysqlSettings } from '../config/settings.ts'
import type { Login } from '../server/adviceCommands.ts'
import { type DatabaseState, hasApplierFailed, type Replica, replicationFailure } from '../server/databaseState.ts'
import type { HoldUp } from '../server/holdUps.ts'
import { formatGtids, type Gtids, hasReached, isWrittenBy, parseGtids, subtract, union } from '../sql/gtids.ts'
import { whyAtRisk } from './judgeRisks.ts'
import type { Memory, Sighting } from './memory.ts'
import type { RiskRecords } from './missingRows.ts'

/** The state of the database of each other node; undefined if that database does not answer. */
export type Others = ReadonlyMap<string, DatabaseState | undefined>

export interface OthersSeen {
  readonly others: Others
  /** The nodes that did not answer because no database process listens there. */
  readonly notRunning: ReadonlySet<string>
  /** The nodes whose database answered with an error instead of its state, and the text of that error. Such a database is alive. */
  readonly errors?: ReadonlyMap<string, string>
  /**
   * For each node, the latest time at which it might still have been alive, judging by its heartbeats. No entry if that is unknown.
   */
  readonly aliveUntilMs: ReadonlyMap<string, number>
}

/** The nodes whose database is known to run: it has told its state, or an error. */
export const livingNodes = ({ others, errors }: OthersSeen): string[] =>
  [...others].flatMap(([node, other]) => (other !== undefined || errors?.has(node) ? [node] : []))

export interface Situation extends OthersSeen {
  /** The node of the database that is to be promoted. */
  readonly node: string
  readonly own: DatabaseState
  readonly memory: Memory
  readonly sighting: Sighting | undefined
  /** The path of the file of the sighting, if that file is damaged. */
  readonly damagedSighting?: string | undefined
  /** See `MemoryFiles`. */
  readonly left?: string | undefined
  readonly nowMs?: number
  /** See `isAfterBoot` in memory.ts. */
  readonly isAfterBoot?: boolean
  /** The record of who has the data says that this node has every confirmed write. */
  readonly isInRecord?: boolean
  /** And that its partner may lack some. */
  readonly isAloneInRecord?: boolean
  /** See `OwnCopy`. Undefined outside a pair, and without the manager. */
  readonly isInvalid?: boolean | undefined
  readonly isPartnersInvalid?: boolean | undefined
  readonly mayConnect?: boolean | undefined
  /** The nodes for which `saysAlone` holds. */
  readonly alone?: readonly string[]
  /** The nodes on which Tandem has ended and left the group running, as in maintenance. */
  readonly unwatched?: readonly string[]
  /** What holds up each database, and the replicas that are behind only for that reason. */
  readonly holdUps?: readonly HoldUp[]
  readonly excused?: ReadonlySet<string>
  /** The states at the check before this one. */
  readonly earlier?: ReadonlyMap<string, DatabaseState>
  readonly records?: RiskRecords | undefined
  readonly settings: Pick<
    MysqlSettings,
    'addresses' | 'maxLagMs' | 'semiSync' | 'semiSyncTimeoutMs' | 'acceptedFilters'
  > &
    Login
}

export type PromotionRefusal =
  /** Another database accepts writes, or is alive and does not tell whether it does. */
  | 'two-primaries'
  /** Replication has stopped at an error, or was not connected. */
  | 'broken'
  | 'lagging'
  /** The database has transactions that the primary did not have. */
  | 'errant'
  /** The last acknowledged commits may be missing. */
  | 'not-in-sync'
  /** Another database has more transactions. */
  | 'behind'
  /** Each of two databases has transactions that the other lacks. */
  | 'diverged'
  /** A database that may have more transactions does not answer. */
  | 'silent'
  /** A setting, or a replica that Tandem does not know, may have kept rows from the database. */
  | 'at-risk'
  /** Its datadir was put back. */
  | 'restored'
  | 'unknown'

export type Promotion =
  | { readonly do: 'nothing' }
  | {
      readonly do: 'promote'
      /**
       * Which transactions the replica must apply before its promotion: none, all that it has received, or all up to the position
       * `to` of the old primary `source`. The last form is used if the old primary still answers. If it has gone back in time,
       * nothing is fetched from it, and the two are compared afterwards.
       */
      readonly applyFirst:
        | 'nothing'
        | 'received'
        | 'received, and compare'
        | { readonly to: string; readonly source: string; readonly state?: DatabaseState }
    }
  /** `missing`: the node of the former primary, if this replica knows nothing of its last commits, and it does not answer. */
  | { readonly refused: PromotionRefusal; readonly why: string; readonly missing?: string | undefined }

const refuse = (refused: PromotionRefusal, why: string): Promotion => ({ refused, why })

/**
 * Whether an operator can force a refused promotion. Never while another database may accept writes: the data of two primaries
 * could not be merged.
 */
export const canBeOverridden = (refused: PromotionRefusal): boolean => refused !== 'two-primaries'

export function decidePromotion(situation: Situation): Promotion {
  const { own, others, memory } = situation
  const [writable] = [...others].find(([, other]) => other && !other.readOnly) ?? []
  if (writable !== undefined)
    return refuse(
      'two-primaries',
      `the database of ${writable} accepts writes: make it read-only (SET GLOBAL read_only = ON), or stop it`,
    )
  if (!own.readOnly && own.replica === undefined && !memory.isHalfMade) {
    const decision = situation.isAfterBoot ? decideForFormerPrimary(situation) : undefined
    return decision && 'refused' in decision ? decision : { do: 'nothing' }
  }
  const [refusing] = situation.errors ?? []
  if (refusing !== undefined)
    return refuse(
      'two-primaries',
      `the database of ${refusing[0]} is alive and may accept writes, but answers with an error (${refusing[1]}): correct that, or stop that database`,
    )
  if (memory.damaged !== undefined && own.replica === undefined)
    return refuse('unknown', explainDamage(situation.node, memory.damaged))
  if (memory.isHalfMade)
    return refuse(
      'unknown',
      `the rebuild of its data has not finished: if no rebuild is running, type on ${situation.node}: tandem mysql reseed`,
    )
  if (memory.isRestored) return refuseIfBehind(situation) ?? refuse('restored', restoredText)
  const risk = whyAtRisk(situation)
  if (risk !== undefined) return refuse('at-risk', risk)
  if (own.replica === undefined) return decideForFormerPrimary(situation)
  if (own.sources > 1)
    return refuse('unknown', `the replica has ${own.sources} sources, and Tandem supports only one: remove the others`)
  if (own.replica.connection !== '')
    return refuse(
      'unknown',
      `it replicates by the named connection "${own.replica.connection}", which Tandem cannot end: remove that with STOP SLAVE and RESET SLAVE ALL, each with its name, and Tandem sets up its own`,
    )
  const source = sourceNode(situation, own.replica)
  const sourceState = source === undefined ? undefined : others.get(source)
  const isSourceOld = sourceState !== undefined && (situation.isPartnersInvalid || hasLostOwn(sourceState, situation))
  const failure = replicationFailure(own.replica)
  // Such a source turns its replica away.
  if (failure !== undefined && (!isSourceOld || hasApplierFailed(own.replica))) return refuse('broken', failure)
  if (isSourceOld) return decideBesideOldSource(situation, own.replica, source!)
  return source !== undefined && sourceState !== undefined
    ? decideWithSource(situation, own.replica, source, sourceState)
    : decideWithoutSource(situation, own.replica)
}

/** Why the database of node `to` would not be promoted in a planned move that began now; undefined: it would be. */
export function whyNoMove(
  { settings, records }: Pick<Situation, 'settings' | 'records'>,
  [from, theirs]: readonly [string, DatabaseState],
  [to, own]: readonly [string, DatabaseState],
): string | undefined {
  const decision = decidePromotion({
    node: to,
    // MySQL sends a transaction before it lists it, so the replica can seem to be ahead.
    own: { ...own, gtids: own.replica ? errantIn(own, theirs.gtids, theirs.server) : own.gtids },
    others: new Map([[from, { ...theirs, readOnly: true }]]),
    notRunning: new Set(),
    aliveUntilMs: new Map(),
    memory: { role: 'replica' },
    sighting: undefined,
    records,
    settings,
  })
  return 'refused' in decision ? `the database of ${to} cannot become the primary: ${decision.why}` : undefined
}

export const restoredText = 'its data were put back to an earlier state'

export const explainDamage = (node: string, path: string): string =>
  `${path} is damaged, so Tandem cannot tell whether a rebuild of the database of ${node} was interrupted: if none was, delete that file; otherwise type on ${node}: tandem mysql reseed`

/** The only database that accepts writes; undefined if there is none or more than one. */
export function findPrimary(others: Others): readonly [string, DatabaseState] | undefined {
  const found = [...others].flatMap(([node, state]) => (state && !state.readOnly ? [[node, state] as const] : []))
  return found.length === 1 ? found[0] : undefined
}

/**
 * The node from which a database replicates; undefined if the address of its source is not in the key `databases` of agents.ini.
 */
export function sourceNode({ settings }: Pick<Situation, 'settings'>, replica: Replica): string | undefined {
  const isSource = ([, { host, port }]: readonly [string, HostPort]): boolean =>
    host === replica.sourceHost && port === replica.sourcePort
  return [...settings.addresses].find(isSource)?.[0]
}

function decideForFormerPrimary(situation: Situation): Promotion {
  const { others, memory, isPartnersInvalid } = situation
  if (isPartnersInvalid && memory.role === 'primary') return { do: 'promote', applyFirst: 'nothing' }
  const behind = refuseIfBehind(situation)
  if (behind !== undefined) return behind
  const mayBeNewer = (node: string): boolean => memory.role !== 'primary' || memory.successors?.includes(node) === true
  const silent = [...others].flatMap(([node, other]) => (other === undefined && mayBeNewer(node) ? [node] : []))
  if (silent.length === 0 || situation.isAloneInRecord) return { do: 'promote', applyFirst: 'nothing' }
  return refuse(
    'silent',
    `the database of ${silent.join(' and ')}, which may have newer data, does not answer: start that database`,
  )
}

/** Refuses if another database has transactions that this one has neither applied nor received. */
export function refuseIfBehind({
  node: self,
  own,
  others,
  isPartnersInvalid,
  isInvalid,
  memory,
}: Situation): Promotion | undefined {
  const received = own.replica?.usesGtid ? parseGtids(own.flavour, own.replica.received) : new Map()
  const all = union(own.gtids, received)
  for (const [node, other] of others) {
    const more = other && subtract(other.gtids, all)
    if (more === undefined || more.size === 0) continue
    // The GTIDs of a restored database prove nothing, and a third database may have all.
    const areRivals = others.size === 1 && !isPartnersInvalid && !isInvalid && !memory.isRestored
    const less = areRivals ? subtract(all, other!.gtids) : new Map()
    if (less.size > 0)
      return refuse(
        'diverged',
        `only the database of ${node} has the transactions ${formatGtids(own.flavour, more)}, and only that of ${self} has ${formatGtids(own.flavour, less)}, so Tandem cannot know which one should go on`,
      )
    const why = `the database of ${node} has additional transactions (${formatGtids(own.flavour, more)})`
    return refuse('behind', isPartnersInvalid ? `${why}, although it is invalid` : `${why}: start the group on ${node}`)
  }
  return undefined
}

/** Whether a read-only source lacks transactions that it has sent to this replica, as after a restore. */
function hasLostOwn(source: DatabaseState, { own: { flavour, gtids }, sighting, nowMs = 0 }: Situation): boolean {
  // A server that has run all the time has only had its GTIDs reset, and may have newer rows.
  if (sighting !== undefined && ((source.uptimeS ?? 0) - 1) * 1_000 > nowMs - sighting.atMs) return false
  const lost = [...subtract(gtids, source.gtids).keys()]
  return source.replica === undefined && lost.some(name => isWrittenBy(flavour, name, source.server))
}

/** Whatever the source has confirmed without this replica is gone with its restore, so waiting for it would save nothing. */
function decideBesideOldSource(situation: Situation, replica: Replica, source: string): Promotion {
  const { own, sighting } = situation
  const errant = sighting?.source === source && !sighting.mayBeCutOff ? errantSince(own, sighting) : undefined
  if (errant !== undefined)
    return refuse('errant', `the replica has transactions that ${source} did not have: ${errant}`)
  // What is in the files of the relay log shows only when they are applied.
  const behind = needsRelayFiles(own, replica) ? undefined : refuseIfBehind(situation)
  return behind ?? { do: 'promote', applyFirst: 'received, and compare' }
}

/**
 * Decides whether a replica may be promoted while the old primary still answers. That happens in a planned move, or if only tandemd
 * has failed there. The replica can then fetch all transactions, so none is lost.
 */
function decideWithSource(
  { own, settings, sighting }: Situation,
  replica: Replica,
  source: string,
  sourceState: DatabaseState,
): Promotion {
  const errant = subtract(own.gtids, sourceState.gtids)
  if (errant.size > 0)
    return refuse(
      'errant',
      `the replica has transactions that ${source} does not have: ${formatGtids(own.flavour, errant)}`,
    )
  const lagMs = (replica.behindS ?? 0) * 1_000
  if (lagMs > settings.maxLagMs && !sighting?.wasHeldUp) return refuseLag(lagMs, settings.maxLagMs)
  return { do: 'promote', applyFirst: { to: sourceState.position, source } }
}

function decideWithoutSource(situation: Situation, replica: Replica): Promotion {
  const { own, sighting, settings, node } = situation
  const behind = refuseIfBehind(situation)
  if (behind !== undefined) return behind
  const source = sourceNode(situation, replica) ?? `${replica.sourceHost}:${replica.sourcePort}`
  if (situation.damagedSighting !== undefined)
    return refuse('not-in-sync', `${situation.damagedSighting}, the record of what ${source} had, is damaged`)
  if (sighting === undefined && situation.left === source)
    return refuse(
      'not-in-sync',
      `commits on ${source} have not waited for ${node} since Tandem was stopped on ${node}, so they may be missing there; the group starts by itself when ${source} is back`,
    )
  if (sighting === undefined || sighting.source !== source)
    return {
      ...refuse('not-in-sync', `${node} has not seen the database of ${source} since its last boot or new copy`),
      missing: sourceNode(situation, replica),
    }
  if (!sighting.receiving)
    return refuse(
      'broken',
      `the replica was not connected to the database of ${source} when ${node} last saw that database`,
    )
  // With semi-sync the replica has received each commit, so its lag costs only time.
  if (!settings.semiSync && sighting.lagMs > settings.maxLagMs) return refuseLag(sighting.lagMs, settings.maxLagMs)
  if (sighting.mayBeCutOff)
    return refuse('not-in-sync', `the record of what ${source} had is incomplete, because its GTID set was cut off`)
  const errant = errantSince(own, sighting)
  if (errant !== undefined)
    return refuse('errant', `the replica has transactions that ${source} did not have: ${errant}`)
  const objection =
    whyCommitsMayBeMissing(situation, sighting) ??
    whyRelayLogMayBeLost(situation, replica, sighting) ??
    // What is in those files shows only when they are applied. The promotion checks again after that.
    (needsRelayFiles(own, replica) || !replica.usesGtid ? undefined : whatIsMissing(own, sighting, replica.received)) ??
    whyAnotherMayHaveMore(situation, source)
  return objection === undefined ? { do: 'promote', applyFirst: 'received' } : refuse('not-in-sync', objection)
}

const refuseLag = (lagMs: number, maxLagMs: number): Promotion =>
  refuse('lagging', `the replica was ${seconds(lagMs)} behind, more than max_lag ${exactSpan(maxLagMs)}`)

function errantSince(own: DatabaseState, { has, writer }: Sighting): string | undefined {
  const errant = errantIn(own, parseGtids(own.flavour, has), writer)
  return errant.size > 0 ? formatGtids(own.flavour, errant) : undefined
}

/**
 * The transactions on this replica that its primary never had. Transactions that the primary wrote are never among them, even if
 * they are newer than our last check of the primary.
 */
export const errantIn = ({ flavour, gtids }: DatabaseState, sourceHas: Gtids, writer: string): Gtids =>
  new Map([...subtract(gtids, sourceHas)].filter(([name]) => !isWrittenBy(flavour, name, writer)))

/**
 * Why this replica might lack commits that the old primary acknowledged to clients. Undefined if it has them all, or if semi_sync
 * is off: the operator has then accepted such a loss.
 */
function whyCommitsMayBeMissing(
  { settings, aliveUntilMs, node, isInRecord, unwatched }: Situation,
  sighting: Sighting,
): string | undefined {
  const { source, inSync } = sighting
  if (!settings.semiSync) return undefined
  if (!inSync)
    return `commits on ${source} did not wait for the replica on ${node} when ${node} last checked: the newest commits may be missing on ${node}`
  if (sighting.isEndless && isInRecord) return undefined
  if (unwatched?.includes(source) && sighting.closedAtMs === undefined)
    return `Tandem was stopped on ${source} while its database ran, and ${node} has not seen that database end, so the last commits may be missing on ${node}`
  const unseenMs = unseenWritableMs(sighting, aliveUntilMs.get(source))
  if (unseenMs > settings.semiSyncTimeoutMs)
    return `${source} was alive for up to ${Math.ceil(unseenMs / 1_000)} s after ${node} last reached its database. After semi_sync_timeout (${exactSpan(settings.semiSyncTimeoutMs)}) commits no longer wait for a replica, so the last commits may be missing on ${node}`
  return undefined
}

/**
 * Whether the relay log must be applied from its files. That is so if MariaDB uses GTIDs and both replication threads are stopped:
 * `START SLAVE` would then delete the relay log.
 */
export const needsRelayFiles = ({ flavour }: DatabaseState, { receiver, applier, usesGtid }: Replica): boolean =>
  flavour === 'MariaDB' && usesGtid && receiver === 'stopped' && applier === 'stopped'

/**
 * Names the transactions that were seen on the primary and that this database lacks; undefined if it has them all.
 * @param received GTIDs that count as present although they are not applied yet.
 */
export function whatIsMissing(
  { flavour, gtids }: DatabaseState,
  { source, has, needs = has }: Sighting,
  received = '',
): string | undefined {
  const here = union(gtids, parseGtids(flavour, received))
  if (hasReached(flavour, formatGtids(flavour, here), needs)) return undefined
  return `the replica lacks transactions that ${source} had: ${formatGtids(flavour, subtract(parseGtids(flavour, needs), here))}`
}

/**
 * Why the replica may have lost transactions that it received after the sighting. Nothing names those transactions, so comparing
 * GTIDs cannot show that they are gone.
 */
function whyRelayLogMayBeLost(situation: Situation, replica: Replica, sighting: Sighting): string | undefined {
  const { own, node } = situation
  const restarted = hasRestarted(situation, sighting)
  const what = `the database server of ${node} ${restarted ? 'has' : 'may have'} restarted since ${node} last saw ${sighting.source}`
  if (own.dropsRelayLog && restarted !== false)
    return `${what}, and with relay_log_recovery it then gives up the commits that it has received but not applied`
  if (restarted && own.flavour === 'MariaDB' && replica.usesGtid && !needsRelayFiles(own, replica))
    return `${what}, and the start of its replication has deleted the commits that it had received but not applied (skip_slave_start in my.cnf prevents that)`
  return undefined
}

/** Whether the server of the replica has started again since the sighting; undefined if that is unknown. */
function hasRestarted({ own, nowMs }: Situation, { replicaStartedAtS, atMs }: Sighting): boolean | undefined {
  if (replicaStartedAtS !== undefined && own.startedAtS !== undefined) return own.startedAtS !== replicaStartedAtS
  if (own.uptimeS === undefined || nowMs === undefined) return undefined
  return (own.uptimeS - 1) * 1_000 < nowMs - atMs // Uptime can be up to one second too high
}

/**
 * Why another replica might have commits that this one lacks. A commit waits only for the fastest replica, so a replica that does
 * not answer now might be the only one that received the newest commits.
 */
function whyAnotherMayHaveMore({ others, settings, node }: Situation, source: string): string | undefined {
  const silent = [...others].find(([node, other]) => node !== source && other === undefined)?.[0]
  if (!settings.semiSync || silent === undefined) return undefined
  return `the database of ${silent} does not answer, and may have commits that are missing on ${node}: start that database`
}

/**
 * For how long the old primary might have accepted writes after this node last saw it writable. A database that does not answer
 * this node might still serve clients, so the time counts until its node died (`nodeUntilMs`). The time from `lostAtMs` to
 * `closedAtMs` is left out: checks found the database read-only or stopped then.
 */
function unseenWritableMs(
  { atMs, lostAtMs = atMs, closedAtMs }: Sighting,
  nodeUntilMs = Number.NEGATIVE_INFINITY,
): number {
  const untilMs =
    closedAtMs === undefined ? Math.max(lostAtMs, nodeUntilMs) : lostAtMs + Math.max(0, nodeUntilMs - closedAtMs)
  return untilMs - atMs
}

/**
 * Whether a replica of MariaDB has received every commit that a client of its source has seen. The position of the source can be
 * further: it counts a transaction before it is in the binary log, and keeps counting one that did not fit on the disk.
 */
export function hasReceivedCommits({ readTo, usesGtid }: Replica, { committedTo }: DatabaseState): boolean {
  if (committedTo === undefined || !usesGtid) return false
  const numberOf = (file: string): number => Number(/\d+$/.exec(file)?.[0] ?? 0)
  return (numberOf(readTo.file) - numberOf(committedTo.file) || readTo.offset - committedTo.offset) >= 0
}

/** Whether this replica has received every commit of `source`, as that was read before. */
export function hasReceivedAll({ flavour, gtids, replica }: DatabaseState, source: DatabaseState): boolean {
  if (replica === undefined) return false
  const here = formatGtids(flavour, union(gtids, parseGtids(flavour, replica.received)))
  return hasReceivedCommits(replica, source) || hasReached(flavour, here, source.position)
}

/** Whether this database has applied every commit of `source`, as that was read before. */
export const hasAllCommits = (own: DatabaseState, source: DatabaseState): boolean =>
  hasReached(own.flavour, own.position, source.position) ||
  (own.replica?.receiver === 'running' && hasReceivedCommits(own.replica, source) && hasAppliedAll(own, own.replica))

/**
 * Whether semi-sync shows that this replica has applied each commit that its read-only source has confirmed. After a commit of MariaDB
 * has failed on a full disk, nothing else does: all positions count that commit, and the replica can never get it.
 */
export const hasAllConfirmed = (own: DatabaseState, { flavour, readOnly, semiSync }: DatabaseState): boolean =>
  flavour === 'MariaDB' &&
  readOnly &&
  semiSync?.sourceOn === true &&
  semiSync.clients === 1 &&
  own.semiSync?.replicaOn === true &&
  own.replica?.receiver === 'running' &&
  hasAppliedAll(own, own.replica)

/**
 * Whether the replica has applied all transactions that it has received. For MariaDB with GTIDs, reaching the received position is
 * not enough: the server must also report that it has read all of its relay log.
 */
export function hasAppliedAll({ flavour, applied }: DatabaseState, replica: Replica): boolean {
  if (!replica.usesGtid) return replica.idle && replica.positionsEqual
  return (flavour === 'MySQL' || replica.idle) && hasReached(flavour, applied, replica.received)
}
