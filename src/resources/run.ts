/**
 * The state of one group on this node. One job of the group runs at a time. Resources are started in order and stopped in
 * reverse.
 *
 * `up` and `live` are positions in the list of resources. Resources before `up` are known to run. Resources before `live` may be
 * running, because a start was tried or their status is unknown. Only a successful stop or a status check moves `live` back.
 */
import {
  type ClaimState,
  type FailureLimits,
  type Group,
  holdsNothing,
  isService,
  type Job,
  type NodeId,
  type Outcome,
  type ProbeStatus,
  type Resource,
  type Retry,
} from '../common/types.ts'
import { hasData, isStorage } from './safetyClass.ts'

export interface Run {
  /** True once this manager has checked the status of the resources. Until then it assumes that all of them might be running. */
  readonly known: boolean
  readonly up: number
  readonly live: number
  /**
   * The resources before this position have run here since the group was last stopped. This node may restart them without asking
   * other nodes, because it has never released the group. A value below `up` means that a stop of the group has begun and is not
   * finished.
   */
  readonly had: number
  readonly job: Job | undefined
  /** Why a start failed here, or why a resource was given up. The group then moves to another node, if one can take it. */
  readonly failed: string | undefined
  /** Why a stop failed here. The group then starts on no node until the stop succeeds, `tandem clear`, or this node is fenced. */
  readonly blocked: string | undefined
  /** The stop that failed is being repeated. The group stays blocked meanwhile. */
  readonly stopsAgain: boolean
  readonly stopTries: number
  /** Failures of running resources that have not expired, oldest first. */
  readonly failures: readonly { readonly at: number; readonly atMs: number }[]
  /** The position of a resource that failed while it ran. This node stops it and those after it, then starts them again. */
  readonly toRestart: number | undefined
  /**
   * The position of a resource that failed too often here; `failed` says why. The group moves to another node. If no node can take
   * it, the resources before this position keep running here.
   */
  readonly givenUp: number | undefined
  /**
   * The position of a service that was found stopped, while one after it ran. That one is restarted, because it may need the first.
   * `old`: it was found in maintenance, so an operator may have closed it since.
   */
  readonly gap?: number | 'old' | undefined
  readonly retry: Retry
  /** During a new attempt: the resource that was given up, while those before it have kept running. */
  readonly resumesAt: number | undefined
  /**
   * A change could not be taken back, because services have run on new storage. Until the group has run well, a failure does not
   * move it: the other node may have the former line, and so the former storage.
   */
  readonly staysHere?: boolean
  /** Storage of the group has been started here, and the group has not run on another node since. */
  readonly usedStorage: boolean
  /**
   * The group ran here, and its line has just been changed. It stays this node's, even if the change has stopped all of it. If a tried
   * resource fails, all stays as it is, so that the daemon can take the change back.
   */
  readonly trial?:
    | (Trial & { readonly failed?: Complaint; readonly relapse?: Complaint & { readonly atMs: number } })
    | undefined
}

/** `failed`: of a start. `relapse`: the latest complaint of a check; the service may only be slow to come up. */
export interface Complaint {
  readonly at: number
  readonly why: string
  readonly isKilled?: true
}

/** What the node knew just before the change. Without it, the services that the change has stopped would wait for no reason. */
export interface Trial {
  /** The hashes of the former lines that have nothing in common with the new line of this group. */
  readonly apartFrom: readonly number[]
  /** The nodes that were dead, and had no group with anything in common with it. */
  readonly silent: readonly NodeId[]
  /** An operator has moved the group here, perhaps under another name. */
  readonly isOrdered?: boolean
  /** The resources that the change starts; missing: all. The failure of any other one has its usual effects. */
  readonly tried?: readonly string[]
  /** Any service may have needed the address that the change has removed, so each failed start is the fault of the change. */
  readonly losesAddress?: boolean
}

export const isTried = ({ trial }: Run, { name }: Resource): boolean =>
  trial !== undefined && (trial.tried?.includes(name) ?? true)

export const noRetry: Retry = { attempts: 0 }

export const unknown: Run = {
  known: false,
  up: 0,
  live: 0,
  had: 0,
  job: undefined,
  failed: undefined,
  blocked: undefined,
  stopsAgain: false,
  stopTries: 0,
  failures: [],
  toRestart: undefined,
  givenUp: undefined,
  retry: noRetry,
  resumesAt: undefined,
  usedStorage: false,
}

const stopTriesMax = 2

/** A part of the group may be running here, or has been stopped only for a change of its line. */
export const isHere = ({ live, trial }: Run): boolean => live > 0 || trial !== undefined

/** May any part of the group be running here? */
export const holds = (run: Run): boolean =>
  !run.known || isHere(run) || run.had > 0 || run.job?.op === 'start' || run.blocked !== undefined

export function claimState(run: Run, size: number): ClaimState {
  if (run.blocked !== undefined) return 'blocked'
  if (!run.known) return 'unknown' // rule: unknown-is-held
  if (run.job?.op === 'start') return 'starting'
  if (run.job?.op === 'stop') return 'stopping'
  if (run.live === 0) return holds(run) ? 'starting' : 'stopped'
  if (run.givenUp !== undefined && run.live <= run.givenUp) return 'stuck'
  return run.up === size ? 'running' : run.failed === undefined ? 'starting' : 'stopping'
}

export type Draft = Pick<Job, 'op' | 'first' | 'last'>

/**
 * What this node should do with a group. run: start the resources that do not run. keep: change nothing. stay: stop only the
 * resource that failed too often and those after it. stop: stop all resources.
 */
export type Want = 'run' | 'keep' | 'stay' | 'stop'

/** The next start, stop or status check that the group needs; undefined if it needs none, or if a job is still running. */
export function nextJob(run: Run, group: Group, want: Want): Draft | undefined {
  const size = group.resources.length
  if (run.job !== undefined) return undefined // rule: one-job-at-a-time
  if (!run.known) return { op: 'probe', first: 0, last: size - 1 }
  if (run.stopsAgain) return stopDown(run, group, failedStopAt(run, group))
  if (run.blocked !== undefined) return undefined // rule: blocked-group-waits-for-operator
  if (want === 'stay') return stopDown(run, group, run.givenUp ?? size)
  if (want === 'stop' || run.failed !== undefined) return stopDown(run, group, 0) // rule: no-start-after-failure
  if (want === 'keep' || run.trial?.failed !== undefined) return undefined
  if (run.toRestart !== undefined) return stopDown(run, group, run.toRestart) // rule: stop-failed-resource-before-start
  if (run.up === size) return undefined
  return { op: 'start', first: run.up, last: neighbours(group.resources, run.up, 1) }
}

/** The position of the resource whose stop failed. If that is not known, the whole group has to stop. */
const failedStopAt = ({ retry }: Run, { resources }: Group): number =>
  Math.max(
    0,
    resources.findIndex(({ name }) => name === retry.stopOf),
  )

/** Stop from the last resource that may be running down to resource `to`. */
function stopDown({ live }: Run, { resources }: Group, to: number): Draft | undefined {
  if (live <= to) return undefined
  return { op: 'stop', first: Math.max(to, neighbours(resources, live - 1, -1)), last: live - 1 } // rule: stop-from-right-to-left
}

/**
 * Addresses that follow each other in a group are started or stopped as one job. Returns the position at which the job ends that
 * begins at `from` and goes in the direction `by`. If the resource at `from` is no address, that is `from` itself.
 */
function neighbours(resources: readonly Resource[], from: number, by: 1 | -1): number {
  let at = from
  while (resources[at]?.address === true && resources[at + by]?.address === true) at += by
  return at
}

/** Records that a job begins. The resources of a start job count as possibly running from now on, even if the start fails. */
export const begin = (run: Run, job: Job): Run => ({
  ...run,
  job,
  live: job.op === 'start' ? Math.max(run.live, job.last + 1) : run.live, // rule: failed-start-may-be-running
})

/** Applies the outcome of the current job. If the job failed, its resources may be running. */
export function finish(run: Run, group: Group, outcome: Outcome): Run {
  const { job } = run
  if (job === undefined) return run
  const idle: Run = { ...run, job: undefined, resumesAt: undefined }
  const { name } = group.resources[job.first]!
  switch (job.op) {
    case 'probe':
      return withStorage({ ...idle, known: true, toRestart: undefined, ...seen(group, outcome) }, group)
    case 'start': {
      const up = job.last + 1
      if (outcome.ok) return withStorage({ ...idle, up, had: Math.max(run.had, up), stopTries: 0 }, group)
      if (outcome.isWithdrawn) return idle
      if (run.trial?.losesAddress || (run.trial && group.resources.slice(job.first, up).some(one => isTried(run, one))))
        return {
          ...idle,
          trial: {
            ...run.trial,
            failed: { at: job.first, why: outcome.why, ...(outcome.isKilled && { isKilled: true }) },
          },
        }
      const retry = { attempts: run.retry.attempts, startOf: name, killed: outcome.isKilled === true }
      return { ...idle, ...failedStart(run, job), failed: outcome.why, retry }
    }
    case 'stop': {
      if (outcome.ok) {
        const isFreed = run.stopsAgain && job.first <= failedStopAt(run, group) // rule: block-ends-with-failed-stop
        return { ...idle, ...stoppedTo(run, job.first), stopTries: 0, ...(isFreed && unblocked(run)) }
      }
      const up = Math.min(run.up, job.first)
      if (run.stopsAgain) return { ...idle, up, stopsAgain: false, blocked: outcome.why }
      const retry = { ...run.retry, stopOf: name, dueAtMs: undefined }
      return run.stopTries + 1 < stopTriesMax
        ? { ...idle, up, stopTries: run.stopTries + 1 }
        : { ...idle, up, retry, stopTries: 0, blocked: outcome.why } // rule: failed-stop-blocks
    }
  }
}

export const withTrial = (run: Run, trial: Trial | undefined): Run => (trial ? { ...run, trial } : run)

/** A start that has failed during the trial now counts like a failed restart: what stands before it goes on running. */
export function afterTrial(run: Run, { resources }: Group): Run {
  const failure = run.trial?.failed
  if (failure === undefined) return { ...run, trial: undefined }
  const { at, why, isKilled } = failure
  const retry = { attempts: run.retry.attempts, startOf: resources[at]!.name, killed: isKilled === true }
  const live = Math.max(run.live, at + 1) // only a stop ends a failed start, whatever a status check has said since
  return { ...run, trial: undefined, live, failed: why, retry, ...(run.up > 0 ? { givenUp: at } : { had: 0 }) }
}

const withStorage = (run: Run, { resources }: Group): Run =>
  resources.slice(0, run.up).some(isStorage) ? { ...run, usedStorage: true } : run

const unblocked = ({ retry }: Run): Pick<Run, 'blocked' | 'stopsAgain' | 'retry'> => ({
  blocked: undefined,
  stopsAgain: false,
  retry: { ...retry, stopOf: undefined },
})

/** The start may have been repairing data when it was killed. To begin that again and again could destroy them. */
export const waitsAfterKill = ({ retry }: Run, group: Group): boolean => retry.killed === true && hasData(group) // rule: only-storage-waits-after-kill

/**
 * Called when a start fails. If it was the restart of a failed resource, this node gives up only that resource: if no other node
 * can take the group, the resources before it keep running here. If it was the first start of the group, everything is stopped.
 */
const failedStart = ({ had, resumesAt }: Run, { first }: Job): Partial<Run> =>
  had > first || resumesAt === first ? { givenUp: first } : { had: 0 } // rule: failed-restart-stops-only-the-rest

/**
 * The state of a group after its resources from position `first` on were stopped. Normally `had` becomes 0, which releases the
 * group to other nodes. This node keeps the group in two cases: it is about to restart a failed resource, or it has given up one
 * resource and still runs those before it.
 */
const stoppedTo = (
  { up, had, toRestart, givenUp }: Run,
  first: number,
): Pick<Run, 'live' | 'up' | 'had' | 'toRestart'> => ({
  live: first,
  up: Math.min(up, first),
  had: toRestart !== undefined || (givenUp !== undefined && first > 0) ? had : 0, // rule: stuck-group-stays-claimed
  toRestart: toRestart !== undefined && first <= toRestart ? undefined : toRestart,
})

function seen(group: Group, outcome: Outcome): Pick<Run, 'up' | 'live' | 'had' | 'gap'> {
  const size = group.resources.length
  const statuses = outcome.ok ? outcome.statuses : undefined
  if (statuses === undefined) return { up: 0, live: size, had: 0 } // rule: failed-probe-counts-as-running
  // A check or hook is the same on all nodes, so it says nothing about where the group runs. It counts like the resource before it.
  const isEmpty = (at: number): boolean => holdsNothing(group.resources[at]!)
  let up = 0
  while (up < size && (isEmpty(up) || statuses[up] === 'running')) up++
  if (group.resources.slice(0, up).every(holdsNothing)) up = 0 // rule: check-shows-no-running-group
  let live = size
  while (live > up && (isEmpty(live - 1) || statuses[live - 1] === 'stopped')) live-- // rule: unknown-resource-counts-as-running
  const find = (status: ProbeStatus, from: number): number =>
    group.resources.findIndex((one, at) => at >= from && isService(one) && statuses[at] === status)
  const gap = find('stopped', up)
  return { up, live, had: up, gap: gap >= 0 && find('running', gap) >= 0 ? gap : undefined }
}

/** Called when this node may start the group. If the service at the gap is next, those after it stop first. */
export function closingGap(run: Run): Run {
  if (run.job === undefined && run.gap === 'old') return { ...run, gap: undefined, known: false }
  if (run.job !== undefined || run.gap !== run.up) return run
  return { ...run, gap: undefined, toRestart: run.toRestart ?? (run.live > run.up + 1 ? run.up + 1 : undefined) } // rule: later-service-restarts
}

/** Forgets the failures of a group, so that this node may start it again. */
export function forgetFailures(run: Run): Run {
  if (run.failed === undefined && run.failures.length === 0) return run
  const retry = run.blocked === undefined ? noRetry : { attempts: run.retry.attempts, stopOf: run.retry.stopOf }
  return {
    ...run,
    failed: undefined,
    givenUp: undefined,
    failures: [],
    retry,
    ...(run.staysHere && { staysHere: false }),
  }
}

/** Lets this node start the group again, as one more attempt. The failures still count, so the next one ends the attempt. */
export const withoutFailedFlag = (run: Run): Run => ({
  ...run,
  failed: undefined,
  givenUp: undefined,
  resumesAt: run.live > 0 ? run.givenUp : undefined, // rule: failed-attempt-keeps-running-part
  retry: { attempts: run.retry.attempts + 1 },
})

/** `tandem clear`: forgets the failures of a group. If a stop had failed, the status of the resources is checked again. */
export function afterClear(run: Run): Run {
  if (run.blocked === undefined) return forgetFailures(run)
  return { ...forgetFailures(run), blocked: undefined, stopsAgain: false, stopTries: 0, known: false, retry: noRetry }
}

/** The defaults of `retries`, `failover_limit` and `forget_after` in agents.ini. */
export const defaultFailureLimits: FailureLimits = { retries: 2, failoverLimit: 3, forgetAfterMs: 3_600_000 }

/**
 * How many failures of a running resource are accepted. At first the resource is restarted here. After a few restarts, its group
 * goes to another node. If no other node can take the group, the resources before the failed one keep running here, and the rest
 * is tried again later.
 */
export const failureLimitsOf = (resource: Resource): FailureLimits => resource.failureLimits ?? defaultFailureLimits

/** Called when a status check finds that resource `at`, which should be running, is stopped or broken. `isFinal`: no restart would help. */
export function afterFailure(run: Run, group: Group, at: number, why: string, nowMs: number, isFinal = false): Run {
  const resource = group.resources[at]!
  const { retries, forgetAfterMs } = failureLimitsOf(resource)
  const failures = [...recentFailures(run, group, nowMs), { at, atMs: nowMs }]
  const times = failures.filter(failure => failure.at === at).length
  if (times <= retries && !isFinal) return { ...run, failures, toRestart: at } // rule: restarts-are-limited
  const often = times === 1 ? 'failed' : `failed ${times} times within ${Math.ceil(forgetAfterMs / 60_000)} min`
  return { ...run, failures, givenUp: at, failed: `${resource.name} ${often}: ${why}` }
}

/** The failures that have not expired. Only these count when a resource fails again. */
export const recentFailures = ({ failures }: Run, { resources }: Group, nowMs: number): Run['failures'] =>
  failures.filter(({ at, atMs }) => nowMs - atMs < failureLimitsOf(resources[at]!).forgetAfterMs)

/**
 * When the failures expire that made this node give up the group, so that it may run the group again. Undefined if it has not given
 * up the group, or if only `tandem clear` can end that.
 */
export function forgetAtMs(run: Run, group: Group): number | undefined {
  const { failed, givenUp, failures, retry } = run
  if (failed === undefined || waitsAfterKill(run, group)) return undefined // rule: killed-start-is-not-forgotten
  const resource = group.resources.find(({ name }, at) => at === givenUp || name === retry.startOf)
  const atMs = retry.startOf === undefined ? failures.at(-1)?.atMs : retry.failedAtMs // rule: failed-start-expires
  return resource === undefined || atMs === undefined ? undefined : atMs + failureLimitsOf(resource).forgetAfterMs
}
