/**
 * New attempts at a group that is down, without an order and with growing pauses.
 *
 * An attempt to start only withdraws the flag `failed` of this node, as `tandem clear` does. The usual rules then move the group
 * here and start it, so no obstacle is skipped, and the other nodes need not know of attempts. A group that could not be stopped
 * stays blocked while its stop is repeated. What forbids an attempt to start is in the table `bars`.
 */
import type { ClaimState, Group, NodeId, Resource, Retry } from '../common/types.ts'
import { failureLimitsOf, holds, noRetry, type Run, waitsAfterKill, withoutFailedFlag } from '../resources/run.ts'
import { hasData } from '../resources/safetyClass.ts'
import { claimOf } from './claims.ts'
import type { Effect } from './events.ts'
import { canRun, lastResorts, successors } from './hosting.ts'
import { mayTakeNewest } from './newestData.ts'
import { isStoppedByOperator } from './operatorStops.ts'
import { obstacles } from './starting.ts'
import { type Cluster, groupState, note, withGroup } from './state.ts'
import { isInMaintenance } from './suspension.ts'

const firstPauseMs = 10_000
export const longestPauseMs = 120_000
/** The owner waits a little longer than the others. So they do not try at the same moment, and each node gets its turn. */
const ownerLaterMs = 2_000
/** When a group has run for this long, its pauses begin anew. */
const wellForMs = 600_000
/** A shutdown of the host also ends what has blocked a stop, such as a container. So it repeats that stop for a short time. */
const atShutdown = { pauseMs: 4_000, forMs: 10_000 }

export const pauseMs = (attempts: number): number => Math.min(longestPauseMs, firstPauseMs * 2 ** attempts) // rule: pauses-grow

interface Case {
  readonly c: Cluster
  readonly group: Group
  readonly run: Run
  readonly owner: NodeId
  readonly isOwner: boolean
  /** The group would start here first: this node owns it, or takes it because it has the newest data. */
  readonly isFirst: boolean
}

interface Bar {
  readonly when: (x: Case) => boolean
  /** Why this node does not try again. Only the limits that need `tandem clear` have a text; `status` shows the others anyway. */
  readonly says?: (x: Case) => string
}

const bars: readonly Bar[] = [
  { when: ({ c, group }) => isStoppedByOperator(c, group.name) }, // rule: no-attempt-against-operator-stop
  { when: ({ c }) => c.standby || c.standing.isolated !== false },
  {
    when: ({ group, run }) => waitsAfterKill(run, group), // rule: no-attempt-after-killed-start
    says: () => 'its start was killed at the time limit, and another such start could harm its data',
  },
  {
    when: isOverLimit, // rule: no-attempt-over-written-limit
    says: () => 'failover_limit in agents.ini forbids that',
  },
  {
    when: ({ group, run, isFirst }) => hasData(group) && (!isFirst || run.retry.returnTo !== undefined), // rule: storage-is-retried-in-place
    says: ({ run, owner }) => `it has storage, and ran last on ${run.retry.returnTo ?? owner}`,
  },
  // The owner hands the group over only if it cannot run it. The groups of a dead owner are taken by the rules of `moves.ts`.
  { when: ({ c, group, owner, isFirst }) => !isFirst && (canRun(c, group, owner) || !isAlive(c, owner)) },
  { when: ({ c, group, isOwner }) => !isOwner && !lastResorts(c, group).includes(c.config.self) },
]

function isAlive({ members }: Cluster, node: NodeId): boolean {
  const health = members.peers.get(node)?.health
  return health === 'up' || health === 'late'
}

/**
 * Has the group used up the moves that a written `failover_limit` allows? An attempt on another node than the owner is a move, and
 * each node may make as many as this one. That node does not know which resource failed on the owner, so it obeys all limits.
 */
function isOverLimit({ c, group, run, isOwner }: Case): boolean {
  const failedOn = group.homes.filter(node => claimOf(c, group, node)?.failed).length
  const moves = failedOn - 1 + (isOwner ? 0 : failedOn * (run.retry.attempts + 1)) // rule: attempts-count-as-moves
  const hasFailed = ({ name }: Resource, at: number): boolean => at === run.givenUp || name === run.retry.startOf
  return group.resources
    .filter((resource, at) => !isOwner || hasFailed(resource, at))
    .map(failureLimitsOf)
    .some(({ failoverLimit, isLimitWritten }) => isLimitWritten && moves + (isOwner ? 1 : 0) > failoverLimit)
}

function caseOf(c: Cluster, group: Group): Case {
  const { run, assignment } = c.groups.get(group.name)!
  const isOwner = assignment.owner === c.config.self
  const isFirst = isOwner || mayTakeNewest(c, group) // rule: newest-data-are-tried-again
  return { c, group, run, owner: assignment.owner, isOwner, isFirst }
}

const statesElsewhere = ({ members }: Cluster, { name }: Group): readonly ClaimState[] =>
  [...members.peers.values()].flatMap(({ health, report }) =>
    health === 'dead' ? [] : (report?.claims.get(name)?.state ?? []),
  )

/** Has the group failed here, while no node runs all of it or is starting or stopping it? */
function isDown({ c, group, run, isOwner }: Case): boolean {
  const isDownHere = isOwner ? run.live <= (run.givenUp ?? 0) : !holds(run)
  const isDownElsewhere = statesElsewhere(c, group).every(state => state === 'stopped' || state === 'stuck') // rule: attempt-only-while-down
  return run.failed !== undefined && isDownHere && isDownElsewhere
}

type Action = 'start' | 'stop'

/** What this node will try when its pause is over; undefined: nothing. */
function planned(x: Case): Action | undefined {
  const { c, group, run } = x
  if (isInMaintenance(c, group.name) || isTooLate(x)) return undefined // rule: no-attempt-in-maintenance
  if (run.blocked !== undefined) return run.stopsAgain ? undefined : 'stop' // rule: blocked-group-repeats-only-its-stop
  return isDown(x) && !bars.some(({ when }) => when(x)) ? 'start' : undefined
}

/** During a shutdown, only stops are repeated, and new ones are planned only in its first seconds. */
function isTooLate({ c: { leaving, decidedAtMs }, run }: Case): boolean {
  if (leaving === undefined) return false
  const isEarly = decidedAtMs < leaving.sinceMs + atShutdown.forMs // rule: shutdown-repeats-stop-briefly
  return run.blocked === undefined || !(isEarly || run.retry.dueAtMs !== undefined)
}

/** At the beginning of a shutdown: the stops that have failed are repeated at once. */
export const withStopsDue = (c: Cluster, nowMs: number): Cluster =>
  [...c.groups].reduce((next, [name, state]) => {
    const { run } = state
    if (run.blocked === undefined || run.stopsAgain) return next
    return withGroup(next, name, { run: { ...run, retry: { ...run.retry, dueAtMs: nowMs } } })
  }, c)

/** The next attempt of this node; undefined: none is planned, or its time has come and something else is in its way. */
export function nextAttempt(c: Cluster, group: Group): { readonly action: Action; readonly atMs: number } | undefined {
  const x = caseOf(c, group)
  const { dueAtMs } = x.run.retry
  const action = dueAtMs === undefined ? undefined : planned(x)
  if (action === undefined || (action === 'start' && x.isOwner && obstacles(c, group).length > 0)) return undefined
  return { action, atMs: dueAtMs! }
}

/** Why this node does not try again to start a group that is down; undefined: it does, or the reason is an obvious one. */
export function whyNoAttempt(c: Cluster, group: Group): string | undefined {
  const x = caseOf(c, group)
  return isDown(x) ? bars.find(({ when }) => when(x))?.says?.(x) : undefined
}

/** Does one of the limits hold that only an operator may lift? */
export function waitsForOrder(c: Cluster, group: Group): boolean {
  const x = caseOf(c, group)
  return x.run.failed !== undefined && bars.some(({ when, says }) => says !== undefined && when(x))
}

/** Plans the next attempt at the group, and makes it when its time has come. */
export function retry(c: Cluster, group: Group, nowMs: number, effects: Effect[]): Cluster {
  const state = c.groups.get(group.name)!
  const { failed, blocked, usedStorage, known, job } = state.run
  if (state.run.retry === noRetry && failed === undefined && blocked === undefined && !usedStorage) return c
  if (!known || job !== undefined || (c.lagging && c.leaving === undefined)) return c
  const x = caseOf(c, group)
  const action = planned(x)
  let run = timed(x, action, nowMs)
  const isDue = nowMs >= (run.retry.dueAtMs ?? Number.POSITIVE_INFINITY) || (action === 'start' && run.retry.repaired)
  if (action !== undefined && isDue && !(action === 'start' && x.isOwner && obstacles(c, group).length > 0)) {
    const attempts = run.retry.attempts + 1
    effects.push(note({ code: 'retry', group: group.name, action, attempts }))
    run = action === 'start' ? withoutFailedFlag(run) : stoppingAgain(run, group, attempts)
  }
  return run === state.run ? c : withGroup(c, group.name, { run })
}

/** The resource that did not stop counts as running, even if a status check has since called it stopped. */
function stoppingAgain(run: Run, { resources }: Group, attempts: number): Run {
  const at = resources.findIndex(({ name }) => name === run.retry.stopOf)
  const live = Math.max(run.live, at < 0 ? resources.length : at + 1) // rule: repeated-stop-trusts-no-status
  return { ...run, live, stopsAgain: true, retry: { ...run.retry, attempts, dueAtMs: undefined } }
}

/** Notes when the group failed, when the pause ends, and whether the group runs again. */
function timed({ c, group, run, isOwner }: Case, action: Action | undefined, nowMs: number): Run {
  const was = run.retry
  const runsThere = !holds(run) && statesElsewhere(c, group).includes('running')
  const runsHere = run.up === group.resources.length && run.failed === undefined && run.blocked === undefined
  const wellAtMs = was.attempts > 0 && (runsHere || runsThere) ? (was.wellAtMs ?? nowMs) : undefined
  const isWell = wellAtMs !== undefined && nowMs - wellAtMs >= wellForMs // rule: pauses-begin-anew
  const laterMs = action === 'start' && isOwner ? ownerLaterMs : 0 // rule: owner-tries-last
  const waitMs = c.leaving === undefined ? pauseMs(was.attempts) + laterMs : atShutdown.pauseMs
  const now: Retry = {
    ...was,
    attempts: isWell ? 0 : was.attempts,
    wellAtMs: isWell ? undefined : wellAtMs,
    failedAtMs: run.failed === undefined ? undefined : (was.failedAtMs ?? nowMs),
    dueAtMs: action === undefined ? undefined : (was.dueAtMs ?? nowMs + waitMs),
    returnTo: runsThere ? undefined : was.returnTo,
  }
  const isSame = (Object.keys(now) as (keyof Retry)[]).every(key => now[key] === was[key])
  const isOver = now.attempts === 0 && run.failed === undefined && run.blocked === undefined
  const retry = isOver ? noRetry : isSame ? was : now
  const usedStorage = run.usedStorage && !runsThere
  if (isWell && run.staysHere) return { ...run, retry, usedStorage, staysHere: false }
  return retry === was && usedStorage === run.usedStorage ? run : { ...run, retry, usedStorage }
}

/**
 * A group with storage has come here because it failed on another node, and has failed here before any of its storage was started.
 * Then the other node still had the storage last, and gets the group back for further attempts.
 * @param lastOn the node that had it last, if the agent knows that. After a boot of all hosts, nobody else does.
 */
export function withReturn(c: Cluster, group: Group, run: Run, lastOn?: NodeId): Run {
  const isNext = lastOn !== undefined && successors(c, group)[0] === lastOn
  if (isNext) return { ...run, retry: { ...run.retry, returnTo: lastOn } }
  const { because, epoch } = c.groups.get(group.name)!.assignment
  const isHandedOver = (because === 'start-failed' || because === 'resource-failed') && epoch.minter !== c.config.self
  if (!hasData(group) || run.usedStorage || run.retry.killed || !isHandedOver) return run // rule: storage-stays-where-it-was-used
  return { ...run, retry: { ...run.retry, returnTo: epoch.minter } }
}

/**
 * A readiness check has found nothing wrong with a group whose start had failed. That shows a repair if the check before it did find
 * something. The start of an address hardly needs more than the check covers, so there it counts at once, but only the first time.
 */
export function afterGoodCheck(c: Cluster, group: Group): Cluster {
  const state = c.groups.get(group.name)!
  const { retry } = state.run
  const resource = group.resources.find(({ name }) => name === retry.startOf)
  if (resource === undefined || retry.repaired) return c
  if (!groupState(c, group.name).unready && !(resource.address && retry.attempts === 0)) return c // rule: repair-needs-evidence
  return withGroup(c, group.name, { run: { ...state.run, retry: { ...retry, repaired: true } } })
}
